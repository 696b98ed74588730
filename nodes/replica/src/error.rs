//! Why a member does not start, and why it cannot go on.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Raft(#[from] raft::Error),
    #[error(transparent)]
    Warehouse(#[from] warehouse::Error),
    #[error("{0}")]
    Quarantined(String),
    #[error("{0}")]
    Start(String),
}

/// After any of these the process has to end at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fatal {
    /// An entry of the log cannot be applied: whoever went on would differ from the others for ever.
    Log,
    /// The warehouse takes no more rows. A new start reads them from the log.
    Warehouse,
}

/// Ends the process with the number that the kind has.
pub type End = fn(Fatal) -> !;
