//! Whole tables, as people bring them.

use super::*;
use std::fmt::Write as _;

const WANTED: [&str; 6] = ["org_id", "as_of", "name", "capacity", "status", "机构名称"];

fn is_heading(text: &str) -> bool {
    WANTED.contains(&text.to_lowercase().as_str())
}

fn opening(encoding: Option<&str>) -> Opening<'static> {
    let encoding = encoding.map(|name| name.parse().unwrap());
    Opening { encoding, sheet: None, is_heading: &is_heading }
}

fn open(bytes: &[u8]) -> Sheet {
    Sheet::read("homes.csv", bytes, &opening(None)).unwrap()
}

/// Headings, rows and bad lines, then the notes.
fn told(bytes: &[u8]) -> (Vec<String>, Vec<Text>) {
    let mut sheet = open(bytes);
    let mut all = vec![sheet.headings().join("|")];
    all.extend(sheet.by_ref().map(|row| match row {
        Ok((line, cells)) => format!("{line} {}", cells.join("|")),
        Err(error) => error.to_string(),
    }));
    (all, sheet.notes())
}

#[test]
fn tables_of_an_office_are_read() {
    let row = "a|2026-11-30|柳桥养老院";
    for (text, line) in [
        ("org_id;as_of;name\na;2026-11-30;柳桥养老院\n", 2),
        ("org_id\tas_of\tname\r\na\t2026-11-30\t柳桥养老院\r\n", 2),
        ("org_id|as_of|name\ra|2026-11-30|柳桥养老院\r", 2),
        ("sep=,\norg_id,as_of,name\na,2026-11-30,柳桥养老院\n", 3),
        ("上城区养老机构一览表,,\n,,\norg_id,as_of,name\na,2026-11-30,柳桥养老院\n", 4),
        (",org_id,as_of,name\n0,a,2026-11-30,柳桥养老院\n", 2),
        ("org_id,as_of,name,,,\n(个),,\na,2026-11-30,柳桥养老院,,,\n,,,,,\n", 3),
        ("*org_id , \"as_of\",name\n'a,\" 2026-11-30 \",柳桥养老院\u{a0}\n", 2),
        ("org_id,as_of,name\norg_id,as_of,name\na,2026-11-30,柳桥养老院\n", 3),
        ("org_id,as_of,name\n-,,—\na,2026-11-30,柳桥养老院\n/,/,/\n", 3),
        ("Unnamed: 0;org_id;as_of;name\n0;a;2026-11-30;柳桥养老院\n注：一家;;;\n", 2),
    ] {
        let (rows, _) = told(text.as_bytes());
        assert_eq!(rows, ["org_id|as_of|name".to_owned(), format!("{line} {row}")], "{text}");
    }
    let (rows, _) = told(b"Org_ID,AS_OF,\xe5\xba\x8f\xe5\x8f\xb7\na,2026-11-30,1\n");
    assert_eq!(rows[0], "Org_ID|AS_OF|序号", "whose columns these are is for the caller");
}

#[test]
fn what_is_no_record_is_left_out_and_told() {
    let text = "一览表\norg_id,as_of,name,capacity\na,2026-11-30,x,60\nb,2026-11-30,Sum,40\n小计,,,100\nSum,2026-11-30,Total,1\n合 计：,2026-11-30,,100\nTotal,,,100\n";
    assert_eq!(open(text.as_bytes()).above(), ["一览表"]);
    let (rows, notes) = told(text.as_bytes());
    let records = ["3 a|2026-11-30|x|60", "4 b|2026-11-30|Sum|40", "6 Sum|2026-11-30|Total|1"];
    assert_eq!(rows[1..], records);
    assert_eq!(
        notes,
        [
            "what stands around the headings is left out: line 1",
            "totals are left out: lines 5, 7, 8"
        ]
    );
}

