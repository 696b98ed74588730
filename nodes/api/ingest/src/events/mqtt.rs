//! A batch of MQTT, Kafka or HTTP messages into the log, again and again until it is there.

use super::alarms::{Alarms, is_denied};
use super::check_resident;
use crate::IngestApi;
use crate::feeds::take_lines;
use crate::source_texts;
use bytes::Bytes;
use config::Mqtt;
use formats::lines::{numbered, without_mark};
use formats::payload;
use formats::payload::Reader;
use futures::future::BoxFuture;
use mqtt::{Figure, Message, Sink, add};
use proto::json::event as event_json;
use registers::{DeadLetter, SourceProgress};
use replica::EventCheck;
use schema::marks::Delivery;
use schema::{Event, EventRef, Text};
use state::{Command, IngestCounts, Reply, UnreadableMessage, ingest_bytes};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tonic::{Code, Status};

/// Events in one command.
const EVENTS_PER_COMMAND: usize = 2_000;
/// Their bytes, far below what the log takes at once.
const BYTES_PER_COMMAND: usize = 1 << 20;
/// Dead letters in one command.
const LETTERS_PER_COMMAND: usize = 256;
/// Between two proposals of the same batch.
const RETRY_MIN: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_secs(1);
/// A broker delivers in order, so a hazard would wait for ever behind refused messages. They use the disk
/// reserve, too, until only so much is left for hazards that come by other ways.
const RESERVE_LEFT_BYTES: u64 = 4 * raft::DISK_FLOOR_BYTES;
/// How often it is said that a batch does not get into the log.
const SAID_AGAIN: Duration = Duration::from_secs(30);

/// Starts a task for each broker.
pub fn start(api: &Arc<IngestApi>) -> Vec<JoinHandle<()>> {
    let mut tasks = Vec::new();
    for (broker, figure) in api.brokers.iter().zip(&api.mqtt) {
        let (shared, counters) = (Arc::clone(api), Arc::clone(figure));
        let open = move |broker: &Mqtt| -> Result<Box<dyn Sink>, String> {
            shared.senders.check_may_read()?;
            Ok(Box::new(Intake {
                api: Arc::clone(&shared),
                protocol: "mqtt",
                reader: Reader::new(broker.source(), broker.read_mapping()?).into(),
                feed: broker.feed.clone(),
                figure: Arc::clone(&counters),
            }))
        };
        let replica = Arc::clone(&api.replica);
        tasks.push(mqtt::spawn(replica, broker.clone(), Arc::clone(figure), Arc::new(open)));
    }
    tasks
}

/// Where the messages of one connection go.
#[derive(Clone, Debug)]
pub(crate) struct Intake {
    pub(crate) api: Arc<IngestApi>,
    /// As dead letters name it.
    pub(crate) protocol: &'static str,
    pub(crate) reader: Arc<Reader>,
    /// The messages are rows of it.
    pub(crate) feed: Option<String>,
    pub(crate) figure: Arc<Figure>,
}

/// What has become of a batch of messages.
#[derive(Debug, Default)]
pub(crate) struct Sorted {
    pub(crate) events: Vec<Event>,
    pub(crate) letters: Vec<DeadLetter>,
    /// The dead letters that may be alarms.
    pub(crate) unreadable: Vec<UnreadableMessage>,
}

impl Intake {
    fn read(
        &self,
        message: &Message,
        alarms: &Alarms,
        check: &EventCheck,
    ) -> Result<Vec<payload::Read>, Text> {
        if message.over.is_some()
            && self.reader.mapping().is_some_and(|it| it.ignores(&message.topic))
        {
            return Ok(Vec::new());
        }
        if let Some(bytes) = message.over {
            return Err(source_texts::message_too_long(bytes));
        }
        let received_us =
            message.stored_us.filter(|us| *us < alarms.now_us + schema::event::CLOCK_AHEAD_US);
        let delivery = match message {
            Message { is_retained: true, .. } => Delivery::Retained,
            Message { is_redelivered: true, .. } => Delivery::Again,
            _ => Delivery::First,
        };
        let receipt = formats::Receipt {
            at_us: received_us.unwrap_or_else(|| next_receipt_us(alarms.now_us)),
            is_retained: message.is_retained,
            delivery: Some(delivery),
            record: message.record.as_deref(),
            register: Some(&*self.api),
        };
        let Message { topic, payload, is_retained, attributes, .. } = message;
        let message = payload::Message { topic, payload, receipt, attributes };
        let mut read = self.reader.read(message, &check.kinds)?;
        let salvaged = self.reader.salvage(message, &read);
        for (outcome, event) in read.iter_mut().zip(salvaged) {
            if outcome.is_err()
                && let Some(event) = event
                && alarms.rescue(event.clone(), 0).is_some()
            {
                *outcome = Ok(event);
            }
        }
        for event in read.iter_mut().flatten() {
            event.attributes.retain(|name, value| !is_denied(name, value));
        }
        if *is_retained {
            // A retained message with an old or invalid time is not from a wrong clock of now.
            let recent = alarms.oldest_us..=alarms.now_us + schema::event::EVENT_AHEAD_MAX_US;
            for event in read.iter_mut().flatten().filter(|it| !recent.contains(&it.event_time_us))
            {
                formats::mark_replay(&mut event.attributes);
            }
        }
        Ok(read)
    }

