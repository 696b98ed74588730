//! The text of an expression into a tree, before anything in it has a meaning.

use crate::date::Date;
use crate::exact::Exact;
use crate::fault::Cause;
use crate::unit::Unit;

/// The longest text of an expression, in bytes.
const BYTES_MAX: usize = 2_048;
/// The most numbers, names and operations in one.
const PARTS_MAX: usize = 256;
/// How deep parentheses, functions and signs may stand in each other.
const DEPTH_MAX: usize = 32;

/// A part of an expression, and the character where it begins.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Part {
    pub(crate) at: usize,
    pub(crate) what: Syntax,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Syntax {
    Number(Exact, Unit),
    Date(Date),
    /// Between single quotes: a word of a list, or a clause.
    Text(String),
    Name(String),
    Call(String, Vec<Part>),
    Not(Box<Part>),
    Negative(Box<Part>),
    Pair(Sign, Box<Part>, Box<Part>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    Or,
    And,
    LessOrEqual,
    GreaterOrEqual,
    Equal,
    NotEqual,
    Less,
    Greater,
    Plus,
    Minus,
    Times,
    Over,
}

/// Signs by how tightly they bind, the loosest first; longer ones before those that they begin with.
const SIGNS: [&[(&str, Sign)]; 5] = [
    &[("或", Sign::Or), ("or", Sign::Or)],
    &[("且", Sign::And), ("and", Sign::And)],
    &[
        ("<=", Sign::LessOrEqual),
        (">=", Sign::GreaterOrEqual),
        ("==", Sign::Equal),
        ("!=", Sign::NotEqual),
        ("<", Sign::Less),
        (">", Sign::Greater),
    ],
    &[("+", Sign::Plus), ("-", Sign::Minus)],
    &[("*", Sign::Times), ("/", Sign::Over)],
];
/// The level of the signs that compare: what `not` is about binds as tightly.
const COMPARING: usize = 2;

pub(crate) fn parse(text: &str, currency: &str) -> Result<Part, Cause> {
    if text.len() > BYTES_MAX {
        return Err(Cause::Long { parts: PARTS_MAX, bytes: BYTES_MAX });
    }
    let mut parser = Parser { text, currency, at: 0, depth: 0, parts: 0 };
    let part = parser.pair(0)?;
    if !parser.rest().is_empty() {
        return Err(parser.expected("an operator or the end"));
    }
    Ok(part)
}

/// Whether a word stands between parts, or before one.
pub(crate) fn is_sign(word: &str) -> bool {
    ["非", "not"].contains(&word)
        || SIGNS.iter().any(|signs| signs.iter().any(|(sign, _)| *sign == word))
}

pub(crate) fn is_of_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

struct Parser<'a> {
    text: &'a str,
    currency: &'a str,
    at: usize,
    depth: usize,
    parts: usize,
}

