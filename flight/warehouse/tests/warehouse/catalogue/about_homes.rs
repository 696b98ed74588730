//! Reports on buildings, devices and their events.

use std::collections::{BTreeMap, BTreeSet};

use reports::Value;

use super::district::{
    DAY_US, District, HOUR_US, LOCAL_US, NOW_US, Row, midnight, number, real, text,
};
use super::people::{count, date_of, of, quantile};
use super::{Asked, Found};

/// The same day a year before.
pub(super) fn year_before(today: i32) -> i32 {
    let (year, month, day) = date_of(today);
    (today - 366..today).find(|each| date_of(*each) == (year - 1, month, day)).unwrap()
}

pub(super) fn environment(district: &District, asked: &Asked) -> Found {
    let (region, today) = (asked.text("region"), asked.day("on_day"));
    let mut elders = district.people(region, today);
    elders.retain(|person| person.age >= Some(60));
    let year = midnight(year_before(today))..midnight(today + 1);
    let is_hazard = |alert: &&Row| {
        year.contains(&number(alert, "raised_ts").unwrap())
            && text(alert, "kind") != Some("device_offline")
            && text(alert, "model") != Some("fall_risk")
            && matches!(text(alert, "closed_as"), None | Some("handled"))
            && text(alert, "suppressed_by").is_none()
    };
    let hazards: Vec<&Row> = district.rows("alert").iter().filter(is_hazard).collect();
    let homes: Vec<_> = district
        .rows("dwelling")
        .iter()
        .filter_map(|row| district.home(text(row, "dwelling_id"), region))
        .filter(|home| home.building.is_some())
        .collect();
    let buildings: BTreeSet<&str> =
        homes.iter().filter_map(|home| home.building.as_deref()).collect();
    let row = |building: &&str| {
        let here: Vec<_> =
            homes.iter().filter(|home| home.building.as_deref() == Some(*building)).collect();
        let own = district.find("building", "building_id", building).unwrap();
        let lives_here: Vec<_> = elders
            .iter()
            .filter(|person| person.home.building.as_deref() == Some(*building))
            .collect();
        let is_high =
            |home: &super::people::Home| number(&home.row, "floor") >= Some(4) && !home.has_lift;
        let found = hazards
            .iter()
            .filter(|alert| {
                here.iter().any(|home| text(alert, "dwelling_id") == Some(home.dwelling.as_str()))
            })
            .count();
        let int = |name| number(own, name).map_or(Value::Null, Value::Int);
        vec![
            of(Some(building)),
            district.region_name(here[0].community.as_deref()),
            int("year_built"),
            int("storeys"),
            number(own, "lift").map_or(Value::Null, |lift| Value::Bool(lift == 1)),
            number(own, "gas_pipe_year")
                .map_or(Value::Null, |laid| Value::Int(date_of(today).0 - laid)),
            count(here.len()),
            count(lives_here.len()),
            count(lives_here.iter().filter(|person| is_high(&person.home)).count()),
            count(found),
            Value::Real(found as f64 * 1000.0 / here.len() as f64),
        ]
    };
    let newest = district.rows("alert").iter().filter_map(|row| number(row, "raised_ts")).max();
    Found {
        rows: buildings.iter().map(row).collect(),
        facts: vec![
            count(buildings.len()),
            count(elders.len()),
            count(elders.iter().filter(|person| person.home.building.is_none()).count()),
            newest.map_or(Value::Null, Value::Time),
        ],
    }
}

