//! What garbage does to the readers of linkages and rosters: nothing, but a refusal in one line.

use crate::{Linkage, Minute, Moment, Roster};
use fuzz::{Said, Target, at_the_door, blocks, file, text};
use serde::de::DeserializeOwned;

/// As the door reads them.
fn read<T: DeserializeOwned>(input: &[u8]) -> Result<T, String> {
    toml::from_str(text(input)?).map_err(|error| at_the_door(error.message()))
}

fn linkage(input: &[u8]) -> Said {
    let linkage: Linkage = read(input)?;
    linkage.check().map_err(at_the_door)?;
    assert_eq!(toml::from_str::<Linkage>(&toml::to_string(&linkage).unwrap()), Ok(linkage));
    Ok(())
}

fn roster(input: &[u8]) -> Said {
    let roster: Roster = read(input)?;
    roster.check(&Linkage::default()).map_err(at_the_door)?;
    assert_eq!(toml::from_str::<Roster>(&toml::to_string(&roster).unwrap()), Ok(roster));
    Ok(())
}

/// A time is one that people can read, and is written back as the same one.
fn time(input: &[u8]) -> Said {
    let text = text(input)?.to_owned();
    let Ok(minute) = Minute::try_from(text.clone()) else {
        let moment = Moment::try_from(text).map_err(at_the_door)?;
        assert_eq!(Moment::try_from(String::from(moment)), Ok(moment));
        return Ok(());
    };
    let (hours, minutes) = text.split_once(':').unwrap();
    let number = |part: &str| part.parse::<u32>().unwrap();
    let written = format!("{:02}:{:02}", number(hours), number(minutes));
    assert_eq!(String::from(minute), written);
    Ok(())
}

#[test]
fn a_linkage_is_read_or_refused() {
    let built_in = toml::to_string(&Linkage::default()).unwrap().into_bytes();
    Target::new("a linkage", linkage)
        .taking([file("deploy/notify/linkage.toml"), built_in])
        .seeing(blocks("docs/reference/cases.md", "toml"))
        .run();
}

#[test]
fn a_roster_is_read_or_refused() {
    let plain = "level = 2\nregion = \"330106\"\nversion = 1\n[[shifts]]\nname = \"all\"\ndays = [1, 7]\n\
        people = [\"a\", \"b\"]\nsubstitutes = [\"c\"]\n[[absences]]\nperson = \"a\"\n\
        from = \"2026-02-01T08:00:00+08:00\"\nuntil = \"2026-02-02T08:00:00Z\"\n";
    Target::new("a roster", roster)
        .taking([plain])
        .seeing([file("deploy/notify/roster.toml")])
        .run();
}

#[test]
fn a_time_is_read_or_refused() {
    let examples =
        ["22:30", "24:00", "7:05", "2026-02-01T08:00:00+08:00", "2026-02-01T08:00:00.5Z"];
    Target::new("a time", time).taking(examples).run();
}
