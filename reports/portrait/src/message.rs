//! A portrait as programs read it, and as its sheet is drawn from.

use crate::gather::cut;
use crate::row::{Row, cell, date, text, time};
use crate::sheet::day;
use proto::hearth::{
    Happening, Occupant, Person, PersonAbility, PersonAction, PersonBenefit, PersonCase,
    PersonContact, PersonDevice, PersonHealth, PersonHome, PersonPortrait, PersonReason,
    PersonRisk, PersonTag,
};
use schema::Zone;
use schema::table::Cell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use warehouse::{Indicator, NextAction, Portrait};

const DAY_US: i64 = 86_400_000_000;
/// Things in a timeline: it fits on a page.
const TIMELINE_MAX: usize = 20;

/// The cells of one row by their names.
#[derive(Clone, Copy)]
struct Of<'a>(&'static str, Option<&'a Row>);

impl Of<'_> {
    fn text(self, column: &str) -> String {
        self.1.and_then(|row| text(self.0, row, column)).unwrap_or_default().to_owned()
    }

    fn int(self, column: &str) -> Option<i64> {
        match cell(self.0, self.1?, column)? {
            Cell::Int(value) => Some(*value),
            _ => None,
        }
    }

    fn real(self, column: &str) -> Option<f64> {
        cell(self.0, self.1?, column)?.as_number()
    }

    fn truth(self, column: &str) -> Option<bool> {
        match cell(self.0, self.1?, column)? {
            Cell::Bool(value) => Some(*value),
            _ => None,
        }
    }

    fn time(self, column: &str) -> Option<i64> {
        time(self.0, self.1?, column)
    }

    fn day_us(self, column: &str) -> Option<i64> {
        date(self.0, self.1?, column).map(|day| i64::from(day) * DAY_US)
    }

    /// As 2026-12-21; empty where there is none.
    fn day(self, column: &str) -> String {
        self.day_us(column).map_or_default(|at_us| day(&Zone::UTC, at_us))
    }
}

/// The portrait in the words of the protocol.
pub fn message(
    portrait: &Portrait,
    (log_index, known_at_us): (u64, i64),
    zone: &Zone,
) -> PersonPortrait {
    let resident = Of("resident", Some(&portrait.resident));
    let household = Of("household", portrait.household.as_ref());
    let contact = |row: &Row| {
        let row = Of("relation", Some(row));
        PersonContact {
            kind: row.text("kind"),
            telephone: row.text("phone_mask"),
            distance_km: row.real("distance_km"),
            consent: row.truth("consent").unwrap_or_default(),
            key: row.text("other_key"),
        }
    };
    let mut contacts: Vec<PersonContact> = portrait.relations.iter().map(contact).collect();
    // Whoever may be told and lives nearest is called first.
    let far =
        |contact: &PersonContact| contact.distance_km.map_or(u64::MAX, |km| (km * 10.0) as u64);
    contacts.sort_by_key(|each| (!each.consent, each.telephone.is_empty(), far(each)));
    let leader = Of("grid", portrait.grid.as_ref()).text("leader_key");
    if !leader.is_empty() && contacts.iter().all(|each| each.key != leader) {
        let kind = "grid_worker".to_owned();
        contacts.push(PersonContact {
            kind,
            key: leader,
            consent: true,
            ..PersonContact::default()
        });
    }
    let visits = happened(portrait, "visit");
    let services = happened(portrait, "service");
    let meals = happened(portrait, "meal");
    let mut timeline = timeline(portrait, [&visits, &services], zone);
    let older = cut(&mut timeline, TIMELINE_MAX);
    PersonPortrait {
        person: Some(person(portrait)),
        restricted: false,
        absences: crate::absences::messages(&portrait.absences),
        born: resident.text("birth_ym"),
        marital: resident.text("marital"),
        disability: resident.text("disab_type"),
        disability_level: resident.int("disab_level").unwrap_or_default(),
        status: resident.text("status"),
        died: resident.day("death_date"),
        household: household.text("type"),
        household_size: household.int("size"),
        aid: household.text("assist_class"),
        contacts,
        health: portrait.health.as_ref().map(|row| health(row, zone)),
        abilities: portrait.assessments.iter().map(ability).collect(),
        tags: portrait.tags.iter().map(tag).collect(),
        site: portrait.site_values().map(crate::site::message).collect(),
        risks: risks(&portrait.indicators),
        cases: portrait.alerts.iter().map(case).collect(),
        benefits: portrait
            .subsidies
            .iter()
            .chain(&portrait.past_subsidies)
            .map(|row| benefit(row, &portrait.names))
            .collect(),
        devices: portrait.devices.iter().zip(&portrait.device_states).map(device).collect(),
        timeline,
        left_out: left_out(portrait, older).collect(),
        visits,
        services,
        meals,
        actions: portrait.actions.iter().map(|each| action(each, &portrait.names)).collect(),
        log_index,
        known_at_us,
        hidden: Vec::new(),
        source_newest: newest(portrait).map_or_default(|at_us| day(zone, at_us)),
    }
}

