//! One input, and what the parser did with it. A test has the stack that a thread of a server has.

use crate::Said;
use std::cell::{Cell, RefCell};
use std::fs;
use std::panic::{self, AssertUnwindSafe, catch_unwind};
use std::sync::Once;
use std::time::{Duration, Instant};

/// The longest that a parser may work on an input, in a build without optimisation.
const TIME_MAX: Duration = Duration::from_secs(1);
/// The longest refusal: it travels in a header, and people read it.
const REFUSAL_BYTES_MAX: usize = 2_000;

thread_local! {
    /// Where and why this thread has panicked, while it tries an input.
    static PANICKED: RefCell<Option<String>> = const { RefCell::new(None) };
    static IS_TRYING: Cell<bool> = const { Cell::new(false) };
}

/// What became of one input.
#[derive(Debug)]
pub(crate) struct Tried {
    /// Or the panic.
    pub(crate) said: Result<Said, String>,
    took: Duration,
    memory: usize,
}

impl Tried {
    /// What the parser did that none may do, with so much memory allowed.
    pub(crate) fn fault(&self, memory_max: usize) -> Option<String> {
        let said = match &self.said {
            Err(panicked) => return Some(panicked.clone()),
            Ok(said) => said.as_ref().err(),
        };
        if self.took > TIME_MAX {
            return Some(format!("it took {:?}; {TIME_MAX:?} are allowed", self.took));
        }
        if self.memory > memory_max {
            let took = self.memory;
            return Some(format!(
                "it took {took} bytes of memory for it; {memory_max} are allowed"
            ));
        }
        untold(said?)
    }

    /// What it said against the input.
    pub(crate) fn refusal(&self) -> Option<&str> {
        self.said.as_ref().ok()?.as_ref().err().map(String::as_str)
    }
}

/// What is wrong with the words by which something is refused, if anything is.
pub(crate) fn untold(said: &str) -> Option<String> {
    if said.trim().is_empty() {
        return Some("it says nothing of why it refuses".to_owned());
    }
    let begins = || said.chars().take(200).collect::<String>();
    if said.chars().any(char::is_control) {
        return Some(format!("its refusal has a control character: {:?}", begins()));
    }
    let bytes = said.len();
    (bytes > REFUSAL_BYTES_MAX)
        .then(|| format!("its refusal has {bytes} bytes: {:?} ...", begins()))
}

/// Tries an input again where it took too long: where only the clock on the wall is known, that may have been others.
pub(crate) fn in_time(read: fn(&[u8]) -> Said, input: &[u8]) -> Tried {
    keep(input);
    let first = try_once(read, input);
    if first.took <= TIME_MAX {
        return first;
    }
    let again = [try_once(read, input), try_once(read, input)];
    again.into_iter().fold(first, |best, next| if next.took < best.took { next } else { best })
}

/// What ends the whole process leaves its input behind, where somebody wants it.
#[expect(clippy::disallowed_methods, reason = "who runs a test says where")]
fn keep(input: &[u8]) {
    if let Some(file) = std::env::var_os("HEARTH_FUZZ_KEEP") {
        fs::write(file, input).unwrap();
    }
}

pub(crate) fn try_once(read: fn(&[u8]) -> Said, input: &[u8]) -> Tried {
    hear_panics();
    let mut said = None;
    let (begun, worked) = (Instant::now(), processor_time());
    IS_TRYING.set(true);
    let counted = allocation_counter::measure(|| {
        said = Some(catch_unwind(AssertUnwindSafe(|| read(input))));
    });
    IS_TRYING.set(false);
    let took = begun.elapsed();
    // Nobody is kept waiting by a question that was answered soon.
    let took = if took > TIME_MAX {
        processor_time().zip(worked).map_or(took, |(now, then)| now.saturating_sub(then))
    } else {
        took
    };
    let said = said.unwrap().map_err(|_| PANICKED.take().unwrap_or_default());
    Tried { said, took, memory: counted.bytes_max as usize }
}

/// What this thread has worked, where the system says so: other tests run beside it.
fn processor_time() -> Option<Duration> {
    let said = fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    said.split(' ').next()?.parse().ok().map(Duration::from_nanos)
}

/// A panic of a parser is told once, with its input, and not by each attempt to shorten that.
fn hear_panics() {
    static HEARD: Once = Once::new();
    HEARD.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if IS_TRYING.get() {
                PANICKED.set(Some(info.to_string().replace('\n', " ")));
            } else {
                usual(info);
            }
        }));
    });
}
