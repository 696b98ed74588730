//! A director's figures: who is at high risk, how many were reached, and how alarms were answered.

use authorization::Api;
use authorization::api::now;
use authorization::caller::current;
use handlers::paging::{number_at, real_at, until_recorded};
use proto::hearth::WorkOverview;
use schema::table::Cell;
use scores::Purpose;
use tonic::Status;

const DAYS: u32 = 30;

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
    let model = Cell::text(api.replica.machine().read().scoring().assigned(Purpose::FallRisk));
    let params = vec![
        Cell::Text(own.unwrap_or_default()),
        Cell::text(region),
        model,
        Cell::Int(DAYS.into()),
    ];
    let row = handlers::query::ask(api, include_str!("overview.sql"), params, now(api))
        .await?
        .rows
        .concat();
    let count = |at| number_at(&row, at) as u64;
    Ok(WorkOverview {
        days: DAYS,
        scored: count(0),
        unknown_risk: count(1),
        high_risk: count(2),
        reached: count(3),
        open_tasks: count(4),
        overdue_tasks: count(5),
        closed_tasks: count(6),
        alarms: count(7),
        false_alarms: count(8),
        ack_s: real_at(&row, 9),
        arrive_s: real_at(&row, 10),
        hidden: Vec::new(),
    })
}
