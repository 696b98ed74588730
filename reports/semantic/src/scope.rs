//! Resolves the names in expressions, and collects the joins that they need.

use crate::lexer::{Class, Token, tokens};
use crate::{Model, unknown};
use schema::sql::identifier;
use std::collections::BTreeSet;

const DEPTH_MAX: usize = 16;
const EXPANDED_BYTES_MAX: usize = 32 * 1024;
/// Keywords that can stand where a column could.
const PREFIXES: &str = "case when not distinct from interval array both leading trailing in like ilike between similar to";
const CONSTANTS: &str = "null true false current_date current_timestamp";
/// Keywords that are followed by an operand.
const INFIXES: &str = "and or then else is glob escape for zone";

/// A join to at most one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Join {
    /// The facts that lead to it, joined by `/`. It is the alias in SQL.
    pub(crate) path: String,
    pub(crate) foreign_key: String,
}

pub(crate) fn fact_of(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(crate) struct Scope<'a> {
    model: &'a Model,
    /// Each join follows those that it depends on.
    pub(crate) joins: Vec<Join>,
    /// The facts and columns whose values the expressions need, each with whether every row should have one.
    pub(crate) needs: BTreeSet<(String, String, bool)>,
    uses_day: bool,
    depth: usize,
    /// The named columns being expanded. Inside its own definition a name means the table's column.
    expanding: Vec<(String, String)>,
}

impl<'a> Scope<'a> {
    pub(crate) fn new(model: &'a Model) -> Self {
        Self {
            model,
            joins: Vec::new(),
            needs: BTreeSet::new(),
            uses_day: false,
            depth: 0,
            expanding: Vec::new(),
        }
    }

    /// An expression that may use only the fact's own row.
    pub(crate) fn own(model: &'a Model, fact: &str, sql: &str) -> Result<String, String> {
        let mut scope = Self::new(model);
        let expanded = scope.expand(fact, sql)?;
        if scope.uses_day || !scope.joins.is_empty() {
            return Err(format!("a key or date cannot use `$day` or another fact: `{sql}`"));
        }
        Ok(expanded)
    }

