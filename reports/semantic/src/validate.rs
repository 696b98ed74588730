//! Checks that definitions fit together. Whether their columns exist is left to [`Model::probes`].

use crate::compile::Sources;
use crate::definition::{Form, Target};
use crate::lexer::{Class, tokens};
use crate::model::{Timing, check_name};
use crate::query::{PERIODS, check_choice};
use crate::scope::Scope;
use crate::{Aggregate, Dimension, Error, Fact, Family, Kind, Measure, Model, Shape};
use schema::calendar::Day;
use std::collections::BTreeMap;

/// Columns that the compiler adds to a result.
const RESERVED: &str =
    "period period_start period_end region region_name is_total rank data_status";
const PARTS_MAX: usize = 12;
const NESTING_MAX: usize = 3;
const LINES_MAX: usize = 120;
const INDENT_MAX: u8 = 5;

type Checked = Result<(), String>;

pub(crate) fn require(holds: bool, otherwise: &str) -> Checked {
    if holds { Ok(()) } else { Err(otherwise.to_owned()) }
}

fn failure(file: &str, kind: &str, name: &str, checked: Checked) -> Option<Error> {
    checked.err().map(|reason| Error::definition(file, &format!("{kind} `{name}`: {reason}")))
}

impl Model {
    pub(crate) fn validate(&self) -> Vec<Error> {
        let mut errors = Vec::new();
        for (name, it) in self.facts() {
            errors.extend(failure(&it.file, "fact", name, self.check_fact(name, it)));
        }
        for (name, it) in self.dimensions() {
            errors.extend(failure(&it.file, "dimension", name, self.check_dimension(name, it)));
        }
        for (name, it) in self.measures() {
            errors.extend(failure(&it.file, "measure", name, self.check_measure(name, it)));
        }
        for (at, it) in self.all.target.iter().enumerate() {
            let checked = self.check_target(it, &self.all.target[..at]);
            errors.extend(failure(&it.file, "target of", &it.measure, checked));
        }
        for (name, it) in self.families() {
            errors.extend(failure(&it.file, "family", name, self.check_family(it)));
        }
        for (name, it) in &self.all.form {
            errors.extend(failure(&it.file, "form", name, self.check_form(it)));
        }
        if errors.is_empty() {
            let mut files = BTreeMap::new();
            for it in self.reports() {
                let checked = match files.insert(it.id.clone(), it.file.clone()) {
                    Some(other) => Err(format!("it is already defined in {other}")),
                    None => self.check_query(&it.query),
                };
                errors.extend(failure(&it.file, "report", &it.id, checked));
            }
        }
        errors
    }

    fn check_fact(&self, name: &str, fact: &Fact) -> Checked {
        require(fact.table.is_some() != fact.sql.is_some(), "give either `table` or `sql`")?;
        require(
            fact.sql.is_none() || fact.inputs.is_some(),
            "`sql` needs `inputs`, the tables that it requires",
        )?;
        require(fact.time.is_none() || fact.day.is_none(), "give `time` or `day`, not both")?;
        require(!fact.public || fact.person.is_none(), "give `person` or `public`, not both")?;
        require(
            !fact.nearest || fact.has_spells(),
            "`nearest` needs `valid_from` or `valid_until`",
        )?;
        require(
            !fact.one_open_spell || fact.valid_until.is_some(),
            "`one_open_spell` needs `valid_until`",
        )?;
        require(
            fact.stale_after_days.is_none() || fact.updated.is_some() || fact.date().is_some(),
            "`stale_after_days` needs `time`, `day` or `updated`",
        )?;
        Sources::new(self).add(name)?;
        let covered = fact.lists.iter().flat_map(|it| &it.also).chain(fact.known_in.values());
        for sql in fact.start_queries().chain(covered) {
            Sources::new(self).query(sql)?;
        }
        require(
            fact.column_known_from.keys().all(|it| fact.coverage.contains_key(it)),
            "a column of `column_known_from` needs a `coverage`",
        )?;
        for input in fact.required_inputs() {
            let is_fixed = tokens(input)?.iter().all(|token| token.class != Class::Parameter);
            require(is_fixed, "`inputs` take no parameters")?;
        }
        for other in fact.joins.keys() {
            require(other != name, "it cannot join itself: declare a second fact")?;
            if self.fact(other)?.key.is_none() {
                return Err(format!(
                    "it joins `{other}`, which declares no `key`, so rows could multiply"
                ));
            }
        }
        let own =
            [&fact.key, &fact.time, &fact.day, &fact.valid_from, &fact.valid_until, &fact.updated];
        for sql in own.into_iter().flatten() {
            Scope::own(self, name, sql)?;
        }
        fact.columns.keys().try_for_each(|column| check_name("column", column))?;
        let mut scope = Scope::new(self);
        for sql in
            fact.columns.keys().chain(fact.joins.values()).chain(&fact.region).chain(&fact.person)
        {
            scope.expand(name, sql)?;
        }
        Ok(())
    }

