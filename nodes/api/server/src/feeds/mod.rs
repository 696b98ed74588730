//! Department feeds at the doors: declarations, rows as text, and how far each feed has come.

mod codes;
mod devices;
mod door;
mod expose;
mod load;
mod places;
mod references;
mod repeats;
mod service;
pub(crate) mod site;
mod table;
mod web;

pub(crate) use codes::code_titles;
pub(crate) use door::take_lines;
pub(crate) use expose::expose;
pub(crate) use load::load;
pub(crate) use service::FeedsService;
pub(crate) use table::feed_rows;
pub(crate) use web::{list, post_rows};
