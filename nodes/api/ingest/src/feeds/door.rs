//! Lines of a feed into the log: checked one by one, made durable together.

use super::references::unknown_keys;
use super::repeats::refuse_others;
use crate::IngestApi;
use crate::imports::load_coverage::{self, Load};
use access::Area;
use authorization::caller::{anybody, current, within};
use authorization::reading::catch_up;
use authorization::write_scope::rows::{check_feed, check_feed_row, sees_row};
use formats::lines::NOT_UTF8;
use formats::{FeedLines, FeedReading, KeyChecks, check_keys};
use proto::hearth::Rejection;
use registers::feeds::FeedSpec;
use registers::imports::{Operation, Outcome, Step};
use registers::{DeadLetter, Fed, ToldRow};
use schema::Text;
use schema::table::{Cell, Table};
use state::{Command, Reply};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::{Code, Status};

/// Rows, letters, and bytes of both in one command.
const ROWS_PER_COMMAND: usize = 2_000;
const LETTERS_PER_COMMAND: usize = 256;
const BYTES_PER_COMMAND: usize = 1 << 20;
/// Refused lines of one request that become dead letters; the sender is told of all of them.
const LETTERS_PER_REQUEST: usize = 64;
/// How long rows of a broker wait at once for their feed to be declared.
const DECLARED_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// What became of the lines of one request.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answer {
    /// The load that the rows belong to, or 0.
    import: u64,
    pub(crate) log_index: u64,
    pub(crate) fed: Fed,
    pub(crate) rejected: Vec<Rejection>,
    /// Repeated keys and unknown references among the rows that were taken.
    pub(crate) warnings: Vec<String>,
}

/// Takes lines of a sender who is told what was refused.
pub(crate) async fn answer_lines(
    api: &IngestApi,
    feed: &str,
    lines: &[&[u8]],
) -> Result<Answer, Status> {
    answer_load(api, feed, lines, 0).await
}

/// The same for lines that can be undone with an import, unless that is 0.
pub(super) async fn answer_load(
    api: &IngestApi,
    feed: &str,
    lines: &[&[u8]],
    import: u64,
) -> Result<Answer, Status> {
    let started_us = crate::imports::load::check(api, import, feed).await?;
    let most = api.limits.events_per_request;
    if lines.len() > most {
        let said = format!("a request may hold {most} rows, this one has {}", lines.len());
        return Err(Status::invalid_argument(format!("{said}: send it in parts")));
    }
    let declared = declared(api, feed).await?;
    check_feed(&current(), &declared.0)?;
    let (table, rows) = read_lines(api, &declared, lines).await?;
    let coverage = started_us.map(|started_us| {
        let rejected = lines.iter().zip(&rows).filter(|it| it.1.is_err()).map(|it| *it.0);
        let load = Load { id: import, feed, started_us };
        load_coverage::of_request(api, (load, table), &rows, &salvage(api, &declared, rejected)?)
    });
    let answer =
        commit_lines(api, (feed, table), (lines, rows), LETTERS_PER_REQUEST, import).await?;
    for operation in coverage.transpose()?.into_iter().flatten() {
        api.commit(&Command::StepImport(Box::new(Step::Write { id: import, operation }))).await?;
    }
    Ok(answer)
}

/// The rows that lines would give, and the number of those that would be rejected. `reading` replaces the feed's own
/// unless it is empty.
pub(crate) async fn preview_lines(
    api: &IngestApi,
    [feed, reading]: [&str; 2],
    lines: &[&[u8]],
) -> Result<(Vec<ToldRow>, u64), Status> {
    let (spec, own) = declared(api, feed).await?;
    check_feed(&current(), &spec)?;
    let site = super::site::current_site(api);
    let checked = formats::site::feed_table(&site, &spec)
        .and_then(|table| FeedReading::parse(reading)?.check(table));
    checked.map_err(Status::invalid_argument)?;
    let declared = (spec, if reading.is_empty() { own } else { reading.into() });
    let mut rows = Vec::with_capacity(lines.len());
    for part in lines.chunks(ROWS_PER_COMMAND) {
        rows.extend(read_lines(api, &declared, part).await?.1.into_iter().flatten());
        tokio::task::yield_now().await;
    }
    let rejected = (lines.len() - rows.len()) as u64;
    Ok((rows, rejected))
}

