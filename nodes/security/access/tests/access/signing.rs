//! Signing in, and what ends it.

use crate::office::{Bearer, DAY_US, HOUR_US, MINUTE_US, Office, address, phc, role};
use access::{AccessStep, Failure, NewSignIn, Provided, Right, Settings, Use};

fn text(text: &str) -> String {
    text.to_owned()
}

fn said(office: &Office, bearer: &Bearer) -> String {
    office.caller(bearer).map_or_else(|refused| refused.to_string(), |caller| caller.name)
}

fn fail(office: &mut Office, name: &str, from: &str) {
    let failure = Failure { name: text(name), from: address(from) };
    office.step(AccessStep::Fail(vec![failure])).unwrap();
}

fn tries(office: &Office, name: &str, from: &str) -> Result<bool, String> {
    let phc = office.access.password_of(name, address(from), office.at.time_us);
    phc.map(|phc| phc.is_some()).map_err(|refused| refused.to_string())
}

#[test]
fn a_sign_in_ends_by_itself() {
    let (mut office, chen) = Office::new();
    office.pass(HOUR_US - 1);
    assert_eq!(said(&office, &chen), "chen");
    office.pass(1);
    assert_eq!(said(&office, &chen), "chen made no call for 60 minutes: sign in again");
    let again = office.sign_in("chen").unwrap();
    for _ in 0..24 {
        office.pass(59 * MINUTE_US);
        let news = office.caller(&again).unwrap().use_to_note().cloned().unwrap();
        office.step(AccessStep::NoteUse(vec![news])).unwrap();
        assert!(office.caller(&again).unwrap().use_to_note().is_none());
    }
    office.pass(24 * MINUTE_US);
    assert_eq!(said(&office, &again), "chen signed in 24 hours ago: sign in again");
    assert_eq!(office.access.account("chen").unwrap().used_us, office.at.time_us - 24 * MINUTE_US);
}

#[test]
fn a_new_password_or_a_lock_ends_every_sign_in() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "all")]);
    let elsewhere = office.sign_in("wang").unwrap();
    office.step(AccessStep::SetPassword(wang.by.clone(), text("wang"), phc())).unwrap();
    for bearer in [&wang, &elsewhere] {
        assert!(said(&office, bearer).starts_with("nobody here has this token"));
    }
    let again = office.sign_in("wang").unwrap();
    office.step(AccessStep::Lock(chen.by.clone(), text("wang"))).unwrap();
    assert!(said(&office, &again).starts_with("nobody here has this token"));
    assert_eq!(
        office.sign_in("wang").unwrap_err().to_string(),
        "wang was locked by chen: ask them"
    );
    office.step(AccessStep::Unlock(chen.by, text("wang"))).unwrap();
    assert!(office.sign_in("wang").is_ok());
}

#[test]
fn people_end_their_own_sign_ins_and_nobody_elses() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "all")]);
    let ids: Vec<String> = office.access.passes_of("chen").map(|pass| pass.id.clone()).collect();
    let refused = office.refusal(AccessStep::End(wang.by.clone(), ids[0].clone()));
    assert!(refused.starts_with("wang may not administer"), "{refused}");
    let own = office.access.passes_of("wang").next().unwrap().id.clone();
    office.step(AccessStep::End(wang.by.clone(), own)).unwrap();
    assert!(said(&office, &wang).starts_with("nobody here has this token"));
}

#[test]
fn the_oldest_sign_in_makes_room() {
    let (mut office, first) = Office::new();
    let mut newest = first.clone();
    for _ in 0..32 {
        office.pass(1);
        newest = office.sign_in("chen").unwrap();
    }
    assert_eq!(office.access.passes_of("chen").count(), 32);
    assert!(said(&office, &first).starts_with("nobody") && said(&office, &newest) == "chen");
    office.pass(DAY_US);
    office.sign_in("chen").unwrap();
    assert_eq!(office.access.passes_of("chen").count(), 1, "those that have ended are forgotten");
}

#[test]
fn a_password_that_somebody_else_knows_is_good_for_one_thing() {
    let (mut office, chen) = Office::new();
    office.person(&chen, "wang", &[role("caseworker", "all")]);
    office.step(AccessStep::SetPassword(chen.by, text("wang"), phc())).unwrap();
    let wang = office.sign_in("wang").unwrap();
    let caller = office.caller(&wang).unwrap();
    let refused = "somebody else set the password of wang: first set one of your own";
    assert_eq!(caller.may(Right::SeePeople).unwrap_err().to_string(), refused);
    assert_eq!(caller.may_call("/hearth.v1.Alerts/Act").unwrap_err().to_string(), refused);
    assert!(!caller.sees_region("110105001001") && caller.rights().is_empty());
    office.step(AccessStep::SetPassword(wang.by, text("wang"), phc())).unwrap();
    let wang = office.sign_in("wang").unwrap();
    assert_eq!(office.caller(&wang).unwrap().may(Right::SeePeople), Ok(()));
}

