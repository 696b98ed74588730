//! Hands the outcome of an entry to its callers from the thread that applied it, with no task in between.

use crate::types::Types;

type Callback<T> = Box<dyn FnOnce(Option<T>) + Send>;

/// Calls back exactly once: with `None` if the core drops it, as when it ends.
pub(crate) struct Responder<T>(Option<Callback<T>>);

impl<T> Responder<T> {
    /// The callback may run inside the core, so it must not block.
    pub(crate) fn new(callback: impl FnOnce(Option<T>) + Send + 'static) -> Self {
        Self(Some(Box::new(callback)))
    }

    fn call(&mut self, outcome: Option<T>) {
        if let Some(callback) = self.0.take() {
            callback(outcome);
        }
    }
}

impl<T: Send + 'static> openraft::raft::responder::Responder<Types, T> for Responder<T> {
    fn on_complete(mut self, outcome: T) {
        self.call(Some(outcome));
    }
}

impl<T> Drop for Responder<T> {
    fn drop(&mut self) {
        self.call(None);
    }
}

#[cfg(test)]
mod tests {
    use openraft::raft::responder::Responder as _;

    use super::*;

    #[test]
    fn it_calls_back_once_whether_it_is_completed_or_dropped() {
        let (sender, outcomes) = std::sync::mpsc::channel();
        let [completed, dropped] = [sender.clone(), sender]
            .map(|sender| Responder::<u8>::new(move |outcome| sender.send(outcome).unwrap()));
        completed.on_complete(7);
        drop(dropped);
        assert_eq!(outcomes.iter().collect::<Vec<_>>(), [Some(7), None]);
    }
}
