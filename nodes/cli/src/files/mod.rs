//! Table files that several commands read or write.

pub(crate) mod table_input;
pub(crate) mod table_output;
mod workbook_output;