/// The portrait's counts under the field names of the message. The timeline also lacks what its sources lack.
fn left_out(portrait: &Portrait, cut_from_timeline: u64) -> impl Iterator<Item = (String, u64)> {
    let sources = ["visits", "services", "alerts"].into_iter();
    let lacking: u64 = sources.filter_map(|name| portrait.left_out.get(name)).sum();
    let renamed = portrait.left_out.iter().map(|(name, count)| match *name {
        "relations" => ("contacts", *count),
        "past_subsidies" => ("benefits", *count),
        "alerts" => ("cases", *count),
        name => (name, *count),
    });
    let all = renamed.chain([("timeline", cut_from_timeline + lacking)]);
    all.filter(|(_, count)| *count > 0).map(|(name, count)| (name.to_owned(), count))
}

/// `region` is that of the home.
pub fn occupant(of: &schema::identity::Occupant, region: &str) -> Occupant {
    Occupant {
        resident_key: of.resident_key.clone(),
        name: of.name.clone(),
        age: of.age,
        whereabouts: String::new(),
        region: region.to_owned(),
    }
}

/// `徐** (94), 沈** (91)`.
pub fn occupants_text(people: &[Occupant], left_out: u64) -> String {
    let named = people.iter().map(|it| {
        let name = if it.name.is_empty() { &it.resident_key } else { &it.name };
        it.age.map_or_else(|| name.clone(), |age| format!("{name} ({age})"))
    });
    named.chain((left_out > 0).then(|| format!("+{left_out}"))).collect::<Vec<_>>().join(", ")
}

/// Who somebody is, and where.
pub fn person(portrait: &Portrait) -> Person {
    let resident = Of("resident", Some(&portrait.resident));
    let (dwelling, building) =
        (Of("dwelling", portrait.dwelling.as_ref()), Of("building", portrait.building.as_ref()));
    let region = portrait.region.clone().unwrap_or_default();
    let called = |code: &str| portrait.names.get(code).cloned().unwrap_or_default();
    let is_above = |code: &&String| **code != region && schema::regions::is_street(code);
    let street = portrait.names.keys().find(is_above).map_or_default(|code| called(code));
    Person {
        resident_key: resident.text("resident_key"),
        name: resident.text("name_mask"),
        age: portrait.age,
        sex: resident.text("sex"),
        living: resident.text("living"),
        status: match resident.day_us("death_date") {
            Some(_) => "deceased".to_owned(),
            None => resident.text("status"),
        },
        home: portrait.dwelling.as_ref().map(|_| PersonHome {
            street,
            community: called(&region),
            grid_id: building.text("grid_id"),
            building_id: dwelling.text("building_id"),
            unit: dwelling.text("unit_no"),
            room: dwelling.text("room_no"),
            floor: dwelling.int("floor"),
            storeys: building.int("storeys"),
            lift: building.truth("lift"),
            dwelling_id: dwelling.text("dwelling_id"),
            address: portrait.address.clone().unwrap_or_default(),
            housemates: portrait.housemates.iter().map(|it| occupant(it, &region)).collect(),
            housemates_left_out: portrait.left_out.get("housemates").copied().unwrap_or_default(),
            region,
        }),
    }
}

/// A row of `health_summary`.
pub fn health(row: &Row, zone: &Zone) -> PersonHealth {
    let of = Of("health_summary", Some(row));
    let illnesses = match cell("health_summary", row, "chronic_codes") {
        Some(Cell::Texts(codes)) => codes.clone(),
        _ => Vec::new(),
    };
    PersonHealth {
        illnesses,
        drugs: of.int("drugs_n"),
        falls_12m: of.int("falls_12m"),
        gait_aid: of.truth("gait_aid"),
        vertigo: of.truth("vertigo"),
        vision: of.int("vision"),
        hearing: of.int("hearing"),
        cognition: of.int("cognition_score"),
        depression: of.int("dep_score"),
        updated: of.time("updated").map_or_default(|at_us| day(zone, at_us)),
    }
}

fn ability(row: &Row) -> PersonAbility {
    let of = Of("assessment", Some(row));
    PersonAbility {
        scale: of.text("scale"),
        total: of.int("total"),
        level: of.int("level1_5"),
        day: of.day("date"),
        valid_until: of.day("valid_to"),
    }
}

fn tag(row: &Row) -> PersonTag {
    let of = Of("tag", Some(row));
    PersonTag { code: of.text("tag_code"), value: of.text("value"), reason: of.text("reason") }
}

