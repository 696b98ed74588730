//! Random histories end as the same history without the lists that were undone.

use super::*;
use proptest::test_runner::RngSeed;

const KEYS: [&str; 2] = ["r1", "r2"];
const COLUMNS: [&str; 2] = ["name_mask", "sex"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Interface {
    /// `hearth import` of a plan with this feed.
    Import(&'static str),
    FeedLoad,
    /// Rows of a feed that come without a receipt.
    Stream,
    /// Flight ingestion and `hearth load`.
    Bulk,
    Correction,
}

#[derive(Clone, Debug)]
struct Line {
    interface: Interface,
    key: &'static str,
    text: &'static str,
    /// One bit each. Without any, the row is withdrawn.
    columns: u64,
    time_us: i64,
    /// It is undone after so many further lines, or at the end.
    undone_after: Option<usize>,
}

fn log() -> Log {
    let mut log = Log::new();
    for (feed, department) in [("load", "c"), ("stream", "d"), ("staff", CORRECTION)] {
        let text = format!(
            "feed = '{feed}'\nversion = 1\ndepartment = '{department}'\ntable = 'resident'"
        );
        log.write(|it| it.declare_feed(&toml::from_str(&text).unwrap())).unwrap();
    }
    log.import([rows("a", vec![row("r1", "first", 3, -1)])]);
    log
}

/// Returns the id of its receipt.
fn send(log: &mut Log, line: &Line, number: u64) -> Option<u64> {
    let mut sent = row(line.key, line.text, line.columns, line.time_us);
    log.time_us = log.time_us.max(line.time_us);
    let (kind, feed) = match line.interface {
        Interface::Import(feed) => {
            sent.row.seq = number;
            (Kind::Files, feed)
        }
        Interface::FeedLoad => (Kind::Load { snapshot: false }, "load"),
        Interface::Correction => (Kind::Load { snapshot: false }, "staff"),
        Interface::Stream => {
            log.write(|it| it.ingest_rows("stream", &[sent], (0, Vec::new()))).unwrap();
            return None;
        }
        Interface::Bulk => {
            log.write(|it| it.load_rows("resident", Some(sent.said), &[sent.row.row])).unwrap();
            return None;
        }
    };
    let (header, generation) =
        (Header { kind, ..Header::default() }, log.registers.imports.generation);
    let Ok(Outcome::Begun(id)) = log.step(&Step::Begin { header, generation }) else {
        panic!("busy")
    };
    for operation in [rows(feed, vec![sent]), Operation::Finish(Vec::new())] {
        log.step(&Step::Write { id, operation }).unwrap();
    }
    Some(id)
}

/// The registers after the history with its undos, and after that without the undone lines.
fn play(lines: &[Line]) -> [Log; 2] {
    let (mut got, mut expected, mut due) = (log(), log(), Vec::new());
    for (at, line) in lines.iter().enumerate() {
        match send(&mut got, line, at as u64 + 1).zip(line.undone_after) {
            Some((id, after)) => due.push((at + after, id)),
            None => drop(send(&mut expected, line, at as u64 + 1)),
        }
        due.extract_if(.., |it| it.0 == at).for_each(|it| got.undo(it.1));
    }
    due.sort_unstable();
    for (_, id) in due {
        got.undo(id);
    }
    [got, expected]
}

/// The one exception: a line that was unchanged when it came stays so, and does not replace the correction before it.
fn repeats_an_undone_line(lines: &[Line], key: &str, column: usize) -> bool {
    let own: Vec<_> =
        lines.iter().filter(|it| it.key == key && it.columns & (1 << column) != 0).collect();
    let is_correction = |it: &&Line| it.interface == Interface::Correction;
    own.iter().enumerate().filter(|it| it.1.undone_after.is_some() && !is_correction(it.1)).any(
        |(at, undone)| {
            let mut later =
                own[at..].iter().skip_while(|it| !(is_correction(it) && it.undone_after.is_none()));
            later.any(|it| it.interface == undone.interface && it.text == undone.text)
        },
    )
}

fn lines(interfaces: &'static [Interface], least_columns: u64) -> impl Strategy<Value = Vec<Line>> {
    let (key, text) = (prop::sample::select(&KEYS[..]), prop::sample::select(&["x", "y", "z"][..]));
    let undo = prop::option::weighted(0.45, 0..8_usize);
    let line = (prop::sample::select(interfaces), key, text, least_columns..4, 0..3_i64, undo);
    let line = line.prop_map(|(interface, key, text, columns, time_us, undo)| {
        // A bulk load leaves no trace of a value that a list then repeats, in a row that no list had.
        let key = if interface == Interface::Bulk { KEYS[0] } else { key };
        let undone_after =
            undo.filter(|_| !matches!(interface, Interface::Bulk | Interface::Stream));
        Line { interface, key, text, columns, time_us, undone_after }
    });
    prop::collection::vec(line, 1..9)
}

fn check(lines: &[Line]) -> Result<(), TestCaseError> {
    let [got, expected] = play(lines);
    for key in KEYS {
        let has = |log: &Log| log.registers.rows.has("resident", key.as_bytes());
        prop_assert_eq!(has(&got), has(&expected), "{}", key);
        for (at, column) in COLUMNS.into_iter().enumerate() {
            if !repeats_an_undone_line(lines, key, at) {
                prop_assert_eq!(
                    got.text(key, column),
                    expected.text(key, column),
                    "{} {}",
                    key,
                    column
                );
            }
        }
    }
    Ok(())
}

const LISTS: [Interface; 4] =
    [Interface::Import("a"), Interface::Import("b"), Interface::FeedLoad, Interface::Stream];
const ALL: [Interface; 7] = [
    LISTS[0],
    LISTS[1],
    LISTS[2],
    LISTS[3],
    Interface::Bulk,
    Interface::Correction,
    Interface::Correction,
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(91), ..ProptestConfig::default() })]

    #[test]
    fn loads_corrections_and_undos_end_as_the_history_without_the_undone(mut lines in lines(&ALL, 1)) {
        for (line, time_us) in lines.iter_mut().zip(1..) {
            line.time_us = time_us;
        }
        check(&lines)?;
    }

    #[test]
    fn late_repeated_and_withdrawn_rows_outlast_the_undo_of_another_list(lines in lines(&LISTS, 0)) {
        check(&lines)?;
    }
}

