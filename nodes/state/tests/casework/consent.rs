//! Whom nobody lets know: they are given no case, and are not among those who are to act.

use super::street::{Street, relation, street};
use cases::{Action, CaseStep};

fn give(street: &mut Street, id: &str, action: Action, person: &str) -> Result<String, String> {
    let step = CaseStep { assignee: person.to_owned(), ..CaseStep::new(id, action, "wang") };
    street.try_step(step).map(|alert| alert.assignee)
}

#[test]
fn a_relative_who_may_not_know_is_given_no_case() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    street.steps(&id, &[Action::Ack]);
    street.deliver_all();
    street.done(&relation("r1", "daughter", "child", false));
    for action in [Action::Reassign, Action::Dispatch] {
        // The son never might, the daughter may not any more.
        for person in ["son", "daughter"] {
            let said = give(&mut street, &id, action, person).unwrap_err();
            assert!(said.contains(person) && said.contains("consents"), "{said}");
            assert_eq!(said.lines().count(), 1);
        }
    }
    assert!(street.waiting(&id).is_empty());
    // Whose work it is needs nobody's consent, and who may know again is a relative as before.
    give(&mut street, &id, Action::Reassign, "leader").unwrap();
    street.deliver_all();
    street.done(&relation("r1", "daughter", "child", true));
    give(&mut street, &id, Action::Dispatch, "daughter").unwrap();
    let waiting = street.waiting(&id);
    assert_eq!((waiting[0].1.as_str(), waiting[0].2), ("child", 1));
}

#[test]
fn who_may_not_know_any_more_is_not_to_act() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    let to_act = |street: &Street| street.alert(&id).to_act();
    assert_eq!(to_act(&street), ["daughter", "next door"]);
    street.done(&relation("r1", "daughter", "child", false));
    assert_eq!(to_act(&street), ["next door"]);
    give(&mut street, &id, Action::Reassign, "next door").unwrap();
    assert_eq!(to_act(&street), ["next door"]);
    street.done(&relation("r1", "next door", "neighbour", false));
    assert_eq!(to_act(&street), [""; 0], "until the next level is told");
    let said = street.alert(&id).history.last().unwrap().reason.clone();
    assert!(said.contains("consent was withdrawn") && said.contains("next door"), "{said}");
    street.wait_s(300);
    assert_eq!(to_act(&street), ["leader"]);
}
