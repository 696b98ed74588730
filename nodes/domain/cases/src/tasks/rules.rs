//! Which score, case or finding creates which task.

use crate::refusal_texts;
use schema::{Refusal, Text, words};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const RULES_MAX: usize = 32;
const TEXT_BYTES_MAX: usize = 600;

words! { TaskAction { Visit "visit", Call "call", Ask "ask", Repair "repair", Inspect "inspect" } }

words! { Finding {
    NeedsHelp "needs_help", RealFall "real_fall", BackFromHospital "back_from_hospital",
    ProblemConfirmed "problem_confirmed", VisitDue "visit_due", MinorSign "minor_sign",
} }

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TaskRules {
    pub version: u32,
    /// How many tasks one worker gets for a day.
    pub per_day: u32,
    pub rules: Vec<TaskRule>,
}

/// `docs/reference/tasks.md` describes the keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TaskRule {
    pub kind: String,
    pub title_zh: String,
    pub title: String,
    pub why_zh: String,
    pub why: String,
    pub finding: Option<String>,
    pub cases: Vec<String>,
    /// A purpose, or the name of a model.
    pub model: Option<String>,
    pub bands: Vec<String>,
    pub min_score: Option<f64>,
    pub min_age: Option<u8>,
    pub count: Option<u8>,
    pub within_days: Option<u16>,
    pub rising: bool,
    pub provider_share: Option<f64>,
    pub lowest_first: bool,
    pub action: Option<TaskAction>,
    pub role: String,
    pub priority: u8,
    pub due_days: u16,
    pub rest_days: u16,
}

impl TaskRules {
    pub fn shipped() -> Self {
        toml::from_str(include_str!("default.toml")).unwrap_or_default()
    }

    pub fn get(&self, kind: &str) -> Option<&TaskRule> {
        self.rules.iter().find(|rule| rule.kind == kind)
    }

    pub fn of_finding(&self, finding: Finding) -> Option<&TaskRule> {
        self.rules.iter().find(|rule| rule.takes(finding))
    }

    /// Adds the shipped rule of each of these findings that has none, for the role that answers requests for help.
    pub fn add_follow_ups(&mut self, findings: &[Finding]) {
        let mut shipped: Self = toml::from_str(include_str!("follow_ups.toml")).unwrap_or_default();
        shipped.rules.retain(|rule| findings.iter().any(|it| rule.takes(*it)));
        let role = self.of_finding(Finding::NeedsHelp).map(|it| it.role.clone());
        for mut rule in shipped.rules {
            while self.get(&rule.kind).is_some() {
                rule.kind.push('_');
            }
            if self.rules.iter().all(|it| it.finding != rule.finding) {
                self.rules.push(TaskRule { role: role.clone().unwrap_or(rule.role), ..rule });
            }
        }
    }

    /// `findings` are those that all nodes know, in the order of [`Finding::ALL`].
    pub fn check(&self, findings: &[Finding]) -> Result<(), Refusal> {
        let count = |finding| self.rules.iter().filter(|rule| rule.takes(finding)).count();
        let follow_ups: Vec<_> = findings.iter().copied().skip(1).map(count).collect();
        let rules_max = RULES_MAX + follow_ups.iter().sum::<usize>();
        if !(1..=200).contains(&self.per_day) || self.rules.len() > rules_max {
            return Err(Refusal::invalid(format!(
                "per_day is 1 to 200, and there are up to {RULES_MAX} task rules"
            )));
        }
        let mut kinds = BTreeSet::new();
        for rule in &self.rules {
            let twice = (!kinds.insert(&rule.kind)).then(refusal_texts::task_rule_twice);
            if let Some(fault) = twice.or_else(|| rule.fault(findings)) {
                let kind = format!("{:.64}", rule.kind);
                return Err(Refusal::invalid(refusal_texts::task_rule_invalid(kind, fault)));
            }
        }
        if follow_ups.iter().any(|it| *it > 1) {
            return Err(Refusal::invalid("only one task rule may take a finding"));
        }
        if count(Finding::NeedsHelp) != 1 {
            return Err(Refusal::invalid(refusal_texts::task_rules_finding()));
        }
        Ok(())
    }
}

impl TaskRule {
    pub fn selects(&self, band: &str, score: f64) -> bool {
        (self.bands.is_empty() || self.bands.iter().any(|it| it == band))
            && self.min_score.is_none_or(|least| score >= least)
    }

    pub fn takes(&self, finding: Finding) -> bool {
        self.finding.as_deref() == Some(finding.as_str())
    }

    /// Whether its task stands for one current score, and so lapses when that changes.
    pub fn follows_score(&self) -> bool {
        self.model.is_some() && self.count.is_none()
    }

    /// The priority, with the score to order tasks of equal priority.
    pub fn urgency(&self, score: Option<f64>) -> f64 {
        let share = score.map_or(0.0, |it| if self.lowest_first { 1.0 - it } else { it });
        f64::from(self.priority) + share.clamp(0.0, 0.999)
    }

    fn fault(&self, findings: &[Finding]) -> Option<Text> {
        let names: Vec<&str> = findings.iter().map(|it| it.as_str()).collect();
        let known = match names.as_slice() {
            [others @ .., last] if !others.is_empty() => {
                format!("the findings are {} and {last}", others.join(", "))
            }
            only => format!("the only finding is {}", only.concat()),
        };
        let rests = self.rest_days > 0 && !self.takes(Finding::MinorSign);
        let is_name = |it: &String| {
            (1..=64).contains(&it.len())
                && it.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
        };
        let texts = [&self.title_zh, &self.title, &self.why_zh, &self.why];
        let sources = [self.model.is_some(), !self.cases.is_empty(), self.finding.is_some()];
        let selects = !self.bands.is_empty() || self.min_score.is_some_and(f64::is_finite);
        let narrows = self.min_age.is_some() || self.within_days.is_some() || self.lowest_first;
        let counts = self.count.zip(self.within_days).is_some_and(|(count, days)| {
            (2..=64).contains(&count)
                && days <= 366
                && (self.provider_share.is_some() || u16::from(count) <= days)
        });
        let faults = [
            (!is_name(&self.kind), refusal_texts::task_rule_kind()),
            (
                texts.iter().any(|it| it.trim().is_empty() || it.len() > TEXT_BYTES_MAX),
                refusal_texts::task_rule_texts(),
            ),
            (
                self.action.is_none() || self.priority > 9,
                "give an action, and a priority of 0 to 9".into(),
            ),
            (sources.into_iter().filter(|it| *it).count() != 1, refusal_texts::task_rule_source()),
            (self.finding.as_deref().is_some_and(|it| !names.contains(&it)), known.into()),
            (
                self.takes(Finding::VisitDue)
                    && (self.action != Some(TaskAction::Visit) || self.due_days > 0),
                "visit_due needs the action visit, and takes no due_days".into(),
            ),
            (self.model.is_some() && !selects, refusal_texts::task_rule_selection()),
            (
                self.model.is_none() && (selects || narrows || rests),
                "conditions on scores and rest_days need a model".into(),
            ),
            (
                (self.count.is_some() || self.rising || self.provider_share.is_some()) && !counts,
                refusal_texts::task_rule_count(),
            ),
            (
                self.provider_share.is_some_and(|it| {
                    !(0.0..=1.0).contains(&it) || self.rising || self.min_age.is_some()
                }),
                "provider_share is 0 to 1, without rising and min_age".into(),
            ),
        ];
        faults.into_iter().find(|it| it.0).map(|it| it.1)
    }
}
