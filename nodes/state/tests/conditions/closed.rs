//! A case is closed while what it was about goes on: who watches then.

use super::street::{HOUR_US, MINUTE_US, SECOND_US, Street};
use cases::{Action, CaseStep, Work};
use rules::{DeviceClass, InactivityRule, Outage, Rules};
use state::{Command, Reply};

fn rules() -> Rules {
    let class = |class: &str| DeviceClass {
        class: class.to_owned(),
        heartbeat_s: 60,
        missed: 3,
        battery_low: 20.0,
        battery_critical: 10.0,
        low_days: 0,
        life_years: 0.0,
        offline: None,
    };
    Rules {
        devices: vec![class("door")],
        outage: Outage { percent: 60.0, at_least: 10, grace_s: 120 },
        ..Rules::bare()
    }
}

impl Street {
    /// Closes the newest case of a kind as a false alarm.
    pub(crate) fn close(&mut self, kind: &str) -> String {
        self.steps(kind, &[Action::Ack, Action::Feedback, Action::Close])
    }

    /// Steps of the newest case of a kind, which is a false alarm.
    fn steps(&mut self, kind: &str, actions: &[Action]) -> String {
        let id = self.alerts(kind).pop().unwrap().alert_id;
        for action in actions {
            let outcome = if *action == Action::Ack { "" } else { "false_alarm" }.to_owned();
            let step = CaseStep { outcome, ..CaseStep::new(&id, *action, "wang") };
            let reply = self.apply(&Command::StepCase(Box::new(step)));
            assert!(matches!(reply, Reply::Alert(_)), "{reply:?}");
        }
        id
    }

    /// How often the newest case of a kind was told anew.
    fn rounds(&self, kind: &str) -> u32 {
        self.alerts(kind).pop().unwrap().reopened
    }

    fn merge(&mut self, id: &str, into: &str) {
        let step = CaseStep { into: into.to_owned(), ..CaseStep::new(id, Action::Merge, "wang") };
        let reply = self.apply(&Command::StepCase(Box::new(step)));
        assert!(matches!(reply, Reply::Alert(_)), "{reply:?}");
    }

    fn open(&self, kind: &str) -> Vec<String> {
        let open = self.alerts(kind).into_iter().filter(|alert| alert.work != Work::Closed);
        open.map(|alert| alert.dwelling_id).collect()
    }
}

fn beat(street: &mut Street, devices: &[usize]) {
    for n in devices {
        street.now(&format!("d{n}"), "heartbeat", 1.0);
    }
}

/// Twenty-one homes, of which some come back.
#[test]
fn who_stays_silent_after_the_case_of_an_outage_is_closed_is_missed() {
    let mut street = Street::new(&rules(), 21);
    for n in 0..21 {
        street.device(&format!("d{n}"), "door", &format!("w{n}"));
    }
    let (all, back): (Vec<usize>, Vec<usize>) = ((0..21).collect(), (0..8).collect());
    beat(&mut street, &all);
    street.wait(4 * MINUTE_US);
    assert_eq!((street.count(), street.open("outage").len()), (1, 1));
    beat(&mut street, &back);
    assert_eq!(street.open("outage").len(), 1, "fewer than half");
    street.close("outage");
    street.restart();
    for _ in 0..4 {
        street.wait(MINUTE_US);
        beat(&mut street, &back);
    }
    // Thirteen of twenty-one: that is still an outage, and it is told again.
    assert_eq!(street.open("outage").len(), 1, "{}", street.said("outage"));
    // Three more are back, so that ten of them are no outage any more once its case is closed.
    let more: Vec<usize> = (0..11).collect();
    beat(&mut street, &more);
    street.close("outage");
    for _ in 0..4 {
        street.wait(MINUTE_US);
        beat(&mut street, &more);
    }
    assert_eq!(street.open("device_offline").len(), 10, "each for itself");
    // One that was back and dies is missed like any other.
    for _ in 0..4 {
        street.wait(MINUTE_US);
        beat(&mut street, &more[1..]);
    }
    assert!(street.open("device_offline").contains(&"w0".to_owned()));
}

