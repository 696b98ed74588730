//! The signals by which a command that runs on is stopped.

use tokio::signal::unix::{SignalKind, signal};

/// SIGTERM or SIGINT. They are caught from the call on, not only once it is awaited; where they cannot be caught,
/// they end the process as they do any other.
pub fn told_to_stop() -> impl Future<Output = ()> {
    let signals = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()));
    async {
        let (Ok(mut terminate), Ok(mut interrupt)) = signals else {
            return std::future::pending().await;
        };
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    }
}
