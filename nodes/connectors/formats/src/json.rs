//! Reads JSON with errors that name the field.

use serde::Deserialize;

/// A wrong value is named by its field. Broken syntax is named by its column, and by its line only in a text of
/// several: the caller numbers the lines of a file.
pub fn read<'a, T: Deserialize<'a>>(json: &'a [u8]) -> Result<T, String> {
    serde_json::from_slice(json).map_err(|error| {
        let text = error.to_string();
        let cause = text.rsplit_once(" at line ").map_or(text.as_str(), |(cause, _)| cause);
        if error.is_data() {
            // Keeping track of the path is slow, so only a refused text is read that way.
            let mut again = serde_json::Deserializer::from_slice(json);
            let path = serde_path_to_error::deserialize::<_, T>(&mut again).err();
            match path.map(|it| it.path().to_string()) {
                Some(path) if path != "." && !cause.starts_with("unknown field") => {
                    format!("{}: {cause}", path.escape_debug())
                }
                _ => cause.to_owned(),
            }
        } else if error.line() == 1 {
            format!("{cause} at column {}", error.column())
        } else {
            error.to_string()
        }
    })
}

#[cfg(test)]
mod tests {
    use crate::events::ndjson;

    #[test]
    fn an_error_has_one_line_number_and_names_the_field() {
        let error = ndjson(b"{}\n{\"kind\":\"door\",\"event_time_us\":[]}").unwrap_err();
        assert!(error.starts_with("line 2: event_time_us: invalid type"), "{error}");
        assert!(!error.contains("line 1"), "{error}");
        assert_eq!(ndjson(b"{}\n{\"kind\":x}").unwrap_err(), "line 2: expected value at column 9");
    }
}
