//! A points scorecard: a logistic regression that a person adds up by hand.
//!
//! Points are in proportion to the regression's effects, as in Sullivan et al., Stat. Med. 2004, 23:1631. A second
//! regression over their sum gives each sum its probability.

use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use super::body::{Body, logistic};
use super::family::Settings;
use super::fit::{Standard, failed};
use super::linear;
use super::table::{Table, Target};
use crate::{Error, Forest, Tree, TreeNode};

/// A feature of no more values than these is asked value by value, any other one in bands.
const VALUES_MAX: usize = 5;
/// What the weightiest answer gives.
const POINTS_MAX: u8 = 5;
/// How far beyond chance a feature must lie, in standard errors, to have a line on the sheet.
const TELLS: f64 = 3.0;
pub(super) const EDGES_MAX: usize = 20;

/// The logit of no points, and of each one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Scorecard {
    pub items: Vec<Item>,
    pub base: f64,
    pub step: f64,
}

/// One question. Answer k reaches from edge k − 1, which belongs to it, to edge k.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub feature: u32,
    pub edges: Vec<f32>,
    pub points: Vec<u8>,
    /// Training rows by answer.
    pub rows: Vec<u32>,
}

fn answer(edges: &[f32], value: f32) -> usize {
    edges.partition_point(|edge| *edge <= value)
}

impl Scorecard {
    pub fn total(&self, row: &[f32]) -> u32 {
        let points =
            |item: &Item| u32::from(item.points[answer(&item.edges, row[item.feature as usize])]);
        self.items.iter().map(points).sum()
    }

    pub fn probability(&self, total: u32) -> f64 {
        logistic(self.base + self.step * f64::from(total))
    }

    /// The sheet of paper, as Markdown.
    pub fn sheet(&self, features: &[String]) -> String {
        let mut text = "| question | answer | points |\n|---|---|--:|\n".to_owned();
        for item in &self.items {
            for (at, points) in item.points.iter().enumerate() {
                let name = if at == 0 {
                    format!("`{}`", features[item.feature as usize])
                } else {
                    String::new()
                };
                let said = match (
                    at.checked_sub(1).map(|before| item.edges[before]),
                    item.edges.get(at),
                ) {
                    (Some(from), Some(below)) => format!("{from} to below {below}"),
                    (Some(from), None) => format!("{from} or more"),
                    (None, below) => {
                        below.map_or_else(String::new, |below| format!("below {below}"))
                    }
                };
                let _ = writeln!(text, "| {name} | {said} | {points} |");
            }
        }
        text.push_str("\n| points | probability |\n|--:|--:|\n");
        let most = self
            .items
            .iter()
            .map(|item| u32::from(item.points.iter().copied().max().unwrap_or(0)))
            .sum();
        for total in 0..=most {
            let _ = writeln!(text, "| {total} | {:.0} % |", 100.0 * self.probability(total));
        }
        text
    }

    pub(super) fn is_sound(&self, width: usize) -> bool {
        let is_sound = |item: &Item| {
            (item.feature as usize) < width
                && (1..=EDGES_MAX).contains(&item.edges.len())
                && item.edges.iter().all(|edge| edge.is_finite())
                && item.edges.is_sorted_by(|one, next| one < next)
                && [item.points.len(), item.rows.len()] == [item.edges.len() + 1; 2]
        };
        self.base.is_finite()
            && self.step.is_finite()
            && (1..=width).contains(&self.items.len())
            && self.items.iter().all(is_sound)
    }

