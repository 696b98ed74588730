//! Cases at the numbers that a file compares with: just below, on it and just above.

use crate::cases::Case;
use crate::date::{Date, Month};
use crate::exact::{Exact, Rounding};
use crate::language::quick::{Counted, Since, counted};
use crate::language::tree::Node;
use crate::people::{Absence, Given, People};
use crate::policy::Policy;
use crate::unit::{Kind, Unit};
use crate::verdict::Verdict;
use crate::version::Version;
use crate::{Fact, Outcome};

/// A number of the text and what is held against it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Threshold {
    counted: Counted,
    /// Years of age, or whatever else the fact counts in.
    at: i64,
}

const STEPS: [(i64, &str); 3] = [(-1, "just below"), (0, "on"), (1, "just above")];

impl Policy {
    /// The cases that the file lacks at the numbers that it compares with, as TOML. What each gives is what
    /// the program computes: a person compares it with the document before it goes into the file.
    pub fn suggested_cases(&self) -> Vec<String> {
        let mut suggested = Vec::new();
        for version in &self.versions {
            let Some(base) = self.base(version) else { continue };
            for threshold in thresholds(version) {
                for (step, word) in STEPS {
                    let is_there = self.cases.iter().any(|case| {
                        let is_asked = self.governs(version, case.month);
                        let value = case.told.people().own.get(threshold.counted.fact).copied();
                        let wanted = self.value(threshold, step, case.month);
                        is_asked && value == wanted.map(Given::Value)
                    });
                    let text = (!is_there).then(|| self.suggest(base, threshold, step, word));
                    suggested.extend(text.flatten().filter(|text| !suggested.contains(text)));
                }
            }
        }
        suggested
    }

    fn governs(&self, version: &Version, month: Month) -> bool {
        let asked = self.in_force(month, Date::LAST);
        asked.is_some_and(|asked| std::ptr::eq(asked.version, version))
    }

    /// A case of the version in which something is given, so that each step shows; else any.
    fn base(&self, version: &Version) -> Option<&Case> {
        let cases = || self.cases.iter().filter(|case| self.governs(version, case.month));
        let gives = |case: &&Case| {
            let asked = self.in_force(case.month, Date::LAST);
            let verdict = asked.map(|asked| asked.verdict(&case.told.people()));
            matches!(verdict, Some(Verdict::Full(_)))
        };
        cases().find(gives).or_else(|| cases().next())
    }

    /// The value of the fact so many steps from a threshold. Somebody just below an age was born a day late.
    fn value(&self, threshold: Threshold, step: i64, month: Month) -> Option<i64> {
        if threshold.counted.from != Since::Birthday {
            return threshold.at.checked_add(step);
        }
        let looked = self.days(month).looked;
        let years = i32::try_from(threshold.at).ok()?;
        let year = looked.month().year().checked_sub(years)?;
        let born = Date::new(year, looked.month().number(), looked.day())
            // Nobody was born on 29 February of a common year.
            .or_else(|| Date::new(year, looked.month().number(), looked.day() - 1))?;
        Some(match step {
            -1 => born.next().number(),
            0 => born.number(),
            _ => born.before().number(),
        })
    }

    fn suggest(&self, base: &Case, threshold: Threshold, step: i64, word: &str) -> Option<String> {
        let fact = self.facts.own.get(threshold.counted.fact)?;
        let people = base.told.people();
        let mut own = people.own.to_vec();
        *own.get_mut(threshold.counted.fact)? =
            Given::Value(self.value(threshold, step, base.month)?);
        let people = People { own: &own, ..people };
        let gives = self.gives(base.month, &people)?;
        let at = if threshold.counted.from == Since::Birthday {
            format!("{} years", threshold.at)
        } else {
            self.facts.text(fact.kind, Exact::whole(threshold.at.into()))
        };
        let mut lines = vec![format!(
            "[[case]] # {} {word} {at}: to be confirmed\non = \"{}\"\ngiven = {{ {} }}",
            fact.name,
            base.month,
            self.facts_of(&self.facts.own, &own)
        )];
        if let Some(members) = people.members() {
            let members = members
                .map(|member| format!("{{ {} }}", self.facts_of(&self.facts.members, member)));
            lines.push(format!("members = [{}]", members.collect::<Vec<_>>().join(", ")));
        }
        let helps = self.not_with.iter().enumerate();
        let helps: Vec<String> = helps
            .filter(|(at, _)| people.other_help >> at & 1 == 1)
            .map(|(_, other)| quoted(other))
            .collect();
        if !helps.is_empty() {
            lines.push(format!("with = [{}]", helps.join(", ")));
        }
        lines.extend([gives, String::new()]);
        Some(lines.join("\n"))
    }

    /// What a case expects; nothing for an amount that no case can write down.
    fn gives(&self, month: Month, people: &People<'_>) -> Option<String> {
        let due = match self.answer(month, Date::LAST, people).outcome {
            Outcome::Full(due) => due,
            Outcome::None(_) => Exact::ZERO,
            Outcome::Partial(ways) => {
                let names = ways.first()?.iter().map(|lack| quoted(&lack.fact));
                return Some(format!("missing = [{}]", names.collect::<Vec<_>>().join(", ")));
            }
            Outcome::NotInForce => return None,
        };
        let text = Unit::Money.text(due, self.facts.currency());
        self.money(&text)
            .is_ok_and(|read| read == due)
            .then(|| format!("gives = {}", quoted(&text)))
    }

    /// The facts as a case gives them.
    fn facts_of(&self, facts: &[Fact], given: &[Given]) -> String {
        let known = facts.iter().zip(given).filter_map(|(fact, given)| {
            let text = match given {
                Given::Missing(Absence::Absent) => return None,
                Given::Missing(absence) => quoted(absence.word()),
                Given::Value(value) => {
                    let text = self.facts.text(fact.kind, Exact::whole((*value).into()));
                    match fact.kind {
                        Kind::Date | Kind::Number(Unit::Plain) => text,
                        Kind::Truth => (*value != 0).to_string(),
                        Kind::Number(_) | Kind::Code(_) => quoted(&text),
                    }
                }
            };
            Some(format!("{} = {text}", quoted(&fact.name)))
        });
        known.collect::<Vec<_>>().join(", ")
    }
}

/// A text as TOML has it.
fn quoted(text: &str) -> String {
    let letters = text.chars().map(|letter| match letter {
        '"' | '\\' => format!("\\{letter}"),
        letter if letter.is_control() => format!("\\u{:04X}", u32::from(letter)),
        letter => letter.to_string(),
    });
    format!("\"{}\"", letters.collect::<String>())
}

/// The numbers that conditions compare a fact or an age with, and those that the rows of tables begin with.
fn thresholds(version: &Version) -> Vec<Threshold> {
    let mut found = Vec::new();
    let nodes = &version.nodes;
    let mut add = |by: usize, at: Exact| {
        let is_number = matches!(version.kinds[by], Kind::Number(_));
        let at = at.rounded(Rounding::Up, Exact::ONE).and_then(Exact::to_whole);
        if let (Some(counted), Some(at), true) = (counted(nodes, by), at, is_number) {
            let threshold = Threshold { counted, at };
            if !found.contains(&threshold) {
                found.push(threshold);
            }
        }
    };
    for node in nodes {
        match node {
            Node::Compare(_, a, b) => match (&nodes[*a], &nodes[*b]) {
                (_, Node::Constant(at)) => add(*a, *at),
                (Node::Constant(at), _) => add(*b, *at),
                _ => {}
            },
            Node::Table(by, rows) => rows.iter().for_each(|row| add(*by, row.from)),
            _ => {}
        }
    }
    found
}
