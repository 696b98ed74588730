//! What a whole file says for or against its mapping, and sensors as people's programs write them.

use std::io::Cursor;

use schema::event::Event;

use super::{Mapping, Reader};

fn reader(mapping: &str, text: &str) -> Reader {
    let mapping = Mapping::parse(mapping).unwrap();
    Reader::new(Cursor::new(text.to_owned()), "a.csv", &mapping)
}

fn events_of(mapping: &str, text: &str) -> (Vec<Event>, Option<String>) {
    let mut reader = reader(mapping, text);
    let events = reader.by_ref().filter_map(Result::ok).collect();
    (events, reader.seen().refusal())
}

const STATES: &str = "format = 'delimited'\ndelimiter = '|'\nskip_lines = 1\nsource = 's'\n[[event]]\n\
    when = { column = 3, is = 'ON' }\ndevice_id = { column = 2 }\nkind = 'motion'\n\
    event_time = { column = 1, format = '%Y-%m-%d %H:%M', offset = '+08:00' }\n";

#[test]
fn a_file_of_which_no_event_takes_a_row_says_why() {
    let (events, said) = events_of(STATES, "at|d|s\n2026-11-30 08:00|a|OFF\n");
    let none = "1 row: 0 events; no [[event]] took any: the first is line 2, \
                \"2026-11-30 08:00|a|OFF\"; see `when` in the mapping";
    assert_eq!((events.len(), said.as_deref()), (0, Some(none)));
    let (_, said) = events_of(STATES, "at\td\ts\n2026-11-30 08:00\ta\tON\n");
    assert!(said.unwrap().ends_with("write delimiter = \"\\t\" in the mapping"));
    let some = "at|d|s\n2026-11-30 08:00|a|OFF\n2026-11-30 08:00|a|on\n";
    assert_eq!((events_of(STATES, some).0.len(), events_of(STATES, some).1), (1, None));
    assert_eq!(events_of(STATES, "at|d|s\n").1, None, "a day on which nothing was");
    let named =
        STATES.replace("skip_lines = 1", "header = true").replace("column = 2", "column = 'home'");
    let (_, said) = events_of(&named, "at;home;sensor;lasted;room\n1;7;M;;\n");
    assert!(said.unwrap().contains("write delimiter = \";\""));
}

const NAMED: &str = "format = 'delimited'\nheader = true\ncomment = '#'\nsource = 's'\n[[event]]\n\
    device_id = { column = '设备' }\nkind = { column = '类型' }\nvalue = { column = '数值' }\n\
    event_time = { column = '时间', format = '%Y-%m-%d %H:%M:%S', offset = '+08:00' }\n";

#[test]
fn a_sensor_file_that_an_office_saved_again_gives_the_same_events() {
    let text =
        "时间,设备,类型,数值\n2026-11-30 08:00:05,a,gas,12.5\n2026-11-30 13:07:00,b,door,1\n";
    let (events, said) = events_of(NAMED, text);
    assert_eq!((events.len(), said), (2, None));
    let told = |events: Vec<Event>| -> Vec<_> {
        let told = events.into_iter().map(|event| (event.device_id, event.event_time_us));
        told.collect()
    };
    let want = told(events);
    let remarks = "# remark\n".repeat(60);
    for (way, other) in [
        ("by semicolons", text.replace(',', ";").replace("12.5", "12,5")),
        ("by tabs", text.replace(',', "\t")),
        ("with a line for Excel", format!("sep=,\n{text}")),
        ("below a title", format!("{remarks}湖滨街道,,,\n,,,\n截至2026年11月30日,,,\n{text}")),
        ("with empty rows", format!("{text},,,\n , ,\t,\n")),
        ("with slashes", text.replace("2026-11-", "2026/11/")),
        ("as ISO 8601", text.replace("30 ", "30T")),
    ] {
        let mut reader = reader(NAMED, &other);
        let events: Result<Vec<_>, _> = reader.by_ref().collect();
        assert_eq!(events.map(told).as_ref(), Ok(&want), "{way}");
    }
    let titled = format!("湖滨街道\n{}", text.replace("设备", "编号"));
    let said = events_of(NAMED, &titled).1.unwrap();
    assert!(said.starts_with("line 1: the header has no column"), "{said}");
}