    /// As explanations read it: a tree for each question, whose leaves are what its answers add to the logit.
    pub(super) fn to_forest(&self, width: usize) -> Result<Forest, Error> {
        let tree = |item: &Item| {
            let mut tree = Tree::default();
            let mut left: f64 = item.rows.iter().copied().map(f64::from).sum();
            for (slot, (points, rows)) in item.points.iter().zip(&item.rows).enumerate() {
                if let Some(edge) = item.edges.get(slot) {
                    let (feature, threshold, at) =
                        (item.feature as usize, edge.next_down(), tree.nodes.len());
                    tree.nodes.push(TreeNode::Branch {
                        feature,
                        threshold,
                        nan_left: false,
                        left: at + 1,
                        right: at + 2,
                    });
                    tree.covers.push(left);
                }
                tree.nodes.push(TreeNode::Leaf { slot });
                tree.covers.push(f64::from(*rows));
                tree.values.push((self.step * f64::from(*points)) as f32);
                left -= f64::from(*rows);
            }
            tree.keep_sound_covers();
            tree
        };
        Forest::new(&self.items.iter().map(tree).collect::<Vec<_>>(), 1, width)
    }
}

/// A feature while it is fitted.
struct Question {
    item: Item,
    values: Vec<f32>,
    /// Each answer has an effect of its own; else the effect goes with the value.
    is_by_value: bool,
    /// The mean value of each answer.
    middles: Vec<f64>,
}

impl Question {
    fn of(table: &Table, feature: usize, bands: Option<&[f32]>) -> Self {
        let values: Vec<f32> = table.column(feature).map(|value| value as f32).collect();
        let mut sorted = values.clone();
        sorted.sort_by(f32::total_cmp);
        let mut distinct = sorted.clone();
        distinct.dedup();
        let wanted = match bands {
            Some(bands) => bands.to_vec(),
            None if distinct.len() <= VALUES_MAX => distinct.clone(),
            None => round_fifths(&sorted),
        };
        // An answer that nobody gave would have no effect to go by.
        let mut edges: Vec<f32> = Vec::new();
        for edge in wanted {
            let (from, to) = (
                edges.last().copied().unwrap_or(f32::MIN),
                sorted.partition_point(|it| *it < edge),
            );
            if to < sorted.len() && sorted.partition_point(|it| *it < from) < to {
                edges.push(edge);
            }
        }
        let (mut rows, mut middles) = (vec![0; edges.len() + 1], vec![0.0; edges.len() + 1]);
        for value in &values {
            let at = answer(&edges, *value);
            rows[at] += 1;
            middles[at] += (f64::from(*value) - middles[at]) / f64::from(rows[at]);
        }
        let is_by_value = distinct.len() <= VALUES_MAX && distinct.len() == rows.len();
        let item = Item { feature: feature as u32, edges, points: Vec::new(), rows };
        Self { item, values, is_by_value, middles }
    }

    /// Its columns in the regression, for one row.
    fn terms(&self, row: usize) -> Vec<f32> {
        let (value, answers) = (self.values[row], 1..self.item.rows.len());
        let given = answer(&self.item.edges, value);
        if self.is_by_value {
            answers.map(|each| f32::from(each == given)).collect()
        } else {
            vec![value]
        }
    }

    /// What each answer adds to the logit beyond the least, by the next of the regression's weights.
    fn effects(&self, weights: &mut impl Iterator<Item = f64>) -> Vec<f64> {
        let effects: Vec<f64> = if self.is_by_value {
            [0.0].into_iter().chain(weights.take(self.item.edges.len())).collect()
        } else {
            let weight = weights.next().unwrap_or(0.0);
            self.middles.iter().map(|middle| weight * middle).collect()
        };
        let least = effects.iter().copied().fold(f64::INFINITY, f64::min);
        effects.into_iter().map(|effect| effect - least).collect()
    }

    /// The correlation with the outcome in standard errors: of the value, or of the one answer that has the most.
    fn tells(&self, of_row: &[usize]) -> f64 {
        let rows = of_row.len() as f64;
        let share = of_row.iter().sum::<usize>() as f64 / rows;
        let of = |term: &dyn Fn(f32) -> f64| {
            let mean = self.values.iter().map(|value| term(*value)).sum::<f64>() / rows;
            let apart = || self.values.iter().map(|value| term(*value) - mean);
            let together: f64 =
                apart().zip(of_row).map(|(apart, class)| apart * *class as f64).sum();
            together.abs()
                / (apart().map(|apart| apart * apart).sum::<f64>() * share * (1.0 - share)).sqrt()
        };
        let answers = (0..self.item.rows.len()).filter(|_| self.is_by_value);
        let each = answers.map(|at| of(&|value| f64::from(answer(&self.item.edges, value) == at)));
        each.fold(of(&f64::from), f64::max)
    }
}

