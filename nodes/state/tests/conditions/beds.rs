//! Breath and heart only where somebody lies in bed, and who does not come back to it.

use super::street::{HOUR_US, MINUTE_US, SECOND_US, Street, without_tasks};
use rules::Rules;
use schema::Condition;
use state::{Command, Level};

fn street_at(level: Level) -> Street {
    let mut street = Street::at_level(
        level,
        &without_tasks(Rules { devices: Vec::new(), ..Rules::default() }),
        1,
    );
    street.device("mat", "", "w0");
    street.device("resp", "", "w0");
    street
}

/// With a bed for each mat, and with one for the home, by which logs from before level 17 are replayed.
fn streets() -> [Street; 2] {
    [Level::NEWEST, Level::CITY].map(street_at)
}

#[test]
fn no_breath_in_an_empty_bed_is_none_and_in_a_taken_one_is_told_at_once() {
    for mut street in streets() {
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.alerts("no_breath").len(), 0, "nobody says that anybody lies there");
        street.now("mat", "bed", 0.0);
        street.wait(SECOND_US);
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.alerts("no_breath").len(), 0);
        street.now("mat", "bed", 1.0);
        street.wait(SECOND_US);
        street.now("resp", "respiration", 0.0);
        let alert = street.alerts("no_breath").pop().unwrap();
        assert_eq!((alert.level, alert.raised_us), (3, street.now_us));
        street.wait(SECOND_US);
        street.now("resp", "respiration", 14.0);
        assert_eq!(street.condition("no_breath"), Some(Condition::Cleared));
    }
}

#[test]
fn a_bed_that_was_left_in_time_corrects_the_alarm() {
    for mut street in streets() {
        street.now("mat", "bed", 1.0);
        street.wait(HOUR_US);
        let left_us = street.now_us;
        street.wait(20 * SECOND_US);
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.condition("no_breath"), Some(Condition::Firing));
        // The mat's word was on its way for longer.
        street.wait(SECOND_US);
        let late = street.at("mat", "bed", 0.0, left_us);
        assert_eq!(street.condition("no_breath"), Some(Condition::Cleared));
        let said = street.said("no_breath");
        assert!(said.contains("corrected") && said.contains(&late), "{said}");
    }
}

#[test]
fn breath_out_of_its_band_is_told_after_half_an_hour() {
    for mut street in streets() {
        let breathe = |street: &mut Street, per_minute: f64, minutes: i64| {
            for _ in 0..minutes {
                street.now("resp", "respiration", per_minute);
                street.wait(MINUTE_US);
            }
        };
        breathe(&mut street, 26.0, 30);
        assert_eq!(street.alerts("breath_high").len(), 0);
        breathe(&mut street, 26.0, 1);
        assert_eq!(street.alerts("breath_high").len(), 1);
        breathe(&mut street, 18.0, 1);
        assert_eq!(street.condition("breath_high"), Some(Condition::Cleared));
        assert_eq!(street.count(), 1);
        // Spells of slow breath, six within the hour.
        for _ in 0..6 {
            breathe(&mut street, 7.0, 1);
            breathe(&mut street, 15.0, 4);
        }
        assert_eq!(street.alerts("breath_low").len(), 1);
        // Out of bed nothing of it counts.
        let mut out = street_at(Level::NEWEST);
        out.now("mat", "bed", 0.0);
        breathe(&mut out, 26.0, 40);
        assert_eq!(out.count(), 0);
    }
}

#[test]
fn out_of_bed_for_half_an_hour_at_night() {
    for mut street in streets() {
        street.now("mat", "bed", 1.0);
        // By day nobody minds.
        street.wait(HOUR_US);
        street.now("mat", "bed", 0.0);
        street.wait(HOUR_US);
        assert_eq!(street.alerts("out_of_bed").len(), 0);
        street.wait(11 * HOUR_US);
        street.now("mat", "bed", 1.0);
        street.wait(2 * HOUR_US);
        // One in the morning: to the bathroom and back.
        street.now("mat", "bed", 0.0);
        street.wait(20 * MINUTE_US);
        street.now("mat", "bed", 1.0);
        street.wait(HOUR_US);
        assert_eq!(street.alerts("out_of_bed").len(), 0);
        let left_us = street.now_us;
        street.now("mat", "bed", 0.0);
        street.wait(30 * MINUTE_US + SECOND_US);
        assert_eq!(street.condition("out_of_bed"), Some(Condition::Firing));
        // Back after twenty minutes, as it turns out.
        let late = street.at("mat", "bed", 1.0, left_us + 20 * MINUTE_US);
        assert_eq!(street.condition("out_of_bed"), Some(Condition::Cleared));
        assert!(street.said("out_of_bed").contains(&late));
    }
}

#[test]
fn a_breath_of_the_very_moment_in_which_the_bed_was_left_is_none() {
    for mut street in streets() {
        street.now("mat", "bed", 1.0);
        street.wait(HOUR_US);
        street.now("mat", "bed", 0.0);
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.count(), 0);
        // A moment before, sent a moment after: somebody lay there.
        street.wait(SECOND_US);
        street.at("resp", "respiration", 0.0, street.now_us - 2 * SECOND_US);
        assert_eq!(street.alerts("no_breath").len(), 1);
    }
}

