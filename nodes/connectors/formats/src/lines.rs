//! Lines that somebody sent: each for itself, so that one in another encoding costs no other.

/// What is said of a line that is no text.
pub const NOT_UTF8: &str = "the line is not UTF-8";
/// What some programs put before UTF-8.
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

pub fn without_mark(text: &[u8]) -> &[u8] {
    text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)
}

/// The lines that have something in them, by their numbers from 1; they end in LF or CR LF.
pub fn numbered(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let lines = text.split(|byte| *byte == b'\n').zip(1..);
    let lines = lines.map(|(line, number)| (number, line.strip_suffix(b"\r").unwrap_or(line)));
    lines.filter(|(_, line)| !line.trim_ascii().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_cut_before_they_are_read() {
        let text = without_mark(b"\xef\xbb\xbfa\r\n \n\xcd\xf5\n\nb");
        let lines: Vec<_> = numbered(text).collect();
        assert_eq!(lines, [(1, &b"a"[..]), (3, &b"\xcd\xf5"[..]), (5, &b"b"[..])]);
        assert_eq!(numbered(b"").count(), 0);
    }
}
