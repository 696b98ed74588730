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
    let event = |(name, element): (String, Value)| {
        let text = format!("{whole}/{name}");
        *row.pointer_mut(pointer)? = json!({ "#": name, "*": element });
        block.event(&row, Spot { text: &text, ..spot })
    };
    let mut outcomes: Vec<Outcome> = elements.into_iter().filter_map(event).collect();
    outcomes.dedup();
    outcomes
}
