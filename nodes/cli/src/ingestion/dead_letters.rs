//! `hearth events`: what could not be taken, and sending it again.

use super::corrections::{self, ChangeArgs, StoredEventArgs};
use super::events::{EVENTS_PER_REQUEST, Sent, send};
use super::feed::append;
use crate::args::Remote;
use crate::terminal::hidden::shown;
use crate::terminal::output::print_table;
use crate::terminal::output::{Failure, time_text};
use crate::terminal::paging;
use clap::Subcommand;
use client::Client;
use client::rpc;
use formats::events;
use proto::hearth::{AppendRowsResponse, DeadLetter, Event, ListDeadLettersRequest};
use std::collections::BTreeMap;

/// Letters that are listed where nobody says how many.
const LISTED: u32 = 100;
/// Asks for all letters that there are.
const ALL: u32 = 0;

#[derive(Debug, Subcommand)]
pub(crate) enum EventsCommand {
    /// Lists rejected input with the reason, newest first.
    DeadLetters {
        /// Only what arrived at this endpoint.
        #[arg(long, value_parser = ["mqtt", "kafka", "http", "grpc", "flight", "feed"])]
        door: Option<String>,
        /// The maximum number, newest first; 0 for all. By default 100 are listed, and --retry resends all
        #[arg(long)]
        limit: Option<u32>,
        /// Resends those that are now valid events or rows, as after declaring a kind. Messages that a mapping rejected
        /// must be published again.
        #[arg(long)]
        retry: bool,
    },
    /// Changes a stored event or record, and computes its features again. What is left out stays as it is.
    Correct {
        #[command(flatten)]
        event: StoredEventArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Takes a stored event or record out of tables and features. Its case, if any, stays open.
    Withdraw(StoredEventArgs),
}

/// How many letters are asked for.
const fn wanted(limit: Option<u32>, retry: bool) -> u32 {
    match limit {
        Some(limit) => limit,
        None if retry => ALL,
        None => LISTED,
    }
}

pub(crate) async fn run(command: EventsCommand, remote: &Remote) -> anyhow::Result<()> {
    let (door, limit, retry) = match command {
        EventsCommand::DeadLetters { door, limit, retry } => (door, limit, retry),
        EventsCommand::Correct { event, change } => {
            return corrections::run(event, Some(change), remote).await;
        }
        EventsCommand::Withdraw(event) => return corrections::run(event, None, remote).await,
    };
    let client = remote.client()?;
    let limit = wanted(limit, retry);
    // One page can hold all letters that are kept.
    let request =
        ListDeadLettersRequest { limit, door: door.unwrap_or_default(), behind: String::new() };
    let answer = rpc!(client, feeds_client.dead_letters(request)).await?;
    if !retry {
        print_letters(&answer.letters, remote);
    } else if answer.letters.iter().any(|letter| !letter.hidden.is_empty()) {
        let said =
            "--retry needs dead_letter.payload, which is sensitive: ask the sender to send again";
        return Err(Failure::refused(said).into());
    }
    paging::say_left_out(answer.left_out);
    if answer.discarded > 0 {
        eprintln!("{} older letters are no longer kept", answer.discarded);
    }
    if retry { Again::sort(&answer.letters).send(&client).await } else { Ok(()) }
}

/// What of the letters can be sent again, the oldest first, as they came.
#[derive(Debug, Default)]
struct Again {
    events: Vec<Event>,
    /// By their feed.
    rows: BTreeMap<String, Vec<String>>,
    /// Of these only the beginning is there, or some bytes were no text.
    cut_short: usize,
    /// Neither an event nor a row, so far as this version knows.
    unknown: usize,
}

impl Again {
    fn sort(letters: &[DeadLetter]) -> Self {
        let mut again = Self::default();
        for letter in letters.iter().rev() {
            let text = &letter.payload;
            if letter.bytes != text.len() as u64 {
                again.cut_short += 1;
            } else if letter.door == "feed" && text.starts_with('{') {
                again.rows.entry(letter.source.clone()).or_default().push(text.clone());
            } else if let Ok(event) =
                events::event(text).or_else(|_| events::cloud_event(text.as_bytes()))
            {
                again.events.push(event.into());
            } else {
                again.unknown += 1;
            }
        }
        again
    }

