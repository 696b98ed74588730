use super::*;

fn read(kind: ColumnType, text: &str) -> Option<Cell> {
    to_cell(&Value::from(text), kind, &Zone::DEFAULT)
}

#[test]
fn what_tables_write_is_read() {
    for text in ["True", "TRUE", "true", "1"] {
        assert_eq!(read(ColumnType::Bool, text), Some(Cell::Bool(true)), "{text}");
    }
    assert_eq!(read(ColumnType::Bool, "False"), Some(Cell::Bool(false)));
    assert_eq!(read(ColumnType::Bool, "maybe"), None);
    assert_eq!(read(ColumnType::Int, "2.0"), Some(Cell::Int(2)));
    assert_eq!(to_cell(&Value::from(2.0), ColumnType::Int, &Zone::DEFAULT), Some(Cell::Int(2)));
    assert_eq!((read(ColumnType::Int, "2.5"), read(ColumnType::Int, "1e300")), (None, None));
    let codes = Cell::Texts(vec!["I10".to_owned(), "E11".to_owned()]);
    for text in ["I10;E11", " I10 ；E11;", "[\"I10\",\"E11\"]"] {
        assert_eq!(read(ColumnType::Texts, text).as_ref(), Some(&codes), "{text}");
    }
    assert_eq!(read(ColumnType::Ints, "1;2.0"), Some(Cell::Ints(vec![1, 2])));
    assert_eq!(read(ColumnType::Ints, "[1,"), None);
}

#[test]
fn a_time_without_an_offset_is_by_the_clock_on_the_wall() {
    let noon = parse_time("2026-11-01T12:00:00+08:00", &Zone::UTC).unwrap();
    for text in ["2026-11-01 12:00:00", "2026-11-01T12:00:00.0", "2026-11-01 12:00"] {
        assert_eq!(parse_time(text, &Zone::DEFAULT), Some(noon), "{text}");
    }
    assert_eq!(parse_time("2026-11-01", &Zone::DEFAULT), Some(noon - 12 * 60 * MINUTE_US));
    assert_eq!(
        (parse_time("2026-11-31", &Zone::DEFAULT), parse_time("yesterday", &Zone::DEFAULT)),
        (None, None)
    );
}

#[test]
fn days_are_read_as_a_chinese_excel_writes_them() {
    let morning = parse_time("2026-12-02T08:05:00+08:00", &Zone::UTC);
    for text in ["2026/12/02 8:05", "2026/12/2 08:05:00", "2026年12月2日 8:05", "2026年12月2日8:05"]
    {
        assert_eq!(parse_time(text, &Zone::DEFAULT), morning, "{text}");
    }
    let day = read(ColumnType::Date, "2026-12-02");
    assert!(day.is_some());
    for text in ["2026/12/2", "2026/12/02", "2026年12月2日", "2026/12/2 0:00"] {
        assert_eq!(
            parse_time(text, &Zone::DEFAULT),
            parse_time("2026-12-02", &Zone::DEFAULT),
            "{text}"
        );
        assert_eq!(read(ColumnType::Date, text), day, "{text}");
    }
    for text in ["12/2/2026", "12/2/26", "26/12/2", "2026/13/1", "2026年12月"] {
        assert_eq!(
            (parse_time(text, &Zone::DEFAULT), read(ColumnType::Date, text)),
            (None, None),
            "{text}"
        );
    }
    assert!(read(ColumnType::Date, "9999-12-31").is_some(), "which stands for no end");
}

#[test]
fn a_time_that_no_client_can_hold_is_refused() {
    for far in [i64::MAX, i64::MIN, TIMES_US.end, TIMES_US.start - 1] {
        assert_eq!(to_cell(&Value::from(far), ColumnType::Time, &Zone::DEFAULT), None, "{far}");
    }
    assert_eq!(read(ColumnType::Time, "9999-12-31"), None);
    // Seconds and milliseconds of 2025.
    for coarse in [1_746_057_600_i64, 1_746_057_600_000, 0] {
        assert_eq!(
            to_cell(&Value::from(coarse), ColumnType::Time, &Zone::DEFAULT),
            None,
            "{coarse}"
        );
    }
    let first = TIMES_US.start;
    assert_eq!(to_cell(&first.into(), ColumnType::Time, &Zone::DEFAULT), Some(Cell::Time(first)));
}

