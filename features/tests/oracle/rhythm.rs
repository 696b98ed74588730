//! The aggregates of a rhythm, recomputed minute by minute.

use std::collections::BTreeSet;

use features::Aggregate;
use schema::calendar::MINUTE_US;

pub(super) fn recompute(inside: &[(i64, i64)], aggregate: Aggregate, as_of_us: i64) -> Option<f64> {
    let occupied = |minutes: i64| -> Vec<i64> {
        let all: BTreeSet<i64> = inside.iter().map(|it| it.0 / (minutes * MINUTE_US)).collect();
        all.into_iter().collect()
    };
    let (hours, now) = (occupied(60), as_of_us / MINUTE_US);
    let counts: Vec<usize> =
        (0..24).map(|of_day| hours.iter().filter(|hour| *hour % 24 == of_day).count()).collect();
    let (last, days) = (*hours.last()?, *counts.iter().max()?);
    let missed = |after_hour: i64, until: i64| {
        let weights = ((after_hour + 1) * 60..until).map(|at| counts[(at / 60 % 24) as usize]);
        (60 * weights.sum::<usize>()) as f64 / days as f64
    };
    match aggregate {
        Aggregate::MissedS => Some(missed(last, now)),
        Aggregate::MissedMaxS => (days >= 7).then(|| {
            let short = hours.windows(2).filter(|pair| pair[1] - pair[0] < 24);
            short.map(|pair| missed(pair[0], pair[1] * 60)).fold(0.0, f64::max)
        }),
        Aggregate::LastDayRatio => {
            let recent = hours.iter().filter(|hour| **hour > last - 24).count();
            Some((recent * days) as f64 / hours.len() as f64)
        }
        _ => {
            let slots = occupied(15);
            let pair = slots.windows(2).rfind(|pair| pair[1] - pair[0] <= 2)?;
            Some(((now - pair[1] * 15) * 60) as f64)
        }
    }
}
