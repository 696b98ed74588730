//! Versions of models as lines, and one of them with everything that is known of it.

use crate::terminal::output::{Format, print_rows, time_text};
use proto::hearth::{ModelChange, ModelOnNode, ModelShadow, ModelVersion};
use serde_json::{Value, json};

pub(crate) const HEADINGS: [&str; 17] = [
    "model",
    "version",
    "state",
    "share",
    "format",
    "entity",
    "view",
    "author",
    "approver",
    "changed",
    "ready",
    "killed",
    "model_sha256",
    "reason",
    "feeds",
    "aliases",
    "tags",
];

pub(crate) fn rows(models: &[ModelVersion]) -> Vec<Vec<Value>> {
    models.iter().map(row).collect()
}

fn row(model: &ModelVersion) -> Vec<Value> {
    let not_compared = Some(&model.not_compared).filter(|it| !it.is_empty());
    let not_compared = not_compared.map_or_default(|why| format!("not compared: {why}"));
    let reasons = [&not_compared, &model.reason, &model.state_reason];
    let reasons: Vec<&str> =
        reasons.into_iter().map(String::as_str).filter(|each| !each.is_empty()).collect();
    let mut tags: Vec<_> = model.tags.iter().map(|(key, value)| format!("{key}={value}")).collect();
    tags.sort();
    vec![
        json!(model.name),
        json!(model.version),
        json!(model.state),
        if model.share == 0 { Value::Null } else { json!(model.share) },
        json!(model.format),
        json!(model.entity),
        json!(model.view),
        json!(model.author),
        json!(model.approver),
        time_text(model.changed_us),
        json!(model.ready),
        json!(model.killed),
        json!(schema::hex::encode(&model.model_sha256)),
        json!(reasons.join("; ")),
        json!(model.feeds.join(" ")),
        json!(model.aliases.join(" ")),
        json!(tags.join(", ")),
    ]
}

/// The versions, and below them what else is known; in JSON all of it as one list.
pub(crate) fn print(models: &[ModelVersion], format: Format) {
    match format {
        Format::Csv | Format::RawCsv => print_rows(format, &HEADINGS, &rows(models)),
        Format::Json => {
            println!("{}", Value::Array(models.iter().map(whole).collect()));
        }
        Format::Table => {
            print_rows(format, &HEADINGS, &rows(models));
            models.iter().for_each(print_version);
            print_history(models);
        }
    }
}

fn whole(model: &ModelVersion) -> Value {
    let pairs = HEADINGS.iter().map(|name| (*name).to_owned()).zip(row(model));
    let mut object: serde_json::Map<String, Value> = pairs.collect();
    let list = |rows: Vec<Value>| Value::Array(rows);
    for (name, value) in [
        ("intended_use", json!(model.intended_use)),
        ("compared", json!(model.compared)),
        ("not_compared", json!(model.not_compared)),
        ("signature", json!(model.signature_text)),
        ("card", json!(model.card)),
        ("gates", json!(model.gates)),
        ("features", json!(model.features)),
        ("nodes", list(model.nodes.iter().map(|each| object_of(&NODE, node_row(each))).collect())),
        (
            "shadow",
            model.shadow.as_ref().map_or(Value::Null, |each| object_of(&SHADOW, shadow_row(each))),
        ),
        (
            "history",
            list(model.history.iter().map(|each| object_of(&HISTORY, history_row(each))).collect()),
        ),
    ] {
        object.insert(name.to_owned(), value);
    }
    Value::Object(object)
}

pub(super) fn object_of(names: &[&str], row: Vec<Value>) -> Value {
    Value::Object(names.iter().map(|name| (*name).to_owned()).zip(row).collect())
}

fn print_version(model: &ModelVersion) {
    println!("\n{} {}", model.name, model.version);
    for (name, text) in [
        ("intended use", &model.intended_use),
        ("gates", &model.gates),
        ("compared", &model.compared),
        ("measured", &model.measured),
        ("features", &model.features.join(", ")),
    ] {
        if !text.is_empty() {
            println!("  {name}: {text}");
        }
    }
    if !model.nodes.is_empty() {
        println!();
        print_rows(Format::Table, &NODE, &model.nodes.iter().map(node_row).collect::<Vec<_>>());
    }
    if let Some(shadow) = &model.shadow {
        println!();
        print_rows(Format::Table, &SHADOW, &[shadow_row(shadow)]);
    }
    if let Some(at) = model.signature_text.find("[[column]]") {
        let columns = model.signature_text[at..].split("[[column]]").skip(1);
        println!("\nsignature");
        columns.for_each(|column| println!("  {}", column.trim().replace('\n', ", ")));
    }
    if !model.card.is_empty() {
        println!("\n{}", model.card.trim_end());
    }
}

/// Once for the model: every version carries the same.
fn print_history(models: &[ModelVersion]) {
    let Some(model) = models.iter().find(|model| !model.history.is_empty()) else { return };
    println!("\nhistory of {}", model.name);
    let rows: Vec<Vec<Value>> = model.history.iter().map(history_row).collect();
    print_rows(Format::Table, &HISTORY, &rows);
    if let Some(first) = model.history.first().filter(|first| first.seq > 1) {
        eprintln!("{} earlier changes are in the table model_history", first.seq - 1);
    }
}

const NODE: [&str; 8] =
    ["node", "outcome", "voter", "golden_rows", "took_ms", "row_us", "checked_by", "reason"];

fn node_row(each: &ModelOnNode) -> Vec<Value> {
    vec![
        json!(each.node),
        json!(each.outcome),
        json!(each.voter),
        json!(each.golden_rows),
        json!(each.took_ms),
        json!(each.row_ns as f64 / 1e3),
        json!(each.checked_by),
        json!(each.reason),
    ]
}

const SHADOW: [&str; 9] = [
    "against",
    "rows",
    "mean_difference",
    "max_difference",
    "band_changes",
    "errors",
    "dropped",
    "shadow_us",
    "active_us",
];

fn shadow_row(each: &ModelShadow) -> Vec<Value> {
    vec![
        json!(each.against),
        json!(each.rows),
        json!(each.mean_difference),
        json!(each.max_difference),
        json!(each.band_changes),
        json!(each.errors),
        json!(each.dropped),
        json!(each.shadow_us),
        json!(each.active_us),
    ]
}

const HISTORY: [&str; 11] = [
    "seq",
    "time",
    "version",
    "action",
    "from",
    "to",
    "share",
    "actor",
    "forced",
    "log_index",
    "reason",
];

fn history_row(each: &ModelChange) -> Vec<Value> {
    vec![
        json!(each.seq),
        time_text(each.at_us),
        json!(each.version),
        json!(each.action),
        json!(each.from),
        json!(each.to),
        json!(each.share),
        json!(each.actor),
        json!(each.forced),
        json!(each.log_index),
        json!(each.reason),
    ]
}
