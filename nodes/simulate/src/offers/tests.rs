//! What is offered, as the rows show it: to the living, in opening hours, and by what is true.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use schema::civil;
use schema::table::Cell;

use super::organisation::{Kind, of_kind};
use super::provider::Provider;
use super::vitality::Course;
use crate::calendar::{first_of, weekday};
use crate::cells::{Row, month_of};
use crate::life::{Day, Life};
use crate::plan::DAY_US;
use crate::{District, Plan};

const PEOPLE: u32 = 20_000;

static DISTRICT: LazyLock<District> = LazyLock::new(|| {
    let plan = Plan { people: PEOPLE, homes_monitored: 0.0, ..Plan::default() };
    District::generate(&plan).unwrap()
});

fn share(count: usize, of: usize) -> f64 {
    100.0 * count as f64 / of as f64
}

fn text<'row>(table: &str, row: &'row Row, column: &str) -> &'row str {
    row[civil::table(table).unwrap().position(column).unwrap()].as_text().unwrap()
}

/// The day and the minute of the day of a row's moment; nothing where the cell is empty.
fn when(district: &District, table: &str, row: &Row, column: &str) -> Option<(Day, i64)> {
    let Cell::Time(us) = row[civil::table(table).unwrap().position(column).unwrap()] else {
        return None;
    };
    let after_us = us - district.plan.end_us();
    let day = district.plan.today() + after_us.div_euclid(DAY_US) as Day;
    Some((day, after_us.rem_euclid(DAY_US) / 60_000_000))
}

/// What happens to people, by their keys.
fn lives(district: &District) -> BTreeMap<String, Life> {
    let people = district.people.iter().zip(0..);
    people.map(|(person, index)| (person.key_text(), district.life(index))).collect()
}

/// The number that an organisation's id stands for.
fn organisation(id: &str) -> u32 {
    id[1..].parse::<u32>().unwrap() - 1
}

/// The rank correlation of pairs (Spearman), ties by their mean rank.
fn rank_correlation(pairs: &[(f64, f64)]) -> f64 {
    let ranks = |of: fn(&(f64, f64)) -> f64| -> Vec<f64> {
        let rank = |value: f64| {
            let below = pairs.iter().filter(|pair| of(pair) < value).count() as f64;
            let same = pairs.iter().filter(|pair| of(pair).total_cmp(&value).is_eq()).count();
            below + same as f64 / 2.0
        };
        pairs.iter().map(|pair| rank(of(pair)) - pairs.len() as f64 / 2.0).collect()
    };
    let (left, right) = (ranks(|pair| pair.0), ranks(|pair| pair.1));
    let dot = |one: &[f64], two: &[f64]| one.iter().zip(two).map(|(a, b)| a * b).sum::<f64>();
    dot(&left, &right) / (dot(&left, &left) * dot(&right, &right)).sqrt()
}

/// The meals of the truth that have a fault.
fn wrong_meals(district: &District, fault: &str) -> BTreeSet<String> {
    let rows = district.truth("meal_fault_true").unwrap();
    let wrong = rows.iter().filter(|row| row[1].as_text() == Some(fault));
    wrong.map(|row| row[0].as_text().unwrap().to_owned()).collect()
}

#[test]
fn meals_that_nobody_should_have_been_helped_with_are_in_the_truth() {
    let district = &*DISTRICT;
    let meals = district.rows("meal").unwrap();
    let residents = district.rows("resident").unwrap();
    let elsewhere: BTreeSet<_> = residents
        .iter()
        .filter(|row| !text("resident", row, "hukou_code12").starts_with("990101"))
        .map(|row| text("resident", row, "resident_key"))
        .collect();
    let [double, deceased, out_of_area] =
        ["double", "deceased", "out_of_area"].map(|fault| wrong_meals(district, fault));
    assert!(double.len() > 10 && deceased.len() > 10 && out_of_area.len() > 10);
    let mut lunches: BTreeMap<(&str, Day), Vec<(i64, &str)>> = BTreeMap::new();
    for row in &meals {
        let (id, key) = (text("meal", row, "meal_id"), text("meal", row, "resident_key"));
        let (day, minute) = when(district, "meal", row, "ts").unwrap();
        let is_helped = row[5].as_number() > Some(0.0);
        if deceased.contains(id) {
            continue;
        }
        assert_eq!(is_helped && elsewhere.contains(key), out_of_area.contains(id), "{row:?}");
        lunches.entry((key, day)).or_default().push((minute, id));
    }
    for mut lunch in lunches.into_values() {
        lunch.sort_unstable();
        let again = lunch.iter().skip(1).all(|(_, id)| double.contains(*id));
        assert!(again && !double.contains(lunch[0].1), "{lunch:?}");
    }
    let offline = district.truth("terminal_true").unwrap();
    assert!(!offline.is_empty());
    let faults = district.truth("meal_fault_true").unwrap();
    assert!(faults.iter().any(|row| row[2] == Cell::Bool(true)));
}

