//! String literals: `'...'`, `E'...'` and `$tag$...$tag$`.

use super::{blank_bytes, tag_bytes};

/// The length of the literal that a text starts with, and its value unless DuckDB rejects it.
pub(super) fn scan(text: &str) -> Option<(usize, Option<String>)> {
    match text.as_bytes() {
        [b'\'', ..] => Some(single_quoted(text, false)),
        [b'e' | b'E', b'\'', ..] => Some(single_quoted(text, true)),
        [b'$', ..] => {
            let tag = text.get(..=tag_bytes(text)).filter(|tag| tag.ends_with('$'))?;
            Some(match text[tag.len()..].split_once(tag) {
                Some((value, _)) => (value.len() + 2 * tag.len(), Some(value.to_owned())),
                None => (text.len(), None),
            })
        }
        _ => None,
    }
}

fn single_quoted(text: &str, has_escapes: bool) -> (usize, Option<String>) {
    let (mut at, mut value) = (1 + usize::from(has_escapes), Vec::new());
    loop {
        let (length, byte) = match &text.as_bytes()[at..] {
            [] => return (at, None),
            [b'\\', rest @ ..] if has_escapes => escape(rest),
            [b'\'', b'\'', ..] => (2, b'\''),
            [b'\'', ..] => {
                // Two literals with a line break between them are one.
                let rest = &text[at + 1..];
                let (gap, next) = rest.split_at(blank_bytes(rest));
                if gap.contains(['\n', '\r']) && next.starts_with('\'') {
                    at += gap.len() + 2;
                    continue;
                }
                return (at + 1, String::from_utf8(value).ok().filter(|it| !it.contains('\0')));
            }
            [byte, ..] => (1, *byte),
        };
        value.push(byte);
        at += length;
    }
}

/// The length of an escape, with its backslash, and the byte that it stands for: NUL if DuckDB rejects it.
fn escape(rest: &[u8]) -> (usize, u8) {
    let number = |digits: &[u8], radix: u32, most: usize, prefix: usize| {
        let digits = digits.iter().take(most).map_while(|it| char::from(*it).to_digit(radix));
        let (length, sum) = digits.fold((prefix, 0), |(n, sum), it| (n + 1, sum * radix + it));
        (length, sum as u8)
    };
    match rest {
        [b'0'..=b'7', ..] => number(rest, 8, 3, 1),
        [b'x', digit, ..] if digit.is_ascii_hexdigit() => number(&rest[1..], 16, 2, 2),
        [b'b', ..] => (2, 0x08),
        [b'f', ..] => (2, 0x0c),
        [b'n', ..] => (2, b'\n'),
        [b'r', ..] => (2, b'\r'),
        [b't', ..] => (2, b'\t'),
        [] | [b'u' | b'U' | 0x80..=0xff, ..] => (1, 0),
        [byte, ..] => (2, *byte),
    }
}
