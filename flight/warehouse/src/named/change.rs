//! `CREATE VIEW`, `ALTER VIEW`, `DROP VIEW`, and the same for reports: as people write them, and as dbt does.

use crate::{
    CATALOG, Error,
    database::lexer::{Token, tokens, trimmed},
};

/// Where a name says no schema.
const OWN: &str = "own";
const HOW: &str = "write CREATE [OR REPLACE] [PRIVATE] [MATERIALIZED] VIEW own.name AS SELECT ..., ALTER VIEW \
     own.name RENAME TO other, or DROP VIEW [IF EXISTS] own.name";

/// Names are `schema.name`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A schema is there for as long as something is in it.
    Nothing,
    Keep(Definition),
    Rename {
        name: String,
        to: String,
    },
    Drop {
        name: String,
        if_there: bool,
    },
    /// `DROP TABLE temp.name`. This name has no schema.
    DropTemporary {
        name: String,
        if_there: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    pub name: String,
    /// The text is a report's definition, not SQL.
    pub is_report: bool,
    pub text: String,
    pub is_private: bool,
    /// The view's result is kept.
    pub is_materialized: bool,
    pub schedule: Option<String>,
    pub if_there: IfThere,
}

/// What happens where something has that name already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfThere {
    Refuse,
    Replace,
    Leave,
}

struct Words<'a, 'b>(&'a [Token<'b>]);

impl<'b> Words<'_, 'b> {
    /// Goes past these words, if they come next.
    fn take(&mut self, expected: &[&str]) -> bool {
        let next = self.0.split_at_checked(expected.len());
        let next = next.filter(|(head, _)| head.iter().zip(expected).all(|(word, it)| word.is(it)));
        next.map(|(_, rest)| self.0 = rest).is_some()
    }

    fn next<T>(&mut self, read: impl Fn(&Token<'b>) -> Option<T>) -> Option<T> {
        let (first, rest) = self.0.split_first()?;
        self.0 = rest;
        read(first)
    }

    fn name(&mut self, usual_schema: &str) -> Option<String> {
        let mut parts = vec![self.next(Token::name)?];
        while self.take(&["."]) {
            parts.push(self.next(Token::name)?);
        }
        match parts.as_slice() {
            [name] => Some(format!("{usual_schema}.{name}")),
            [schema, name] => Some(format!("{schema}.{name}")),
            [catalog, schema, name] if catalog == CATALOG => Some(format!("{schema}.{name}")),
            _ => None,
        }
    }
}

impl Change {
    /// Nothing where the statement is of another kind.
    pub fn read(sql: &str) -> Result<Option<Self>, Error> {
        let all = tokens(sql);
        if !all.first().is_some_and(|first| first.is_one_of(&["create", "alter", "drop"])) {
            return Ok(None);
        }
        let sql = trimmed(sql);
        let mut words = Words(&all[..all.partition_point(|word| word.start < sql.len())]);
        let verb = words.next(Token::name).unwrap_or_default();
        let replaces = words.take(&["or", "replace"]);
        let is_private = words.take(&["private"]);
        let is_materialized = words.take(&["materialized", "view"]);
        let kind = if is_materialized { Some("view".to_owned()) } else { words.next(Token::name) };
        let kind = kind.unwrap_or_default();
        let change = match (verb.as_str(), kind.as_str()) {
            ("create", "schema") if !words.0.iter().any(|word| word.text == ";") => {
                Some(Self::Nothing)
            }
            ("create", "view" | "report") => {
                let if_there = match (replaces, words.take(&["if", "not", "exists"])) {
                    (true, _) => IfThere::Replace,
                    (false, true) => IfThere::Leave,
                    (false, false) => IfThere::Refuse,
                };
                let is_report = kind == "report";
                definition(sql, &mut words, is_report).map(|(name, schedule, text)| {
                    Self::Keep(Definition {
                        name,
                        is_report,
                        text,
                        is_private,
                        is_materialized,
                        schedule,
                        if_there,
                    })
                })
            }
            ("alter", "view" | "report") => rename(&mut words).filter(|_| words.0.is_empty()),
            ("drop", "view" | "report") => {
                let if_there = words.take(&["if", "exists"]);
                let name = words.name(OWN);
                // What rests on a view stays, and says what it misses when it is asked.
                words.take(&["cascade"]);
                name.filter(|_| words.0.is_empty()).map(|name| Self::Drop { name, if_there })
            }
            ("drop", "table") => {
                let if_there = words.take(&["if", "exists"]);
                let name = words.take(&["temp", "."]).then(|| words.next(Token::name)).flatten();
                let name = name.filter(|_| words.0.is_empty());
                return Ok(name.map(|name| Self::DropTemporary { name, if_there }));
            }
            _ => return Ok(None),
        };
        change.map(Some).ok_or_else(|| Error::Query(HOW.to_owned()))
    }
}

/// Name, schedule and text.
fn definition(
    sql: &str,
    words: &mut Words<'_, '_>,
    is_report: bool,
) -> Option<(String, Option<String>, String)> {
    let name = words.name(OWN)?;
    let schedule = if words.take(&["schedule"]) { Some(words.next(Token::quoted)?) } else { None };
    words.take(&["as"]).then_some(())?;
    let text = match words.0 {
        [text] if is_report => text.quoted()?,
        [first, ..] if !is_report => sql[first.start..].to_owned(),
        _ => return None,
    };
    Some((name, schedule, text))
}

fn rename(words: &mut Words<'_, '_>) -> Option<Change> {
    let name = words.name(OWN)?;
    words.take(&["rename", "to"]).then_some(())?;
    let to = words.name(name.split_once('.')?.0)?;
    Some(Change::Rename { name, to })
}
