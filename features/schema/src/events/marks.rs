//! Attributes that say how an event is to be counted. Entry points and mappings set them, and senders may.

/// The event's time is its time of receipt, so a retry has another. The value is the time that was sent, if any.
pub const RECEIVED: &str = "hearth.received";
/// What was wrong with the envelope of an alarm that was accepted anyway: [`doubts`], separated by `, `.
pub const DOUBT: &str = "hearth.doubt";
/// An alarm of a simulated past: its device's clock is believed, and it opens no case once it is old.
pub const BACKLOG: &str = "hearth.backlog";
/// An alarm that is over a week old and came in an upload of history.
pub const BULK: &str = "hearth.bulk";
/// The value is a state, and counts only if it differs from the device's previous one.
pub const ONLY_CHANGES: &str = "hearth.only_changes";
/// The value is a running total, and the increase counts.
pub const CUMULATIVE: &str = "hearth.cumulative";
/// The value holds until the device revokes it. With [`CACHED`], an unchanged alarm may come from a bridge's cache.
pub const STATE: &str = "hearth.state";
pub const CACHED: &str = "cached";
/// The device says that it is testing itself.
pub const SELF_TEST: &str = "hearth.self_test";
/// Which of a device's sensors of one kind reports a state. The device's alarm is on while any of them is.
pub const SENSOR: &str = "hearth.sensor";
/// The unread alarm fields for which a `fault.alarm` was made, although the device reported no fault itself.
pub const FAULT: &str = "hearth.fault";
/// When the position of an alarm was fixed, in Unix microseconds. Without it, that is the alarm's own time.
pub const POSITION_TIME: &str = "position_time_us";
/// What the transport knows about the event's message: a [`Delivery`].
pub const DELIVERY: &str = "hearth.delivery";

/// The codes in [`DOUBT`]. Logs have them, so they never change; what people read is a message of its own.
pub mod doubts {
    /// The field's name follows.
    pub const INVALID_FIELD: &str = "no valid ";
    pub const UNKNOWN_FIELD: &str = "it has an unknown field";
    pub const OTHER_REGION: &str = "its sender works in another region";
    pub const DANGER: &str = "it may report a danger";
    /// It stands alone.
    pub const RETAINED: &str = "it is a retained message, which may be old";
}

crate::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Delivery: as_str {
        /// The event's id is made from an offset or a platform's message id.
        Identified "identified",
        /// The message has no id, and is not known to have been sent before.
        First "first",
        /// It may be a retry: the broker has flagged it, or it has only a counter.
        Again "again",
        Retained "retained",
    }
}

impl Delivery {
    #[inline]
    pub fn of(event: &crate::EventRef<'_>) -> Option<Self> {
        let text = event.attribute(DELIVERY)?;
        [Self::Identified, Self::First, Self::Again, Self::Retained]
            .into_iter()
            .find(|it| it.as_str() == text)
    }
}
