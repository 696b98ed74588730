//! Takes an erased person's records out of the features of their other keys, such as a canteen.
//!
//! Only the warehouse knows these keys, so the command brings them. They then get a [repair], as after a withdrawal.

use crate::State;
use crate::retention::with_duplicates;
use features::repair::{self, CorrectedReading};
use schema::personal::{SharedRecords, SharedRecordsQuery};
use schema::record::FieldType;
use schema::{At, EntityKind, Refusal, Selection};

schema::messages! {
    erasure_outdated():
        "the person's records or their views have just changed: ask again, and pause a sender that keeps sending them",
        zh: "此人的记录或相关视图刚刚发生变化：请重试；如有发送方持续发送此人的记录，请先将其暂停";
}

/// The selections that read residents' records by a key other than the resident's.
fn selections(state: &State) -> impl Iterator<Item = &Selection> {
    let kinds = state.features.kinds();
    kinds.selections().map(|it| it.1).filter(move |selection| {
        let fields = kinds.find(&selection.record).and_then(|it| kinds.fields(it));
        let fields = fields.unwrap_or_default();
        fields.iter().any(|it| it.kind == FieldType::Resident)
            && selection.entity(fields) != EntityKind::Resident
    })
}

/// What the warehouse has to be asked before a person is erased, if anything.
pub fn shared_records_query(state: &State, key: &str) -> Option<SharedRecordsQuery> {
    let selections: Vec<_> = selections(state).cloned().collect();
    (!selections.is_empty()).then(|| SharedRecordsQuery {
        residents: with_duplicates(state, key),
        selections,
        read_index: state.applied(),
    })
}

/// Notes that a resident has gained or lost a record. The resident gets a slot, as by any event.
pub(crate) fn note_change(state: &mut State, at: At, resident: &str) {
    if let Some(slot) = state.features.slot(EntityKind::Resident, resident) {
        state.corrected.records_changed.insert(slot as u32, at.index);
    }
}

/// Refuses counts that lack a record or a selection, whose series would keep the person for good.
pub(crate) fn check(state: &State, key: &str, shared: &SharedRecords) -> Result<(), Refusal> {
    let changes = with_duplicates(state, key).into_iter().filter_map(|key| {
        let slot = state.features.find(EntityKind::Resident, &key)?;
        state.corrected.records_changed.get(&(slot as u32)).copied()
    });
    let Some(changed) = changes.max() else { return Ok(()) };
    let is_current = changed <= shared.read_index;
    if selections(state).all(|it| is_current && shared.counts.contains_key(it.kind())) {
        Ok(())
    } else {
        Err(Refusal::precondition(erasure_outdated()))
    }
}

/// Asks for the repairs, and forgets that the person had records.
pub(crate) fn erase(state: &mut State, at: At, key: &str, shared: &SharedRecords) {
    for key in with_duplicates(state, key) {
        if let Some(slot) = state.features.find(EntityKind::Resident, &key) {
            state.corrected.records_changed.remove(&(slot as u32));
        }
    }
    for (kind, counts) in &shared.counts {
        for (key, count) in counts {
            // A selection has filtered its readings already, so no series asks for their value.
            let lost = CorrectedReading { kind: kind.clone(), micros: 0, change: -count };
            repair::request(&mut state.features, at.index, (EntityKind::Device, key), lost);
        }
    }
}
