//! Output formats, escaping, paging and progress.

pub(crate) mod harmless;
pub(crate) mod hidden;
pub(crate) mod output;
pub(crate) mod paging;
pub(crate) mod progress;
pub(crate) mod question;
pub(crate) mod zone;