#[test]
fn a_password_is_changed_where_the_settings_want_it() {
    let (mut office, chen) = Office::new();
    office.set(&chen, Settings { password_days: 90, ..Settings::default() }).unwrap();
    office.pass(90 * DAY_US);
    let chen = office.sign_in("chen").unwrap();
    let refused = office.caller(&chen).unwrap().may(Right::Look).unwrap_err().to_string();
    assert_eq!(refused, "the password of chen is older than 90 days: first set another");
    office.step(AccessStep::SetPassword(chen.by, text("chen"), phc())).unwrap();
    let chen = office.sign_in("chen").unwrap();
    assert_eq!(office.caller(&chen).unwrap().may(Right::Look), Ok(()));
}

#[test]
fn whoever_guesses_waits_and_learns_no_names() {
    let (mut office, _) = Office::new();
    for name in ["chen", "nobody"] {
        for _ in 0..5 {
            assert_eq!(tries(&office, name, "10.0.0.9"), Ok(name == "chen"));
            fail(&mut office, name, "10.0.0.9");
        }
        let refused = format!("5 sign-ins of {name} failed from here: try again in 1 s");
        assert_eq!(tries(&office, name, "10.0.0.9"), Err(refused));
    }
    // Also a right password has to wait, and elsewhere nobody does.
    assert!(office.sign_in_with("chen", "10.0.0.9", NewSignIn::default()).is_err());
    assert_eq!(tries(&office, "chen", "10.0.0.7"), Ok(true));
    office.pass(1_000_000);
    office.sign_in_with("chen", "10.0.0.9", NewSignIn::default()).unwrap();
    fail(&mut office, "chen", "10.0.0.9");
    assert_eq!(tries(&office, "chen", "10.0.0.9"), Ok(true), "it counts from the beginning");
}

#[test]
fn the_last_administrator_never_waits_at_a_node() {
    let (mut office, chen) = Office::new();
    for last in 0..100 {
        fail(&mut office, "chen", &format!("10.0.1.{last}"));
    }
    let refused =
        "100 sign-ins of chen failed in a row: somebody who administers accounts unlocks it";
    assert_eq!(tries(&office, "chen", "10.0.0.7"), Err(text(refused)));
    assert_eq!(tries(&office, "chen", "127.0.0.1"), Ok(true));
    office.person(&chen, "li", &[role("security", "all")]);
    assert_eq!(tries(&office, "chen", "::1"), Err(text(refused)), "li can help");
}

#[test]
fn a_provider_vouches_for_people_and_their_groups() {
    let (mut office, chen) = Office::new();
    let provided = |subject: &str, roles: &[&str]| NewSignIn {
        provided: Some(Provided {
            subject: text(subject),
            title: text("王芳"),
            grants: roles.iter().map(|name| role(name, "110105001")).collect(),
        }),
        ..NewSignIn::default()
    };
    let wang = office.sign_in_with("wang", "10.0.0.7", provided("idp|7", &["caseworker"])).unwrap();
    assert_eq!(office.caller(&wang).unwrap().may(Right::SeePeople), Ok(()));
    assert_eq!(office.access.account_of_subject("idp|7").unwrap().title, "王芳");
    // What the groups give lasts as long as the sign-in.
    let wang = office.sign_in_with("wang", "10.0.0.7", provided("idp|7", &[])).unwrap();
    assert!(office.caller(&wang).unwrap().may(Right::SeePeople).is_err());
    // Nobody becomes somebody else by what a provider calls them.
    let refused =
        office.sign_in_with("chen", "10.0.0.7", provided("idp|8", &["owner"])).unwrap_err();
    assert!(
        refused.to_string().starts_with("chen is an account already and not the provider's idp|8")
    );
    let refused = office.sign_in_with("li", "10.0.0.7", provided("idp|7", &[])).unwrap_err();
    assert_eq!(refused.to_string(), "the provider's idp|7 is wang here, not li");
    assert_eq!(
        office.sign_in("wang").unwrap_err().to_string(),
        "wang has no password: ask for one, or show a token"
    );
    assert_eq!(said(&office, &chen), "chen");
}

#[test]
fn a_use_is_noted_once_and_never_backwards() {
    let (mut office, chen) = Office::new();
    let id = office.access.passes_of("chen").next().unwrap().id.clone();
    let before = office.access.clone();
    let uses = [(id.as_str(), 5), ("s-99", office.at.time_us)];
    let uses = uses.map(|(id, at_us)| Use { id: text(id), at_us });
    office.step(AccessStep::NoteUse(uses.to_vec())).unwrap();
    assert_eq!(office.access, before);
    assert_eq!(said(&office, &chen), "chen");
}
