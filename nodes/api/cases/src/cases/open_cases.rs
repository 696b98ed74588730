//! What `GET /v1/alerts` lists: which alerts, in what order, and where and about whom each is.

use super::message::alert_message;
use crate::refusal_texts;
use authorization::caller::current;
use cases::{Alert, Category};
use handlers::paging::Page;
use handlers::{paging, sent};
use proto::hearth::{Person, Roster};
use proto::{hearth, json as messages, status};
use serde_json::{Value, json};
use state::State;
use std::collections::BTreeMap;
use tonic::{Code, Status};

/// Open alerts in one answer.
const OPEN_MAX: usize = 500;
/// And closed ones beside them, where the list is asked for without parameters.
const CLOSED_MAX: usize = 50;

/// An alert with what the registers say of its place. Taken from the state while it is locked, written as
/// JSON afterwards.
#[derive(Debug)]
pub(crate) struct Listed {
    alert: hearth::Alert,
    place: Place,
    people: Vec<Person>,
}

/// One answer of `GET /v1/alerts`.
#[derive(Debug)]
pub(crate) struct Listing {
    pub(crate) alerts: Vec<hearth::Alert>,
    /// Open alerts that are not in it.
    pub(crate) left_out: u64,
    /// The cursor from which paging reaches all of those.
    pub(crate) after: String,
    /// Only the overview has closed alerts.
    pub(crate) closed_left_out: Option<usize>,
}

#[derive(Debug, Default)]
struct Place {
    street: String,
    community: String,
    building: String,
    unit: String,
    room: String,
}

/// The categories that a request names, or all if it names none.
pub(super) fn categories<'a>(
    words: impl Iterator<Item = &'a str>,
) -> Result<Vec<Category>, Status> {
    let mut words: Vec<&str> = words.collect();
    if words.is_empty() {
        words = Category::WORDS.to_vec();
    }
    let unknown = |word| sent::unknown_word("category", word, Category::WORDS);
    words.into_iter().map(|word| Category::parse(word).ok_or_else(|| unknown(word))).collect()
}

/// The case after which a page begins, open or not. `field` is where the request names it.
pub(super) fn cursor<'a>(
    state: &'a State,
    field: &str,
    id: &str,
) -> Result<Option<&'a Alert>, Status> {
    let found = state.cases().alerts.get(id).filter(|alert| current().sees_region(&alert.region));
    if found.is_none() && !id.is_empty() {
        return Err(status(Code::NotFound, refusal_texts::alert_cursor_unknown(id, field)));
    }
    Ok(found)
}

/// Without parameters what is to be seen first, and what was closed last. With `after`, an alert's id or
/// nothing, the next `limit` open ones of the whole list.
pub(crate) fn listed(state: &State, asked: &BTreeMap<String, String>) -> Result<Listing, Status> {
    let limit = paging::http_size(asked, OPEN_MAX, OPEN_MAX)?;
    let (all, caller, triage) = (&state.cases().alerts, current(), state.triage());
    let wanted = categories(asked.get("category").into_iter().flat_map(|words| words.split(',')))?;
    let is_visible = |alert: &Alert| {
        caller.sees_region(&alert.region) && wanted.contains(&triage.category(alert))
    };
    let after = cursor(state, "after", asked.get("after").map_or("", String::as_str))?;
    let open = all.iter().filter(|alert| alert.is_open() && is_visible(alert));
    let mut page = Page::cut(triage.sorted(open, after), limit);
    let (shown, closed_left_out) = if asked.contains_key("after") {
        (page.items.clone(), None)
    } else {
        let shown = all.first_to_see(&triage, limit, CLOSED_MAX, &is_visible);
        // The overview may skip ahead to the newest alerts that ring. Paging continues where it skipped.
        let pairs = page.items.iter().zip(&shown);
        let in_order = pairs.take_while(|(one, other)| one.alert_id == other.alert_id).count();
        page.items.truncate(in_order);
        let closed = all.iter().filter(|alert| !alert.is_open() && is_visible(alert)).count();
        (shown, Some(closed.saturating_sub(CLOSED_MAX)))
    };
    Ok(Listing {
        alerts: shown.into_iter().map(|it| alert_message(state, &current(), it)).collect(),
        left_out: page.left_out,
        after: page.next_cursor(|last| last.alert_id.clone()),
        closed_left_out,
    })
}

/// An alert as the list has it.
pub(crate) fn with_place(state: &State, alert: hearth::Alert) -> Listed {
    let text = |table, key: &str, column| {
        state.rows().text(table, key, column).map_or_default(str::to_owned)
    };
    let home = alert.home.clone().unwrap_or_default();
    let community = state.rows().regions().current(&alert.region);
    let place = Place {
        street: text("region", state.homes().street_of(community).unwrap_or_default(), "name"),
        community: text("region", community, "name"),
        building: home.building_id,
        unit: home.unit,
        room: home.room,
    };
    let own = alert.resident_key.as_str();
    let others =
        alert.occupants.iter().map(|it| it.resident_key.as_str()).filter(|key| *key != own);
    let keys = std::iter::once(own).filter(|key| !key.is_empty()).chain(others);
    let people = keys.map(|key| person(state, key)).collect();
    Listed { alert, place, people }
}

fn person(state: &State, key: &str) -> Person {
    let text = |column| state.rows().text("resident", key, column).map_or_default(str::to_owned);
    Person {
        resident_key: key.to_owned(),
        name: text("name_mask"),
        age: state.age(key),
        living: state.population().living(key).unwrap_or_default().to_owned(),
        ..Person::default()
    }
}

/// The resident of this key, else those who live in a dwelling or where a device hangs.
pub(crate) fn people_at(state: &State, key: &str) -> Vec<Person> {
    let homes = state.rows().homes();
    let keys = if state.rows().text("resident", key, "resident_key").is_some() {
        vec![key]
    } else {
        homes.residents_of_dwelling(homes.dwelling_of_device(key).unwrap_or(key))
    };
    let caller = current();
    let keys = keys.into_iter().filter(|key| authorization::residents::finds(state, &caller, key));
    keys.map(|key| person(state, key)).collect()
}

/// Who is on duty for a region by its rosters, those for the smallest part of it first.
pub(crate) fn on_duty(state: &State, region: &str) -> Vec<Roster> {
    let theirs = state.cases().casework.rosters.iter().filter(|roster| {
        state.rows().regions().contains(schema::regions::region_prefix(&roster.region), region)
    });
    let mut rosters: Vec<_> = theirs.collect();
    rosters.sort_by_key(|roster| {
        (roster.level, std::cmp::Reverse(schema::regions::region_prefix(&roster.region).len()))
    });
    let message = |roster: &cases::Roster| Roster {
        level: roster.level,
        region: roster.region.clone(),
        on_duty: state.cases().on_duty(roster, state.clock_us()),
        ..Roster::default()
    };
    rosters.into_iter().map(message).collect()
}

pub(crate) fn person_json(person: &Person) -> Value {
    let Person { resident_key, name, age, living, .. } = person;
    json!({ "resident_key": resident_key, "name": name, "age": age, "living": living })
}

impl Listed {
    pub(crate) fn to_json(&self) -> Value {
        let mut value = messages::alert(&self.alert);
        let Place { street, community, building, unit, room } = &self.place;
        value["place"] = json!({
            "street": street, "community": community, "building": building, "unit": unit, "room": room,
        });
        value["people"] = self.people.iter().map(person_json).collect();
        value["people_left_out"] = json!(self.alert.occupants_left_out);
        value
    }
}