#[test]
fn a_workbook_is_read_as_the_text_it_was() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("states.xlsx");
    let mut book = rust_xlsxwriter::Workbook::new();
    let sheet = book.add_worksheet();
    let text = "at|d|s\n2026-11-30 08:00|a|ON\n\n2026-11-30 08:01|b|ON";
    for (row, line) in (0..).zip(text.lines()) {
        for (column, cell) in (0..).zip(line.split('|')) {
            sheet.write(row, column, cell).unwrap();
        }
    }
    book.save(&file).unwrap();
    let read = Reader::open(&file, &Mapping::parse(STATES).unwrap()).unwrap();
    let read: Vec<_> = read.map(Result::unwrap).collect();
    let (wanted, _) = events_of(STATES, text);
    let said = |events: &[Event]| {
        let each = events.iter().map(|event| (event.device_id.clone(), event.event_time_us));
        each.collect::<Vec<_>>()
    };
    assert_eq!((said(&read), read.len()), (said(&wanted), 2));
}

#[test]
fn lines_that_end_in_cr_alone_are_refused_by_that_name() {
    let text = "at|d|s\n2026-11-30 08:00|a|ON\n\n2026-11-30 08:01|b|ON";
    let events = events_of(STATES, text).0;
    assert_eq!(events.len(), 2);
    assert_eq!(events_of(STATES, &text.replace('\n', "\r\n")).0, events);
    let (events, said) = events_of(STATES, &text.replace('\n', "\r"));
    assert!(events.is_empty() && said.unwrap().contains("lines end in CR alone"));
}

#[test]
fn one_day_that_can_only_be_a_month_ends_the_reading() {
    let mapping = STATES.replace("%Y-%m-%d", "%d/%m/%Y");
    let text = "at|d|s\n11/12/2026 08:00|a|ON\n11/13/2026 08:00|a|ON\n11/14/2026 08:00|a|ON\n";
    let (events, said) = events_of(&mapping, text);
    assert_eq!(events.len(), 1, "nothing is read behind it");
    let said = said.unwrap();
    assert!(said.starts_with("line 3: day and month look swapped"), "{said}");
    let (events, said) = events_of(&mapping, &text.replace("11/13", "31/31"));
    assert_eq!((events.len(), said.unwrap().contains("line 4")), (1, true));
    let (events, said) = events_of(&mapping, "at\n11/12/2026 08:00|a|ON\nx|a|ON\n");
    assert_eq!((events.len(), said), (1, None), "a bad line costs itself only");
}

#[test]
fn a_sensor_is_one_device_however_it_is_written() {
    let mapping = "format = 'delimited'\nsource = 's'\n[[event]]\ndevice_id = { template = 'd-{1}' }\n\
        kind = { column = 1, map = { 12 = 'door', Front = 'door' }, otherwise = 'contact' }\n\
        event_time = { column = 2, format = 'unix' }\n";
    let text = "12,100\n12.0,100\nFront,100\nfront,100\n7.0,100\nPIR,100\n";
    let events = events_of(mapping, &format!("{text}NULL,100\n")).0;
    let said: Vec<_> =
        events.iter().map(|event| (event.device_id.as_str(), event.kind.as_str())).collect();
    let door = |device| (device, "door");
    assert_eq!(said[..4], [door("d-12"), door("d-12"), door("d-Front"), door("d-Front")]);
    assert_eq!(said[4..], [("d-7", "contact"), ("d-PIR", "contact")], "NULL names nothing");
}

#[test]
fn what_one_condition_names_is_not_anothers() {
    let block = |word: &str, kind: &str| {
        format!(
            "[[event]]\nwhen = {{ column = 1, is = '{word}' }}\ndevice_id = 'd'\nkind = '{kind}'\n\
             event_time = {{ column = 2, format = 'unix_s' }}\n"
        )
    };
    let head = "format = 'delimited'\nsource = 's'\n";
    let mapping = format!("{head}{}{}", block("m", "motion"), block("M", "door"));
    let events = events_of(&mapping, "m,100\nM,100\n").0;
    let kinds: Vec<_> = events.iter().map(|event| event.kind.as_str()).collect();
    assert_eq!(kinds, ["motion", "door"]);
}

#[test]
fn a_file_is_the_same_in_another_encoding() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.csv");
    let text = "at|d|s\n2026-11-30 08:00|门厅|ON\n";
    let utf16 = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes().to_vec(), utf16] {
        std::fs::write(&file, bytes).unwrap();
        let events: Vec<_> = Reader::open(&file, &Mapping::parse(STATES).unwrap())
            .unwrap()
            .map(Result::unwrap)
            .collect();
        assert_eq!(events, events_of(STATES, text).0);
        assert_eq!(events[0].device_id, "门厅");
    }
}