    /// The expression in parentheses, with named columns inlined and all others qualified.
    pub(crate) fn expand(&mut self, path: &str, sql: &str) -> Result<String, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("columns or joins are circular, or nested over {DEPTH_MAX} deep"));
        }
        let tokens = tokens(sql)?;
        let (mut out, mut at, mut after_operand) = (String::new(), 0, false);
        while let Some(token) = tokens.get(at) {
            out.push_str(token.gap);
            if token.is_any("select over lambda") {
                return Err(format!("`{}` belongs in the `sql` of a fact", token.text));
            } else if token.class == Class::Parameter {
                self.uses_day = true;
                out.push_str(match token.text {
                    "$day" => "_window._day",
                    "$day_number" => "_window._day_number",
                    other => return Err(unknown("parameter", other, ["$day", "$day_number"])),
                });
            } else if after_operand || !is_column(&tokens, at) {
                out.push_str(token.text);
            } else if let [dot, column, ..] = &tokens[at + 1..]
                && dot.text == "."
            {
                let name = token.name();
                let joined = self.reach(path, &format!("`{name}`"), |fact| fact == name)?;
                self.note_need(&joined, &column.name(), (&tokens[..at], &tokens[at + 3..]))?;
                out.push_str(&self.column(&joined, &column.name())?);
                at += 2;
            } else {
                self.note_need(path, &token.name(), (&tokens[..at], &tokens[at + 1..]))?;
                out.push_str(&self.column(path, &token.name())?);
            }
            if out.len() > EXPANDED_BYTES_MAX {
                return Err(format!("an expression expands to over {EXPANDED_BYTES_MAX} bytes"));
            }
            after_operand = match token.class {
                Class::Sign => token.is_any(") ] } :: ."),
                _ => !token.is_any(PREFIXES) && !token.is_any(INFIXES),
            };
            at += 1;
        }
        self.depth -= 1;
        Ok(format!("({out})"))
    }

    /// An expression that asks for NULL, or has a default for it, does not need the column to be filled.
    fn note_need(
        &mut self,
        path: &str,
        name: &str,
        (before, after): (&[Token<'_>], &[Token<'_>]),
    ) -> Result<(), String> {
        let fact = self.model.fact(fact_of(path))?;
        let is_followed_by =
            |word| matches!(after, [is, next, ..] if is.is_any("is") && next.is_any(word));
        let has_default = matches!(before, [.., function, _] if function.is_any("coalesce"));
        let is_named =
            fact.columns.contains_key(name) && self.expanding.last().is_none_or(|it| it.1 != name);
        if fact.coverage.contains_key(name) || !(is_named || has_default || is_followed_by("null"))
        {
            self.needs.insert((fact_of(path).to_owned(), name.to_owned(), !is_followed_by("not")));
        }
        Ok(())
    }

    fn column(&mut self, path: &str, name: &str) -> Result<String, String> {
        let column = (path.to_owned(), name.to_owned());
        match self.model.fact(fact_of(path))?.columns.get(name) {
            Some(sql) if self.expanding.last() != Some(&column) => {
                self.expanding.push(column);
                let expanded = self.expand(path, sql);
                self.expanding.pop();
                expanded
            }
            _ => Ok(format!("\"{path}\".{}", identifier(name))),
        }
    }

    /// A dimension's value as text, for a row of this fact.
    pub(crate) fn dimension(&mut self, fact: &str, name: &str) -> Result<String, String> {
        let (path, sql) = self.dimension_source(fact, name)?;
        Ok(format!("{}::VARCHAR", self.expand(&path, sql)?))
    }

    pub(crate) fn dimension_source(
        &mut self,
        fact: &str,
        name: &str,
    ) -> Result<(String, &'a str), String> {
        let on = &self.model.dimension(name)?.on;
        let path =
            self.reach(fact, &format!("the dimension `{name}`"), |it| on.contains_key(it))?;
        let sql = &on[fact_of(&path)];
        Ok((path, sql))
    }

    /// Joins the nearest wanted fact, and returns its path.
    fn reach(
        &mut self,
        from: &str,
        what: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<String, String> {
        let mut path = from.to_owned();
        for step in self.model.route(fact_of(from), what, is_wanted)? {
            let next = format!("{path}/{step}");
            if self.joins.iter().all(|join| join.path != next) {
                let foreign_key =
                    self.expand(&path, &self.model.fact(fact_of(&path))?.joins[step])?;
                self.joins.push(Join { path: next.clone(), foreign_key });
            }
            path = next;
        }
        Ok(path)
    }
}

/// Whether a token in the place of an operand is a column, and not a function, type or keyword.
fn is_column(tokens: &[Token<'_>], at: usize) -> bool {
    let token = &tokens[at];
    let next = tokens.get(at + 1);
    token.is_name()
        && !token.is_any(PREFIXES)
        && !token.is_any(CONSTANTS)
        && !next.is_some_and(|next| next.is_any("( :=") || next.text.starts_with('\''))
        && (at < 2 || !tokens[at - 2].is_any("extract"))
}

impl Model {
    /// The shortest chain of joins to a wanted fact. Two of equal length are ambiguous.
    pub(crate) fn route(
        &self,
        from: &str,
        what: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<&str>, String> {
        let mut seen = BTreeSet::from([from]);
        let mut routes = vec![(from, Vec::new())];
        while !routes.is_empty() {
            let mut found = routes.iter().filter(|(end, _)| is_wanted(end));
            if let Some((_, route)) = found.next() {
                let Some((_, other)) = found.next() else { return Ok(route.clone()) };
                let (one, other) = (route.join("/"), other.join("/"));
                return Err(format!(
                    "fact `{from}` reaches {what} by both {one} and {other}: declare it on `{from}`"
                ));
            }
            let mut longer: Vec<(&str, Vec<&str>)> = Vec::new();
            for (end, route) in &routes {
                for next in self.fact(end)?.joins.keys().map(String::as_str) {
                    if !seen.contains(next) && longer.iter().filter(|it| it.0 == next).count() < 2 {
                        longer.push((next, [route.as_slice(), &[next]].concat()));
                    }
                }
            }
            seen.extend(longer.iter().map(|(end, _)| *end));
            routes = longer;
        }
        Err(format!("fact `{from}` has no join that leads to {what}"))
    }
}
