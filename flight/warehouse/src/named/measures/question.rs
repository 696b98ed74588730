//! What a SELECT asks of a table of measures, as the arguments of `metrics()`.
//!
//! The rows offer no column but the measures and what the SELECT plainly groups by. So each group has one row, and
//! whatever is overlooked here fails for lack of a column.

use schema::sql::{identifier, literal};

use super::super::arguments::joined;
use super::conditions::{Days, Membership, conjuncts};
use super::select::{Item, Select, between_commas, unbracketed};
use super::{ColumnRole, METRICS, MeasureColumn};
use crate::lexer::Token;

const GRAINS: [&str; 5] = ["day", "week", "month", "quarter", "year"];
const BEFORE_ALL_RECORDS: &str = "1900-01-01";
const TIME_RANGE: &str = "set a time range with a beginning, such as period >= DATE '2026-01-01'";
const HOW_TO_FILTER_DAYS: &str = "compare period itself with a constant, by >=, >, <, <=, = or BETWEEN, and join conditions by AND";
/// Regions that share a name must not become one group.
const REGION_NAME: &str = "CASE WHEN min(region) OVER (PARTITION BY region_name) = max(region) OVER \
     (PARTITION BY region_name) THEN region_name ELSE region_name || ' ' || region END";

#[derive(Default)]
pub(super) struct Question<'c> {
    columns: &'c [MeasureColumn],
    measures: Vec<&'c MeasureColumn>,
    by: Vec<&'c str>,
    level: Option<&'static str>,
    grain: Option<&'static str>,
    filters: Vec<String>,
    region: Option<String>,
    /// The one group that a condition keeps. A caller with several regions has to name one.
    kept_region: Option<String>,
    since: Vec<String>,
    until: Vec<String>,
    /// Those that stay in the SELECT.
    pub(super) conditions: Vec<String>,
}

impl<'c> Question<'c> {
    pub(super) fn of(select: &Select<'_>, columns: &'c [MeasureColumn]) -> Result<Self, String> {
        let (mut question, items) = (Self { columns, ..Self::default() }, select.items());
        for Item { expression, .. } in &items {
            if expression.first().is_some_and(|word| word.text == "*") {
                return Err(
                    "it has rows only for groups: select SUM(measure), and GROUP BY dimensions"
                        .into(),
                );
            }
            question.add_measures(expression, true)?;
        }
        question.add_measures(&select.rest, false)?;
        let groups_by_all = match select.groups.as_slice() {
            [] => question.measures.is_empty(),
            [word] => word.is("all"),
            _ => false,
        };
        if groups_by_all {
            for item in &items {
                if !question.named(item.expression).into_iter().any(is_figure) {
                    question.add_group(item.expression)?;
                }
            }
        } else {
            for group in between_commas(&select.groups) {
                question.add_group(resolved(group, &items))?;
            }
        }
        let mut selected = items.iter().flat_map(|item| question.named(item.expression));
        if let Some(column) = selected.find(|column| !question.offers(column)) {
            return Err(format!("{} can only be selected if it is in GROUP BY", column.name));
        }
        conjuncts(&select.condition).into_iter().try_for_each(|it| question.add_condition(it))?;
        Ok(question)
    }

