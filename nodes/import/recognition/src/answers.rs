//! Questions about a table, and the options and answers that settle them.

use crate::{PlanError, SourceTable, Target};
use schema::Text;
use std::cell::Cell;

/// It is answered by `key=choice`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    pub key: String,
    pub text: Text,
    pub choices: Vec<String>,
}

/// What is not given is taken from the stored plan or from the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    pub department: Option<String>,
    pub snapshot: Option<bool>,
    pub datum: Option<String>,
    /// `HEADING=TARGET`, `TARGET=HEADING`, `HEADING:WORD=WORD`, `kind=`, `datum=`, `plan=`, `key=`, `unit=`, `covers=`
    /// or `months=`. A key that begins with `FILE:` holds for that file only.
    pub answers: Vec<(String, String)>,
}

/// Remembers which answers were used, so that a mistyped one is reported.
#[derive(Debug)]
pub(crate) struct Answers<'a>(Vec<(&'a str, &'a str, Cell<bool>)>);

impl<'a> Answers<'a> {
    pub(crate) fn new(options: &'a Options) -> Self {
        let answers = options.answers.iter();
        Self(answers.map(|(key, choice)| (key.trim(), choice.trim(), Cell::new(false))).collect())
    }

    /// Those that hold for a table, without its name.
    fn of(&self, table: &SourceTable) -> Vec<(&'a str, &'a str, &Cell<bool>)> {
        let scopes = [format!("{}:", table.name()), format!("{}:", table.file)];
        let answers = self.0.iter().map(|(key, choice, is_used)| {
            let own = scopes.iter().find_map(|scope| key.strip_prefix(scope.as_str()));
            (own.unwrap_or(key), *choice, is_used)
        });
        answers.collect()
    }

    /// The last answer with this key that names no column.
    pub(crate) fn get(&self, table: &SourceTable, wanted: &str) -> Option<&'a str> {
        let mut found = None;
        for (key, choice, is_used) in self.of(table) {
            if key == wanted && column_answer(table, key, choice).is_none() {
                is_used.set(true);
                found = Some(choice);
            }
        }
        found
    }

    /// For each heading, the target that an answer gives it.
    pub(crate) fn targets(&self, table: &SourceTable) -> Vec<Option<Target>> {
        let mut targets = vec![None; table.headings.len()];
        for (key, choice, is_used) in self.of(table) {
            if let Some((at, target)) = column_answer(table, key, choice) {
                is_used.set(true);
                targets[at] = Some(target);
            }
        }
        targets
    }

    /// The words of a column that answers translate.
    pub(crate) fn words(&self, table: &SourceTable, heading: &str) -> Vec<(String, String)> {
        let all = self.of(table).into_iter().filter_map(|(key, choice, is_used)| {
            let word = key.strip_prefix(heading)?.strip_prefix(':')?;
            is_used.set(true);
            Some((schema::identity::scrub(word), schema::identity::scrub(choice)))
        });
        all.collect()
    }

    pub(crate) fn check_all_used(&self, tables: &[SourceTable]) -> Result<(), PlanError> {
        let Some((key, choice, _)) = self.0.iter().find(|(.., is_used)| !is_used.get()) else {
            return Ok(());
        };
        if tables.iter().flat_map(|table| &table.headings).any(|heading| heading == key) {
            return Err(PlanError::Target((*choice).to_owned()));
        }
        Err(PlanError::Answer(
            format!("{key}={choice} fits no heading and no question of these files").into(),
        ))
    }
}

fn column_answer(table: &SourceTable, key: &str, choice: &str) -> Option<(usize, Target)> {
    [(key, choice), (choice, key)].into_iter().find_map(|(heading, target)| {
        Some((table.headings.iter().position(|it| it == heading)?, target.parse().ok()?))
    })
}
