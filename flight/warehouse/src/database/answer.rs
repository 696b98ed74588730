//! One statement as the node sees it: a thread that waits for its rows, and the stream that it fills.
//!
//! ```text
//!  start() --place--> thread: the database, here or in the SQL process --batches--> Answer
//!                        ^-- watchdog: receiver gone, time or disk over, or a request => cancel, until the thread ends
//! ```

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use arrow::{
    array::{Array, RecordBatch},
    datatypes::SchemaRef,
};
use futures::{Stream, TryStreamExt};
use parking_lot::Mutex;
use tokio::{
    runtime::Handle,
    sync::{mpsc, oneshot},
    time::Instant,
};

use super::{
    cancel::Cancel,
    deep::spawn_deep,
    live_lists,
    query::{Head, Outcome, Sink, Task},
    running::{Registration, listed},
    scan::Scan,
    spill,
    store::Store,
};
use crate::Error;

/// Batches between the thread and the one who reads them.
const BATCHES_AHEAD: usize = 3;
/// An interrupt that comes before the query has begun is lost, so it is repeated.
const INTERRUPT_AGAIN: Duration = Duration::from_millis(20);

/// The rows of a query, as they come.
#[derive(Debug)]
pub struct Answer {
    /// All fields nullable; the metadata says which index the query saw.
    pub schema: SchemaRef,
    /// The recorded index that the query saw.
    pub log_index: u64,
    batches: mpsc::Receiver<RecordBatch>,
    failure: Failure,
}

/// How the query ended, for the one who reads: an end without an error is a whole answer. Beside the
/// batches, so that an error finds room even where nobody reads.
type Failure = Arc<Mutex<Option<Error>>>;

impl Answer {
    /// All batches at once.
    pub async fn collect(self) -> Result<Vec<RecordBatch>, Error> {
        self.try_collect().await
    }
}

impl Stream for Answer {
    type Item = Result<RecordBatch, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.batches
            .poll_recv(cx)
            .map(|next| next.map(Ok).or_else(|| self.failure.lock().take().map(Err)))
    }
}

type Work = Box<dyn FnOnce(&mut dyn Sink, &Cancel) -> Result<Outcome, Error> + Send>;
type Started = (Outcome, mpsc::Receiver<RecordBatch>, Failure);

/// Starts a query and returns once its first rows are there, or its error.
pub(super) async fn query(
    store: &Arc<Store>,
    caller: Option<&str>,
    task: Task,
) -> Result<Answer, Error> {
    rows(start(store, caller, listed(task.sql()), work_of(store, task)).await?)
}

/// The same for rows from the node's memory.
pub(super) async fn scan(
    store: &Arc<Store>,
    caller: Option<&str>,
    scan: Scan,
) -> Result<Answer, Error> {
    let sql = format!("FROM {}", scan.table.name);
    rows(start(store, caller, sql, Box::new(move |sink, _| scan.send(sink))).await?)
}

/// Runs a task that gives no rows.
pub(super) async fn ask(store: &Arc<Store>, task: Task) -> Result<Outcome, Error> {
    Ok(start(store, None, listed(task.sql()), work_of(store, task)).await?.0)
}

pub(super) fn unanswered() -> Error {
    Error::Internal("the query ended without an answer".to_owned())
}

fn work_of(store: &Arc<Store>, task: Task) -> Work {
    let (store, lists) = (Arc::clone(store), live_lists::read_by(task.sql()));
    Box::new(move |sink, cancel| {
        let _held = lists;
        store.run(task, sink, cancel)
    })
}

fn rows((outcome, batches, failure): Started) -> Result<Answer, Error> {
    let Outcome::Head(Head { schema, log_index, .. }) = outcome else { return Err(unanswered()) };
    Ok(Answer { schema, log_index, batches, failure })
}

