//! How far a long command has come: a word every few seconds on a terminal, every half minute in a log.

use std::io::IsTerminal as _;
use std::path::Path;
use std::time::{Duration, Instant};

const ON_A_TERMINAL: Duration = Duration::from_secs(5);
const IN_A_LOG: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Progress {
    begun: Instant,
    last: Instant,
    every: Duration,
}

impl Progress {
    pub(crate) fn start() -> Self {
        let begun = Instant::now();
        let every = if std::io::stderr().is_terminal() { ON_A_TERMINAL } else { IN_A_LOG };
        Self { begun, last: begun, every }
    }

    /// Estimates the time left from now on.
    pub(crate) fn begin_stage(&mut self) {
        self.begun = Instant::now();
    }

    /// Whether a word is due: what it takes to say it need not be known before.
    pub(crate) fn is_due(&self) -> bool {
        self.last.elapsed() >= self.every
    }

    /// Says how far a file has been read, if a word is due.
    pub(crate) fn at_line(&mut self, file: &Path, line: u64, lines: Option<u64>) {
        if self.is_due() {
            self.say(&format!("{}: {line} lines", file.display()), (line, lines.unwrap_or(0)));
        }
    }

    /// Says what is done and, where it is known how much there is in all, its share and the time left.
    pub(crate) fn say(&mut self, what: &str, (done, all): (u64, u64)) {
        self.last = Instant::now();
        eprintln!("{what}{}", share(self.begun.elapsed(), done, all));
    }
}

/// `, 34 %, 2 min left`; nothing where the whole is not known, or was less than there is.
fn share(taken: Duration, done: u64, all: u64) -> String {
    if done == 0 || done > all {
        return String::new();
    }
    let left = taken.as_secs_f64() * (all - done) as f64 / done as f64;
    let left = match left {
        seconds if seconds < 90.0 => format!("{seconds:.0} s"),
        seconds if seconds < 5_400.0 => format!("{:.0} min", seconds / 60.0),
        seconds => format!("{:.1} h", seconds / 3_600.0),
    };
    format!(", {} %, {left} left", done * 100 / all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_follows_from_the_share() {
        let share = |seconds, done, all| share(Duration::from_secs(seconds), done, all);
        assert_eq!(share(10, 50, 100), ", 50 %, 10 s left");
        assert_eq!(share(60, 1, 10), ", 10 %, 9 min left");
        assert_eq!(share(3_600, 1, 4), ", 25 %, 3.0 h left");
        assert_eq!((share(5, 0, 10), share(5, 11, 10)), (String::new(), String::new()));
    }
}
