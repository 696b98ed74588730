//! Chooses the kind of each table and completes its plan.

use crate::answers::{Answers, Options, Question};
use crate::candidate::Candidate;
use crate::contacts::Heading;
use crate::kinds::{self, Kind};
use crate::table::REJECTION_HEADINGS;
use crate::values::{Sample, samples};
use crate::words::{WORDS, key, split_brackets};
use crate::{
    Constant, Field, ListKind, Plan, PlanError, PlannedColumn, SourceTable, Target, texts,
};
use schema::Text;
use schema::geo::Datum;
use schema::site::{self, Site};
use std::collections::BTreeSet;

const NAME_BYTES_MAX: usize = 24;
/// The answer that leaves a table out.
const SKIP: &str = "skip";
const DATUMS: [Datum; 3] = [Datum::Wgs84, Datum::Gcj02, Datum::Bd09];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recognised {
    /// None if the table is no known list, or its kind is in question.
    pub plan: Option<Plan>,
    /// It continues a stored plan.
    pub reused: bool,
    /// Nothing may be imported until these are answered.
    pub questions: Vec<Question>,
    pub notes: Vec<Text>,
    /// What a column of this kind of table may become.
    pub targets: Vec<Target>,
}

/// Plans the tables of one import. Parts of the same list get plans of the same name.
pub fn recognise(
    tables: &[SourceTable],
    stored: &[Plan],
    site: &Site,
    options: &Options,
) -> Result<Vec<Recognised>, PlanError> {
    let (kinds, answers) = (kinds::all(site), Answers::new(options));
    let (mut plans, mut all) = (stored.to_vec(), Vec::new());
    for table in tables {
        let planner = Planner {
            table,
            samples: samples(table),
            given: answers.targets(table),
            name: answers.get(table, "plan"),
            title: table.lasting_title(),
            kinds: &kinds,
            plans: &plans,
            stored,
            answers: &answers,
            options,
        };
        let found = planner.run()?;
        plans.extend(found.plan.clone().filter(|_| found.questions.is_empty()));
        all.push(found);
    }
    if all.iter().all(|found| found.questions.is_empty()) {
        answers.check_all_used(tables)?;
    }
    Ok(all)
}

struct Planner<'a> {
    table: &'a SourceTable,
    samples: Vec<Sample<'a>>,
    /// By answers: the targets of columns, and the name of the plan.
    given: Vec<Option<Target>>,
    name: Option<&'a str>,
    title: String,
    kinds: &'a [Kind],
    /// The stored plans, then those of earlier tables of this import.
    plans: &'a [Plan],
    stored: &'a [Plan],
    answers: &'a Answers<'a>,
    options: &'a Options,
}

fn kind_name(plan: &Plan) -> &str {
    plan.table.as_deref().unwrap_or(plan.kind.name())
}

/// Names are masked in a stored title.
fn has_title(plan: &Plan, title: &str) -> bool {
    plan.title.chars().count() == title.chars().count()
        && plan.title.chars().zip(title.chars()).all(|(kept, read)| kept == read || kept == '*')
}

/// A title as it is searched, without a remark like （不含死亡人员）.
fn searched(title: &str) -> String {
    let (outside, inside) = split_brackets(title);
    let remark =
        ["不含", "包含", "包括", "剔除", "排除"].iter().filter_map(|it| outside.find(it)).min();
    let inside = if inside.contains(['含', '括', '除']) { "" } else { inside.as_str() };
    key(&outside[..remark.unwrap_or(outside.len())]) + &key(inside)
}

