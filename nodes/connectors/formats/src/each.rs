//! A message or line with a list of readings: one event for each element.

use super::block::{Block, Outcome, Spot};
use super::row::Row;
use serde_json::Value;
use std::borrow::Cow;

/// Elements of one list.
const ELEMENTS_MAX: usize = 10_000;

/// The list that a text with separators stands for.
fn parts(block: &Block, list: &str, row: &Row<'_>) -> Option<Value> {
    let separator = block.split.as_deref()?;
    Some(row.pointer(list)?.split(separator).take(ELEMENTS_MAX + 1).map(str::trim).collect())
}

/// With the index or name of each; `None` for what is no list, or too long.
fn elements(list: &Value) -> Option<Vec<(Cow<'_, str>, &Value)>> {
    match list {
        Value::Array(all) if all.len() <= ELEMENTS_MAX => {
            Some(all.iter().enumerate().map(|(at, it)| (at.to_string().into(), it)).collect())
        }
        Value::Object(all) if all.len() <= ELEMENTS_MAX => {
            Some(all.iter().map(|(name, it)| (name.into(), it)).collect())
        }
        _ => None,
    }
}

/// Visits a row as a block sees it: whole, or once for each element.
pub(super) fn for_each_row(block: &Block, row: &Row<'_>, mut visit: impl FnMut(&Row<'_>)) {
    let Some(list) = block.each.as_deref() else { return visit(row) };
    let parts = parts(block, list, row);
    let all = parts.as_ref().or_else(|| row.value(list)).and_then(elements);
    for (name, element) in all.iter().flatten() {
        visit(&Row::Element { row, list, name, element });
    }
}

/// What a block makes of a row that it sees once for each element.
pub(super) fn outcomes(block: &Block, list: &str, row: &Row<'_>, spot: Spot<'_>) -> Vec<Outcome> {
    let parts = parts(block, list, row);
    let triples = block.samples.as_ref().and_then(|_| row.value(list)?.as_array());
    let triples = triples
        .filter(|all| all.first().is_some_and(Value::is_number))
        .map(|all| all.chunks(3).collect());
    let found = parts.as_ref().or(triples.as_ref()).or_else(|| row.value(list));
    let Some(found) = found.filter(|it| !it.is_null()) else { return Vec::new() };
    let Some(elements) = elements(found) else {
        let reason =
            format!("each: {list:?} is no list or object of at most {ELEMENTS_MAX} elements");
        return vec![Err(block.refusal(row, spot, reason))];
    };
    let rows =
        elements.iter().map(|(name, element)| (&**name, Row::Element { row, list, name, element }));
    if let Some(samples) = &block.samples {
        return samples
            .events(block, rows, spot)
            .unwrap_or_else(|it| vec![Err(block.refusal(row, spot, it))]);
    }
    let mut spot = Spot { is_joined: parts.is_some(), ..spot };
    let mut outcomes = Vec::new();
    for (name, row) in rows {
        outcomes.extend(block.event(&row, Spot { element: Some(name), ..spot }));
        if let Some(Ok(event)) = outcomes.last() {
            spot.from_us = event.event_time_us.saturating_sub(schema::calendar::MINUTE_US);
        }
    }
    // States and totals are compared in the order of arrival. Refusals keep their positions, by which the lenient
    // reading of a message is matched with them.
    if !spot.is_lenient && outcomes.iter().all(Result::is_ok) {
        outcomes.sort_by_key(|outcome| outcome.as_ref().map_or(0, |event| event.event_time_us));
    }
    outcomes.dedup();
    outcomes
}
