//! Forecasts of constructed series, and of a real one.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::real_data::oracle;

/// Weeks of a canteen, with a number of guests for each weekday.
fn weeks(count: usize, guests: [f64; 7]) -> Vec<f64> {
    guests.repeat(count)
}

#[test]
fn weekdays_come_again() {
    let guests = [60.0, 58.0, 61.0, 60.0, 55.0, 25.0, 14.0];
    let days = forecast(&weeks(30, guests), 9).unwrap();
    for (day, guests) in days.iter().zip(guests.iter().cycle()) {
        assert!((day.expected - guests).abs() < 0.5, "{day:?} instead of {guests}");
        assert!(day.low <= day.expected + 0.5 && day.expected <= day.high + 0.5, "{day:?}");
    }
}

#[test]
fn what_cannot_be_foreseen_is_refused() {
    let past = weeks(10, [1.0; 7]);
    let said = |past: &[f64], ahead| forecast(past, ahead).unwrap_err().to_string();
    assert_eq!(said(&past[..55], 1), "55 days are too few or too many to go by: pass 56 to 36600");
    assert_eq!(said(&past, 36), "36 days cannot be foreseen: ask for 1 to 35");
    assert_eq!(said(&past, 0), "0 days cannot be foreseen: ask for 1 to 35");
    for wrong in [f64::NAN, f64::INFINITY, -1.0] {
        let mut past = past.clone();
        past[9] = wrong;
        assert_eq!(said(&past, 1), "day 10 has no count: pass numbers from 0 up");
    }
    assert!(forecast(&weeks(8, [0.0; 7]), 28).unwrap()[27].expected.abs() < f64::EPSILON);
}

/// Calls to a city around a storm: hundreds a day at first, thousands in the storm, a few years later none. Each day
/// is foreseen from two weeks to one day before, and held against the same weekday of the last week then known.
#[test]
fn calls_around_a_storm_are_foreseen_better_than_by_the_week_before() {
    let Some(text) = oracle("sandy_311.csv") else { return };
    let calls: Vec<f64> = text
        .lines()
        .skip(1)
        .map(|line| line.rsplit(',').next().unwrap().trim().parse().unwrap())
        .collect();
    assert_eq!((calls.len(), calls[7]), (1_783, 8_054.0));
    let (mut off, mut week_off, mut within, mut all) = (0.0, 0.0, 0, 0);
    for known in 91..calls.len() - 14 {
        let days = forecast(&calls[..known], 14).unwrap();
        for (ahead, day) in days.iter().enumerate() {
            let came = calls[known + ahead];
            off += (came - day.expected).abs();
            week_off += (came - calls[known - WEEK + ahead % WEEK]).abs();
            within += usize::from((day.low..=day.high).contains(&came));
            all += 1;
        }
    }
    let (error, share) = (off / week_off, f64::from(within as u32) / f64::from(all as u32));
    println!("scaled error {error:.3}, {share:.3} of {all} within the interval");
    assert!(error < 0.9, "{error:.3}");
    assert!((0.75..=0.85).contains(&share), "{share:.3}");
}

const GUESTS: [f64; 7] = [60.0, 58.0, 61.0, 60.0, 55.0, 25.0, 14.0];

fn total(days: &[Day]) -> f64 {
    days.iter().map(|day| day.expected).sum()
}

fn poisson(random: &mut ChaCha8Rng, mean: f64) -> f64 {
    (0..400).filter(|_| random.random_bool(mean / 400.0)).count() as f64
}

#[test]
fn closures_late_reports_and_outliers_do_not_move_the_forecast() {
    for (days, count) in [
        (84..91, 0.0),
        (70..91, 0.0),
        (92..98, 0.0),
        (84..91, 2.0),
        (95..96, 6e3),
        (97..98, 1.0),
        (0..60, 0.0),
    ] {
        let mut past = weeks(14, GUESTS);
        past[days.clone()].fill(count);
        let week = total(&forecast(&past, 7).unwrap());
        assert!((week - 333.0).abs() < 3.0, "{week} after {count} on {days:?}");
    }
}

#[test]
fn lasting_changes_are_followed() {
    let after =
        |count, guests| forecast(&[weeks(20, GUESTS), weeks(count, guests)].concat(), 7).unwrap();
    let doubled = total(&after(3, GUESTS.map(|guests| 2.0 * guests)));
    assert!((doubled - 666.0).abs() < 40.0, "{doubled}");
    let opened = forecast(&[vec![0.0; 60], vec![30.0; 3]].concat(), 7).unwrap();
    assert!((total(&opened) - 210.0).abs() < 1.0, "{opened:?}");
    assert!(total(&after(6, [0.0; 7])) < 1e-9);
    assert!(after(8, [60.0, 58.0, 61.0, 60.0, 55.0, 0.0, 0.0])[5].expected < 4.0);
}

#[test]
fn small_and_intermittent_providers_get_unbiased_totals() {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    for (mean, group) in [(0.1, 1.0), (0.5, 1.0), (2.0, 1.0), (0.2, 30.0)] {
        let (mut expected, mut came) = (0.0, 0.0);
        for _ in 0..200 {
            let past: Vec<f64> = (0..180).map(|_| group * poisson(&mut random, mean)).collect();
            expected += total(&forecast(&past, 28).unwrap());
            came += 28.0 * mean * group;
        }
        assert!(
            (expected / came - 1.0).abs() < 0.06,
            "{mean} groups of {group}: {expected} for {came}"
        );
    }
}

#[test]
fn a_yearly_season_is_anticipated() {
    let mut random = ChaCha8Rng::seed_from_u64(2);
    let mean = |day: usize| {
        GUESTS[day % 7] * (1.0 + 0.4 * (day as f64 / 365.0 * std::f64::consts::TAU).sin())
    };
    let past: Vec<f64> = (0..730).map(|day| poisson(&mut random, mean(day))).collect();
    let share = total(&forecast(&past, 90).unwrap()[60..]) / (790..820).map(mean).sum::<f64>();
    assert!((share - 1.0).abs() < 0.08, "{share}");
}

#[test]
fn a_holiday_keeps_its_effect_when_it_moves() {
    let mut past: Vec<_> = weeks(56, GUESTS).into_iter().map(Some).collect();
    let mut kinds = vec![DayKind::Ordinary; 392 + 28];
    for day in 45..54 {
        past[day] = Some(GUESTS[day % 7] / 5.0);
        (kinds[day], kinds[day + 354]) = (DayKind::Holiday("spring"), DayKind::Holiday("spring"));
    }
    (past[55], kinds[55], kinds[398]) = (Some(58.0), DayKind::Working, DayKind::Working);
    (past[391], kinds[392]) = (None, DayKind::Closed);
    let days = forecast_with(&past, 28, Some(&kinds)).unwrap();
    for (day, guests) in [(392, 0.0), (398, 58.0), (399, 12.0), (404, 5.0), (413, 60.0)] {
        assert!((days[day - 392].expected - guests).abs() < 0.5, "{day}: {:?}", days[day - 392]);
    }
    let unseen = forecast_with(&past[70..], 28, Some(&kinds[70..])).unwrap()[7];
    assert!(unseen.low < 1e-9 && unseen.high > 59.0, "{unseen:?}");
    assert!(matches!(forecast_with(&past, 7, Some(&kinds)), Err(Error::Length { .. })));
    assert!(matches!(forecast_with(&[None; 60], 7, None), Err(Error::Unreported { .. })));
}