    /// What can be read of the messages, as events and as dead letters.
    pub(crate) fn sort(&self, batch: &[Message]) -> Sorted {
        let alarms = &Alarms::new(&self.api);
        let Sorted { mut events, mut letters, mut unreadable } = Sorted::default();
        let check = self.api.replica.machine().event_check();
        let is_mapped = self.reader.mapping().is_some();
        for message in batch {
            // A retained message comes again with every connection.
            let mut note_unreadable = |text: &[u8]| {
                if !message.is_retained {
                    alarms.note_unreadable(&mut unreadable, &self.figure.name, text);
                }
            };
            let read = match self.read(message, alarms, &check) {
                Ok(read) if read.is_empty() && !is_mapped => {
                    Err(source_texts::message_without_event())
                }
                outcome => outcome,
            };
            let read = match read {
                Ok(read) => read,
                Err(reason) => {
                    note_unreadable(&message.payload);
                    letters.push(whole_letter(self.protocol, message, reason));
                    continue;
                }
            };
            // A mapping reports a device's unreadable alarm itself, beside the message's other events.
            let is_reported = is_mapped && read.iter().any(Result::is_ok);
            for outcome in read {
                let (reason, text) = match outcome {
                    Ok(mut event) => {
                        let settled = event.settle_with(|it| check.settle(it, alarms.now_us));
                        let checked = match settled {
                            Ok(()) => check_resident(&self.api, &check, &EventRef::from(&event)),
                            Err(error) => Err(formats::event_refused(&error)),
                        };
                        let Err(reason) = checked else {
                            events.push(event);
                            continue;
                        };
                        if let Some(alarm) = alarms.rescue(event.clone(), events.len()) {
                            events.push(alarm);
                            continue;
                        }
                        (reason, text_of(event))
                    }
                    Err((reason, text)) if is_reported => {
                        letters.push(self.letter(message, &reason, &text));
                        continue;
                    }
                    Err(refused) => refused,
                };
                note_unreadable(text.as_bytes());
                letters.push(self.letter(message, &reason, &text));
            }
        }
        Sorted { events, letters, unreadable }
    }

    fn letter(&self, message: &Message, reason: &Text, text: &str) -> DeadLetter {
        DeadLetter::new(self.protocol, &message.topic, reason, text.as_bytes())
    }