pub(super) fn events(district: &District, asked: &Asked) -> Found {
    let region = asked.text("region");
    let days = midnight(asked.day("since"))..midnight(asked.day("until") + 1);
    let mut groups: BTreeMap<(i64, &str), Vec<&Row>> = BTreeMap::new();
    for event in district.rows("sensor_event") {
        let ts = number(event, "ts").unwrap();
        let device = district.find("device", "device_id", text(event, "device_id").unwrap());
        let dwelling = device.map_or(text(event, "dwelling_id"), |row| text(row, "dwelling_id"));
        if days.contains(&ts) && (region.is_empty() || district.home(dwelling, region).is_some()) {
            let kind = device.and_then(|row| text(row, "kind")).unwrap_or("unregistered");
            groups.entry(((ts + LOCAL_US).div_euclid(DAY_US), kind)).or_default().push(event);
        }
    }
    let rows = groups.into_iter().map(|((day, kind), events)| {
        let devices: BTreeSet<_> = events.iter().map(|event| text(event, "device_id")).collect();
        let late = |event: &&Row| {
            (number(event, "recv_ts").unwrap() - number(event, "ts").unwrap()) as f64 / 1e6
        };
        let late: Vec<f64> = events.iter().map(late).collect();
        let (year, month, day) = date_of(day as i32);
        vec![
            of(Some(&format!("{year:04}-{month:02}-{day:02}"))),
            of(Some(kind)),
            count(events.len()),
            count(devices.len()),
            Value::Real(events.len() as f64 / devices.len() as f64),
            quantile(late.clone(), 0.5),
            quantile(late, 0.99),
        ]
    });
    let newest = district.rows("sensor_event").iter().filter_map(|row| number(row, "ts")).max();
    Found { rows: rows.collect(), facts: vec![newest.map_or(Value::Null, Value::Time)] }
}

pub(super) fn devices(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let silent = asked.int("silent_hours");
    let moment = NOW_US.min(midnight(today + 1));
    let (mut rows, mut in_service, mut newest) = (Vec::new(), 0, None);
    for device in district.rows("device") {
        if matches!(text(device, "health"), Some("removed" | "retired")) {
            continue;
        }
        in_service += 1;
        // Thirty days are looked back, and as long as a device may be silent.
        let from = midnight(today - 30) - silent * HOUR_US;
        let own = |from: i64| {
            district.rows("sensor_event").iter().filter(move |event| {
                text(event, "device_id") == text(device, "device_id")
                    && (from..midnight(today + 1)).contains(&number(event, "ts").unwrap())
            })
        };
        let told = number(device, "last_seen");
        let last = own(from).map(|event| number(event, "ts").unwrap()).chain(told).max();
        // A charge is told every day or two.
        let readings = own(midnight(today) - silent.max(48) * HOUR_US);
        let readings = readings.filter(|event| text(event, "kind") == Some("battery"));
        let reading = readings.max_by_key(|event| number(event, "ts"));
        let registered = real(device, "battery");
        let is_newer = |event: &&Row| {
            registered.is_none() || number(event, "ts") > told.or(number(device, "as_of"))
        };
        let battery =
            reading.filter(is_newer).and_then(|event| real(event, "value")).or(registered);
        let hours = last.map(|last| ((moment - last) / HOUR_US).max(0));
        newest = newest.max(last);
        let fault = match hours {
            None => "never_seen",
            Some(hours) if hours >= silent => "offline",
            _ if battery.is_some_and(|battery| battery < asked.int("battery_below") as f64) => {
                "low_battery"
            }
            _ => continue,
        };
        let home = district.home(text(device, "dwelling_id"), "").unwrap_or_default();
        rows.push(vec![
            of(text(device, "kind")),
            Value::Null,
            of(text(device, "device_id")),
            district.region_name(home.community.as_deref()),
            of(home.building.as_deref()),
            of(text(device, "dwelling_id")),
            battery.map_or(Value::Null, |battery| Value::Real(battery / 100.0)),
            last.map_or(Value::Null, Value::Time),
            hours.map_or(Value::Null, Value::Int),
            of(text(device, "health")),
            of(Some(fault)),
            Value::Int(1),
            of(text(&home.row, "unit_no")),
            of(text(&home.row, "room_no")),
        ]);
    }
    let facts = vec![count(in_service), count(rows.len()), newest.map_or(Value::Null, Value::Time)];
    Found { rows, facts }
}
