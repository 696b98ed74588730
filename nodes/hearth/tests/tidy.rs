//! The rules of the house that a compiler does not keep.
//!
//! ARCHITECTURE.md has the table of the rooms: what each holds, and which others it uses. It and the page of
//! each room have tables of laws, and the last cell of a law names what keeps it.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// No file of code is longer; the aim is 400.
const FILE_LINES_MAX: usize = 500;
/// No type has its methods in more files of a room.
const FILES_OF_A_TYPE_MAX: usize = 8;
/// The types that do all the same: each is what its whole room works on. The numbers only fall.
const WIDE_TYPES: [(&str, &str, usize); 3] =
    [("cases", "Writer", 17), ("rules", "Conditions", 12), ("state", "State", 12)];

/// The rooms that decide what an entry of the log does.
const DECIDING: [&str; 14] = [
    "access",
    "cases",
    "claims",
    "entitlements",
    "features",
    "ledger",
    "payouts",
    "policies",
    "registers",
    "registry",
    "rules",
    "saved",
    "scores",
    "state",
];
/// All that they use beside each other.
const PURE_CRATES: [&str; 15] = [
    "chrono",
    "hashbrown",
    "imbl",
    "postcard",
    "prefetch-index",
    "ring",
    "serde",
    "serde_json",
    "sha2",
    "smallvec",
    "strsim",
    "thiserror",
    "toml",
    "triomphe",
    "xxhash-rust",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap().to_owned()
}

/// The text of a file below the root.
fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The path below the root, with forward slashes.
fn below_root(path: &Path) -> String {
    path.strip_prefix(root()).unwrap().to_string_lossy().replace('\\', "/")
}

/// Every Rust file below a folder, with its text.
fn sources(folder: &str) -> BTreeMap<String, String> {
    fn collect(folder: &Path, found: &mut BTreeMap<String, String>) {
        let Ok(entries) = fs::read_dir(folder) else { return };
        for path in entries.map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                collect(&path, found);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                found.insert(below_root(&path), fs::read_to_string(&path).unwrap());
            }
        }
    }
    let mut found = BTreeMap::new();
    collect(&root().join(folder), &mut found);
    found
}

fn manifest(folder: &str) -> toml::Table {
    toml::from_str(&read(&format!("{folder}/Cargo.toml"))).unwrap()
}

/// The folders of the workspace's crates.
fn rooms() -> BTreeSet<String> {
    let workspace = manifest(".");
    let members = workspace["workspace"]["members"].as_array().unwrap();
    let mut rooms = BTreeSet::new();
    for member in members.iter().map(|member| member.as_str().unwrap()) {
        let Some(parent) = member.strip_suffix("/*") else {
            rooms.insert(member.to_owned());
            continue;
        };
        let folders = fs::read_dir(root().join(parent)).unwrap().map(|entry| entry.unwrap().path());
        let crates = folders.filter(|folder| folder.join("Cargo.toml").is_file());
        rooms.extend(crates.map(|folder| below_root(&folder)));
    }
    rooms
}

/// A room goes by the last part of its folder.
fn name_of(folder: &str) -> &str {
    folder.rsplit('/').next().unwrap_or(folder)
}

fn dependencies(folder: &str) -> BTreeSet<String> {
    let manifest = manifest(folder);
    let listed = manifest.get("dependencies").and_then(toml::Value::as_table);
    listed.into_iter().flat_map(toml::Table::keys).cloned().collect()
}

/// The rows of the tables below a heading, without the heads of the tables.
fn rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let below = page.lines().skip_while(|line| *line != heading).skip(1);
    let mut rows = Vec::new();
    for line in below.take_while(|line| !line.starts_with("## ")) {
        if line.starts_with("|--") {
            rows.pop();
        } else if let Some(row) = line.strip_prefix('|').and_then(|line| line.strip_suffix('|')) {
            rows.push(row.split('|').map(str::trim).collect());
        }
    }
    rows
}

