//! Which evaluator a model gets, and what that one answers.

use std::borrow::Cow;
use std::cell::LazyCell;

use super::OnnxModel;
use crate::evaluator::{Answer, Evaluator, differs, rows_that_try};
use crate::feed::{Block, Feed};
use crate::score::SCORE;
use crate::{Batch, Data, Datatype, Error, Model as _, Tensor};

/// Rows that ONNX Runtime is asked at once when both are compared.
const BLOCK: usize = 512;
/// Rows that are asked one by one.
const ALONE: usize = 64;
/// What rows that are run alone must keep of their scores in a batch: a share of the spread, and the correlation.
const SPREAD_MIN: f64 = 0.01;
const CORRELATION_MIN: f64 = 0.98;

fn deviations(scores: &[f32]) -> Vec<f64> {
    let mean = scores.iter().copied().map(f64::from).sum::<f64>() / scores.len() as f64;
    scores.iter().map(|score| f64::from(*score) - mean).collect()
}

fn quantizes_batches(file: &[u8]) -> bool {
    const OPERATOR: &[u8] = b"DynamicQuantize";
    file.windows(OPERATOR.len()).any(|it| it == OPERATOR)
}

/// Our evaluator, after every bit was compared.
#[derive(Debug)]
pub(super) struct Own {
    evaluator: Evaluator,
    /// By the file's outputs: whether it answers them.
    answers: Vec<bool>,
    /// See [`crate::Model::structure_order`].
    pub(super) order: Vec<usize>,
}

impl Own {
    pub(super) fn evaluator(&self) -> &Evaluator {
        &self.evaluator
    }

    pub(super) fn score_into(&self, rows: &[f32], scores: &mut Vec<f32>) {
        self.evaluator.score_into(&reordered(rows, &self.order), scores);
    }

    pub(super) fn prepare(&self, row: &mut [f32]) {
        if let Cow::Owned(moved) = reordered(row, &self.order) {
            row.copy_from_slice(&moved);
        }
        self.evaluator.prepare(row);
    }
}

fn reordered<'a>(rows: &'a [f32], order: &[usize]) -> Cow<'a, [f32]> {
    if order.is_empty() {
        return Cow::Borrowed(rows);
    }
    rows.chunks_exact(order.len()).flat_map(|row| order.iter().map(|at| row[*at])).collect()
}

impl OnnxModel {
    /// Our own evaluator where every bit of the score is ONNX Runtime's.
    pub(super) fn find_own(&self, bytes: &[u8], golden: &[f32]) -> Option<Own> {
        let (scored, width, input) = (self.scored?, self.width?, self.inputs.first()?);
        let order = match self.feed.as_ref()? {
            Feed::Matrix { .. } => Vec::new(),
            Feed::Blocks { blocks, .. } => match &blocks[..] {
                [Block::Numbers(order)] if order.len() == width => order.clone(),
                _ => return None,
            },
        };
        if scored.class.is_some() || input.datatype != Datatype::Fp32 || input.shape.len() != 2 {
            return None;
        }
        let names: Vec<&str> =
            self.outputs[..self.own_outputs].iter().map(|spec| spec.name.as_str()).collect();
        let evaluator = Evaluator::read(bytes, width, names[scored.output], scored.classifier)?;
        let mut answers: Vec<bool> = names.iter().map(|name| evaluator.knows(name)).collect();
        let rows = rows_that_try(&evaluator, &reordered(golden, &order));
        let alone = if evaluator.same_alone() { ALONE } else { 0 };
        let blocks = rows.chunks(BLOCK * width).chain(rows.chunks_exact(width).rev().take(alone));
        for block in blocks {
            let count = block.len() / width;
            let theirs = self.run_rows(block, count, width).ok()?;
            let run = evaluator.run(block);
            for ((name, theirs), answers) in names.iter().zip(&theirs).zip(&mut answers) {
                *answers &= evaluator.answer(&run, name).is_some_and(|ours| {
                    shape(&ours, count) == theirs.shape && !differs(&ours.data, &theirs.data)
                });
            }
            if !answers[scored.output] {
                return None;
            }
        }
        Some(Own { evaluator, answers, order })
    }

    /// Whether the file takes a scale or a statistic from the whole batch. Dynamic quantisation always does. Otherwise
    /// a row is tried beside itself and beside a row of large numbers.
    pub(super) fn finds_mixing(&self, bytes: &[u8], golden: Batch<'_>) -> bool {
        let mut ends = self.inputs.iter().chain(&self.outputs[..self.own_outputs]);
        let has_rows = ends.all(|it| it.shape.first() == Some(&-1));
        if has_rows && quantizes_batches(bytes) {
            return true;
        }
        let Some(width) = self.width.filter(|_| has_rows && self.has_score()) else { return false };
        let row = golden.values().get(..width).map_or_else(|| vec![1.0; width], <[f32]>::to_vec);
        let large: Vec<f32> = row.iter().map(|it| 100.0 * it + 100.0).collect();
        let beside = |other: &[f32]| {
            self.score_batch(Batch::numbers(&[&row, other].concat(), 2)).ok()?.first().copied()
        };
        matches!((beside(&row), beside(&large)), (Some(one), Some(other)) if (one - other).abs() > 1e-5 * one.abs().max(1.0))
    }

