//! How a running statement is told to stop.

use parking_lot::Mutex;
use tokio::sync::SetOnce;

#[derive(Default)]
pub(super) struct Cancel {
    requested: SetOnce<()>,
    interrupt: Mutex<Option<Box<dyn FnMut() + Send>>>,
}

impl Cancel {
    /// DuckDB forgets an interrupt when its next step begins, so call this until the statement has ended.
    pub(super) fn request(&self) {
        self.requested.set(()).unwrap_or_default();
        if let Some(interrupt) = &mut *self.interrupt.lock() {
            interrupt();
        }
    }

    pub(super) fn is_requested(&self) -> bool {
        self.requested.initialized()
    }

    pub(super) async fn requested(&self) {
        self.requested.wait().await;
    }

    /// Each request during `work` calls `interrupt`, and no later one does.
    pub(super) fn during<T>(
        &self,
        interrupt: impl FnMut() + Send + 'static,
        work: impl FnOnce() -> T,
    ) -> T {
        *self.interrupt.lock() = Some(Box::new(interrupt));
        let outcome = work();
        *self.interrupt.lock() = None;
        outcome
    }
}
