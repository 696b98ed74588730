//! A file read line by line as events; a bad line is reported by its number and left out.

use std::collections::VecDeque;
use std::io::{self, BufRead, Read};
use std::path::Path;

use schema::Text;
use schema::event::Event;

use super::block::{Outcome, Spot};
use super::encoding::open_text;
use super::file_name::usual_name;
use super::mapping::Mapping;
use super::row::BARE_RETURN;
use super::seen::Seen;
use super::sheet::workbook_text;

/// The longest line that is read.
pub const LINE_BYTES_MAX: usize = 64 * 1024;

/// Among so many lines the header is looked for: offices write a title and a day above it.
const HEADER_LINES_MAX: usize = 50;

/// How the last error of a file ends that cannot be read to its end.
pub const CUT_OFF: &str = "nothing behind it was read";

/// A line that made no event, and why.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[error("line {line}: {reason}")]
pub struct LineError {
    /// Counted from 1, over everything in the file.
    pub line: u64,
    pub reason: Text,
}

impl LineError {
    pub fn new(line: u64, reason: impl Into<Text>) -> Self {
        Self { line, reason: reason.into() }
    }
}

/// The events of a file, in the order of its lines.
#[derive(derive_more::Debug)]
#[debug("Reader {{ file: {file:?}, line: {line:?}, .. }}")]
pub struct Reader {
    input: Box<dyn BufRead + Send>,
    file: String,
    mapping: Mapping,
    line: u64,
    /// The time of the previous row.
    previous_us: i64,
    seen: Seen,
    text: Vec<u8>,
    ready: VecDeque<Result<Event, LineError>>,
    opened: bool,
    ended: bool,
}

/// What was found where a line should be.
enum Found {
    Line,
    TooLong,
    End,
}

impl Reader {
    /// Opens a file of text, or a workbook with the rows on its first sheet; one whose name ends in `.gz` is unpacked
    /// while it is read.
    pub fn open(path: &Path, mapping: &Mapping) -> io::Result<Self> {
        let name = usual_name(&path.file_name().unwrap_or_default().to_string_lossy());
        let unread = |error| io::Error::new(io::ErrorKind::InvalidData, error);
        if let Some(between) = mapping.between_cells()
            && let Some(text) = workbook_text(path, between).map_err(unread)?
        {
            return Ok(Self::new(io::Cursor::new(text), &name, mapping));
        }
        let input = open_text(path, None)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        Ok(Self::new(input, &name, mapping))
    }

    /// Reads from anything; `file` is the name that stands in the ids of events without one.
    pub fn new(input: impl BufRead + Send + 'static, file: &str, mapping: &Mapping) -> Self {
        Self {
            input: Box::new(input),
            file: file.to_owned(),
            mapping: mapping.clone(),
            line: 0,
            previous_us: i64::MIN,
            seen: Seen::default(),
            text: Vec::new(),
            ready: VecDeque::new(),
            opened: false,
            ended: false,
        }
    }

    /// Lines read so far.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// What was in them.
    pub fn seen(&self) -> &Seen {
        &self.seen
    }

    /// Skips what comes before the rows and reads the header's names.
    fn start(&mut self) -> Result<(), LineError> {
        self.opened = true;
        for _ in 0..self.mapping.skip_lines {
            self.read_line()?;
        }
        if self.mapping.header { self.find_header() } else { Ok(()) }
    }

    /// The first line that has all columns of the mapping. Where none has, the first line is told.
    fn find_header(&mut self) -> Result<(), LineError> {
        let (mut other, mut lines) = (None, 0);
        while lines < HEADER_LINES_MAX {
            match self.read_line()? {
                Found::End => break,
                Found::TooLong => return Err(self.refuse_length()),
                Found::Line => {}
            }
            let header = self.text()?;
            if self.mapping.is_remark(&header) {
                continue;
            }
            lines += 1;
            match self.mapping.with_header(&header) {
                Ok(mapping) => {
                    self.mapping = mapping;
                    return Ok(());
                }
                Err(reason) => other = other.or_else(|| Some(self.refuse(&reason))),
            }
        }
        Err(other.unwrap_or_else(|| self.refuse("the file ends before its header")))
    }

