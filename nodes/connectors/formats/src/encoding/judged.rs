//! What a text is written in, by its own bytes.

use super::{BLOCK_BYTES, Encoding};
use encoding_rs::{GB18030, UTF_8, UTF_16BE, UTF_16LE};
use std::io::BufRead;

/// So many lines in GB18030 may stand beside one that is damaged.
const LINES_PER_DAMAGE: u64 = 20;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Judged {
    pub(crate) encoding: Encoding,
    /// The first line that is not UTF-8, where nobody said that the text is GB18030.
    pub(crate) guessed_at: Option<u64>,
}

/// Lines by what they could be. Those of plain ASCII say nothing.
#[derive(Debug, Default)]
struct Lines {
    /// UTF-8 with letters of three bytes or more, as Chinese ones are. Hardly any line of GB18030 passes for it.
    utf8: u64,
    /// UTF-8 with letters of two bytes only; two letters of GB18030 may look so.
    either: u64,
    gb18030: u64,
    neither: u64,
    first_other: Option<u64>,
}

impl Judged {
    /// What was said counts where the bytes allow it.
    pub(crate) fn of(mut text: impl BufRead, said: Option<Encoding>) -> Self {
        // What cannot be read at all is told by whoever reads it next.
        let first = text.fill_buf().unwrap_or_default();
        if let Some(encoding) = by_first_bytes(first) {
            return Self { encoding, guessed_at: None };
        }
        let lines = Lines::count(text);
        let (utf8, gb18030) = (Encoding(UTF_8), Encoding(GB18030));
        let is_utf8 = lines.gb18030 + lines.neither == 0;
        let is_gb18030 = lines.utf8 == 0 && lines.gb18030 > lines.neither * LINES_PER_DAMAGE;
        let takes_bytes = |said: &Encoding| ![UTF_16LE, UTF_16BE].contains(&said.0);
        let said = said.filter(takes_bytes).filter(|_| !is_utf8 || lines.utf8 == 0);
        match said {
            Some(encoding) => Self { encoding, guessed_at: None },
            None if is_gb18030 => Self { encoding: gb18030, guessed_at: lines.first_other },
            None => Self { encoding: utf8, guessed_at: None },
        }
    }
}

/// A mark, or the zeros that UTF-16 has beside every separator and line end.
fn by_first_bytes(first: &[u8]) -> Option<Encoding> {
    for (mark, encoding) in
        [(&b"\xef\xbb\xbf"[..], UTF_8), (b"\xff\xfe", UTF_16LE), (b"\xfe\xff", UTF_16BE)]
    {
        if first.starts_with(mark) {
            return Some(Encoding(encoding));
        }
    }
    let half = |from: usize| first.iter().skip(from).step_by(2);
    let zeros = |from: usize| half(from).filter(|byte| **byte == 0).count();
    let (even, odd) = (zeros(0), zeros(1));
    let (high, encoding) = if odd > even { (1, UTF_16LE) } else { (0, UTF_16BE) };
    // No letter of people here has a line end or a comma for its upper byte. Where one stands a device lost its power
    // while it wrote, and left zeros in plain text.
    let is_plain = half(high).any(|byte| matches!(byte, b'\n' | b'\r' | b','));
    (even + odd > 0 && !is_plain).then_some(Encoding(encoding))
}

impl Lines {
    fn count(mut text: impl BufRead) -> Self {
        let mut lines = Self::default();
        let (mut line, mut number, mut after_return) = (Vec::new(), 1, false);
        while let Some(block) = text.fill_buf().ok().filter(|block| !block.is_empty()) {
            let end = block.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            let piece = &block[..end.unwrap_or(block.len())];
            let is_second_half = after_return && piece.is_empty() && block[0] == b'\n';
            // No letter of either encoding has a small byte in it: a long line may be cut there.
            let is_whole = end.is_some()
                || line.len() > BLOCK_BYTES && piece.last().is_some_and(|last| *last < b'0');
            line.extend_from_slice(piece);
            if is_whole || line.len() > 16 * BLOCK_BYTES {
                lines.judge(&line, number);
                line.clear();
            }
            after_return = end.is_some_and(|at| block[at] == b'\r');
            number += u64::from(end.is_some() && !is_second_half);
            let read = piece.len() + usize::from(end.is_some());
            text.consume(read);
        }
        lines.judge(&line, number);
        lines
    }

    fn judge(&mut self, line: &[u8], number: u64) {
        if line.is_ascii() {
            return;
        }
        if let Ok(text) = std::str::from_utf8(line) {
            let is_wide = text.chars().any(|letter| letter.len_utf8() > 2);
            *(if is_wide { &mut self.utf8 } else { &mut self.either }) += 1;
            return;
        }
        self.first_other.get_or_insert(number);
        let is_gb18030 =
            GB18030.decode_without_bom_handling_and_without_replacement(line).is_some();
        *(if is_gb18030 { &mut self.gb18030 } else { &mut self.neither }) += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(bytes: &[u8], said: Option<&str>) -> (&'static str, Option<u64>) {
        let judged = Judged::of(bytes, said.map(|name| name.parse().unwrap()));
        (judged.encoding.name(), judged.guessed_at)
    }

    #[test]
    fn what_is_said_is_held_against_the_bytes() {
        let text = "org_id,name\nv10-a,柳桥社区养老院\n";
        let gb = GB18030.encode(text).0.into_owned();
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for said in [None, Some("gb18030"), Some("utf-16le"), Some("utf-8")] {
            assert_eq!(judged(text.as_bytes(), said), ("UTF-8", None), "{said:?}");
            assert_eq!(judged(&wide, said), ("UTF-16BE", None), "{said:?}");
        }
        assert_eq!(judged(&gb, None), ("gb18030", Some(2)));
        assert_eq!(judged(&gb, Some("gbk")), ("GBK", None));
        assert_eq!(judged(&gb, Some("utf-8")), ("UTF-8", None), "its lines are told one by one");
    }

    #[test]
    fn bytes_that_fit_two_encodings_are_what_was_said() {
        // The one letter of this file, a woman's, is a letter of UTF-8 too.
        let gb = GB18030.encode("key,sex\na,女\n").0.into_owned();
        assert!(std::str::from_utf8(&gb).is_ok());
        assert_eq!(judged(&gb, Some("gb18030")), ("gb18030", None));
        assert_eq!(judged("key,value\na,20 °C\n".as_bytes(), None), ("UTF-8", None));
    }

    #[test]
    fn zeros_in_plain_text_are_no_other_encoding() {
        let text = "org_id,name\nv1,柳桥\nv10,湖滨\n";
        for zeros in [1, 2, 513] {
            let damaged = text.replace("v10", &"\0".repeat(zeros));
            assert_eq!(judged(damaged.as_bytes(), None), ("UTF-8", None), "{zeros}");
        }
    }

    #[test]
    fn a_mix_is_utf8_and_a_damaged_end_changes_nothing() {
        let gb = GB18030.encode(&"柳桥,1\n".repeat(50)).0.into_owned();
        assert_eq!(judged(&gb[..gb.len() - 5], None), ("gb18030", Some(1)));
        let mixed = [gb.as_slice(), "柳桥社区,1\n".as_bytes()].concat();
        assert_eq!(judged(&mixed, None), ("UTF-8", None));
        assert_eq!(judged(b"a\r\nb\r\n\xff,\xff\n", None), ("UTF-8", None));
    }
}
