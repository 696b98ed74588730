//! A message or line with a list of readings: one event for each element.

use super::block::{Block, Outcome, Refusal, Spot, content_id};
use super::row::Row;
use serde_json::{Value, json};

/// Elements of one list.
const ELEMENTS_MAX: usize = 10_000;

/// What a block makes of a row. With `each`, the block sees the row once for each element, and in the list's
/// place an object with the element under `*` and its index or name under `#`.
pub(super) fn outcomes(block: &Block, row: &Row, spot: Spot<'_>) -> Vec<Outcome> {
    let Some(pointer) = &block.each else { return block.event(row, spot).into_iter().collect() };
    let mut row = row.clone();
    let whole = content_id(&[spot.text]);
    let elements: Vec<(String, Value)> = match row.pointer_mut(pointer).map(Value::take) {
        None | Some(Value::Null) => Vec::new(),
        Some(Value::Array(list)) if list.len() <= ELEMENTS_MAX => {
            list.into_iter().enumerate().map(|(at, element)| (at.to_string(), element)).collect()
        }
        Some(Value::Object(named)) if named.len() <= ELEMENTS_MAX => named.into_iter().collect(),
        Some(_) => {
            let reason = format!(
                "each: {pointer:?} is no list or object of at most {ELEMENTS_MAX} elements"
            );
            return vec![Err(Refusal { reason, source: String::new(), event_id: whole })];
        }
    };
    let mut from_us = spot.from_us;
    let event = |(name, element): (String, Value)| {
        let text = format!("{whole}/{name}");
        *row.pointer_mut(pointer)? = json!({ "#": name, "*": element });
        let outcome = block.event(&row, Spot { text: &text, from_us, ..spot })?;
        if let Ok(event) = &outcome {
            from_us = event.event_time_us.saturating_sub(schema::calendar::MINUTE_US);
        }
        Some(outcome)
    };
    let mut outcomes: Vec<Outcome> = elements.into_iter().filter_map(event).collect();
    // States and totals are compared in the order of arrival. Refusals keep their positions, by which the lenient
    // reading of a message is matched with them.
    if !spot.is_lenient && outcomes.iter().all(Result::is_ok) {
        outcomes.sort_by_key(|outcome| outcome.as_ref().map_or(0, |event| event.event_time_us));
    }
    outcomes.dedup();
    outcomes
}
