//! Who has an account, who gives roles, and who is always left to do so.

use crate::office::{DAY_US, Office, phc, program, role, wanted};
use access::{AccessStep, By, Grant, NewSignIn, Right, Role, Settings};

fn text(text: &str) -> String {
    text.to_owned()
}

#[test]
fn the_first_administrator_is_made_at_a_node_and_once() {
    let mut office = Office::empty();
    let found = |by| AccessStep::Found(by, text("chen"), text("陈主任"), phc());
    let far = By::word("anonymous", Some("10.0.0.7".parse().unwrap()));
    assert_eq!(office.refusal(found(far)), "the first administrator is made on a node's machine");
    let near = By::word("anonymous", Some("127.0.0.1".parse().unwrap()));
    office.step(found(near)).unwrap();
    let again = office.refusal(found(By::folder("root@node-1")));
    assert_eq!(
        again,
        "there are accounts already: ask chen, or reset a password on a node's machine"
    );
    let chen = office.sign_in("chen").unwrap();
    let caller = office.caller(&chen).unwrap();
    assert!(Right::ALL.iter().all(|right| caller.may(*right).is_ok()));
}

#[test]
fn somebody_who_can_administer_is_always_left() {
    let (mut office, chen) = Office::new();
    let li = office.person(&chen, "li", &[]);
    let left = "1 person has to be left who can administer accounts";
    let by = || chen.by.clone();
    let ends = Grant { ends_us: Some(office.at.time_us + DAY_US), ..role("owner", "all") };
    for step in [
        AccessStep::Lock(by(), text("chen")),
        AccessStep::Remove(by(), text("chen")),
        AccessStep::SetAccount(by(), Box::new(wanted("chen", &[role("auditor", "all")]))),
        AccessStep::SetAccount(by(), Box::new(wanted("chen", &[ends]))),
    ] {
        let refused = office.refusal(step);
        assert!(refused.starts_with(left), "{refused}");
    }
    // Somebody without a password could not come in.
    let new = wanted("zhao", &[role("security", "all")]);
    office.step(AccessStep::SetAccount(by(), Box::new(new))).unwrap();
    assert!(office.refusal(AccessStep::Lock(by(), text("chen"))).starts_with(left));
    let li_too = wanted("li", &[role("security", "all")]);
    office.step(AccessStep::SetAccount(by(), Box::new(li_too))).unwrap();
    office.step(AccessStep::Lock(by(), text("chen"))).unwrap();
    assert!(office.caller(&chen).is_err());
    assert!(office.refusal(AccessStep::Remove(li.by.clone(), text("li"))).starts_with(left));
}

#[test]
fn only_who_administers_changes_accounts() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "110105001")]);
    let new = || Box::new(wanted("zhao", &[]));
    let refused = office.refusal(AccessStep::SetAccount(wang.by.clone(), new()));
    assert_eq!(
        refused,
        "wang may not administer accounts and roles: that takes one of the roles owner, security (the right administer)"
    );
    let refused = office.refusal(AccessStep::SetAccount(By::word("chen", None), new()));
    assert_eq!(refused, "chen has not signed in");
    // A sign-in is one person's: nobody takes another name along with it.
    let forged = By { name: text("chen"), ..wang.by.clone() };
    let refused = office.refusal(AccessStep::SetAccount(forged, new()));
    assert_eq!(refused, "the sign-in of chen has ended: sign in again");
    assert!(
        office
            .refusal(AccessStep::Lock(By::folder("root@node-1"), text("wang")))
            .contains("sign in")
    );
}

#[test]
fn a_name_is_given_once_and_for_ever() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "all")]);
    office.step(AccessStep::Remove(chen.by.clone(), text("wang"))).unwrap();
    assert!(
        office.caller(&wang).unwrap_err().to_string().starts_with("nobody here has this token")
    );
    let again = AccessStep::SetAccount(chen.by.clone(), Box::new(wanted("wang", &[])));
    assert!(office.refusal(again).contains("what it did stays with its name"));
    let program = AccessStep::SetAccount(chen.by.clone(), Box::new(program("chen", &[])));
    assert_eq!(office.refusal(program), "chen is a person, and that stays");
}

