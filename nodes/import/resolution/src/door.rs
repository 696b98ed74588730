//! A home's door stands twice in the registers: as the unit and room of `dwelling`, and in the text of its address.

use crate::Cluster;
use crate::address_texts;
use crate::batch::Record;
use crate::regions::Regions;
use address::{Address, Gazetteer, with_digits};

/// What a correction sets. `None` leaves a value as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Door {
    pub address: Option<String>,
    pub unit: Option<String>,
    pub room: Option<String>,
}

/// Completes a correction so that the address, the unit and the room name one door, or says why it cannot.
pub fn corrected_door(
    cluster: &dyn Cluster,
    dwelling: &str,
    asked: Door,
) -> Result<Door, schema::Text> {
    let row = |table| Record::of_row(table, cluster.row(table, dwelling).unwrap_or_default());
    let (home, address) = (row("dwelling"), row("address"));
    let changed = |new: &Option<String>, old: &str| new.clone().filter(|it| it != old);
    let unit = changed(&asked.unit, home.text("unit_no")).filter(|it| !it.is_empty());
    let room = changed(&asked.room, home.text("room_no")).filter(|it| !it.is_empty());
    let text = changed(&asked.address, address.text("text"));
    let current = text.as_deref().unwrap_or(address.text("text"));
    // Without a text, the address is made of the unit and the room.
    if current.is_empty() || (text.is_none() && unit.is_none() && room.is_none()) {
        return Ok(asked);
    }
    let gazetteer = Regions::load(cluster).gazetteer;
    let parse = |text: &str| door_in(&gazetteer, address.text("community"), text);
    let stated = parse(current);
    let wanted = |given: &Option<String>, suffix: &str, stated: &String| {
        given.as_ref().map_or_else(|| stated.clone(), |it| number(it, suffix))
    };
    let door = [wanted(&unit, "单元", &stated[0]), wanted(&room, "室", &stated[1])];
    if text.is_none() && door != stated {
        let rewritten = with_door(current, &stated, &door).filter(|it| parse(it) == door);
        let why = address_texts::address_needs_correction();
        return Ok(Door { address: Some(rewritten.ok_or(why)?), ..asked });
    }
    if door != stated {
        return Err(address_texts::address_contradicts_door());
    }
    let before = parse(address.text("text"));
    let follows = |at: usize| Some(stated[at].clone()).filter(|it| *it != before[at]);
    Ok(Door { unit: unit.or_else(|| follows(0)), room: room.or_else(|| follows(1)), ..asked })
}

/// The unit and the room of an address.
fn door_in(gazetteer: &Gazetteer, community: &str, text: &str) -> [String; 2] {
    let premises = Address::parse(gazetteer, "", community, text).unwrap_or_default().premises;
    [premises.unit, premises.room]
}

/// A unit or a room as an address is parsed to.
fn number(typed: &str, suffix: &str) -> String {
    with_digits(typed.trim_end_matches(suffix), |_| true).to_ascii_uppercase()
}

/// Replaces the last mention of the room, and that of the unit before it. What the text lacks is added.
fn with_door(text: &str, old: &[String; 2], [unit, room]: &[String; 2]) -> Option<String> {
    let text = with_digits(text, |after| after.starts_with("单元") || after.starts_with('室'));
    let (head, room) = match old[1].as_str() {
        "" if room.is_empty() => (text.as_str(), String::new()),
        "" => (text.as_str(), format!("{room}室")),
        old => text.rsplit_once(old).map(|(head, tail)| (head, format!("{room}{tail}")))?,
    };
    let head = match old[0].as_str() {
        "" if unit.is_empty() => head.to_owned(),
        "" => format!("{head}{unit}单元"),
        old => {
            let at = head.rfind(&format!("{old}单元")).or_else(|| head.rfind(old))?;
            format!("{}{unit}{}", &head[..at], &head[at + old.len()..])
        }
    };
    Some(head + &room)
}

/// The home that a text names by its building's key, unit and room, as the console shows one that has no address.
pub(crate) fn dwelling_by_building(cluster: &dyn Cluster, text: &str) -> Option<String> {
    let (_, rest) = text.split_once("楼栋").or_else(|| text.split_once("Building "))?;
    let words = rest.split(|it: char| !it.is_ascii_alphanumeric() && !"-_".contains(it));
    let mut words = words.filter(|it| !["", "unit", "room"].contains(it));
    let (building, door) = (words.next()?, words.collect::<Vec<_>>());
    let mut found = Vec::new();
    Record::scan(cluster, "dwelling", |row| {
        let own = ["unit_no", "room_no"].map(|it| row.text(it));
        if row.text("building_id") == building
            && own.into_iter().filter(|it| !it.is_empty()).eq(door.iter().copied())
        {
            found.push(row.text("dwelling_id").to_owned());
        }
    });
    <[String; 1]>::try_from(found).ok().map(|[dwelling]| dwelling)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_door_is_replaced_however_the_address_writes_it() {
        let door = ["3".to_owned(), "502".to_owned()];
        for (text, expected) in [
            ("杏园1幢1单元101室", "杏园1幢3单元502室"),
            ("杏园101幢一单元101室", "杏园101幢3单元502室"),
            ("杏园1-1-101", "杏园1-3-502"),
            ("杏园1幢101室", "杏园1幢3单元502室"),
            ("杏园1幢", "杏园1幢3单元502室"),
        ] {
            let old = door_in(&Gazetteer::default(), "", text);
            assert_eq!(with_door(text, &old, &door).as_deref(), Some(expected));
        }
    }
}
