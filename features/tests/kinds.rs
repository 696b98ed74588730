//! The page of events says of each kind what the doors do.

use schema::Kind;

/// What stands of a kind in the table, up to its meaning.
fn row(kind: Kind) -> String {
    let measure = kind.measure();
    let others: Vec<&str> = measure.scales.iter().skip(1).map(|scale| scale.name).collect();
    let others = if measure.is_signal { "any".to_owned() } else { others.join(", ") };
    let unsaid = measure.unsaid.map_or_else(|| "refused".to_owned(), |value| value.to_string());
    format!("| `{kind}` | {} | {others} | {} | {unsaid} | ", measure.unit, measure.possible())
}

#[test]
fn every_kind_stands_in_its_page_as_the_doors_have_it() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/events.md");
    let page = std::fs::read_to_string(page).expect("docs/events.md is there");
    let wanted: Vec<String> = Kind::ALL.iter().map(|kind| row(*kind)).collect();
    // A row without a meaning is no longer than its beginning and a bar.
    let stands =
        |row: &str| page.lines().any(|line| line.len() > row.len() + 2 && line.starts_with(row));
    let missing: Vec<&String> = wanted.iter().filter(|row| !stands(row)).collect();
    assert!(missing.is_empty(), "docs/events.md lacks\n{missing:#?}");
}