    fn check_dimension(&self, name: &str, dimension: &Dimension) -> Checked {
        check_unreserved(name)?;
        if let Some(measure) = self.measures().get(name) {
            return Err(format!("a measure in {} has the same name", measure.file));
        }
        for (fact, sql) in &dimension.on {
            self.fact(fact)?;
            Scope::new(self).expand(fact, sql)?;
        }
        Ok(())
    }

    fn check_measure(&self, name: &str, it: &Measure) -> Checked {
        check_unreserved(name)?;
        for (at, code) in it.codes.iter().enumerate() {
            let days = validity(code.from.as_deref(), code.until.as_deref())?;
            for other in &it.codes[..at] {
                let other = validity(other.from.as_deref(), other.until.as_deref())?;
                require(!overlap(days, other), "two of its codes are valid on the same day")?;
            }
        }
        require(
            it.at.is_some() == (it.is == Aggregate::Quantile),
            "a quantile, and nothing else, needs `at`",
        )?;
        require(it.at.is_none_or(|at| at > 0.0 && at < 1.0), "`at` is between 0 and 1")?;
        require(it.times.is_none() || it.is == Aggregate::Ratio, "only a ratio has `times`")?;
        require(
            it.times.is_none_or(|times| times.is_finite() && times > 0.0),
            "`times` is a positive number",
        )?;
        require(it.includes.len() <= PARTS_MAX, "it `includes` too many measures")?;
        for part in &it.includes {
            let fact = self.measure(part)?.fact.as_ref().filter(|_| it.fact.is_some());
            let has_lists = fact.and_then(|name| self.fact(name).ok()?.lists.as_ref()).is_some();
            require(
                has_lists && fact == it.fact.as_ref(),
                "it `includes` only measures of its own fact, which needs `lists`",
            )?;
        }
        if matches!(it.is, Aggregate::Ratio | Aggregate::Total) {
            return self.check_derived(it);
        }
        require(it.of.is_empty(), "only a ratio or a total has `of`")?;
        let fact = it.fact.as_deref().ok_or("it needs a `fact`")?;
        let has_date = self.fact(fact)?.date().or_else(|| it.date()).is_some();
        require(has_date || it.kind != Some(Kind::Flow), "a flow needs `time` or `day`")?;
        require(it.time.is_none() || it.day.is_none(), "give `time` or `day`, not both")?;
        match it.is {
            Aggregate::Count => require(it.sql.is_none(), "a count takes `where`, not `sql`")?,
            _ => require(it.sql.is_some(), "it needs `sql`, the value to aggregate")?,
        }
        for sql in it.time.iter().chain(&it.day) {
            Scope::own(self, fact, sql)?;
        }
        it.sql
            .iter()
            .chain(&it.filter)
            .try_for_each(|sql| Scope::new(self).expand(fact, sql).map(drop))
    }

    fn check_derived(&self, it: &Measure) -> Checked {
        let own = [&it.fact, &it.sql, &it.filter, &it.time, &it.day];
        require(
            own.iter().all(|key| key.is_none()) && it.kind.is_none(),
            "`fact`, `sql`, `where`, `kind`, `time` and `day` belong to the measures in `of`",
        )?;
        self.check_nesting(it, 0)?;
        if it.is == Aggregate::Ratio {
            return require(it.of.len() == 2, "a ratio is `of` two measures");
        }
        require(it.of.len() >= 2, "a total is `of` two measures or more")?;
        let unit = |part: &str| (self.has_flow(part), self.format(part) == crate::Format::Yuan);
        for part in &it.of {
            if !self.measure(part)?.is_amount() || unit(part) != unit(&it.of[0]) {
                return Err(format!(
                    "`{part}` cannot be added: use counts or sums of one kind and format"
                ));
            }
        }
        Ok(())
    }

