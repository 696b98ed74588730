//! The Unicode spaces that DuckDB replaces before it scans a statement.

use std::borrow::Cow;

use super::tag_bytes;

fn is_unicode_space(each: char) -> bool {
    matches!(
        each,
        '\u{2000}'
            ..='\u{200b}'
                | '\u{a0}'
                | '\u{202f}'
                | '\u{205f}'
                | '\u{2060}'
                | '\u{3000}'
                | '\u{feff}'
    )
}

/// The text with one ASCII space for each byte of those spaces, so that positions stay the same.
///
/// DuckDB's pass is simpler than its scanner: it knows neither block comments nor backslashes, and it reads the last
/// `$` of a dollar quote's delimiter twice. This one has to be inexact in the same places.
pub(crate) fn with_ascii_spaces(sql: &str) -> Cow<'_, str> {
    if sql.is_ascii() || !sql.contains(is_unicode_space) {
        return Cow::Borrowed(sql);
    }
    let (mut out, mut rest) = (String::with_capacity(sql.len()), sql);
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '\'' | '"' => rest[1..].find(first).map(|end| end + 2),
            '-' if rest.starts_with("--") => rest.find(['\n', '\r']),
            '$' => {
                let tag = tag_bytes(rest);
                if rest[tag..].starts_with('$') {
                    rest[tag..].find(&rest[..=tag]).map(|end| end + 2 * tag)
                } else {
                    Some(tag)
                }
            }
            _ => Some(first.len_utf8()),
        };
        let (piece, behind) = rest.split_at(length.unwrap_or(rest.len()));
        out.push_str(if is_unicode_space(first) { &"   "[..piece.len()] } else { piece });
        rest = behind;
    }
    Cow::Owned(out)
}
