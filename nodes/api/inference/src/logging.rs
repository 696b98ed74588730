//! What of the process's log can be changed while it runs. Whoever has set the log up does it.

use std::path::Path;

/// What is said, how, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Switches {
    pub info: bool,
    pub warning: bool,
    pub error: bool,
    /// 1 for debug, 2 and more for trace, of this program's own crates.
    pub verbose: u32,
    pub format: Format,
    /// In `logs` of the node's folder; empty for standard error.
    pub file: String,
}

/// How times are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `0131 08:00:00.123456`, as Triton has it.
    Default,
    Iso8601,
}

/// Why a change was not made.
#[derive(Debug)]
pub enum Change {
    Refused(String),
    /// Somebody else set this process's log up.
    Unchangeable,
}

impl Default for Switches {
    fn default() -> Self {
        Self {
            info: true,
            warning: true,
            error: true,
            verbose: 0,
            format: Format::Iso8601,
            file: String::new(),
        }
    }
}

/// Lets somebody change the switches; a file of the log lies in the given folder of a node. All changes are
/// made or, if one fails, none.
pub type ChangeLog = fn(
    folder: &Path,
    set: &mut dyn FnMut(&mut Switches) -> Result<(), String>,
) -> Result<Switches, Change>;
