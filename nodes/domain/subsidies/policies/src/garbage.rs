//! What garbage does to the reader of policies: nothing, but refusals with their lines. What is taken answers.

use crate::{Date, Exact, Month, Policy};
use fuzz::{Said, Target, at_the_door, file, files, must_be_told, text};

fn policy(input: &[u8]) -> Said {
    let policy = match Policy::parse(text(input)?) {
        Ok(policy) => policy,
        Err(faults) => {
            for fault in &faults {
                must_be_told(&at_the_door(fault));
            }
            return Err(at_the_door(&faults[0]));
        }
    };
    assert!(!policy.page().contains(['\r', '\u{1b}', '\0']));
    policy.check_cases();
    policy.uncovered();
    policy.suggested_cases();
    let nobody = policy.nobody();
    for month in ["0001-01", "2027-02", "9999-12"].map(|text| Month::parse(text).unwrap()) {
        let answer = policy.answer(month, Date::LAST, &nobody.people());
        policy.explain(&answer, Date::LAST, &nobody.people());
    }
    Ok(())
}

/// Numbers and days are written back as they were read.
fn number(input: &[u8]) -> Said {
    let text = text(input)?;
    let refused = || "it is no number, day or month".to_owned();
    if let Some(day) = Date::parse(text) {
        assert_eq!((day.to_string().as_str(), Date::of_number(day.number())), (text, Some(day)));
        assert_eq!(day.next().before(), day);
    } else if let Some(month) = Month::parse(text) {
        assert_eq!(month.to_string(), text);
    } else {
        let read = Exact::parse(text).ok_or_else(refused)?;
        assert_eq!(read.plus(read).and_then(|two| two.minus(read)).unwrap_or(read), read);
        let written = read.to_string();
        assert!(written.contains('/') || Exact::parse(&written) == Some(read), "{written}");
    }
    Ok(())
}

#[test]
fn a_policy_is_read_or_refused() {
    Target::new("a policy", policy)
        .taking(files("nodes/domain/subsidies/policies/tests/published", ".toml"))
        .seeing([file("deploy/examples/old-age-allowance.toml")])
        .run();
}

#[test]
fn a_number_is_read_or_refused() {
    Target::new("a number", number).taking(["12.50", "0.1", "2028-02-29", "2027-03"]).run();
}
