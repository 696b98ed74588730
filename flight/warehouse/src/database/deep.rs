//! DuckDB parses, binds and plans by calling itself, as deep as a statement is nested. That needs a limit,
//! and room for what the limit allows: without either a statement of 20 KB ends the process.

use std::{
    sync::LazyLock,
    thread::{Builder, scope},
};

use tokio::{
    runtime::{self, Handle, Runtime},
    task::JoinHandle,
};

use crate::Error;

/// How deep a statement may be nested, be it in brackets, operators or tables that rest on each other.
/// DuckDB counts each by itself. Planning a sum takes the cube of its length: of this one 0.3 s.
pub(super) const NESTING_MAX: usize = 250;
/// Room for tables nested so deep that are each made of expressions nested so deep, at about 1.5 KB a
/// level. What is not touched takes no memory.
const STACK_BYTES: usize = 256 << 20;
const THREAD: &str = "hearth-query";

/// Does something on a stack that is deep enough for any statement that DuckDB lets through. Blocks.
pub fn on_deep_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, Error> {
    let failed = |why: &str| Error::Internal(format!("a thread for the query {why}"));
    let runtime = Handle::try_current().ok();
    scope(|scope| {
        let thread = Builder::new().name(THREAD.to_owned()).stack_size(STACK_BYTES);
        let thread = thread.spawn_scoped(scope, || {
            let _entered = runtime.as_ref().map(Handle::enter);
            work()
        });
        let thread = thread.map_err(|error| failed(&format!("cannot start: {error}")))?;
        thread.join().map_err(|_| failed("ended early"))
    })
}

/// Only its threads for blocking work are used. One that has waited for ten seconds ends, and gives back what a deep
/// statement has touched of its stack.
static DEEP: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    runtime::Builder::new_current_thread()
        .thread_name(THREAD)
        .thread_stack_size(STACK_BYTES)
        .build()
});

/// As [`on_deep_stack`] without blocking, on a thread that is there already where queries follow each other.
pub(super) fn spawn_deep<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>, Error> {
    let deep = DEEP.as_ref().map_err(|error| Error::Internal(error.to_string()))?;
    let callers = Handle::current();
    Ok(deep.spawn_blocking(move || {
        let _entered = callers.enter();
        work()
    }))
}

/// The refusal behind a text of DuckDB's, whose own advice is a setting that nobody here can change.
pub(super) fn too_deep(text: &str) -> Option<Error> {
    let is_it = text.contains("Max expression depth") || text.contains("Maximum tree depth");
    is_it.then(|| {
        Error::Query(format!(
            "the statement is nested too deep: operators, brackets and tables that rest on each other \
             may be {NESTING_MAX} deep; write a long sum as list_sum([...]), or ask in steps"
        ))
    })
}
