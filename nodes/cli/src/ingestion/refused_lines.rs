//! What of a file was not taken: by its lines, the first of them in words, and by cause. How a command ends then.

use crate::terminal::output::Failure;
use crate::terminal::paging::RefusalPrinter;
use formats::{CUT_OFF, LineError};
use std::path::Path;

/// Causes that are told apart, and those that are named.
const CAUSES_MAX: usize = 100;
const CAUSES_NAMED: usize = 5;

#[derive(Debug, Default)]
pub(crate) struct RefusedLines {
    pub(crate) count: u64,
    /// The file could not be read to its end.
    is_cut_off: bool,
    causes: Vec<Cause>,
    printer: RefusalPrinter,
}

/// Lines that are wrong in the same way.
#[derive(Debug)]
struct Cause {
    kind: String,
    first: LineError,
    count: u64,
}

impl RefusedLines {
    pub(crate) fn add(&mut self, file: &Path, error: &LineError) {
        self.count += 1;
        self.is_cut_off |= error.reason.ends_with(CUT_OFF);
        self.printer.print(format_args!("{} {error}", file.display()));
        let kind = kind(&error.reason);
        if let Some(cause) = self.causes.iter_mut().find(|cause| cause.kind == kind) {
            cause.count += 1;
        } else if self.causes.len() < CAUSES_MAX {
            self.causes.push(Cause { kind, first: error.clone(), count: 1 });
        }
    }

    /// A file that is damaged, or of which nothing was taken, is a failure: so many `rows` or `events` it had.
    pub(crate) fn judge(&self, file: &Path, all: u64, what: &str) -> Result<(), Failure> {
        if all > 0 && self.count == all {
            let said = format!("{}: none of the {all} {what} was taken", file.display());
            return Err(Failure::refused(said));
        }
        if self.is_cut_off {
            return Err(Failure::refused(format!("{} is damaged, see above", file.display())));
        }
        Ok(())
    }

    /// A file of which anything was refused is a failure: the one line says how much, and why. `what` ends with
    /// the verb: "rows were".
    pub(crate) fn judge_whole(&self, file: &Path, all: u64, what: &str) -> Result<(), Failure> {
        self.printer.flush();
        if self.count == 0 {
            return Ok(());
        }
        let count =
            if self.count == all { "none".to_owned() } else { (all - self.count).to_string() };
        let file = file.display();
        let causes = self.causes();
        Err(Failure::refused(format!("{file}: {count} of {all} {what} taken; refused: {causes}")))
    }

    /// The most frequent first, each by its first line.
    fn causes(&self) -> String {
        let mut causes: Vec<&Cause> = self.causes.iter().collect();
        causes.sort_by_key(|cause| std::cmp::Reverse(cause.count));
        let named = causes.iter().take(CAUSES_NAMED);
        let left = self.count - named.clone().map(|cause| cause.count).sum::<u64>();
        let mut said: Vec<String> = named
            .map(|cause| match cause.count {
                1 => cause.first.to_string(),
                count => format!("{count} as {}", cause.first),
            })
            .collect();
        if left > 0 {
            said.push(format!("{left} for other reasons"));
        }
        said.join("; ")
    }
}

/// A reason without the values in it: what is quoted, and digits.
fn kind(reason: &str) -> String {
    let outside = reason.split('"').step_by(2).collect::<Vec<_>>().join("\"");
    outside.chars().filter(|letter| !letter.is_ascii_digit()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(reasons: &[&str]) -> RefusedLines {
        let mut refused = RefusedLines::default();
        for (reason, line) in reasons.iter().zip(1..) {
            refused.add(Path::new("a"), &LineError { line, reason: (*reason).to_owned() });
        }
        refused
    }

    #[test]
    fn a_damaged_file_and_one_of_which_nothing_was_taken_are_failures() {
        let file = Path::new("a.ndjson");
        let judged = |reasons: &[&str], all| {
            let judged = refused(reasons).judge(file, all, "events");
            judged.map_err(|failure| (failure.code, failure.said))
        };
        assert_eq!(judged(&[], 0), Ok(()));
        assert_eq!(judged(&["no event"], 2), Ok(()));
        let (code, said) = judged(&["no event"], 1).unwrap_err();
        assert_eq!((code, said.as_str()), (3, "a.ndjson: none of the 1 events was taken"));
        let damage = format!("unexpected end of file; {CUT_OFF}");
        assert!(judged(&[&damage], 9).unwrap_err().1.contains("damaged"));
    }

    #[test]
    fn what_was_refused_is_told_by_its_cause() {
        let judged = |reasons: &[&str], all| {
            refused(reasons)
                .judge_whole(Path::new("a.csv"), all, "rows were")
                .map_err(|bad| bad.said)
        };
        assert_eq!(judged(&[], 3), Ok(()));
        let mixed =
            ["no time", "size \"a\" is no Int", "size 2.5 is no Int", "size \"b\" is no Int"];
        assert_eq!(
            judged(&mixed, 9).unwrap_err(),
            "a.csv: 5 of 9 rows were taken; refused: 2 as line 2: size \"a\" is no Int; line 1: no time; line 3: size 2.5 is no Int"
        );
        assert!(judged(&mixed, 4).unwrap_err().starts_with("a.csv: none of 4 rows were taken"));
        let many: Vec<String> = ('a'..='g').map(|letter| format!("no {letter}")).collect();
        let many: Vec<&str> = many.iter().map(String::as_str).collect();
        assert!(judged(&many, 9).unwrap_err().ends_with("line 5: no e; 2 for other reasons"));
    }
}
