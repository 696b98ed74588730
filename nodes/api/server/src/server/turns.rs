//! Short calls run on the task of their connection.
//!
//! With a task for each call other threads are woken, take the connection's lock in turns, and have answers written to
//! the socket one by one. Here all calls that came together are answered together. Those for which a turn has no time
//! left get a task after all, so that slow models use every core.

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::task::AtomicWaker;
use futures::{FutureExt as _, StreamExt as _};
use parking_lot::Mutex;
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

/// After so long a connection runs no further call itself, and lets other tasks have the thread.
const TURN: Duration = Duration::from_millis(1);

/// Runs the calls of one connection.
#[derive(Clone, Default)]
pub(super) struct Turns(Arc<Calls>);

#[derive(Default)]
struct Calls {
    is_next_short: AtomicBool,
    /// Short ones that were handed over just now.
    new: Mutex<Vec<BoxFuture<'static, ()>>>,
    turn_ends: Mutex<Option<Instant>>,
}

/// hyper hands a call over right after it has shown the request to the service, on the connection's task.
impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Turns {
    fn execute(&self, call: F) {
        if self.0.is_next_short.swap(false, Ordering::Relaxed) {
            // A call that panics takes no other with it.
            self.0.new.lock().push(AssertUnwindSafe(call).catch_unwind().map(drop).boxed());
        } else {
            tokio::spawn(call);
        }
    }
}

impl Turns {
    pub(super) fn next_is_short(&self) {
        self.0.is_next_short.store(true, Ordering::Relaxed);
    }

    /// Runs the connection to its end, and until then the short calls that it hands over.
    pub(super) async fn drive<T>(&self, connection: impl Future<Output = T>) -> T {
        let (mut connection, mut calls) = (pin!(connection), FuturesUnordered::new());
        let bell = Arc::new(Bell::default());
        let waker = Waker::from(Arc::clone(&bell));
        poll_fn(|task| {
            bell.task.register(task.waker());
            *self.0.turn_ends.lock() = Some(Instant::now() + TURN);
            let mut context = Context::from_waker(&waker);
            loop {
                bell.listen();
                let ended = connection.as_mut().poll(&mut context);
                // Also at the end: a call has a handle of this list, and would keep it for ever.
                calls.extend(self.0.new.lock().drain(..).map(|call| self.in_turn(call)));
                if ended.is_ready() {
                    return ended;
                }
                while calls.poll_next_unpin(&mut context) == Poll::Ready(Some(())) {}
                if bell.sleep_unless_rung() {
                    return Poll::Pending;
                }
                if self.is_turn_over() {
                    task.waker().wake_by_ref();
                    return Poll::Pending;
                }
            }
        })
        .await
    }

    fn in_turn(&self, call: BoxFuture<'static, ()>) -> impl Future<Output = ()> {
        let mut call = Some(call);
        poll_fn(move |context| {
            if let Some(late) = call.take_if(|_| self.is_turn_over()) {
                tokio::spawn(late);
            }
            call.as_mut().map_or(Poll::Ready(()), |call| call.poll_unpin(context))
        })
    }

    fn is_turn_over(&self) -> bool {
        *self.0.turn_ends.lock() <= Some(Instant::now())
    }
}

const ASLEEP: u8 = 0;
const LISTENING: u8 = 1;
const RUNG: u8 = 2;

/// Wakes a task that sleeps. Every answer rings for its connection; of a task that wakes itself while it runs the
/// runtime would tell another thread.
#[derive(Default)]
struct Bell {
    state: AtomicU8,
    task: AtomicWaker,
}

impl Bell {
    fn listen(&self) {
        self.state.swap(LISTENING, Ordering::AcqRel);
    }

    fn sleep_unless_rung(&self) -> bool {
        self.state.compare_exchange(LISTENING, ASLEEP, Ordering::AcqRel, Ordering::Acquire).is_ok()
    }
}

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.state.swap(RUNG, Ordering::AcqRel) == ASLEEP {
            self.task.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::channel::oneshot;
    use hyper::rt::Executor as _;
    use tokio::task::{Id, try_id, yield_now};

    /// Hands a call over; gives the task on which it has ended.
    fn call(
        turns: &Turns,
        is_short: bool,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> BoxFuture<'static, Result<Option<Id>, oneshot::Canceled>> {
        let (done, ended) = oneshot::channel();
        if is_short {
            turns.next_is_short();
        }
        turns.execute(work.map(|()| done.send(try_id()).unwrap()));
        ended.boxed()
    }

    #[tokio::test]
    async fn a_short_call_stays_on_its_connection_and_any_other_has_a_task() {
        let (turns, here) = (Turns::default(), Ok(try_id()));
        // A busy machine may take a whole turn from the thread.
        let mut stayed = 0;
        for _ in 0..100 {
            let (short, long) = (call(&turns, true, yield_now()), call(&turns, false, async {}));
            stayed += usize::from(turns.drive(short).await == here);
            assert_ne!(long.await, here);
        }
        assert!(stayed > 50, "{stayed} of 100");
    }

    #[tokio::test]
    async fn a_call_that_waits_or_panics_holds_up_no_other() {
        let turns = Turns::default();
        let (release, released) = oneshot::channel();
        let waiting = call(&turns, true, released.map(Result::unwrap));
        let failing = call(&turns, true, async { panic!("on purpose") });
        let behind = call(&turns, true, async { release.send(()).unwrap() });
        let ended = turns.drive(async { (waiting.await, failing.await, behind.await) }).await;
        assert!(matches!(ended, (Ok(_), Err(_), Ok(_))), "{ended:?}");
    }

    #[tokio::test]
    async fn calls_for_which_a_turn_has_no_time_left_go_to_other_threads() {
        let (turns, here) = (Turns::default(), try_id());
        let slow = call(&turns, true, async { std::thread::sleep(TURN) });
        let behind = call(&turns, true, async {});
        let (_, behind) = turns.drive(async { (slow.await, behind.await) }).await;
        assert!(behind.is_ok_and(|task| task != here));
    }

    #[tokio::test]
    async fn a_connection_that_never_rests_lets_other_tasks_run() {
        let other = tokio::spawn(async {});
        let restless = poll_fn(|context| {
            context.waker().wake_by_ref();
            if other.is_finished() { Poll::Ready(()) } else { Poll::Pending }
        });
        Turns::default().drive(restless).await;
        assert!(other.is_finished());
    }
}
