//! A portrait as one sheet of paper: what stands on it, in Chinese or English. How it is drawn is said elsewhere.

mod parts;

use parts::Said;
use proto::hearth::{Person, PersonPortrait};
use reports::Language;
use schema::Zone;
use std::fmt::Write as _;

/// One resident on one sheet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sheet {
    pub language: Language,
    /// The name as the register masks it.
    pub title: String,
    /// Who and where, a line each.
    pub lead: Vec<String>,
    /// The left and the right column.
    pub columns: [Vec<Part>; 2],
    /// Of when it is, and by what.
    pub foot: String,
}

/// Lines under a heading.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Part {
    pub heading: String,
    pub lines: Vec<Line>,
}

/// A word at the margin, and what is said of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    pub word: String,
    pub text: String,
    /// It has to be seen first.
    pub is_urgent: bool,
}

impl Sheet {
    pub fn new(portrait: &PersonPortrait, language: Language, zone: &Zone) -> Self {
        let said = Said { of: portrait, language, zone };
        let unknown = Person::default();
        let person = portrait.person.as_ref().unwrap_or(&unknown);
        let name = if person.name.is_empty() { &person.resident_key } else { &person.name };
        let left = vec![
            said.absences(),
            said.actions(),
            said.cases(),
            said.contacts(),
            said.hidden(),
            said.health(),
            said.risks(),
            said.devices(),
        ];
        let right = vec![said.tags(), said.site(), said.benefits(), said.care(), said.timeline()];
        let full = |parts: Vec<Part>| parts.into_iter().filter(|part| !part.lines.is_empty());
        Self {
            language,
            title: name.clone(),
            lead: vec![said.who(person), said.home(person)],
            columns: [full(left).collect(), full(right).collect()],
            foot: said.foot(person),
        }
    }

    /// The sheet as plain text, for a terminal.
    pub fn text(&self) -> String {
        let mut out = format!("{}\n{}\n", self.title, self.lead.join("\n"));
        for part in self.columns.iter().flatten() {
            let _ = writeln!(out, "\n{}", part.heading);
            for Line { word, text, is_urgent } in &part.lines {
                let sign = if *is_urgent { '!' } else { ' ' };
                let between = if word.is_empty() || text.is_empty() { "" } else { "  " };
                let _ = writeln!(out, "{sign} {word}{between}{text}");
            }
        }
        let _ = writeln!(out, "\n{}", self.foot);
        out
    }
}

/// A moment where the district lies: 2026-12-21 09:05.
fn moment(zone: &Zone, at_us: i64) -> String {
    let text = zone.text(at_us);
    text.replace('T', " ").chars().take("2026-12-21 09:05".len()).collect()
}

/// At most two places behind the point.
fn rounded(value: f64) -> String {
    let text = format!("{value:.2}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Its day.
pub(crate) fn day(zone: &Zone, at_us: i64) -> String {
    moment(zone, at_us).chars().take("2026-12-21".len()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::hearth::{PersonAction, PersonHome, PersonReason, PersonRisk};

    pub(crate) fn sample() -> PersonPortrait {
        let home = PersonHome {
            street: "柳桥街道".to_owned(),
            building_id: "b3".to_owned(),
            room: "502".to_owned(),
            ..PersonHome::default()
        };
        let person = Person {
            resident_key: "r1".to_owned(),
            name: "朱**".to_owned(),
            age: Some(83),
            sex: "F".to_owned(),
            living: "alone".to_owned(),
            home: Some(home),
            ..Person::default()
        };
        let reason = PersonReason {
            feature: "falls_12m".to_owned(),
            value: 2.0,
            zh: "一年内跌倒过".to_owned(),
            en: "falls in a year".to_owned(),
            complete: false,
        };
        let risk = PersonRisk {
            model: "fall_risk".to_owned(),
            score: 0.618,
            band: "high".to_owned(),
            reasons: vec![reason],
            not_measured: vec!["gait_speed_mean_7d".to_owned()],
            ..PersonRisk::default()
        };
        let visit = PersonAction {
            action: "visit".to_owned(),
            due_us: Some(1_790_000_000_000_000),
            what: "weekly".to_owned(),
            ..PersonAction::default()
        };
        PersonPortrait {
            person: Some(person),
            risks: vec![risk],
            actions: vec![visit],
            known_at_us: 1_790_500_000_000_000,
            ..PersonPortrait::default()
        }
    }

    #[test]
    fn each_word_is_in_the_language_that_was_asked_for() {
        let chinese = Sheet::new(&sample(), Language::Zh, &Zone::DEFAULT).text();
        for part in ["朱**", "83岁", "独居", "柳桥街道", "502", "跌倒风险", "一年内跌倒过", "逾期"]
        {
            assert!(chinese.contains(part), "{part}\n{chinese}");
        }
        let english = Sheet::new(&sample(), Language::En, &Zone::DEFAULT).text();
        for part in ["83 years", "lives alone", "fall risk", "falls in a year", "overdue"] {
            assert!(english.contains(part), "{part}\n{english}");
        }
        assert!(!english.contains("独居") && !chinese.contains("alone"));
    }

    #[test]
    fn nobody_known_has_a_sheet_without_empty_parts() {
        let sheet = Sheet::new(&PersonPortrait::default(), Language::Zh, &Zone::DEFAULT);
        assert!(sheet.columns.iter().all(Vec::is_empty), "{sheet:?}");
    }
}
