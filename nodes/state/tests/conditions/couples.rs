//! Two people in one home: each body reading is one person's.

use super::street::{DAY_US, HOUR_US, MINUTE_US, SECOND_US, Street};
use rules::Rules;
use schema::table::{Cell, encode_row};
use schema::{Condition, DeclaredKind, EntityKind, Kind, civil, fixed, marks};
use state::{Command, Level};

/// Home w0 of `r0` and `wife`, and w1 of `r1` alone.
fn street_at(level: Level) -> Street {
    let mut street = Street::at_level(level, &Rules { devices: Vec::new(), ..Rules::default() }, 2);
    street.row("resident", &[("resident_key", "wife"), ("household_id", "h0")]);
    street
}

fn couple() -> Street {
    let mut street = street_at(Level::NEWEST);
    for (prefix, wearer) in [("his", "r0"), ("her", "wife")] {
        give(&mut street, (&format!("{prefix}-mat"), "resp"), civil::WEARER, wearer);
        give(&mut street, (&format!("{prefix}-band"), "wear"), civil::WEARER, wearer);
    }
    street
}

fn give(street: &mut Street, (id, class): (&str, &str), column: &str, value: &str) {
    street.row(
        "device",
        &[("device_id", id), ("kind", class), ("dwelling_id", "w0"), (column, value)],
    );
}

fn send(street: &mut Street, readings: &[(&str, &str, f64)]) {
    for (device, kind, value) in readings {
        street.wait(SECOND_US);
        street.now(device, kind, *value);
    }
}

fn named(street: &Street, kind: &str) -> Vec<String> {
    street.alerts(kind).into_iter().map(|case| case.resident_key).collect()
}

fn last(street: &Street, resident: &str, kind: Kind) -> Option<f64> {
    let all =
        street.state.features().summary(EntityKind::Resident, resident, Some(kind), None, 0)?;
    all.last.map(|reading| fixed::from_micros(reading.value))
}

#[test]
fn a_body_reading_is_the_wearers_and_a_place_reading_everybodys() {
    let mut street = couple();
    street.device("hall", "motion", "w0");
    street.device("single", "wear", "w1");
    send(
        &mut street,
        &[
            ("her-band", "gait_speed", 1.25),
            ("hall", "gait_speed", 0.25),
            ("hall", "motion", 1.0),
            ("single", "gait_speed", 0.5),
        ],
    );
    let of_all = |street: &Street, kind| ["r0", "wife", "r1"].map(|it| last(street, it, kind));
    assert_eq!(of_all(&street, Kind::GaitSpeed), [None, Some(1.25), Some(0.5)]);
    assert_eq!(of_all(&street, Kind::Motion), [Some(1.0), Some(1.0), None]);

    // He is widowed, and the single one is now said to live with children who are on no roster.
    street.row("death_case", &[("case_id", "d"), ("resident_key", "wife")]);
    street.row(
        "resident",
        &[("resident_key", "r1"), ("household_id", "h1"), ("living", "with_children")],
    );
    send(&mut street, &[("hall", "gait_speed", 0.75), ("single", "gait_speed", 2.0)]);
    assert_eq!(of_all(&street, Kind::GaitSpeed), [Some(0.75), Some(1.25), Some(0.5)]);
}

#[test]
fn a_watch_is_somebodys_only_within_its_dates() {
    let mut street = couple();
    let (table, today) = (civil::table("device").unwrap(), (street.now_us / DAY_US) as i32);
    let mut row = street.state.rows().get("device", b"her-band").unwrap();
    for column in ["worn_from", "worn_to"] {
        row[table.position(column).unwrap()] = Cell::Date(today);
    }
    street.apply(&Command::UpsertRows {
        table: "device".into(),
        rows: vec![encode_row(&row).unwrap()],
    });
    street.at("her-band", "heart_rate", 60.0, street.now_us - DAY_US);
    assert_eq!(last(&street, "wife", Kind::HeartRate), None);
    street.now("her-band", "heart_rate", 70.0);
    street.pause(DAY_US);
    street.now("her-band", "heart_rate", 80.0);
    assert_eq!(last(&street, "wife", Kind::HeartRate), Some(70.0));
}

