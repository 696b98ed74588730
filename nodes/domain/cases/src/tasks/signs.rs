//! The days on which an entity's score met a rule that waits for repeated or rising signs.

use super::{TaskRule, TaskRules};
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

/// A day counts as a rise if its peak is this many times the one before.
const RISE: f64 = 1.1;

/// Each day with its highest score, the oldest first.
type Peaks = Vec<(i32, f64)>;

/// By the kind of task, then by entity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Signs(OrdMap<String, OrdMap<String, Peaks>>);

fn is_recent(rule: &TaskRule, day: i32, today: i32) -> bool {
    today - day < i32::from(rule.within_days.unwrap_or_default())
}

impl Signs {
    /// Records a score. If it is today's highest so far, returns the number of days that count.
    pub fn record(
        &mut self,
        rule: &TaskRule,
        entity: &str,
        today: i32,
        score: f64,
    ) -> Option<usize> {
        let last = self.0.get(&rule.kind).and_then(|it| it.get(entity)?.last());
        if last.is_some_and(|(day, peak)| *day == today && *peak >= score) {
            return None;
        }
        let peaks =
            self.0.entry(rule.kind.clone()).or_default().entry(entity.to_owned()).or_default();
        peaks.retain(|(day, _)| *day < today && is_recent(rule, *day, today));
        peaks.push((today, score));
        let counted =
            peaks.windows(2).rev().take_while(|it| !rule.rising || it[1].1 >= it[0].1 * RISE);
        Some(1 + counted.count())
    }

    /// Drops the entities whose signs are too old for their rule.
    pub fn expire(&mut self, rules: &TaskRules, today: i32) {
        let kept = rules.rules.iter().filter_map(|rule| {
            let all = self.0.get(&rule.kind)?.clone().into_iter();
            let recent =
                all.filter(|(_, peaks)| peaks.iter().any(|it| is_recent(rule, it.0, today)));
            Some((rule.kind.clone(), recent.collect::<OrdMap<String, Peaks>>()))
        });
        self.0 = kept.collect();
    }

    /// Withdraws an entity's signs of this day and later ones.
    pub fn withdraw(&mut self, entity: &str, first_day: i32) {
        for (kind, all) in &self.0.clone() {
            let Some(mut peaks) = all.get(entity).cloned() else { continue };
            peaks.retain(|(day, _)| *day < first_day);
            self.0.insert(kind.clone(), all.update(entity.to_owned(), peaks));
        }
    }

    pub fn erase(&mut self, entity: &str) {
        self.0 = self.0.iter().map(|(kind, all)| (kind.clone(), all.without(entity))).collect();
    }
}
