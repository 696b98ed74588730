//! The view of `home_hazard` on made-up lives.

use features::{DeviceId, FeatureView, Store};
use schema::calendar::{DAY_US, HOUR_US};
use schema::{EntityKind, Kind};

const VIEW: &str = include_str!("../../models/python/hearth/train/views/home_hazard.toml");

/// What a stillness leads to, by the thresholds of the manifest.
#[derive(Debug, PartialEq)]
enum Step {
    Nothing,
    Ask,
    Ring,
}

/// Times are hours from the start of the last day.
struct Home {
    view: FeatureView,
    store: Store,
}

fn time_us(hour: f64) -> i64 {
    20_500 * DAY_US + (hour * HOUR_US as f64).round() as i64
}

impl Home {
    /// Three weeks of somebody who is up between two hours, until `end`.
    fn up(from: i32, to: i32, end: f64) -> Self {
        let view = FeatureView::parse(VIEW).unwrap();
        let mut home = Self { store: Store::serving(std::iter::once(&view)), view };
        for day in -21..=0 {
            home.see(Kind::Door, f64::from(24 * day + from));
            let hours = (6 * from..=6 * to).map(|step| f64::from(144 * day + step) / 6.0);
            for hour in hours.filter(|hour| *hour <= end) {
                home.see(Kind::Motion, hour);
            }
        }
        home
    }

    fn report(&mut self, device: &str, kind: Kind, hour: f64, value: f64) {
        self.store.advance(time_us(hour));
        let slot = self.store.slot(EntityKind::Dwelling, "home").unwrap();
        self.store.record_from(
            DeviceId::of(device),
            (EntityKind::Dwelling, slot),
            kind,
            time_us(hour),
            value,
        );
    }

    fn see(&mut self, kind: Kind, hour: f64) {
        self.report("hall", kind, hour, 1.0);
    }

    fn read(&self, feature: &str, hour: f64) -> f32 {
        let at = self.view.features().iter().position(|it| it.name == feature).unwrap();
        self.store.read(&self.view, "home", time_us(hour), &()).values[at]
    }

    fn step(&self, hour: impl Into<f64>) -> Step {
        match self.read("stillness", hour.into()) {
            ..0.4 => Step::Nothing,
            0.4..2.9 => Step::Ask,
            _ => Step::Ring,
        }
    }
}

#[test]
fn a_usual_sleep_is_nothing_and_not_getting_up_asks_before_it_rings() {
    for (from, to) in [(5, 19), (8, 17), (11, 26), (20, 32)] {
        let home = Home::up(from, to, f64::from(to));
        assert!((to..=from + 24).all(|hour| home.step(hour) == Step::Nothing), "{from} to {to}");
        assert_eq!(home.step(f64::from(from) + 25.5), Step::Ask, "{from} to {to}");
        assert_eq!(home.step(from + 27), Step::Ring, "{from} to {to}");
    }
}

#[test]
fn stillness_does_not_expire() {
    let home = Home::up(7, 22, 10.0);
    assert!((16..2_000).step_by(7).all(|hour| home.step(hour) == Step::Ring));
}

#[test]
fn a_departure_postpones_both_steps() {
    let mut home = Home::up(7, 22, 10.0);
    home.see(Kind::Door, 10.01);
    assert_eq!([13.5, 19.0, 22.0].map(|it| home.step(it)), [Step::Nothing, Step::Ask, Step::Ring]);
}

#[test]
fn steps_and_breathing_postpone_for_a_time_and_air_pressure_does_not() {
    for (kind, value, hour, step) in [
        (Kind::Steps, 100.0, 28, Step::Nothing),
        (Kind::Steps, 100.0, 34, Step::Ring),
        (Kind::Respiration, 15.0, 22, Step::Nothing),
        (Kind::Respiration, 15.0, 28, Step::Ring),
        (Kind::Pressure, 101_300.0, 16, Step::Ring),
    ] {
        let mut home = Home::up(7, 22, 10.0);
        for at in 11..=hour {
            home.report("other", kind, f64::from(at), value);
        }
        assert_eq!(home.step(hour), step, "{kind:?} until {hour}");
    }
}

#[test]
fn a_collapse_just_after_coming_home_is_a_case() {
    for (back, seconds, within) in [(12.0, 20.0, 12.0), (15.0, 150.0, 12.0), (230.0, 60.0, 21.0)] {
        let mut home = Home::up(7, 22, 10.0);
        home.see(Kind::Door, 10.01);
        home.see(Kind::Door, back);
        home.see(Kind::Motion, back + seconds / 3600.0);
        assert_eq!(home.step(back + within), Step::Ring, "{back}");
    }
}

#[test]
fn a_second_sensor_hides_nothing() {
    let mut home = Home::up(7, 22, 22.0);
    home.report("one", Kind::Bed, 22.1, 1.0);
    home.report("other", Kind::Bed, 22.2, 0.0);
    let mut hour = 23.0;
    for (feature, kind, bad, good) in [
        ("gas", Kind::Gas, 30.0, 0.0),
        ("smoke", Kind::Smoke, 1.0, 0.0),
        ("heat", Kind::Temperature, 50.0, 20.0),
        ("cold", Kind::Temperature, 3.0, 20.0),
        ("breathing", Kind::Respiration, 0.0, 15.0),
        ("breathing", Kind::Respiration, 35.0, 15.0),
        ("pulse", Kind::HeartRate, 30.0, 70.0),
    ] {
        home.report("one", kind, hour, bad);
        home.report("other", kind, hour + 0.01, good);
        assert!(home.read(feature, hour + 0.01) >= 1.0, "{feature}");
        home.report("one", kind, hour + 0.02, good);
        assert!(home.read(feature, hour + 0.02) <= 0.0, "{feature}");
        hour += 0.1;
    }
}
