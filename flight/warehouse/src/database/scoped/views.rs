//! The views of `schema/views.sql` as they are written there.

use std::{collections::BTreeMap, sync::LazyLock};

use super::{
    super::lexer::{Token, tokens},
    names::name_of,
};

pub(super) static DEFINITIONS: LazyLock<BTreeMap<String, &str>> = LazyLock::new(|| {
    let text = include_str!("../../../schema/views.sql");
    let words = tokens(text);
    let statements = words.split(|word| word.text == ";");
    let definition = |words: &[Token<'_>]| {
        let view = words.iter().position(|word| word.is("view"))?;
        let begins = words.iter().position(|word| word.is("as"))?;
        // A macro has no VIEW before its AS.
        let name = words.get(begins.checked_sub(1)?).filter(|_| view < begins)?;
        let (first, last) = (words.get(begins + 1)?, words.last()?);
        Some((name_of(name.text), &text[first.start..last.start + last.text.len()]))
    };
    statements.filter_map(definition).collect()
});

/// The tables below a view that has classes of its own, and so is copied like a table. The history comes first,
/// because the past of the others is read from it.
pub(in crate::database) fn classed_sources(name: &str) -> Option<&'static [&'static str]> {
    match name {
        "v_home_history" => Some(&["register_history", "resident", "household"]),
        "v_former_payment" => Some(&["register_history", "resident"]),
        "v_visit" => Some(&["visit"]),
        _ => None,
    }
}

/// What a view selects.
pub(in crate::database) fn definition(name: &str) -> Option<&'static str> {
    DEFINITIONS.get(name).copied()
}

#[cfg(test)]
mod tests {
    use schema::dictionary::is_classed;

    use super::*;

    #[test]
    fn every_view_is_classed_or_made_of_tables() {
        assert!(DEFINITIONS.len() >= 16, "{}", DEFINITIONS.len());
        for (name, text) in &*DEFINITIONS {
            assert_eq!(
                text.contains("$live") || classed_sources(name).is_some(),
                is_classed(name),
                "{name}"
            );
        }
        let timeline = definition("v_timeline").unwrap();
        assert!(timeline.starts_with("SELECT resident_key") && timeline.ends_with("death_case"));
    }
}