#[test]
fn nothing_but_the_funeral_happens_to_the_dead_and_nothing_at_home_to_those_in_hospital() {
    let district = &*DISTRICT;
    let lives = lives(district);
    let mut ended = BTreeSet::new();
    let lent = wrong_meals(district, "deceased");
    for (table, column) in [("service_record", "ts"), ("meal", "ts"), ("visit", "done_ts")] {
        for row in district.rows(table).unwrap() {
            let key = text(table, &row, "resident_key");
            let Some((day, _)) = when(district, table, &row, column) else { continue };
            let life = &lives[key];
            if lent.contains(row[0].as_text().unwrap()) {
                assert!(!life.lives_on(day), "{row:?}");
                continue;
            }
            assert!(life.lives_on(day) && day < district.plan.today(), "{row:?}");
            let away = table == "visit" && text(table, &row, "finding") == "not_at_home";
            assert!(life.is_at_home(day) || away, "{row:?}");
            if life.died.is_some() {
                ended.insert(table);
            }
        }
    }
    // Those who died had been served before.
    assert!(!ended.is_empty());
    for row in district.rows("visit").unwrap() {
        let Cell::Date(due) = row[3] else { panic!("{row:?}") };
        assert!(lives[text("visit", &row, "resident_key")].lives_on(due));
    }
}

#[test]
fn a_service_lies_in_the_opening_hours_of_an_institution_that_offers_it() {
    let district = &*DISTRICT;
    let institutions = of_kind(district, Kind::Institution);
    let providers: BTreeMap<_, _> =
        institutions.map(|index| (index, Provider::new(&district.plan, index))).collect();
    let mut visits: BTreeMap<String, BTreeSet<u32>> = BTreeMap::new();
    for row in district.rows("service_record").unwrap() {
        let index = organisation(text("service_record", &row, "org_id"));
        let provider = &providers[&index];
        let (day, start) = when(district, "service_record", &row, "ts").unwrap();
        let (opens, closes) = provider.hours(day).unwrap();
        let minutes = row[5].as_number().unwrap() as i64;
        assert!(start >= opens && start + minutes <= closes, "{row:?}: {opens} to {closes}");
        assert!(opens >= 7 * 60 && closes <= 20 * 60);
        let offered = provider.services.iter().map(|at| super::service::SERVICES[*at].0);
        assert!(offered.into_iter().any(|kind| kind == text("service_record", &row, "kind")));
        let key = text("service_record", &row, "resident_key").to_owned();
        visits.entry(key).or_default().insert(index);
    }
    assert!(visits.values().all(|used| used.len() <= 2));
}

#[test]
fn stars_follow_quality() {
    let district = &*DISTRICT;
    let mut marks: BTreeMap<u32, Vec<f64>> = BTreeMap::new();
    let rows = district.rows("service_record").unwrap();
    for row in &rows {
        if let Some(stars) = row[8].as_number() {
            marks
                .entry(organisation(text("service_record", row, "org_id")))
                .or_default()
                .push(stars);
        }
    }
    let given: usize = marks.values().map(Vec::len).sum();
    assert!((50.0..70.0).contains(&share(given, rows.len())), "{}", share(given, rows.len()));
    let truth = district.truth("provider_true").unwrap();
    let quality = truth.iter().map(|row| (organisation(row[0].as_text().unwrap()), &row[1]));
    let pairs: Vec<_> = quality
        .filter_map(|(index, quality)| {
            let marks = marks.get(&index)?;
            let mean = marks.iter().sum::<f64>() / marks.len() as f64;
            Some((quality.as_number()?, mean))
        })
        .collect();
    assert!(pairs.len() >= 18, "{}", pairs.len());
    let correlation = rank_correlation(&pairs);
    assert!((0.7..0.995).contains(&correlation), "{correlation}");
}

