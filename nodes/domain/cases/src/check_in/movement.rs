//! The movement that ends a check-in, since it shows that the person in question is up.

use super::{CheckIn, CheckInResult, Uncertain, stages};
use crate::{Alert, Writer};
use schema::calendar::MINUTE_US;
use schema::{At, Kind};

/// How far a sensor's clock may be behind.
const CLOCK_SKEW_US: i64 = 5 * MINUTE_US;
/// A sensor that has reported within this time before a fall may be in the room where the person lies.
const WITNESS_US: i64 = 5 * MINUTE_US;
/// A watch counts a few steps for an arm that struggles.
const WALK_STEPS_MIN: f64 = 20.0;

#[derive(Clone, Copy, Debug)]
pub struct Movement<'a> {
    pub device: &'a str,
    pub kind: Kind,
    pub value: f64,
    pub at_us: i64,
}

/// The sensors that have reported shortly before a fall, and a watch whose next steps may be from before it.
pub(super) fn witnesses(cases: &Writer<'_>, alert: &Alert) -> Vec<String> {
    let sensors = cases.homes().devices_of_dwelling(&alert.dwelling_id).filter(|it| {
        alert.devices.iter().all(|own| own != it)
            && cases.watchers.was_heard_since(it, cases.clock_us - WITNESS_US)
    });
    let watches =
        alert.devices.iter().map(String::as_str).filter(|it| cases.watchers.counts_steps(it));
    sensors.chain(watches).map(str::to_owned).collect()
}

/// Those who live in a home and are not recorded as away.
fn at_home<'a>(cases: &'a Writer<'_>, dwelling: &str) -> Vec<&'a str> {
    let homes = cases.homes();
    homes.occupants(dwelling).into_iter().filter(|it| !homes.is_away(it, cases.clock_us)).collect()
}

/// One of a couple may be out walking while the other lies at home.
fn is_in_home(cases: &Writer<'_>, dwelling: &str, movement: Movement<'_>) -> bool {
    movement.kind != Kind::Steps
        || cases.old_rules.has_simple_check_ins
        || at_home(cases, dwelling).len() < 2
}

fn ends_stillness(
    cases: &Writer<'_>,
    alert: &Alert,
    check_in: &CheckIn,
    movement: Movement<'_>,
) -> bool {
    // A housemate's movement says nothing about a finding that concerns one person.
    let is_theirs = if alert.is_of_one() {
        alert.devices.iter().chain(&check_in.devices).any(|it| it == movement.device)
    } else {
        is_in_home(cases, &alert.dwelling_id, movement)
    };
    is_theirs && movement.at_us >= check_in.asked_us - CLOCK_SKEW_US
}

/// Somebody on the floor sets off the sensor of that room, so only another room, a door or a walk counts.
fn ends_fall(
    cases: &Writer<'_>,
    alert: &Alert,
    check_in: &CheckIn,
    movement: Movement<'_>,
) -> bool {
    let is_witness = check_in.witnesses.iter().any(|it| it == movement.device);
    let is_alone = || at_home(cases, &alert.dwelling_id).iter().all(|it| *it == alert.resident_key);
    let is_up = match movement.kind {
        Kind::Steps => {
            alert.devices.iter().any(|it| it == movement.device)
                && movement.value >= WALK_STEPS_MIN
                && !is_witness
        }
        Kind::Motion => !is_witness && is_alone(),
        Kind::Door | Kind::Contact => movement.value > 0.0 && is_alone(),
        _ => false,
    };
    is_up && movement.at_us >= check_in.asked_us && !cases.old_rules.has_simple_check_ins
}

/// Ends the check-in of a case if the movement is that of its person.
pub fn moved(cases: &mut Writer<'_>, at: At, alert_id: &str, movement: Movement<'_>) {
    let (Some(check_in), Some(alert)) =
        (cases.casework.check_ins.get(alert_id), cases.alerts.get(alert_id))
    else {
        return;
    };
    let ends = match check_in.finding {
        Uncertain::Stillness => ends_stillness(cases, alert, check_in, movement),
        Uncertain::Fall => ends_fall(cases, alert, check_in, movement),
        // Whoever wanders moves. The rule says when somebody has come home.
        Uncertain::Whereabouts => false,
    };
    if ends && alert.is_checking_in() {
        return close(cases, at, alert.clone());
    }
    let Some(check_in) = cases.casework.check_ins.get_mut(alert_id) else { return };
    if ends {
        check_in.again_us = 0;
    } else if movement.kind == Kind::Steps && movement.at_us >= check_in.asked_us {
        // Its next steps are all from after the fall.
        check_in.witnesses.retain(|it| it != movement.device);
    }
}

/// Drops the postponed prompt of a home in which somebody has moved.
pub fn cancel_postponed(cases: &mut Writer<'_>, dwelling: &str, movement: Movement<'_>) {
    if is_in_home(cases, dwelling, movement) {
        cases.casework.check_ins.postponed.remove(dwelling);
    }
}

/// Ends the check-in about an outing that is over.
pub fn came_home(cases: &mut Writer<'_>, at: At, alert_id: &str) {
    let finding = cases.casework.check_ins.get(alert_id).map(|it| it.finding);
    let alert = cases.alerts.get(alert_id).filter(|it| it.is_checking_in());
    if let Some(alert) = alert.filter(|_| finding == Some(Uncertain::Whereabouts)) {
        close(cases, at, alert.clone());
    }
}

fn close(cases: &mut Writer<'_>, at: At, mut alert: Alert) {
    stages::close_check_in(cases, at, &mut alert, CheckInResult::Moved, None);
    cases.keep_alert(alert);
}
