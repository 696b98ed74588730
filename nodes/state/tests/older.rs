//! What a released program stored opens, and begins to be written anew only when all nodes agree.

use flate2::read::GzDecoder;
use rules::{RulePush, Rules};
use schema::At;
use state::{Command, Level, Reply, State, released_rule_sets};
use std::io::Read as _;

/// As the program of commit a796ad9 wrote it: registers, a day of events, cases open and closed, a silence,
/// a linkage, a roster, a view, a feed, decisions and a review.
const STATE: &[u8] = include_bytes!("../../testing/released/a796ad9/state.gz");

fn stored() -> Vec<u8> {
    gunzip(STATE)
}

pub(crate) fn gunzip(compressed: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    GzDecoder::new(compressed).read_to_end(&mut bytes).unwrap();
    bytes
}

fn apply(state: &mut State, command: &Command) -> Reply {
    let at = At { index: state.applied() + 1, term: 9, time_us: state.clock_us() + 1 };
    Reply::decode(&state.apply(at, &[command.encode()]).unwrap()[0]).unwrap()
}

#[test]
fn a_released_state_opens_whole_and_goes_back_as_it_was() {
    let bytes = stored();
    let state = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert_eq!(state.level(), Level(0));
    assert_eq!((state.events_total(), state.ledger().head().0), (22_448, 4));
    let resident = |key: &str| state.rows().get("resident", key.as_bytes()).is_some();
    assert!(resident("09d5a868ce769122") && !resident("nobody"));
    assert!(state.to_bytes().unwrap() == bytes, "an older node reads what this one writes");
}

#[test]
fn a_released_state_with_sections_round_trips_and_upgrades() {
    let bytes = gunzip(include_bytes!("../../testing/released/5e8836c/state.gz"));
    let mut state = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert_eq!(state.level(), Level::DIGESTS);
    assert!(state.to_bytes().unwrap() == bytes, "a node of 5e8836c reads what this one writes");
    assert_eq!(apply(&mut state, &Command::AgreeOn(Level::NEWEST)), Reply::Done);
    let upgraded = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!((upgraded.events_total(), upgraded.ledger().head().0), (23_924, 5));
    assert_eq!((upgraded.rows().count("resident"), upgraded.seals().files()), (220, 1));
}

#[test]
fn an_import_and_its_identities_are_stored_by_the_names_of_their_fields() {
    use registers::identities::SealedIdentity;
    use registers::imports::{Header, Operation, Outcome, Step};
    let mut state = State::founded();
    let mut step = |step| match apply(&mut state, &Command::StepImport(Box::new(step))) {
        Reply::Import(outcome) => outcome,
        other => panic!("{other:?}"),
    };
    let begun = step(Step::Begin { header: Header::default(), generation: 0 });
    let Outcome::Begun(id) = begun else { panic!("{begun:?}") };
    let entry = SealedIdentity::new("r1", &[[1; 4], [2; 4]], b"sealed");
    step(Step::Write { id, operation: Operation::Identities(vec![entry.clone()]) });
    let bytes = state.to_bytes().unwrap();
    for field in ["destroyed_index", "id_floor", "outcomes_said", "door_nights"] {
        assert!(bytes.windows(field.len()).any(|it| it == field.as_bytes()), "{field}");
    }
    let mut again = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert!(again.to_bytes().unwrap() == bytes);
    assert_eq!(again.registers().identities.tagged([2; 4]).collect::<Vec<_>>(), [&entry]);
    apply(&mut again, &Command::StepImport(Box::new(Step::Undo { id })));
    assert_eq!(again.registers().identities.get("r1"), None, "its journal was stored");
}

#[test]
fn what_is_new_is_written_from_the_entry_on_by_which_all_agree() {
    let mut state = State::from_reader(&mut stored().as_slice()).unwrap();
    apply(&mut state, &Command::Tick);
    assert_eq!(state.to_bytes().unwrap()[0], 9);
    assert_eq!(apply(&mut state, &Command::AgreeOn(Level::NEWEST)), Reply::Done);
    let bytes = state.to_bytes().unwrap();
    assert_eq!(bytes[0], 11);
    let mut again = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert!(again.to_bytes().unwrap() == bytes);
    assert_eq!(again.level(), Level::NEWEST);
    // Nothing goes back, and both go on alike.
    apply(&mut again, &Command::AgreeOn(Level(0)));
    apply(&mut state, &Command::AgreeOn(Level(0)));
    assert_eq!((again.level(), again.hash()), (Level::NEWEST, state.hash()));
    assert!(again.to_bytes().unwrap() == state.to_bytes().unwrap());
}

