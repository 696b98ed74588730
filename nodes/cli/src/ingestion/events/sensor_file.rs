//! The file of a replay: looked through before anything of it is sent, then read as events.

use super::super::event_file::{Events, own_events};
use super::{ReplayArgs, read_mapping};
use crate::terminal::output::Failure;
use crate::terminal::progress::Progress;
use formats::{LineError, Mapping, Reader, Seen, open_text, usual_name};
use schema::event::Event;
use std::io::BufRead as _;

/// A file that is read as events, each with its line.
pub(super) enum SensorFile {
    /// Events of hearth's own.
    Own(Events),
    Mapped(Box<Reader>),
}

impl SensorFile {
    /// Opens the file; says how many lines it has, where that can be known. One that speaks against its
    /// mapping is refused, and nothing of it is taken.
    pub(super) fn open(
        args: &ReplayArgs,
        zone: &schema::Zone,
    ) -> anyhow::Result<(Self, Option<u64>)> {
        let Some(mapping) = &args.mapping else {
            let events = own_events(&args.file, args.encoding, zone)?;
            return Ok((Self::Own(events), count_lines(args)));
        };
        let mapping = read_mapping(mapping)?;
        // A pipe gives its lines once: there what speaks against them ends the reading.
        let lines = if args.file.is_file() { Some(look_through(args, &mapping)?) } else { None };
        Ok((Self::Mapped(Box::new(reader(args, &mapping)?)), lines))
    }

    /// What a mapping made of the rows.
    pub(super) fn seen(&self) -> Option<&Seen> {
        match self {
            Self::Own(_) => None,
            Self::Mapped(reader) => Some(reader.seen()),
        }
    }
}

impl Iterator for SensorFile {
    type Item = Result<(u64, Event), LineError>;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Own(events) => events.next(),
            Self::Mapped(reader) => {
                let outcome = reader.next()?;
                // The line that was read last is the one that the event is made of.
                Some(outcome.map(|event| (reader.line(), event)))
            }
        }
    }
}

/// Ids of events without one have the file's name, as it was before it was packed or copied.
fn reader(args: &ReplayArgs, mapping: &Mapping) -> anyhow::Result<Reader> {
    let found = args.file.file_name().unwrap_or_default().to_string_lossy();
    let name = args.name.clone().unwrap_or_else(|| usual_name(&found));
    Ok(Reader::new(open_text(&args.file, args.encoding)?, &name, mapping))
}

fn look_through(args: &ReplayArgs, mapping: &Mapping) -> anyhow::Result<u64> {
    let mut reader = reader(args, mapping)?;
    let mut progress = Progress::start();
    while reader.next().is_some() {
        progress.at_line(&args.file, reader.line(), None);
    }
    match reader.seen().refusal() {
        Some(reason) => {
            let said = format!("{}: {reason}; nothing was taken", args.file.display());
            Err(Failure::refused(said).into())
        }
        // The end was looked for behind the last line.
        None => Ok(reader.line().saturating_sub(1)),
    }
}

/// Of a file of text: Parquet has none.
fn count_lines(args: &ReplayArgs) -> Option<u64> {
    let is_text = args.file.extension().is_none_or(|extension| extension != "parquet");
    if !is_text || !args.file.is_file() {
        return None;
    }
    let text = open_text(&args.file, args.encoding).ok()?;
    Some(text.split(b'\n').take_while(Result::is_ok).count() as u64)
}
