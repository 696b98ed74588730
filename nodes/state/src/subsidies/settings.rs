//! Settings that hold for the whole district: which district it is, its holidays and its time zone.

use super::MACHINE;
use super::messages;
use crate::migrate::old;
use crate::{Level, State};
use claims::Calendar;
use entitlements::DistrictSource;
use registers::Rows;
use schema::table::Cell;
use schema::{At, Refusal, Zone};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

const ACTOR_BYTES_MAX: usize = 256;
/// Bounds the work of each entry for as long as no district is adopted.
const RESIDENTS_SAMPLED: usize = 200;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SettingChange {
    /// `replace` confirms that it takes the place of another district.
    District {
        code: String,
        replace: bool,
    },
    /// Each year replaces what was known of that year.
    Holidays(Calendar),
    Zone(Zone),
}

/// Who made a setting, and when.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SetBy {
    pub actor: String,
    pub time_us: i64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Settings {
    /// The six digits of the own district.
    pub district: Option<(String, SetBy)>,
    /// Only the loaded years: those that ship differ between programs.
    holidays: Calendar,
    pub holidays_by: BTreeMap<i32, SetBy>,
    #[serde(default, with = "schema::added")]
    pub time_zone: Option<(Zone, SetBy)>,
}

impl Settings {
    pub fn zone(&self) -> &Zone {
        self.time_zone.as_ref().map_or(&Zone::DEFAULT, |(zone, _)| zone)
    }

    /// The shipped years and the loaded ones. `apply` must not use it, as it depends on the program.
    pub fn calendar(&self) -> Calendar {
        let mut calendar = Calendar::shipped().clone();
        calendar.replace_years(self.holidays.clone());
        calendar
    }

    pub(super) fn district_source(&self, level: Level) -> DistrictSource {
        match &self.district {
            Some((code, _)) => DistrictSource::Setting(code.clone()),
            None if !old::DISTRICT_FROM_REGIONS.applies(level) => DistrictSource::RegionsOrGrids,
            None => DistrictSource::Regions,
        }
    }

    /// Where nobody has set a district, stores the one that a decision first relies on, so that no later row of a
    /// register changes it.
    pub(super) fn adopt_district(&mut self, at: At, level: Level, code: Option<&str>, rows: &Rows) {
        if let Some(code) = code
            && !old::DISTRICT_FROM_REGIONS.applies(level)
            && self.district.is_none()
            && has_residents_of(code, rows)
        {
            let by = SetBy { actor: MACHINE.to_owned(), time_us: at.time_us };
            self.district = Some((code.to_owned(), by));
        }
    }

    fn change(
        &mut self,
        at: At,
        change: SettingChange,
        actor: String,
        rows: &Rows,
    ) -> Result<(), Refusal> {
        if actor.trim().is_empty() || actor.len() > ACTOR_BYTES_MAX {
            return Err(Refusal::invalid(format!(
                "name the actor in 1 to {ACTOR_BYTES_MAX} bytes"
            )));
        }
        let by = SetBy { actor, time_us: at.time_us };
        match change {
            SettingChange::District { code, replace } => {
                let code = check_district(&code, rows)?;
                if let Some((old, _)) = &self.district
                    && old != code
                    && !replace
                {
                    return Err(Refusal::precondition(messages::district_change_unconfirmed(
                        old, code,
                    )));
                }
                self.district = Some((code.to_owned(), by));
            }
            SettingChange::Holidays(calendar) => {
                self.holidays_by.extend(calendar.years().map(|year| (year, by.clone())));
                self.holidays.replace_years(calendar);
            }
            SettingChange::Zone(zone) => {
                if !zone.is_valid_setting() {
                    return Err(Refusal::invalid("the time zone is malformed"));
                }
                self.time_zone = Some((zone, by));
            }
        }
        Ok(())
    }
}

pub(crate) fn change_setting(
    state: &mut State,
    at: At,
    change: SettingChange,
    actor: String,
) -> Result<(), Refusal> {
    let before = state.zone().clone();
    state.subsidies.settings.change(at, change, actor, &state.registers.rows)?;
    let zone = state.zone().clone();
    if zone == before {
        return Ok(());
    }
    for (since_us, offset_min) in [(0, zone.offset_min(-1))].iter().chain(zone.transitions()) {
        let row = vec![
            Cell::Int(at.index as i64),
            Cell::Time(*since_us),
            Cell::Text(zone.name()),
            Cell::Int((*offset_min).into()),
            Cell::Time(at.time_us),
        ];
        state.changes.append("time_zone", row);
    }
    share_zone(state);
    state.saved.reschedule(at);
    state.monitor.conditions.change_zone(&state.monitor.rules, state.features.kinds(), &zone);
    state.subsidies.entitlements.change_zone(zone);
    Ok(())
}

/// Gives the zone to the parts of the state that keep a copy and derive nothing from it.
pub(crate) fn share_zone(state: &mut State) {
    let zone = state.zone().clone();
    Arc::make_mut(&mut state.cases.casework.linkage).zone = zone.clone();
    state.subsidies.claims.zone = zone.clone();
    state.subsidies.canteen.zone = zone.clone();
    state.saved.zone = zone.clone();
    state.features.time_zone = zone;
}

/// False where the regions of a neighbour were merely loaded first.
fn has_residents_of(code: &str, rows: &Rows) -> bool {
    let column = schema::civil::table("resident").and_then(|it| it.position("hukou_code12"));
    let Some(at) = column else { return false };
    let mut sample = rows.scan("resident").take(RESIDENTS_SAMPLED);
    sample.any(|row| matches!(row.get(at), Some(Cell::Text(hukou)) if hukou.starts_with(code)))
}

/// The six digits of a district that the register knows, unless that is still empty.
fn check_district<'a>(text: &'a str, rows: &Rows) -> Result<&'a str, Refusal> {
    let code = text.strip_suffix("000000").unwrap_or(text);
    if code.len() != 6 || !code.bytes().all(|byte| byte.is_ascii_digit()) {
        let usage = messages::district_code_invalid();
        return Err(Refusal::invalid(usage));
    }
    // A code that ends with 00 is a city's. It counts only where streets lie directly below it, as in Dongguan.
    let is_within = |region: &str| region.starts_with(code) && !region.ends_with("00000000");
    let mut regions = rows.scan("region").peekable();
    if regions.peek().is_none()
        || regions.any(|row| matches!(row.first(), Some(Cell::Text(region)) if is_within(region)))
    {
        return Ok(code);
    }
    Err(Refusal::not_found(messages::district_code_unknown(code)))
}
