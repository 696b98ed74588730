//! The data model that all crates share: events, tables, the dictionary, row encoding and the calendar.
//!
//! No IO, clock, async or threads in here, and nothing whose result depends on the order in which
//! events arrive, so replicas that applied the same log hold the same bits.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod actor;
pub mod calendar;
mod collections;
pub mod csv;
pub mod dictionary;
mod encoding;
pub mod entity;
mod entity_slots;
mod entry;
mod events;
#[cfg(test)]
mod garbage;
pub mod geo;
pub mod identity;
pub mod money;
mod nearest;
pub mod regions;
mod response;
pub mod scales;
pub mod site;
pub mod sql;
mod stored_file;
mod tables;
pub mod text;
pub mod utc;
mod words;
mod zone;

pub use actor::{same_account, same_person};
pub use collections::interner::{Interner, Keys};
pub use collections::key::{Key, hash_of};
pub use collections::keyed::Keyed;
pub use collections::paged::Paged;
pub use collections::prefetch;
pub use encoding::cell_ref::{CellRef, Cells};
pub use encoding::encoded_rows::EncodedRows;
pub use encoding::shorthand::{Shorthand, Vocabulary};
pub use encoding::{added, fixed, hex, positional, row_bytes, shorthand, stream, varint, widened};
pub use entity::EntityKind;
pub use entity_slots::{ENTITIES_MAX, EntitySlots, SlotTable, is_entity_key};
pub use entry::{At, Change, Changes, Refusal};
pub use events::device_alarm::DeviceAlarm;
pub use events::event::{Event, EventError, Quality, effective_time_us};
pub use events::event_columns::{EventColumns, EventRow, Texts};
pub use events::event_ref::EventRef;
pub use events::kind::{Kind, KindSet, Subject, UnknownKind};
pub use events::kinds::{DeclaredKind, KindName, Kinds};
pub use events::measure::Measure;
pub use events::selection::Selection;
pub use events::{
    category, composite_key, correction, event, kind, kinds, marks, measure, record, samples,
    selection,
};
pub use nearest::nearest;
pub use response::{Deadlines, Maintenance};
pub use stored_file::StoredFile;
pub use tables::chronicle::{CHRONICLES, Chronicle, ROWS_READ_MAX};
pub use tables::class::Class;
pub use tables::row_source::{RowPredicate, RowQuery, RowSource};
pub use tables::{civil, derived, lake, personal, retention, table};
pub use text::Text;
pub use words::{Condition, OUTAGE, RESIDENT_ONLY, Severity};
pub use zone::Zone;