impl Planner<'_> {
    fn run(&self) -> Result<Recognised, PlanError> {
        let mut found = Recognised::default();
        let kind = match self.answers.get(self.table, "kind") {
            Some(SKIP) => None,
            Some(name) => Some(self.kinds.iter().find(|it| it.name == name).ok_or_else(|| {
                let names: Vec<&str> = self.kinds.iter().map(|kind| kind.name.as_str()).collect();
                self.error(&format!("the kind is {SKIP}, or one of {}", names.join(", ")))
            })?),
            None => self.choose_kind(&mut found),
        };
        if let Some(kind) = kind {
            found.plan = Some(self.plan(kind, &mut found)?);
            found.targets = kind.all_targets();
        }
        Ok(found)
    }

    fn error(&self, text: &str) -> PlanError {
        PlanError::Answer(format!("{}: {text}", self.table.name()).into())
    }

    fn question(&self, subject: &str, text: Text, choices: Vec<String>) -> Question {
        Question { key: format!("{}:{subject}", self.table.name()), text, choices }
    }

    fn has_headings_of(&self, plan: &Plan) -> bool {
        let keys = |headings: &mut dyn Iterator<Item = &String>| -> BTreeSet<String> {
            headings
                .filter(|it| !REJECTION_HEADINGS.contains(&it.as_str()))
                .map(|it| key(it))
                .collect()
        };
        keys(&mut self.table.headings.iter())
            == keys(&mut plan.columns.iter().map(|it| &it.heading))
    }

    /// The table as this kind, with the answers, and below them the columns of an earlier plan.
    fn candidate<'a>(&'a self, kind: &'a Kind, earlier: Option<&Plan>) -> Candidate<'a> {
        let has_changed = earlier.is_some_and(|plan| !self.has_headings_of(plan));
        let kept = |sample: &Sample<'_>| {
            let heading = key(sample.heading);
            let column = earlier?.columns.iter().find(|it| key(&it.heading) == heading)?;
            let is_declared =
                matches!(kind.target(&sample.spellings), Some((Target::Site { .. }, _)));
            let is_known = kind.target(&sample.spellings).is_some()
                || Heading::parse(sample.heading).is_some();
            let is_kept = match &column.target {
                Target::Unknown => false,
                Target::Ignored => !is_declared,
                // 户主 or 联系电话 can mean something else once columns have come or gone.
                _ if has_changed && is_known => false,
                target => !self.given.iter().flatten().any(|given| given == target),
            };
            is_kept.then(|| column.target.clone())
        };
        let columns = self.samples.iter().zip(&self.given);
        let given: Vec<_> = columns.map(|(it, given)| given.clone().or_else(|| kept(it))).collect();
        let own = Candidate::new(kind, &self.samples, &given);
        let learnt =
            self.samples.iter().zip(&own.targets).zip(&given).map(|((sample, target), given)| {
                let answered =
                    self.namesakes(sample.heading).filter(|it| it.answered).map(|it| &it.target);
                let mut free = answered
                    .filter(|it| it.is_read() && kind.reads(it) && !own.targets.contains(it));
                given
                    .clone()
                    .or_else(|| free.next().filter(|_| *target == Target::Unknown).cloned())
            });
        let learnt: Vec<_> = learnt.collect();
        if learnt == given { own } else { Candidate::new(kind, &self.samples, &learnt) }
    }

    /// The columns of stored plans that have this heading, and something that the site has taught them.
    fn namesakes(&self, heading: &str) -> impl Iterator<Item = &PlannedColumn> {
        let all = self.stored.iter().flat_map(|plan| &plan.columns);
        all.filter(move |it| {
            (it.answered || !it.words.is_empty()) && key(&it.heading) == key(heading)
        })
    }

    /// A column with its translations. An answer wins over the list's own plan, and that over other plans.
    fn column(&self, at: usize, target: Target, earlier: Option<&Plan>) -> PlannedColumn {
        let heading = &self.table.headings[at];
        let own = earlier
            .into_iter()
            .flat_map(|plan| &plan.columns)
            .filter(|it| key(&it.heading) == key(heading));
        let mut column = PlannedColumn {
            answered: self.given[at].is_some(),
            ..PlannedColumn::new(heading, target)
        };
        for known in self.namesakes(heading).chain(own).filter(|it| it.target == column.target) {
            column.answered |= known.answered;
            column.words.extend(known.words.clone());
        }
        if column.target.is_read() {
            column.words.extend(self.answers.words(self.table, heading));
        }
        column
    }

    fn choose_kind(&self, found: &mut Recognised) -> Option<&Kind> {
        let alike = |kind: &Kind| -> Vec<&Plan> {
            let plans = self.stored.iter().filter(|plan| kind_name(plan) == kind.name);
            plans.filter(|plan| self.has_headings_of(plan)).collect()
        };
        let candidates = self.kinds.iter().map(|it| self.candidate(it, alike(it).first().copied()));
        let candidates: Vec<Candidate<'_>> = candidates.collect();
        let roster = candidates.first()?;
        // Headings alone do not tell the dead from the living, so the title must be the same too.
        let known = candidates.iter().filter(|it| {
            alike(it.kind).iter().any(|plan| has_title(plan, &self.title))
                && !(it.is_refuted(roster) || it.lacks_dates())
        });
        let mut best: Vec<&Candidate<'_>> = known.collect();
        if let [one] = best[..] {
            return Some(one.kind);
        }
        let sheet = searched(&self.table.sheet);
        let whole = searched(&self.table.caption()) + &sheet;
        let names_kind = |kind: &Kind| kind.list.titles.found_in(&sheet).is_some();
        let title = if self.kinds.iter().skip(1).any(names_kind) { &sheet } else { &whole };
        if best.is_empty() {
            let scores: Vec<_> = candidates.iter().map(|it| it.score(title, roster)).collect();
            let top = scores.iter().flatten().max();
            let scored = candidates.iter().zip(&scores);
            best.extend(
                scored.filter(|(_, it)| top.is_some() && it.as_ref() == top).map(|it| it.0),
            );
        }
        let why = match best[..] {
            [] => {
                found.notes.push(texts::headings_unknown(
                    self.table.headings.iter().take(8).cloned().collect::<Vec<_>>().join(", "),
                ));
                return None;
            }
            [one] => match one.doubt(&whole, &candidates) {
                Some(why) => why,
                None => return Some(one.kind),
            },
            _ => texts::several_kinds_fit(),
        };
        let mut choices: Vec<String> = best.iter().map(|it| it.kind.name.clone()).collect();
        if roster.missing().is_none() && !choices.contains(&roster.kind.name) {
            choices.push(roster.kind.name.clone());
        }
        if choices.iter().any(|it| it == ListKind::Assistance.name()) {
            choices.push(ListKind::Stops.name().to_owned());
        }
        let deaths = ListKind::Deaths.name().to_owned();
        if roster.word_of_the_dead().is_some() && !choices.contains(&deaths) {
            choices.push(deaths);
        }
        choices.push(SKIP.to_owned());
        found.questions.push(self.question("kind", texts::which_kind(why), choices));
        None
    }

    /// The value that an answer, the sheet's name or the title gives to all rows.
    fn implied(&self, kind: &Kind) -> Option<Constant> {
        let target = kind.list.implies.clone()?;
        let named = |title: &str| {
            let (mut title, mut values) = (searched(title), BTreeSet::new());
            for (word, value) in kind.list.values() {
                values.extend(title.contains(word).then_some(value));
                title = title.replace(word, "");
            }
            values.pop_first().filter(|_| values.is_empty())
        };
        let value = self.answers.get(self.table, &target.to_string());
        let value =
            value.or_else(|| named(&self.table.sheet)).or_else(|| named(&self.table.caption()));
        Some(Constant { target, value: value?.to_owned() })
    }

    /// The plan of the same list. 低保 and 特困 may share their headings, and are two lists.
    fn earlier(&self, kind: &Kind, implied: Option<&Constant>) -> Option<&Plan> {
        let plans = self.plans.iter().filter(|plan| kind_name(plan) == kind.name);
        let scored = plans.filter_map(|plan| {
            let same_title = !self.title.is_empty() && has_title(plan, &self.title);
            let same_value =
                kept_constant(plan, kind) == implied || (same_title && implied.is_none());
            let likeness = (self.has_headings_of(plan), same_title);
            let is_partial = WORDS.partial.found_in(&self.title).is_some();
            let is_excerpt = plan.snapshot && is_partial && !same_title;
            let parts = WORDS.parts.found_in(&self.title).zip(WORDS.parts.found_in(&plan.title));
            let is_same = same_value
                && !is_excerpt
                && parts.is_none_or(|it| it.0 == it.1)
                && likeness != (false, false);
            self.name.map_or(is_same, |name| name == plan.name).then_some((likeness, plan))
        });
        scored.rev().max_by_key(|(likeness, _)| *likeness).map(|(_, plan)| plan)
    }

    fn new_name(&self, kind: &Kind) -> Result<String, PlanError> {
        let is_free = |name: &str| self.plans.iter().all(|plan| plan.name != name);
        let Some(name) = self.name else {
            let base: String = kind.name.chars().take(NAME_BYTES_MAX - 4).collect();
            let numbered = (2..self.plans.len() + 2).map(|count| format!("{base}-{count}"));
            let mut names = [base.clone()].into_iter().chain(numbered);
            return Ok(names.find(|name| is_free(name)).unwrap_or_default());
        };
        let is_plain = name.bytes().all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(self
                .error(&format!("a plan's name has up to {NAME_BYTES_MAX} of a-z, 0-9, - and _")));
        }
        if !is_free(name) {
            return Err(self.error(&format!("the plan {name} is for another kind of list")));
        }
        Ok(name.to_owned())
    }

    fn plan(&self, kind: &Kind, found: &mut Recognised) -> Result<Plan, PlanError> {
        let implied = self.implied(kind);
        let earlier = self.earlier(kind, implied.as_ref());
        let implied = implied.or_else(|| kept_constant(earlier?, kind).cloned());
        let candidate = self.candidate(kind, earlier);
        self.check(&candidate)?;
        found.reused =
            earlier.is_some_and(|it| self.stored.iter().any(|plan| plan.name == it.name));
        for (target, headings) in &candidate.ties {
            let text = texts::which_column(target.to_string());
            found.questions.push(self.question(&target.to_string(), text, headings.clone()));
        }
        if let Some(target) = kind.list.implies.as_ref().filter(|it| kind.list.marks.contains(it))
            && implied.is_none()
            && !candidate.targets.contains(target)
        {
            let values: BTreeSet<String> = kind.list.values().map(|it| it.1.to_owned()).collect();
            let text = texts::which_value(target.to_string());
            found.questions.push(self.question(&target.to_string(), text, Vec::from_iter(values)));
        }
        found.notes.extend(self.unknown_columns(&candidate));
        let department = self.options.department.as_ref().or(earlier.map(|plan| &plan.department));
        let department = department.or(self.table.department.as_ref());
        let snapshot = self.options.snapshot.unwrap_or(earlier.is_some_and(|plan| plan.snapshot));
        let datum = self.datum(&candidate, earlier, found)?;
        let columns = candidate.targets.into_iter().enumerate();
        let mut plan = Plan {
            name: earlier.map_or_else(|| self.new_name(kind), |plan| Ok(plan.name.clone()))?,
            version: 1,
            kind: kind.list_kind(),
            key: kind.list.key.0.clone(),
            unit: None,
            covers: Vec::new(),
            months: Vec::new(),
            is_part_of_month: false,
            is_registration_open: false,
            table: kind.list.kind.is_none().then(|| kind.name.clone()),
            title: self.title.clone(),
            department: department.unwrap_or(&kind.list.department).clone(),
            snapshot: snapshot && !self.table.is_correction(),
            datum: datum.map(|datum| datum.as_str().to_owned()),
            columns: columns.map(|(at, target)| self.column(at, target, earlier)).collect(),
            constants: candidate
                .constants
                .into_iter()
                .chain(implied)
                .chain(self.registration(earlier)?)
                .collect(),
        };
        crate::settings::apply(&mut plan, self.table, self.answers, earlier)
            .map_err(|it| self.error(&it))?;
        Ok(Plan { version: plan.version_after(earlier), ..plan })
    }

    /// Refuses answers that the plan could not follow.
    fn check(&self, candidate: &Candidate<'_>) -> Result<(), PlanError> {
        let (table, kind) = (self.table.name(), &candidate.kind.name);
        for (given, planned) in self.given.iter().zip(&candidate.targets) {
            if let Some(given) = given.as_ref().filter(|given| *given != planned) {
                return Err(PlanError::Answer(if candidate.kind.reads(given) {
                    texts::column_mapped_twice(table, kind, given.to_string())
                } else {
                    texts::column_not_in_kind(table, kind, given.to_string())
                }));
            }
        }
        let required = |need| PlanError::Answer(texts::column_required(table, kind, need));
        candidate.missing().map(required).map_or(Ok(()), Err)
    }

    fn unknown_columns(&self, candidate: &Candidate<'_>) -> Vec<Text> {
        let kind = candidate.kind;
        let subject = kind.list.tables.iter().find(|table| site::SUBJECTS.contains(table));
        let Some(table) = subject.or(kind.is_own.then_some(kind.name.as_str())) else {
            return Vec::new();
        };
        // Identifiers belong in the vault, and a site's column would keep them in clear.
        let identifiers = [Field::Name, Field::Number, Field::Phone];
        let unknown = self.samples.iter().zip(&candidate.targets).filter(|(sample, target)| {
            **target == Target::Unknown
                && !sample.values.is_empty()
                && !identifiers.iter().any(|field| sample.is(*field))
        });
        let hints = unknown.map(|(Sample { heading, values, .. }, _)| {
            site::how_to_declare(table, heading, formats::site::guess_type(values))
        });
        hints.collect()
    }

    /// With `registration=unknown`, a roster's community does not count as the place of registration.
    fn registration(&self, earlier: Option<&Plan>) -> Result<Option<Constant>, PlanError> {
        let unknown = Constant {
            target: Target::column("resident", "hukou_code12"),
            value: "unknown".to_owned(),
        };
        match self.answers.get(self.table, "registration") {
            Some("unknown") => Ok(Some(unknown)),
            Some("community") => Ok(None),
            Some(_) => Err(self.error("registration is community or unknown")),
            None => {
                Ok(Some(unknown)
                    .filter(|it| earlier.is_some_and(|plan| plan.constants.contains(it))))
            }
        }
    }

    /// The datums differ by hundreds of metres, so none is assumed. GeoJSON is WGS 84 by RFC 7946.
    fn datum(
        &self,
        candidate: &Candidate<'_>,
        earlier: Option<&Plan>,
        found: &mut Recognised,
    ) -> Result<Option<Datum>, PlanError> {
        let choices = DATUMS.map(|datum| datum.as_str().to_owned()).to_vec();
        let given = self.answers.get(self.table, "datum").or(self.options.datum.as_deref());
        let invalid = || self.error(&format!("the datum is one of {}", choices.join(", ")));
        let given = given.map(|text| Datum::parse(text).ok_or_else(invalid)).transpose()?;
        let mut columns = self.samples.iter().zip(&candidate.targets);
        let Some((sample, _)) = columns.find(|(_, target)| match target {
            Target::Field(Field::Longitude | Field::Coordinates | Field::Outline) => true,
            Target::Column { column, .. } => column == "lon",
            _ => false,
        }) else {
            return Ok(None);
        };
        let kept = earlier.and_then(|plan| plan.datum.as_deref()).unwrap_or_default();
        let stated = [sample.heading, &self.table.title, &self.table.file, kept];
        let datum = given.or_else(|| stated.into_iter().find_map(Datum::parse));
        let is_stated = candidate.has(Field::Datum) || candidate.has(Field::Outline);
        if datum.is_none() && !is_stated && !sample.values.is_empty() {
            found.questions.push(self.question("datum", texts::which_datum(), choices));
        }
        Ok(datum)
    }
}

fn kept_constant<'a>(plan: &'a Plan, kind: &Kind) -> Option<&'a Constant> {
    plan.constants.iter().find(|it| Some(&it.target) == kind.list.implies.as_ref())
}
