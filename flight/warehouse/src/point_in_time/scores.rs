//! Other models' scores in SQL: the last one that was computed by the time of a row.

use std::fmt::Write as _;

use features::{FeatureView, ModelScore, Source};
use schema::EntityKind;

use super::{
    registers::{self, Registers},
    sql::Made,
    text,
};

pub(super) fn make(at: usize, score: &ModelScore, registers: &mut Registers) -> Made {
    if let Some(via) = &score.via {
        registers.follow(via);
    }
    Made {
        value: format!("hearth_score_{at}.score"),
        event_us: format!("epoch_us(hearth_score_{at}.ts)"),
    }
}

/// Adds a table for each score of the view, and returns the joins of these tables.
pub(super) fn write(
    sql: &mut String,
    view: &FeatureView,
    registers: &mut Registers,
    through: Option<u64>,
) -> String {
    let cut = through.map_or_else(String::new, |last| format!(" AND log_index <= {last}"));
    let mut joins = String::new();
    for (at, feature) in view.definitions().iter().enumerate() {
        let Source::Score(score) = &feature.source else { continue };
        let (key, join) = match score.via.as_ref().and_then(|via| registers.follow(via)) {
            Some((row, column)) => (
                registers::cell(row, column.name),
                format!(" JOIN hearth_row_{row} AS r{row} USING (ask)"),
            ),
            None => ("a.entity".to_owned(), String::new()),
        };
        let _ = write!(
            sql,
            ",\nhearth_scored_{at} AS MATERIALIZED (SELECT a.ask, {key} AS entity, \
             least(a.known, make_timestamp(a.at_us)) AS until FROM hearth_ask AS a{join}),\n\
             hearth_score_{at} AS (SELECT a.ask, s.score, s.ts FROM hearth_scored_{at} AS a ASOF JOIN (\
             SELECT entity, ts, arg_max(score, (log_index, seq)) AS score FROM hearth.civil.score \
             WHERE model = {} AND {} = '{}' AND entity IN (SELECT entity FROM hearth_scored_{at}){cut} \
             GROUP BY entity, ts) AS s ON s.entity = a.entity AND a.until >= s.ts)",
            text(&score.model),
            EntityKind::parse_sql("entity_kind"),
            score.scored_kind(view.entity()).unwrap_or(view.entity())
        );
        let _ = write!(joins, " LEFT JOIN hearth_score_{at} ON hearth_score_{at}.ask = a.ask");
    }
    joins
}