/// Takes lines that came through a broker: nobody can be told, so every refused one becomes a letter,
/// and rows of a feed that is not declared yet are not acknowledged but come again.
pub(crate) async fn take_lines(
    api: &IngestApi,
    feed: &str,
    lines: &[&[u8]],
) -> Result<Answer, Status> {
    let begun = Instant::now();
    let declared = loop {
        match declared(api, feed).await {
            Err(status) if status.code() == Code::NotFound => {
                if begun.elapsed() > DECLARED_WITHIN {
                    tracing::warn!(feed, "rows wait at the broker: {}", status.message());
                    return Err(Status::unavailable(status.message()));
                }
            }
            outcome => break outcome?,
        }
        tokio::time::sleep(LOOK_EVERY).await;
    };
    // The broker and its feed are named in the configuration, so the node itself is the sender.
    let taken = async {
        let (table, rows) = read_lines(api, &declared, lines).await?;
        commit_lines(api, (feed, table), (lines, rows), lines.len(), 0).await
    };
    let answer = within(anybody(), taken).await?;
    for warning in &answer.warnings {
        // The keys, which follow, may be personal and stay out of the log.
        tracing::warn!(feed, "{}", warning.split([':', '(']).next().unwrap_or_default());
    }
    Ok(answer)
}

/// A feed's declaration, and what it says of other people's tables.
type Declared = (Arc<FeedSpec>, Arc<str>);

fn parser(api: &IngestApi, (spec, reading): &Declared) -> Result<FeedLines, Status> {
    let zone = api.replica.machine().read().input_zone();
    let clock = (api.replica.raft().now_us(), zone);
    FeedLines::new(&super::site::current_site(api), Arc::clone(spec), reading, clock)
        .map_err(Status::failed_precondition)
}

/// Of rejected lines within the caller's regions, the cells that say which month, street and policy they are about.
fn salvage<'a>(
    api: &IngestApi,
    declared: &Declared,
    lines: impl Iterator<Item = &'a [u8]>,
) -> Result<Vec<ToldRow>, Status> {
    let (mut feed, caller) = (parser(api, declared)?, current());
    let dates = resolution::period_columns(feed.table().name);
    let columns = &[dates, &["resident_key", "payer_key", "policy_id", "state"]].concat();
    let rows = lines.filter(|_| !dates.is_empty());
    let rows = rows.filter_map(|line| feed.read_only(std::str::from_utf8(line).ok()?, columns));
    let is_inside = |row: &ToldRow| {
        check_feed_row(&api.replica.machine().read(), &caller, &declared.0, row).is_ok()
    };
    Ok(rows.filter(|row| caller.area == Area::Whole || is_inside(row)).collect())
}

/// Each line as a row of the feed's table, or the reason to reject it.
async fn read_lines(
    api: &IngestApi,
    declared: &Declared,
    lines: &[&[u8]],
) -> Result<(&'static Table, Vec<Result<ToldRow, Text>>), Status> {
    let (spec, mut feed) = (&declared.0, parser(api, declared)?);
    let table = feed.table();
    let standing = |key: &[Cell]| standing_since(api, table, key);
    let read = |line: &&[u8]| {
        let text = std::str::from_utf8(line).map_err(|_| Text::from(NOT_UTF8));
        text.and_then(|line| feed.read(line, &standing))
    };
    let mut rows: Vec<Result<ToldRow, Text>> = lines.iter().map(read).collect();
    reject_outside(api, spec, &mut rows);
    refuse_others(api, (spec.feed.as_str(), table), &mut rows).await?;
    Ok((table, rows))
}

