//! What is recorded of a watch that sends a packet every second.

use super::street::{Street, device, street, street_at};
use schema::{EntityKind, Event, Kinds};
use scores::{EntityScore, ScoreBatch};
use state::protection::Coverage;
use state::{Command, Level, Reply};

/// Sends a packet each second, whose largest magnitude is `peak`.
fn wear(street: &mut Street, seconds: u32, peak: f32, mark: Option<&str>) {
    for _ in 0..seconds {
        street.now_us += 1_000_000;
        let mut event = Event {
            event_id: street.now_us.to_string(),
            device_id: "d1".into(),
            kind: "acceleration".into(),
            source: "test".into(),
            event_time_us: street.now_us,
            interval_us: 100_000,
            values: vec![0.0, 0.0, 9.0, 0.0, 0.0, peak],
            attributes: mark.iter().map(|it| ((*it).into(), "1".into())).collect(),
            ..Event::default()
        };
        event.settle(street.now_us, &Kinds::default()).unwrap();
        let reply = street.done(&Command::IngestEvents { events: vec![event] });
        assert_eq!(reply, Reply::Ingested { accepted: 1, duplicates: 0 });
    }
}

fn score(street: &mut Street, band: &str) {
    let (read_index, scored_us) = (street.state.applied(), street.now_us);
    let score = EntityScore { entity: "d1".into(), read_index, scored_us, ..Default::default() };
    street.done(&Command::StoreScores(Box::new(ScoreBatch {
        model: "fall_detect".into(),
        version: "3".into(),
        model_sha256: String::new(),
        entity_kind: EntityKind::Device,
        site_entity: None,
        alert: None,
        names: vec![band.into()],
        scores: vec![score],
    })));
}

/// The events, and the rows of `sample_packet`, since the last call.
fn recorded(street: &mut Street) -> (usize, usize) {
    let counts = (street.event_values.len(), street.written("sample_packet", "seq").len());
    street.event_values.clear();
    street.written.clear();
    counts
}

/// After its first ten minutes, at the start of a minute.
fn known_watch(mut street: Street) -> Street {
    street.now_us -= street.now_us % 60_000_000 - 119_000_000;
    wear(&mut street, 600, 9.8, None);
    assert_eq!(recorded(&mut street), (600, 600));
    street
}

#[test]
fn a_resting_watch_has_one_event_a_minute_with_its_largest_magnitude() {
    let mut street = known_watch(street());
    wear(&mut street, 30, 9.8, None);
    wear(&mut street, 1, 12.34, None);
    street.restart();
    wear(&mut street, 149, 9.8, None);
    score(&mut street, "low");
    assert_eq!(street.event_values, [9.8, 12.3, 9.8]);
    assert_eq!(recorded(&mut street), (3, 0));
    let stream = street.state.features().sample_stream("d1").unwrap();
    assert_eq!(stream.between(street.now_us - 9_000_000, street.now_us + 500_000).len(), 20);
}

#[test]
fn a_watch_that_stops_has_its_last_peak_recorded_after_a_quiet_minute() {
    let mut street = known_watch(street());
    wear(&mut street, 35, 9.8, None);
    wear(&mut street, 1, 14.5, None);
    street.restart();
    street.wait_s(59);
    assert_eq!(street.event_values, [9.8]);
    street.wait_s(1);
    street.wait_s(600);
    assert_eq!(street.event_values, [9.8, 14.5]);
}

#[test]
fn samples_keep_the_home_that_they_came_from() {
    for packets_after in [0, 5] {
        let mut street = known_watch(street());
        wear(&mut street, 20, 9.8, None);
        street.done(&device("d1", "w2"));
        wear(&mut street, packets_after, 9.8, None);
        score(&mut street, "suspected");
        let expected = [vec!["w1"; 20], vec!["w2"; packets_after as usize]].concat();
        assert_eq!(street.written("sample_packet", "dwelling_id"), expected);
    }
}

#[test]
fn the_samples_around_a_suspected_impact_are_recorded_once() {
    let mut street = known_watch(street());
    wear(&mut street, 100, 9.8, None);
    score(&mut street, "suspected");
    assert_eq!(street.written("sample_packet", "seq").len(), 41);
    wear(&mut street, 30, 9.8, None);
    assert_eq!(street.written("sample_packet", "seq").len(), 41 + 19);
    street.reads(1, "fell", "fall", 1.0);
    let numbers = street.written("sample_packet", "seq");
    assert_eq!(numbers, (659..730).map(|it| it.to_string()).collect::<Vec<_>>());
}

#[test]
fn a_fall_that_is_reported_a_minute_late_has_the_samples_before_it() {
    let mut street = known_watch(street());
    wear(&mut street, 150, 9.8, None);
    let mut event = Event {
        event_id: "fell".into(),
        device_id: "d1".into(),
        kind: "fall".into(),
        source: "test".into(),
        event_time_us: street.now_us - 60_000_000,
        value: 1.0,
        ..Event::default()
    };
    event.settle(street.now_us, &Kinds::default()).unwrap();
    street.done(&Command::IngestEvents { events: vec![event] });
    let numbers = street.written("sample_packet", "seq");
    assert_eq!(numbers, (649..750).map(|it| it.to_string()).collect::<Vec<_>>());
}

#[test]
fn history_between_live_packets_loses_no_sample_before_a_suspicion() {
    let mut street = known_watch(street());
    wear(&mut street, 20, 9.8, None);
    wear(&mut street, 1, 9.8, Some("replay"));
    wear(&mut street, 5, 9.8, None);
    score(&mut street, "suspected");
    let numbers = street.written("sample_packet", "seq");
    assert_eq!(numbers, (600..626).map(|it| it.to_string()).collect::<Vec<_>>());
}

#[test]
fn live_samples_that_no_model_reads_are_one_fault_from_their_level_on() {
    let faults = |street: &Street| {
        street.state.cases().alerts.iter().filter(|it| it.kind == "device_fault").count()
    };
    let uncovered = |street: &Street| {
        let missing = Coverage::new(&street.state, &street.state.monitor().rules).missing();
        missing.keys().any(|it| it.danger == "fall")
    };
    let mut street = street_at(Level::V1);
    wear(&mut street, 2, 9.8, None);
    street.done(&Command::AgreeOn(Level::V2));
    wear(&mut street, 2, 9.8, Some("replay"));
    assert_eq!((faults(&street), uncovered(&street)), (0, false));
    wear(&mut street, 2, 9.8, None);
    street.restart();
    assert_eq!((faults(&street), uncovered(&street)), (1, true));
}

#[test]
fn history_and_upgraded_sites_keep_every_packet() {
    let mut street = known_watch(street());
    wear(&mut street, 5, 9.8, Some("replay"));
    assert_eq!(recorded(&mut street), (5, 5));
    street.done(&Command::SetSampleSummaries(false));
    wear(&mut street, 5, 9.8, None);
    assert_eq!(recorded(&mut street), (5, 5));

    let mut upgraded = street_at(Level::ATTRIBUTION);
    upgraded.done(&Command::AgreeOn(Level::NEWEST));
    let mut upgraded = known_watch(upgraded);
    wear(&mut upgraded, 5, 9.8, None);
    assert_eq!(recorded(&mut upgraded), (5, 5));
}
