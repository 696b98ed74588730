//! A home's readings and a resident's scores over time, in buckets.

use authorization::Api;
use authorization::api::now;
use authorization::caller::{current, region_of};
use authorization::residents::open;
use handlers::paging;
use handlers::paging::{number_at, real_at, text_at};
use handlers::query::ask;
use proto::hearth::{
    Curve, CurvePoint, Curves, GetCaseCurvesRequest, GetCurvesRequest, RiskCurve, RiskPoint,
};
use reports::Value;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::table::Cell;
use std::sync::Arc;
use tonic::Status;

const BUCKET_MINUTES: [i64; 8] = [1, 5, 15, 30, 60, 120, 240, 2_880];
const BUCKETS_MAX: i64 = 192;
const READINGS: &str = "
    SELECT kind, epoch_us(ts) // $2::BIGINT * $2::BIGINT AS at_us, any_value(unit), count(*),
        min(value), avg(value), max(value)
    FROM sensor_event
    WHERE ts >= make_timestamp($1::BIGINT) AND ts <= make_timestamp($3::BIGINT)
        AND quality IS DISTINCT FROM 'no_signal'";
const RISKS: &str = "
    SELECT model, epoch_us(ts), p, band, ver, coverage FROM risk_score
    WHERE resident_key = $1 AND ts >= make_timestamp($2::BIGINT) AND p IS NOT NULL
    QUALIFY row_number() OVER (
        PARTITION BY model, epoch_us(ts) // $3::BIGINT ORDER BY ts DESC, log_index DESC) = 1
    ORDER BY 1, 2";

fn span(field: &str, given: u32, default: u32, max: u32) -> Result<i64, Status> {
    if given > max {
        return Err(Status::invalid_argument(format!("{field} is 1 to {max}")));
    }
    Ok(if given == 0 { default } else { given }.into())
}

fn bucket_us(span_us: i64) -> i64 {
    let mut lengths = BUCKET_MINUTES.iter().map(|minutes| minutes * MINUTE_US);
    lengths.find(|length| span_us / length <= BUCKETS_MAX).unwrap_or(span_us)
}

/// `home` is empty for none. With a resident, the only body readings are theirs.
async fn readings(
    api: &Api,
    home: &str,
    resident: Option<String>,
    hours: i64,
) -> Result<Curves, Status> {
    paging::until_recorded(api).await?;
    let (until_us, bucket_us) = (now(api), bucket_us(hours * HOUR_US));
    let from_us = (until_us - hours * HOUR_US) / bucket_us * bucket_us;
    let whose = match resident {
        _ if home.is_empty() => "false".to_owned(),
        None => format!("dwelling_id = {}", schema::sql::literal(home)),
        Some(resident) => {
            let (warehouse, home) = (Arc::clone(api.replica.warehouse()), home.to_owned());
            let found =
                tokio::task::spawn_blocking(move || warehouse.readings_about(&resident, &home));
            found.await.map_err(|error| Status::internal(error.to_string()))??
        }
    };
    let sql = format!("{READINGS} AND {whose} GROUP BY 1, 2 ORDER BY 1, 2");
    // A device's clock may be a little ahead.
    let times = [from_us, bucket_us, until_us + MINUTE_US].map(Cell::Int);
    let answer = ask(api, &sql, times.into(), until_us).await?;
    let point = |row: &Vec<Value>| CurvePoint {
        at_us: number_at(row, 1),
        count: number_at(row, 3) as u64,
        min: real_at(row, 4),
        mean: real_at(row, 5),
        max: real_at(row, 6),
    };
    let readings = answer.rows.chunk_by(|one, other| one[0] == other[0]).map(|rows| Curve {
        kind: text_at(&rows[0], 0),
        unit: text_at(&rows[0], 2),
        points: rows.iter().map(point).collect(),
    });
    Ok(Curves {
        from_us,
        until_us,
        bucket_s: (bucket_us / 1_000_000) as u32,
        readings: readings.collect(),
        log_index: answer.log_index,
        ..Curves::default()
    })
}

async fn risks(api: &Api, resident: &str, days: i64) -> Result<Vec<RiskCurve>, Status> {
    let (now_us, span_us) = (now(api), days * DAY_US);
    let params =
        vec![Cell::text(resident), Cell::Int(now_us - span_us), Cell::Int(bucket_us(span_us))];
    let rows = ask(api, RISKS, params, now_us).await?.rows;
    let point = |row: &Vec<Value>| RiskPoint {
        at_us: number_at(row, 1),
        score: real_at(row, 2).unwrap_or(f64::NAN),
        band: text_at(row, 3),
        version: text_at(row, 4),
        coverage: real_at(row, 5),
    };
    let curve = |rows: &[Vec<Value>]| RiskCurve {
        model: text_at(&rows[0], 0),
        points: rows.iter().map(point).collect(),
    };
    Ok(rows.chunk_by(|one, other| one[0] == other[0]).map(curve).collect())
}

pub(super) async fn of_resident(api: &Api, request: &GetCurvesRequest) -> Result<Curves, Status> {
    let hours = span("hours", request.hours, 24, 744)?;
    let days = span("risk_days", request.risk_days, 90, 366)?;
    let resident = request.resident_key.as_str();
    let (region, is_known, is_restricted, home) = {
        let state = api.replica.machine().read();
        // The readings of a former home are about those who live there now.
        let home = state.homes().dwelling_of_resident(resident);
        (
            region_of(&state, resident).map(str::to_owned),
            state.rows().has("resident", resident.as_bytes()),
            state.is_restricted(resident),
            home.filter(|_| state.lives_here(resident)).unwrap_or_default().to_owned(),
        )
    };
    open(api, resident, region.as_deref(), is_known).await?;
    if is_restricted {
        return Err(Status::failed_precondition("this person's data may only be stored"));
    }
    let curves = readings(api, &home, Some(resident.to_owned()), hours).await?;
    Ok(Curves { risks: risks(api, resident, days).await?, ..curves })
}

pub async fn of_case(api: &Api, request: &GetCaseCurvesRequest) -> Result<Curves, Status> {
    let (caller, hours) = (current(), span("hours", request.hours, 12, 72)?);
    let (home, resident, case_closed_us, people) = {
        let (state, id) = (api.replica.machine().read(), &request.alert_id);
        let alert = state.cases().alerts.get(id).filter(|it| caller.sees_region(&it.region));
        let alert = alert.ok_or_else(|| {
            let why = schema::text::shared::alert_not_in_area(
                format!("{id:.64}"),
                caller.area.to_string(),
            );
            proto::status(tonic::Code::NotFound, why)
        })?;
        let people = state.population().occupants(&alert.dwelling_id).into_iter();
        let resident = alert.is_of_one().then(|| alert.resident_key.clone());
        (alert.dwelling_id.clone(), resident, alert.closed_us, people.map(str::to_owned).collect())
    };
    api.audit.record_people(("cases", "curves"), people).await?;
    Ok(Curves { case_closed_us, ..readings(api, &home, resident, hours).await? })
}
