//! The SQL process: a child of the node that has DuckDB open, so that no statement can end the node.
//!
//! ```text
//!  node: Supervisor --Request, one socket each--> child: serve_as_child --> Database
//!        host       <--callbacks of SQL functions--
//! ```

mod instance;
mod relay;
mod serve;
mod supervisor;

use serde::{Deserialize, Serialize};

use super::{
    open::Database,
    query::{Head, Outcome},
    store::Address,
};
use crate::Error;

pub use serve::serve_as_child;
pub use supervisor::Restarts;
pub(super) use supervisor::Supervisor;

/// The child runs as `hearth job warehouse`.
pub const CHILD_NAME: &str = "warehouse";
/// What DuckDB says to everything after a failed write or an internal error.
const INVALIDATED: &str = "database has been invalidated";

/// The first frame on a socket. The second has its arguments.
#[derive(Serialize, Deserialize)]
enum Request {
    /// With an [`super::open::Opening`].
    Open,
    /// One of [`super::calls`], by its name.
    Call(Address, String),
    /// With a [`super::query::Task`]. It is answered by [`Event`]s, and its number serves to cancel it.
    Run(Address, u64),
    Cancel(u64),
}

#[derive(Serialize, Deserialize)]
enum Event {
    Head(Head),
    /// An Arrow IPC stream of about so many bytes follows.
    Batch(u64),
    End(Reply<Outcome>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Reply<T> {
    /// Only a new process can use the file again.
    is_invalidated: bool,
    result: Result<T, Error>,
}

impl<T> Reply<T> {
    pub(super) fn of(database: &Database, result: Result<T, Error>) -> Self {
        let is_grave = |it: &Error| matches!(it, Error::Internal(_)) || says_invalidated(it);
        // A user can put any text into an error, so DuckDB is asked again.
        let is_invalidated = result.as_ref().is_err_and(is_grave)
            && database.pool.apart().is_err_and(|it| says_invalidated(&it));
        Self { is_invalidated, result }
    }
}

fn says_invalidated(error: &Error) -> bool {
    error.to_string().contains(INVALIDATED)
}
