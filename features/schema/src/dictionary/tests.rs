use std::collections::BTreeMap;

use super::*;
use crate::civil;
use crate::kind::Kind;

#[test]
fn every_table_and_column_has_both_titles() {
    let of_tables = civil::TABLES.iter();
    let of_tables =
        of_tables.flat_map(|table| table.columns.iter().map(|column| (table.name, column.name)));
    for (name, column_name) in of_tables {
        let title = table(name).unwrap_or_else(|| panic!("{name} has no title"));
        let known = column(name, column_name).unwrap_or_else(|| panic!("{name}.{column_name}"));
        for words in [title, &known.words] {
            assert!(!words.en.is_empty() && !words.zh.is_ascii());
        }
    }
}

#[test]
fn no_heading_means_two_columns() {
    for table in civil::TABLES {
        let mut seen = BTreeMap::new();
        for each in table.columns {
            let known = column(table.name, each.name).unwrap();
            for word in known.titles().chain([each.name]).map(plain) {
                let before = seen.insert(word.clone(), each.name);
                assert!(before.is_none_or(|name| name == each.name), "{}: {word}", table.name);
            }
            assert_eq!(column_of(table, &known.words.zh), table.position(each.name));
        }
    }
}

#[test]
fn no_word_of_a_column_means_two_codes() {
    for (name, list) in &DICTIONARY.tables {
        for (column, known) in &list.columns {
            let mut seen = BTreeMap::new();
            for code in &known.codes {
                for word in code.spellings().map(plain) {
                    let before = seen.insert(word.clone(), &code.value);
                    assert!(before.is_none_or(|it| *it == code.value), "{name}.{column}: {word}");
                    assert_eq!(code_of(name, column, &word), Ok(Some(code.value.as_str())));
                }
            }
        }
    }
}

#[test]
fn words_become_codes_and_others_name_them() {
    for word in ["女", "F", "f", "Female", "２", " 女性\u{200b}"] {
        assert_eq!(code_of("resident", "sex", word), Ok(Some("F")), "{word:?}");
    }
    for word in ["独居", "Alone", "living alone"] {
        assert_eq!(code_of("resident", "living", word), Ok(Some("alone")), "{word}");
    }
    assert_eq!(code_of("resident", "sex", "未说明"), Ok(Some("")), "nobody has said");
    let said = code_of("resident", "sex", "0").unwrap_err();
    assert_eq!(said, "sex \"0\": write one of F 女, M 男");
    assert_eq!(code_of("resident", "name_mask", "王*"), Ok(None));
    assert_eq!(code_of("device", "kind", "摄像头"), Ok(None), "a district has other devices");
}

#[test]
fn devices_are_called_as_their_events() {
    // Acceleration comes from devices of kind `wear`.
    for kind in Kind::ALL.iter().filter(|kind| **kind != Kind::Acceleration) {
        for (table, name) in [("device", "kind"), ("sensor_event", "kind")] {
            assert_eq!(code_of(table, name, kind.as_str()), Ok(Some(kind.as_str())));
        }
    }
    assert_eq!(code_of("device", "kind", "烟感"), Ok(Some("smoke")));
}

#[test]
fn a_heading_finds_its_column() {
    let table = civil::table("organisation").unwrap();
    for (heading, name) in [
        ("Org_ID", "org_id"),
        ("Org Id", "org_id"),
        ("机构名称", "name"),
        ("截至日期 ", "as_of"),
        ("As-of", "as_of"),
    ] {
        assert_eq!(column_of(table, heading), table.position(name), "{heading}");
    }
    assert_eq!(column_of(table, "备注"), None);
}

#[test]
fn sql_says_it_in_one_line() {
    assert_eq!(table_remark("resident").unwrap(), "居民 · residents");
    let sex = column_remark("resident", "sex").unwrap();
    assert_eq!(sex, "性别 · sex; F 女 female, M 男 male (GB/T 2261.1-2003)");
    assert_eq!(column_remark("dwelling", "area_m2").unwrap(), "建筑面积 · area, m²");
    let peoples = column_remark("resident", "ethnic_code").unwrap();
    assert_eq!(peoples, "民族 · ethnic group (GB/T 3304-1991)");
}

#[test]
fn aliases_name_codes_and_are_for_input_only() {
    for known in DICTIONARY.tables.values().flat_map(|table| table.columns.values()) {
        for (word, value) in &known.aliases {
            assert!(known.codes.iter().any(|code| code.value == *value), "{word}");
            assert!(known.code(word).is_none_or(|code| code.value == *value), "{word}");
        }
    }
    let standard = (10..=23).chain(30..=33).chain(40..=49).chain(60..=63);
    for number in standard.chain([28, 70, 71, 73, 80, 81, 83, 90]) {
        assert!(input_code_of("resident", "edu", &format!("{number}.0")).is_ok(), "{number}");
    }
    assert_eq!(input_code_of("resident", "ethnic_code", "MG"), Ok(Some("02")));
    assert!(code_of("resident", "edu", "81").is_err(), "stored rows are read as before");
}
