use super::*;
use crate::table::Cell;

fn column(field: &str, kind: ValueType, class: Class) -> Change {
    let (table, name) = field.split_once('.').unwrap();
    let column = SiteColumn {
        name: name.into(),
        title: format!("{name}栏"),
        kind,
        class,
        headings: Vec::new(),
    };
    Change::Column { table: table.into(), column }
}

fn gifts() -> Site {
    let table = Change::Table {
        name: "gifts".into(),
        title: "慰问".into(),
        about: "resident".into(),
        class: Class::Personal,
        key: Some("festival".into()),
    };
    let changes = [table, column("gifts.yuan", ValueType::Integer, Class::Sensitive)];
    changes.iter().fold(Site::default(), |site, change| {
        Site::of([change.apply(&site, COLUMNS_MAX, &|_, _| false).unwrap().unwrap().declaration()])
    })
}

#[test]
fn a_record_becomes_rows_that_fit_the_register() {
    let site = gifts();
    let (table, register) = (&site.tables[0], civil::table("resident_value").unwrap());
    let record =
        |key, yuan| table.rows("r1", &[(&table.columns[0], key), (&table.columns[1], yuan)]);
    let mut rows = record(Cell::text("重阳"), Cell::Int(200)).unwrap();
    assert_eq!(rows.len(), 3);
    for row in &rows {
        assert_eq!((register.check(row), site.check_row(register, row)), (Ok(()), Ok(())));
    }
    rows[2][ITEM] = Cell::text("");
    assert_eq!(register.key_of(&rows[2]).unwrap(), value_key("r1", "resident", "gifts.yuan"));
    assert!(site.check_row(register, &rows[2]).is_err());
    assert!(Site::default().check_row(register, &rows[0]).is_err());
    assert!(record(Cell::Null, Cell::Int(200)).is_err());
    for wrong in [Cell::Int(i64::MAX), Cell::Real(0.5), Cell::text("200")] {
        assert!(record(Cell::text("重阳"), wrong).is_err());
    }
}

#[test]
fn stored_values_keep_their_meaning() {
    let site = gifts();
    let is_taken = |change: &Change| {
        [false, true].map(|full| change.apply(&site, COLUMNS_MAX, &|_, _| full).is_ok())
    };
    assert_eq!(is_taken(&column("gifts.yuan", ValueType::Integer, Class::Personal)), [true, true]);
    assert_eq!(is_taken(&column("gifts.yuan", ValueType::Text, Class::Sensitive)), [true, false]);
    assert_eq!(is_taken(&Change::Drop { table: "gifts".into(), column: None }), [true, false]);
    assert_eq!(is_taken(&column("gifts.yuan", ValueType::Integer, Class::Open)), [false, false]);
    for wrong in ["gifts.as_of", "gifts.Yuan", "resident.sex", "alert.remark"] {
        assert_eq!(
            is_taken(&column(wrong, ValueType::Text, Class::Personal)),
            [false, false],
            "{wrong}"
        );
    }
}
