//! A copy of the log without personal data, which is kept in the node's folder for support bundles.
//!
//! It works by an allow-list. Of a message or a field it keeps only the text that is compiled into the program, so
//! no log statement and no library can put a name, a key or a secret into it. Numbers are kept for a few fields.

use super::LogFile;
use super::lines::json_line;
use config::data_dir::{SUPPORT_LOG, SUPPORT_LOG_BYTES};
use parking_lot::Mutex;
use serde_json::{Map, Value};
use std::fmt::{self, Write as _};
use std::ops::Range;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;
use tracing::field::{Field, Visit};
use tracing::{Event, Level};

/// The fields whose numbers are kept.
const NUMBERS: [&str; 12] = [
    "attempt",
    "behind",
    "bytes",
    "files",
    "group_ahead_us",
    "heir",
    "index",
    "log_index",
    "lost",
    "node",
    "term",
    "waiting",
];
const LEFT_OUT: char = '…';
/// Lines that wait for the disk. Further ones are dropped, so that a disk that hangs stops nothing.
const QUEUE_MAX: usize = 1_024;
/// An error may be the last thing that the process does, so its line is waited for.
const ERROR_WAIT: Duration = Duration::from_millis(20);

/// A line, and a channel that closes once it is written.
type Line = (String, SyncSender<()>);
type Queue = (SyncSender<Line>, Mutex<Option<Receiver<Line>>>);

static QUEUE: LazyLock<Queue> = LazyLock::new(|| {
    let (sender, receiver) = sync_channel(QUEUE_MAX);
    (sender, Mutex::new(Some(receiver)))
});

/// The addresses of the program's read-only data. Empty without `/proc`, so that no text is kept.
static PROGRAM: LazyLock<Vec<Range<usize>>> = LazyLock::new(|| {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let mappings: Vec<_> = maps.lines().filter_map(read_only_mapping).collect();
    let own = mappings.iter().find(|(range, _)| range.contains(&SUPPORT_LOG.as_ptr().addr()));
    let own = own.map(|(_, inode)| *inode);
    mappings.into_iter().filter(|(_, inode)| Some(*inode) == own).map(|(range, _)| range).collect()
});

/// The addresses and the inode in a line of `/proc/self/maps`.
fn read_only_mapping(line: &str) -> Option<(Range<usize>, &str)> {
    let mut words = line.split_whitespace();
    let (start, end) = words.next()?.split_once('-')?;
    let address = |text| usize::from_str_radix(text, 16).ok();
    let is_read_only = !words.next()?.contains('w');
    let inode = words.nth(2).filter(|inode| is_read_only && *inode != "0")?;
    Some((address(start)?..address(end)?, inode))
}

/// Writes the lines so far, and all later ones, into the folder of a node that has started.
pub(crate) fn keep_in(dir: &Path) {
    let Some(lines) = QUEUE.1.lock().take() else { return };
    let path = dir.join(SUPPORT_LOG);
    std::thread::spawn(move || {
        let mut file = None;
        for (line, _written) in lines {
            // After a failure, the file is opened again for the next line.
            let open = file.take().or_else(|| LogFile::open(path.clone(), SUPPORT_LOG_BYTES).ok());
            file = open.and_then(|mut open| open.write(line.as_bytes()).ok().map(|()| open));
        }
    });
}

pub(super) fn record(event: &Event<'_>) {
    let level = *event.metadata().level();
    if level > Level::INFO {
        return;
    }
    let mut fields = Allowed::default();
    event.record(&mut fields);
    let (written, done) = sync_channel(0);
    let line = format!("{}\n", json_line(event, fields.0));
    if QUEUE.0.try_send((line, written)).is_ok() && level == Level::ERROR {
        let _ = done.recv_timeout(ERROR_WAIT);
    }
}

#[derive(Default)]
struct Allowed(Map<String, Value>);

impl Allowed {
    fn number(&mut self, field: &Field, value: Value) {
        let is_kept = NUMBERS.contains(&field.name());
        let value = if is_kept { value } else { LEFT_OUT.to_string().into() };
        self.0.insert(field.name().to_owned(), value);
    }
}

impl Visit for Allowed {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let mut text = ProgramText::default();
        let _ = write!(text, "{value:?}");
        self.0.insert(field.name().to_owned(), text.0.into());
        if let Some(number) = os_error(&format!("{value:?}")) {
            self.0.insert("os_error".to_owned(), number.into());
        }
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.number(field, value.into());
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.number(field, value.into());
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.0.insert(field.name().to_owned(), value.into());
    }
}

/// Most errors are logged as texts that were put together earlier, of which nothing else is kept.
fn os_error(text: &str) -> Option<u8> {
    text.split_once("(os error ")?.1.split_once(')')?.0.parse().ok()
}

/// Collects the pieces of a formatted text that are part of the program.
#[derive(Default)]
struct ProgramText(String);

impl fmt::Write for ProgramText {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        let is_compiled = PROGRAM.iter().any(|range| range.contains(&piece.as_ptr().addr()));
        // Digits or single letters could be looked up in a table, one for each character of a value.
        let letters = piece.chars().filter(|letter| letter.is_alphabetic()).count();
        let is_wording = letters > 1 || !piece.contains(char::is_alphanumeric);
        if (is_compiled && is_wording) || piece.is_empty() {
            self.0.push_str(piece);
        } else if !self.0.ends_with(LEFT_OUT) {
            self.0.push(LEFT_OUT);
        }
        Ok(())
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_programs_own_words_are_kept() {
        let (name, phone) = ("Wang Xiuying".to_owned(), std::hint::black_box(13_800_138_000_u64));
        let error = std::io::Error::from_raw_os_error(28);
        let mut text = ProgramText::default();
        write!(text, "no notice to {name} at {phone}: {error}").unwrap();
        assert_eq!(text.0, "no notice to … at …: … (os error …)");
        assert_eq!(os_error(&error.to_string()), Some(28));
    }
}
