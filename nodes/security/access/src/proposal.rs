//! Steps that wait for a second pair of eyes.

use crate::check::{full, missing};
use crate::step::AccessStep;
use imbl::OrdMap;
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const WAITING_MAX: usize = 64;
const LIFE_US: i64 = 7 * 24 * 3_600 * 1_000_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    pub number: u64,
    pub at_us: i64,
    pub step: AccessStep,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Proposals {
    pub(crate) waiting: OrdMap<u64, Arc<Proposal>>,
    pub(crate) count: u64,
}

impl Proposals {
    pub(crate) fn waiting(&self, now_us: i64) -> impl Iterator<Item = &Proposal> {
        let holds = move |each: &&Proposal| now_us.saturating_sub(each.at_us) < LIFE_US;
        self.waiting.values().map(Arc::as_ref).filter(holds)
    }

    pub(crate) fn add(&mut self, step: &AccessStep, at_us: i64) -> Result<u64, Refusal> {
        let holding = self.waiting(at_us).map(|each| each.number).collect::<Vec<_>>();
        if holding.len() >= WAITING_MAX {
            return full(format!("{WAITING_MAX} proposals wait already: agree or decline first"));
        }
        let kept = holding.iter().filter_map(|number| self.waiting.get_key_value(number));
        self.waiting = kept.map(|(number, each)| (*number, Arc::clone(each))).collect();
        self.count += 1;
        let proposal = Proposal { number: self.count, at_us, step: step.clone() };
        self.waiting.insert(self.count, Arc::new(proposal));
        Ok(self.count)
    }

    pub(crate) fn get(&self, number: u64, now_us: i64) -> Result<&Proposal, Refusal> {
        let found = self.waiting(now_us).find(|each| each.number == number);
        found.map_or_else(
            || missing(format!("no proposal {number} waits: one waits for a week")),
            Ok,
        )
    }

    pub(crate) fn end(&mut self, number: u64) {
        self.waiting.remove(&number);
    }
}
