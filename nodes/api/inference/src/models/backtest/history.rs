//! Compares the history that a backtest needs with what is kept.

use crate::Inference;
use handlers::backtest::WARM_UP_US;
use proto::hearth::BacktestGap;
use schema::sql::literal;
use tonic::Status;
use warehouse::RecordedInputs;

/// An event at most this long before a period shows that the history covers the period.
const EARLIER_US: i64 = 90 * schema::calendar::DAY_US;

async fn earliest(inference: &Inference, time: &str, rows: &str) -> Result<Option<i64>, Status> {
    let answer = handlers::query::ask(
        inference,
        &format!("SELECT epoch_us(min({time})) FROM {rows}"),
        Vec::new(),
        0,
    )
    .await?;
    Ok(answer.rows.first().and_then(|row| row.first()?.as_number()).map(|us| us as i64))
}

/// Shortens the period to what is recorded, so that rates are those of the days that were seen. Returns the inputs
/// that begin too late.
pub(super) async fn fit_period(
    inference: &Inference,
    inputs: &mut RecordedInputs,
    until_us: i64,
) -> Result<Vec<BacktestGap>, Status> {
    let mut sources = Vec::new();
    if inputs.has_packets {
        sources.push(("samples", "least(ts, recv_ts)", "sample_packet".to_owned(), inputs.from_us));
    }
    if inputs.start_us() < inputs.from_us {
        let start_us = inputs.start_us();
        let [before, since] =
            [start_us - EARLIER_US..start_us, start_us..until_us].map(|it| inputs.events_sql(&it));
        sources.push((
            "events",
            "ts",
            format!("((SELECT ts FROM {before} LIMIT 1) UNION ALL SELECT ts FROM {since})"),
            start_us,
        ));
    }
    for model in &inputs.models {
        sources.push((
            "scores",
            "ts",
            format!("score WHERE model = {}", literal(model)),
            inputs.from_us,
        ));
    }
    // The registers limit the period only where no other input does.
    let held = "least(recv_ts, make_timestamp(coalesce(cells ->> '$.earlier.as_of', cells ->> 'as_of')::BIGINT))";
    sources.push(("registers", held, "register_history".to_owned(), inputs.from_us));
    let (mut gaps, mut has_input) = (Vec::new(), false);
    for (input, time, rows, needed_from_us) in sources {
        if input == "registers" && has_input {
            break;
        }
        let kept_from_us = match earliest(inference, time, &rows).await?.filter(|us| *us < until_us)
        {
            Some(us) => us,
            // A district may lack these sensors, and the view then gives its defaults.
            None if input == "events" => {
                gaps.push(BacktestGap {
                    input: input.to_owned(),
                    needed_from_us,
                    kept_from_us: until_us,
                });
                continue;
            }
            None => {
                return Err(Status::failed_precondition(format!(
                    "the version reads {input}, and none are kept of this period"
                )));
            }
        };
        has_input = true;
        // Beside samples, events such as air pressure are optional.
        if !(input == "events" && inputs.has_packets) {
            inputs.from_us = inputs.from_us.max(kept_from_us);
        }
        if kept_from_us > needed_from_us {
            gaps.push(BacktestGap { input: input.to_owned(), needed_from_us, kept_from_us });
        }
    }
    inputs.registers_from_us = inputs.from_us;
    // Events that were loaded long after they happened meet the registers of the time of their loading.
    let events = format!(
        "(SELECT recv_ts FROM sensor_event WHERE ts >= make_timestamp({}) ORDER BY ts LIMIT 1000)",
        inputs.from_us
    );
    if !inputs.kinds.is_empty()
        && let Some(loaded_us) = earliest(inference, "recv_ts", &events).await?
    {
        inputs.registers_from_us = inputs.from_us.max(loaded_us);
    }
    inputs.warm_up(WARM_UP_US);
    Ok(gaps)
}
