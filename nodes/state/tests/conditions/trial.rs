//! A set tried on events of the past counts cases as the casework does.

use super::street::{HOUR_US, SECOND_US, TEN_US};
use cases::Linkage;
use rules::{AlertRule, Found, Rules, Trial};
use schema::{Event, Severity, civil};

/// What a set finds in one home, of readings of (seconds, kind, value).
fn found(linkage: Linkage, readings: &[(i64, &str, f64)]) -> Vec<Found> {
    let rule = |kind: &str, threshold| {
        AlertRule::counting((kind, kind), threshold, (1, 60), (Severity::Critical, 3))
    };
    let alerts = vec![rule("gas", 20.0), rule("fall", 1.0), rule("sos", 1.0)];
    let rules = Rules { alerts, ..Rules::bare() };
    let mut trial = Trial::new(&rules, HOUR_US).linked(linkage.same_hazard);
    let device = civil::table("device").unwrap();
    let row = device.row(&[("device_id", "d"), ("dwelling_id", "w")]).unwrap();
    trial.register(device, &row).unwrap();
    for (at, (second, kind, value)) in readings.iter().enumerate() {
        let at_us = TEN_US + second * SECOND_US;
        let event = Event {
            event_id: format!("e{at}"),
            device_id: "d".to_owned(),
            kind: (*kind).to_owned(),
            event_time_us: at_us,
            value: *value,
            source: "gw".to_owned(),
            ..Event::default()
        };
        trial.see(&event, at_us);
    }
    trial.found().to_vec()
}

#[test]
fn gas_that_comes_and_goes_is_one_case_until_it_was_handled() {
    let mut readings: Vec<(i64, &str, f64)> =
        (0..20).map(|n| (n, "gas", if n % 2 == 0 { 0.0 } else { 30.0 })).collect();
    readings.push((20, "gas", 0.0));
    let once = found(Linkage::default(), &readings);
    assert_eq!(once.len(), 1, "{once:?}");
    assert_eq!((once[0].evidence.len(), once[0].over_us), (8, TEN_US + 20 * SECOND_US));
    // Within the hour it is the same, after it another.
    readings.push((3_000, "gas", 30.0));
    assert_eq!(found(Linkage::default(), &readings).len(), 1);
    readings.extend([(3_010, "gas", 0.0), (6_700, "gas", 30.0)]);
    assert_eq!(found(Linkage::default(), &readings).len(), 2);
}

#[test]
fn what_the_linkage_calls_one_hazard_is_one_find() {
    let readings = [(0, "fall", 1.0), (30, "sos", 1.0), (40, "fall", 0.0), (50, "sos", 1.0)];
    let group = vec!["sos".to_owned(), "fall".to_owned()];
    let one = Linkage { same_hazard: vec![group], ..Linkage::default() };
    assert_eq!(found(one, &readings).len(), 1);
    let apart = Linkage { same_hazard: Vec::new(), ..Linkage::default() };
    assert_eq!(found(apart, &readings).len(), 2);
}
