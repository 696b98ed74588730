//! One query: a thread that owns the connection, and the stream that it fills.
//!
//! ```text
//!  query() --place--> thread: BEGIN READ ONLY, index, prepare, step ... --batches--> Answer
//!                        ^-- watchdog: receiver gone, time or memory over => interrupt, until the thread ends
//! ```

use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll},
    time::Duration,
};

use arrow::{
    array::{Array, RecordBatch},
    compute::concat_batches,
    datatypes::{DataType, Schema, SchemaRef},
};
use duckdb::{Connection, InterruptHandle, Statement, params_from_iter};
use futures::{Stream, TryStreamExt};
use parking_lot::Mutex;
use tokio::{
    runtime::Handle,
    sync::{mpsc, oneshot},
    time::Instant,
};

use super::{
    Described, Parameter,
    city::DIALECT_KEY,
    deep::{spawn_deep, too_deep},
    describe::{column_names, describe_at},
    engine::{Prepared, Request, wait},
    guard::Checked,
    memory, offsets,
    open::one_line,
    pool::Pool,
    retention,
    scan::Scan,
    scoped::Scoped,
    shown::{renamed, shown_batch, shown_schema, with_log_index},
};
use crate::{Error, WARNING_KEY, point_in_time::of_the_list};

/// DuckDB gives 2,048 rows at a time; a message should be worth its journey.
const BATCH_ROWS: usize = 64 * 1024;
const BATCH_BYTES: usize = 8 << 20;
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

/// What to do: run a text that is still to be checked, run one that was, once for each set of parameters,
/// or only describe it. What is described without values gets guesses.
pub(super) enum Task {
    Check(String, Vec<Parameter>),
    Run(Checked, Vec<Vec<Parameter>>),
    Describe(Checked, Option<Vec<Parameter>>),
    /// Unless the engine leaves it to DuckDB.
    OnEngine(Request, Box<Self>),
    Scan(Scan),
}

/// What is known before the first row.
pub(super) struct Head {
    pub(super) schema: SchemaRef,
    pub(super) log_index: u64,
    pub(super) parameter_types: Vec<DataType>,
}

struct Run {
    head: Option<oneshot::Sender<Result<Head, Error>>>,
    batches: mpsc::Sender<RecordBatch>,
    failure: Failure,
    deadline: Instant,
    /// Why the watchdog has interrupted it.
    exceeded: Failure,
    pool: Arc<Pool>,
}

/// Starts a query and returns once its first rows are there, or its error.
pub(super) async fn query(
    pool: &Arc<Pool>,
    caller: Option<&str>,
    task: Task,
) -> Result<Answer, Error> {
    let (head, batches, failure) = start(pool, caller, task).await?;
    Ok(Answer { schema: head.schema, log_index: head.log_index, batches, failure })
}

/// A statement's columns and parameters. The values decide types that the text leaves open.
pub(super) async fn describe(pool: &Arc<Pool>, task: Task) -> Result<Described, Error> {
    let (head, ..) = start(pool, None, task).await?;
    let parameters = head.parameter_types.len();
    Ok(Described { schema: head.schema, parameters, parameter_types: head.parameter_types })
}

type Started = (Head, mpsc::Receiver<RecordBatch>, Failure);

#[macros::boxed]
async fn start(pool: &Arc<Pool>, caller: Option<&str>, task: Task) -> Result<Started, Error> {
    let place = pool.place(caller).await?;
    let query_time_max = pool.settings.query_time_max;
    let deadline = Instant::now() + query_time_max;
    let (head_sender, head) = oneshot::channel();
    let (batch_sender, batches) = mpsc::channel(BATCHES_AHEAD);
    let (interrupt_sender, interrupt) = oneshot::channel();
    let exceeded = Failure::default();
    let failure = Arc::new(Mutex::new(Some(Error::Internal("the query ended early".to_owned()))));
    let (over_sender, over) = oneshot::channel::<()>();
    let exhausted = memory::until_exhausted(Arc::clone(pool));
    let limit = async move {
        tokio::time::timeout_at(deadline, exhausted).await.unwrap_or_else(|_| late(query_time_max))
    };
    let watchdog =
        tokio::spawn(watch(interrupt, batch_sender.clone(), limit, Arc::clone(&exceeded), over));
    let pool = Arc::clone(pool);
    let mut run = Run {
        head: Some(head_sender),
        batches: batch_sender,
        failure: Arc::clone(&failure),
        deadline,
        exceeded,
        pool: Arc::clone(&pool),
    };
    // The channels tell how it ends.
    drop(spawn_deep(move || {
        let borrowed = match pool.borrow(place) {
            Ok(borrowed) => borrowed,
            Err(error) => return run.fail(error),
        };
        let outcome = borrowed.connection().and_then(|connection| {
            drop(interrupt_sender.send(connection.interrupt_handle()));
            run.work(connection, task)
        });
        match outcome {
            Ok(()) => *run.failure.lock() = None,
            Err(error) => run.fail(error),
        }
        drop(run);
        drop(over_sender);
        // The watchdog must be gone before the connection serves anybody else.
        drop(Handle::current().block_on(watchdog));
        drop(borrowed);
    })?);
    // DuckDB plans without looking up: who asked is told in time, the place is free when it is done.
    let head = tokio::time::timeout_at(deadline + INTERRUPT_AGAIN, head).await;
    let head = head
        .map_err(|_| late(query_time_max))?
        .map_err(|_| Error::Internal("the query ended without an answer".to_owned()))??;
    Ok((head, batches, failure))
}

