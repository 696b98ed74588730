//! `(region := '3301', min_age := 80)`: what a query with a name is asked with.

use crate::{
    Error,
    database::lexer::{Token, tokens},
};

const HOW: &str = "arguments are values by name, as in (region := '3301', min_age := 80, on_day := DATE '2026-01-31')";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Argument {
    pub name: String,
    /// As people type it: a text without its quotes, a list with commas between.
    pub text: String,
    /// As it stands in SQL.
    pub sql: String,
}

/// The arguments in the brackets that may begin at a word, and the word behind them.
pub(super) fn read(words: &[Token<'_>], at: usize) -> (Result<Vec<Argument>, Error>, usize) {
    if words.get(at).is_none_or(|word| word.text != "(") {
        return (Ok(Vec::new()), at);
    }
    let wrong = || Error::Query(HOW.to_owned());
    let Some(length) = words[at..].iter().position(|word| word.text == ")") else {
        return (Err(wrong()), words.len());
    };
    let mut rest = &words[at + 1..at + length];
    let mut all = Vec::new();
    while !rest.is_empty() {
        let Some((argument, behind)) = argument(rest) else { return (Err(wrong()), words.len()) };
        all.push(argument);
        rest = behind;
    }
    (Ok(all), at + length + 1)
}

type Words<'a, 'b> = &'a [Token<'b>];

fn argument<'a, 'b>(words: Words<'a, 'b>) -> Option<(Argument, Words<'a, 'b>)> {
    let (name, rest) = words.split_first()?;
    // `:=`, `=>` or `=`.
    let signs = rest.iter().take(2).take_while(|word| [":", "=", ">"].contains(&word.text)).count();
    let rest =
        Some(&rest[signs..]).filter(|_| rest[..signs].iter().any(|word| word.text == "="))?;
    let (text, sql, rest) = match after(rest, "[") {
        None => value(rest)?,
        Some(mut rest) => {
            let (mut texts, mut items) = (Vec::new(), Vec::new());
            while after(rest, "]").is_none() {
                let (text, sql, behind) = value(rest)?;
                texts.push(text);
                items.push(sql);
                rest = after(behind, ",").unwrap_or(behind);
            }
            (texts.join(","), format!("[{}]", items.join(", ")), &rest[1..])
        }
    };
    let rest = if rest.is_empty() { rest } else { after(rest, ",")? };
    Some((Argument { name: name.name()?, text, sql }, rest))
}

fn after<'a, 'b>(words: Words<'a, 'b>, sign: &str) -> Option<Words<'a, 'b>> {
    words.split_first().filter(|(first, _)| first.text == sign).map(|(_, rest)| rest)
}

fn value<'a, 'b>(words: Words<'a, 'b>) -> Option<(String, String, Words<'a, 'b>)> {
    let length =
        words.iter().position(|word| [",", "]"].contains(&word.text)).unwrap_or(words.len());
    let (value, rest) = words.split_at(length);
    let (text, sql) = match value {
        [kind, text] if kind.is_one_of(&["date", "timestamp", "timestamptz", "interval"]) => {
            (text.quoted()?, format!("{} {}", kind.text, text.text))
        }
        [text] if text.quoted().is_some() => (text.quoted()?, text.text.to_owned()),
        [word] if word.is_one_of(&["true", "false", "null"]) => {
            (word.text.to_lowercase(), word.text.to_owned())
        }
        _ => {
            let number: String = value.iter().map(|word| word.text).collect();
            number.parse().ok().filter(|number: &f64| number.is_finite())?;
            (number.clone(), number)
        }
    };
    Some((text, sql, rest))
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
