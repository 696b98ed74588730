//! Daily demand forecasts with an 80 % interval.
//!
//! A day's mean is level times weekday times yearly season, estimated on the counts themselves so that days add up
//! without bias. Several exponential smoothers are averaged, weighted by their past errors at a similar horizon. The
//! same errors give the interval.

mod cleaning;
mod holidays;
mod smoothing;
#[cfg(test)]
mod tests;

use crate::Error;
use holidays::Effects;
use smoothing::Smoother;

/// Eight weeks: less says little about weekdays and errors.
pub const PAST_MIN: usize = 56;
pub const PAST_MAX: usize = 36_600;
pub const AHEAD_MAX: usize = 366;

const WEEK: usize = 7;
const YEAR: usize = 365;
/// Errors of forecasts made in the first days are not used.
const WARM_UP: usize = 14;
/// The number of newest errors from which the interval of a short horizon is taken.
const ERRORS: usize = 180;
/// One day in ten lies below the interval, one above.
const TAIL: f64 = 0.1;
/// Errors that come in long runs are few independent ones, and understate the next. Chosen on public daily series.
const WIDENING: f64 = 0.35;
/// A yearly season is used if it cuts the squared error to this share.
const SEASON_ERROR_MAX: f64 = 0.9;

/// A day to come. Four of five lie between `low` and `high`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Day {
    pub expected: f64,
    pub low: f64,
    pub high: f64,
}

/// What the calendar says about a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DayKind<'a> {
    Ordinary,
    Closed,
    /// A Saturday or Sunday that is worked in exchange for a holiday.
    Working,
    /// Holidays of one name share their effect, whatever their dates.
    Holiday(&'a str),
}

/// Forecasts `ahead` days from the counts of all days before, the oldest first.
pub fn forecast(past: &[f64], ahead: usize) -> Result<Vec<Day>, Error> {
    forecast_with(&past.iter().copied().map(Some).collect::<Vec<_>>(), ahead, None)
}

