//! What stands in the registers of somebody and what the node knows of them, as rows.

use crate::in_force::InForce;
use crate::row::{Row, text};
use crate::{actions, care, devices};
use cases::Alert;
use features::{Part, Reading, Status};
use replica::occupants::housemates;
use schema::calendar::HOUR_US;
use schema::table::Table;
use schema::{EntityKind, Kind, civil, fixed};
use scores::NewestScore;
use scores::ScoringState as _;
use state::State;
use std::collections::BTreeMap;
use warehouse::{Indicator, LastEvent, Portrait, Reason};

/// Rows of one section at most.
const SECTION_ROWS_MAX: usize = 200;
const ACTIONS_MAX: usize = 50;
const NOT_MEASURED: &str = "not measured";

/// What raised a score, by the model that made it.
pub type Explain<'a> = &'a dyn Fn(&State, &str, &NewestScore<'_>) -> Vec<Reason>;

/// Who a resident is and where, and nothing else.
pub fn head(state: &State, resident_key: &str) -> Option<Portrait> {
    let rows = state.rows();
    let resident = state.population().row(resident_key)?;
    let household = text("resident", &resident, "household_id")
        .and_then(|id| rows.get("household", id.as_bytes()));
    let dwelling_id = rows.homes().dwelling_of_resident(resident_key);
    let dwelling = dwelling_id.and_then(|id| rows.get("dwelling", id.as_bytes()));
    let above = |table: &str, row: Option<&Row>, column: &str| {
        rows.get(column.strip_suffix("_id")?, text(table, row?, column)?.as_bytes())
    };
    let building = above("dwelling", dwelling.as_ref(), "building_id");
    let grid = above("building", building.as_ref(), "grid_id");
    let region = dwelling_id.and_then(|id| rows.homes().region_of(id).map(str::to_owned));
    let mut names = BTreeMap::new();
    if let Some(community) = region.as_deref() {
        let street = rows.homes().street_of(community).unwrap_or_default();
        let known = [community, street].into_iter();
        let known = known.filter_map(|code| Some((code, rows.text("region", code, "name")?)));
        names.extend(known.map(|(code, name)| (code.to_owned(), name.to_owned())));
    }
    let age = state.age(resident_key);
    let (housemates, more) = housemates(state, resident_key);
    let head = Portrait {
        address: dwelling_id.and_then(|id| rows.homes().address_of(id)),
        housemates,
        left_out: [("housemates", more)].into(),
        age,
        region,
        household,
        dwelling,
        building,
        grid,
        resident,
        names,
        ..Portrait::default()
    };
    Some(head)
}

/// The portrait of a resident that the registers know, of what is in force today.
pub fn of(state: &State, resident_key: &str, explain: Explain<'_>) -> Option<Portrait> {
    let rows = state.rows();
    let head = head(state, resident_key)?;
    let dwelling_id = rows.homes().dwelling_of_resident(resident_key);
    let in_force = InForce::of(state);
    let places = dwelling_id.into_iter().chain([resident_key]);
    let mut alerts: Vec<&Alert> =
        places.flat_map(|place| state.cases().alerts.open_of(place)).collect();
    let triage = state.triage();
    alerts.retain(|alert| !alert.is_of_one() || alert.resident_key == resident_key);
    alerts.sort_by_key(|&alert| triage.position(alert));
    alerts.dedup_by_key(|alert| alert.alert_id.as_str());
    let care = care::of(state, &in_force, resident_key);
    let (subsidies, past_subsidies) = crate::benefits::of(state, &in_force, resident_key);
    let mut portrait = Portrait {
        devices: devices::of_resident(state, &in_force, resident_key),
        tags: in_force.tags(keyed(state, "tag", resident_key)),
        relations: keyed(state, "relation", resident_key)
            .into_iter()
            .filter(|row| in_force.is_relation(row))
            .collect(),
        subsidies,
        past_subsidies,
        indicators: indicators(state, resident_key, explain),
        alerts: alerts.into_iter().map(Alert::to_row).collect(),
        events: last_events(state, resident_key),
        health: rows.get("health_summary", resident_key.as_bytes()),
        assessments: care.assessments,
        visits: care.visits,
        services: care.services,
        meals: care.meals,
        absences: crate::absences::gather(state, resident_key),
        site: crate::site::gather(rows, &head, state.zone()),
        ..head
    };
    portrait.indicators.extend(care.counts);
    portrait.left_out.extend(care.left_out);
    portrait.actions = actions::of(state, resident_key, &portrait);
    portrait.left_out.extend([
        ("tags", cut(&mut portrait.tags, SECTION_ROWS_MAX)),
        ("devices", cut(&mut portrait.devices, SECTION_ROWS_MAX)),
        ("relations", cut(&mut portrait.relations, SECTION_ROWS_MAX)),
        ("alerts", cut(&mut portrait.alerts, SECTION_ROWS_MAX)),
        ("past_subsidies", cut(&mut portrait.past_subsidies, ACTIONS_MAX)),
        ("actions", cut(&mut portrait.actions, ACTIONS_MAX)),
    ]);
    portrait.device_states = devices::states(state, &portrait.devices);
    portrait.left_out.retain(|_, count| *count > 0);
    let called = called(state, &portrait);
    portrait.names.extend(called);
    Some(portrait)
}

/// Keeps the first items and returns how many it removed.
pub(crate) fn cut<T>(items: &mut Vec<T>, max: usize) -> u64 {
    let removed = items.len().saturating_sub(max);
    items.truncate(max);
    removed as u64
}

/// What the keys of organisations and policies are called.
fn called(state: &State, portrait: &Portrait) -> BTreeMap<String, String> {
    let rows = state.rows();
    let mut names = BTreeMap::new();
    let mut add = |key: &str, name: Option<&str>| {
        names.extend(name.map(|name| (key.to_owned(), name.to_owned())));
    };
    let served = portrait.services.iter().filter_map(|row| text("service_record", row, "org_id"));
    let fed = portrait.meals.iter().filter_map(|row| text("meal", row, "canteen_id"));
    for organisation in served.chain(fed) {
        add(organisation, rows.text("organisation", organisation, "name"));
    }
    let granted = portrait
        .subsidies
        .iter()
        .chain(&portrait.past_subsidies)
        .filter_map(|row| text("subsidy", row, "policy_id"));
    let about = |is_task: bool| {
        portrait
            .actions
            .iter()
            .filter(move |it| (it.action == "task") == is_task)
            .filter_map(|it| it.what.as_deref())
    };
    for rule in about(true).filter_map(|kind| state.desk().tasks.rules.get(kind)) {
        add(&rule.kind, Some(&format!("{} ({})", rule.title_zh, rule.title)));
    }
    let table = civil::table("policy");
    for policy in granted.chain(about(false)) {
        let known = state.subsidies().entitlements.last_policy(policy);
        if let Some(known) = known {
            add(policy, Some(&known.name.zh));
            continue;
        }
        let versions = table.map_or_else(Vec::new, |table| rows.with_first_key(table, policy, 99));
        add(policy, versions.last().and_then(|row| text("policy", row, "name")));
    }
    names
}

fn keyed(state: &State, table: &str, resident_key: &str) -> Vec<Row> {
    civil::table(table).map_or_else(Vec::new, |table: &Table| {
        state.rows().with_first_key(table, resident_key, usize::MAX)
    })
}

/// What a model reads and nobody has measured: no value, and these words for a status.
fn unmeasured(state: &State, resident_key: &str, score: &NewestScore<'_>) -> Vec<Indicator> {
    let (model, version) = (score.model(), score.version());
    let view = state.scoring().model(model, version).map(|record| record.view.as_str());
    let view = view.and_then(|view| state.scoring().views.of_model(view, model, version));
    let Some(view) = view else { return Vec::new() };
    let vector = state.features().read(view, resident_key, state.clock_us(), &state.inputs());
    let unmeasured = vector.missing().map(|name| Indicator {
        name: name.to_owned(),
        model: Some(model.to_owned()),
        version: Some(version.to_owned()),
        known_us: Some(vector.as_of_us),
        status: NOT_MEASURED.to_owned(),
        log_index: Some(state.applied()),
        ..Indicator::default()
    });
    unmeasured.collect()
}

/// The newest score of every model with what it lacked, the home's scores, then the live features of the resident's view.
fn indicators(state: &State, resident_key: &str, explain: Explain<'_>) -> Vec<Indicator> {
    let scores =
        state.scoring().shown_scores(EntityKind::Resident, resident_key).into_iter().flat_map(
            |score| {
                let lacks = unmeasured(state, resident_key, &score);
                let reasons = explain(state, resident_key, &score);
                std::iter::once(Indicator { reasons, ..of_score(state, &score) }).chain(lacks)
            },
        );
    let household = state.rows().text("resident", resident_key, "household_id");
    let home = [
        (EntityKind::Dwelling, state.homes().dwelling_of_resident(resident_key)),
        (EntityKind::Household, household),
    ];
    let home = home
        .into_iter()
        .filter_map(|(kind, key)| Some((kind, key?)))
        .filter(|_| state.lives_here(resident_key));
    let of_home = home.flat_map(|(kind, key)| {
        state.scoring().shown_scores(kind, key).into_iter().map(move |score| {
            // Most homes are quiet, and explaining that would only cost time.
            let is_quiet = matches!(score.band(), "low" | "unknown");
            let reasons = if is_quiet { Vec::new() } else { explain(state, key, &score) };
            Indicator { reasons, ..of_score(state, &score) }
        })
    });
    let features =
        state.scoring().views.current("resident_activity").into_iter().flat_map(|view| {
            let vector =
                state.features().read(view, resident_key, state.clock_us(), &state.inputs());
            let places = (0..vector.names.len()).filter(|at| vector.statuses[*at].is_found());
            places
                .map(|at| Indicator {
                    name: vector.names[at].clone(),
                    value: Some(features::shown(vector.values[at])),
                    event_time_us: Some(vector.event_times_us[at]).filter(|us| *us != 0),
                    known_us: Some(vector.as_of_us),
                    status: vector.statuses[at].as_str().to_owned(),
                    log_index: Some(state.applied()),
                    ..Indicator::default()
                })
                .collect::<Vec<_>>()
        });
    scores.chain(of_home).chain(features).collect()
}

fn of_score(state: &State, score: &NewestScore<'_>) -> Indicator {
    Indicator {
        name: score.model().to_owned(),
        value: Some(score.score()),
        band: Some(score.band().to_owned()),
        coverage: score.basis().coverage(),
        model: Some(score.model().to_owned()),
        version: Some(score.version().to_owned()),
        event_time_us: Some(score.scored_us()),
        known_us: Some(state.clock_us()),
        status: Status::Present.as_str().to_owned(),
        log_index: Some(score.read_index()),
        ..Indicator::default()
    }
}

/// The highest of the newest readings of a home's detectors, so that one room's 0 hides no other's alarm. They are
/// kept while a view has `last_max` of the kind, as that of `home_hazard` does.
fn worst_detector(state: &State, resident_key: &str, kind: Kind, last: Reading) -> Option<Reading> {
    let is_hazard = matches!(kind, Kind::Gas | Kind::Co | Kind::Smoke | Kind::Water);
    let dwelling = state.homes().dwelling_of_resident(resident_key).filter(|_| is_hazard)?;
    let mut all = state.features().series(EntityKind::Dwelling, dwelling);
    let series = all.find(|it| it.part() == Part::Devices && it.kind() == Some(kind))?;
    series.newest_of_devices(last.at_us - HOUR_US).max_by_key(|it| (it.value, it.at_us))
}

fn last_events(state: &State, resident_key: &str) -> Vec<LastEvent> {
    let mut events: Vec<LastEvent> = state
        .features()
        .series(EntityKind::Resident, resident_key)
        .filter(|series| series.part() == Part::Values)
        .filter_map(|series| Some((series.kind()?, series.last()?)))
        .map(|(kind, last)| (kind, worst_detector(state, resident_key, kind, last).unwrap_or(last)))
        .map(|(kind, last)| LastEvent {
            kind: kind.as_str().to_owned(),
            ts_us: last.at_us,
            value: Some(fixed::from_micros(last.value)),
        })
        .collect();
    events.sort_by_key(|event| std::cmp::Reverse(event.ts_us));
    events
}
