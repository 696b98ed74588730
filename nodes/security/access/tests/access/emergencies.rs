//! What is done past the usual way is quick, and is looked at afterwards.

use crate::office::{Bearer, HOUR_US, MINUTE_US, Office, phc, role};
use access::{AccessStep, By, Cause, NewSignIn, Opened, Right, Settings, Stepped};
use schema::Class;

const FAR: &str = "110105009001";

fn glass(by: &Bearer, resident: &str, reason: &str) -> AccessStep {
    AccessStep::BreakGlass(by.by.clone(), resident.to_owned(), reason.to_owned())
}

fn opens(
    office: &Office,
    who: &Bearer,
    resident: &str,
    region: Option<&str>,
) -> Result<Opened, String> {
    let caller = office.caller(who).unwrap();
    let opened = office.access.opens(&caller, resident, region, office.at.time_us);
    opened.map_err(|refused| refused.to_string())
}

#[test]
fn a_portrait_opens_in_an_emergency_and_waits_for_an_auditor() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "110105001")]);
    let near = Opened { class: Class::Personal, reason: String::new() };
    assert_eq!(opens(&office, &wang, "r1", Some("110105001001")), Ok(near));
    let refused =
        "wang sees nobody \"r7\" in 110105001: in an emergency, break the glass and say why";
    assert_eq!(opens(&office, &wang, "r7", Some(FAR)), Err(refused.to_owned()));
    assert_eq!(
        opens(&office, &wang, "r7", None),
        Err(refused.to_owned()),
        "nor does wang learn who exists"
    );

    assert_eq!(
        office.refusal(glass(&wang, "r7", " 急 ")),
        "say in a few words what the emergency is"
    );
    let stepped = office.step(glass(&wang, "r7", "老人摔倒，无人应答")).unwrap();
    assert_eq!(stepped, Stepped::Emergency(1));
    let open = Opened { class: Class::Sensitive, reason: "老人摔倒，无人应答".to_owned() };
    assert_eq!(opens(&office, &wang, "r7", Some(FAR)), Ok(open.clone()));
    assert!(
        opens(&office, &wang, "r8", Some(FAR)).is_err()
            && opens(&office, &chen, "r7", None).is_ok()
    );

    let review = |by: &Bearer| AccessStep::Review(by.by.clone(), 1, "属实".to_owned());
    assert!(office.refusal(review(&wang)).starts_with("wang may not audit"));
    let zhou = office.person(&chen, "zhou", &[role("auditor", "all")]);
    assert_eq!(office.access.emergencies().count(), 1);
    office.step(review(&zhou)).unwrap();
    assert_eq!(office.access.emergencies().count(), 0);
    assert_eq!(opens(&office, &wang, "r7", Some(FAR)), Ok(open), "the look does not shut it");
    office.pass(59 * MINUTE_US);
    assert!(opens(&office, &wang, "r7", Some(FAR)).is_ok());
    office.pass(MINUTE_US);
    let wang = office.sign_in("wang").unwrap();
    assert_eq!(opens(&office, &wang, "r7", Some(FAR)), Err(refused.to_owned()));
}

#[test]
fn nobody_reviews_their_own_emergency_or_has_too_many() {
    let (mut office, chen) = Office::new();
    office.step(glass(&chen, "r7", "燃气泄漏")).unwrap();
    let own = AccessStep::Review(chen.by.clone(), 1, String::new());
    assert!(office.refusal(own).starts_with("nobody looks at their own emergency"));
    for each in 1..50 {
        office.step(glass(&chen, &format!("r{each}"), "燃气泄漏")).unwrap();
    }
    let refused = office.refusal(glass(&chen, "r99", "燃气泄漏"));
    assert_eq!(
        refused,
        "50 emergencies of chen wait for somebody who audits: ask one of them to look"
    );
}