    fn check_nesting(&self, measure: &Measure, depth: usize) -> Checked {
        if depth > NESTING_MAX || measure.of.len() > PARTS_MAX {
            return Err(format!(
                "`of` is circular, nested over {NESTING_MAX} deep or longer than {PARTS_MAX}"
            ));
        }
        measure.of.iter().try_for_each(|part| self.check_nesting(self.measure(part)?, depth + 1))
    }

    fn check_target(&self, it: &Target, earlier: &[Target]) -> Checked {
        let grows = self.measure(&it.measure)?.is_amount() && self.has_flow(&it.measure);
        require(it.period.is_some() || !grows, "a flow's target needs a `period`")?;
        check_period(it.period.as_deref())?;
        require(it.value.is_finite(), "`value` is a finite number")?;
        let is_code = matches!(it.region.len(), 0 | 2 | 4 | 6 | 9 | 12)
            && it.region.bytes().all(|byte| byte.is_ascii_digit());
        require(is_code, "`region` is a code of 2, 4, 6, 9 or 12 digits")?;
        let days = validity(it.from.as_deref(), it.until.as_deref())?;
        for other in earlier {
            // A later file overrides an earlier one.
            if (&other.measure, &other.region, &other.period, &other.file)
                == (&it.measure, &it.region, &it.period, &it.file)
            {
                let other = validity(other.from.as_deref(), other.until.as_deref())?;
                require(
                    !overlap(days, other),
                    "another target holds for the same region and days",
                )?;
            }
        }
        Ok(())
    }

    fn check_family(&self, it: &Family) -> Checked {
        if !(1..=PARTS_MAX).contains(&it.measures.len()) {
            return Err(format!("it needs 1 to {PARTS_MAX} measures"));
        }
        it.measures.iter().try_for_each(|name| self.measure(name).map(drop))?;
        it.by.iter().try_for_each(|name| self.dimension(name).map(drop))?;
        if let Some(forms) = &it.forms {
            require(!forms.is_empty() || !it.by.is_empty(), "it has no `forms` and no `by`")?;
            let has_history =
                self.bases(&it.measures).iter().any(|it| it.timing() != Timing::Current);
            require(
                has_history || !forms.contains(&Shape::Series),
                "a series needs a fact with dates",
            )?;
        }
        check_period(it.period.as_deref())
    }

    fn check_form(&self, it: &Form) -> Checked {
        if it.lines.len() > LINES_MAX || it.lines.iter().any(|line| line.indent > INDENT_MAX) {
            return Err(format!("it may have {LINES_MAX} lines, indented up to {INDENT_MAX}"));
        }
        for line in &it.lines {
            require(line.divide != Some(0), "`divide` is above zero")?;
            match &line.measure {
                Some(name) if !line.optional => self.measure(name).map(drop)?,
                _ => {
                    require(line.title.is_some(), "a heading or an optional line needs a `title`")?;
                }
            }
        }
        check_period(it.period.as_deref())
    }
}

fn check_unreserved(name: &str) -> Checked {
    require(RESERVED.split(' ').all(|it| it != name), "results have a built-in column of this name")
}

fn check_period(period: Option<&str>) -> Checked {
    period.map_or(Ok(()), |period| check_choice("period", period, PERIODS))
}

/// The first and last day, in days since 1970.
fn validity(from: Option<&str>, until: Option<&str>) -> Result<(i64, i64), String> {
    let day = |text: &str| {
        let day =
            Day::of_text(text).filter(|day| text.len() == 10 && Day::of_days(day.days()) == *day);
        day.map(Day::days).ok_or_else(|| format!("`{text}` is not a date (YYYY-MM-DD)"))
    };
    let days = (from.map_or(Ok(i64::MIN), day)?, until.map_or(Ok(i64::MAX), day)?);
    require(days.0 <= days.1, "`from` is after `until`").map(|()| days)
}

fn overlap(one: (i64, i64), other: (i64, i64)) -> bool {
    one.0 <= other.1 && other.0 <= one.1
}
