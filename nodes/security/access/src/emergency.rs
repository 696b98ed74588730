//! What was done past the usual way: it waits here until somebody who audits has looked at it.

use crate::check::{full, missing};
use imbl::OrdMap;
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const WAITING_MAX: usize = 10_000;
/// Of one person. Whoever has opened so many portraits needs another role, or has to explain themselves.
const WAITING_OF_ONE_MAX: usize = 50;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// Somebody opened a resident's portrait and said why.
    Glass { resident: String, until_us: i64, reason: String },
    /// A password was set at a node's data folder.
    Reset { account: String },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Emergency {
    pub number: u64,
    pub by: String,
    pub from: String,
    pub at_us: i64,
    pub cause: Cause,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Emergencies {
    waiting: OrdMap<u64, Arc<Emergency>>,
    /// Who may look at whom, until when and why. An auditor's look does not end it.
    glasses: OrdMap<(String, String), (i64, String)>,
    pub(crate) count: u64,
}

impl Emergencies {
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Emergency> {
        self.waiting.values().map(Arc::as_ref)
    }

    /// Why somebody may look at this resident, where they have broken the glass.
    pub(crate) fn reason(&self, who: &str, resident: &str, now_us: i64) -> Option<&str> {
        let (until_us, reason) = self.glasses.get(&(who.to_owned(), resident.to_owned()))?;
        (now_us < *until_us).then_some(reason)
    }

    pub(crate) fn add(&mut self, mut emergency: Emergency) -> Result<u64, Refusal> {
        let by = &emergency.by;
        let own = self.waiting().filter(|known| known.by == *by).count();
        let is_glass = matches!(emergency.cause, Cause::Glass { .. });
        if is_glass && (own >= WAITING_OF_ONE_MAX || self.waiting.len() >= WAITING_MAX) {
            return full(format!(
                "{own} emergencies of {by} wait for somebody who audits: ask one of them to look"
            ));
        }
        if let Cause::Glass { resident, until_us, reason } = &emergency.cause {
            let now_us = emergency.at_us;
            let open = self.glasses.iter().filter(|(_, (until_us, _))| now_us < *until_us);
            self.glasses = open.map(|(key, value)| (key.clone(), value.clone())).collect();
            self.glasses.insert((by.clone(), resident.clone()), (*until_us, reason.clone()));
        }
        self.count += 1;
        emergency.number = self.count;
        self.waiting.insert(self.count, Arc::new(emergency));
        Ok(self.count)
    }

    pub(crate) fn set_back(&mut self, back: schema::calendar::SetBack) {
        for (key, (mut until_us, reason)) in std::mem::take(&mut self.glasses) {
            back.shift(&mut until_us);
            self.glasses.insert(key, (until_us, reason));
        }
    }

    pub(crate) fn get(&self, number: u64) -> Result<&Emergency, Refusal> {
        let found = self.waiting.get(&number).map(Arc::as_ref);
        found.map_or_else(|| missing(format!("no emergency {number} waits to be looked at")), Ok)
    }

    pub(crate) fn visit_texts(&mut self, key: &str, visit: &mut dyn FnMut(&mut String)) {
        for (number, mut emergency) in self.waiting.clone() {
            if let Cause::Glass { resident, reason, .. } = &mut Arc::make_mut(&mut emergency).cause
                && resident == key
            {
                visit(reason);
                self.waiting.insert(number, emergency);
            }
        }
        for id in self.glasses.clone().keys().filter(|it| it.1 == key) {
            self.glasses.get_mut(id).into_iter().for_each(|it| visit(&mut it.1));
        }
    }

    pub(crate) fn seen(&mut self, number: u64) {
        self.waiting.remove(&number);
    }
}
