//! Applies the import's vocabulary, questions and answers to the columns that a feed's declaration does not name.

use formats::{Factor, FeedReading, FeedWords, Meaning, Unit};
use recognition::{Conversion, Glossary, ListKind, Target, Unread};
use registers::FeedSpec;
use schema::table::Table;

/// Adds `--answer`s to a feed's declaration.
pub(super) fn apply_answers(
    reading: &mut FeedReading,
    table: &'static Table,
    headings: &[String],
    answers: &Glossary,
) -> Result<(), String> {
    let mut given = answers.given(headings).map_err(|it| it.to_string())?;
    given.sort_by_key(|(_, word, _)| word.is_some());
    for (heading, word, choice) in given {
        let (entries, subject, value) = if let Some(word) = word {
            let column = match FeedWords::new(table, reading).meaning(heading) {
                Meaning::Column(at) => Some(at),
                Meaning::Unknown => recognition::register_column(table, heading).map(|it| it.0),
                Meaning::LeftOut => None,
            };
            let at = column
                .ok_or_else(|| format!("{heading} is not read: add --answer '{heading}=COLUMN'"))?;
            (reading.codes.entry(table.columns[at].name.to_owned()).or_default(), word, choice)
        } else {
            let column = choice.strip_prefix(&format!("{}.", table.name)).unwrap_or(choice);
            check_unit(reading, heading, column)?;
            (&mut reading.headings, heading, if choice == "ignore" { "" } else { column })
        };
        if choice == Glossary::FORGET {
            entries.remove(subject);
        } else {
            entries.insert(subject.to_owned(), value.to_owned());
        }
    }
    reading.check(table)
}

/// A declared heading is read in the feed's unit for its column, whatever it says itself.
fn check_unit(reading: &FeedReading, heading: &str, column: &str) -> Result<(), String> {
    let read_as = match reading.units.get(column) {
        Some(Unit::Known(unit)) => unit,
        None if column.ends_with("_fen") => "分",
        None if column == "income_pc" => "元",
        _ => return Ok(()),
    };
    let is_yearly = column == "income_pc" && heading.contains('年') && !heading.contains('月');
    let differs = |unit| Factor::between(unit, "分").ok() != Factor::between(read_as, "分").ok();
    if is_yearly || recognition::money_unit(heading).is_some_and(differs) {
        return Err(format!(
            "{heading} has another unit than this feed's {column}: state it under [units] of the feed file"
        ));
    }
    Ok(())
}

pub(super) struct Undeclared {
    table: &'static Table,
    /// As the file has them.
    headings: Vec<String>,
    /// By position in the file: the columns that only the import's vocabulary knows.
    recognised: Vec<(usize, &'static str, Conversion)>,
    unread: Vec<(usize, Unread)>,
    /// The names of the columns that are read.
    read: Vec<&'static str>,
    kind: ListKind,
    today: i64,
}

impl Undeclared {
    /// Replaces each heading that it recognises by the column's name. `named` are the headings that options name.
    pub(super) fn find(
        headings: &mut [String],
        (table, spec, reading): (&'static Table, &FeedSpec, &FeedReading),
        named: &[&str],
    ) -> Self {
        let (words, original) = (FeedWords::new(table, reading), headings.to_vec());
        let declared = headings.iter().filter_map(|it| match words.meaning(it) {
            Meaning::Column(at) => Some(table.columns[at].name),
            _ => None,
        });
        let (mut read, mut recognised, mut unread): (Vec<_>, _, _) =
            (declared.collect(), Vec::new(), Vec::new());
        let fits_unit = |heading: &str, name: &str| {
            !reading.units.contains_key(name)
                || (name.ends_with("_fen") && check_unit(reading, heading, name).is_ok())
        };
        // `rest` is the site's choice for all other columns.
        for (place, heading) in headings.iter_mut().enumerate().filter(|_| reading.rest.is_none()) {
            if words.meaning(heading) != Meaning::Unknown
                || named.iter().any(|it| it.eq_ignore_ascii_case(heading))
            {
                continue;
            }
            let found =
                recognition::register_column(table, heading).filter(|it| spec.takes(table, it.0));
            match found.map(|(at, conversion)| (table.columns[at].name, conversion)) {
                Some((name, conversion)) if !read.contains(&name) && fits_unit(heading, name) => {
                    let is_declared = reading.units.contains_key(name);
                    let conversion = if is_declared { Conversion::Unchanged } else { conversion };
                    name.clone_into(heading);
                    read.push(name);
                    recognised.push((place, name, conversion));
                }
                _ => unread.push((place, Unread::new(heading))),
            }
        }
        let writes = |column| table.position(column).is_some_and(|at| spec.takes(table, at));
        let kind = match table.name {
            "resident" if writes("status") => ListKind::Roster,
            "resident" if read.contains(&"disab_level") => ListKind::Disability,
            "household" if read.contains(&"assist_class") => ListKind::Assistance,
            "death_case" => ListKind::Deaths,
            _ => ListKind::Table,
        };
        let today = replica::clock::now_us() / schema::calendar::DAY_US;
        Self { table, headings: original, recognised, unread, read, kind, today }
    }

    /// Refuses the file if one of the columns at these positions holds money without a unit, or in another than the
    /// lines `above` the table state.
    pub(super) fn check_money(
        &self,
        reading: &FeedReading,
        used: &[usize],
        above: &[String],
    ) -> Result<(), String> {
        let words = FeedWords::new(self.table, reading);
        let stated = recognition::stated_unit(&schema::dictionary::plain(&above.join("\t")));
        used.iter().try_for_each(|place| {
            let heading = &self.headings[*place];
            let at =
                match (self.recognised.iter().find(|it| it.0 == *place), words.meaning(heading)) {
                    (Some(_), _) if recognition::money_unit(heading).is_some() => None,
                    (Some((_, column, _)), _) => self.table.position(column),
                    (None, Meaning::Column(at)) => Some(at),
                    (None, _) => None,
                };
            let Some(at) = at else { return Ok(()) };
            words.check_money(heading, at).map_err(|it| it.to_string())?;
            let column = self.table.columns.get(at).map_or("", |it| it.name);
            match &stated {
                Some(unit) if recognition::money_unit(heading).is_none() => {
                    check_unit(reading, &format!("{heading}（{unit}）"), column)
                }
                _ => Ok(()),
            }
        })
    }

    /// Converts the recognised cells of a row, or says why the row is held back.
    pub(super) fn prepare(&self, cells: &mut [String]) -> Result<(), String> {
        let (table, has) = (self.table.name, |name: &str| self.read.contains(&name));
        for (at, column) in &self.unread {
            let cell = cells.get(*at).map_or("", |it| it.trim());
            if column.doubt((self.kind, Some(table)), &has, cell, self.today).is_some() {
                return Err(Unread::question(&self.headings[*at], &format!("a column of {table}"))
                    .to_string());
            }
        }
        for (at, column, conversion) in &self.recognised {
            let Some(cell) = cells.get_mut(*at) else { continue };
            let converted = conversion.apply(cell.trim()).into_owned();
            *cell = Target::column(table, column)
                .keyword_in(&converted)
                .map_or(converted, str::to_owned);
        }
        Ok(())
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        let recognised = self.recognised.iter();
        recognised.map(|(at, column, _)| format!("{} is read as {column}", self.headings[*at]))
    }
}
