//! Column names and cells of a table that is to be scored.

const SHOWN_CHARS: usize = 40;

/// The column of this name. Without an exact match, `Gait Speed` is found as `gait_speed`.
pub(super) fn position(columns: &[String], name: &str) -> Option<usize> {
    let plain = |name: &str| name.replace([' ', '-'], "_");
    let is_spelling = |column: &str| plain(column).eq_ignore_ascii_case(&plain(name));
    let exact = columns.iter().position(|column| column == name);
    exact.or_else(|| columns.iter().position(|column| is_spelling(column)))
}

/// A number or a Boolean. NaN is "unknown".
pub(super) fn number(column: &str, cell: &str) -> Result<f64, String> {
    let parsed = match cell.trim() {
        "true" => Some(1.0),
        "false" => Some(0.0),
        "" => Some(f64::NAN),
        text => text.parse().ok().filter(|value: &f64| !(*value as f32).is_infinite()),
    };
    parsed.ok_or_else(|| {
        format!(
            "{column}: {:?} is not a number",
            cell.chars().take(SHOWN_CHARS).collect::<String>()
        )
    })
}

/// A list as SQL writes it, `[[1, 2], [3, 4]]`, with only spaces between its numbers.
pub(super) fn flattened(cell: &str) -> String {
    if cell.starts_with('[') { cell.replace(['[', ']', ','], " ") } else { cell.to_owned() }
}
