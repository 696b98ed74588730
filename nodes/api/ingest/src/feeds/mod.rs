//! Department feeds at the doors: declarations, rows as text, and how far each feed has come.

mod codes;
mod device;
mod devices;
mod door;
mod expose;
mod load;
mod load_own;
mod places;
mod references;
mod repeats;
mod service;
pub mod site;
mod table;
mod web;

pub(crate) use codes::code_titles;
pub(crate) use door::{preview_lines, take_lines};
pub use expose::expose;
pub use load::load;
pub(crate) use load::{for_flight, ingested};
pub use load_own::load_own;
pub use service::FeedsService;
pub use table::feed_rows;
pub(crate) use web::{list, post_rows};