fn line(
    interface: Interface,
    text: &'static str,
    time_us: i64,
    undone_after: Option<usize>,
) -> Line {
    Line { interface, key: "r2", text, columns: 2, time_us, undone_after }
}

#[test]
fn no_unchanged_line_replaces_a_correction_in_any_interface() {
    for interface in
        [Interface::Import("a"), Interface::FeedLoad, Interface::Stream, Interface::Bulk]
    {
        let undone = (!matches!(interface, Interface::Bulk | Interface::Stream)).then_some(9);
        let mut lines =
            vec![line(interface, "x", 1, undone), line(Interface::Correction, "y", 2, None)];
        lines.extend((3..20).map(|time_us| line(interface, "x", time_us, None)));
        assert_eq!(play(&lines)[0].text("r2", "sex"), Some("y"), "{interface:?}");
        lines.push(line(interface, "z", 20, None));
        assert_eq!(play(&lines)[0].text("r2", "sex"), Some("z"), "{interface:?}");
    }
}

#[test]
fn a_bulk_load_keeps_absent_columns_and_dates_only_a_change() {
    let (mut log, date) = (log(), civil::table("resident").unwrap().position("as_of").unwrap());
    let mut after = |text, time_us| {
        send(&mut log, &Line { key: "r0", ..line(Interface::Bulk, text, time_us, None) }, 0);
        let row = log.registers.rows.get("resident", b"r0").unwrap();
        [row[2].clone(), row[3].clone(), row[date].clone()]
    };
    assert_eq!(after("loaded", 5), [Cell::text("loaded"), Cell::text("loaded"), Cell::Null]);
    assert_eq!(after("new", 6), [Cell::text("loaded"), Cell::text("new"), Cell::Time(6)]);
    assert_eq!(after("new", 7)[2], Cell::Time(6));
}

#[test]
fn the_feed_of_undone_imports_goes_in_any_order_and_keeps_its_number() {
    let spec: FeedSpec =
        toml::from_str("feed = 'n'\nversion = 1\ndepartment = 'n'\ntable = 'resident'").unwrap();
    for order in [[0, 1], [1, 0]] {
        let mut log = log();
        let file = |time_us| {
            [Operation::Declare(spec.clone()), rows("n", vec![row("r2", "x", 3, time_us)])]
        };
        let ids = [1, 2].map(|time_us| log.import(file(time_us)));
        let number = |log: &Log| {
            log.registers.feeds.iter().find(|it| it.spec.feed == "n").map(|it| it.number)
        };
        let before = number(&log);
        log.undo(ids[order[0]]);
        assert_eq!(number(&log), before);
        log.undo(ids[order[1]]);
        assert_eq!(number(&log), None);
        log.import(file(3));
        assert_eq!(number(&log), before);
    }
}

#[test]
fn an_identity_from_version_1_1_stays_while_a_later_list_has_the_person() {
    let mut log = Log::new();
    log.registers.old_rules.ignores_repeats = true;
    let [_, december] = ["none", "account"].map(|it| log.import([identity("r1", it)]));
    let january = log.import([rows("a", vec![row("r1", "x", 1, 1)])]);
    log.registers.old_rules.ignores_repeats = false;
    log.undo(december);
    assert_eq!(log.registers.identities.get("r1").unwrap().ciphertext(), b"account");
    log.undo(january);
    assert_eq!(log.registers.identities.get("r1").unwrap().ciphertext(), b"none");
}
