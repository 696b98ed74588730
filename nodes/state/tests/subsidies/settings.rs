//! The own district is a setting, which rows of other districts do not change.

use super::{JUNE_US, Office};
use entitlements::Matched;
use state::{Command, Level, Reply, SettingChange, State};

const NEIGHBOUR: [(&str, &str); 1] = [("code12", "990102000000")];

/// Also checks that a node which starts from a snapshot agrees.
fn is_entitled(office: &Office) -> bool {
    let restored = State::from_reader(&mut office.state.to_bytes().unwrap().as_slice()).unwrap();
    let matched = |state: &State| state.subsidies().entitlements.matched("old_age", "r1");
    assert_eq!(matched(&restored), matched(&office.state));
    matched(&restored) == Matched::Full
}

fn set_district(office: &mut Office, code: &str, replace: bool) -> bool {
    let change = SettingChange::District { code: code.to_owned(), replace };
    let command = Command::ChangeSetting { change, actor: "li".to_owned() };
    office.says(JUNE_US, &command) == Reply::Done
}

#[test]
fn a_cluster_keeps_its_district_from_the_upgrade_on() {
    for (level, keeps) in [(Level::DIGESTS, false), (Level::NEWEST, true)] {
        let mut office = Office::at(Level::DIGESTS);
        office.in_force();
        office.says(JUNE_US, &Command::AgreeOn(level));
        office.row("region", &NEIGHBOUR);
        assert_eq!(is_entitled(&office), keeps);
        let bytes = office.state.to_bytes().unwrap();
        assert_eq!(bytes.windows(8).any(|name| name == b"settings"), keeps);
    }
}

#[test]
fn among_several_districts_the_setting_decides() {
    let mut office = Office::new();
    office.row("region", &NEIGHBOUR);
    office.row("region", &[("code12", "990100000000")]);
    office.in_force();
    assert!(!is_entitled(&office));
    for wrong in ["", "99010", "990103", "990100", "990101001001"] {
        assert!(!set_district(&mut office, wrong, true), "{wrong}");
    }
    assert!(set_district(&mut office, "990101000000", false) && is_entitled(&office));
    assert!(!set_district(&mut office, "990102", false) && is_entitled(&office));
    assert!(set_district(&mut office, "990102", true) && !is_entitled(&office));
}

#[test]
fn without_a_setting_the_district_with_grids_is_adopted_once() {
    let mut office = Office::new();
    office.row("region", &NEIGHBOUR);
    office.in_force();
    for (grid, community) in [("g1", "990101001001"), ("g2", "990102001001")] {
        office.row("grid", &[("grid_id", grid), ("community", community)]);
        assert!(is_entitled(&office));
    }
}

#[test]
fn a_neighbour_that_is_loaded_first_is_not_adopted() {
    let mut office = Office { state: State::new(), changes: Vec::new() };
    office.says(JUNE_US, &Command::Found(Level::NEWEST));
    office.row("resident", &[("resident_key", "r1"), ("hukou_code12", "990101001001")]);
    office.in_force();
    office.row("region", &NEIGHBOUR);
    assert!(office.state.subsidies().settings.district.is_none());
}