    /// Whether ONNX Runtime gives a row alone other bits than in a batch, as it does where it
    /// multiplies matrices. Such a row is then run twice over, as a batch of two.
    pub(super) fn differs_alone(&self, golden: &[f32]) -> bool {
        let Some(width) = self.width.filter(|_| self.has_score()) else { return false };
        let rows = self.trial_rows(golden, width);
        self.any_differs_alone(Batch::numbers(&rows, rows.len() / width))
    }

    /// Whether rows that are run alone lose what tells them apart in a batch, as after a normalisation by the batch.
    /// Quantisation by the batch only rounds differently, so there the scores must have become equal.
    pub(super) fn loses_scores_alone(&self, bytes: &[u8], golden: &[f32]) -> bool {
        let Some(width) = self.width.filter(|_| self.has_score()) else { return false };
        let rows = self.trial_rows(golden, width);
        let batch = Batch::numbers(&rows, rows.len() / width);
        let alone: Option<Vec<f32>> =
            batch.rows().map(|row| self.score_batch(row).ok()?.pop()).collect();
        let (Some(alone), Ok(together)) = (alone, self.score_batch(batch)) else { return false };
        let (alone, together) = (deviations(&alone), deviations(&together));
        let product = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
        let [own, whole] = [&alone, &together].map(|it| product(it, it).sqrt());
        own < SPREAD_MIN * whole
            || (!quantizes_batches(bytes)
                && product(&alone, &together) < CORRELATION_MIN * own * whole)
    }

    /// Golden rows, and then drawn ones.
    fn trial_rows(&self, golden: &[f32], width: usize) -> Vec<f32> {
        let mut dice = crate::explain::SplitMix::new(1);
        let drawn = (0..ALONE * width).map(|_| (dice.next() >> 40) as f32 / (1 << 22) as f32 - 2.0);
        // Inputs of categories and flags take 0 and 1.
        let real = [Datatype::Fp32, Datatype::Fp64];
        let all_real = self.inputs.iter().all(|spec| real.contains(&spec.datatype));
        let drawn = drawn.map(|value| if all_real { value } else { f32::from(value > 0.0) });
        let mut rows: Vec<f32> = golden.iter().take(ALONE * width).copied().chain(drawn).collect();
        rows.truncate(rows.len() / width * width);
        rows
    }

    /// [`Self::differs_alone`], tried on the first of these rows.
    pub(super) fn any_differs_alone(&self, batch: Batch<'_>) -> bool {
        let batch = batch.slice(0..2 * ALONE);
        let Ok(all) = self.score_batch(batch) else { return false };
        batch.rows().zip(all).any(|(row, score)| {
            self.score_batch(row).is_ok_and(|alone| {
                alone.first().map(|bits| bits.to_bits()) != Some(score.to_bits())
            })
        })
    }

    fn run_rows(&self, rows: &[f32], count: usize, width: usize) -> Result<Vec<Tensor>, Error> {
        let shape = [count as i64, width as i64];
        let input = Tensor::new(&self.inputs[0].name, shape, Data::Fp32(rows.to_vec()))?;
        self.run(&[&input])
    }

    /// Whether the own evaluator answers every output of the file.
    pub(super) fn own_answers_all(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.answers.iter().all(|answers| *answers))
    }

    /// The wanted outputs, if the own evaluator knows them all. `input` has passed the checks.
    pub(super) fn infer_own(
        &self,
        input: &Tensor,
        wanted: &[String],
    ) -> Result<Option<Vec<Tensor>>, Error> {
        let (Some(own), Data::Fp32(rows)) = (&self.own, &input.data) else { return Ok(None) };
        let all: Vec<&str> = if wanted.is_empty() {
            self.outputs.iter().map(|spec| spec.name.as_str()).collect()
        } else {
            wanted.iter().map(String::as_str).collect()
        };
        let mut tensors = Vec::with_capacity(all.len());
        let run = LazyCell::new(|| own.evaluator.run(rows));
        for &name in &all {
            let place = self.outputs[..self.own_outputs].iter().position(|spec| spec.name == name);
            let answer = match place {
                Some(at) if own.answers[at] => own.evaluator.answer(&run, name),
                None if name == SCORE => {
                    let mut scores = Vec::new();
                    if all.len() == 1 {
                        own.evaluator.score_into(rows, &mut scores);
                    } else {
                        scores = own.evaluator.scores(&run);
                    }
                    Some(Answer { data: Data::Fp32(scores), columns: Some(1) })
                }
                _ => None,
            };
            let Some(answer) = answer else { return Ok(None) };
            tensors.push(Tensor::new(name, shape(&answer, input.rows()), answer.data)?);
        }
        Ok(Some(tensors))
    }
}

fn shape(answer: &Answer, rows: usize) -> Vec<i64> {
    let rows = rows as i64;
    answer.columns.map_or_else(|| vec![rows], |columns| vec![rows, columns as i64])
}
