//! Loading sensor events and department feeds.

pub(crate) mod corrections;
pub(crate) mod data_check;
pub(crate) mod dead_letters;
pub(crate) mod event_file;
pub(crate) mod events;
pub(crate) mod feed;
mod feed_file;
mod feed_headings;
pub(crate) mod feed_load;
mod feed_parquet;
mod feed_receipt;
pub(crate) mod key_warnings;
pub(crate) mod kind;
mod new_words;
pub(crate) mod refused_lines;
pub(crate) mod site;
pub(crate) mod source;
