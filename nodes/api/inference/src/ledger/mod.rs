//! The ledger: decisions into it, what people say of them and what became of them, and all of it out again.

mod apart;
pub(crate) mod decisions;
pub(crate) mod outcomes;
pub(crate) mod stored;
mod walk;

pub(crate) use stored::entries_of;
pub(crate) use walk::{head, walk};