#[test]
fn vitality_shows_in_everything_that_an_organisation_does() {
    // Checks are seldom missed, so that it takes more organisations to see by whom.
    let district = District::generate(&Plan { people: 2 * PEOPLE, ..DISTRICT.plan }).unwrap();
    let truth = district.truth("org_true").unwrap();
    let rows = district.rows("org_month").unwrap();
    assert_eq!(truth.len(), rows.len());
    // A row of each for the same month; the sleeping and the closed ones do nothing at any vitality.
    let awake: Vec<_> = truth
        .iter()
        .zip(&rows)
        .filter(|(truth, _)| truth[3] == Cell::Null && truth[4] == Cell::Null)
        .inspect(|(truth, row)| assert_eq!(truth[..2], row[..2]))
        .map(|(truth, row)| (truth[2].as_number().unwrap(), row))
        .collect();
    let year: Vec<_> =
        awake.iter().filter(|each| text("org_month", each.1, "ym") >= "2025-07").collect();
    for (column, at) in [("events", 2), ("people", 3), ("reports", 4), ("funds", 6), ("hours", 7)] {
        let pairs: Vec<_> =
            year.iter().map(|each| (each.0, each.1[at].as_number().unwrap())).collect();
        let correlation = rank_correlation(&pairs);
        assert!((0.25..0.75).contains(&correlation), "{column}: {correlation}");
    }
    let mean = |check: &str| {
        let of = awake.iter().filter(|each| each.1[5].as_text() == Some(check));
        let all: Vec<_> = of.map(|each| each.0).collect();
        all.iter().sum::<f64>() / all.len() as f64
    };
    assert!(mean("missed") < mean("passed") - 0.2, "{} {}", mean("missed"), mean("passed"));
}

#[test]
fn some_organisations_are_new_and_the_weak_fall_asleep_or_close() {
    let plan = Plan::default();
    let all: Vec<_> = (0..10_000).map(|index| Course::new(&plan, index)).collect();
    let (new, old): (Vec<_>, Vec<_>) =
        all.iter().partition(|each| each.founded >= first_of(month_of(plan.today()) - 24));
    assert!((11.0..13.0).contains(&share(new.len(), all.len())), "{}", new.len());
    // Published: 8 to 10 of 100 do nothing.
    let open: Vec<_> = all.iter().filter(|each| each.closed.is_none()).collect();
    let asleep = open.iter().filter(|each| each.asleep_since.is_some()).count();
    assert!((8.0..10.0).contains(&share(asleep, open.len())), "{asleep} of {}", open.len());
    let closed = |of: &[&Course]| {
        share(of.iter().filter(|course| course.closed.is_some()).count(), of.len())
    };
    assert!(closed(&new) > 1.3 * closed(&old), "{} {}", closed(&new), closed(&old));
    let (weak, strong): (Vec<_>, Vec<_>) =
        new.iter().copied().partition(|each| each.months[0].vitality < 0.0);
    assert!(closed(&weak) > 2.0 * closed(&strong), "{} {}", closed(&weak), closed(&strong));
}

#[test]
fn nothing_follows_a_closing_and_hardly_anything_falling_asleep() {
    let month = crate::cells::year_month;
    let mut silent = 0;
    for row in DISTRICT.rows("org_month").unwrap() {
        let index = organisation(text("org_month", &row, "org_id"));
        let course = Course::new(&DISTRICT.plan, index);
        let ym = text("org_month", &row, "ym");
        assert!(ym >= month(course.founded).as_str());
        assert!(course.closed.is_none_or(|day| ym <= month(day).as_str()), "{row:?}");
        if course.asleep_since.is_some_and(|day| ym > month(day).as_str()) {
            let done = [2, 3, 6, 7].map(|at| row[at].as_number().unwrap());
            assert!(done.iter().all(|each| *each <= 0.0) && row[5].as_text() != Some("passed"));
            silent += 1;
        }
    }
    assert!(silent > 50, "{silent}");
    let rows = DISTRICT.rows("organisation").unwrap();
    for (index, row) in of_kind(&DISTRICT, Kind::Social).zip(&rows) {
        let is_closed = text("organisation", row, "status") == "closed";
        assert_eq!(is_closed, Course::new(&DISTRICT.plan, index).closed.is_some());
    }
}

