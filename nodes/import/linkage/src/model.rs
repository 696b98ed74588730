//! The Fellegi-Sunter model. Each field multiplies the odds of a match by m / u, the probabilities of its level of
//! agreement among matches and among other pairs.

use crate::Blocking;
use crate::compare::Agreement;
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64;

/// A probability for each [`Agreement`].
type Levels = [f64; 4];

const M_PRIOR: Levels = [0.8, 0.1, 0.05, 0.05];
/// How many observations the priors of m and u count as.
const M_PRIOR_WEIGHT: f64 = 50.0;
const U_PRIOR_WEIGHT: f64 = 1_000.0;
const RANDOM_PAIRS_MAX: usize = 100_000;
const ITERATIONS: usize = 6;
/// Even where every other record has a match, the next one may be a stranger.
const MATCH_RATE_MAX: f64 = 0.9;

/// One field of all records.
#[derive(derive_more::Debug)]
#[debug("Field {{ .. }}")]
pub struct Field<'a> {
    compare: Box<dyn Fn(usize, usize) -> Option<Agreement> + 'a>,
    /// For each record, the probability that somebody else has its value.
    frequencies: Vec<f64>,
    u_prior: Levels,
}

impl<'a> Field<'a> {
    /// An empty value is unknown. `chance` is a first guess of how often two strangers have the same value.
    pub fn new(values: Vec<&'a str>, chance: f64, compare: fn(&str, &str) -> Agreement) -> Self {
        let mut counts: HashMap<&str, f64> = HashMap::new();
        for value in &values {
            *counts.entry(value).or_default() += 1.0;
        }
        let known = values.len() as f64 - counts.remove("").unwrap_or_default();
        let frequency = |value| {
            // The two records of a pair are no evidence that their value is common; half a record is assumed.
            let others = counts.get(value).map_or(1.0, |count| count.max(2.0) - 1.5);
            (others + chance * U_PRIOR_WEIGHT) / (known + U_PRIOR_WEIGHT)
        };
        let [close, similar] = [10.0, 100.0].map(|times| f64::min(times * chance, 0.05));
        Self {
            frequencies: values.iter().copied().map(frequency).collect(),
            u_prior: [chance, close, similar, 1.0 - chance - close - similar],
            compare: Box::new(move |a, b| {
                (!values[a].is_empty() && !values[b].is_empty())
                    .then(|| compare(values[a], values[b]))
            }),
        }
    }

    /// Compares whole records by their positions, for a field that has several parts.
    pub(crate) fn compared_by(
        self,
        compare: impl Fn(usize, usize) -> Option<Agreement> + 'a,
    ) -> Self {
        Self { compare: Box::new(compare), ..self }
    }

    /// Estimates u from random pairs, nearly all of which are strangers.
    fn estimate_u(&self) -> Levels {
        let records = self.frequencies.len();
        let mut counts = self.u_prior.map(|share| share * U_PRIOR_WEIGHT);
        for draw in 0..RANDOM_PAIRS_MAX.min(2 * records) as u64 {
            let random = xxh3_64(&draw.to_le_bytes());
            let (a, b) = ((random >> 32) as usize % records, random as u32 as usize % records);
            if let Some(level) = (self.compare)(a, b).filter(|_| a != b) {
                counts[level as usize] += 1.0;
            }
        }
        shares(counts)
    }
}

fn shares(counts: Levels) -> Levels {
    let total: f64 = counts.iter().sum();
    counts.map(|count| count / total)
}

/// A new record compared with an earlier one.
#[derive(Clone, Copy, Debug)]
pub struct Pair<const FIELDS: usize> {
    pub record: usize,
    pub earlier: usize,
    pub agreements: [Option<Agreement>; FIELDS],
    /// The odds that both are the same entity, against the new record having no match.
    pub odds: f64,
}

/// Fits the model to the records, without labels, and returns the compared pairs in the order of their records.
pub fn score<const FIELDS: usize>(
    fields: &[Field<'_>; FIELDS],
    mut blocking: Blocking,
) -> Vec<Pair<FIELDS>> {
    blocking.pairs.sort_unstable();
    blocking.pairs.dedup();
    let compare = |&(record, earlier): &(u32, u32)| {
        let (record, earlier) = (record as usize, earlier as usize);
        let agreements = fields.each_ref().map(|field| (field.compare)(record, earlier));
        Pair { record, earlier, agreements, odds: 0.0 }
    };
    let mut pairs: Vec<_> = blocking.pairs.iter().map(compare).collect();
    let u = fields.each_ref().map(Field::estimate_u);
    let (mut m, mut match_rate) = ([M_PRIOR; FIELDS], 0.5);
    // The mean number of earlier records; a short list is taken as a sample of a larger population.
    let population = blocking.new.start.midpoint(blocking.new.end) as f64 + U_PRIOR_WEIGHT;
    for _ in 0..ITERATIONS {
        let mut counts = [M_PRIOR.map(|share| share * M_PRIOR_WEIGHT); FIELDS];
        let mut matched = 0.5 * M_PRIOR_WEIGHT;
        for candidates in pairs.chunk_by_mut(|a, b| a.record == b.record) {
            for pair in &mut *candidates {
                let ratios = pair.known().map(|(at, level)| {
                    let frequency = fields[at].frequencies[pair.earlier];
                    m[at][level as usize]
                        / if level == Agreement::Equal { frequency } else { u[at][level as usize] }
                });
                pair.odds = ratios.product::<f64>() * match_rate / (1.0 - match_rate) / population;
            }
            let total = 1.0 + candidates.iter().map(|pair| pair.odds).sum::<f64>();
            matched += 1.0 - 1.0 / total;
            for pair in &*candidates {
                for (at, level) in pair.known() {
                    counts[at][level as usize] += pair.odds / (1.0 + pair.odds);
                }
            }
        }
        m = counts.map(shares);
        match_rate = MATCH_RATE_MAX.min(matched / (blocking.new.len() as f64 + M_PRIOR_WEIGHT));
    }
    pairs
}

impl<const FIELDS: usize> Pair<FIELDS> {
    /// The fields that both records have.
    pub(crate) fn known(&self) -> impl Iterator<Item = (usize, Agreement)> {
        self.agreements.into_iter().enumerate().filter_map(|(at, level)| Some((at, level?)))
    }
}
