//! DuckDB reads back exactly what `schema::sql` quotes.

use arrow::util::display::array_value_to_string;
use schema::sql::{identifier, literal};

use crate::folder::{ask, number, open};

#[tokio::test]
async fn literals_and_identifiers_round_trip() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let texts = "O'Brien|''|\"|a\"\"b|\\|\\'|'; SELECT 1 --|/*|$$|?|a.b|select|'\n'|张\u{3000}三";
    for text in texts.split('|') {
        let sql = format!("SELECT {} AS {}", literal(text), identifier(text));
        let batch = ask(&warehouse, &sql).await.unwrap().remove(0);
        assert_eq!(batch.schema().field(0).name(), text);
        assert_eq!(array_value_to_string(batch.column(0), 0).unwrap(), text);
    }
    assert_eq!(number(&warehouse, &format!("SELECT length({})", literal(""))).await, 0);
    // DuckDB stops reading at a NUL, which must not shorten a value silently.
    assert!(ask(&warehouse, &format!("SELECT {}", literal("a\0b"))).await.is_err());
}