#[test]
fn meals_have_the_pattern_of_the_week_and_stay_few() {
    let district = &*DISTRICT;
    let rows = district.rows("meal").unwrap();
    let a_person = rows.len() as f64 / f64::from(PEOPLE);
    assert!((0.55..0.8).contains(&a_person), "{a_person}");
    let eaters: BTreeSet<_> = rows.iter().map(|row| text("meal", row, "resident_key")).collect();
    let eaters = share(eaters.len(), PEOPLE as usize);
    // Published: 13 of 100 eat at canteens; some of them less than once in 90 days.
    assert!((9.0..12.0).contains(&eaters), "{eaters}");
    let mut days = [0; 7];
    for row in &rows {
        let (day, minute) = when(district, "meal", row, "ts").unwrap();
        assert!((630..750).contains(&minute));
        days[weekday(day)] += 1;
    }
    assert!(days[..5].iter().all(|each| *each > days[5] * 3 / 2) && days[5] > days[6], "{days:?}");
}

#[test]
fn a_death_makes_one_case_of_five_steps_in_their_order() {
    let district = &*DISTRICT;
    let lives = lives(district);
    let dead = lives.values().filter(|life| life.died.is_some()).count();
    let cases = district.rows("death_case").unwrap();
    assert_eq!(cases.len(), dead);
    let mut steps: BTreeMap<String, Vec<(Day, i64)>> = BTreeMap::new();
    for row in district.rows("case_event").unwrap() {
        let at = when(district, "case_event", &row, "ts").unwrap();
        let steps = steps.entry(text("case_event", &row, "case_id").to_owned()).or_default();
        steps.push(at);
        assert_eq!(row[1].as_number().unwrap() as usize, steps.len());
    }
    for row in &cases {
        let taken = steps.remove(text("death_case", row, "case_id")).unwrap_or_default();
        assert_eq!(row[6].as_number().unwrap() as usize, taken.len());
        let died = lives[text("death_case", row, "resident_key")].died.unwrap();
        assert!(taken.iter().all(|step| step.0 >= died && step.0 < district.plan.today()));
        assert!(taken.is_sorted_by_key(|step| step.0), "{taken:?}");
        assert!(row[7] == Cell::Null || taken.len() == 5);
        assert!(taken.len() == 5 || died > district.plan.today() - 150, "{row:?}");
    }
    assert!(steps.is_empty());
}

#[test]
fn visits_follow_the_tiers_and_are_late_where_a_worker_has_more_grids() {
    let district = &*DISTRICT;
    let mut grids: BTreeMap<String, BTreeSet<u32>> = BTreeMap::new();
    let people: BTreeMap<_, _> =
        district.people.iter().map(|person| (person.key_text(), person.household)).collect();
    let rows = district.rows("visit").unwrap();
    let a_person = rows.len() as f64 / f64::from(PEOPLE);
    assert!((0.4..0.6).contains(&a_person), "{a_person}");
    for row in &rows {
        let grid = district.ground.grid_of(people[text("visit", row, "resident_key")]);
        grids.entry(text("visit", row, "worker").to_owned()).or_default().insert(grid);
    }
    // Late or never made, and all, of workers with one grid and with more.
    let mut late = [(0, 0); 2];
    for row in &rows {
        let (Cell::Date(due), Cell::Date(next)) = (&row[3], &row[7]) else { panic!("{row:?}") };
        let most = match text("visit", row, "tier") {
            "weekly" => 7,
            "monthly" => 31,
            "quarterly" => 92,
            other => panic!("{other}"),
        };
        assert!((1..=most).contains(&(next - due)), "{row:?}");
        if *due < district.plan.today() - 7 {
            let done = when(district, "visit", row, "done_ts");
            let worker = &mut late[usize::from(grids[text("visit", row, "worker")].len() > 1)];
            worker.0 += usize::from(done.is_none_or(|done| done.0 > *due));
            worker.1 += 1;
        }
    }
    let [few, many] = late.map(|worker| share(worker.0, worker.1));
    assert!((4.0..8.0).contains(&few) && many > 2.0 * few, "{few} {many}");
}
