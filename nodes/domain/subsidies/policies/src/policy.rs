//! A checked policy.

use crate::ENGINE;
use crate::cases::Case;
use crate::date::Date;
use crate::facts::{Dictionary, Facts};
use crate::fault::{Cause, Fault};
use crate::file::{File, Lines, Names, Subject, read};
use crate::language::tree::Node;
use crate::life::{FactsAt, Life, Pays, Starts};
use crate::procedure::Procedure;
use crate::together;
use crate::version::Version;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use toml::Spanned;

/// A policy whose every name, unit, date and row was checked.
#[derive(Debug)]
pub struct Policy {
    pub id: String,
    pub name: Names,
    pub subject: Subject,
    pub life: Life,
    /// Who wrote an application down does not decide it.
    pub two_people: bool,
    pub procedure: Procedure,
    /// It uses keys or facts that older programs refuse, so a cluster takes it only once all nodes know them.
    pub is_extended: bool,
    pub(crate) not_with: Vec<String>,
    pub(crate) higher_of: Option<String>,
    pub(crate) counts_as_income: Option<bool>,
    /// The lines of these two keys; 1 for one that the file does not have.
    pub(crate) lines: [usize; 2],
    pub(crate) sha256: String,
    pub(crate) facts: Facts,
    /// By the first month, then by the day on which the office knew it.
    pub(crate) versions: Vec<Version>,
    pub(crate) cases: Vec<Case>,
}

/// What [`crate::People::other_help`] has bits for.
const NOT_WITH_MAX: usize = 64;

impl Policy {
    /// Whether a text can be in force beside others, of which none has its id.
    pub fn fits(&self, others: &[&Self]) -> Result<(), Fault> {
        together::fits(self, others)
    }

    /// Reads a file; all that is wrong with it is said at once.
    pub fn parse(text: &str) -> Result<Self, Vec<Fault>> {
        let file: File = read(text).map_err(|fault| vec![fault])?;
        let dictionary = Dictionary::shipped().map_err(|fault| vec![fault])?;
        let lines = Lines::new(text);
        let engine = *file.engine.get_ref();
        if !(1..=ENGINE).contains(&engine) {
            return Err(vec![Cause::Engine(engine).at(lines.of(&file.engine))]);
        }
        let mut faults = Vec::new();
        let mut facts = Facts::new(&file.currency);
        for (name, fact) in &file.facts {
            if let Err(cause) = facts.declare(name, fact.get_ref()) {
                faults.push(cause.at(lines.of(fact)));
            }
        }
        faults.extend(wrong_keys(&file).map(|cause| cause.at(1)));
        let mut versions = Vec::new();
        for version in &file.version {
            let built = Version::build(version, &mut facts, &dictionary, &lines, file.life);
            match built {
                Ok(version) => versions.push(version),
                Err(found) => faults.extend(found),
            }
        }
        versions.sort_by_key(|version| (version.from, version.known_from));
        faults.extend(in_turn(&versions));
        let procedure = file.procedure.as_ref().and_then(|text| {
            let built = Procedure::build(text.get_ref(), &facts);
            built.map_err(|cause| faults.push(cause.at(lines.of(text)))).ok()
        });
        let mut policy = Self {
            procedure: procedure.unwrap_or_default(),
            is_extended: is_extended(&file, &facts),
            id: file.id,
            name: file.name,
            subject: file.subject,
            life: file.life,
            two_people: file.two_people,
            not_with: file.not_with,
            lines: [
                file.higher_of.as_ref().map_or(1, |key| lines.of(key)),
                file.counts_as_income.as_ref().map_or(1, |key| lines.of(key)),
            ],
            higher_of: file.higher_of.map(Spanned::into_inner),
            counts_as_income: file.counts_as_income.map(Spanned::into_inner),
            sha256: schema::hex::encode(&Sha256::digest(text)),
            facts,
            versions,
            cases: Vec::new(),
        };
        // Without the facts of a version that is wrong, its cases would be wrong, too.
        if faults.is_empty() {
            for case in &file.case {
                match policy.case(case.get_ref(), lines.of(case)) {
                    Ok(case) => policy.cases.push(case),
                    Err(fault) => faults.push(fault),
                }
            }
        }
        // A name that is wrong is wrong wherever it is used.
        faults.sort_by_key(|fault| fault.line);
        let mut said: Vec<Fault> = Vec::new();
        for fault in faults {
            if !said.contains(&fault) {
                said.push(fault);
            }
        }
        if said.is_empty() { Ok(policy) } else { Err(said) }
    }