    /// Until it is in the log: whoever gives up is whoever holds the connection. Only what can never
    /// be in it comes back as an error.
    async fn propose(&self, command: Vec<u8>, is_critical: bool) -> Result<Reply, raft::Error> {
        let budget = &self.api.capacity.intake;
        // The room is never closed.
        let _taken = if is_critical { None } else { budget.wait(command.len()).await.ok() };
        let command = Bytes::from(command);
        let mut pause = RETRY_MIN;
        let mut said = Instant::now();
        loop {
            let answered = if is_critical {
                self.api.replica.propose_urgent(command.clone()).await
            } else {
                match self.api.replica.propose_bytes(command.clone()).await {
                    Err(raft::Error::DiskFull { free_bytes, .. })
                        if free_bytes > RESERVE_LEFT_BYTES =>
                    {
                        Box::pin(self.api.replica.propose_urgent(command.clone())).await
                    }
                    outcome => outcome,
                }
            };
            let error = match answered {
                Ok((_, reply)) => return Ok(reply),
                Err(error @ raft::Error::TooLarge { .. }) => return Err(error),
                Err(error) => error,
            };
            add(&self.figure.retries, 1);
            if said.elapsed() > SAID_AGAIN {
                said = Instant::now();
                let broker = &self.figure.name;
                tracing::warn!(broker, %error, "messages wait: the log does not take them");
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(RETRY_MAX);
        }
    }

    async fn keep(&self, letters: Vec<DeadLetter>) {
        for part in letters.chunks(LETTERS_PER_COMMAND) {
            let masked: Vec<_> =
                part.iter().map(|it| crate::redaction::redact(&self.api.replica, it)).collect();
            let letters = masked.iter().map(DeadLetter::id).collect();
            let kept = self
                .propose(self.api.replica.encode(&Command::RecordDeadLetters(masked)), false)
                .await;
            self.figure.count(SourceProgress {
                not_understood: part.len() as u64,
                letters,
                ..SourceProgress::default()
            });
            if let Err(error) = kept {
                tracing::error!(broker = self.figure.name, %error, "dead letters are lost");
            }
        }
    }

    fn count(&self, reply: &Reply, events: &[Event]) {
        let Some(counts) = IngestCounts::of(reply) else {
            tracing::error!(?reply, "the log answered something else");
            return;
        };
        let now_us = self.api.replica.raft().now_us();
        let lag_us = events.iter().map(|it| now_us.saturating_sub(it.event_time_us)).min();
        let lag_us = lag_us.filter(|us| counts.accepted > 0 && *us < state::UNSET_CLOCK_US);
        self.figure.count(SourceProgress {
            stored: counts.accepted.into(),
            duplicates: counts.duplicates.into(),
            lag_ms: lag_us.map(|us| us.max(0) as u64 / 1_000),
            ..SourceProgress::default()
        });
        self.api.replica.metrics().ingested(&counts);
    }

    /// A node that has just started does not know the declared kinds yet.
    async fn catch_up(&self) {
        let replica = &self.api.replica;
        if !replica.machine().event_check().level.is_writable() {
            drop(replica::reading::reach_level(replica, raft::ReadLevel::Linearizable).await);
        }
    }

    pub(crate) fn count_received(&self, messages: usize) {
        let last_received_us = self.api.replica.raft().now_us();
        self.figure.count(SourceProgress {
            received: messages as u64,
            last_received_us,
            ..SourceProgress::default()
        });
    }

    pub(crate) async fn store(&self, sorted: Sorted) {
        let Sorted { events, mut letters, unreadable } = sorted;
        let alarms = Alarms::new(&self.api);
        let mut rest = &events[..];
        while !rest.is_empty() {
            let (part, behind) = rest.split_at(how_many(rest));
            rest = behind;
            let mut refs: Vec<EventRef<'_>> = part.iter().map(EventRef::from).collect();
            alarms.mark_bulk(&mut refs);
            let is_critical = self.api.replica.machine().are_critical(&refs);
            match self.propose(ingest_bytes::encode(&refs), is_critical).await {
                Ok(reply) => self.count(&reply, part),
                Err(error) => letters.extend(part.iter().map(|event| {
                    let text = text_of(event.clone());
                    DeadLetter::new(
                        self.protocol,
                        &event.source,
                        error.to_string(),
                        text.as_bytes(),
                    )
                })),
            }
        }
        if !unreadable.is_empty() {
            let is_urgent = unreadable.iter().any(|it| it.is_urgent);
            // It is far too small to be refused.
            drop(self.propose(Command::ReportUnreadable(unreadable).encode(), is_urgent).await);
        }
        self.keep(letters).await;
    }

    /// The rows of all messages go together, as each alone would wait for the disks of a quorum. What is
    /// refused goes once more by message, so that none costs another.
    async fn take_rows(&self, feed: &str, batch: &[Message]) {
        let together = |one: &Message, next: &Message| one.over.is_none() && next.over.is_none();
        let mut parts: Vec<&[Message]> = batch.chunk_by(together).rev().collect();
        while let Some(part) = parts.pop() {
            let Err(refused) = self.tell_rows(feed, part).await else { continue };
            match part {
                [message] => {
                    self.keep(vec![whole_letter(self.protocol, message, refused.message())]).await;
                }
                many => parts.extend(many.chunks(1).rev()),
            }
        }
    }

    /// Returns once the rows are in the log, or refused.
    async fn tell_rows(&self, feed: &str, messages: &[Message]) -> Result<(), Status> {
        if let Some(bytes) = messages.iter().find_map(|message| message.over) {
            let said = format!("the message has {bytes} bytes: raise message_bytes");
            return Err(Status::invalid_argument(said));
        }
        let payloads = messages.iter().map(|message| without_mark(&message.payload));
        let lines: Vec<&[u8]> = payloads.flat_map(numbered).map(|(_, line)| line).collect();
        let mut pause = RETRY_MIN;
        loop {
            match take_lines(&self.api, feed, &lines).await {
                Ok(answer) => {
                    self.figure.count(SourceProgress {
                        stored: answer.fed.applied.into(),
                        duplicates: answer.fed.duplicates.into(),
                        not_understood: answer.rejected.len() as u64,
                        ..SourceProgress::default()
                    });
                    return Ok(());
                }
                Err(status) if is_passing(&status) => {}
                Err(status) => return Err(status),
            }
            add(&self.figure.retries, 1);
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(RETRY_MAX);
        }
    }
}

/// Messages that arrive together are a microsecond apart, so that their times keep their order.
fn next_receipt_us(now_us: i64) -> i64 {
    static LAST_US: AtomicI64 = AtomicI64::new(0);
    // After the clock was put back, it is followed again.
    let next = |last_us: i64| {
        if (now_us..now_us + 1_000_000).contains(&last_us) { last_us + 1 } else { now_us }
    };
    LAST_US
        .try_update(Ordering::Relaxed, Ordering::Relaxed, |it| Some(next(it)))
        .map_or(now_us, next)
}

/// As many of the first events as one command may hold: by number and by size, at least one.
fn how_many(events: &[Event]) -> usize {
    let mut bytes = 0;
    let fits = |event: &&Event| {
        bytes += weight(event);
        bytes <= BYTES_PER_COMMAND
    };
    events.iter().take(EVENTS_PER_COMMAND).take_while(fits).count().max(1)
}

/// What an event takes in a command, at most.
fn weight(event: &Event) -> usize {
    /// Numbers, and the lengths of texts.
    const NUMBERS_BYTES: usize = 64;
    let texts = [&event.event_id, &event.device_id, &event.kind, &event.unit, &event.source];
    let attributes = event.attributes.iter().map(|(name, value)| name.len() + value.len() + 8);
    NUMBERS_BYTES
        + size_of_val(&*event.values)
        + texts.iter().map(|text| text.len()).sum::<usize>()
        + attributes.sum::<usize>()
}

/// As it can be sent again.
fn text_of(event: Event) -> String {
    event_json(&event.into()).to_string()
}

fn is_passing(status: &Status) -> bool {
    let codes = [Code::Unavailable, Code::ResourceExhausted, Code::DeadlineExceeded];
    codes.contains(&status.code())
}

fn whole_letter(protocol: &str, message: &Message, reason: impl Into<Text>) -> DeadLetter {
    let bytes = message.over.unwrap_or(message.payload.len() as u64);
    DeadLetter::cut_short(protocol, &message.topic, reason, (&message.payload, bytes))
}

impl Sink for Intake {
    /// Rows of a feed correct each other: none may be in the log before what came before it.
    fn needs_order(&self) -> bool {
        // An alarm that overtook its predecessor's revocation would look like a repeat.
        self.feed.is_some() || self.reader.mapping().is_some()
    }

    fn commit(&self, batch: Vec<Message>) -> BoxFuture<'_, Vec<Message>> {
        Box::pin(async move {
            self.count_received(batch.len());
            if let Some(feed) = &self.feed {
                self.take_rows(feed, &batch).await;
                return batch;
            }
            self.catch_up().await;
            self.store(self.sort(&batch)).await;
            batch
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_cut_by_number_and_by_size() {
        let small = Event { event_id: "1".to_owned(), ..Event::default() };
        assert_eq!(how_many(&vec![small.clone(); 5_000]), EVENTS_PER_COMMAND);
        let attributes = [("k".to_owned(), "v".repeat(4_000))].into();
        let wide = Event { attributes, ..small };
        let events = vec![wide; 2_000];
        let some = how_many(&events);
        let refs: Vec<_> = events[..some].iter().map(EventRef::from).collect();
        let bytes = ingest_bytes::encode(&refs).len();
        assert!((BYTES_PER_COMMAND / 2..=BYTES_PER_COMMAND).contains(&bytes), "{some}: {bytes}");
        let huge = Event { unit: "x".repeat(2 * BYTES_PER_COMMAND), ..Event::default() };
        assert_eq!(how_many(&[huge]), 1);
    }
}