#[test]
fn whoever_only_plans_breaks_no_glass() {
    let (mut office, chen) = Office::new();
    let zhao = office.person(&chen, "zhao", &[role("planner", "all")]);
    assert!(
        opens(&office, &zhao, "r1", Some(FAR))
            .unwrap_err()
            .starts_with("zhao may not see residents")
    );
    assert!(
        office
            .refusal(glass(&zhao, "r1", "燃气泄漏"))
            .starts_with("zhao may not open somebody's portrait")
    );
}

#[test]
fn who_reads_a_data_folder_lets_an_administrator_in_again_and_it_is_seen() {
    let (mut office, chen) = Office::new();
    let li = office.person(&chen, "li", &[role("caseworker", "all")]);
    let reset = |name: &str| AccessStep::Reset(By::folder("root@node-2"), name.to_owned(), phc());
    let refused = office.refusal(AccessStep::Reset(chen.by.clone(), "chen".to_owned(), phc()));
    assert!(refused.starts_with("a lost password is reset on a node's machine"), "{refused}");
    assert!(
        office
            .refusal(reset("li"))
            .starts_with("\"li\" administers no accounts: chen can be let in")
    );
    let number = office.step(reset("chen")).unwrap();
    assert_eq!(number, Stepped::Emergency(1));
    let seen = office.access.emergencies().next().unwrap();
    assert_eq!((seen.by.as_str(), seen.from.as_str()), ("root@node-2", "data folder"));
    assert_eq!(seen.cause, Cause::Reset { account: "chen".to_owned() });
    assert!(office.caller(&chen).is_err() && office.caller(&li).is_ok());
    let chen = office.sign_in("chen").unwrap();
    assert!(office.caller(&chen).unwrap().may(Right::Administer).is_err());
    office.step(AccessStep::SetPassword(chen.by, "chen".to_owned(), phc())).unwrap();
    let chen = office.sign_in("chen").unwrap();
    assert!(office.caller(&chen).unwrap().may(Right::Administer).is_ok());
}

/// Whoever has lost the second factor as well comes in at a node until somebody has looked at it.
#[test]
fn a_lost_second_factor_shuts_nobody_out_for_good() {
    let (mut office, _) = Office::new();
    let two = NewSignIn { second_factor: true, ..NewSignIn::default() };
    let chen = office.sign_in_with("chen", "10.0.0.7", two).unwrap();
    office.set(&chen, Settings { second_factor: true, ..Settings::default() }).unwrap();
    let home = |office: &mut Office| office.sign_in_with("chen", "127.0.0.1", NewSignIn::default());
    assert!(home(&mut office).is_err());
    office.step(AccessStep::Reset(By::folder("root@node-2"), "chen".to_owned(), phc())).unwrap();
    let chen = office.sign_in("chen").unwrap();
    office.step(AccessStep::SetPassword(chen.by, "chen".to_owned(), phc())).unwrap();
    let elsewhere = office.sign_in("chen").unwrap();
    assert!(office.set(&elsewhere, Settings::default()).is_err(), "it is good only for enrolling");
    crate::totp::enrol(&mut office, &elsewhere);
    assert!(office.sign_in("chen").is_err(), "it takes both again");
    assert!(office.access.has_totp("chen"));
}

#[test]
fn a_machine_joins_by_a_secret_that_an_operator_gave() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "all")]);
    let issue = |by: By| AccessStep::IssueJoin(by, [9; 32]);
    assert!(office.refusal(issue(wang.by)).starts_with("wang may not operate the machines"));
    office.step(issue(chen.by)).unwrap();
    let now_us = office.at.time_us;
    assert!(office.access.join_holds(&[9; 32], now_us).is_ok());
    let join = || AccessStep::UseJoin(By::word("10.0.0.3", None), [9; 32]);
    for _ in 0..3 {
        office.step(join()).unwrap();
    }
    assert!(office.refusal(join()).starts_with("this join line does not hold"));
    office.step(issue(By::folder("root@node-1"))).unwrap();
    assert!(office.access.join_holds(&[9; 32], now_us + HOUR_US).is_err());
}