#[test]
fn each_wearer_has_their_own_case_and_an_unknown_one_is_filed_under_nobody() {
    let mut street = couple();
    street.device("radar", "motion", "w0");
    send(&mut street, &[("her-band", "fall", 1.0), ("her-band", "fall", 1.0)]);
    street.restart();
    send(
        &mut street,
        &[("his-band", "fall", 1.0), ("her-mat", "fall", 1.0), ("radar", "fall", 1.0)],
    );
    assert_eq!(named(&street, "fall"), ["wife", "r0", ""]);
    assert!(street.alerts("fall").iter().all(|case| case.dwelling_id == "w0"));

    send(&mut street, &[("his-band", "fall", 0.0), ("her-mat", "fall", 0.0)]);
    let firing: Vec<_> =
        street.alerts("fall").iter().map(|it| it.condition == Condition::Firing).collect();
    assert_eq!(firing, [true, false, true]);
}

#[test]
fn each_mat_has_its_own_bed_whether_or_not_its_sleeper_is_known() {
    let mut unnamed = street_at(Level::NEWEST);
    unnamed.device("his-mat", "resp", "w0");
    unnamed.device("her-mat", "resp", "w0");
    for (street, name) in [(&mut couple(), "wife"), (&mut unnamed, "")] {
        send(
            street,
            &[("her-mat", "bed", 0.0), ("his-mat", "bed", 1.0), ("her-mat", "respiration", 0.0)],
        );
        assert_eq!((street.count(), last(street, "wife", Kind::Respiration)), (0, None));
        send(street, &[("her-mat", "bed", 1.0), ("his-mat", "bed", 0.0)]);
        street.restart();
        send(street, &[("her-mat", "respiration", 0.0)]);
        assert_eq!(named(street, "no_breath"), [name]);
        send(
            street,
            &[("his-mat", "bed", 1.0), ("his-mat", "respiration", 15.0), ("his-mat", "bed", 0.0)],
        );
        assert_eq!(street.condition("no_breath"), Some(Condition::Firing));
    }
}

#[test]
fn a_separate_sensor_goes_by_the_bed_of_its_sleeper_or_its_room() {
    for (column, his, hers) in [(civil::WEARER, "r0", "wife"), ("room", "north", "south")] {
        let mut street = street_at(Level::NEWEST);
        for (device, value) in [("his-bed", his), ("her-bed", hers), ("her-radar", hers)] {
            give(&mut street, (device, "resp"), column, value);
        }
        send(
            &mut street,
            &[("her-bed", "bed", 0.0), ("his-bed", "bed", 1.0), ("her-radar", "respiration", 0.0)],
        );
        assert_eq!(street.count(), 0, "{column}");
        send(
            &mut street,
            &[("her-bed", "bed", 1.0), ("his-bed", "bed", 0.0), ("her-radar", "respiration", 0.0)],
        );
        assert_eq!(street.alerts("no_breath").len(), 1, "{column}");
    }
}

#[test]
fn her_return_to_bed_does_not_hide_that_he_stays_out() {
    let mut street = couple();
    street.pause(13 * HOUR_US);
    for value in [1.0, 0.0] {
        send(&mut street, &[("his-mat", "bed", value), ("her-mat", "bed", value)]);
    }
    send(&mut street, &[("her-mat", "bed", 1.0)]);
    street.wait(31 * MINUTE_US);
    assert_eq!(street.signs(), ["out_of_bed@his-mat"]);
}