#[test]
fn a_device_that_stays_silent_after_its_case_was_closed_is_missed_again() {
    let mut street = Street::new(&rules(), 2);
    street.device("d0", "door", "w0");
    street.device("d1", "door", "w1");
    beat(&mut street, &[0, 1]);
    street.wait(3 * MINUTE_US + SECOND_US);
    assert_eq!(street.open("device_offline").len(), 2);
    let last = street.close("device_offline");
    street.restart();
    street.wait(3 * MINUTE_US - 10 * SECOND_US);
    assert_eq!(street.open("device_offline").len(), 1);
    street.wait(20 * SECOND_US);
    assert_eq!(street.open("device_offline").len(), 2, "{}", street.said("device_offline"));
    // Who speaks in between is missed from then on only.
    assert_eq!(street.close("device_offline"), last);
    street.wait(2 * MINUTE_US);
    let home = street.state.cases().alerts.get(&last).unwrap().dwelling_id.clone();
    beat(&mut street, &[usize::from(home == "w1")]);
    street.wait(2 * MINUTE_US);
    assert_eq!(street.open("device_offline").len(), 1);
    street.wait(2 * MINUTE_US);
    assert_eq!(street.open("device_offline").len(), 2);
}

/// Two of one home, whose cases are closed one after the other.
#[test]
fn a_device_is_missed_again_once_and_counted_from_the_last_closing() {
    let mut street = Street::new(&rules(), 1);
    street.device("d0", "door", "w0");
    street.device("d1", "door", "w0");
    beat(&mut street, &[0, 1]);
    street.wait(2 * MINUTE_US);
    beat(&mut street, &[1]);
    street.wait(MINUTE_US + SECOND_US);
    street.close("device_offline");
    street.wait(2 * MINUTE_US);
    assert_eq!(street.open("device_offline"), ["w0"], "the other one");
    street.close("device_offline");
    street.restart();
    // The time of the first would have come a minute after this.
    street.wait(3 * MINUTE_US - 10 * SECOND_US);
    assert!(street.open("device_offline").is_empty(), "{}", street.said("device_offline"));
    street.wait(20 * SECOND_US);
    assert_eq!(street.open("device_offline"), ["w0"]);
    street.close("device_offline");
    street.wait(3 * MINUTE_US - 10 * SECOND_US);
    assert!(street.open("device_offline").is_empty(), "no chain of its own");
}

/// Nobody closes the case: it waits for that only.
#[test]
fn who_stays_silent_after_feedback_is_told_again_once() {
    let mut rules = rules();
    rules.inactivity = Rules::default().inactivity;
    rules.inactivity.retain(|rule: &InactivityRule| rule.alert == "inactivity");
    for rule in &mut rules.inactivity {
        (rule.limit_h, rule.first_week_h, rule.habit_times) = (2.0, 2.0, 0.0);
    }
    for (kind, limit_us) in [("device_offline", 3 * MINUTE_US), ("inactivity", 2 * HOUR_US)] {
        let mut street = Street::new(&rules, 1);
        let class = if kind == "inactivity" { "motion" } else { "door" };
        street.device("d0", class, "w0");
        street.now("d0", "motion", 1.0);
        street.wait(limit_us + 10 * SECOND_US);
        street.steps(kind, &[Action::Ack]);
        street.wait(10 * SECOND_US);
        street.steps(kind, &[Action::Feedback]);
        street.restart();
        street.wait(limit_us - 10 * SECOND_US);
        assert_eq!(street.rounds(kind), 0, "{kind}");
        street.wait(20 * SECOND_US);
        assert_eq!(street.rounds(kind), 1, "{kind}: {}", street.said(kind));
        assert_eq!(street.open(kind), ["w0"]);
        street.wait(2 * limit_us);
        assert_eq!((street.rounds(kind), street.alerts(kind).len()), (1, 1), "once a round");
    }
}