    fn column(&self, name: &str) -> Option<&'c MeasureColumn> {
        self.columns.iter().find(|column| column.name == name)
    }

    fn column_at(&self, words: &[Token<'_>], at: usize) -> Option<&'c MeasureColumn> {
        let is_function = words.get(at + 1).is_some_and(|next| next.text == "(");
        self.column(&words.get(at)?.name()?).filter(|_| !is_function)
    }

    fn named(&self, words: &[Token<'_>]) -> Vec<&'c MeasureColumn> {
        (0..words.len()).filter_map(|at| self.column_at(words, at)).collect()
    }

    fn is_asked(&self, measure: &str) -> bool {
        self.measures.iter().any(|it| it.name == measure)
    }

    /// Whether the rows have this column.
    fn offers(&self, column: &MeasureColumn) -> bool {
        match column.role {
            ColumnRole::Period => self.grain.is_some(),
            ColumnRole::Region(level) | ColumnRole::RegionName(level) => self.level == Some(level),
            ColumnRole::Dimension => self.by.contains(&column.name.as_str()),
            ColumnRole::Measure { .. } | ColumnRole::Status => self.is_asked(measure_of(column)),
        }
    }

    fn add_measure(&mut self, column: &MeasureColumn) {
        if !self.offers(column) {
            let measure = self.column(measure_of(column));
            self.measures.extend(measure);
        }
    }

    /// Behind the list, a measure's bare name may be an alias.
    fn add_measures(&mut self, words: &[Token<'_>], is_list: bool) -> Result<(), String> {
        if words.windows(2).any(|two| two[0].is("count") && two[1].text == "(") {
            return Err("COUNT would count groups: choose a measure, as SUM(measure)".into());
        }
        for at in 0..words.len() {
            let Some(column) = self.column_at(words, at) else { continue };
            let function = match words.get(at.saturating_sub(2)..at + 2) {
                Some([function, open, _, close]) if open.text == "(" && close.text == ")" => {
                    function.name()
                }
                _ => None,
            };
            match (column.role, function.as_deref()) {
                (ColumnRole::Status, _)
                | (ColumnRole::Measure { .. }, Some("sum"))
                | (ColumnRole::Measure { is_ratio: true, .. }, Some("avg")) => {
                    self.add_measure(column);
                }
                (ColumnRole::Measure { .. }, _) if is_list || function.is_some() => {
                    let name = &column.name;
                    return Err(format!(
                        "write SUM({name}), which gives each group's figure as {name} is defined"
                    ));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn add_group(&mut self, words: &[Token<'_>]) -> Result<(), String> {
        let words = unbracketed(words);
        let Some(&column) = self.named(words).first() else { return Ok(()) };
        let name = column.name.as_str();
        match (column.role, words) {
            (ColumnRole::Period, [_]) => set_once(&mut self.grain, "day", "time grain"),
            (ColumnRole::Period, [function, open, unit, comma, _, close])
                if function.is_one_of(&["date_trunc", "datetrunc"])
                    && [open.text, comma.text, close.text] == ["(", ",", ")"] =>
            {
                let unit = unit.quoted().unwrap_or_default();
                let grain = GRAINS.into_iter().find(|it| it.eq_ignore_ascii_case(&unit));
                let unknown = || format!("the time grain is one of {}", GRAINS.join(", "));
                set_once(&mut self.grain, grain.ok_or_else(unknown)?, "time grain")
            }
            (ColumnRole::Region(level) | ColumnRole::RegionName(level), [_]) => {
                set_once(&mut self.level, level, "level of regions")
            }
            (ColumnRole::Dimension, [_]) => {
                if !self.offers(column) {
                    self.by.push(name);
                }
                Ok(())
            }
            (ColumnRole::Status, [_]) => {
                self.add_measure(column);
                Ok(())
            }
            (ColumnRole::Measure { .. }, _) => Err(format!("{name} is a measure, not a group")),
            (ColumnRole::Period, _) => {
                Err("group by period, or by date_trunc('month', period)".into())
            }
            _ => Err(format!("group by {name} itself: an expression would merge finished figures")),
        }
    }

    fn add_condition(&mut self, words: &[Token<'_>]) -> Result<(), String> {
        let named = self.named(words);
        if let Some(column) = named.iter().find(|it| is_figure(it)) {
            return Err(format!("{} is known only for a group: compare it in HAVING", column.name));
        }
        if named.iter().any(|it| it.role == ColumnRole::Period) {
            let is_first = named.len() == 1 && self.column_at(words, 0).is_some();
            let days = Days::read(&words[1..]).filter(|_| is_first).ok_or(HOW_TO_FILTER_DAYS)?;
            self.since.extend(days.since);
            self.until.extend(days.until);
            self.conditions.push(days.remainder);
            return Ok(());
        }
        let test = Membership::read(words);
        let Some(column) = named.iter().find(|it| !self.offers(it)) else {
            if matches!(named.as_slice(), [MeasureColumn { role: ColumnRole::Region(_), .. }]) {
                self.kept_region = test.and_then(|it| it.only_value().cloned());
            }
            self.conditions.push(joined(words));
            return Ok(());
        };
        let name = &column.name;
        let test = test.filter(|it| it.column == *name).ok_or_else(|| {
            format!("compare {name} with values by =, <>, IN or NOT IN, or add it to GROUP BY")
        })?;
        let is_unfit =
            |it: &&String| it.is_empty() || it.trim() != *it || it.contains([',', ';', '|']);
        if let Some(value) = test.values.iter().find(is_unfit) {
            let value = format!("{value:.32}");
            return Err(format!("to compare {name} with {value:?}, add it to GROUP BY"));
        }
        if test.is_never_true() {
            self.conditions.push("false".to_owned());
        } else if column.role == ColumnRole::Dimension {
            let sign = if test.is_negated { "<>" } else { "=" };
            self.filters.push(format!("{name}{sign}{}", test.values.join("|")));
        } else {
            let only =
                test.only_value().filter(|it| self.region.as_ref().is_none_or(|set| set == *it));
            let several = || format!("filter by one region, or add {name} to GROUP BY");
            self.region = Some(only.ok_or_else(several)?.clone());
        }
        Ok(())
    }

    /// The rows, one for each group. Without a measure they are the groups of the table's first one.
    pub(super) fn sql(&self) -> Result<String, String> {
        let offered: Vec<String> =
            self.columns.iter().filter(|it| self.offers(it)).map(selected).collect();
        if offered.is_empty() {
            return Err("select a dimension, or a measure as SUM(measure)".into());
        }
        let mut all =
            self.columns.iter().filter(|it| matches!(it.role, ColumnRole::Measure { .. }));
        let lists_groups = self.measures.is_empty();
        let measures =
            if lists_groups { Vec::from_iter(all.next()) } else { self.measures.clone() };
        let mut arguments = Vec::new();
        if self.since.is_empty() {
            if self.grain.is_some() {
                return Err(format!("to group by period, {TIME_RANGE}"));
            }
            if measures
                .iter()
                .any(|it| matches!(it.role, ColumnRole::Measure { is_flow: true, .. }))
            {
                arguments.push(format!("since := '{BEFORE_ALL_RECORDS}'"));
            }
        }
        let measures: Vec<&str> = measures.iter().map(|it| it.name.as_str()).collect();
        let region = self.region.as_ref().or(self.kept_region.as_ref());
        let texts = [
            ("measures", measures.join(",")),
            ("by", self.by.join(",")),
            ("filter", self.filters.join(";")),
            ("level", self.level.unwrap_or_default().to_owned()),
            ("period", self.grain.unwrap_or_default().to_owned()),
            ("region", region.cloned().unwrap_or_default()),
        ];
        let texts = texts.iter().filter(|(_, text)| !text.is_empty());
        arguments.extend(texts.map(|(name, text)| format!("{name} := {}", literal(text))));
        for (name, days) in [("since := greatest", &self.since), ("until := least", &self.until)] {
            arguments.extend((!days.is_empty()).then(|| format!("{name}({})", days.join(", "))));
        }
        let distinct = if lists_groups { "DISTINCT " } else { "" };
        Ok(format!(
            "SELECT {distinct}{} FROM {METRICS}({})",
            offered.join(", "),
            arguments.join(", ")
        ))
    }
}

fn is_figure(column: &MeasureColumn) -> bool {
    matches!(column.role, ColumnRole::Measure { .. } | ColumnRole::Status)
}

fn measure_of(column: &MeasureColumn) -> &str {
    let stem = column.name.strip_suffix("_status").filter(|_| column.role == ColumnRole::Status);
    stem.unwrap_or(&column.name)
}

/// A column of the table, made of those of `metrics()`.
fn selected(column: &MeasureColumn) -> String {
    let name = identifier(&column.name);
    match column.role {
        ColumnRole::Period => format!("period_start AS {name}"),
        ColumnRole::Region(_) => format!("region AS {name}"),
        ColumnRole::RegionName(_) => format!("{REGION_NAME} AS {name}"),
        ColumnRole::Dimension | ColumnRole::Measure { .. } | ColumnRole::Status => name,
    }
}

/// The expression that an item of GROUP BY stands for, which may be a position or an alias.
fn resolved<'w, 'a>(group: &'w [Token<'a>], items: &[Item<'w, 'a>]) -> &'w [Token<'a>] {
    let [word] = group else { return group };
    let item = match word.text.parse::<usize>() {
        Ok(position) => position.checked_sub(1).and_then(|at| items.get(at)),
        Err(_) => items.iter().find(|item| item.is_called(word)),
    };
    item.map_or(group, |item| item.expression)
}

fn set_once(
    slot: &mut Option<&'static str>,
    value: &'static str,
    what: &str,
) -> Result<(), String> {
    match slot.replace(value) {
        Some(other) if other != value => {
            Err(format!("group by one {what}, not by {other} and {value}"))
        }
        _ => Ok(()),
    }
}