/// Interrupts the query when nobody wants its rows any more, or when it reaches a limit.
async fn watch(
    interrupt: oneshot::Receiver<Arc<InterruptHandle>>,
    batches: mpsc::Sender<RecordBatch>,
    limit: impl Future<Output = Error>,
    exceeded: Failure,
    mut over: oneshot::Receiver<()>,
) {
    let Ok(interrupt) = interrupt.await else { return };
    tokio::select! {
        _ = &mut over => return,
        () = batches.closed() => (),
        error = limit => *exceeded.lock() = Some(error),
    }
    drop(batches);
    loop {
        interrupt.interrupt();
        if tokio::time::timeout(INTERRUPT_AGAIN, &mut over).await.is_ok() {
            return;
        }
    }
}

impl Run {
    fn work(&mut self, connection: &Connection, task: Task) -> Result<(), Error> {
        let _named = crate::redact::in_flight(match &task {
            Task::Check(sql, _) => sql,
            Task::Run(checked, _) | Task::Describe(checked, _) => checked.sql(),
            Task::OnEngine(request, _) => request.checked.sql(),
            Task::Scan(_) => "that scans a register",
        });
        let (checked, sets) = match task {
            Task::Check(sql, params) => (self.pool.verdicts.check(connection, &sql)?, vec![params]),
            Task::Run(checked, sets) => (checked, sets),
            Task::OnEngine(request, otherwise) => {
                let sent = request.prepare(connection, &self.pool).transpose();
                let Some(sent) = sent.map(|it| self.send_of_engine(&request, it?)) else {
                    return self.work(connection, *otherwise);
                };
                let scoped = request.checked.scoped().into_iter();
                return sent.map_err(|error| scoped.fold(error, |error, it| it.censor(error)));
            }
            Task::Scan(scan) => return self.send_scan(&scan),
            Task::Describe(checked, given) => {
                let head = describe_at(connection, &self.pool, &checked, given)?;
                self.tell(head);
                return Ok(());
            }
        };
        // One transaction: all sets of parameters see the same recorded state.
        let Some(scoped) = checked.scoped() else {
            let log_index = begin(connection, &self.pool.recorded)?;
            return self.send_all(connection, &checked, &sets, log_index);
        };
        let (log_index, _cached) = scoped.begin(connection, &self.pool, Some(&sets))?;
        self.send_all(connection, &checked, &sets, log_index).map_err(|error| scoped.censor(error))
    }

    fn tell(&mut self, head: Head) {
        if let Some(sender) = self.head.take() {
            drop(sender.send(Ok(head)));
        }
    }

    fn send_all(
        &mut self,
        connection: &Connection,
        checked: &Checked,
        sets: &[Vec<Parameter>],
        log_index: u64,
    ) -> Result<(), Error> {
        let mut statement = connection
            .prepare(checked.runs())
            .map_err(|error| self.refused(connection, checked, &error))?;
        let rewritten = offsets::rewritten(connection, checked.runs(), sets)?;
        let mut names = Vec::new();
        if let (Some(sql), Some(params)) = (&rewritten, sets.first()) {
            statement = connection.prepare(sql).map_err(|error| classify(&error))?;
            // A column without an alias is named after its expression as the caller wrote it.
            names = column_names(connection, checked, params)?;
        }
        let mut first: Option<SchemaRef> = None;
        let mut ready = Vec::new();
        let (mut rows, mut bytes, mut sent_bytes) = (0, 0, 0_u64);
        for params in sets {
            let own = execute(&mut statement, params, checked.runs())?;
            let schema = first.get_or_insert_with(|| {
                let mut schema = with_log_index(&renamed(own, &names), log_index);
                Arc::make_mut(&mut schema).metadata.extend(self.warnings(checked));
                schema
            });
            let schema = Arc::clone(schema);
            self.tell(Head { schema: Arc::clone(&schema), log_index, parameter_types: Vec::new() });
            let stopped = |error| self.stopped(connection, checked, params, &error);
            while let Some(chunk) = statement.step().map_err(stopped)? {
                let batch = shown_batch(&schema, chunk.columns(), chunk.len())?;
                rows += batch.num_rows();
                bytes += batch.get_array_memory_size();
                ready.push(batch);
                if rows >= BATCH_ROWS || bytes >= BATCH_BYTES {
                    sent_bytes += bytes as u64;
                    self.check_size(sent_bytes)?;
                    self.send(concat_batches(&schema, &ready)?)?;
                    ready.clear();
                    (rows, bytes) = (0, 0);
                }
            }
        }
        match ready.first().map(RecordBatch::schema) {
            Some(schema) => self.send(concat_batches(&schema, &ready)?),
            None => Ok(()),
        }
    }

