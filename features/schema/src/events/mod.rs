//! Events, their kinds and units, and their validation.

pub mod category;
pub mod composite_key;
pub mod correction;
pub(crate) mod device_alarm;
pub mod event;
pub(crate) mod event_columns;
pub(crate) mod event_ref;
pub mod kind;
pub mod kinds;
pub mod marks;
pub mod measure;
pub mod record;
pub mod samples;
pub mod selection;
