//! What of a file was not taken: by its lines, the first of them in words, and by cause. How a command ends then.

use crate::terminal::output::Failure;
use crate::terminal::paging::RefusalPrinter;
use formats::LineError;
use std::path::Path;

/// Causes that are told apart, and those that are named.
const CAUSES_MAX: usize = 100;
const CAUSES_NAMED: usize = 5;

#[derive(Debug, Default)]
pub(crate) struct RefusedLines {
    pub(crate) count: u64,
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
        self.printer.print(format_args!("{} {error}", file.display()));
        let kind = kind(&error.reason);
        if let Some(cause) = self.causes.iter_mut().find(|cause| cause.kind == kind) {
            cause.count += 1;
        } else if self.causes.len() < CAUSES_MAX {
            self.causes.push(Cause { kind, first: error.clone(), count: 1 });
        }
    }

    /// A file of which anything was refused is a failure: the one line says how much, and why. `what` ends with
    /// the verb: "rows were".
    pub(crate) fn judge(&self, file: &Path, all: u64, what: &str) -> Result<(), Failure> {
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
            refused.add(Path::new("a"), &LineError::new(line, *reason));
        }
        refused
    }

    #[test]
    fn what_was_refused_is_told_by_its_cause() {
        let judged = |reasons: &[&str], all| {
            refused(reasons).judge(Path::new("a.csv"), all, "rows were").map_err(|bad| bad.said)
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