#[test]
fn rules_that_nobody_has_edited_follow_the_program() {
    let upgraded = |pushed: Option<&Rules>| {
        let mut state = State::new();
        apply(&mut state, &Command::AgreeOn(Level::ATTRIBUTION));
        if let Some(rules) = pushed {
            let push = Command::PushRules(Box::new(RulePush::new(rules, "li", "")));
            assert_eq!(apply(&mut state, &push), Reply::Done);
        }
        apply(&mut state, &Command::AgreeOn(Level::V1));
        assert_eq!(&state.monitor().rules, pushed.unwrap_or(&released_rule_sets()[0]));
        apply(&mut state, &Command::AgreeOn(Level::V2));
        assert_eq!(state.desk().founded_us, None);
        state.monitor().rules.clone()
    };
    assert_eq!(upgraded(None), Rules::default());
    for released in released_rule_sets() {
        let pushed = Rules { version: 7, ..released };
        assert_eq!(upgraded(Some(&pushed)), Rules { version: 8, ..Rules::default() });
        let own = Rules { bed_word_s: 7_200, ..pushed };
        assert_eq!(upgraded(Some(&own)), own);
    }
}

#[test]
fn a_sentence_that_looks_like_a_message_stays_as_it_came() {
    let error = schema::text::shared::doubtful("x").encode();
    let source = registers::SourceState { error: error.as_str().into(), ..Default::default() };
    let command = Command::RecordSource { name: "s".to_owned(), state: Box::new(source) };
    for level in [Level::V1, Level::V2] {
        let mut state = State::new();
        apply(&mut state, &Command::Found(level));
        level.with_texts(|| apply(&mut state, &command));
        let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
        assert_eq!(again.registers().sources.get("s").error.as_str(), error, "{level:?}");
    }
}

fn set_reading(feed: &str, reading: &str) -> Command {
    Command::SetFeedReading { feed: feed.to_owned(), reading: reading.to_owned() }
}

#[test]
fn a_command_is_written_from_its_level_on() {
    let cases = [
        (Command::Tick, Level::FIRST),
        (Command::Found(Level::NEWEST), Level::FIRST),
        (Command::IngestEvents { events: Vec::new() }, Level::V1),
        (set_reading("registry", "[headings]"), Level::V1),
        (Command::ReportUnreadable(Vec::new()), Level::V2),
    ];
    for (command, first) in cases {
        let once = Command::Once { id: u128::MAX, command: Box::new(command.clone()) };
        for level in (0..=Level::NEWEST.0).map(Level) {
            let allowed = [&command, &once].map(|it| level.allows(&it.encode()));
            assert_eq!(allowed, [level >= first; 2], "{command:?} at {level:?}");
        }
    }
}

#[test]
fn only_the_founding_command_begins_a_new_cluster() {
    let after = |commands: &[Command]| {
        let mut state = State::new();
        for command in commands {
            apply(&mut state, command);
        }
        (state.level(), state.desk().founded_us)
    };
    let (found, agree) = (Command::Found(Level::V2), Command::AgreeOn);
    let late = [vec![Command::Tick; 99], vec![found.clone(); 2]].concat();
    assert_eq!(after(&late), (Level::V2, Some(100)));
    assert_eq!(after(&[agree(Level::V2)]), (Level::V2, None));
    assert_eq!(after(&[agree(Level::V1), found]), (Level::V1, None));
}

#[test]
fn a_log_of_1_1_begins_a_new_cluster_by_its_first_agreement() {
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::V1));
    assert_eq!(state.monitor().rules, released_rule_sets()[1]);
    let mut older = State::from_reader(&mut stored().as_slice()).unwrap();
    let rules = older.monitor().rules.clone();
    apply(&mut older, &Command::AgreeOn(Level::V1));
    assert!(older.monitor().rules == rules && rules != released_rule_sets()[1]);
}