    /// The facts that it reads, in the order in which [`crate::People`] gives them.
    pub fn facts(&self) -> &Facts {
        &self.facts
    }

    /// The policies whose help excludes this one.
    pub fn not_with(&self) -> &[String] {
        &self.not_with
    }

    /// The policy that this one is held against: of the two only the higher amount is paid, and of equal ones
    /// the other's. See [`crate::Together`].
    pub fn higher_of(&self) -> Option<&str> {
        self.higher_of.as_deref()
    }

    /// Whether its money is income where another policy asks for income; nothing if the file does not say.
    pub fn counts_as_income(&self) -> Option<bool> {
        self.counts_as_income
    }

    /// Whether it asks what somebody earns, or lives on.
    pub fn asks_for_income(&self) -> bool {
        self.facts.own.iter().chain(&self.facts.members).any(|fact| fact.is_income)
    }

    /// Of the text that it was read from, to the byte.
    pub fn sha256(&self) -> &str {
        &self.sha256
    }

    /// The first day after this one on which another version may govern: the same for everybody.
    pub fn next_version(&self, today: Date) -> Option<Date> {
        let edges = self.versions.iter().flat_map(|version| {
            let ends = version.until.map(|until| until.plus(1).first());
            [Some(version.from.first()), ends, Some(version.known_from)]
        });
        edges.flatten().filter(|edge| *edge > today).min()
    }

    /// Whether a month depends on the earlier months of the grant: see [`crate::OwnGrant`].
    pub fn reads_own_grant(&self) -> bool {
        self.facts.own.iter().any(|fact| fact.of_grant)
    }

    /// Whether it looks at who else lives in the household.
    pub fn reads_members(&self) -> bool {
        let of_members = |node: &Node| {
            matches!(node, Node::Sum(_) | Node::Count(_) | Node::Any(_) | Node::All(_))
        };
        self.versions.iter().any(|version| version.nodes.iter().any(of_members))
    }
}

fn is_extended(file: &File, facts: &Facts) -> bool {
    file.procedure.is_some()
        || matches!(file.life.pays, Pays::Once | Pays::QuarterInAdvance)
        || file.life.starts == Starts::MonthAfterApplied
        || file.life.facts_at == FactsAt::PreviousMonthEnd
        || file.facts.values().any(|fact| fact.get_ref().each_month.is_some())
        || facts.own.iter().any(|fact| fact.of_grant)
}

/// What is wrong with the keys that stand for the whole file.
fn wrong_keys(file: &File) -> Option<Cause> {
    if file.version.is_empty() || file.not_with.len() > NOT_WITH_MAX {
        let want = "a policy has a [[version]], and 64 others in `not_with` at most";
        return Some(Cause::Shape(want));
    }
    let higher_of = file.higher_of.as_ref().map(Spanned::get_ref);
    let others = file.not_with.iter().chain(higher_of);
    let mut named = BTreeSet::from([&file.id]);
    let twice = others.filter(|other| !named.insert(other)).count();
    let want = "`not_with` and `higher_of` name other policies, each once";
    (twice > 0).then_some(Cause::Shape(want))
}

/// What is wrong with the dates of versions that are in order.
fn in_turn(versions: &[Version]) -> Vec<Fault> {
    let mut faults = Vec::new();
    for pair in versions.windows(2) {
        let [before, next] = pair else { continue };
        let is_correction = before.from == next.from;
        if is_correction && before.known_from == next.known_from {
            faults.push(Cause::Overlap(next.from.to_string()).at(next.line));
        }
        let Some(until) = before.until.filter(|_| !is_correction) else { continue };
        if until >= next.from {
            faults.push(Cause::Overlap(next.from.to_string()).at(next.line));
        } else if until.plus(1) < next.from {
            let (from, until) = (until.plus(1).to_string(), next.from.plus(-1).to_string());
            faults.push(Cause::Gap { from, until }.at(next.line));
        }
    }
    faults
}