    /// Reads lines until one makes events or is bad; the end of the file is `false`.
    fn advance(&mut self) -> Result<bool, LineError> {
        loop {
            match self.read_line()? {
                Found::End => return Ok(false),
                Found::TooLong => return Err(self.refuse_length()),
                Found::Line => {}
            }
            let text = self.text()?;
            if self.mapping.is_remark(&text) {
                continue;
            }
            self.seen.rows += 1;
            let spot = Spot {
                file: &self.file,
                line: self.line,
                text: &text,
                // Rows of several devices are not strictly in order.
                from_us: self.previous_us.saturating_sub(schema::calendar::MINUTE_US),
                ..Spot::default()
            };
            let outcomes = self.mapping.events(spot).map_err(|reason| self.refuse(&reason))?;
            if let Some(Ok(event)) = outcomes.first() {
                self.previous_us = event.event_time_us;
            }
            let line = self.line;
            let events = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
            self.seen.events += events as u64;
            if self.seen.rows == 1 && events == 0 {
                self.seen.advice = self.mapping.advice(&text);
            }
            if outcomes.is_empty() {
                self.seen.pass_over(line, &text);
                continue;
            }
            if events < outcomes.len()
                && let Some(reason) = self.mapping.swapped(line, &text)
            {
                return Err(self.end_at(LineError::new(line, reason)));
            }
            let told =
                |outcome: Outcome| outcome.map_err(|refusal| LineError::new(line, refusal.reason));
            self.ready.extend(outcomes.into_iter().map(told));
            return Ok(true);
        }
    }

    /// An error that speaks against every line.
    fn end_at(&mut self, error: LineError) -> LineError {
        self.ended = true;
        self.seen.against = Some(error.clone());
        error
    }

    fn read_line(&mut self) -> Result<Found, LineError> {
        self.line += 1;
        let ended = self.read_to_end_of_line()?;
        if !ended && self.line == 1 && self.has_return() {
            let refused = self.refuse(BARE_RETURN);
            return Err(self.end_at(refused));
        }
        if !ended && self.text.is_empty() {
            return Ok(Found::End);
        }
        self.text.pop_if(|byte| ended && *byte == b'\r');
        if self.text.len() <= LINE_BYTES_MAX {
            return Ok(Found::Line);
        }
        if !ended {
            self.skip_rest()?;
        }
        Ok(Found::TooLong)
    }

    /// Whether the line's end was found within the longest that a line may be.
    fn read_to_end_of_line(&mut self) -> Result<bool, LineError> {
        self.text.clear();
        // One byte more than the longest line with its end, to tell a longer one from it.
        let limit = LINE_BYTES_MAX as u64 + 3;
        let read = (&mut self.input).take(limit).read_until(b'\n', &mut self.text);
        read.map_err(|error| self.fail(&error))?;
        Ok(self.text.pop_if(|byte| *byte == b'\n').is_some())
    }

    /// Whether a CR stands within what was read; one at its end may belong to a CR LF.
    fn has_return(&self) -> bool {
        self.text.split_last().is_some_and(|(_, before)| before.contains(&b'\r'))
    }

    fn skip_rest(&mut self) -> Result<(), LineError> {
        loop {
            let held = match self.input.fill_buf() {
                Ok(held) => held,
                Err(error) => return Err(self.fail(&error)),
            };
            let end = held.iter().position(|byte| *byte == b'\n');
            let used = end.map_or(held.len(), |at| at + 1);
            let done = end.is_some() || used == 0;
            self.input.consume(used);
            if done {
                return Ok(());
            }
        }
    }

    fn text(&self) -> Result<String, LineError> {
        String::from_utf8(self.text.clone())
            .map_err(|_| self.refuse("the line has bytes that are no text"))
    }

    fn refuse(&self, reason: &str) -> LineError {
        LineError::new(self.line, reason)
    }

    fn refuse_length(&self) -> LineError {
        self.refuse(&format!("a line may have {LINE_BYTES_MAX} bytes"))
    }

    /// Nothing can be read after a failed read.
    fn fail(&mut self, error: &io::Error) -> LineError {
        self.ended = true;
        self.refuse(&format!("the file cannot be read on: {error}; {CUT_OFF}"))
    }
}

