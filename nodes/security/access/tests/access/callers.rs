//! What a caller may do and see: by purpose, by area, and always as themselves.

use crate::office::{Office, program, role};
use access::{AccessStep, Caller, Grant, Right};
use schema::Class;

#[test]
fn roles_add_up_for_one_purpose_only() {
    let (mut office, chen) = Office::new();
    let care = |name: &str| Grant { purpose: "care".to_owned(), ..role(name, "110105001") };
    let roles = [care("caseworker"), care("doctor"), role("subsidy_officer", "all")];
    let wang = office.person(&chen, "wang", &roles);
    let caller = office.caller(&wang).unwrap();
    assert_eq!((caller.purpose.as_str(), caller.class), ("care", Class::Sensitive));
    assert_eq!(caller.roles, ["caseworker", "doctor"]);
    assert_eq!((caller.may(Right::WorkOnCases), caller.may(Right::Score)), (Ok(()), Ok(())));
    assert!(!caller.sees_region("110105002001"), "the whole district is for subsidies");
    assert_eq!(
        caller.may(Right::DecideSubsidies).unwrap_err().to_string(),
        "wang may decide about subsidies for \"subsidies\", and this call is for \"care\": say so in the header \
         hearth-purpose"
    );
    let caller = office.ask(wang.token, "subsidies", "").unwrap();
    assert!(caller.may(Right::DecideSubsidies).is_ok() && caller.may(Right::WorkOnCases).is_err());
    assert!(caller.sees_region("110105002001"));
    let refused = office.ask(wang.token, "research", "").unwrap_err().to_string();
    assert_eq!(refused, "wang has no role for \"research\": there are roles for care, subsidies");
}

#[test]
fn a_call_is_for_the_purpose_that_allows_it() {
    let (mut office, chen) = Office::new();
    let roles = [role("caseworker", "110105001"), role("cashier", "all")];
    let wang = office.person(&chen, "wang", &roles);
    for (call, purpose) in [
        ("/hearth.v1.Subsidies/StepPayout", "payments"),
        ("/hearth.v1.Alerts/Act", "care"),
        ("/hearth.v1.Rules/Push", "care"),
        ("GET /livez", "care"),
    ] {
        assert_eq!(office.ask(wang.token, "", call).unwrap().purpose, purpose, "{call}");
    }
}

#[test]
fn a_role_holds_until_its_day() {
    let (mut office, chen) = Office::new();
    let ends_us = Some(office.at.time_us + 5);
    let wang = office.person(&chen, "wang", &[Grant { ends_us, ..role("caseworker", "all") }]);
    assert!(office.caller(&wang).unwrap().may(Right::SeePeople).is_ok());
    office.pass(5);
    let caller = office.caller(&wang).unwrap();
    assert_eq!(
        caller.may(Right::SeePeople).unwrap_err().to_string(),
        "wang may not see residents: that takes one of the roles caseworker, doctor, duty_manager, duty_officer, \
         owner, privacy_officer, subsidy_officer, supervisor, technician (the right see_people)"
    );
    assert!(!caller.sees_region("110105001001") && caller.class == Class::Open && !caller.free_sql);
}

#[test]
fn a_person_is_who_they_are_and_a_program_says_for_whom_it_acts() {
    let (mut office, chen) = Office::new();
    let caller = office.caller(&chen).unwrap();
    assert_eq!(
        (caller.acts_as("wang"), caller.acts_as("")),
        ("chen".to_owned(), "chen".to_owned())
    );
    let crm = program("crm", &[role("service", "all")]);
    office.step(AccessStep::SetAccount(chen.by.clone(), Box::new(crm))).unwrap();
    let token = office.token("crm", "crm001", &[Right::Score]);
    let shown = token.token;
    office.step(AccessStep::IssueToken(chen.by, Box::new(token))).unwrap();
    let caller = office.ask(shown, "", "").unwrap();
    let said = [" wang ", "", "crm"].map(|said| caller.acts_as(said));
    assert_eq!(said, ["wang (crm)", "crm", "crm"]);
    assert_eq!(Caller::node(3).acts_as("wang"), "wang");
}

#[test]
fn a_call_that_does_several_things_is_checked_twice() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "all")]);
    let caller = office.caller(&wang).unwrap();
    let step = "/hearth.v1.Subsidies/StepClaim";
    assert_eq!(caller.may_call(step), Ok(()));
    assert_eq!(caller.may_call(&format!("{step} open")), Ok(()));
    assert!(
        caller
            .may_call(&format!("{step} grant"))
            .unwrap_err()
            .to_string()
            .contains("decide about subsidies")
    );
    assert!(
        caller
            .may_call("/hearth.v1.Cluster/Forgotten")
            .unwrap_err()
            .to_string()
            .contains("operate")
    );
}
