//! A director's figures: who is at high risk, how many were reached, and how alarms were answered.

use authorization::Api;
use authorization::api::now;
use authorization::caller::current;
use handlers::paging::{number_at, real_at, text_at, until_recorded};
use proto::hearth::{WorkOverview, WorkPlace, WorkWeek};
use schema::table::Cell;
use scores::Purpose;
use tonic::Status;

const DAYS: u32 = 30;
const PLACES_MAX: usize = 200;

pub(super) async fn get(api: &Api, region: &str) -> Result<WorkOverview, Status> {
    if !region.bytes().all(|it| it.is_ascii_digit()) {
        return Err(Status::invalid_argument("region is a code, or its beginning"));
    }
    until_recorded(api).await?;
    // "-" is no region, and keeps a caller without any from seeing all.
    let own = current()
        .area
        .prefixes()
        .map(|own| own.iter().fold("-".to_owned(), |all, it| all + "," + it));
    let own = Cell::Text(own.unwrap_or_default());
    let model = Cell::text(api.replica.machine().read().scoring().assigned(Purpose::FallRisk));
    let params = vec![own, Cell::text(region), model, Cell::Int(DAYS.into())];
    let answer = handlers::query::ask(api, include_str!("overview.sql"), params, now(api)).await?;
    let at = |name: &str| answer.columns.iter().position(|it| it.0 == name).unwrap_or(usize::MAX);
    let mut overview = WorkOverview::default();
    for row in &answer.rows {
        let count = |name| number_at(row, at(name)) as u64;
        let (key, ack_s) = (text_at(row, at("key")), real_at(row, at("ack_s")));
        match count("section") {
            0 => {
                overview = WorkOverview {
                    days: DAYS,
                    scored: count("scored"),
                    unknown_risk: count("unknown_risk"),
                    high_risk: count("high_risk"),
                    reached: count("reached"),
                    open_tasks: count("open_tasks"),
                    overdue_tasks: count("overdue_tasks"),
                    closed_tasks: count("closed_tasks"),
                    alarms: count("alarms"),
                    false_alarms: count("false_alarms"),
                    ack_s,
                    arrive_s: real_at(row, at("arrive_s")),
                    ..overview
                };
            }
            1 => overview.places.push(WorkPlace {
                region: key,
                name: text_at(row, at("name")),
                scored: count("scored"),
                unknown_risk: count("unknown_risk"),
                high_risk: count("high_risk"),
                reached: count("reached"),
                open_tasks: count("open_tasks"),
                overdue_tasks: count("overdue_tasks"),
                alarms: count("alarms"),
                ack_s,
                hidden: Vec::new(),
            }),
            _ => overview.weeks.push(WorkWeek {
                last_day: key,
                scored: count("scored"),
                unknown_risk: count("unknown_risk"),
                high_risk: count("high_risk"),
                visits: count("visits"),
                closed_tasks: count("closed_tasks"),
                alarms: count("alarms"),
                false_alarms: count("false_alarms"),
                ack_s,
                hidden: Vec::new(),
            }),
        }
    }
    overview.places.truncate(PLACES_MAX);
    overview.weeks.sort_by(|a, b| a.last_day.cmp(&b.last_day));
    Ok(overview)
}
