//! One-time codes, by the log's clock.

use crate::office::{Bearer, DAY_US, MINUTE_US, Office, address, phc, role};
use access::{AccessStep, By, NewSignIn, Right, Settings, Stepped, TotpSecret};
use schema::Refusal;

const SECRET: TotpSecret = TotpSecret([7; 20]);

pub(crate) fn enrol(office: &mut Office, who: &Bearer) {
    office.step(AccessStep::EnrolTotp(who.by.clone(), SECRET)).unwrap();
    let confirm = AccessStep::ConfirmTotp(who.by.clone(), SECRET.code_at(office.at.time_us));
    assert_eq!(office.step(confirm), Ok(Stepped::Done));
}

fn enrolled() -> (Office, Bearer) {
    let (mut office, chen) = Office::new();
    enrol(&mut office, &chen);
    office.pass(5 * MINUTE_US);
    (office, chen)
}

fn sign_in(office: &mut Office, from: &str, ahead_s: i64) -> Result<Stepped, Refusal> {
    let wanted = Box::new(NewSignIn { token: office.fresh_token(), ..NewSignIn::default() });
    let code = SECRET.code_at(office.at.time_us + ahead_s * 1_000_000);
    office.step(AccessStep::SignInWithCode(By::word("chen", Some(address(from))), wanted, code))
}

#[test]
fn a_code_works_once_and_within_one_period() {
    let (mut office, _) = enrolled();
    assert!(office.sign_in("chen").is_err());
    for (ahead_s, works) in
        [(-60, false), (60, false), (-30, true), (-30, false), (30, true), (0, false)]
    {
        let expected = if works { Stepped::Done } else { Stepped::WrongCode };
        assert_eq!(sign_in(&mut office, "10.0.0.7", ahead_s), Ok(expected), "{ahead_s}");
    }
}

#[test]
fn wrong_codes_are_throttled_wherever_they_come_from() {
    let (mut office, _) = enrolled();
    for host in 1..=5 {
        assert_eq!(sign_in(&mut office, &format!("10.0.0.{host}"), 600), Ok(Stepped::WrongCode));
    }
    let refused = sign_in(&mut office, "127.0.0.1", 0).unwrap_err();
    assert_eq!(refused.to_string(), "5 codes of chen were wrong: try again in 1 s");
    office.pass(1_000_000);
    assert_eq!(sign_in(&mut office, "127.0.0.1", 0), Ok(Stepped::Done));
}

#[test]
fn a_password_alone_is_good_for_enrolling_for_a_week() {
    let (mut office, chen) = enrolled();
    office.set(&chen, Settings { second_factor: true, ..Settings::default() }).unwrap();
    let [wang, _] = ["wang", "li"].map(|name| office.person(&chen, name, &[role("doctor", "all")]));
    let other = office.sign_in("wang").unwrap();
    assert!(office.caller(&wang).unwrap().rights().is_empty());
    let token = Box::new(office.token("wang", "wang01", &[Right::Look]));
    assert!(office.refusal(AccessStep::IssueToken(wang.by.clone(), token)).contains("totp enrol"));
    enrol(&mut office, &wang);
    assert_eq!(office.caller(&wang).unwrap().may(Right::SeePeople), Ok(()));
    assert!(office.caller(&other).is_err());
    office.pass(7 * DAY_US);
    assert!(office.sign_in("li").is_err());
}

#[test]
fn a_reset_at_a_node_removes_the_authenticator() {
    let (mut office, _) = enrolled();
    office.step(AccessStep::Reset(By::folder("root"), "chen".to_owned(), phc())).unwrap();
    assert!(office.sign_in("chen").is_ok());
}