/// Proposes the good rows. At most `letters` of the other lines become dead letters.
async fn commit_lines(
    api: &IngestApi,
    (feed, table): (&str, &'static Table),
    (lines, rows): (&[&[u8]], Vec<Result<ToldRow, Text>>),
    letters: usize,
    import: u64,
) -> Result<Answer, Status> {
    let mut batch = Batch::default();
    let mut answer = Answer { import, ..Answer::default() };
    let mut checks = KeyChecks::new(table, "position");
    for (position, (line, told)) in lines.iter().zip(rows).enumerate() {
        match told {
            Ok(told) => {
                check_keys(&mut checks, position as u64, &told);
                batch.bytes += told.row.row.len() + size_of::<ToldRow>();
                batch.rows.push(told);
            }
            Err(reason) => {
                batch.refused += 1;
                if answer.rejected.len() < letters {
                    let letter = DeadLetter::new("feed", feed, &reason, line);
                    let letter = crate::redaction::redact(&api.replica, &letter);
                    batch.bytes += letter.payload.len() + letter.reason.len();
                    batch.letters.push(letter);
                }
                answer
                    .rejected
                    .push(Rejection { position: position as u32, reason: reason.to_string() });
            }
        }
        if batch.is_full() {
            batch.commit(api, feed, &mut answer).await?;
        }
    }
    batch.commit(api, feed, &mut answer).await?;
    for reference in checks.unresolved() {
        let unknown = unknown_keys(api, reference.target, reference.pending());
        reference.resolve(unknown);
    }
    answer.warnings = checks.warnings();
    Ok(answer)
}

/// Rejects the rows outside the caller's regions one by one, so that the others are taken.
fn reject_outside(api: &IngestApi, spec: &FeedSpec, rows: &mut [Result<ToldRow, Text>]) {
    let caller = current();
    if caller.area == Area::Whole {
        return;
    }
    for row in rows {
        let Ok(sent) = row else { continue };
        let checked = check_feed_row(&api.replica.machine().read(), &caller, spec, sent);
        if let Err(reason) = checked {
            api.audit.add_refusal(&caller, &format!("rows of feed {}", spec.feed));
            *row = Err(reason.into());
        }
    }
}

/// A declaration that this node has not heard of yet may be in the log already.
async fn declared(api: &IngestApi, feed: &str) -> Result<Declared, Status> {
    let here = |api: &IngestApi| {
        let state = api.replica.machine().read();
        let known = state.registers().feeds.get(feed);
        known.map(|known| (Arc::clone(&known.spec), Arc::clone(&known.reading)))
    };
    if let Some(declared) = here(api) {
        return Ok(declared);
    }
    catch_up(&api.replica).await?;
    here(api).ok_or_else(|| {
        let name: String = feed.chars().take(64).collect();
        Status::not_found(format!("no feed {name:?}: declare it with `hearth feed push FILE`"))
    })
}

#[derive(Default)]
struct Batch {
    rows: Vec<ToldRow>,
    bytes: usize,
    refused: u32,
    letters: Vec<DeadLetter>,
}

impl Batch {
    fn is_full(&self) -> bool {
        self.rows.len() >= ROWS_PER_COMMAND
            || self.letters.len() >= LETTERS_PER_COMMAND
            || self.bytes >= BYTES_PER_COMMAND
    }

    async fn commit(
        &mut self,
        api: &IngestApi,
        feed: &str,
        answer: &mut Answer,
    ) -> Result<(), Status> {
        if self.rows.is_empty() && self.refused == 0 {
            return Ok(());
        }
        let Self { rows, bytes, refused: rejected, letters } = std::mem::take(self);
        let taken = api.capacity.intake.take_in_turn(bytes).await;
        let _taken = taken.map_err(|full| Status::resource_exhausted(full.to_string()))?;
        let (id, feed) = (answer.import, feed.to_owned());
        let command = if id == 0 {
            Command::TellRows { feed, rows, rejected, letters }
        } else {
            let operation = Operation::Rows { feed, rows, rejected, letters };
            Command::StepImport(Box::new(Step::Write { id, operation }))
        };
        answer.add(api, &command).await
    }
}

impl Answer {
    async fn add(&mut self, api: &IngestApi, command: &Command) -> Result<(), Status> {
        let (index, reply) = api.commit(command).await?;
        match reply {
            Reply::Fed(fed) | Reply::Import(Outcome::Fed(fed)) => {
                self.log_index = index;
                self.fed.applied += fed.applied;
                self.fed.superseded += fed.superseded;
                self.fed.duplicates += fed.duplicates;
                self.fed.late += fed.late;
                self.fed.rejected += fed.rejected;
                self.fed.withdrawn += fed.withdrawn;
                Ok(())
            }
            _ => Err(Status::internal("the log answered something else than rows taken in")),
        }
    }
}

/// Since when the record holds that has the key of a row; the other cells do not count.
fn standing_since(api: &IngestApi, table: &'static Table, row: &[Cell]) -> Option<i64> {
    let key = table.key_of(row).ok()?;
    let state = api.replica.machine().read();
    let stands = state.rows().get(table.name, &key);
    let stands = stands.filter(|row| sees_row(state.rows(), &current(), table, row))?;
    match stands.get(table.position("as_of")?) {
        Some(Cell::Time(since_us)) => Some(*since_us),
        // Loaded over Flight without a time.
        _ => Some(i64::MIN),
    }
}
