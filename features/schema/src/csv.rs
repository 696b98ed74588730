//! Writes CSV cells for bank files, reports and the command line.
//!
//! Released files quote some cells that RFC 4180 leaves bare, and bank files are hashed. `csv` has one
//! quoting style per writer, so this module chooses the cells to quote and the library quotes them.

use csv::{QuoteStyle, WriterBuilder};
use std::borrow::Cow;

/// Whether a spreadsheet would evaluate this text.
pub fn is_formula(text: &str) -> bool {
    text.trim_start_matches(' ').starts_with(['=', '+', '-', '@', '\t', '\r'])
}

/// A cell, quoted if necessary.
pub fn cell(text: &str, separator: char) -> Cow<'_, str> {
    if text.contains([separator, '"', '\n', '\r']) { quoted(text).into() } else { text.into() }
}

/// Like [`cell`], but a formula is quoted behind an apostrophe so that it stays text.
pub fn text_cell(text: &str, separator: char) -> Cow<'_, str> {
    if is_formula(text) { quoted(&format!("'{text}")).into() } else { cell(text, separator) }
}

#[expect(clippy::expect_used, reason = "writing UTF-8 to memory cannot fail")]
fn quoted(text: &str) -> String {
    let mut writer = WriterBuilder::new()
        .quote_style(QuoteStyle::Always)
        .buffer_capacity(256)
        .from_writer(Vec::new());
    writer.write_record([text]).expect("a record in memory");
    let mut line = writer.into_inner().expect("a flush to memory");
    // The caller ends the line.
    line.pop();
    String::from_utf8(line).expect("UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_have_the_bytes_of_released_files() {
        for (text, written) in
            [("", ""), ("a,b", "a,b"), ("王;\"\n", "\"王;\"\"\n\""), (" -1", "\"' -1\"")]
        {
            assert_eq!(text_cell(text, ';'), written);
        }
        assert_eq!(cell("=1", ','), "=1");
        assert_eq!(cell(&"\"".repeat(500), ','), "\"".repeat(1002));
    }
}
