//! Rows of the registers as JSON.

use schema::dictionary::class;
use schema::table::Cell;
use schema::{Class, civil};
use serde_json::{Map, Value, json};
use warehouse::Portrait;

pub(crate) fn portrait(portrait: &Portrait, most: Class) -> Value {
    let object = |table: &str, row: &[Cell]| object(table, row, most);
    let hidden =
        |table, fields: &[&str]| json!(if class(table, "value") > most { fields } else { &[] });
    let rows = |table: &str, rows: &[Vec<Cell>]| {
        rows.iter().map(|row| object(table, row)).collect::<Vec<_>>()
    };
    json!({
        "resident": object("resident", &portrait.resident),
        "age": portrait.age,
        "region": portrait.region,
        "address": portrait.address,
        "housemates": portrait.housemates,
        "household": portrait.household.as_ref().map(|row| object("household", row)),
        "dwelling": portrait.dwelling.as_ref().map(|row| object("dwelling", row)),
        "tags": rows("tag", &portrait.tags),
        "devices": rows("device", &portrait.devices),
        "indicators": portrait.indicators.iter().map(|each| json!({
            "name": each.name, "value": each.value, "band": each.band, "model": each.model, "version": each.version,
            "event_time": each.event_time_us.map(schema::utc::text),
            "known_at": each.known_us.map(schema::utc::text), "status": each.status, "coverage": each.coverage,
            "log_index": each.log_index, "hidden": hidden("feature_current", &["value", "band", "reasons", "coverage"]),
            "reasons": each.reasons.iter().map(|reason| json!({
                "feature": reason.feature, "value": reason.value, "contribution": reason.contribution,
                "zh": reason.zh, "en": reason.en, "complete": reason.is_complete,
            })).collect::<Vec<_>>(),
        })).collect::<Vec<_>>(),
        "alerts": rows("alert", &portrait.alerts),
        "events": portrait.events.iter().map(|each| json!({
            "kind": each.kind, "ts": schema::utc::text(each.ts_us), "value": each.value,
            "hidden": hidden("sensor_event", &["value"]),
        })).collect::<Vec<_>>(),
        "relations": rows("relation", &portrait.relations),
        "subsidies": rows("subsidy", &portrait.subsidies),
        "past_subsidies": rows("subsidy", &portrait.past_subsidies),
        "device_states": portrait.device_states.iter().map(|each| json!({
            "device_id": each.device_id, "state": each.state, "battery": each.battery,
        })).collect::<Vec<_>>(),
        "building": portrait.building.as_ref().map(|row| object("building", row)),
        "grid": portrait.grid.as_ref().map(|row| object("grid", row)),
        "health": portrait.health.as_ref().map(|row| object("health_summary", row)),
        "assessments": rows("assessment", &portrait.assessments),
        "absences": rows("absence", &portrait.absences),
        "visits": rows("visit", &portrait.visits),
        "services": rows("service_record", &portrait.services),
        "meals": rows("meal", &portrait.meals),
        "actions": portrait.actions.iter().map(|each| json!({
            "action": each.action, "due": each.due_us.map(schema::utc::text), "what": each.what, "id": each.id,
        })).collect::<Vec<_>>(),
        "site": portrait.site_values().map(|each| json!({
            "field": each.field, "title": each.title, "values": each.values,
            "hidden": Vec::from_iter(each.is_hidden.then_some("values")),
        })).collect::<Vec<_>>(),
        "names": portrait.names,
        "left_out": portrait.left_out,
    })
}

/// A row by its table's column names. Empty cells are left out, and `hidden` lists those above the class.
fn object(table: &str, row: &[Cell], most: Class) -> Value {
    let columns = civil::table(table).map_or(&[][..], |table| table.columns);
    let named = columns.iter().zip(row).filter(|(_, cell)| **cell != Cell::Null);
    let mut object: Map<_, _> =
        named.map(|(column, cell)| (column.name.to_owned(), formats::cell_json(cell))).collect();
    let hidden: Vec<_> =
        columns.iter().map(|it| it.name).filter(|name| class(table, name) > most).collect();
    object.extend((!hidden.is_empty()).then(|| ("hidden".to_owned(), json!(hidden))));
    Value::Object(object)
}
