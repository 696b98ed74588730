//! `(region := '3301', min_age := 80)`: what a query with a name is asked with.

use crate::{
    Error,
    database::lexer::{Token, tokens},
};

const HOW: &str = "arguments are values by name, as in (region := '3301', min_age := 80, on_day := DATE '2026-01-31')";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Argument {
    pub name: String,
    /// As people type it: a text without its quotes, a list with commas between. Empty if it is computed.
    pub text: String,
    /// As it stands in SQL.
    pub sql: String,
    /// It is an expression, whose value only the database knows.
    pub is_computed: bool,
}

type Words<'a, 'b> = &'a [Token<'b>];

/// The arguments in the brackets that may begin at a word, and the word behind them. The first ones take their
/// names from `positional` if they have none.
pub(super) fn read(
    words: &[Token<'_>],
    at: usize,
    positional: &[&str],
) -> (Result<Vec<Argument>, Error>, usize) {
    if words.get(at).is_none_or(|word| word.text != "(") {
        return (Ok(Vec::new()), at);
    }
    match split(words, at) {
        Some((items, end)) => (arguments(&items, positional), end),
        None => (Err(Error::Query(HOW.to_owned())), words.len()),
    }
}

fn arguments(items: &[Words<'_, '_>], positional: &[&str]) -> Result<Vec<Argument>, Error> {
    let (mut all, mut seen) = (Vec::new(), std::collections::BTreeSet::new());
    for (at, item) in items.iter().enumerate() {
        let (name, value) = name_and_value(item);
        let name = name.or_else(|| positional.get(at).map(|name| (*name).to_owned()));
        let name =
            name.filter(|_| !value.is_empty()).ok_or_else(|| Error::Query(HOW.to_owned()))?;
        if !seen.insert(name.clone()) {
            return Err(Error::Query(format!("the argument {name:.64} is given twice")));
        }
        if value.iter().any(|word| word.parameter().is_some()) {
            return Err(Error::Query(format!(
                "the parameter in the argument {name:.64} has no value: prepare the statement and bind it"
            )));
        }
        let (text, sql) = (list(value).or_else(|| literal(value)), joined(value));
        let is_computed = text.is_none();
        let sql = if is_computed && !sql.ends_with(']') { format!("({sql})") } else { sql };
        all.push(Argument { name, text: text.unwrap_or_default(), sql, is_computed });
    }
    Ok(all)
}

/// What stands between the commas of the brackets that open at a word, and the word behind them.
pub(super) fn split<'a, 'b>(
    words: Words<'a, 'b>,
    at: usize,
) -> Option<(Vec<Words<'a, 'b>>, usize)> {
    words.get(at).filter(|word| ["(", "["].contains(&word.text))?;
    let (mut items, mut start, mut depth) = (Vec::new(), at + 1, 0);
    for (end, word) in words.iter().enumerate().skip(at + 1) {
        match word.text {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" if depth > 0 => depth -= 1,
            ")" | "]" | "}" => {
                items.extend((start < end).then(|| &words[start..end]));
                return Some((items, end + 1));
            }
            "," if depth == 0 => {
                items.push(&words[start..end]);
                start = end + 1;
            }
            _ => {}
        }
    }
    None
}

/// A name is followed by `:=`, `=>` or `=`.
pub(super) fn name_and_value<'a, 'b>(item: Words<'a, 'b>) -> (Option<String>, Words<'a, 'b>) {
    let signs = item.iter().skip(1).take(2).take_while(|word| word.is_one_of(&[":", "=", ">"]));
    if signs.clone().any(|word| word.text == "=") {
        (item[0].name(), &item[1 + signs.count()..])
    } else {
        (None, item)
    }
}

/// The words as SQL, without comments.
pub(super) fn joined(words: Words<'_, '_>) -> String {
    let gap = |at: usize| if at > 0 && words[at - 1].end() < words[at].start { " " } else { "" };
    words.iter().enumerate().flat_map(|(at, word)| [gap(at), word.text]).collect()
}

/// The text of literals in brackets.
fn list(value: Words<'_, '_>) -> Option<String> {
    let (items, _) = split(value, 0).filter(|(_, end)| *end == value.len())?;
    Some(items.into_iter().map(literal).collect::<Option<Vec<_>>>()?.join(","))
}

fn literal(value: Words<'_, '_>) -> Option<String> {
    match value {
        [kind, text] if kind.is_one_of(&["date", "timestamp", "timestamptz", "interval"]) => {
            text.quoted()
        }
        [text] if text.quoted().is_some() => text.quoted(),
        [word] if word.is_one_of(&["true", "false", "null"]) => Some(word.text.to_lowercase()),
        _ => Some(joined(value)).filter(|number| number.parse().is_ok_and(f64::is_finite)),
    }
}

/// A question's text with a value for each `$name` in it; with NULL for each where there are no arguments at all.
pub fn with_arguments(sql: &str, arguments: Option<&[Argument]>) -> Result<String, Error> {
    let (mut out, mut copied) = (String::new(), 0);
    let mut wanted = Vec::new();
    for word in tokens(sql) {
        let name = word.parameter();
        if name.is_some_and(|name| !name.starts_with(|sign: char| !sign.is_numeric())) {
            return Err(Error::Query(
                "parameters of a view have names, such as $street".to_owned(),
            ));
        }
        let Some(name) = name.map(str::to_lowercase) else { continue };
        let given = arguments.map(|all| all.iter().find(|each| each.name == name));
        let value = match given {
            None => "NULL",
            Some(Some(argument)) => &argument.sql,
            Some(None) => return Err(Error::Query(format!("it wants a value for {name}: {HOW}"))),
        };
        // Behind IN a list in brackets would be one item.
        let (open, close) = if value.starts_with('[') { (" ", " ") } else { ("(", ")") };
        out.extend([&sql[copied..word.start], open, value, close]);
        copied = word.end();
        wanted.push(name);
    }
    match arguments.unwrap_or_default().iter().find(|each| !wanted.contains(&each.name)) {
        Some(other) => Err(Error::Query(format!("it has no parameter {:.64}", other.name))),
        None => Ok(out + &sql[copied..]),
    }
}