/// A score carries its band; what follows it without a value is what its model lacked.
fn risks(indicators: &[Indicator]) -> Vec<PersonRisk> {
    let mut risks: Vec<PersonRisk> = Vec::new();
    for each in indicators {
        let Some(model) = &each.model else { continue };
        if each.name != *model {
            if let Some(last) = risks.last_mut().filter(|last| last.model == *model) {
                last.not_measured.push(each.name.clone());
            }
            continue;
        }
        let Some(score) = each.value else { continue };
        let reason = |of: &warehouse::Reason| PersonReason {
            feature: of.feature.clone(),
            value: of.value,
            zh: of.zh.clone(),
            en: of.en.clone(),
            complete: of.is_complete,
        };
        risks.push(PersonRisk {
            model: model.clone(),
            version: each.version.clone().unwrap_or_default(),
            score,
            band: each.band.clone().unwrap_or_default(),
            scored_us: each.event_time_us.unwrap_or_default(),
            reasons: each.reasons.iter().map(reason).collect(),
            not_measured: Vec::new(),
            coverage: each.coverage,
        });
    }
    risks
}

fn case(row: &Row) -> PersonCase {
    let of = Of("alert", Some(row));
    PersonCase {
        alert_id: of.text("alert_id"),
        kind: of.text("kind"),
        severity: of.text("severity"),
        state: of.text("state"),
        raised_us: of.time("raised_ts").unwrap_or_default(),
        due_us: of.time("due_ts"),
    }
}

fn benefit(row: &Row, names: &BTreeMap<String, String>) -> PersonBenefit {
    let of = Of("subsidy", Some(row));
    let policy_id = of.text("policy_id");
    PersonBenefit {
        name: names.get(&policy_id).cloned().unwrap_or_default(),
        policy_id,
        amount_fen: of.int("amount_fen").unwrap_or_default(),
        period: of.text("period"),
        state: of.text("state"),
        paid_us: of.time("paid_ts"),
    }
}

fn device((row, now): (&Row, &warehouse::DeviceState)) -> PersonDevice {
    let of = Of("device", Some(row));
    PersonDevice {
        device_id: of.text("device_id"),
        kind: of.text("kind"),
        health: of.text("health"),
        seen_us: of.time("last_seen"),
        battery: now.battery,
        state: now.state.clone(),
        room: of.text("room"),
    }
}

fn action(of: &NextAction, names: &BTreeMap<String, String>) -> PersonAction {
    let what = of.what.clone().unwrap_or_default();
    PersonAction {
        action: of.action.clone(),
        due_us: of.due_us,
        name: names.get(&what).cloned().unwrap_or_default(),
        what,
        id: of.id.clone(),
    }
}

fn happened(portrait: &Portrait, kind: &str) -> Vec<Happening> {
    let (table, rows, columns) = match kind {
        "visit" => ("visit", &portrait.visits, ["done_ts", "visit_id", "finding", "worker"]),
        "service" => ("service_record", &portrait.services, ["ts", "rec_id", "kind", "org_id"]),
        _ => ("meal", &portrait.meals, ["ts", "meal_id", "", "canteen_id"]),
    };
    let [at, id, what, by] = columns;
    let one = |row: &Row| {
        let of = Of(table, Some(row));
        let by = of.text(by);
        Some(Happening {
            at_us: of.time(at)?,
            kind: kind.to_owned(),
            id: of.text(id),
            what: of.text(what),
            by: portrait.names.get(&by).cloned().unwrap_or(by),
        })
    };
    rows.iter().filter_map(one).collect()
}

/// The newest of all that happened, meals apart: there are two a day.
fn timeline(portrait: &Portrait, known: [&Vec<Happening>; 2], zone: &Zone) -> Vec<Happening> {
    let of = |(kind, table): (&str, &'static str),
              row: &Row,
              at_us: Option<i64>,
              [id, what]: [&str; 2]| {
        let of = Of(table, Some(row));
        let (id, what) = (of.text(id), of.text(what));
        let what = portrait.names.get(&what).cloned().unwrap_or(what);
        at_us.map(|at_us| Happening { at_us, kind: kind.to_owned(), id, what, by: String::new() })
    };
    let assessed = portrait.assessments.iter().filter_map(|row| {
        let at_us =
            Of("assessment", Some(row)).day_us("date").map(|us| zone.or_utc().instant_us(us));
        of(("assessment", "assessment"), row, at_us, ["assess_id", "scale"])
    });
    let raised = portrait.alerts.iter().filter_map(|row| {
        of(("alert", "alert"), row, time("alert", row, "raised_ts"), ["alert_id", "kind"])
    });
    let paid = portrait.subsidies.iter().filter_map(|row| {
        of(("subsidy", "subsidy"), row, time("subsidy", row, "paid_ts"), ["grant_id", "policy_id"])
    });
    let known = known.into_iter().flatten().cloned();
    let mut all: Vec<Happening> = known.chain(assessed).chain(raised).chain(paid).collect();
    all.sort_by_key(|each| Reverse(each.at_us));
    all
}

/// Of when the newest rows of registers in it are.
fn newest(portrait: &Portrait) -> Option<i64> {
    let many = [
        ("visit", &portrait.visits),
        ("service_record", &portrait.services),
        ("meal", &portrait.meals),
        ("subsidy", &portrait.subsidies),
    ];
    let many = many.into_iter().flat_map(|(table, rows)| rows.iter().map(move |row| (table, row)));
    let rows = many.chain([("resident", &portrait.resident)]);
    rows.filter_map(|(table, row)| time(table, row, "as_of")).max()
}
