//! Runs one statement in the SQL process, and decides what its caller hears if the process ends meanwhile.
//!
//! DuckDB's threads work for all statements, so a crash or a growth names no statement. A sole suspect is guilty.
//! Several run again, one after the other, and the one that is a suspect twice is guilty.

use std::{
    io::{self, BufReader},
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::error::ArrowError;
use jobs::frames;
use metrics::process::spare_memory;

use super::super::{
    cancel::Cancel,
    query::{Outcome, Sink, Task, too_much},
    store::Address,
    wire,
};
use super::instance::{Ending, Instance};
use super::{Event, Request, Supervisor};
use crate::Error;

/// DuckDB cannot interrupt the work on one value. A statement that still runs so long after it was cancelled ends
/// the process.
const STUCK_AFTER: Duration = Duration::from_secs(5);
/// The newest suspect is the likeliest, so it does not wait for an older one that may run for minutes.
const HEAD_START: Duration = Duration::from_millis(250);
const TURN_POLL: Duration = Duration::from_millis(20);
/// Past this much of a result, a batch must leave room in the node for its copies and for those that wait.
const UNCHECKED_BYTES: u64 = 32 << 20;
const ROOM_BY_BATCH: u64 = 8;

impl Supervisor {
    pub(in crate::database) fn run(
        &self,
        address: Address,
        task: &Task,
        sink: &mut dyn Sink,
        cancel: &Cancel,
    ) -> Result<Outcome, Error> {
        let mut relay = Relay { address, task, sink, cancel, number: 0, has_begun: false };
        let ending = match relay.attempt(&self.instance()?)? {
            Attempt::Done(outcome) => return Ok(outcome),
            Attempt::Suspected(ending) if ending.suspects.len() == 1 => {
                return Err(ending.cause.blame());
            }
            Attempt::Suspected(ending) => ending,
        };
        if ending.suspects.keys().any(|other| *other > relay.number) {
            std::thread::sleep(HEAD_START);
        }
        let mut convicted = loop {
            // Rows that have left cannot be taken back.
            if relay.has_begun || cancel.is_requested() {
                return Err(ending.cause.unavailable());
            }
            if let Some(turn) = self.retrial.try_lock_for(TURN_POLL) {
                break turn;
            }
        };
        if let Some((_, cause)) = convicted.as_ref().filter(|(sql, _)| sql == task.sql()) {
            return Err(cause.blame());
        }
        match relay.attempt(&self.instance()?)? {
            Attempt::Done(outcome) => Ok(outcome),
            Attempt::Suspected(Ending { cause, .. }) => {
                *convicted = Some((task.sql().to_owned(), cause));
                Err(cause.blame())
            }
        }
    }
}

enum Attempt {
    Done(Outcome),
    Suspected(Ending),
}

struct Relay<'a> {
    address: Address,
    task: &'a Task,
    sink: &'a mut dyn Sink,
    cancel: &'a Cancel,
    /// That of its last attempt.
    number: u64,
    has_begun: bool,
}

impl Relay<'_> {
    fn attempt(&mut self, instance: &Arc<Instance>) -> Result<Attempt, Error> {
        let registration = instance.register(self.task.sql());
        let (number, cancelled, mut since) = (registration.1, Arc::clone(instance), None);
        let interrupt = move || {
            drop(cancelled.send(&Request::Cancel(number), &()));
            if since.get_or_insert_with(Instant::now).elapsed() > STUCK_AFTER {
                cancelled.give_up_on(number);
            }
        };
        let cancel = self.cancel;
        self.number = number;
        let ending = match cancel.during(interrupt, || self.forward(instance, number)) {
            Ok(outcome) => return outcome.map(Attempt::Done),
            Err(error) => instance.wait_for_ending(&error)?,
        };
        if ending.suspects.contains_key(&number) && !cancel.is_requested() {
            Ok(Attempt::Suspected(ending))
        } else {
            Err(ending.cause.unavailable())
        }
    }

    /// Reads to the statement's end also after the sink has failed, so that its place is free only when it is over.
    fn forward(&mut self, instance: &Instance, number: u64) -> io::Result<Result<Outcome, Error>> {
        let socket = instance.send(&Request::Run(self.address, number), self.task)?;
        let (mut socket, mut sent, mut total) = (BufReader::new(socket), Ok(()), 0);
        loop {
            match frames::receive(&mut socket)? {
                Event::Head(head) => {
                    self.has_begun = true;
                    sent = sent.and_then(|()| self.sink.head(head));
                }
                Event::Batch(bytes) => {
                    total += bytes;
                    if total > UNCHECKED_BYTES && bytes > spare_memory() / ROOM_BY_BATCH {
                        // The child is writing, and stops when the socket closes.
                        return Ok(Err(too_much("the node has no room for its rows")));
                    }
                    let batches = wire::read(&mut socket).map_err(as_io)?.batches;
                    sent = sent
                        .and_then(|()| batches.into_iter().try_for_each(|it| self.sink.batch(it)));
                }
                Event::End(reply) => return Ok(sent.and(instance.unpack(reply))),
            }
            if sent.is_err() {
                self.cancel.request();
            }
        }
    }
}

/// A stream that is cut off fails in several ways, so any of them may mean that the process has ended.
fn as_io(error: ArrowError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