#[macros::boxed]
async fn start(
    store: &Arc<Store>,
    caller: Option<&str>,
    sql: String,
    work: Work,
) -> Result<Started, Error> {
    let place = store.queue.place(caller).await?;
    let time_max = store.settings.query_time_max;
    let deadline = Instant::now() + time_max;
    let (first_sender, first) = oneshot::channel();
    let (batch_sender, batches) = mpsc::channel(BATCHES_AHEAD);
    let (over_sender, over) = oneshot::channel::<()>();
    let (cancel, exceeded) = (Arc::new(Cancel::default()), Failure::default());
    let registration = Registration::new(store, caller, sql, &cancel);
    let failure = Arc::new(Mutex::new(Some(Error::Internal("the query ended early".to_owned()))));
    let full = spill::until_full(store.file.clone(), store.settings.disk_reserve_bytes);
    let limit = async move {
        tokio::time::timeout_at(deadline, full).await.unwrap_or_else(|_| late(time_max))
    };
    tokio::spawn(watch(
        Arc::clone(&cancel),
        batch_sender.clone(),
        limit,
        Arc::clone(&exceeded),
        over,
    ));
    let mut output = Output {
        first: Some(first_sender),
        batches: batch_sender,
        cancel: Arc::clone(&cancel),
        deadline,
        time_max,
        bytes: 0,
        bytes_max: store.settings.result_bytes_max,
    };
    let ending = Arc::clone(&failure);
    // The channels tell how it ends.
    drop(spawn_deep(move || {
        let outcome = work(&mut output, &cancel);
        let outcome = outcome.map_err(|error| exceeded.lock().take().unwrap_or(error));
        drop((registration, place, over_sender));
        match output.first.take() {
            Some(first) => drop(first.send(outcome)),
            None => *ending.lock() = outcome.err(),
        }
    })?);
    // DuckDB plans without looking up: who asked is told in time, the place is free when it is done.
    let first = tokio::time::timeout_at(deadline + INTERRUPT_AGAIN, first).await;
    let first = first.map_err(|_| late(time_max))?.map_err(|_| unanswered())??;
    Ok((first, batches, failure))
}

/// Cancels the query when nobody wants its rows any more, when it reaches a limit, or on request.
async fn watch(
    cancel: Arc<Cancel>,
    batches: mpsc::Sender<RecordBatch>,
    limit: impl Future<Output = Error>,
    exceeded: Failure,
    mut over: oneshot::Receiver<()>,
) {
    tokio::select! {
        biased;
        _ = &mut over => return,
        () = batches.closed() => (),
        () = cancel.requested() => (),
        error = limit => *exceeded.lock() = Some(error),
    }
    drop(batches);
    loop {
        cancel.request();
        if tokio::time::timeout(INTERRUPT_AGAIN, &mut over).await.is_ok() {
            return;
        }
    }
}

/// The sending ends of an [`Answer`].
struct Output {
    first: Option<oneshot::Sender<Result<Outcome, Error>>>,
    batches: mpsc::Sender<RecordBatch>,
    cancel: Arc<Cancel>,
    deadline: Instant,
    time_max: Duration,
    bytes: u64,
    bytes_max: u64,
}

impl Sink for Output {
    fn head(&mut self, head: Head) -> Result<(), Error> {
        if let Some(first) = self.first.take() {
            drop(first.send(Ok(Outcome::Head(head))));
        }
        Ok(())
    }

    /// Waits for the reader, but not beyond the query's time.
    fn batch(&mut self, batch: RecordBatch) -> Result<(), Error> {
        let sizes = batch.columns().iter().map(|it| it.to_data().get_slice_memory_size());
        self.bytes += sizes.sum::<Result<usize, _>>()? as u64;
        if self.bytes > self.bytes_max {
            let most = self.bytes_max;
            return Err(Error::TooMuch(format!("a result may have {most} bytes; narrow it down")));
        }
        let sent = tokio::time::timeout_at(self.deadline, async {
            tokio::select! {
                biased;
                () = self.cancel.requested() => Err(Error::Cancelled),
                sent = self.batches.send(batch) => sent.map_err(|_| Error::Cancelled),
            }
        });
        Handle::current().block_on(sent).map_err(|_| late(self.time_max))?
    }
}

fn late(query_time_max: Duration) -> Error {
    let seconds = query_time_max.as_secs_f64();
    Error::Late(format!("a query may take {seconds} s; narrow it down"))
}
