//! Attributes that say how an event is to be counted. Entry points and mappings set them, and senders may.

/// The event's time is its time of receipt, so a retry has another. The value is the time that was sent, if any.
pub const RECEIVED: &str = "hearth.received";
/// What was wrong with the envelope of an alarm that was accepted anyway.
pub const DOUBT: &str = "hearth.doubt";
/// An old alarm that is part of an upload of history: its device's clock is believed.
pub const BACKLOG: &str = "hearth.backlog";
/// The value is a state, and counts only if it differs from the device's previous one.
pub const ONLY_CHANGES: &str = "hearth.only_changes";
/// The value is a running total, and the increase counts.
pub const CUMULATIVE: &str = "hearth.cumulative";
