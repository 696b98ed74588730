//! Stored bytes outlive programs.

use crate::office::{Office, address, phc, program, role, wanted};
use access::{
    Access, AccessStep, By, Failure, Network, NewSignIn, Provided, Right, Seen, Settings, Use,
    digest,
};
use std::fmt::Write as _;

/// One of each, in the order of their places.
fn steps(office: &mut Office) -> Vec<AccessStep> {
    let by = || By {
        name: "chen".to_owned(),
        from: Some(address("10.0.0.7")),
        via: access::Via::Pass("s-1".to_owned()),
    };
    let text = |text: &str| text.to_owned();
    let role_of_site = office.access.roles().get("planner").unwrap().clone();
    let mut token = office.token("crm", "crm001", &[Right::Score]);
    token.networks = vec![Network::parse("fd00::/8").unwrap()];
    let provided = Provided {
        subject: text("idp|7"),
        title: text("王芳"),
        grants: vec![role("doctor", "11")],
    };
    let sign_in = NewSignIn {
        token: [1; 32],
        second_factor: true,
        provided: Some(provided),
        ..NewSignIn::default()
    };
    vec![
        AccessStep::Found(By::folder("root@node-1"), text("chen"), text("陈"), phc()),
        AccessStep::SetAccount(by(), Box::new(program("crm", &[role("service", "all")]))),
        AccessStep::SetPassword(by(), text("chen"), phc()),
        AccessStep::Lock(by(), text("wang")),
        AccessStep::Unlock(by(), text("wang")),
        AccessStep::Remove(by(), text("wang")),
        AccessStep::SignIn(by(), Box::new(sign_in)),
        AccessStep::End(by(), text("s-1")),
        AccessStep::IssueToken(by(), Box::new(token)),
        AccessStep::NoteUse(vec![Use { id: text("s-1"), at_us: 5 }]),
        AccessStep::Fail(vec![Failure { name: text("li"), from: address("::1") }]),
        AccessStep::IssueJoin(by(), [2; 32]),
        AccessStep::UseJoin(by(), [2; 32]),
        AccessStep::Reset(by(), text("chen"), phc()),
        AccessStep::BreakGlass(by(), text("r7"), text("老人摔倒")),
        AccessStep::Review(by(), 1, text("属实")),
        AccessStep::SetSettings(by(), Box::new(Settings::of_preset("dengbao-3").unwrap())),
        AccessStep::SetRole(by(), Box::new(role_of_site)),
        AccessStep::DropRole(by(), text("visitor")),
        AccessStep::Agree(by(), 1),
        AccessStep::Decline(by(), 1),
    ]
}

#[test]
fn steps_keep_their_places_and_their_bytes() {
    let steps = steps(&mut Office::empty());
    let mut told = String::new();
    for (place, step) in steps.iter().enumerate() {
        let bytes = postcard::to_vec(step).unwrap();
        assert_eq!(usize::from(bytes[0]), place, "{step:?}");
        assert_eq!(&postcard::from_bytes::<AccessStep>(&bytes).unwrap(), step);
        writeln!(told, "{}", schema::hex::encode(&bytes)).unwrap();
    }
    let lock = "03046368656e01000a0000070103732d310477616e67\n";
    assert_eq!(told.split_inclusive('\n').nth(3), Some(lock));
    assert_eq!(
        schema::hex::encode(&digest(&told)),
        "56366b937521c8e621cff602e766894c1032c98c61c2e6c93bfcf2fde2b55509"
    );
    let seen =
        Seen { who: "chen".to_owned(), action: "query".to_owned(), rows: 300, ..Seen::default() };
    let bytes = schema::hex::encode(&postcard::to_vec(&seen).unwrap());
    assert_eq!(bytes, "046368656e0000000571756572790000000000ac0200");
}

#[test]
fn the_room_keeps_its_bytes() {
    let (mut office, chen) = Office::before_upgrade().with_owner();
    let wang = office.person(&chen, "wang", &[role("caseworker", "110105001")]);
    let crm = AccessStep::SetAccount(
        chen.by.clone(),
        Box::new(program("crm", &[role("service", "all")])),
    );
    office.step(crm).unwrap();
    let token = office.token("crm", "crm001", &[Right::Score]);
    office.step(AccessStep::IssueToken(chen.by.clone(), Box::new(token))).unwrap();
    office.step(AccessStep::IssueJoin(chen.by.clone(), [2; 32])).unwrap();
    let failure = Failure { name: "li".to_owned(), from: address("10.0.0.9") };
    office.step(AccessStep::Fail(vec![failure])).unwrap();
    office.step(AccessStep::BreakGlass(wang.by, "r7".to_owned(), "老人摔倒".to_owned())).unwrap();
    office.person(&chen, "li", &[role("security", "all")]);
    let settings = Settings { four_eyes: true, ..Settings::default() };
    office.set(&chen, settings).unwrap();
    let more = wanted("wang", &[role("doctor", "all")]);
    office.step(AccessStep::SetAccount(chen.by, Box::new(more))).unwrap();

    let bytes = postcard::to_vec(&office.access).unwrap();
    assert_eq!(postcard::from_bytes::<Access>(&bytes).unwrap(), office.access);
    assert_eq!(
        schema::hex::encode(&ledger::content_digest(&bytes)),
        "c0f1f63a434d50345c08bee4a4b606b621ffdefd3f22a409f7519a5acce1c756"
    );
    assert_eq!(postcard::to_vec(&Access::default()).unwrap().len(), 61, "an empty room is small");
}