    /// What has to come from its sender; nothing where all can be sent from here.
    fn left(&self) -> Option<String> {
        let left = self.cut_short + self.unknown;
        (left > 0).then(|| {
            format!(
                "{left} letters cannot be sent from here ({} are not here as a whole, {} are neither events nor rows): \
                 publish them again from their source; what a mapping refused, once the mapping is repaired",
                self.cut_short, self.unknown
            )
        })
    }

    async fn send(self, client: &Client) -> anyhow::Result<()> {
        let left = self.left();
        if self.events.is_empty() && self.rows.is_empty() {
            let said = left.unwrap_or_else(|| "there are no letters".to_owned());
            return Err(Failure::refused(said).into());
        }
        for (feed, lines) in self.rows {
            send_rows(client, &feed, &lines).await?;
        }
        let mut sent = Sent::default();
        for part in self.events.chunks(EVENTS_PER_REQUEST) {
            send(client, &mut part.to_vec(), &mut sent).await?;
        }
        if !self.events.is_empty() {
            println!(
                "{} accepted, {} duplicates, {} rejected of {} letters",
                sent.accepted,
                sent.duplicates,
                sent.rejected,
                self.events.len()
            );
        }
        if let Some(left) = left {
            println!("{left}");
        }
        Ok(())
    }
}

async fn send_rows(client: &Client, feed: &str, lines: &[String]) -> anyhow::Result<()> {
    let mut sum = AppendRowsResponse::default();
    for part in lines.chunks(EVENTS_PER_REQUEST) {
        let told = append(client, feed, part.to_vec(), 0).await?;
        sum.applied += told.applied;
        sum.superseded += told.superseded;
        sum.duplicates += told.duplicates;
        sum.rejected.extend(told.rejected);
    }
    println!(
        "feed {feed}: {} applied, {} superseded, {} duplicates, {} rejected of {} letters",
        sum.applied,
        sum.superseded,
        sum.duplicates,
        sum.rejected.len(),
        lines.len()
    );
    Ok(())
}

fn print_letters(letters: &[DeadLetter], remote: &Remote) {
    print_table!(remote.format, for letter in letters.iter() => {
        last: time_text(letter.last_us), door, source, reason, times, bytes,
        payload: shown(&letter.hidden, "payload", letter.payload.replace('\n', " ")),
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn letter(door: &str, payload: &str) -> DeadLetter {
        DeadLetter {
            door: door.to_owned(),
            source: "s".to_owned(),
            payload: payload.to_owned(),
            bytes: payload.len() as u64,
            ..DeadLetter::default()
        }
    }

    #[test]
    fn all_that_there_are_are_sent_again_and_a_hundred_listed() {
        assert_eq!((wanted(None, true), wanted(None, false)), (ALL, 100));
        assert_eq!((wanted(Some(7), true), wanted(Some(7), false)), (7, 7));
    }

    #[test]
    fn what_cannot_be_sent_again_is_counted() {
        let event = r#"{"event_id":"2","device_id":"d","kind":"gas","value":5}"#;
        let mapped = r#"{"source":"s","event_id":"1","payload":{"gas":"n/a"}}"#;
        let long = DeadLetter { bytes: 5_000, ..letter("mqtt", event) };
        let first = letter("mqtt", &event.replace('2', "1"));
        let letters = [letter("mqtt", event), long, letter("mqtt", mapped), letter("feed", "{}")];
        let again = Again::sort(&[&letters[..], &[first]].concat());
        let ids: Vec<_> = again.events.iter().map(|event| event.event_id.as_str()).collect();
        assert_eq!((ids, again.rows["s"].len()), (vec!["1", "2"], 1), "the oldest first");
        let left = again.left().unwrap();
        assert!(left.starts_with("2 letters") && left.contains("mapping"), "{left}");
        assert_eq!(Again::sort(&letters[..1]).left(), None);
    }
}