/// Round numbers near the fifths of sorted values.
fn round_fifths(sorted: &[f32]) -> Vec<f32> {
    let at = |fifth: usize| f64::from(sorted[(sorted.len() - 1) * fifth / 5]);
    let width = if at(4) > at(1) { (at(4) - at(1)) / 3.0 } else { (at(5) - at(0)) / 5.0 };
    let size = 10_f64.powf(width.log10().floor());
    let step =
        size * [5.0, 2.0].into_iter().find(|times| times * size <= width * 1.0001).unwrap_or(1.0);
    // Where most rows have the least value, the first band ends behind it.
    let first = (at(0) / step).floor() + 1.0;
    (1..5).map(|fifth| ((at(fifth) / step).round().max(first) * step) as f32).collect()
}

/// Weights and intercept of linfa's logistic regression over some rows.
fn regress(
    rows: impl Iterator<Item = Vec<f32>>,
    of_row: &[usize],
    l2: f64,
) -> Result<(Vec<f64>, f64), Error> {
    let rows: Vec<f32> = rows.flatten().collect();
    let names = (0..rows.len() / of_row.len()).map(|at| format!("term_{at}")).collect();
    let table = Table::new(names, rows, Target::Nothing)?;
    match linear::logistic(&Standard::of(&table), 2, of_row, l2)? {
        Body::Linear { weights, intercepts } => Ok((weights, intercepts[0])),
        _ => Err(failed("a regression has no weights")),
    }
}

pub(super) fn fit(
    table: &Table,
    of_row: &[usize],
    settings: &Settings,
) -> Result<Scorecard, Error> {
    if let Some((name, _)) = settings.bands.iter().find(|(name, _)| !table.names().contains(name)) {
        return Err(failed(format!("there are bands of {name}, which is no feature")));
    }
    let question = |(at, name): (usize, &String)| {
        let bands = settings.bands.iter().find(|(of, _)| of == name);
        Question::of(table, at, bands.map(|(_, edges)| edges.as_slice()))
    };
    let mut asked: Vec<Question> = table.names().iter().enumerate().map(question).collect();
    asked.retain(|each| !each.item.edges.is_empty());
    // Where none tells anything the best one stays, and the measures say how little that is.
    let enough = asked.iter().map(|each| each.tells(of_row)).fold(0.0, f64::max).min(TELLS);
    asked.retain(|each| each.tells(of_row) >= enough);
    loop {
        if asked.is_empty() {
            return Err(failed("no feature has two answers that differ in the outcome"));
        }
        let terms = |row| asked.iter().flat_map(|each| each.terms(row)).collect();
        let mut weights = regress((0..table.len()).map(terms), of_row, settings.l2)?.0.into_iter();
        let effects: Vec<Vec<f64>> = asked.iter().map(|each| each.effects(&mut weights)).collect();
        let unit = effects.iter().flatten().copied().fold(0.0, f64::max) / f64::from(POINTS_MAX);
        for (each, effects) in asked.iter_mut().zip(effects) {
            each.item.points =
                effects.into_iter().map(|effect| (effect / unit).round() as u8).collect();
        }
        // A line that never gives a point is none, and the others are weighed anew without it.
        let before = asked.len();
        asked.retain(|each| each.item.points.iter().any(|points| *points > 0));
        if asked.len() == before {
            break;
        }
    }
    let card = Scorecard {
        items: asked.into_iter().map(|each| each.item).collect(),
        base: 0.0,
        step: 0.0,
    };
    let totals = table.rows().chunks_exact(table.width()).map(|row| vec![card.total(row) as f32]);
    let (weights, base) = regress(totals, of_row, 0.0)?;
    Ok(Scorecard { base, step: weights[0], ..card })
}
