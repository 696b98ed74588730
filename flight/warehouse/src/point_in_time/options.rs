//! How `features_at` reads times without a zone, and what it does with expired values.

use crate::database::lexer::{string_value, tokens};
use crate::database::live_lists;

/// For each feature: `None` if a model gets an expired value. Otherwise it gets the default, also for a value that is
/// older than so many microseconds. Features beyond the end count as `None`.
pub type Expiry = Vec<Option<i64>>;

#[derive(Clone, Debug, Default)]
pub struct Options {
    /// A time without a zone is local time, as in a load, and not UTC.
    pub is_local: bool,
    pub expiry: Expiry,
}

/// In the metadata of a temporary table's column of times that were sent without a zone.
pub const ZONELESS_KEY: &str = "hearth.zoneless";
/// A comment in the SQL of a call whose caller may have meant local time.
pub(super) const ZONELESS: &str = "/* features_at: no zone */";
/// In the text of a time, whatever follows the time of day is a zone.
const HAS_ZONE: &str = r":[\d.]+\s*[^\d.:\s]";

pub(crate) fn zone_warning(sql: &str) -> Option<String> {
    let warning = "features_at has read times without a zone as UTC, whereas a load reads them in the cluster's zone; \
                   add zone := 'local' or zone := 'UTC'";
    sql.contains(ZONELESS).then(|| warning.to_owned())
}

impl Options {
    /// A column of times of whatever type as one without a zone, in UTC. Only as text does every type keep its zone.
    pub(super) fn moment(&self, time: &str) -> String {
        let text = format!("CAST({time} AS VARCHAR)");
        let utc = format!("CAST(CAST({text} AS TIMESTAMPTZ) AS TIMESTAMP)");
        // The planner drops the branch that a type does not take, and the text is the slow one.
        let zoneless = if self.is_local { "" } else { ", 'TIMESTAMP'" };
        let any = if self.is_local {
            format!("if(regexp_matches({text}, '{HAS_ZONE}'), {utc}, hearth.civil.utc_time({utc}))")
        } else {
            utc
        };
        format!(
            "if(typeof({time}) IN ('TIMESTAMP WITH TIME ZONE'{zoneless}), CAST(TRY_CAST({time} AS TIMESTAMPTZ) AS TIMESTAMP), {any})"
        )
    }
}

/// Whether the caller has brought a time without a zone: as a literal, or in a temporary table that the list names.
/// The cluster's own times are in UTC.
pub(super) fn has_zoneless_time(statement: &str, list: &str) -> bool {
    let is_zoneless = |text: String| {
        let (day, time) = text.split_at_checked("2026-01-01".len()).unwrap_or_default();
        schema::calendar::Day::of_text(day).is_some()
            && time.chars().all(|it| it.is_ascii_digit() || " T:.".contains(it))
    };
    let words = tokens(list);
    // A list that is only a name is defined elsewhere in the statement.
    let words = if words.len() == 1 { tokens(statement) } else { words };
    words.iter().filter_map(|it| string_value(it.text)).any(is_zoneless)
        || (live_lists::read_by(statement).iter()).any(|list| {
            list.schema.fields().iter().any(|it| it.metadata().contains_key(ZONELESS_KEY))
        })
}