#[test]
fn a_bed_is_occupied_for_a_day_after_its_last_report_or_measured_breath() {
    for mut street in streets() {
        street.now("mat", "bed", 1.0);
        street.wait(23 * HOUR_US);
        // Its word holds for a day, from whatever it said last.
        street.now("mat", "bed", 1.0);
        street.wait(23 * HOUR_US);
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.alerts("no_breath").len(), 1);
        street.now("resp", "respiration", 14.0);
        street.wait(2 * HOUR_US);
        street.now("resp", "respiration", 0.0);
        let counts_breath = street.state.level() >= Level::V2;
        let condition = if counts_breath { Condition::Firing } else { Condition::Cleared };
        assert_eq!(street.condition("no_breath"), Some(condition));
        // What asks only that nobody says otherwise goes on.
        for _ in 0..32 {
            street.now("resp", "respiration", 26.0);
            street.wait(MINUTE_US);
        }
        assert_eq!(street.alerts("breath_high").len(), 1);
    }
}

/// They got up and lay down again; that they got up is heard last.
#[test]
fn a_word_of_the_bed_that_comes_late_does_not_turn_over_what_it_said_since() {
    for mut street in streets() {
        let slept_us = street.now_us;
        street.now("mat", "bed", 1.0);
        street.wait(HOUR_US);
        street.now("resp", "respiration", 0.0);
        assert_eq!(street.condition("no_breath"), Some(Condition::Firing));
        street.wait(HOUR_US);
        street.now("mat", "bed", 1.0);
        street.wait(MINUTE_US);
        street.at("mat", "bed", 0.0, slept_us + HOUR_US / 2);
        assert_eq!(
            street.condition("no_breath"),
            Some(Condition::Cleared),
            "nobody lay there then"
        );
        assert!(street.said("no_breath").contains("the bed was empty"));
        street.now("resp", "respiration", 0.0);
        assert_eq!(
            street.condition("no_breath"),
            Some(Condition::Firing),
            "somebody lies there now"
        );
        // Late once more: what rests on a reading of since then stands.
        street.at("mat", "bed", 0.0, slept_us + HOUR_US);
        assert_eq!(street.condition("no_breath"), Some(Condition::Firing));
    }
}

#[test]
fn who_was_back_in_bed_in_between_is_waited_for_from_when_they_left_again() {
    for mut street in streets() {
        // 11 at night.
        street.wait(13 * HOUR_US);
        street.now("mat", "bed", 1.0);
        street.wait(MINUTE_US);
        let left_us = street.now_us;
        street.now("mat", "bed", 0.0);
        street.wait(31 * MINUTE_US);
        assert_eq!(street.condition("out_of_bed"), Some(Condition::Firing));
        street.now("mat", "bed", 0.0);
        street.wait(MINUTE_US);
        street.at("mat", "bed", 1.0, left_us + 10 * MINUTE_US);
        assert_eq!(street.condition("out_of_bed"), Some(Condition::Cleared));
        assert!(street.said("out_of_bed").contains("corrected"), "{}", street.said("out_of_bed"));
        street.wait(28 * MINUTE_US);
        assert_eq!(street.condition("out_of_bed"), Some(Condition::Cleared));
        street.wait(2 * MINUTE_US);
        assert_eq!(
            street.condition("out_of_bed"),
            Some(Condition::Firing),
            "out since its last word"
        );
    }
}

/// One request with the readings first: the breath stopped, and the bed had been taken half an hour before.
#[test]
fn a_bed_that_is_heard_after_the_breath_that_stopped_in_it_tells_of_it() {
    for mut street in streets() {
        let stopped_us = street.now_us;
        let taken_us = stopped_us - HOUR_US / 2;
        let breath = street.event("resp", "respiration", 0.0, stopped_us);
        let bed = street.event("mat", "bed", 1.0, taken_us);
        let id = breath.event_id.clone();
        street.apply(&Command::IngestEvents { events: vec![breath, bed] });
        let alert = street.alerts("no_breath").pop().unwrap();
        assert_eq!((alert.evidence, alert.event_us), (vec![id], stopped_us));
        // Also after a snapshot, and where the bed was known to be empty before.
        let mut later = street_at(Level::NEWEST);
        later.now("mat", "bed", 0.0);
        later.wait(HOUR_US);
        later.now("resp", "respiration", 0.0);
        let before_us = later.now_us - MINUTE_US;
        later.restart();
        later.wait(MINUTE_US);
        later.at("mat", "bed", 1.0, before_us);
        assert_eq!(later.alerts("no_breath").len(), 1);
    }
}

#[test]
fn a_late_word_of_the_bed_tells_of_no_breath_that_came_back_or_is_old() {
    for mut street in streets() {
        let before_us = street.now_us - MINUTE_US;
        street.now("resp", "respiration", 0.0);
        street.wait(SECOND_US);
        street.now("resp", "respiration", 14.0);
        street.at("mat", "bed", 1.0, before_us);
        assert_eq!(street.count(), 0, "somebody breathes");
        let mut old = street_at(Level::NEWEST);
        old.now("resp", "respiration", 0.0);
        old.wait(7 * HOUR_US);
        old.at("mat", "bed", 1.0, before_us);
        assert!(old.alerts("no_breath").is_empty(), "seven hours ago");
    }
}