#[test]
fn zero_from_a_band_is_no_signal_and_from_an_occupied_mat_an_alarm() {
    let mut street = couple();
    send(
        &mut street,
        &[("her-mat", "bed", 1.0), ("his-mat", "bed", 1.0), ("her-band", "heart_rate", 72.0)],
    );
    for _ in 0..9 {
        street.wait(5 * MINUTE_US);
        send(
            &mut street,
            &[
                ("her-band", "heart_rate", 0.0),
                ("her-band", "respiration", 0.0),
                ("his-mat", "heart_rate", 0.0),
            ],
        );
    }
    assert_eq!(last(&street, "wife", Kind::HeartRate), Some(72.0));
    assert_eq!((street.count(), named(&street, "heart_low")), (1, vec!["r0".to_owned()]));
}

#[test]
fn a_total_that_drops_for_a_moment_is_not_counted_again() {
    for (apart_us, totals, want) in [
        (5 * SECOND_US, [412_150, 0, 412_150, 412_160], 10.0),
        (3 * HOUR_US, [412_150, 0, 0, 412_200], 50.0),
        (HOUR_US, [3_000, 3, 3_050, 3_100], 100.0),
        (MINUTE_US, [0, 412_150, 412_150, 412_200], 50.0),
        // Real resets.
        (HOUR_US, [3_000, 0, 400, 3_100], 3_100.0),
        (12 * HOUR_US, [3_000, 0, 3_500, 3_600], 3_600.0),
    ] {
        let (mut street, mut sum) = (couple(), 0);
        for total in totals {
            street.pause(apart_us);
            let mut event = street.event("her-band", "steps", f64::from(total), street.now_us);
            event.attributes.insert(marks::CUMULATIVE.into(), "1".into());
            street.apply(&Command::IngestEvents { events: vec![event] });
            street.restart();
            let steps = street.state.features().summary(
                EntityKind::Resident,
                "wife",
                Some(Kind::Steps),
                None,
                0,
            );
            sum += steps
                .and_then(|it| it.last)
                .filter(|it| it.at_us == street.now_us)
                .map_or(0, |it| it.value);
        }
        assert_eq!(Some(sum), fixed::to_micros(want), "{totals:?}");
    }
}

#[test]
fn a_declared_kind_can_become_one_about_a_body() {
    let mut street = couple();
    let (name, unit, actor) = ("spo2".into(), "%".into(), "li".into());
    let kind = Box::new(DeclaredKind { name, unit, min: 50.0, max: 100.0, actor });
    street.apply(&Command::DeclareKind { kind: kind.clone(), is_body: false, fields: None });
    let text = "name = 'o'\nentity = 'resident'\nversion = 1\nfeature = [{ name = 'o', kind = 'spo2', aggregate = 'last' }]";
    street.apply(&Command::PushView { text: text.into(), author: "li".into() });
    send(&mut street, &[("her-band", "spo2", 97.0)]);
    street.apply(&Command::DeclareKind { kind, is_body: true, fields: None });
    street.restart();
    send(&mut street, &[("her-band", "spo2", 88.0)]);
    assert_eq!(
        ["r0", "wife"].map(|it| last(&street, it, Kind::Declared(0))),
        [Some(97.0), Some(88.0)]
    );
}

#[test]
fn an_alarm_and_a_bed_outlast_the_upgrade() {
    let mut street = street_at(Level::CITY);
    street.device("mat", "resp", "w0");
    send(&mut street, &[("mat", "bed", 1.0), ("mat", "respiration", 0.0)]);
    assert_eq!(
        last(&street, "wife", Kind::Bed),
        Some(1.0),
        "a home is one body until all nodes agree"
    );
    street.apply(&Command::AgreeOn(Level::ATTRIBUTION));
    give(&mut street, ("mat", "resp"), civil::WEARER, "wife");
    send(&mut street, &[("mat", "respiration", 14.0)]);
    assert_eq!(street.condition("no_breath"), Some(Condition::Cleared));
    send(&mut street, &[("mat", "respiration", 0.0)]);
    assert_eq!((street.count(), street.condition("no_breath")), (1, Some(Condition::Firing)));
}