/// Like [`forecast`], with `None` for days that are not reported, and the kind of each past and future day.
pub fn forecast_with(
    past: &[Option<f64>],
    ahead: usize,
    calendar: Option<&[DayKind<'_>]>,
) -> Result<Vec<Day>, Error> {
    check(past, ahead)?;
    let days = past.len() + ahead;
    let kinds = calendar.map_or_else(|| vec![DayKind::Ordinary; days], <[_]>::to_vec);
    if kinds.len() != days {
        return Err(Error::Length { what: "calendar", got: kinds.len(), wanted: days });
    }
    let ordinary =
        past.iter().zip(&kinds).map(|(n, kind)| n.filter(|_| *kind == DayKind::Ordinary));
    let ordinary: Vec<_> = ordinary.collect();
    if ordinary.iter().flatten().count() < PAST_MIN / 2 {
        return Err(Error::Unreported { min: PAST_MIN / 2 });
    }
    let Some(open) = cleaning::without_closures(&ordinary) else {
        return Ok(vec![Day::default(); ahead]);
    };
    let clean = cleaning::without_outliers(&open);
    let smoothers = smoothing::fit(&clean, days);
    let origin = clean.iter().rposition(Option::is_some).unwrap_or(0);
    let mut blend = Blend::new(&smoothers, &clean, &open, 1);
    // Trailing zeros on a holiday may be a late report as well as a closure.
    let reported = past.iter().rposition(|count| *count > Some(0.0)).unwrap_or(0);
    let effects = Effects::learn(&past[..=reported], &kinds, |day| blend.week(day, day));
    let day = |day: usize| {
        let horizon = (day - origin).min(origin / 2);
        if horizon > blend.horizon * 4 / 3 {
            blend = Blend::new(&smoothers, &clean, &open, horizon * 4 / 3);
        }
        effects.apply(kinds[day], blend.week(origin, day), |mean| blend.interval(mean))
    };
    Ok((past.len()..days).map(day).collect())
}

fn check(past: &[Option<f64>], ahead: usize) -> Result<(), Error> {
    if !(PAST_MIN..=PAST_MAX).contains(&past.len()) {
        return Err(Error::Past { got: past.len(), min: PAST_MIN, max: PAST_MAX });
    }
    // Half of the days show how far off such a forecast is.
    let max = AHEAD_MAX.min(past.len() / 2);
    if !(1..=max).contains(&ahead) {
        return Err(Error::Ahead { got: ahead, max });
    }
    match past.iter().position(|count| count.is_some_and(|n| !(0.0..1e100).contains(&n))) {
        Some(day) => Err(Error::Count { day: day + 1 }),
        None => Ok(()),
    }
}

/// The weighted average of the smoothers for one horizon.
struct Blend<'a> {
    horizon: usize,
    parts: Vec<(&'a Smoother, f64)>,
    /// The 10 % and 90 % quantiles of its errors, in units of [`spread`].
    margins: [f64; 2],
}

impl<'a> Blend<'a> {
    /// Weights come from the clean counts. The interval must also hold the outliers, which `open` has.
    fn new(
        all: &'a [Smoother],
        clean: &[Option<f64>],
        open: &[Option<f64>],
        horizon: usize,
    ) -> Self {
        let first = clean.iter().position(Option::is_some).unwrap_or(0) + WARM_UP + horizon;
        let recent = |counts: &[Option<f64>]| -> Vec<(usize, f64)> {
            let days = (first..counts.len()).rev();
            days.filter_map(|day| Some((day, counts[day]?))).take(YEAR).collect()
        };
        let tests = recent(clean);
        // Errors are relative to the level of their time, or a busy spell long ago would decide.
        let week = |day| (day..day + WEEK).map(|each| all[1].predict(day, each)).sum::<f64>();
        let scales: Vec<f64> =
            tests.iter().map(|(day, _)| spread(WEEK as f64 + week(*day))).collect();
        let loss = |smoother: &Smoother| {
            let errors = tests.iter().zip(&scales);
            let errors =
                errors.map(|((day, n), scale)| (n - smoother.predict(day - horizon, *day)) / scale);
            errors.map(|error| error * error).sum::<f64>() + 1e-12
        };
        let mut parts: Vec<_> = all.iter().map(|smoother| (smoother, loss(smoother))).collect();
        let [plain, seasonal] = [false, true].map(|wanted| {
            let losses = parts.iter().filter(|part| part.0.is_seasonal() == wanted);
            losses.map(|part| part.1).fold(f64::INFINITY, f64::min)
        });
        parts.retain(|part| !part.0.is_seasonal() || seasonal < SEASON_ERROR_MAX * plain);
        for part in &mut parts {
            part.1 = (plain.min(seasonal) / part.1).powi(6);
        }
        let total: f64 = parts.iter().map(|part| part.1).sum();
        for part in &mut parts {
            part.1 /= total;
        }
        // Poisson's margins stand in where there are too few errors.
        let mut blend = Self { horizon, parts, margins: [-crate::Z_80, crate::Z_80] };
        let error = |(day, count): (usize, f64)| {
            let mean = blend.predict(day - horizon, day);
            (mean > 0.0).then(|| (count - mean) / spread(mean))
        };
        let mut errors: Vec<f64> =
            recent(open).into_iter().filter_map(error).take(ERRORS.max(4 * horizon)).collect();
        if errors.len() >= WARM_UP {
            let widening = 1.0 + WIDENING * persistence(&errors);
            blend.margins = [TAIL, 1.0 - TAIL].map(|share| widening * quantile(&mut errors, share));
        }
        blend
    }

    fn predict(&self, origin: usize, day: usize) -> f64 {
        self.parts.iter().map(|(smoother, weight)| weight * smoother.predict(origin, day)).sum()
    }

    /// The means of seven ordinary days from `day` on.
    fn week(&self, origin: usize, day: usize) -> [f64; WEEK] {
        std::array::from_fn(|later| self.predict(origin, day + later))
    }

    fn interval(&self, expected: f64) -> Day {
        let [low, high] = self.margins.map(|margin| expected + margin * spread(expected));
        Day { expected, low: low.max(0.0).min(expected), high: high.max(expected) }
    }
}

/// How errors grow with the mean: as a negative binomial's standard deviation.
fn spread(mean: f64) -> f64 {
    (mean + 0.01 * mean * mean).sqrt()
}

/// From 0 for independent errors to 1 for errors that stay on one side of their median.
fn persistence(errors: &[f64]) -> f64 {
    let median = quantile(&mut errors.to_vec(), 0.5);
    let same = errors.windows(2).filter(|pair| (pair[0] > median) == (pair[1] > median)).count();
    (2.0 * same as f64 / errors.len() as f64 - 1.0).max(0.0)
}

/// Zero where there are no values.
fn quantile(values: &mut [f64], share: f64) -> f64 {
    let Some(last) = values.len().checked_sub(1) else { return 0.0 };
    let rank = (share * (values.len() + 1) as f64).round() as usize;
    *values.select_nth_unstable_by(rank.saturating_sub(1).min(last), f64::total_cmp).1
}

fn ratio(part: f64, whole: f64) -> Option<f64> {
    (whole > 0.0).then(|| part / whole)
}
