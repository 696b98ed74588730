//! One line of the file, opened: the cells of a delimited line or the value of a JSON line.

use crate::line_texts;
use schema::Text;
use serde_json::Value;
use std::borrow::Cow;

/// The most cells a delimited line may have.
pub(super) const CELLS_MAX: usize = 1_024;

/// Old programs end lines so. A file of such lines is read; here some do and some do not.
pub(super) const BARE_RETURN: &str = "lines end in CR alone: save the file with LF or CR LF";

/// How a delimited line is cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cut {
    /// `None` cuts at runs of white space.
    pub(super) delimiter: Option<char>,
    pub(super) quote: Option<char>,
    pub(super) trim: bool,
}

/// What a mapping's places are looked up in.
#[derive(Clone, Debug)]
pub(super) enum Row<'a> {
    Cells {
        cells: Vec<String>,
        /// What stood between them; nothing for white space.
        delimiter: Option<char>,
    },
    Json(Value),
    /// A message: its payload, a text where it is no JSON, and the named levels of its topic.
    Message {
        payload: Value,
        levels: Vec<(&'a str, &'a str)>,
    },
    /// A row that has, in the place of a list, one element under `*` and its index or name under `#`.
    Element {
        row: &'a Self,
        list: &'a str,
        name: &'a str,
        element: &'a Value,
    },
}

impl Row<'_> {
    pub(super) fn cell(&self, column: usize) -> Option<&str> {
        match self {
            Self::Cells { cells, .. } => cells.get(column).map(String::as_str),
            _ => None,
        }
    }

    pub(super) fn delimiter(&self) -> Option<char> {
        match self {
            Self::Cells { delimiter, .. } => *delimiter,
            _ => None,
        }
    }

    /// A level of a message's topic.
    pub(super) fn level(&self, name: &str) -> Option<&str> {
        match self {
            Self::Message { levels, .. } => levels.iter().find(|it| it.0 == name).map(|it| it.1),
            Self::Element { row, .. } => row.level(name),
            _ => None,
        }
    }

    pub(super) fn value(&self, pointer: &str) -> Option<&Value> {
        match self {
            Self::Cells { .. } => None,
            Self::Json(value) | Self::Message { payload: value, .. } => follow(value, pointer),
            Self::Element { row, list, element, .. } => {
                match pointer.strip_prefix(list).and_then(|it| it.strip_prefix("/*")) {
                    Some(inside) => follow(element, inside),
                    None => row.value(pointer),
                }
            }
        }
    }

    /// A text, number or truth at a JSON pointer; anything else counts as missing.
    pub(super) fn pointer(&self, pointer: &str) -> Option<Cow<'_, str>> {
        if let Self::Element { list, name, .. } = self
            && pointer.strip_suffix("/#") == Some(list)
        {
            return Some(Cow::Borrowed(name));
        }
        match self.value(pointer)? {
            Value::String(text) => Some(text.into()),
            Value::Number(number) => Some(number.to_string().into()),
            Value::Bool(truth) => Some(if *truth { "true" } else { "false" }.into()),
            _ => None,
        }
    }
}

/// [`Value::pointer`], which allocates twice for each key, without that cost.
fn follow<'a>(mut value: &'a Value, mut pointer: &str) -> Option<&'a Value> {
    while !pointer.is_empty() {
        let rest = pointer.strip_prefix('/')?;
        let (key, rest) = rest
            .split_at(rest.bytes().position(|it| matches!(it, b'/' | b'~')).unwrap_or(rest.len()));
        match value {
            Value::Object(fields) if !rest.starts_with('~') => {
                (value, pointer) = (fields.get(key)?, rest);
            }
            _ => return value.pointer(pointer),
        }
    }
    Some(value)
}

/// What stands between the cells of most files.
const DELIMITERS: [(char, &str); 4] = [('\t', "\\t"), (';', ";"), (',', ","), ('|', "|")];

impl Cut {
    /// The same with another delimiter, that cuts a line so that it has what the mapping looks for.
    pub(super) fn other(&self, line: &str, fits: impl Fn(&[String]) -> bool) -> Option<Self> {
        let others = DELIMITERS.iter().filter(|(letter, _)| Some(*letter) != self.delimiter);
        let mut cuts = others.map(|(letter, _)| Self { delimiter: Some(*letter), ..self.clone() });
        cuts.find(|cut| cut.cells(line).is_ok_and(|cells| fits(&cells)))
    }

