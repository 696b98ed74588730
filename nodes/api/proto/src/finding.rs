//! Makes and reads the findings of `hearth doctor`.

use crate::hearth::Finding;

const OK: &str = "ok";
/// From worst to best.
const SEVERITIES: [&str; 4] = ["problem", "unknown", "warning", OK];

impl Finding {
    fn new(severity: &str, check: &str, summary: String, advice: &str) -> Self {
        let (severity, check, advice) = (severity.to_owned(), check.to_owned(), advice.to_owned());
        Self { check, severity, summary, advice, ..Self::default() }
    }

    pub fn ok(check: &str, summary: impl Into<String>) -> Self {
        Self::new(OK, check, summary.into(), "")
    }

    /// Something that will do harm if it is left alone.
    pub fn warning(check: &str, summary: impl Into<String>, advice: &str) -> Self {
        Self::new("warning", check, summary.into(), advice)
    }

    /// Something that does harm now.
    pub fn problem(check: &str, summary: impl Into<String>, advice: &str) -> Self {
        Self::new("problem", check, summary.into(), advice)
    }

    /// A check that could not be made.
    pub fn unknown(check: &str, summary: impl Into<String>, advice: &str) -> Self {
        Self::new("unknown", check, summary.into(), advice)
    }

    /// Adds text from outside, which a support bundle leaves out.
    #[must_use]
    pub fn with_detail(self, detail: &str) -> Self {
        Self { detail: detail.to_owned(), ..self }
    }

    #[must_use]
    pub fn on_node(self, node_id: u64) -> Self {
        Self { node_id, ..self }
    }

    pub fn is_ok(&self) -> bool {
        self.severity == OK
    }

    /// Sorts the worst first.
    pub fn rank(&self) -> Option<usize> {
        SEVERITIES.iter().position(|severity| *severity == self.severity)
    }
}
