//! Quoting for generated SQL. Prefer a bound parameter where a statement can take one.

/// A string literal that evaluates to `text`. Backslashes have no special meaning in it.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A quoted identifier for one table, column or alias. A dot is part of the name.
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
