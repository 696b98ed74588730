//! The district's settings: its code, holidays and time zone.

use crate::SubsidiesApi;
use crate::messages;
use authorization::caller::acting;
use claims::Calendar;
use policies::Date;
use proto::hearth::change_setting_request::Value;
use proto::hearth::{ChangeSettingRequest, DistrictSetting, DistrictSettings};
use schema::Text;
use state::{Command, SetBy, SettingChange, State};
use tonic::{Code, Status};

pub(super) async fn change(
    api: &SubsidiesApi,
    request: ChangeSettingRequest,
) -> Result<(), Status> {
    let ChangeSettingRequest { value, replace, actor } = request;
    let change = match value {
        Some(Value::District(code)) => SettingChange::District { code, replace },
        Some(Value::Holidays(text)) => SettingChange::Holidays(
            Calendar::parse(&text).map_err(|fault| proto::status(Code::InvalidArgument, fault))?,
        ),
        Some(Value::TimeZone(name)) => {
            let zone = formats::zone::expand(&name).map_err(Status::invalid_argument)?;
            SettingChange::Zone(zone)
        }
        None => return Err(Status::invalid_argument("give a district, holidays or a time zone")),
    };
    let command = Command::ChangeSetting { change, actor: acting(&actor) };
    api.propose(&command).await.map(drop)
}

pub(super) fn list(api: &SubsidiesApi) -> DistrictSettings {
    let state = api.replica.machine().read();
    let stored = &state.subsidies().settings;
    let row = |name: String, value: String, by: Option<&SetBy>| DistrictSetting {
        name,
        value,
        set_by: by.map_or_default(|by| by.actor.clone()),
        set_us: by.map_or(0, |by| by.time_us),
    };
    let district = state.subsidies().entitlements.district().unwrap_or_default();
    let by = stored.district.as_ref().map(|(_, by)| by);
    let mut settings = vec![row("district".to_owned(), district.to_owned(), by)];
    let calendar = stored.calendar();
    settings.extend(calendar.years().map(|year| {
        row(format!("holidays {year}"), calendar.describe(year), stored.holidays_by.get(&year))
    }));
    let by = stored.time_zone.as_ref().map(|(_, by)| by);
    settings.push(row("time zone".to_owned(), state.zone().name(), by));
    let mut warnings = own_offsets(&state);
    if district.is_empty() {
        warnings.push(messages::district_not_set());
    }
    let year = Date::at(state.clock_us(), state.zone()).month().plus(1).year();
    if !calendar.years().any(|known| known == year) {
        warnings.push(messages::holidays_missing(year));
    }
    DistrictSettings { settings, warnings: warnings.iter().map(Text::encode).collect() }
}

/// A warning for each file in force that does not follow the cluster's zone.
fn own_offsets(state: &State) -> Vec<Text> {
    let offsets = [
        ("linkage", state.cases().casework.linkage.utc_offset_min),
        ("alert rules", state.monitor().rules.hours.utc_offset_min),
        ("canteen rules", state.subsidies().canteen.rules().utc_offset_min.into()),
    ];
    let zone = state.zone();
    let own = offsets.into_iter().filter(|(_, offset)| zone.unless_overridden(*offset) != *zone);
    own.map(|(file, offset)| messages::time_zone_overridden(offset, file)).collect()
}

/// A warning for the text of a policy that needs the district, while that is unknown.
pub(super) fn district_warning(state: &State, digest: &str) -> Option<Text> {
    let entitlements = &state.subsidies().entitlements;
    let is_missing =
        entitlements.district().is_none() && entitlements.texts().text(digest)?.contains("户籍区");
    is_missing.then(messages::district_not_set)
}
