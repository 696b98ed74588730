//! The built-in set over a simulated district: what it finds of the truth, and what it tells for nothing.

use rules::{Found, Rules, Trial};
use schema::table::Cell;
use simulate::{Detail, District, Feed, Plan};

const HOUR_US: i64 = 3_600_000_000;
/// A case that comes this long after its hazard still counts as found.
const GRACE_US: i64 = HOUR_US;
const DAYS: u32 = 14;

struct Hazard {
    kind: String,
    dwelling: String,
    cause: String,
    span_us: (i64, i64),
    is_real: bool,
}

impl Hazard {
    fn explains(&self, found: &Found) -> bool {
        let (start_us, end_us) = self.span_us;
        self.dwelling == found.place && (start_us..=end_us + GRACE_US).contains(&found.raised_us)
    }
}

fn truth(district: &District) -> Vec<Hazard> {
    let read = |row: Vec<Cell>| match &row[..] {
        [
            _,
            Cell::Text(dwelling),
            _,
            Cell::Text(kind),
            Cell::Time(start),
            Cell::Time(end),
            Cell::Text(cause),
            Cell::Bool(real),
        ] => Hazard {
            kind: kind.clone(),
            dwelling: dwelling.clone(),
            cause: cause.clone(),
            span_us: (*start, *end),
            is_real: *real,
        },
        other => panic!("not a row of hazard_true: {other:?}"),
    };
    district.truth("hazard_true").unwrap().into_iter().map(read).collect()
}

fn found(rules: &Rules, district: &District) -> Vec<Found> {
    let mut trial = Trial::new(rules, HOUR_US);
    for table in District::tables()
        .filter(|table| ["dwelling", "household", "resident", "device"].contains(&table.name))
    {
        for row in district.rows(table.name).unwrap() {
            trial.register(table, &row).unwrap();
        }
    }
    for arrival in Feed::new(district, 0..DAYS) {
        trial.see(&arrival.event, arrival.arrives_us);
    }
    trial.found().to_vec()
}

/// Of the hazards of a kind, or of one cause, how many happened and were found; and finds without one.
fn measure(
    truth: &[Hazard],
    (kind, cause): (&str, &str),
    found: &[Found],
    alerts: &[&str],
) -> (usize, usize, usize) {
    let of_kind = |each: &&Hazard| each.kind == kind && each.is_real;
    let finds: Vec<_> = found.iter().filter(|each| alerts.contains(&each.alert.as_str())).collect();
    let real: Vec<_> = truth.iter().filter(of_kind).collect();
    let wanted: Vec<_> =
        real.iter().filter(|each| cause.is_empty() || each.cause == cause).collect();
    let seen = wanted.iter().filter(|each| finds.iter().any(|find| each.explains(find)));
    let wrong = finds.iter().filter(|find| !real.iter().any(|each| each.explains(find)));
    (wanted.len(), seen.count(), wrong.count())
}

#[test]
fn carbon_monoxide_and_people_who_wander_are_found() {
    let plan = Plan {
        people: 3_000,
        days: DAYS,
        seed: 17,
        homes_monitored: 0.15,
        detail: Detail::Sparse,
        hazard_rate: 60.0,
        ..Plan::default()
    };
    let district = District::generate(&plan).unwrap();
    let truth = truth(&district);
    let mut fixed = Rules::default();
    fixed.outings[0].habit_times = None;
    fixed.wandering.iter_mut().for_each(|it| (it.habit_times, it.known_days) = (0.0, 0));
    let found = [fixed, Rules::default()].map(|rules| found(&rules, &district));
    let home_days = f64::from(district.counts().2) * f64::from(DAYS);
    // Fixed limits find nearly all, and a home's own nights spare prompts.
    for (kind, cause, alert, wrong_a_day) in [
        ("co", "", "carbon_monoxide", 0.01),
        ("wandering", "left_at_night", "gone_at_night", 0.03),
        ("wandering", "in_and_out", "wandering", 0.01),
    ] {
        let all = found.each_ref().map(|found| measure(&truth, (kind, cause), found, &[alert]));
        println!("{alert}: happened, found and false in {home_days} days of homes: {all:?}");
        let [(happened, seen, wrong), (_, seen_by_habit, wrong_by_habit)] = all;
        assert!(happened >= 3 && seen + 1 >= happened && seen_by_habit > 0, "{alert}");
        assert!(wrong_by_habit <= wrong && wrong as f64 <= wrong_a_day * home_days, "{alert}");
    }
}