    fn send_of_engine(&mut self, request: &Request, prepared: Prepared) -> Result<(), Error> {
        let Prepared { dialect, log_index, jobs } = prepared;
        let time = (self.deadline, self.pool.settings.query_time_max);
        let (mut first, mut bytes): (Option<SchemaRef>, u64) = (None, 0);
        for job in jobs {
            let (own, mut rows) = wait(job, &self.batches, time)?;
            let schema = Arc::clone(first.get_or_insert_with(|| {
                let mut schema = with_log_index(&own, log_index);
                let metadata = &mut Arc::make_mut(&mut schema).metadata;
                if request.wants_rows {
                    metadata.extend(self.warnings(&request.checked));
                    metadata.insert(DIALECT_KEY.to_owned(), dialect.to_owned());
                }
                schema
            }));
            let parameter_types = vec![DataType::Utf8; request.sets.first().map_or(0, Vec::len)];
            self.tell(Head { schema: Arc::clone(&schema), log_index, parameter_types });
            while let Some(batch) = wait(rows.try_next(), &self.batches, time)? {
                self.count(&batch, &mut bytes)?;
                self.send(shown_batch(&schema, batch.columns(), batch.num_rows())?)?;
            }
        }
        Ok(())
    }

    fn send_scan(&mut self, scan: &Scan) -> Result<(), Error> {
        let (schema, mut bytes) = (Arc::clone(&scan.schema), 0);
        self.tell(Head { schema, log_index: scan.log_index, parameter_types: Vec::new() });
        scan.batches().try_for_each(|batch| {
            let batch = batch?;
            self.count(&batch, &mut bytes).and_then(|()| self.send(batch))
        })
    }

    /// Adds a batch to the size of the result.
    fn count(&self, batch: &RecordBatch, bytes: &mut u64) -> Result<(), Error> {
        let sizes = batch.columns().iter().map(|it| it.to_data().get_slice_memory_size());
        *bytes += sizes.sum::<Result<usize, _>>()? as u64;
        self.check_size(*bytes)
    }

    fn check_size(&self, bytes: u64) -> Result<(), Error> {
        let most = self.pool.settings.result_bytes_max;
        if bytes > most {
            return Err(Error::TooMuch(format!("a result may have {most} bytes; narrow it down")));
        }
        Ok(())
    }

    /// The metadata that says why a result may be incomplete, and the units of its amounts.
    fn warnings(&self, checked: &Checked) -> BTreeMap<String, String> {
        let is_past = checked.scoped().is_some_and(Scoped::is_past);
        let texts =
            checked.scoped().into_iter().flat_map(Scoped::feature_texts).chain([checked.sql()]);
        let expired = retention::warnings(&self.pool.cutoffs(), texts, is_past).into_iter();
        let expired = expired.map(|(_, [text, _])| (WARNING_KEY, text));
        let (mut all, more) = (BTreeMap::new(), expired.chain(crate::units::of(checked.runs())));
        for (key, text) in checked.scoped().into_iter().flat_map(Scoped::warnings).chain(more) {
            let texts: Vec<String> = all.remove(key).into_iter().chain([text]).collect();
            all.insert(key.to_owned(), texts.join("; "));
        }
        all
    }

    /// Why a statement cannot be planned. Copies have the columns that it reads; those that may have been meant
    /// are named where all are there.
    fn refused(&self, connection: &Connection, checked: &Checked, error: &duckdb::Error) -> Error {
        let again = checked.scoped().map(|scoped| {
            scoped.begin(connection, &self.pool, None)?;
            let planned = connection.prepare(checked.runs());
            planned.map(drop).map_err(|error| classify(&error))
        });
        again.and_then(Result::err).unwrap_or_else(|| classify(error))
    }