impl Iterator for Reader {
    type Item = Result<Event, LineError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(outcome) = self.ready.pop_front() {
            return Some(outcome);
        }
        if self.ended {
            return None;
        }
        if !self.opened
            && let Err(error) = self.start()
        {
            return Some(Err(self.end_at(error)));
        }
        match self.advance() {
            Ok(true) => self.ready.pop_front(),
            Ok(false) => {
                self.ended = true;
                None
            }
            Err(error) => Some(Err(error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    const MAPPING: &str = r##"
        format = "delimited"
        comment = "#"
        header = true
        source = "homes"
        [[event]]
        device_id = { template = "d-{home}" }
        kind = { column = "sensor", map = { M = "motion", D = "door" } }
        event_time = { column = "at", format = "unix_s" }
        [[event]]
        when = { column = "lasted", is_not = "" }
        device_id = { template = "d-{home}" }
        kind = "contact"
        event_time = { column = "at", format = "unix_s", plus_s = { column = "lasted" } }
        value = { column = "lasted", scale = 1000 }
        unit = "ms"
        attributes = { room = { column = "room" } }
    "##;

    fn read(text: &str) -> Vec<Result<Event, LineError>> {
        let mapping = Mapping::parse(MAPPING).unwrap();
        Reader::new(io::Cursor::new(text.to_owned()), "homes.csv", &mapping).collect()
    }

    #[test]
    fn a_row_makes_its_events_and_a_bad_line_its_report() {
        let text = "# a remark\nat,home,sensor,lasted,room\n100,7,M,,\r\n\n200,8,D,2.5,hall\nx,9,D,,\n300,9,Q,,\n400,9,M,,";
        let found = read(text);
        let lines: Vec<_> =
            found.iter().map(|each| each.as_ref().map_err(|bad| bad.line)).collect();
        assert_eq!(lines.len(), 6);
        let first = lines[0].unwrap();
        let is_named = |event: &Event, line: &str| {
            let (name, block) = event.event_id.rsplit_once('.').unwrap();
            name.rsplit_once(':').unwrap().0 == line && block.len() == 1
        };
        assert!(is_named(first, "homes.csv:3") && first.event_time_us == 100_000_000, "{first:?}");
        assert_eq!((first.kind.as_str(), first.value, first.seq), ("motion", 1.0, 0));
        let end = lines[2].unwrap();
        assert!(is_named(end, "homes.csv:5") && end.event_time_us == 202_500_000, "{end:?}");
        assert_eq!((end.value, end.attributes["room"].as_str()), (2_500.0, "hall"));
        assert_eq!((lines[3], lines[4]), (Err(6), Err(7)));
        assert!(found[3].as_ref().unwrap_err().to_string().contains("event_time"));
        assert_eq!(lines[5].unwrap().device_id, "d-9");
        assert_eq!(read(text), found);
    }

    #[test]
    fn another_file_of_the_same_name_has_events_of_its_own() {
        let of_day = |day: &str| {
            let text = format!("at,home,sensor,lasted,room\n{day}00,7,M,,\n100,7,D,,\n");
            read(&text).into_iter().map(|event| event.unwrap().event_id).collect::<Vec<_>>()
        };
        let (first, second) = (of_day("1"), of_day("2"));
        assert_ne!(first[0], second[0]);
        assert_eq!(first[1], second[1], "the same line at the same place");
    }

    #[test]
    fn a_kind_that_measures_needs_a_value_and_a_button_does_not() {
        let read = |value: &str| {
            let mapping = format!(
                "format = 'delimited'\nsource = 's'\n[[event]]\ndevice_id = 'd'\nkind = {{ column = 1 }}\n\
                 event_time = {{ column = 2, format = 'unix_s' }}\n{value}"
            );
            let mapping = Mapping::parse(&mapping).unwrap();
            let text = io::Cursor::new("sos,100,\ngas,100,\ngas,100,7\n".to_owned());
            let found = Reader::new(text, "a.csv", &mapping);
            let value =
                |event: Result<Event, LineError>| event.ok().map(|event| event.value as i64);
            found.map(value).collect::<Vec<_>>()
        };
        assert_eq!(read(""), [Some(1), None, None], "a mapping without a value measures nothing");
        assert_eq!(read("value = { column = 3 }"), [Some(1), None, Some(7)]);
    }

    #[test]
    fn a_missing_column_ends_the_reading() {
        let found = read("at,home\n1,2\n");
        assert_eq!(found.len(), 1);
        assert!(found[0].as_ref().unwrap_err().reason.contains("no column \"sensor\""));
        assert!(read("")[0].is_err());
    }

    #[test]
    fn a_line_past_the_limit_is_reported_and_skipped() {
        let head = "at,home,sensor,lasted,room\n";
        let fits = format!("1,{},M,,", "h".repeat(LINE_BYTES_MAX - 6));
        assert_eq!(fits.len(), LINE_BYTES_MAX);
        let long = "x".repeat(3 * LINE_BYTES_MAX);
        let found = read(&format!("{head}{fits}\r\n{fits}y\n{long}\n2,7,M,,\n{long}"));
        let lines: Vec<_> =
            found.iter().map(|each| each.as_ref().map_err(|bad| bad.line)).collect();
        assert!(lines[0].is_ok() && lines[3].is_ok());
        assert_eq!((lines[1], lines[2], lines[4]), (Err(3), Err(4), Err(6)));
        assert_eq!(lines.len(), 5);
    }

    #[test]
    fn json_lines_and_an_own_or_a_content_id() {
        let base = r#"
            format = "ndjson"
            source = "feed"
            event = { device_id = { pointer = "/dev" }, kind = "gas", event_time = { pointer = "/at", format = "rfc3339" }, value = { pointer = "/reading/0" }, seq = { pointer = "/n" }, event_id = ID }
        "#;
        let text = "{\"dev\":\"g\",\"at\":\"2026-01-01T08:00:00+08:00\",\"reading\":[7.5],\"n\":3}\n{\"dev\":1}\nno\n";
        let read = |id: &str| {
            let mapping = Mapping::parse(&base.replace("ID", id)).unwrap();
            Reader::new(io::Cursor::new(text), "feed.json", &mapping).collect::<Vec<_>>()
        };
        let own = read("{ template = \"{/dev}-{/n}\" }");
        let event = own[0].as_ref().unwrap();
        assert_eq!((event.event_id.as_str(), event.value, event.seq), ("g-3", 7.5, 3));
        assert_eq!(event.event_time_us, 1_767_225_600_000_000);
        assert!(own[1].as_ref().unwrap_err().reason.contains("nothing there"));
        assert!(own[2].as_ref().unwrap_err().reason.contains("not JSON"));
        let hashed = read("\"content\"");
        assert_eq!(hashed[0].as_ref().unwrap().event_id.len(), 24);
        assert_eq!(hashed, read("\"content\""));
    }

    #[test]
    fn a_packed_file_gives_what_the_plain_one_gives_and_damage_is_told() {
        let folder = tempfile::tempdir().unwrap();
        let text = "at,home,sensor,lasted,room\n1,7,M,,\n2,7,D,3,hall\n";
        let mapping = Mapping::parse(MAPPING).unwrap();
        let plain = folder.path().join("homes.csv");
        std::fs::write(&plain, text).unwrap();
        let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
        packer.write_all(text.as_bytes()).unwrap();
        let packed_bytes = packer.finish().unwrap();
        let packed = folder.path().join("homes.csv.gz");
        std::fs::write(&packed, &packed_bytes).unwrap();
        let read = |path: &Path| Reader::open(path, &mapping).unwrap().collect::<Vec<_>>();
        assert_eq!(read(&plain), read(&packed));
        assert_eq!(read(&plain).len(), 3);
        let copy = folder.path().join("homes (1).csv");
        std::fs::copy(&plain, &copy).unwrap();
        assert_eq!(read(&plain), read(&copy), "a copy has the events of its file");
        std::fs::write(&packed, &packed_bytes[..packed_bytes.len() - 12]).unwrap();
        assert!(
            read(&packed).last().unwrap().as_ref().unwrap_err().reason.contains("cannot be read")
        );
    }

    #[test]
    fn a_file_that_is_not_utf8_is_told_by_its_line() {
        let mapping = Mapping::parse(MAPPING).unwrap();
        let bytes: &[u8] = b"at,home,sensor,lasted,room\n1,\xff,M,,\n2,7,M,,\n";
        let found: Vec<_> = Reader::new(bytes, "x", &mapping).collect();
        assert_eq!(found[0].as_ref().unwrap_err().line, 2);
        assert!(found[1].is_ok());
    }
}
