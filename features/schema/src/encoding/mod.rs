//! Binary and text encodings of rows and numbers.

pub mod added;
pub(crate) mod cell_ref;
pub(crate) mod encoded_rows;
pub mod fixed;
pub mod hex;
pub mod positional;
pub mod row_bytes;
pub mod shorthand;
pub mod stream;
pub mod varint;
pub mod widened;
