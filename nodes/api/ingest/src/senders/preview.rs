//! What a pasted message would make. It is read as a live one is, and held against a private copy of the rules.

use super::settings::Settings;
use crate::IngestApi;
use crate::events::mqtt::{Intake, Sorted};
use crate::source_texts;
use mqtt::Message;
use proto::hearth::{
    MessagePreview, PreviewCase, PreviewEvent, PreviewMessageRequest, SourceSettings,
};
use rules::Trial;
use schema::calendar::HOUR_US;
use schema::table::Cell;
use schema::{Event, Text, civil, marks};
use state::positions::Position;
use std::sync::Arc;
use tonic::Status;

const MESSAGE_BYTES_MAX: usize = 256 << 10;
const EVENTS_MAX: usize = 1_000;
/// Long enough for every shipped rule over a level that stands, and too short for those over silence.
const WAIT_US: i64 = 2 * HOUR_US;

pub(super) async fn preview(
    api: &Arc<IngestApi>,
    request: PreviewMessageRequest,
) -> Result<MessagePreview, Status> {
    let api = Arc::clone(api);
    let done = tokio::task::spawn_blocking(move || read(&api, request)).await;
    done.map_err(|error| Status::internal(error.to_string()))?.map_err(super::invalid)
}

fn read(api: &Arc<IngestApi>, request: PreviewMessageRequest) -> Result<MessagePreview, Text> {
    let PreviewMessageRequest { name, settings, topic, message } = request;
    if message.len() > MESSAGE_BYTES_MAX {
        return Err(source_texts::preview_too_long(MESSAGE_BYTES_MAX));
    }
    let given = settings.unwrap_or_default();
    let reader = if given == SourceSettings::default() && !name.is_empty() {
        super::reader(api, &name)?
    } else {
        let mut settings =
            if name.is_empty() { Settings::default() } else { Settings::stored(api, &name)? };
        settings.secret.clear();
        settings.change(given, String::new())?;
        let reader = settings.reader(api, "preview")?;
        if let Some(Err(error)) = reader.mapping().map(formats::Mapping::check_alarms) {
            return Err(error.into());
        }
        reader.into()
    };
    let intake =
        Intake { api: Arc::clone(api), protocol: "", reader, feed: None, figure: Arc::default() };
    let topic = if topic.is_empty() { name } else { topic };
    let Sorted { events, letters, .. } =
        intake.sort(&[Message { topic, payload: message.into(), ..Message::default() }]);
    if events.len() + letters.len() > EVENTS_MAX {
        return Err(source_texts::preview_too_many_events(EVENTS_MAX));
    }
    let cases = cases(api, &events);
    let state = api.replica.machine().read();
    let events = events.into_iter().map(|event| PreviewEvent {
        is_registered: state.rows().has("device", event.device_id.as_bytes()),
        is_self_test: event.attributes.contains_key(marks::SELF_TEST),
        has_position: Position::of(&(&event).into()).is_some(),
        device_id: event.device_id,
        kind: event.kind,
        value: event.value,
        unit: event.unit,
        event_time_us: event.event_time_us,
    });
    Ok(MessagePreview {
        events: events.collect(),
        cases,
        problems: letters.into_iter().map(|it| it.reason.encode()).collect(),
    })
}

/// The cases that the events would open at their own time, in a home where nothing else happens.
fn cases(api: &IngestApi, events: &[Event]) -> Vec<PreviewCase> {
    let Some(now_us) = events.iter().map(|it| it.event_time_us).max() else { return Vec::new() };
    let state = api.replica.machine().read();
    let mut trial = Trial::with_kinds(
        &state.monitor().rules,
        state.features().kinds().clone(),
        state.zone(),
        WAIT_US,
    );
    for (event, table) in events.iter().filter_map(|it| Some((it, civil::table("device")?))) {
        // Only its class is copied, which decides about its battery.
        let cell = |name| {
            state
                .rows()
                .text("device", &event.device_id, name)
                .filter(|_| ["device_id", "kind"].contains(&name))
        };
        let row: Vec<_> =
            table.columns.iter().map(|it| cell(it.name).map_or(Cell::Null, Cell::text)).collect();
        drop(trial.register(table, &row));
    }
    drop(state);
    for event in events {
        trial.see(event, now_us);
    }
    trial.wait_until(now_us + WAIT_US);
    let found = trial.found().iter().filter(|it| !it.evidence.is_empty()).map(|it| PreviewCase {
        kind: it.alert.clone(),
        severity: it.severity.as_str().to_owned(),
        after_s: ((it.raised_us - now_us) / 1_000_000) as u32,
        reason: it.reason.clone(),
    });
    found.collect()
}