#[test]
fn a_short_row_is_filled_and_a_cut_off_one_is_told() {
    let (rows, _) = told("org_id,as_of,name,status\na,b,c,d\ne,f,g\nh,i".as_bytes());
    assert_eq!(rows[1..], ["2 a|b|c|d", "3 e|f|g|", "4 h|i||"]);
    let (rows, _) = told("org_id,as_of,name,status\na,b,c,d\ne,f,g".as_bytes());
    assert!(rows[2].starts_with("line 3: the file ends in the middle"), "{rows:?}");
    let (rows, _) = told("org_id,as_of,name\na,b,c,d\ne,f,g,\n".as_bytes());
    assert_eq!(rows[1..], ["line 2: the row has 4 cells, the header 3", "3 e|f|g"]);
}

#[test]
fn two_columns_of_one_heading_are_one_or_refused() {
    let (rows, _) = told(b"org_id,name,as_of,Name\na,x,1,\nb,,1,y\nc,z,1,z\n");
    assert_eq!(rows, ["org_id|name|as_of", "2 a|x|1", "3 b|y|1", "4 c|z|1"]);
    let text = b"org_id,name,as_of,name\na,x,1,y\n";
    let said = Sheet::read("homes.csv", text, &opening(None)).unwrap_err().to_string();
    assert!(said.contains("two columns name, and they differ at line 2"), "{said}");
    let late = format!("org_id,name,name\n{}b,x,y\n", "a,x,x\n".repeat(ROWS_AHEAD));
    let (rows, _) = told(late.as_bytes());
    assert_eq!(rows.last().unwrap(), "line 202: two columns name differ");
}

#[test]
fn numbers_are_those_of_the_file() {
    let sheet = open(b"org_id;as_of;capacity\na;3;71,5\nb;1;48,25\n");
    assert_eq!(sheet.number("2,633").as_deref(), Some("2.633"));
    let sheet = open(b"org_id,as_of,capacity\na,3,\"2,633.50\"\n");
    assert_eq!(sheet.number("2,633").as_deref(), Some("2633"));
}

#[test]
fn other_files_are_refused_by_name() {
    let locked: Vec<u8> = "EncryptedPackage".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let old = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".as_slice();
    for (name, bytes, fragment) in [
        ("a.csv", &b"%PDF-1.7\n"[..], "is a PDF"),
        ("a.csv", old, "old Excel"),
        ("a.xlsx", &[old, &locked].concat(), "password"),
        ("a.doc", old, "Word"),
        ("a.xls", b"\xef\xbb\xbf\n<HTML><table>", "web page"),
        ("a.csv", b"", "has nothing in it"),
        ("a.csv", b"\n\n ,\n", "has nothing"),
        ("a.csv.gz", b"\x1f\x8b\x08damage", "a.csv.gz"),
    ] {
        let said = Sheet::read(name, bytes, &opening(None)).map(|sheet| sheet.headings().join("|"));
        let said = said.unwrap_err().to_string();
        assert!(said.contains(fragment) && !said.contains('\n'), "{name}: {said}");
    }
}

#[test]
fn a_guess_is_noted() {
    let text = "org_id,as_of,name\na,1,柳桥养老院\n";
    let gb = encoding_rs::GB18030.encode(text).0;
    let (rows, notes) = told(&gb);
    assert_eq!(rows[1], "2 a|1|柳桥养老院");
    assert!(notes[0].contains("GB18030"), "{notes:?}");
    let mut said = Sheet::read("a.csv", text.as_bytes(), &opening(Some("gb18030"))).unwrap();
    assert!(said.next().unwrap().unwrap().1.contains(&"柳桥养老院".to_owned()));
    assert!(said.notes()[0].contains("UTF-8"), "{:?}", said.notes());
}

#[test]
fn a_long_file_keeps_no_more_rows_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("HOMES.CSV");
    let mut text = "org_id,as_of,name\n".to_owned();
    for at in 0..20_000 {
        writeln!(text, "{at},2026-11-30,\"a\nb\"").unwrap();
    }
    std::fs::write(&file, text).unwrap();
    let mut sheet = Sheet::open(&file, &opening(None)).unwrap();
    let mut rows = 0;
    while let Some(row) = sheet.next() {
        assert!(sheet.ahead.len() <= ROWS_AHEAD);
        let (line, cells) = row.unwrap();
        assert_eq!((line, cells[2].as_str()), (2 * rows + 2, "a\nb"));
        rows += 1;
    }
    assert_eq!(rows, 20_000);
}