    /// Why the rows of a statement stopped. A thread of DuckDB that fails ends the others by an interrupt, and a stream
    /// may name that in place of the error. So after an interrupt that is not the watchdog's the statement runs again,
    /// within the same time, as EXPLAIN ANALYZE: that keeps no rows, and has failed before a stream begins.
    fn stopped(
        &self,
        connection: &Connection,
        checked: &Checked,
        params: &[Parameter],
        error: &duckdb::Error,
    ) -> Error {
        let error = classify(error);
        let is_watchdog = self.batches.is_closed() || self.exceeded.lock().is_some();
        if is_watchdog || !matches!(error, Error::Cancelled) {
            return error;
        }
        let again = || {
            // The failure has ended the transaction, and the copies with it.
            let _cached = if let Some(scoped) = checked.scoped() {
                scoped.begin(connection, &self.pool, Some(&[params.to_vec()]))?
            } else {
                drop(connection.execute_batch("ROLLBACK"));
                (begin(connection, &self.pool.recorded)?, Vec::new())
            };
            let sql = format!("EXPLAIN ANALYZE {}", checked.runs());
            execute(&mut connection.prepare(&sql).map_err(|error| classify(&error))?, params, &sql)
        };
        again().err().unwrap_or_else(|| {
            Error::Unavailable(
                "the query failed midway, but not when tried again: ask again".into(),
            )
        })
    }

    /// Waits for the reader, but not beyond the query's time.
    fn send(&self, batch: RecordBatch) -> Result<(), Error> {
        let sent = Handle::current()
            .block_on(tokio::time::timeout_at(self.deadline, self.batches.send(batch)));
        match sent {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Error::Cancelled),
            Err(_) => Err(self.late()),
        }
    }

    fn late(&self) -> Error {
        late(self.pool.settings.query_time_max)
    }

    fn fail(&mut self, error: Error) {
        let error = self.exceeded.lock().take().unwrap_or(error);
        match self.head.take() {
            Some(head) => drop(head.send(Err(error))),
            None => *self.failure.lock() = Some(error),
        }
    }
}

fn late(query_time_max: Duration) -> Error {
    let seconds = query_time_max.as_secs_f64();
    Error::Late(format!("a query may take {seconds} s; narrow it down"))
}

/// Begins the read-only transaction and says which index it sees: that of the last recording in it, or
/// a later one that was passed over before it began.
pub(super) fn begin(connection: &Connection, recorded: &AtomicU64) -> Result<u64, Error> {
    // Before the transaction: what is recorded after this may or may not be in it.
    let passed = recorded.load(Ordering::Acquire);
    connection.execute_batch("BEGIN TRANSACTION READ ONLY").map_err(|error| classify(&error))?;
    connection
        .query_row("SELECT recorded_index FROM internal.meta", [], |row| row.get(0))
        .map(|written: u64| written.max(passed))
        .map_err(|error| classify(&error))
}

/// Starts a prepared statement; gives the columns that clients see.
pub(super) fn execute(
    statement: &mut Statement<'_>,
    params: &[Parameter],
    sql: &str,
) -> Result<Schema, Error> {
    let values = params.iter().map(Parameter::bound).collect::<Result<Vec<_>, _>>()?;
    let (given, wanted) = (values.len(), statement.parameter_count());
    if given != wanted {
        return Err(Error::Query(format!(
            "the statement has {wanted} parameters, {given} were given"
        )));
    }
    drop(statement.stream_arrow(params_from_iter(values)).map_err(|error| classify(&error))?);
    Ok(shown_schema(statement, sql))
}

/// DuckDB's errors by what the caller can do about them.
pub(super) fn classify(error: &duckdb::Error) -> Error {
    let text = one_line(error);
    let starts = |prefix: &str| text.starts_with(prefix);
    if starts("INTERRUPT") {
        Error::Cancelled
    } else if let Some(why) = text.strip_prefix("Invalid Input Error: predict: ") {
        Error::Query(format!("predict: {why}"))
    } else if let Some(error) =
        text.strip_prefix("Invalid Input Error: ").and_then(crate::FileError::from_message)
    {
        Error::Lake(error)
    } else if starts("Out of Memory") {
        let (reason, _advice) = text.split_once(" Possible solutions").unwrap_or((&text, ""));
        memory::too_much(reason)
    } else if text.contains("std::bad_alloc") {
        memory::too_much("the system refused it")
    } else if super::lake::is_missing_file(&text) {
        Error::Unavailable(format!("a file of the lake went during the query; ask again: {text}"))
    } else if starts("IO Error")
        || starts("FATAL")
        || starts("INTERNAL")
        || starts("TransactionContext")
    {
        Error::Internal(text)
    } else {
        too_deep(&text).unwrap_or_else(|| Error::Query(of_the_list(&text)))
    }
}
