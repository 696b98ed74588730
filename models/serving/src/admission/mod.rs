//! Which inference goes first, which waits, and which is refused.

mod control;
mod lane;
mod load;
mod queue;
mod valve;

pub use control::{Admission, Permit, Refused};
pub use lane::Lane;
pub(crate) use lane::yield_to_others;
