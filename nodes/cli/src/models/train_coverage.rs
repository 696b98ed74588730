//! How much of a training set was measured, and which of its features are constant.

use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use arrow::array::AsArray as _;
use arrow::datatypes::Int64Type;
use models::Table;
use std::fmt::Write as _;

const STATUSES: [&str; 3] = ["present", "default", "stale"];

pub(crate) struct Coverage {
    /// By feature, the rows with each of [`STATUSES`]. Empty unless a view gave the rows.
    counts: Vec<(String, [i64; 3])>,
    constant: Vec<String>,
}

/// `arguments` are those of the call of `features_at` that gave the table.
pub(crate) async fn of(
    remote: &Remote,
    arguments: Option<&str>,
    table: &Table,
) -> anyhow::Result<Coverage> {
    let is_constant = |at: &usize| {
        let mut values =
            table.rows().iter().skip(*at).step_by(table.width()).map(|it| it.to_bits());
        let first = values.next();
        values.all(|it| Some(it) == first)
    };
    let constant = (0..table.width()).filter(is_constant).map(|at| table.names()[at].clone());
    let mut coverage = Coverage { counts: Vec::new(), constant: constant.collect() };
    let Some(arguments) = arguments else { return Ok(coverage) };
    let counts = table.names().iter().flat_map(|name| {
        let column = schema::sql::identifier(&format!("{name}_status"));
        STATUSES.map(|status| format!("count(*) FILTER ({column} = '{status}')"))
    });
    let counts = counts.collect::<Vec<_>>().join(", ");
    let sql = format!("SELECT {counts} FROM features_at({arguments}, provenance := true)");
    let answered = connect(remote).await?.query(&sql).await.map_err(|error| failure(&error))?;
    let columns = answered.batches.iter().flat_map(arrow::array::RecordBatch::columns);
    let mut counts = columns.flat_map(|it| it.as_primitive::<Int64Type>().values().to_vec());
    for name in table.names() {
        coverage.counts.push((name.clone(), STATUSES.map(|_| counts.next().unwrap_or_default())));
    }
    Ok(coverage)
}

impl Coverage {
    /// A line for whatever was not measured or is constant.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let lacking =
            self.counts.iter().filter(|(_, [_, defaulted, expired])| defaulted + expired > 0);
        let lacking = lacking.map(|(name, [measured, defaulted, expired])| {
            format!("{name}: {measured} measured, {defaulted} defaulted, {expired} expired")
        });
        lacking.chain(self.constant_note())
    }

    fn constant_note(&self) -> Option<String> {
        let lead =
            "These features have one value in all training rows, so nothing was learnt about them";
        (!self.constant.is_empty()).then(|| format!("{lead}: {}.", self.constant.join(", ")))
    }

    /// Paragraphs of a card.
    pub(crate) fn markdown(&self) -> String {
        let mut text = String::new();
        if !self.counts.is_empty() {
            text.push_str("\n| feature | measured | defaulted | expired |\n|---|--:|--:|--:|\n");
        }
        for (name, [measured, defaulted, expired]) in &self.counts {
            let _ = writeln!(text, "| `{name}` | {measured} | {defaulted} | {expired} |");
        }
        self.constant_note().map_or(text.clone(), |note| format!("{text}\n{note}\n"))
    }
}
