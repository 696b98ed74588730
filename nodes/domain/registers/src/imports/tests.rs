mod histories;

use super::*;
use crate::identities::SealedIdentity;
use crate::{FeedRow, FeedSpec, Follower, Registers, Rows, ToldRow, Writer};
use proptest::prelude::*;
use schema::table::{Cell, Table, encode_row};
use schema::{At, Changes, civil};

struct Unfollowed;

impl Follower for Unfollowed {
    fn row_changed(&mut self, _: &Table, _: &str, _: &Rows) {}
}

#[derive(Default)]
struct Log {
    registers: Registers,
    index: u64,
    time_us: i64,
}

/// A resident with this text as name, sex and month of birth, of which `columns` are stated.
fn row(key: &str, text: &str, columns: u64, time_us: i64) -> ToldRow {
    let mut cells = vec![Cell::Null; civil::table("resident").unwrap().columns.len()];
    cells[0] = Cell::text(key);
    cells[2..5].fill(Cell::text(text));
    let row = FeedRow { seq: 0, time_us, row: encode_row(&cells).unwrap() };
    ToldRow { row, said: columns << 2, gone: columns == 0 }
}

fn rows(feed: &str, rows: Vec<ToldRow>) -> Operation {
    Operation::Rows { feed: feed.to_owned(), rows, rejected: 0, letters: Vec::new() }
}

fn identity(key: &str, text: &str) -> Operation {
    Operation::Identities(vec![SealedIdentity::new(key, &[], text.as_bytes())])
}

impl Log {
    /// With the feeds `a` and `b`, and a resident `r0` who came without a feed.
    fn new() -> Self {
        let mut log = Self::default();
        for feed in ["a", "b"] {
            let text =
                format!("feed = '{feed}'\nversion = 1\ndepartment = '{feed}'\ntable = 'resident'");
            log.write(|it| it.declare_feed(&toml::from_str::<FeedSpec>(&text).unwrap())).unwrap();
        }
        log.write(|it| it.upsert_rows("resident", &[row("r0", "loaded", 7, 0).row.row])).unwrap();
        log
    }