/// A value of a row as it is stored.
fn stored(table: &str, column: &str, value: impl Into<Value>) -> Result<Cell, Text> {
    let table = schema::civil::table(table).unwrap();
    cell_of(table, table.position(column).unwrap(), &value.into(), &Zone::DEFAULT)
}

#[test]
fn words_of_a_coded_column_become_its_codes() {
    for word in ["F", "女", "f", "Female", "2", " F\u{200b}"] {
        assert_eq!(stored("resident", "sex", word), Ok(Cell::text("F")), "{word:?}");
    }
    assert_eq!(
        stored("resident", "sex", 2),
        Ok(Cell::text("F")),
        "as a program sends the standard's number"
    );
    assert_eq!(stored("resident", "disab_level", "二级"), Ok(Cell::Int(2)));
    assert_eq!(stored("resident", "edu", "无"), Ok(Cell::text("none")));
    let said = stored("resident", "living", "with a cat").unwrap_err();
    assert!(said.starts_with("living \"with a cat\": write one of alone 独居, couple"), "{said}");
    assert_eq!(stored("device", "kind", "摄像头 "), Ok(Cell::text("摄像头")));
    assert_eq!(stored("relation", "kind", "女儿"), Ok(Cell::text("child")));
    assert_eq!(
        stored("resident", "name_mask", " 王* "),
        Ok(Cell::text(" 王* ")),
        "text stays text"
    );
}

#[test]
fn what_stands_for_nothing_is_empty() {
    for word in ["NULL", "N/A", "无", "-", "/", " ", "\u{feff}"] {
        for (table, column) in [
            ("device", "dwelling_id"),
            ("resident", "living"),
            ("resident", "death_date"),
            ("health_summary", "drugs_n"),
            ("household", "income_pc"),
            ("resident", "birth_ym"),
            ("resident", "resident_key"),
        ] {
            assert_eq!(stored(table, column, word), Ok(Cell::Null), "{column} {word:?}");
        }
    }
    assert_eq!(stored("organisation", "name", "无"), Ok(Cell::text("无")));
    assert_eq!(stored("building", "lift", "无"), Ok(Cell::Bool(false)), "which is a truth here");
}

#[test]
fn keys_are_whole_or_refused() {
    for key in [
        "0012345678901234",
        "=\"0012345678901234\"",
        "=0012345678901234",
        "'0012345678901234",
        "0012345678901234\t",
    ] {
        assert_eq!(
            stored("resident", "resident_key", key),
            Ok(Cell::text("0012345678901234")),
            "{key}"
        );
    }
    for key in ["330106.0", "330,106", "３３０１０６", "330106"] {
        assert_eq!(stored("resident", "hukou_code12", key), Ok(Cell::text("330106")), "{key}");
    }
    for key in ["a,106", "33,10", "E11.0", "3.1", "湖滨（南）1.0"] {
        assert_eq!(stored("resident", "resident_key", key), Ok(Cell::text(key)), "{key}");
    }
    assert_eq!(stored("model_registry", "version", "1.0"), Ok(Cell::text("1.0")));
    for column in ["resident_key", "hukou_code12"] {
        let said = stored("resident", column, "1.23457E+15").unwrap_err();
        assert!(said.contains("\"1.23457E+15\": Excel has rounded"), "{said}");
    }
    // Sixteen hexadecimal digits may look like a power.
    assert_eq!(
        stored("resident", "resident_key", "12345678901234e5"),
        Ok(Cell::text("12345678901234e5"))
    );
}

#[test]
fn lists_of_codes_are_parted_by_any_sign() {
    let two = Cell::Texts(vec!["I10".to_owned(), "E11".to_owned()]);
    for text in [
        "I10;E11",
        "I10,E11",
        "I10、E11",
        "I10|E11",
        "I10，E11",
        "I10\nE11",
        "[\"I10\",\"E11\"]",
        "I10；无；E11",
    ] {
        assert_eq!(stored("health_summary", "chronic_codes", text), Ok(two.clone()), "{text}");
    }
    let reasons = Cell::Texts(vec!["收入低，有病人".to_owned()]);
    assert_eq!(
        stored("hardship", "reasons", "收入低，有病人"),
        Ok(reasons),
        "a sentence is one reason"
    );
    let papers = Cell::Texts(vec!["bank_card".to_owned(), "户口簿".to_owned()]);
    assert_eq!(stored("subsidy", "missing", "银行卡、户口簿"), Ok(papers));
}

