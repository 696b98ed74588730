//! A recording that is sent again, however young: learned from, and no reason to tell anybody, neither at
//! once nor by what it would have begun.

use super::street::{HOUR_US, MINUTE_US, SECOND_US, Street};
use rules::Rules;
use schema::event::REPLAY;
use schema::{Condition, Severity};
use scores::{ScoreAlert, ScoreRecord};
use state::Command;

/// An event as `hearth replay` sends it.
pub(super) fn replay(street: &mut Street, device: &str, kind: &str, value: f64, at_us: i64) {
    let mut event = street.event(device, kind, value, at_us);
    event.attributes.insert(REPLAY.to_owned(), "1".to_owned());
    street.apply(&Command::IngestEvents { events: vec![event] });
}

#[test]
fn hazards_of_the_last_hours_page_nobody_when_they_are_sent_again() {
    let mut street = Street::new(&Rules::default(), 1);
    for (device, class) in [("p", "sos"), ("g", "gas"), ("s", "smoke"), ("b", "bed")] {
        street.device(device, class, "w0");
    }
    for ago in (0..16).rev() {
        let at_us = street.now_us - ago * HOUR_US / 4;
        replay(&mut street, "b", "bed", 1.0, at_us - MINUTE_US);
        for (device, kind, value) in [
            ("p", "sos", 1.0),
            ("p", "fall", 1.0),
            ("g", "gas", 30.0),
            ("g", "battery", 1.0),
            ("s", "smoke", 1.0),
            ("b", "respiration", 0.0),
            ("b", "motion", 1.0),
        ] {
            replay(&mut street, device, kind, value, at_us);
        }
    }
    assert_eq!(street.count(), 0, "{:?}", street.state.cases().alerts.iter().next());
    // Nor by its timers: smoke that nothing speaks against, devices and people that fall silent.
    street.restart();
    street.wait(4 * 24 * HOUR_US);
    assert_eq!(street.count(), 0, "{:?}", street.state.cases().alerts.iter().next());
    // The same button, live.
    street.now("p", "sos", 1.0);
    assert_eq!(street.alerts("sos").len(), 1);
}

#[test]
fn what_is_live_is_not_completed_by_a_recording() {
    let mut street = Street::new(&Rules::default(), 1);
    street.device("g", "", "w0");
    for minutes in 1..=5 {
        let at_us = street.now_us - minutes * 30 * MINUTE_US;
        replay(&mut street, "g", "gas", 6.0, at_us);
    }
    for _ in 0..2 {
        street.now("g", "gas", 6.0);
        street.wait(HOUR_US);
    }
    assert!(street.alerts("gas_leak").is_empty(), "two live readings of three");
    street.now("g", "gas", 6.0);
    assert_eq!(street.alerts("gas_leak").len(), 1);
    // Nor does it say that the air is clean.
    let now_us = street.now_us;
    replay(&mut street, "g", "gas", 0.0, now_us);
    assert_eq!(street.condition("gas_leak"), Some(Condition::Firing));
}

#[test]
fn a_recording_brings_no_device_back_to_be_missed_once_more() {
    let mut street = Street::new(&Rules::default(), 1);
    street.device("box", "gateway", "w0");
    street.now("box", "heartbeat", 1.0);
    street.wait(4 * HOUR_US);
    assert_eq!(street.condition("device_offline"), Some(Condition::Firing));
    let minute_ago_us = street.now_us - MINUTE_US;
    replay(&mut street, "box", "heartbeat", 1.0, minute_ago_us);
    assert_eq!(street.condition("device_offline"), Some(Condition::Firing));
    street.now("box", "heartbeat", 1.0);
    assert_eq!(street.condition("device_offline"), Some(Condition::Cleared));
}

/// What a model finds after nothing but a recording has spoken is written down, and told to nobody.
/// Today the scorer decides this, and sends no finding.
#[test]
fn in_a_log_from_before_level_8_a_score_of_a_recording_pages_nobody() {
    let mut street = Street::at_level(state::Level::DIGESTS, &Rules::bare(), 1);
    street.device("p", "", "w0");
    let score = |street: &mut Street, features: &str| {
        let alert = ScoreAlert { kind: "fall_risk".to_owned(), severity: Severity::Major };
        let score = ScoreRecord {
            resident_key: "r0".to_owned(),
            model: "fall_risk".to_owned(),
            version: "1".to_owned(),
            model_sha256: "m".to_owned(),
            score: 0.9,
            band: "high".to_owned(),
            reasons: Vec::new(),
            feature_hash: features.to_owned(),
            read_index: street.state.applied(),
            scored_us: street.now_us,
            alert: Some(alert),
        };
        let read_index = street.state.applied();
        let residents = vec!["r0".to_owned()];
        street.apply(&Command::RecordScores { residents, read_index, scores: vec![score] });
        street.wait(2 * MINUTE_US);
    };
    let hour_ago_us = street.now_us - HOUR_US;
    replay(&mut street, "p", "fall", 1.0, hour_ago_us);
    street.restart();
    score(&mut street, "one");
    assert_eq!(street.count(), 0);
    // A live event beside a recording: somebody's state of now.
    replay(&mut street, "p", "fall", 1.0, hour_ago_us + SECOND_US);
    street.now("p", "motion", 1.0);
    score(&mut street, "two");
    assert_eq!(street.alerts("fall_risk").len(), 1);
}