    fn write<T>(&mut self, work: impl FnOnce(&mut Writer<'_>) -> T) -> T {
        self.index += 1;
        let at = At { index: self.index, term: 1, time_us: self.time_us };
        work(&mut self.registers.writer(at, &mut Changes::default(), &mut Unfollowed))
    }

    fn step(&mut self, step: &Step) -> Result<Outcome, Refusal> {
        self.registers.imports = postcard::from_bytes(&self.stored()).unwrap();
        self.write(|it| apply(it, step))
    }

    fn stored(&self) -> Vec<u8> {
        postcard::to_vec(&self.registers.imports).unwrap()
    }

    fn begin(&mut self, generation: u64) -> Outcome {
        self.step(&Step::Begin { header: Header::default(), generation }).unwrap()
    }

    fn import(&mut self, operations: impl IntoIterator<Item = Operation>) -> u64 {
        let Outcome::Begun(id) = self.begin(self.registers.imports.generation) else {
            panic!("busy")
        };
        for operation in operations.into_iter().chain([Operation::Finish(Vec::new())]) {
            self.step(&Step::Write { id, operation }).unwrap();
        }
        id
    }

    fn undo(&mut self, id: u64) {
        while self.step(&Step::Undo { id }).unwrap() == Outcome::Unfinished {}
    }

    fn text(&self, key: &str, column: &str) -> Option<&str> {
        self.registers.rows.text("resident", key, column)
    }
}

proptest! {
    #[test]
    fn undoing_one_feed_in_any_order_leaves_what_the_other_sent(
        files in prop::collection::vec((any::<bool>(), 0..4_i64, any::<u8>(), prop::collection::vec((0..3, 0..8_u64), 1..4)), 1..7),
    ) {
        let (mut log, mut expected, mut wrong) = (Log::new(), Log::new(), Vec::new());
        for ((is_wrong, day, turn, lines), seq) in files.into_iter().zip(1..) {
            let line = |(key, columns): &(i32, u64)| {
                let key = if is_wrong { *key } else { key + 1 };
                let mut line = row(&format!("r{key}"), &format!("{}", turn % 2), *columns, day);
                line.row.seq = seq;
                line
            };
            let file = rows(if is_wrong { "a" } else { "b" }, lines.iter().map(line).collect());
            let id = log.import([file.clone()]);
            if is_wrong {
                wrong.push((turn, id));
            } else {
                expected.import([file]);
            }
        }
        wrong.sort_unstable();
        for (_, id) in wrong {
            log.undo(id);
        }
        let resident = civil::table("resident").unwrap();
        for key in ["r0", "r1", "r2", "r3"] {
            let [got, want] = [&log, &expected].map(|it| rows::standing(&it.registers, resident, &[Cell::text(key)]));
            prop_assert_eq!(got, want);
        }
    }
}

#[test]
fn an_interrupted_import_gives_way_and_can_be_undone() {
    let mut log = Log::new();
    assert_eq!(log.begin(0), Outcome::Begun(1));
    let write = Step::Write { id: 1, operation: rows("a", vec![row("r1", "half", 7, 1)]) };
    log.step(&write).unwrap();
    assert_eq!(log.begin(1), Outcome::Conflict);
    log.time_us += LEASE_US;
    assert_eq!(log.begin(0), Outcome::Conflict, "it was drafted without r1");
    log.import([]);
    assert!(log.step(&write).is_err());
    log.undo(1);
    assert_eq!(log.registers.rows, Log::new().registers.rows);
    assert_eq!(log.registers.feeds.get("a").unwrap().status.rows, 0);
}

#[test]
fn an_undo_keeps_the_new_places_that_others_use() {
    for (place, user) in [("grid", "building"), ("building", "dwelling"), ("dwelling", "household")]
    {
        let encode = |table: &str, texts: [&str; 2]| {
            let mut cells = vec![Cell::Null; civil::table(table).unwrap().columns.len()];
            cells[..2].clone_from_slice(&texts.map(Cell::text));
            encode_row(&cells).unwrap()
        };
        let listed = |key| {
            let row = FeedRow { seq: 0, time_us: 1, row: encode(place, [key, "990101001001"]) };
            ToldRow { row, said: 1 << 1, gone: false }
        };
        let (mut log, feed) =
            (Log::new(), format!("feed = 'c'\nversion = 1\ndepartment = 'c'\ntable = '{place}'"));
        let declare = Operation::Declare(toml::from_str(&feed).unwrap());
        let id = log.import([declare, rows("c", vec![listed("used"), listed("empty")])]);
        let has =
            |log: &Log| [&b"used"[..], b"empty"].map(|key| log.registers.rows.has(place, key));
        assert_eq!(has(&log), [true, true], "{place}");
        log.write(|it| it.upsert_rows(user, &[encode(user, ["later", "used"])])).unwrap();
        log.undo(id);
        assert_eq!(has(&log), [true, false], "{place}");
    }
}

#[test]
fn a_merge_is_undone_around_a_later_change() {
    let mut log = Log::new();
    log.import([rows("a", vec![row("r1", "one", 1, 1), row("r2", "two", 7, 1)])]);
    let merge = log.import([Operation::Merge { duplicate: "r2".into(), survivor: "r1".into() }]);
    let facts = |log: &Log, key| {
        ["name_mask", "sex", "birth_ym"].map(|it| log.text(key, it).unwrap_or("-")).join(" ")
    };
    assert_eq!([facts(&log, "r1"), facts(&log, "r2")], ["one two two", "- - -"]);
    log.import([rows("a", vec![row("r1", "later", 4, 2)])]);
    log.undo(merge);
    assert_eq!([facts(&log, "r1"), facts(&log, "r2")], ["one - later", "two two two"]);
    assert_eq!(log.registers.imports.survivor("r2"), "r2");
}

#[test]
fn erasing_or_forgetting_clears_journals_and_reviews() {
    for erases in [true, false] {
        let mut log = Log::new();
        let review = Review {
            summary: "secret".into(),
            candidates: vec![("r1".into(), 0.5, "".into())],
            ..Review::default()
        };
        let hold = Operation::Hold(vec![("m1".into(), review)]);
        let [_, second] = [["secret", "old"], ["new", "new"]].map(|[one, other]| {
            let file = rows("a", vec![row("r1", one, 1, 1), row("r10", other, 1, 1)]);
            log.import([identity("r1", one), identity("r10", other), file, hold.clone()])
        });
        let has_secret = |log: &Log| log.stored().windows(6).any(|it| it == b"secret");
        assert!(has_secret(&log));
        if erases {
            let erasure = schema::personal::Erasure { key: "r1".into(), ..Default::default() };
            log.write(|it| it.erase(&erasure, &[]));
        } else {
            log.write(|it| it.forget((&["r1".into()], false), "dpo", "asked")).unwrap();
        }
        assert!(!has_secret(&log));
        log.undo(second);
        assert_eq!(
            [log.text("r1", "name_mask"), log.text("r10", "name_mask")],
            [None, Some("old")]
        );
        assert!(log.registers.identities.get("r1").is_none());
        assert_eq!(log.registers.identities.get("r10").unwrap().ciphertext(), b"old");
    }
}

#[test]
fn the_oldest_journal_goes_first() {
    let mut log = Log::new();
    let [old, new] = ["r1", "r2"].map(|key| log.import([rows("a", vec![row(key, "x", 7, 1)])]));
    let imports = &mut log.registers.imports;
    imports.prune(imports.journal_bytes - 1);
    assert!(log.step(&Step::Undo { id: old }).unwrap_err().to_string().contains("256 MiB"));
    log.undo(new);
    assert_eq!((log.registers.rows.count("resident"), log.registers.imports.journal_bytes), (2, 0));
}
