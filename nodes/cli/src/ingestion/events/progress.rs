//! How far a file is: every few seconds on a terminal, every half minute in a log.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const ON_A_TERMINAL: Duration = Duration::from_secs(5);
const IN_A_LOG: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Progress {
    file: PathBuf,
    /// So many the file has, where that is known.
    lines: Option<u64>,
    every: Duration,
    begun: Instant,
    spoken: Instant,
}

impl Progress {
    pub(super) fn new(file: &Path, lines: Option<u64>) -> Self {
        let every = if std::io::stderr().is_terminal() { ON_A_TERMINAL } else { IN_A_LOG };
        let begun = Instant::now();
        Self { file: file.to_owned(), lines, every, begun, spoken: begun }
    }

    pub(super) fn at(&mut self, line: u64) {
        if self.spoken.elapsed() >= self.every {
            self.spoken = Instant::now();
            let said = said(line, self.lines, self.begun.elapsed());
            eprintln!("{}: {said}", self.file.display());
        }
    }
}

fn said(line: u64, lines: Option<u64>, took: Duration) -> String {
    let Some(all) = lines.filter(|all| *all >= line && line > 0) else {
        return format!("{line} lines");
    };
    let left_s = took.as_secs_f64() * (all - line) as f64 / line as f64;
    let left =
        if left_s < 90.0 { format!("{left_s:.0} s") } else { format!("{:.0} min", left_s / 60.0) };
    format!("{line} of {all} lines ({} %), {left} left", 100 * line / all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_share_and_the_time_left_are_said_where_the_length_is_known() {
        let minute = Duration::from_mins(1);
        assert_eq!(said(25, Some(100), minute), "25 of 100 lines (25 %), 3 min left");
        assert_eq!(said(90, Some(100), minute), "90 of 100 lines (90 %), 7 s left");
        assert_eq!(
            (said(7, None, minute), said(0, Some(0), minute)),
            ("7 lines".into(), "0 lines".into())
        );
        // Somebody goes on writing it.
        assert_eq!(said(101, Some(100), minute), "101 lines");
    }
}