/// What stands between backticks.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The pages that have laws.
fn pages() -> Vec<String> {
    let of_rooms = rooms().into_iter().filter(|room| room != "benches");
    let pages = of_rooms.map(|room| format!("{room}/README.md"));
    std::iter::once("ARCHITECTURE.md".to_owned()).chain(pages).collect()
}

#[test]
fn files_are_short_and_their_names_say_something() {
    let banned = ["utils.rs", "util.rs", "common.rs", "helpers.rs", "helper.rs", "misc.rs"];
    for (path, text) in rooms().iter().flat_map(|room| sources(room)) {
        let lines = text.lines().count();
        assert!(lines <= FILE_LINES_MAX, "{path} has {lines} lines");
        let name = path.rsplit('/').next().unwrap();
        assert!(!banned.contains(&name), "{path} fits anything");
    }
}

#[test]
fn rooms_use_what_stands_below_them() {
    let page = read("ARCHITECTURE.md");
    let table = rows(&page, "## The rooms");
    let listed: Vec<&str> = table.iter().flat_map(|row| quoted(row[0])).collect();
    let rooms = rooms();
    let known: BTreeSet<&str> = rooms.iter().map(String::as_str).collect();
    let named: BTreeSet<&str> = listed.iter().copied().collect();
    assert_eq!(named, known, "the rooms of ARCHITECTURE.md and of the workspace");
    let names: BTreeSet<&str> = known.iter().map(|room| name_of(room)).collect();
    let mut wrong = Vec::new();
    for (at, (room, row)) in listed.iter().zip(&table).enumerate() {
        let dependencies = dependencies(room);
        let used = dependencies.iter().map(String::as_str).filter(|each| names.contains(each));
        let used: BTreeSet<&str> = used.collect();
        let said: BTreeSet<&str> = row.last().copied().into_iter().flat_map(quoted).collect();
        if used != said {
            wrong.push(format!("{room} uses {used:?} by its Cargo.toml, {said:?} by the page"));
        }
        let below: BTreeSet<&str> = listed[at..].iter().skip(1).map(|room| name_of(room)).collect();
        for upwards in used.difference(&below) {
            wrong.push(format!("{room} uses {upwards}, which does not stand below it"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn what_the_log_decides_knows_no_clock_and_does_no_io() {
    let rooms = rooms();
    let deciding: Vec<&String> =
        rooms.iter().filter(|room| DECIDING.contains(&name_of(room))).collect();
    assert_eq!(deciding.len(), DECIDING.len());
    for room in deciding {
        for used in &dependencies(room) {
            let used = used.as_str();
            let is_pure = DECIDING.contains(&used) || PURE_CRATES.contains(&used);
            assert!(is_pure, "{room} uses {used}");
        }
        for (path, text) in sources(&format!("{room}/src")) {
            for word in [
                "SystemTime",
                "SystemRandom",
                "Instant::now",
                "HashMap<f",
                "std::env",
                "std::fs",
                "std::net",
                "std::thread",
            ] {
                assert!(!text.contains(word), "{path} names {word}");
            }
        }
    }
}

/// The type whose own methods begin with this line.
fn implemented(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("impl").filter(|rest| !rest.contains(" for "))?;
    let name = match rest.strip_prefix('<') {
        Some(generic) => generic.split_once("> ")?.1,
        None => rest.strip_prefix(' ')?,
    };
    name.split(['<', ' ']).next()?.rsplit(':').next()
}

#[test]
fn the_methods_of_a_type_stay_together() {
    for room in rooms() {
        let sources = sources(&format!("{room}/src"));
        let mut files: BTreeMap<&str, usize> = BTreeMap::new();
        for text in sources.values() {
            let types: BTreeSet<&str> = text.lines().filter_map(implemented).collect();
            for each in types {
                *files.entry(each).or_default() += 1;
            }
        }
        for (each, count) in files {
            let wide =
                WIDE_TYPES.iter().find(|(of, name, _)| (*of, *name) == (name_of(&room), each));
            let allowed = wide.map_or(FILES_OF_A_TYPE_MAX, |(_, _, files)| *files);
            assert!(count <= allowed, "{room}: {each} has methods in {count} files");
        }
    }
}

#[test]
fn each_library_has_one_door() {
    // The library, and where it may be named: also by the rival that the benches make by hand, and by the
    // tests, which publish by a real client.
    let doors: [(&str, &[&str]); 4] = [
        ("duckdb", &["flight/src/warehouse/"]),
        ("ort", &["models/src/onnx/", "benches/onnx.rs"]),
        ("openraft", &["raft/"]),
        ("rumqttc", &["nodes/api/server/src/events/mqtt/", "nodes/testing/cluster/rust/"]),
    ];
    for (path, text) in rooms().iter().flat_map(|room| sources(room)) {
        for (library, allowed) in doors {
            let word = format!("{library}::");
            let is_named = text.lines().any(|line| {
                let code = line.split("//").next().unwrap_or("");
                code.match_indices(&word).any(|(at, _)| {
                    !code[..at].ends_with(|letter: char| letter.is_alphanumeric() || letter == '_')
                })
            });
            let may = allowed.iter().any(|door| path.starts_with(door));
            assert!(!is_named || may, "{path} names {library}, only {allowed:?} may");
        }
    }
}

/// What is wrong with what is said to keep a law: `FILE: TEST, TEST`, `FOLDER/` or `make TARGET`.
fn missing(proof: &str) -> Option<String> {
    if let Some(target) = proof.strip_prefix("make ") {
        let is_there = read("Makefile").lines().any(|line| line.starts_with(&format!("{target}:")));
        return (!is_there).then(|| format!("the Makefile has no target {target}"));
    }
    let Some((file, tests)) = proof.split_once(": ") else {
        return sources(proof).is_empty().then(|| format!("{proof} is no folder of tests"));
    };
    let Ok(text) = fs::read_to_string(root().join(file)) else {
        return Some(format!("there is no file {file}"));
    };
    let is_test = |name: &str| {
        let function = text.split_once(&format!("fn {name}("));
        // Between it and whatever stands before it.
        let marks = function.and_then(|(before, _)| before.rsplit("\n\n").next());
        marks.is_some_and(|marks| marks.contains("#[test]") || marks.contains("#[tokio::test"))
            || name.starts_with("test_") && text.contains(&format!("\ndef {name}("))
    };
    let missing = tests.split(", ").find(|name| !is_test(name))?;
    Some(format!("{file} has no test {missing}"))
}

#[test]
fn every_law_is_kept_by_a_test() {
    let mut wrong = Vec::new();
    for page in pages() {
        let text = read(&page);
        let laws = rows(&text, "## Laws");
        if laws.is_empty() {
            wrong.push(format!("{page} has no laws"));
        }
        for law in laws {
            let proofs: Vec<&str> = law.last().copied().into_iter().flat_map(quoted).collect();
            if law.len() != 2 || proofs.is_empty() {
                wrong.push(format!("{page}: nothing keeps {law:?}"));
            }
            let missing = proofs.into_iter().filter_map(missing);
            wrong.extend(missing.map(|missing| format!("{page}: {missing}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn documents_have_one_heading_and_name_what_is_there() {
    let mut wrong = Vec::new();
    for page in pages().into_iter().chain(["README.md".to_owned()]) {
        let text = read(&page);
        let mut is_code = false;
        let prose = text.lines().filter(|line| {
            let is_fence = line.starts_with("```");
            is_code ^= is_fence;
            !is_code && !is_fence
        });
        let prose: Vec<&str> = prose.collect();
        let headings = prose.iter().filter(|line| line.starts_with("# ")).count();
        if headings != 1 {
            wrong.push(format!("{page} has {headings} headings of the first order"));
        }
        let rooms = rooms();
        let words = prose.into_iter().flat_map(quoted);
        // What begins with the folder of a room is a path, unless it goes on with the name of a test.
        let is_path = |word: &&str| {
            !word.contains(' ') && rooms.iter().any(|room| word.starts_with(&format!("{room}/")))
        };
        let missing = words.filter(is_path).filter(|path| !root().join(path).exists());
        wrong.extend(missing.map(|path| format!("{page} names {path}, which is not there")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
