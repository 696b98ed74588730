//! `features_at` for a caller who sees a part of the data: the list is made first, of what the caller sees, then
//! the features, of all that was recorded of those whom the caller sees. Nothing that the caller wrote stands
//! in the second query, and the statement reads its rows as a table.

use std::{borrow::Cow, sync::Arc};

use features::FeatureView;
use schema::EntityKind;
use schema::sql::identifier;

use super::{
    Give, Options, Question,
    call::{Call, Views, each_replaced},
    sql::written,
};
use crate::{
    Error,
    database::lexer::{Token, tokens},
};

/// The column of the list that says when each row was known.
const KNOWN: &str = "hearth_known";

/// One call that was taken out of a statement.
#[derive(Clone, Debug)]
pub struct Apart {
    /// The table that stands in the statement now.
    pub(crate) table: String,
    /// The query of its list.
    pub(crate) list: String,
    pub(crate) entity: EntityKind,
    view: Arc<FeatureView>,
    has_known: bool,
    give: Give,
    options: Options,
}

/// The statement with a table in the place of each call, and the calls in the order in which they are made.
pub fn take_apart<'a>(sql: &'a str, view: Views<'_>) -> Result<(Cow<'a, str>, Vec<Apart>), Error> {
    let mut apart = Vec::new();
    let sql = each_replaced(Cow::Borrowed(sql), view, |sql, call| {
        let table = format!("features_at {}", apart.len() + 1);
        apart.push(Apart {
            list: list_of(sql, call)?,
            entity: call.view.entity(),
            view: Arc::clone(&call.view),
            has_known: call.known_at.is_some(),
            give: call.give,
            options: call.options.clone(),
            table: table.clone(),
        });
        Ok(format!("temp.main.{}", identifier(&table)))
    })?;
    Ok((sql, apart))
}

impl Apart {
    /// The table that the list is put into.
    pub(crate) fn made_list(&self) -> String {
        format!("list of {}", self.table)
    }

    /// What gives the features; `seen` is a test of `entity`.
    pub(crate) fn features_sql(&self, seen: &str) -> String {
        let list = format!("temp.main.{}", identifier(&self.made_list()));
        let question = Question {
            view: &self.view,
            list: &list,
            known_at: self.has_known.then_some(KNOWN),
            through: None,
            give: self.give,
            options: &self.options,
        };
        let hidden = if self.has_known { format!(" EXCLUDE ({KNOWN})") } else { String::new() };
        format!("SELECT *{hidden} FROM {}", written(&question, Some(seen)))
    }
}

fn list_of(sql: &str, call: &Call<'_>) -> Result<String, Error> {
    let known = call.known_at.map_or_else(String::new, |at| format!(", ({at}\n) AS {KNOWN}"));
    let list = format!("SELECT *{known} FROM {}", call.list);
    let is_parameter = |word: &Token<'_>| word.parameter().is_some();
    if tokens(&list).iter().any(is_parameter) {
        return Err(Error::Query(
            "features_at: write the values of its list, or send a list; a parameter cannot stand there"
                .to_owned(),
        ));
    }
    Ok(format!("{}{list}", named_before(sql, call.place.start)))
}

/// The tables that the statement's first WITH names before a place.
fn named_before(sql: &str, at: usize) -> String {
    let words = tokens(sql);
    let mut end = None;
    let mut depth = 0_usize;
    let with = words.first().is_some_and(|first| first.is("with"));
    for pair in words.windows(2).filter(|_| with) {
        let [word, next] = pair else { break };
        if word.start >= at {
            break;
        }
        match word.text {
            "(" => depth += 1,
            ")" => depth = depth.saturating_sub(1),
            _ => continue,
        }
        // The names of columns stand in brackets, too.
        if depth > 0 || next.is("as") {
            continue;
        }
        if word.text == ")" {
            end = Some(word.start + 1);
            if next.text != "," {
                break;
            }
        }
    }
    end.map_or_else(String::new, |end| format!("{} ", &sql[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fall_risk(name: &str) -> Result<(Arc<FeatureView>, crate::Expiry), Error> {
        let views = features::builtin::views().unwrap();
        let found = views.into_iter().find(|view| view.name() == name);
        found
            .map(|it| (Arc::new(it), Vec::new()))
            .ok_or_else(|| Error::Query(format!("no view {name}")))
    }

    #[test]
    fn a_call_is_a_table_whose_list_is_made_before() {
        let taken = |sql: &str| {
            let (sql, apart) = take_apart(sql, &fall_risk).unwrap();
            (sql.into_owned(), apart)
        };
        let (sql, apart) = taken("SELECT 1");
        assert!(sql == "SELECT 1" && apart.is_empty());
        let (sql, apart) = taken(
            "WITH a(k) AS (SELECT (1)), b AS (FROM a) SELECT f.* FROM \
             hearth.civil.features_at('fall_risk', b, known_at := t) AS f",
        );
        let made = "WITH a(k) AS (SELECT (1)), b AS (FROM a) ";
        assert_eq!(sql, format!("{made}SELECT f.* FROM temp.main.\"features_at 1\" AS f"));
        assert_eq!(apart[0].list, format!("{made}SELECT *, (t\n) AS hearth_known FROM b"));
        let features = apart[0].features_sql("entity = 'x'");
        assert!(features.starts_with("SELECT * EXCLUDE (hearth_known) FROM (WITH"), "{features}");
        assert!(features.contains("CASE WHEN entity = 'x' THEN entity END AS entity"));
        let nested =
            "FROM features_at('fall_risk', (SELECT k, t FROM features_at('fall_risk', l)))";
        let (sql, apart) = taken(nested);
        assert_eq!(sql, "FROM temp.main.\"features_at 2\"");
        assert!(apart[1].list.contains("FROM temp.main.\"features_at 1\""), "{}", apart[1].list);
        let refused = take_apart("FROM features_at('fall_risk', (SELECT ?, now()))", &fall_risk);
        assert!(refused.unwrap_err().to_string().contains("parameter"));
    }
}