#[test]
fn what_is_told_of_a_feed_is_stored_from_its_level_on() {
    let state = State::from_reader(&mut stored().as_slice()).unwrap();
    let before = state.to_bytes().unwrap();
    let has_section = |bytes: &[u8]| bytes.windows(13).any(|each| each == b"feed_readings");
    assert!(!has_section(&before), "a node of the level before would not open it");

    let mut state = State::from_reader(&mut before.as_slice()).unwrap();
    assert!(state.to_bytes().unwrap() == before);
    apply(&mut state, &Command::AgreeOn(Level::DIGESTS));
    let feed = state.registers().feeds.iter().next().unwrap().spec.feed.clone();
    let text = "[headings]\nresident_key = [\"编号\"]\n";
    assert_eq!(apply(&mut state, &set_reading(&feed, text)), Reply::Done);
    assert!(matches!(apply(&mut state, &set_reading("nobody", text)), Reply::Refused(_)));
    let bytes = state.to_bytes().unwrap();
    assert!(has_section(&bytes));
    let again = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert_eq!(&*again.registers().feeds.get(&feed).unwrap().reading, text);
    assert!(again.to_bytes().unwrap() == bytes);
}

#[test]
fn what_only_a_newer_program_knows_is_refused_in_so_many_words() {
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::NEWEST));
    let mut bytes = state.to_bytes().unwrap();
    bytes.pop();
    bytes.extend_from_slice(b"\x08payments\x01\x00\x00\x00\x00\x00");
    let refused = State::from_reader(&mut bytes.as_slice()).unwrap_err().to_string();
    assert!(refused.contains("section \"payments\" of version 1"), "{refused}");
    assert!(refused.contains("update this node"), "{refused}");
    for (version, said) in [(12, "update this node"), (8, "never released")] {
        let refused = State::from_reader(&mut [version, 0].as_slice()).unwrap_err().to_string();
        assert!(refused.contains(said), "{refused}");
    }
}

#[test]
fn a_node_does_not_go_on_behind_what_it_does_not_know() {
    let newer = Level(Level::NEWEST.0 + 1);
    let mut state = State::new();
    let at = At { index: 1, term: 1, time_us: 1 };
    for unknown in [newer, Level(12)] {
        assert!(state.apply(at, &[Command::AgreeOn(unknown).encode()]).is_err());
    }
    apply(&mut state, &Command::AgreeOn(Level::NEWEST));
    let mut bytes = state.to_bytes().unwrap();
    let section = b"level\x01\x01\x00\x00\x00";
    let level = bytes.windows(section.len()).position(|each| each == section).unwrap();
    bytes[level + section.len()] = newer.0 as u8;
    let refused = State::from_reader(&mut bytes.as_slice()).unwrap_err().to_string();
    assert!(refused.contains("update this node"), "{refused}");
}

#[test]
fn packs_are_stored_from_their_level_on() {
    let step = |revision, owner: &str| {
        let by = saved::By { name: owner.to_owned(), keeps_all: false };
        let files = Some([("a.toml".to_owned(), String::new())].into());
        Command::StepPack(Box::new(saved::PackStep { name: "own".to_owned(), files, revision, by }))
    };
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::PRIVACY));
    assert!(!state.to_bytes().unwrap().windows(6).any(|each| each == b"\x05packs"));
    apply(&mut state, &Command::AgreeOn(Level::CITY));
    assert_eq!(apply(&mut state, &step(0, "li")), Reply::Done);
    for stale_or_foreign in [step(0, "li"), step(1, "wang")] {
        assert!(matches!(apply(&mut state, &stale_or_foreign), Reply::Refused(_)));
    }
    let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!(again.saved().packs, state.saved().packs);
    assert_eq!(again.saved().packs.installed["own"].version, 1);
}

#[test]
fn retention_is_stored_from_its_level_on() {
    let kind = schema::retention::DataKind::Scores;
    let command = state::RetentionStep::Set { kind, days: Some(90) }.scheduled();
    for (level, days) in [(Level::PRIVACY, None), (Level::CITY, Some(&90))] {
        let mut state = State::new();
        apply(&mut state, &Command::AgreeOn(level));
        assert_eq!(apply(&mut state, &command), Reply::Done);
        let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
        assert_eq!(again.retention().days.get(&kind), days);
    }
}

#[test]
fn a_districts_part_in_its_city_is_stored_from_its_level_on() {
    let (peer, problem) = ("990102000000".to_owned(), Some("away".to_owned()));
    let step = Box::new(state::city::CityStep::RecordProblem { peer, problem });
    let command = Command::StepCity { step, by: Box::default() };
    for (level, problems) in [(Level::PRIVACY, 0), (Level::CITY, 1)] {
        let mut state = State::new();
        apply(&mut state, &Command::AgreeOn(level));
        assert_eq!(apply(&mut state, &command), Reply::Done);
        let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
        assert_eq!(again.city().problems.len(), problems);
    }
}
