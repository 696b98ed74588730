//! What the cockpit is given of many alerts.

use super::street::{SECOND_US, Street};
use cases::Alert;
use rules::{AlertRule, Rules};
use schema::Severity;
use std::ops::Range;

#[test]
fn a_critical_case_is_not_lost_behind_hundreds_of_newer_ones() {
    let rule =
        |kind: &str, severity| AlertRule::counting((kind, kind), 1.0, (1, 60), (severity, 1));
    let alerts = vec![rule("sos", Severity::Critical), rule("tamper", Severity::Minor)];
    let mut street = Street::new(&Rules { alerts, ..Rules::bare() }, 603);
    for home in 0..603 {
        street.device(&format!("d{home}"), "", &format!("w{home}"));
    }
    street.now("d600", "sos", 1.0);
    street.close("sos");
    street.wait(SECOND_US);
    for home in [601, 602] {
        street.now(&format!("d{home}"), "sos", 1.0);
        street.wait(SECOND_US);
    }
    for home in 0..600 {
        street.now(&format!("d{home}"), "tamper", 1.0);
    }
    let listed =
        street.state.cases().alerts.first_to_see(&street.state.triage(), 500, 50, &|_| true);
    let homes: Vec<&str> = listed.iter().map(|alert| alert.dwelling_id.as_str()).collect();
    assert_eq!((homes.len(), &homes[..2]), (501, &["w601", "w602"][..]));
    assert_eq!(homes[500], "w600", "closed ones come last");
}

#[test]
fn every_open_case_is_listed_and_the_newest_critical_ones_are_always_among_the_first() {
    let rule =
        |kind: &str, severity| AlertRule::counting((kind, kind), 1.0, (1, 60), (severity, 1));
    let alerts = vec![rule("sos", Severity::Critical), rule("tamper", Severity::Minor)];
    let mut street = Street::new(&Rules { alerts, ..Rules::bare() }, 60);
    for home in 0..60 {
        street.device(&format!("d{home}"), "", &format!("w{home:02}"));
    }
    for home in 0..50 {
        street.now(&format!("d{home}"), "sos", 1.0);
        street.wait(SECOND_US);
    }
    for home in 50..60 {
        street.now(&format!("d{home}"), "tamper", 1.0);
    }
    let (alerts, triage) = (&street.state.cases().alerts, street.state.triage());
    let homes = |listed: Vec<&Alert>| -> Vec<String> {
        listed.into_iter().map(|alert| alert.dwelling_id.clone()).collect()
    };
    let named = |numbers: Range<u32>| -> Vec<String> {
        numbers.map(|home| format!("w{home:02}")).collect()
    };
    let first = [named(0..15), named(45..50)].concat();
    assert_eq!(
        homes(alerts.first_to_see(&triage, 20, 5, &|_| true)),
        first,
        "the last five came last"
    );
    assert_eq!(homes(alerts.first_to_see(&triage, 55, 5, &|_| true)), named(0..55));
    let is_visible = |alert: &Alert| alert.dwelling_id == "w59";
    assert_eq!(
        homes(alerts.first_to_see(&triage, 20, 5, &is_visible)),
        ["w59"],
        "hidden ones take no room"
    );

    let (mut walked, mut after) = (Vec::new(), String::new());
    loop {
        let mut page = triage.sorted(alerts.iter(), alerts.get(&after));
        page.truncate(7);
        let Some(last) = page.last() else { break };
        after.clone_from(&last.alert_id);
        walked.extend(homes(page));
    }
    assert_eq!(walked, named(0..60));
}
