//! Raw samples and declared kinds: what they change in the store and in the warehouse.

use super::{Level, State};
use features::{Cancel, HistoryMark};
use schema::samples::{AXES, Samples};
use schema::table::Cell;
use schema::{At, DeclaredKind, EntityKind, EventRef, Refusal, fixed, marks};

/// Lets samples age; called before each entry's commands.
pub(crate) fn advance(state: &mut State, at: At) {
    if state.level >= Level::STREAM_SCORING
        && let Some(before_us) = state.features.samples_mut().advance(at)
    {
        state.changes.expire_samples(before_us);
    }
}

/// Keeps the samples of a new event in memory and writes its row of `sample_packet`.
#[cold]
pub(crate) fn record(
    state: &mut State,
    at: At,
    event: &EventRef<'_>,
    samples: &Samples,
    dwelling: Cell,
) {
    let Some(slot) = state.features.find(EntityKind::Device, event.device_id) else { return };
    let to_micros = |axis: f32| fixed::to_micros(f64::from(axis)).unwrap_or(0);
    let (values, _) = samples.values.as_chunks::<AXES>();
    let micros: Vec<_> = values.iter().map(|sample| sample.map(to_micros)).collect();
    let buffer = state.features.samples_mut();
    let number = buffer.add_acceleration(slot, event.event_time_us, samples.interval_us, &micros);
    if state.level >= Level::ATTRIBUTION {
        if rules::is_replay(event) {
            buffer.marks.mark_packet(number, HistoryMark::Replay);
        } else if event.has(marks::BACKLOG) {
            buffer.marks.mark_packet(number, HistoryMark::Backlog);
        }
    }
    let axis = |axis: usize| Cell::Ints(micros.iter().map(|sample| sample[axis]).collect());
    let row = [
        Cell::Int(number as i64),
        Cell::text(event.source),
        Cell::text(event.event_id),
        Cell::text(event.device_id),
        dwelling,
        Cell::Time(event.event_time_us),
        Cell::Int(samples.interval_us),
        Cell::Int(micros.len() as i64),
        axis(0),
        axis(1),
        axis(2),
        Cell::Time(at.time_us),
        Cell::Int(at.index as i64),
    ];
    state.changes.append("sample_packet", row);
}

/// Remembers a `fall` event of value 0, by which a wearer cancels an impact.
#[cold]
pub(crate) fn note_cancel(state: &mut State, at: At, event: &EventRef<'_>) {
    if state.level >= Level::ATTRIBUTION
        && !rules::is_replay(event)
        && let Some(slot) = state.features.find(EntityKind::Device, event.device_id)
    {
        let cancel = Cancel { at_us: event.event_time_us, received_us: at.time_us };
        state.features.samples_mut().marks.add_cancel(slot, cancel);
    }
}

pub(crate) fn declare_kind(state: &mut State, kind: DeclaredKind) -> Result<(), Refusal> {
    let row = kind.to_row();
    state.features.kinds_mut().declare(kind)?;
    state.changes.upsert_current("event_kind", row);
    Ok(())
}

pub(crate) fn declare_body_kind(state: &mut State, kind: DeclaredKind) -> Result<(), Refusal> {
    let name = kind.name.clone();
    declare_kind(state, kind)?;
    state.features.kinds_mut().mark_body(&name);
    rules::body_sensors::separate_bodies(&mut state.monitor.conditions, state.features.kinds());
    Ok(())
}