#[test]
fn a_refusal_says_what_to_write() {
    for (table, column, value, said) in [
        ("household", "asset_flag", "maybe", "asset_flag \"maybe\": write yes or no"),
        ("household", "size", "two", "size \"two\": write a whole number"),
        ("resident", "birth_ym", "Nov-36", "birth_ym \"Nov-36\": write year and month, as 1936-11"),
        ("resident", "death_date", "2/12/2026", "death_date \"2/12/2026\": write 2026-11-22"),
    ] {
        assert_eq!(stored(table, column, value), Err(said.into()));
    }
    let said = stored("device", "installed", 1_746_057_600).unwrap_err();
    assert!(said.contains("microseconds since 1970"), "{said}");
    assert!(stored("resident", "name_mask", 5).unwrap_err().contains("in quotes"));
    assert_eq!(stored("device", "battery", "85%"), Ok(Cell::Real(85.0)));
    assert_eq!(stored("household", "income_pc", "2,633.50"), Ok(Cell::Real(2633.5)));
}

#[test]
fn times_and_arrays_of_databases_are_read() {
    let evening = parse_time("2026-11-08T20:05:00.25+08:00", &Zone::UTC);
    for text in [
        "2026-11-08 20:05:00.25+08",
        "2026-11-08 07:05:00.25-05",
        "2026-11-08 17:35:00.250+0530",
        "2026-11-08 20:05:00.2500000 +08:00",
        "2026-11-08 12:05:00.25 UTC",
        "08-NOV-2026 08.05.00.250000 PM +08:00",
        "08-11月-2026 01.05.00.250000 下午",
    ] {
        assert_eq!(parse_time(text, &Zone::fixed(60)), evening, "{text}");
    }
    for text in ["08-NOV-26", "2026-11-08 20:05+25", "2026-11-08 20:05 CST", "2026-11-08 20:05+"] {
        assert_eq!(parse_time(text, &Zone::DEFAULT), None, "{text}");
    }
    assert_eq!(
        read(ColumnType::Date, "2026-11-07 16:00:00+00"),
        read(ColumnType::Date, "2026-11-08")
    );
    assert_eq!(stored("resident", "death_date", "0000-00-00 00:00:00"), Ok(Cell::Null));
    let two = Cell::Texts(vec!["a".to_owned(), "b, \"c\"".to_owned()]);
    for text in [r#"{a,NULL,"b, \"c\""}"#, r#"[a, 'b, "c"']"#] {
        assert_eq!(read(ColumnType::Texts, text).as_ref(), Some(&two), "{text}");
    }
    assert_eq!(read(ColumnType::Ints, "{}"), Some(Cell::Ints(Vec::new())));
    for text in ["{a", "{{a},{b}}", "{\"a}", "{\"a\":1}"] {
        assert_eq!(read(ColumnType::Texts, text), None, "{text}");
    }
}

#[test]
fn errors_of_formulas_and_numbers_out_of_range_are_refused() {
    for error in ["#REF!", "#N/A", "#NAME?", "Err:502", "########"] {
        for column in ["resident_key", "name_mask", "sex", "birth_ym", "death_date"] {
            assert!(stored("resident", column, error).unwrap_err().contains("error"), "{error}");
        }
    }
    assert_eq!(stored("dwelling", "room_no", "#12"), Ok(Cell::text("#12")));
    assert!(stored("assessment", "level1_5", 0).unwrap_err().contains("1 to 5"));
    assert!(stored("building", "lat", "120.2").is_err());
    assert_eq!(stored("tag", "score", "85%"), Ok(Cell::Real(0.85)));
    assert_eq!(stored("organisation", "street", "330109002"), Ok(Cell::text("330109002000")));
}