#[test]
fn roles_for_one_purpose_have_one_area() {
    let (mut office, chen) = Office::new();
    let roles =
        [role("caseworker", "110105001"), Grant { purpose: text("care"), ..role("doctor", "all") }];
    let refused =
        office.refusal(AccessStep::SetAccount(chen.by.clone(), Box::new(wanted("wang", &roles))));
    assert!(
        refused.contains("caseworker in 110105001 for care, and doctor in all for care"),
        "{refused}"
    );
    assert!(refused.contains("name another purpose"), "{refused}");
    let roles = [role("caseworker", "110105001"), role("doctor", "all")];
    office.step(AccessStep::SetAccount(chen.by.clone(), Box::new(wanted("wang", &roles)))).unwrap();
    let unknown =
        AccessStep::SetAccount(chen.by, Box::new(wanted("wang", &[role("docter", "all")])));
    assert!(office.refusal(unknown).starts_with("no role \"docter\": there are analyst, auditor"));
}

#[test]
fn programs_have_no_password_and_do_not_administer() {
    let (mut office, chen) = Office::new();
    let roles = [role("owner", "all")];
    let refused =
        office.refusal(AccessStep::SetAccount(chen.by.clone(), Box::new(program("crm", &roles))));
    assert_eq!(
        refused,
        "crm is a program and cannot be owner: accounts are administered by people"
    );
    office.step(AccessStep::SetAccount(chen.by.clone(), Box::new(program("crm", &[])))).unwrap();
    let refused = office.refusal(AccessStep::SetPassword(chen.by, text("crm"), phc()));
    assert_eq!(refused, "crm is a program: issue a token instead of a password");
}

#[test]
fn duties_are_different_peoples_where_the_settings_say_so() {
    let (mut office, chen) = Office::new();
    let apart = Settings { separate_duties: true, ..Settings::default() };
    let by = || chen.by.clone();
    let refused = office.refusal(AccessStep::SetSettings(by(), Box::new(apart.clone())));
    assert_eq!(
        refused,
        "chen would have operating the machines and administering accounts and auditing: separate_duties wants \
         another person for each"
    );
    office.person(&chen, "zhao", &[role("operator", "all")]);
    let only_security = wanted("chen", &[role("security", "all")]);
    office.step(AccessStep::SetAccount(by(), Box::new(only_security))).unwrap();
    office.set(&chen, apart).unwrap();
    for roles in [["security", "auditor"], ["operator", "auditor"]] {
        let roles = roles.map(|name| role(name, "all"));
        let refused =
            office.refusal(AccessStep::SetAccount(by(), Box::new(wanted("zhao", &roles))));
        assert!(refused.starts_with("zhao would have"), "{refused}");
    }
    // Neither is there a way round by a role of the site.
    let base = office.access.roles().get("operator").unwrap().clone();
    office
        .step(AccessStep::SetRole(by(), Box::new(Role { name: text("watch"), ..base.clone() })))
        .unwrap();
    office
        .step(AccessStep::SetAccount(by(), Box::new(wanted("zhao", &[role("watch", "all")]))))
        .unwrap();
    let rights = base.rights.or([Right::Audit].into_iter().collect());
    let wider = Role { name: text("watch"), rights, ..base };
    assert!(
        office.refusal(AccessStep::SetRole(by(), Box::new(wider))).starts_with("zhao would have")
    );
    assert_eq!(
        office.refusal(AccessStep::DropRole(by(), text("watch"))),
        "zhao has role watch: take it away first"
    );
}

#[test]
fn nobody_shuts_themselves_out() {
    let (mut office, chen) = Office::new();
    let networks = vec![access::Network::parse("10.0.9.0/24").unwrap()];
    let far = Settings { admin_from: networks.clone(), ..Settings::default() };
    let refused = office.set(&chen, far.clone()).unwrap_err().to_string();
    assert_eq!(refused, "accounts are administered from 10.0.9.0/24, not from 10.0.0.7");
    let strict = Settings { second_factor: true, ..far.clone() };
    let near = office.sign_in_with("chen", "10.0.9.1", NewSignIn::default()).unwrap();
    let refused = office.set(&near, strict.clone()).unwrap_err().to_string();
    assert!(refused.contains("signed in with a second factor yet"), "{refused}");
    office.set(&near, far).unwrap();
    let caller = office.caller(&chen).unwrap();
    assert!(caller.may(Right::Administer).unwrap_err().to_string().contains("not from 10.0.0.7"));
    assert_eq!(caller.may(Right::Audit), Ok(()));
    let with_two = NewSignIn { second_factor: true, ..NewSignIn::default() };
    let near = office.sign_in_with("chen", "10.0.9.1", with_two).unwrap();
    office.set(&near, strict).unwrap();
    assert!(office.sign_in("chen").unwrap_err().to_string().contains("second factor"));
}
