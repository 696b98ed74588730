//! What widens rights takes two people where the settings say so.

use crate::office::{Bearer, DAY_US, Office, phc, role, wanted};
use access::{AccessStep, Right, Role, Settings, Stepped};

/// Two who administer, and their settings want both.
fn office() -> (Office, Bearer, Bearer) {
    let (mut office, chen) = Office::new();
    let four_eyes = Settings { four_eyes: true, ..Settings::default() };
    let refused =
        office.refusal(AccessStep::SetSettings(chen.by.clone(), Box::new(four_eyes.clone())));
    assert!(refused.starts_with("2 people have to be left who can administer"), "{refused}");
    let li = office.person(&chen, "li", &[role("security", "all")]);
    office.set(&chen, four_eyes).unwrap();
    (office, chen, li)
}

fn visitor(office: &Office) -> Role {
    let planner = office.access.roles().get("planner").unwrap().clone();
    Role { name: "visitor".to_owned(), ..planner }
}

#[test]
fn a_second_person_agrees_before_a_role_changes() {
    let (mut office, chen, li) = office();
    let role = visitor(&office);
    let proposed =
        office.step(AccessStep::SetRole(chen.by.clone(), Box::new(role.clone()))).unwrap();
    assert_eq!(proposed, Stepped::Waits(1));
    assert!(office.access.roles().get("visitor").is_none());
    assert_eq!(office.access.proposals(office.at.time_us).count(), 1);
    assert_eq!(
        office.refusal(AccessStep::Agree(chen.by.clone(), 1)),
        "chen proposed it: somebody else who administers has to agree"
    );
    office.step(AccessStep::Agree(li.by.clone(), 1)).unwrap();
    assert_eq!(office.access.roles().get("visitor"), Some(&role));
    assert!(office.refusal(AccessStep::Agree(li.by.clone(), 1)).starts_with("no proposal 1 waits"));

    office.step(AccessStep::DropRole(li.by, "visitor".to_owned())).unwrap();
    office.step(AccessStep::Decline(chen.by, 2)).unwrap();
    assert!(office.access.roles().get("visitor").is_some());
}

#[test]
fn nobody_widens_their_own_rights_by_a_way_round() {
    let (mut office, chen, li) = office();
    let by = || chen.by.clone();
    let more = wanted("chen", &[role("owner", "all"), role("doctor", "all")]);
    for step in [
        AccessStep::SetAccount(by(), Box::new(more)),
        AccessStep::SetAccount(by(), Box::new(wanted("zhao", &[role("security", "all")]))),
        AccessStep::SetPassword(by(), "li".to_owned(), phc()),
        AccessStep::SetSettings(by(), Box::default()),
        AccessStep::SetRole(by(), Box::new(visitor(&office))),
    ] {
        assert!(matches!(office.step(step.clone()), Ok(Stepped::Waits(_))), "{step:?}");
    }
    // What takes rights away, and a new account without any, needs no second person.
    for account in [wanted("zhao", &[]), wanted("li", &[role("security", "all")])] {
        let step = AccessStep::SetAccount(by(), Box::new(account));
        assert_eq!(office.step(step), Ok(Stepped::Done));
    }
    assert!(office.caller(&li).unwrap().may(Right::Administer).is_ok());
    let impossible =
        AccessStep::SetAccount(by(), Box::new(wanted("zhao", &[role("nobody", "all")])));
    assert!(
        office.refusal(impossible).starts_with("no role \"nobody\""),
        "at once, not when li agrees"
    );
}

#[test]
fn a_proposal_ends_after_a_week_or_with_its_author() {
    let (mut office, chen, li) = office();
    let role = visitor(&office);
    office.step(AccessStep::SetRole(chen.by.clone(), Box::new(role.clone()))).unwrap();
    office.pass(7 * DAY_US);
    let li = office.sign_in(&li.by.name).unwrap();
    assert!(office.refusal(AccessStep::Agree(li.by.clone(), 1)).starts_with("no proposal 1 waits"));
    let chen = office.sign_in("chen").unwrap();
    office.person_beside(&chen, &li, "zhao");
    office.step(AccessStep::SetRole(chen.by, Box::new(role))).unwrap();
    let waiting = office.access.proposals(office.at.time_us).last().unwrap().number;
    office.step(AccessStep::Lock(li.by.clone(), "chen".to_owned())).unwrap();
    assert_eq!(
        office.refusal(AccessStep::Agree(li.by, waiting)),
        "chen proposed it and administers no more"
    );
}