    /// The delimiter as a mapping says it.
    pub(super) fn written(&self) -> &'static str {
        let known = DELIMITERS.iter().find(|(letter, _)| Some(*letter) == self.delimiter);
        known.map_or("whitespace", |(_, written)| written)
    }

    /// Whether a line has nothing in any cell, as spreadsheets end a table.
    pub(super) fn is_empty(&self, line: &str) -> bool {
        line.chars().all(|letter| letter.is_whitespace() || Some(letter) == self.delimiter)
    }

    pub(super) fn cells(&self, line: &str) -> Result<Vec<String>, Text> {
        let line = line.trim_end_matches('\r');
        let cells = match self.delimiter {
            None if line.contains('\r') => return Err(BARE_RETURN.into()),
            None => line.split_whitespace().map(str::to_owned).collect(),
            Some(delimiter) => self.split(line, delimiter)?,
        };
        if cells.len() > CELLS_MAX {
            return Err(line_texts::line_too_wide(CELLS_MAX, cells.len()));
        }
        Ok(cells)
    }

    fn split(&self, line: &str, delimiter: char) -> Result<Vec<String>, Text> {
        let mut cells = Vec::new();
        let mut cell = String::new();
        // Whether the cell is inside quotes, and whether it had any.
        let (mut inside, mut quoted) = (false, false);
        let mut letters = line.chars().peekable();
        while let Some(letter) = letters.next() {
            if inside {
                // A doubled quote stands for itself.
                inside = Some(letter) != self.quote || letters.next_if_eq(&letter).is_some();
                if inside {
                    cell.push(letter);
                }
            } else if letter == '\r' {
                return Err(BARE_RETURN.into());
            } else if letter == delimiter {
                cells.push(self.finish(&mut cell, quoted));
                quoted = false;
            } else if Some(letter) == self.quote && !quoted && cell.trim().is_empty() {
                cell.clear();
                (inside, quoted) = (true, true);
            } else if !(quoted && letter.is_whitespace()) {
                cell.push(letter);
            }
        }
        if inside {
            return Err(line_texts::line_quote_open());
        }
        cells.push(self.finish(&mut cell, quoted));
        Ok(cells)
    }

    fn finish(&self, cell: &mut String, quoted: bool) -> String {
        let text = std::mem::take(cell);
        if self.trim && !quoted { text.trim().to_owned() } else { text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(delimiter: Option<char>) -> Cut {
        Cut { delimiter, quote: Some('"'), trim: true }
    }

    #[test]
    fn lines_are_cut() {
        let comma = cut(Some(','));
        assert_eq!(comma.cells("a, b ,,c").unwrap(), ["a", "b", "", "c"]);
        assert_eq!(
            comma.cells("\"a,b\",\"say \"\"no\"\"\", \" x \" ").unwrap(),
            ["a,b", "say \"no\"", " x "]
        );
        assert_eq!(comma.cells("5\" pipe,2").unwrap(), ["5\" pipe", "2"]);
        assert!(comma.cells("\"open,2").is_err());
        assert_eq!(comma.cells("a,\"b\rc\"\r").unwrap(), ["a", "b\rc"]);
        assert_eq!(comma.cells("a,b\rc,d").unwrap_err(), BARE_RETURN);
        assert_eq!(cut(None).cells("a b\rc d").unwrap_err(), BARE_RETURN);
        assert_eq!(cut(None).cells("  a \t b  c ").unwrap(), ["a", "b", "c"]);
        assert!(comma.cells(&",".repeat(CELLS_MAX)).is_err());
    }

    #[test]
    fn another_delimiter_is_found_by_what_it_gives() {
        let other = |line: &str| {
            let other = cut(Some('|')).other(line, |cells| cells.len() >= 3);
            other.map(|cut| cut.written())
        };
        assert_eq!(other("a\tb, c\td"), Some("\\t"));
        assert_eq!(other("a;b;c"), Some(";"));
        assert_eq!((other("a|b|c"), other("a,b")), (None, None));
    }

    #[test]
    fn a_pointer_reads_plain_values_only() {
        let row = Row::Json(serde_json::json!({"a": {"b": [1.5, true, null]}, "t": "x"}));
        assert_eq!(row.pointer("/a/b/0").as_deref(), Some("1.5"));
        assert_eq!(row.pointer("/a/b/1").as_deref(), Some("true"));
        assert_eq!(row.pointer("/a/b/2"), None);
        assert_eq!(row.pointer("/a"), None);
        assert_eq!(row.cell(0), None);
    }
}
