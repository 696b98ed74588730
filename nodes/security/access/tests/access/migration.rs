//! Accounts as release 5e8836c stored them.

use crate::office::{Bearer, DAY_US, HOUR_US, Office, role};
use access::{Grant, Right};

#[test]
fn a_stored_role_ends_on_the_day_that_was_typed() {
    let (mut office, chen) = Office::before_upgrade().with_owner();
    let ends_us = Some(20_261_202 * DAY_US - 8 * HOUR_US);
    let stored = Grant { ends_us, ..role("caseworker", "all") };
    assert!(stored.to_string().ends_with("+57443-04-15T16:00:00Z"), "{stored}");
    let temp = office.person(&chen, "temp", &[stored]);
    assert_eq!(office.caller(&temp).unwrap().may(Right::SeePeople), Ok(()));
    for _ in 0..2 {
        office.access.upgrade();
        let grant = &office.access.account("temp").unwrap().grants[0];
        assert!(grant.to_string().ends_with("until 2026-12-01T16:00:00Z"), "{grant}");
    }
    assert!(office.caller(&temp).unwrap().may(Right::SeePeople).is_err());
    assert_eq!(office.caller(&chen).unwrap().may(Right::SeePeople), Ok(()));
}

#[test]
fn only_departments_from_before_the_upgrade_keep_every_feed() {
    let (mut office, chen) = Office::before_upgrade().with_owner();
    let sends = |office: &Office, who: &Bearer, feed: &str| {
        office.caller(who).unwrap().may_send_feed(feed, "")
    };
    let old = office.person(&chen, "police", &[role("department", "all")]);
    assert!(sends(&office, &old, "deaths"));
    assert!(office.access.roles().get("privacy_officer").is_none());
    office.access.upgrade();
    let new = office.person(&chen, "health", &[role("department", "all")]);
    office.access.upgrade();
    assert!(sends(&office, &old, "deaths") && sends(&office, &new, "health"));
    assert!(!sends(&office, &new, "deaths"));
    assert!(office.access.roles().get("privacy_officer").is_some());
}
