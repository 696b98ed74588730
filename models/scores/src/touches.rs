//! Which entities received a reading in the last entry. The leader's scorer follows this; it is not replicated.

use schema::EntityKind;

/// One reading, as it reached one entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Touch {
    pub entity: EntityKind,
    /// The entity's slot in the feature store.
    pub slot: u32,
    /// The [`schema::Kind::code`], with which a touch takes 16 bytes.
    pub kind_code: u16,
    /// The time from which the reading counts. It can be ahead of the log's clock.
    pub at_us: i64,
    /// False for replayed events and for events too old to page anybody.
    pub is_live: bool,
}
