//! Just enough of SQL's words to see where a statement begins and ends.

/// One word, quotation or sign, as a range of the text's bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Token<'a> {
    pub(crate) text: &'a str,
    pub(crate) start: usize,
}

impl Token<'_> {
    pub(crate) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(crate) fn is(&self, word: &str) -> bool {
        self.text.eq_ignore_ascii_case(word)
    }

    pub(crate) fn is_one_of(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.is(word))
    }

    /// What it names, in small letters: with quotes or without, DuckDB finds names in any case.
    pub(crate) fn name(&self) -> Option<String> {
        let name = self.text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        let name = name.unwrap_or(self.text);
        (!name.is_empty() && name.chars().all(is_word)).then(|| name.to_lowercase())
    }

    /// The text between its quotes.
    pub(crate) fn quoted(&self) -> Option<String> {
        Some(self.text.strip_prefix('\'')?.strip_suffix('\'')?.replace("''", "'"))
    }
}

/// The tokens of a statement, without blanks and comments.
pub(crate) fn tokens(sql: &str) -> Vec<Token<'_>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(rest) = sql.get(at..).filter(|rest| !rest.is_empty()) {
        let blank = blank_bytes(rest);
        let length = if blank > 0 { blank } else { token_bytes(rest) };
        if blank == 0 {
            found.push(Token { text: &rest[..length], start: at });
        }
        at += length;
    }
    found
}

/// The statement without semicolons before its first word, and without all that follows its last: so it can be put
/// into another.
pub(crate) fn trimmed(sql: &str) -> &str {
    let all = tokens(sql);
    let start = all.iter().take_while(|token| token.text == ";").last().map_or(0, Token::end);
    let last = all.iter().rfind(|token| token.text != ";");
    last.map_or("", |token| &sql[start..token.end()])
}

fn blank_bytes(rest: &str) -> usize {
    if rest.starts_with("--") {
        return rest.find('\n').map_or(rest.len(), |end| end + 1);
    }
    if rest.starts_with("/*") {
        return comment_bytes(rest.as_bytes());
    }
    rest.len() - rest.trim_start().len()
}

/// Comments may stand in comments.
fn comment_bytes(rest: &[u8]) -> usize {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 {
        match rest.get(at..at + 2) {
            Some(b"/*") => (at, depth) = (at + 2, depth + 1),
            Some(b"*/") => (at, depth) = (at + 2, depth - 1),
            Some(_) => at += 1,
            None => return rest.len(),
        }
    }
    at
}

fn token_bytes(rest: &str) -> usize {
    let first = rest.chars().next().unwrap_or(' ');
    match first {
        'e' | 'E' if rest[1..].starts_with('\'') => escaped_bytes(rest),
        '\'' | '"' => quotation_bytes(rest, first),
        '$' => dollar_bytes(rest),
        _ if is_word(first) => rest.find(|each| !is_word(each)).unwrap_or(rest.len()),
        _ => first.len_utf8(),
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

/// `E'...'`, where a backslash takes the next sign for itself.
fn escaped_bytes(rest: &str) -> usize {
    let mut signs = rest.char_indices().skip(2).peekable();
    while let Some((at, sign)) = signs.next() {
        let is_doubled = sign == '\'' && signs.peek().is_some_and(|(_, next)| *next == '\'');
        if sign == '\\' || is_doubled {
            signs.next();
        } else if sign == '\'' {
            return at + 1;
        }
    }
    rest.len()
}

/// `$tag$ ... $tag$`, or the name of a parameter.
fn dollar_bytes(rest: &str) -> usize {
    let name = 1 + rest[1..].find(|each| !is_word(each)).unwrap_or(rest.len() - 1);
    if !rest[name..].starts_with('$') {
        return name;
    }
    let tag = &rest[..=name];
    rest[tag.len()..].find(tag).map_or(rest.len(), |end| end + 2 * tag.len())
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
        check("/* /* a */ ; */ select /*/", &["select"]);
        check("select 'open", &["select", "'open"]);
        check(r"select E'a\'b -- x', e'''' ;", &["select", r"E'a\'b -- x'", ",", "e''''", ";"]);
        check(r"select e'\\' from e", &["select", r"e'\\'", "from", "e"]);
        check("select 名 from \u{3000}t", &["select", "名", "from", "t"]);
        assert_eq!(trimmed("select 1 ; -- end\n ;"), "select 1");
        assert_eq!(trimmed("; /* ; */ ;select ';';"), "select ';'");
        assert_eq!((trimmed(" -- nothing"), trimmed(";;")), ("", ""));
    }
}