impl<'a> Parser<'a> {
    /// What is left, without the space before it.
    fn rest(&mut self) -> &'a str {
        let rest = self.text[self.at..].trim_start();
        self.at = self.text.len() - rest.len();
        rest
    }

    /// Takes a sign; one that is a word is taken only where the word ends.
    fn take(&mut self, sign: &str) -> bool {
        let Some(after) = self.rest().strip_prefix(sign) else { return false };
        if sign.chars().all(is_of_name) && after.starts_with(is_of_name) {
            return false;
        }
        self.at += sign.len();
        true
    }

    fn character(&self) -> usize {
        self.text[..self.at].chars().count() + 1
    }

    fn expected(&mut self, want: &'static str) -> Cause {
        let found = self.rest().chars().next().map_or("the end".to_owned(), String::from);
        Cause::Expected { at: self.character(), want, found }
    }

    fn part(&mut self, at: usize, what: Syntax) -> Result<Part, Cause> {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            return Err(Cause::Long { parts: PARTS_MAX, bytes: BYTES_MAX });
        }
        Ok(Part { at, what })
    }

    fn pair(&mut self, level: usize) -> Result<Part, Cause> {
        let Some(signs) = SIGNS.get(level) else { return self.operand() };
        if level == COMPARING && (self.take("非") || self.take("not")) {
            let at = self.character();
            self.deeper()?;
            let denied = self.pair(COMPARING)?;
            self.depth -= 1;
            return self.part(at, Syntax::Not(Box::new(denied)));
        }
        let mut left = self.pair(level + 1)?;
        while let Some((_, sign)) = signs.iter().find(|(sign, _)| self.take(sign)) {
            let right = self.pair(level + 1)?;
            let at = left.at;
            left = self.part(at, Syntax::Pair(*sign, Box::new(left), Box::new(right)))?;
            if level == COMPARING {
                break;
            }
        }
        Ok(left)
    }

    fn deeper(&mut self) -> Result<(), Cause> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Cause::Deep { at: self.character(), max: DEPTH_MAX });
        }
        Ok(())
    }

    fn operand(&mut self) -> Result<Part, Cause> {
        self.deeper()?;
        let rest = self.rest();
        let at = self.character();
        let part = if self.take("-") {
            let of = self.operand()?;
            self.part(at, Syntax::Negative(Box::new(of)))?
        } else if self.take("(") {
            let inner = self.pair(0)?;
            self.close()?;
            inner
        } else if rest.starts_with(|letter: char| letter.is_ascii_digit()) {
            self.number(rest, at)?
        } else if let Some(quoted) = rest.strip_prefix('\'') {
            let Some((text, _)) = quoted.split_once('\'') else {
                return Err(self.expected("a second ' after what is quoted"));
            };
            self.at += text.len() + 2;
            self.part(at, Syntax::Text(text.to_owned()))?
        } else if rest.starts_with(is_of_name) {
            self.name(rest, at)?
        } else {
            return Err(self.expected("a number, a name or ("));
        };
        self.depth -= 1;
        Ok(part)
    }

    fn close(&mut self) -> Result<(), Cause> {
        if self.take(")") { Ok(()) } else { Err(self.expected(")")) }
    }

    /// A date, or a number with its unit.
    fn number(&mut self, rest: &str, at: usize) -> Result<Part, Cause> {
        if let Some(date) = rest.get(..10).and_then(Date::parse) {
            self.at += 10;
            return self.part(at, Syntax::Date(date));
        }
        let is_digit = |letter: char| letter.is_ascii_digit() || letter == '.';
        let end = rest.find(|letter| !is_digit(letter)).unwrap_or(rest.len());
        let number = Exact::parse(&rest[..end]).ok_or_else(|| self.expected("a number"))?;
        let after = &rest[end..];
        let word = |text: &str| text.find(|letter| !is_of_name(letter)).unwrap_or(text.len());
        let mut length = if after.starts_with('%') { 1 } else { word(after) };
        if &after[..length] == self.currency && after[length..].starts_with('/') {
            // `元/月` is a unit; `元/2` and `元 / 人数` are divisions.
            let each = length + 1 + word(&after[length + 1..]);
            if Unit::parse(&after[..each], self.currency).is_some() {
                length = each;
            }
        }
        let Some((unit, scale)) = Unit::parse(&after[..length], self.currency) else {
            return Err(Cause::Unit {
                word: after[..length].to_owned(),
                currency: self.currency.to_owned(),
            });
        };
        self.at += end + length;
        let number = number.times(scale).ok_or_else(|| self.expected("a smaller number"))?;
        self.part(at, Syntax::Number(number, unit))
    }

    fn name(&mut self, rest: &str, at: usize) -> Result<Part, Cause> {
        let name = &rest[..rest.find(|letter| !is_of_name(letter)).unwrap_or(rest.len())];
        self.at += name.len();
        if !self.take("(") {
            return self.part(at, Syntax::Name(name.to_owned()));
        }
        let mut given = Vec::new();
        if !self.rest().starts_with(')') {
            loop {
                given.push(self.pair(0)?);
                if !self.take(",") && !self.take("，") {
                    break;
                }
            }
        }
        self.close()?;
        self.part(at, Syntax::Call(name.to_owned(), given))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_stand_behind_their_numbers() {
        let number = |text: &str| match parse(text, "元").unwrap().what {
            Syntax::Number(number, unit) => unit.text(number, "元"),
            other => panic!("{other:?}"),
        };
        assert_eq!(number("9998.40元/年"), "9998.4元/年");
        assert_eq!(number("80岁"), "80岁");
        assert_eq!(number("25%"), "0.25");
        assert!(matches!(parse("50元/2", "元").unwrap().what, Syntax::Pair(Sign::Over, ..)));
        assert!(matches!(parse("2027-03-31", "元").unwrap().what, Syntax::Date(_)));
    }

    #[test]
    fn words_and_signs_mean_the_same() {
        let han = parse("a > 1 且 非 b == 2 或 c", "元").unwrap();
        let latin = parse("(a > 1 and (not (b == 2))) or c", "元").unwrap();
        let shape =
            |part: &Part| format!("{part:?}").replace(|letter: char| letter.is_ascii_digit(), "");
        assert_eq!(shape(&han), shape(&latin));
    }

    #[test]
    fn every_refusal_says_where() {
        for (text, want) in [
            ("1 +", "character 4: a number, a name or ( is missing before \"the end\""),
            ("(a", "character 3: ) is missing"),
            ("a b", "character 3: an operator or the end"),
            ("a < b < c", "character 7: an operator"),
            ("5英镑", "\"英镑\" is no unit"),
            ("1.2.3", "a number"),
        ] {
            let said = parse(text, "元").unwrap_err().to_string();
            assert!(said.contains(want), "{text}: {said}");
        }
        let deep = format!("{}1{}", "(".repeat(40), ")".repeat(40));
        assert!(parse(&deep, "元").unwrap_err().to_string().contains("nested"));
        assert!(parse(&format!("1{}", "+1".repeat(200)), "元").is_err());
        assert!(parse(&"非 ".repeat(300), "元").is_err());
    }
}