#[test]
fn what_was_merged_into_the_case_of_another_home_is_watched_again_when_that_is_closed() {
    let mut street = Street::new(&rules(), 3);
    for n in 0..3 {
        street.device(&format!("d{n}"), "door", &format!("w{n}"));
    }
    beat(&mut street, &[0, 1, 2]);
    street.wait(3 * MINUTE_US + SECOND_US);
    let cases = street.alerts("device_offline");
    let [first, second, third] = cases.as_slice() else { panic!("{cases:?}") };
    street.merge(&first.alert_id, &second.alert_id);
    street.merge(&second.alert_id, &third.alert_id);
    street.restart();
    street.wait(10 * MINUTE_US);
    assert_eq!(street.open("device_offline"), [third.dwelling_id.as_str()], "one case for all");
    assert_eq!(street.close("device_offline"), third.alert_id);
    street.restart();
    street.wait(2 * MINUTE_US);
    assert!(street.open("device_offline").is_empty());
    street.wait(MINUTE_US + SECOND_US);
    let mut open = street.open("device_offline");
    open.sort();
    assert_eq!(open, ["w0", "w1", "w2"], "{}", street.said("device_offline"));
}

#[test]
fn who_lies_still_after_the_case_was_closed_is_missed_again() {
    let mut rules = Rules::default();
    rules.inactivity.retain(|rule: &InactivityRule| rule.alert == "inactivity");
    for rule in &mut rules.inactivity {
        (rule.limit_h, rule.first_week_h, rule.habit_times) = (2.0, 2.0, 0.0);
    }
    rules.devices.clear();
    let mut street = Street::new(&rules, 1);
    street.device("pir", "motion", "w0");
    street.now("pir", "motion", 1.0);
    street.wait(2 * HOUR_US + MINUTE_US);
    assert_eq!(street.open("inactivity"), ["w0"]);
    // The telephone was answered; what came after that nobody knows.
    street.close("inactivity");
    street.restart();
    street.wait(2 * HOUR_US - 2 * MINUTE_US);
    assert!(street.open("inactivity").is_empty());
    street.wait(3 * MINUTE_US);
    assert_eq!(street.open("inactivity"), ["w0"], "{}", street.said("inactivity"));
    // Who got up meanwhile is missed from their own last movement on.
    street.close("inactivity");
    street.wait(HOUR_US);
    street.now("pir", "motion", 1.0);
    street.wait(2 * HOUR_US - 2 * MINUTE_US);
    assert!(street.open("inactivity").is_empty());
    street.wait(3 * MINUTE_US);
    assert_eq!(street.open("inactivity"), ["w0"]);
}

#[test]
fn a_vacated_home_raises_no_inactivity_and_reasons_are_in_the_zone() {
    let mut rules = Rules { inactivity: Rules::default().inactivity, ..Rules::bare() };
    rules.inactivity.retain(|rule| rule.alert == "inactivity");
    for rule in &mut rules.inactivity {
        (rule.limit_h, rule.first_week_h, rule.habit_times) = (2.0, 2.0, 0.0);
    }
    for (is_upgraded, silent) in [(false, 3), (true, 1)] {
        let mut street = Street::at_level(state::Level::FIRST, &rules, 3);
        if is_upgraded {
            street.apply(&Command::AgreeOn(state::Level::NEWEST));
            let change =
                state::SettingChange::Zone(schema::Zone::named("Asia/Tokyo", 540, Vec::new()));
            street.apply(&Command::ChangeSetting { change, actor: "li".to_owned() });
        }
        for n in 0..3 {
            street.device(&format!("d{n}"), "motion", &format!("w{n}"));
            street.now(&format!("d{n}"), "motion", 1.0);
        }
        street.row("death_case", &[("case_id", "c"), ("resident_key", "r1")]);
        street.row(
            "resident",
            &[("resident_key", "r2"), ("household_id", "h2"), ("status", "moved")],
        );
        street.wait(2 * HOUR_US + 10 * SECOND_US);
        assert_eq!(street.open("inactivity").len(), silent);
        assert_eq!(street.said("inactivity").contains("+09:00"), is_upgraded);
    }
}
