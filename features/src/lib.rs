//! The words of the district: events, tables, windows and the features made from them.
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

pub mod aggregate;
mod ahead;
pub mod backfill;
pub mod builtin;
mod bundle;
pub mod calendar;
mod cell_ref;
mod chronicle;
pub mod civil;
mod class;
pub mod codec;
pub mod column;
mod demands;
mod dependency;
pub mod derived;
pub mod dictionary;
mod encoded_rows;
pub mod entity;
mod entry;
pub mod event;
mod event_columns;
mod event_ref;
mod exact;
mod expression;
pub mod fixed;
#[cfg(test)]
mod garbage;
pub mod hex;
mod interner;
mod key;
mod keyed;
pub mod kind;
mod kinds;
pub mod lake;
pub mod marks;
pub mod measure;
mod nearest;
mod packed;
mod paged;
pub mod part;
mod plan;
pub mod prefetch;
mod reading;
mod response;
mod roster;
pub mod row_bytes;
mod row_filter;
mod row_source;
pub mod samples;
pub mod scales;
mod sequence;
pub mod series;
pub mod shorthand;
mod statistic;
pub mod store;
pub mod summary;
pub mod table;
mod topic;
pub mod utc;
mod value_type;
pub mod varint;
pub mod vector;
pub mod view;
mod view_error;
mod view_text;
pub mod window;
mod words;
mod zones;

pub use aggregate::Aggregate;
pub use cell_ref::{CellRef, Cells};
pub use chronicle::{Chronicle, ROWS_READ_MAX, RowSelection, RowsColumn, reads_numbers};
pub use class::Class;
pub use codec::{CodecError, FrozenStore};
pub use column::{ColumnPath, Transform};
pub use dependency::Dependency;
pub use encoded_rows::EncodedRows;
pub use entity::EntityKind;
pub use entry::{At, Change, Changes, Refusal};
pub use event::{Event, EventError, Quality, effective_time_us};
pub use event_columns::{EventColumns, EventRow, Texts};
pub use event_ref::EventRef;
pub use expression::{CLOCK_HOUR, Expression, ExpressionError, Operation, Step};
pub use key::{Key, hash_of};
pub use keyed::Keyed;
pub use kind::{Kind, UnknownKind};
pub use kinds::{DeclaredKind, KindName, Kinds};
pub use measure::Measure;
pub use paged::Paged;
pub use part::Part;
pub use reading::{Asked, Override};
pub use response::{Deadlines, Maintenance};
pub use row_filter::{ColumnCondition, RowFilter};
pub use row_source::{RowQuery, RowSource};
pub use sequence::{RecordedSample, SampleBuffer, Sequence};
pub use series::{Landing, Series};
pub use shorthand::{Shorthand, Vocabulary};
pub use store::Store;
pub use summary::{Reading, Summary, Tile};
pub use topic::Topic;
pub use value_type::{TEXT_CHARS_MAX, ValueType, text_checksum};
pub use vector::{FeatureRows, FeatureVector, Payload, Status};
pub use view::{FeatureDef, FeatureView, RequestValue, Source, ViewError};
pub use window::Window;
pub use words::{Condition, OUTAGE, Severity};
