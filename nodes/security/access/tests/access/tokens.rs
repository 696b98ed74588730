//! Service tokens: part of what an account may, for a time, from some addresses.

use crate::office::{Bearer, DAY_US, Office, address, program, rights, role, wanted};
use access::{AccessStep, Asked, Network, Right, Via, WantedToken};

fn text(text: &str) -> String {
    text.to_owned()
}

/// The billing system of chen's office, which may ask models and see decisions.
fn office() -> (Office, Bearer) {
    let (mut office, chen) = Office::new();
    let crm = program("crm", &[role("service", "110105001")]);
    office.step(AccessStep::SetAccount(chen.by.clone(), Box::new(crm))).unwrap();
    (office, chen)
}

fn issue(chen: &Bearer, token: WantedToken) -> AccessStep {
    AccessStep::IssueToken(chen.by.clone(), Box::new(token))
}

#[test]
fn a_token_may_what_its_scope_and_its_account_may() {
    let (mut office, chen) = office();
    let token = office.token("crm", "crm001", &[Right::Score, Right::Pay]);
    let refused = office.refusal(issue(&chen, token));
    assert_eq!(
        refused,
        "crm itself does not have pay for \"services\": give it a role that has, or leave it out"
    );
    let token = office.token("crm", "crm001", &[Right::Score]);
    let shown = token.token;
    office.step(issue(&chen, token)).unwrap();
    let caller = office.ask(shown, "", "").unwrap();
    assert_eq!((caller.name.as_str(), caller.purpose.as_str()), ("crm", "services"));
    assert_eq!(caller.rights(), rights(&[Right::Score]));
    assert!(caller.sees_region("110105001001") && !caller.sees_region("110105002001"));
    assert!(office.ask(shown, "care", "").unwrap_err().to_string().contains("leave it unsaid"));
    // What the account loses the token loses.
    let less = program("crm", &[role("monitor", "all")]);
    office.step(AccessStep::SetAccount(chen.by, Box::new(less))).unwrap();
    let refused = office.ask(shown, "", "").unwrap_err().to_string();
    assert_eq!(refused, "crm has no role for \"services\": there are roles for operation");
}

#[test]
fn a_token_ends_and_says_when() {
    let (mut office, chen) = office();
    let mut token = office.token("crm", "crm001", &[Right::Score]);
    token.ends_us = office.at.time_us + 367 * DAY_US;
    assert!(
        office.refusal(issue(&chen, token.clone())).starts_with("a token ends some time, 2028-01-")
    );
    token.ends_us = office.at.time_us;
    office.refusal(issue(&chen, token.clone()));
    token.ends_us = office.at.time_us + DAY_US;
    let shown = token.token;
    office.step(issue(&chen, token)).unwrap();
    office.pass(DAY_US);
    let refused = office.ask(shown, "", "").unwrap_err().to_string();
    assert_eq!(refused, "token hrt_crm001 of crm ended at 2027-01-16T08:00:00Z: issue another");
}

#[test]
fn two_tokens_of_one_label_stand_beside_each_other_for_a_change_over() {
    let (mut office, chen) = office();
    let mut shown = Vec::new();
    for id in ["crm001", "crm002", "crm003"] {
        let token =
            WantedToken { label: text("scores"), ..office.token("crm", id, &[Right::Score]) };
        shown.push(token.clone());
        if id != "crm003" {
            office.step(issue(&chen, token)).unwrap();
        }
    }
    let third = shown[2].clone();
    let refused = office.refusal(issue(&chen, third.clone()));
    let expected = "crm has tokens crm001 and crm002 for \"scores\", the old and the new one: end one of them first";
    assert_eq!(refused, expected);
    assert!(
        office.ask(shown[0].token, "", "").is_ok() && office.ask(shown[1].token, "", "").is_ok()
    );
    office.step(AccessStep::End(chen.by.clone(), text("crm001"))).unwrap();
    assert!(
        office.ask(shown[0].token, "", "").is_err() && office.ask(shown[1].token, "", "").is_ok()
    );
    office.step(issue(&chen, third)).unwrap();
    let again = office.token("crm", "crm002", &[Right::Score]);
    assert!(office.refusal(issue(&chen, again)).starts_with("there is a token crm002 already"));
}

#[test]
fn a_token_is_taken_from_its_addresses_only() {
    let (mut office, chen) = office();
    let mut token = office.token("crm", "crm001", &[Right::Score]);
    token.networks = vec![Network::parse("10.0.3.0/24").unwrap()];
    let shown = token.token;
    office.step(issue(&chen, token)).unwrap();
    let refused = office.ask(shown, "", "").unwrap_err().to_string();
    assert_eq!(refused, "token hrt_crm001 of crm is not taken from 10.0.0.7");
    let now_us = office.at.time_us;
    assert!(
        office.access.caller_of(&shown, now_us).is_err(),
        "who does not say where from is refused"
    );
    let from = Some(address("::ffff:10.0.3.4"));
    let asked = Asked { token: shown, from, now_us, ..Asked::default() };
    assert!(office.access.caller(&asked).is_ok());
}

#[test]
fn a_token_makes_no_tokens_and_changes_no_accounts() {
    let (mut office, chen) = office();
    let token = office.token("crm", "crm001", &[Right::Score]);
    let (shown, id) = (token.token, token.id.clone());
    office.step(issue(&chen, token)).unwrap();
    let crm = Bearer { by: office.ask(shown, "", "").unwrap().by(), token: shown };
    assert_eq!(crm.by.via, Via::Pass(id.clone()));
    let another = office.token("crm", "crm002", &[Right::Score]);
    assert_eq!(office.refusal(issue(&crm, another)), "a service token cannot do this: sign in");
    let account = AccessStep::SetAccount(crm.by.clone(), Box::new(wanted("x", &[])));
    assert!(office.refusal(account).starts_with("crm may not administer"));
    office.step(AccessStep::End(crm.by, id)).unwrap();
    assert!(office.ask(shown, "", "").is_err());
    let admin = office.token("chen", "chen01", &[Right::Administer]);
    let refused = office.refusal(issue(&chen, admin));
    assert!(refused.starts_with("accounts are administered by people who signed in"), "{refused}");
}

#[test]
fn people_issue_tokens_for_themselves_and_nobody_does_for_them() {
    let (mut office, chen) = office();
    let wang = office.person(&chen, "wang", &[role("data_scientist", "all")]);
    let token = office.token("wang", "wang01", &[Right::ReadFeatures]);
    let refused = office.refusal(issue(&chen, token.clone()));
    assert_eq!(refused, "wang is a person: they issue tokens for themselves, and nobody else does");
    office.step(issue(&wang, token)).unwrap();
}

#[test]
fn the_use_of_a_token_is_noted_once_a_day() {
    let (mut office, chen) = office();
    let token = WantedToken {
        ends_us: office.at.time_us + 9 * DAY_US,
        ..office.token("crm", "crm001", &[Right::Score])
    };
    let shown = token.token;
    office.step(issue(&chen, token)).unwrap();
    let mut noted = 0;
    for _ in 0..72 {
        if let Some(news) = office.ask(shown, "", "").unwrap().use_to_note().cloned() {
            office.step(AccessStep::NoteUse(vec![news])).unwrap();
            noted += 1;
        }
        office.pass(DAY_US / 24);
    }
    assert_eq!(noted, 4, "of three days that begin in the middle of one");
}
