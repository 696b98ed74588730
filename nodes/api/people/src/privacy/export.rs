//! Everything that is kept about a person, table by table.

use authorization::status::from_vault;
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::hearth::PersonRecords;
use replica::Replica;
use replica::identities::identity_of;
use schema::personal::Link;
use schema::{EntityKind, fixed};
use state::{State, free_text};
use std::sync::Arc;
use tonic::Status;
use warehouse::{Selection, Subject};

const MESSAGE_BYTES: usize = 1 << 20;
/// What exports and receipts call the vault, which is no table.
pub(super) const VAULT: &str = "identity_vault";

/// The name of what is in no table, what an erasure does to it, and its rows.
pub(super) type Kept = (&'static str, &'static str, Vec<String>);

pub(super) fn records(
    replica: &Replica,
    key: &str,
    subject: &Subject,
    duplicates: &[Subject],
) -> Result<BoxStream<'static, Result<PersonRecords, Status>>, Status> {
    let entry = messages(VAULT, false, vault_entries(replica, key)?);
    let kept = stream::iter(in_state(&replica.machine().read(), key));
    let entry = entry
        .chain(kept.flat_map(|(name, outcome, rows)| messages(name, outcome != "erased", rows)));
    let windows = messages("feature_window", false, windows(&replica.machine().read(), key));
    let warehouse = Arc::clone(replica.warehouse());
    let tables =
        stream::iter(subject.selections_with(duplicates)).then(move |selection: Selection| {
            let warehouse = Arc::clone(&warehouse);
            async move {
                let shared = matches!(
                    selection.link,
                    Link::SharedHome
                        | Link::OldReadings(Link::SharedHome)
                        | Link::SharedHousehold
                        | Link::Mention(_)
                );
                let (table, batches) =
                    (selection.table.name, warehouse.export_selection(&selection).await?);
                Ok::<_, Status>(
                    batches
                        .map_err(Status::from)
                        .map_ok(move |rows| messages(table, shared, rows))
                        .try_flatten()
                        .boxed(),
                )
            }
        });
    Ok(entry.chain(tables.try_flatten()).chain(windows).boxed())
}

fn messages(
    table: &str,
    shared: bool,
    rows: Vec<String>,
) -> BoxStream<'static, Result<PersonRecords, Status>> {
    let (mut all, mut bytes) = (Vec::<PersonRecords>::new(), 0);
    for row in rows {
        bytes += row.len();
        if let Some(last) = all.last_mut().filter(|_| bytes <= MESSAGE_BYTES) {
            last.rows.push(row);
        } else {
            bytes = row.len();
            all.push(PersonRecords { table: table.to_owned(), shared, rows: vec![row] });
        }
    }
    stream::iter(all).map(Ok).boxed()
}

/// Includes those of duplicates that were merged into the person.
fn vault_entries(replica: &Replica, key: &str) -> Result<Vec<String>, Status> {
    let state = replica.machine().read();
    let keys = std::iter::once(key.to_owned()).chain(state.registers().imports.duplicates_of(key));
    let entries = keys.filter_map(|key| identity_of(replica, &state, &key).transpose());
    entries.map(|entry| Ok(serde_json::json!(entry.map_err(from_vault)?).to_string())).collect()
}

pub(super) fn in_state(state: &State, key: &str) -> [Kept; 6] {
    let desk = state.desk();
    let marks = desk.evacuations.iter().filter(|(_, it)| it.names(key)).map(|(id, it)| {
        let mark = it.mark_of(key);
        serde_json::json!({ "evacuation_id": id, "title": it.title, "mark": mark }).to_string()
    });
    let notes = desk.handovers.newest_first().filter(|it| free_text::is_about(state, it, key));
    let notes = notes.map(|it| {
        serde_json::json!({ "from": it.from, "at_us": it.at_us, "note": it.note }).to_string()
    });
    let transfers = state.city().transfers.all.values().filter(|it| it.resident == key);
    let transfers = transfers.map(|it| serde_json::json!(it).to_string());
    let texts = free_text::stored(state, key).into_iter().filter(|it| it.0 != "handover");
    let texts = texts.map(|(of, text)| serde_json::json!({ "of": of, "text": text }).to_string());
    let positions = state::positions::of_resident(state, key).into_iter();
    let positions =
        positions.map(|(id, it)| serde_json::json!({ "alert_id": id, "position": it }).to_string());
    [
        ("free_text", "blanked", texts.collect()),
        ("district_handover", "blanked", transfers.collect()),
        ("claim_document", "erased", documents(state, key)),
        ("evacuation_roll", "erased", marks.collect()),
        ("handover", "blanked", notes.collect()),
        ("alarm_position", "erased", positions.collect()),
    ]
}

/// Lists the stored documents, which `ReadDocument` returns.
fn documents(state: &State, key: &str) -> Vec<String> {
    let all = state.subsidies().claims.dossiers.documents_of(key);
    all.map(|(claim, it)| {
        serde_json::json!({ "claim_id": claim, "name": it.name, "bytes": it.file.bytes })
            .to_string()
    })
    .collect()
}

/// What the feature store holds, which is in no table.
fn windows(state: &State, key: &str) -> Vec<String> {
    let windows = state.features().current(EntityKind::Resident, key, state.clock_us());
    let rows = windows.map(|(kind, window, summary)| {
        let [min, max] = [summary.min, summary.max].map(fixed::from_micros);
        let (kind, window, count) = (kind.as_str(), window.to_string(), summary.count);
        serde_json::json!({ "kind": kind, "window": window, "count": count, "min": min, "max": max })
    });
    rows.map(|row| row.to_string()).collect()
}
