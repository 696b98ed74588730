//! Says in a result's schema which columns of the reports in a statement are amounts in fen.

const MARK: &str = "/* in fen: ";
pub(crate) const KEY: &str = "hearth.units";

/// A comment for the SQL of a report that has this column.
pub fn fen_mark(column: &str) -> String {
    format!("{MARK}{} */", column.replace(['*', '/', ' '], "_"))
}

/// The columns that such comments name.
pub(crate) fn marked(sql: &str) -> impl Iterator<Item = &str> {
    sql.split(MARK).skip(1).filter_map(|it| Some(it.split_once(' ')?.0))
}

/// The metadata for each such comment.
pub(crate) fn of(sql: &str) -> impl Iterator<Item = (&'static str, String)> {
    marked(sql).map(|column| (KEY, format!("{column}: fen")))
}
