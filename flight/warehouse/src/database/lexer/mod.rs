//! Splits SQL into tokens where DuckDB's scanner does, except that each sign of an operator is a token.

#[cfg(test)]
mod differential;
mod spaces;
mod strings;

pub(crate) use spaces::with_ascii_spaces;

/// One word, quotation or sign, as a range of the text's bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token<'a> {
    pub text: &'a str,
    pub start: usize,
}

impl Token<'_> {
    pub fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub fn is(&self, word: &str) -> bool {
        self.text.eq_ignore_ascii_case(word)
    }

    pub fn is_one_of(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.is(word))
    }

    /// What it names, in small letters: with quotes or without, DuckDB finds names in any case.
    pub fn name(&self) -> Option<String> {
        let name = self.text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        let name = name.unwrap_or(self.text);
        (!name.is_empty() && name.chars().all(is_word)).then(|| name.to_lowercase())
    }

    /// The value of a string literal, however it is spelled.
    pub fn quoted(&self) -> Option<String> {
        string_value(self.text)
    }

    /// The name or number of a parameter; empty for `?`.
    pub fn parameter(&self) -> Option<&str> {
        self.text.strip_prefix(['?', '$']).filter(|name| !name.contains('$'))
    }
}

/// The value of a text that is one string literal.
pub(crate) fn string_value(text: &str) -> Option<String> {
    strings::scan(&with_ascii_spaces(text)).filter(|(length, _)| *length == text.len())?.1
}

/// The tokens of a statement, without blanks and comments. An unclosed comment is a token, and so is everything from
/// a NUL on, where DuckDB stops reading: such a statement must not pass for a whole one.
pub fn tokens(sql: &str) -> Vec<Token<'_>> {
    let end = sql.find('\0').unwrap_or(sql.len());
    let scanned = with_ascii_spaces(&sql[..end]);
    let mut found = Vec::new();
    let mut at = blank_bytes(&scanned);
    while at < end {
        let rest = &scanned[at..];
        if let Some(length) = comment_bytes(rest.as_bytes()) {
            at += length;
        } else {
            let length = token_bytes(rest);
            found.push(Token { text: &sql[at..at + length], start: at });
            at += length;
        }
        at += blank_bytes(&scanned[at..]);
    }
    if end < sql.len() {
        found.push(Token { text: &sql[end..], start: end });
    }
    found
}

/// The statement without semicolons before its first word, and without all that follows its last: so it can be put
/// into another.
pub fn trimmed(sql: &str) -> &str {
    let all = tokens(sql);
    let start = all.iter().take_while(|token| token.text == ";").last().map_or(0, Token::end);
    let last = all.iter().rfind(|token| token.text != ";");
    last.map_or("", |token| &sql[start..token.end()])
}

/// White space and line comments.
fn blank_bytes(text: &str) -> usize {
    let mut rest = text.trim_ascii_start();
    while rest.starts_with("--") {
        rest = rest.find(['\n', '\r']).map_or("", |end| rest[end..].trim_ascii_start());
    }
    text.len() - rest.len()
}

/// A block comment that is closed. They may be nested.
fn comment_bytes(rest: &[u8]) -> Option<usize> {
    if !rest.starts_with(b"/*") {
        return None;
    }
    let (mut at, mut depth) = (2, 1);
    while depth > 0 {
        match rest.get(at..at + 2)? {
            b"/*" => (at, depth) = (at + 2, depth + 1),
            b"*/" => (at, depth) = (at + 2, depth - 1),
            _ => at += 1,
        }
    }
    Some(at)
}

fn token_bytes(rest: &str) -> usize {
    if let Some((length, _)) = strings::scan(rest) {
        return length;
    }
    let bytes = rest.as_bytes();
    match bytes {
        [b'/', b'*', ..] => rest.len(),
        [b'"', ..] => quotation_bytes(rest, '"'),
        [b'$' | b'?', b'0'..=b'9', ..] => digits_end(bytes, 1),
        [b'$', ..] => tag_bytes(rest),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => number_bytes(bytes),
        _ if rest.starts_with(is_letter) => {
            rest.find(|each| !(is_letter_or_digit(each) || each == '$')).unwrap_or(rest.len())
        }
        _ => 1,
    }
}

/// To DuckDB everything outside ASCII is a letter.
fn is_letter(each: char) -> bool {
    each.is_ascii_alphabetic() || each == '_' || !each.is_ascii()
}

fn is_letter_or_digit(each: char) -> bool {
    is_letter(each) || each.is_ascii_digit()
}

/// A `$` and the name that may follow it.
fn tag_bytes(rest: &str) -> usize {
    let name = &rest[1..];
    if !name.starts_with(is_letter) {
        return 1;
    }
    rest.len() - name.trim_start_matches(is_letter_or_digit).len()
}

/// Digits may have single underscores between them.
fn digits_end(bytes: &[u8], from: usize) -> usize {
    let mut at = from;
    loop {
        match bytes[at..] {
            [b'0'..=b'9', ..] => at += 1,
            [b'_', b'0'..=b'9', ..] if at > from => at += 2,
            _ => return at,
        }
    }
}

fn number_bytes(bytes: &[u8]) -> usize {
    let mut at = digits_end(bytes, 0);
    if bytes[at..].starts_with(b".") && !bytes[at..].starts_with(b"..") {
        at = digits_end(bytes, at + 1);
    }
    match bytes[at..] {
        [b'e' | b'E', b'0'..=b'9', ..] => digits_end(bytes, at + 1),
        [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => digits_end(bytes, at + 2),
        _ => at,
    }
}

fn is_word(each: char) -> bool {
    each.is_alphanumeric() || each == '_'
}

/// A doubled quote stands for itself, so it neither ends the quotation nor begins another.
fn quotation_bytes(rest: &str, quote: char) -> usize {
    let mut at = 1;
    while let Some(end) = rest[at..].find(quote) {
        at += end + 1;
        if !rest[at..].starts_with(quote) {
            return at;
        }
        at += 1;
    }
    rest.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotations_and_comments_hide_semicolons() {
        let check = |sql, expected: &[&str]| {
            let found: Vec<&str> = tokens(sql).iter().map(|token| token.text).collect();
            assert_eq!(found, expected, "{sql}");
        };
        check("select 'a;''b' -- ; x\n, \"c;\"", &["select", "'a;''b'", ",", "\"c;\""]);
        check("/* ; */ select $1+$x", &["select", "$1", "+", "$x"]);
        check("select $t$ it's; $t$;", &["select", "$t$ it's; $t$", ";"]);
        check("/* /* a */ ; */ select /*/", &["select", "/*/"]);
        check("a -- x\rb -- \0\nc", &["a", "b", "\0\nc"]);
        check("\u{feff}a$$;1.5e3e'\\'' -- x\n'b'", &["a$$", ";", "1.5e3", "e'\\'' -- x\n'b'"]);
        check("select 'open", &["select", "'open"]);
        check(r"select E'a\'b -- x', e'''' ;", &["select", r"E'a\'b -- x'", ",", "e''''", ";"]);
        check(r"select e'\\' from e", &["select", r"e'\\'", "from", "e"]);
        check("select 名 from \u{3000}t", &["select", "名", "from", "t"]);
        assert_eq!(trimmed("select 1 ; -- end\n ;"), "select 1");
        assert_eq!(trimmed("; /* ; */ ;select ';';"), "select ';'");
        assert_eq!((trimmed(" -- nothing"), trimmed(";;")), ("", ""));
    }
}
