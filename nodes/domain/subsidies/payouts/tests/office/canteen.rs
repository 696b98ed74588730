//! A meal at the reduced price: once a meal time, and nobody goes without one.

use payouts::{Canteen, CanteenRules, Cause, Diner, Meal, MealOutcome};
use rand::SeedableRng as _;
use rand::seq::SliceRandom as _;
use schema::{At, Changes};

const HOUR_US: i64 = 3_600_000_000;
const DAY_US: i64 = 24 * HOUR_US;
/// Midnight in China on 2027-03-01, a Monday: day 20,878 since 1970.
const MIDNIGHT: i64 = 20_878 * DAY_US - 8 * HOUR_US;
const FINE: Diner = Diner::Known { in_area: true, entitled: true, died: None };

#[derive(Default)]
struct Till {
    canteen: Canteen,
    changes: Changes,
}

impl Till {
    /// Tells a meal some hours after that midnight.
    fn tell(&mut self, hour: i64, meal: &Meal, diner: Diner) -> MealOutcome {
        let at = At { index: 1, term: 1, time_us: MIDNIGHT + hour * HOUR_US };
        self.canteen.meal(at, meal, diner, &mut self.changes).unwrap()
    }
}

fn meal(id: &str, canteen: &str, hour: i64) -> Meal {
    let [id, canteen, resident] = [id, canteen, "r1"].map(str::to_owned);
    let time_us = MIDNIGHT + hour * HOUR_US;
    Meal { id, canteen, resident, time_us, price_fen: 1_500, offline: false }
}

#[test]
fn a_meal_time_is_taken_once_in_all_canteens() {
    let mut till = Till::default();
    let first = till.tell(12, &meal("1", "east", 12), FINE);
    assert_eq!((first.pays_fen, first.subsidy_fen, &first.cause), (1_000, 500, &None));
    assert_eq!(till.tell(13, &meal("1", "east", 12), FINE), first, "the same meal again");
    let second = till.tell(13, &meal("2", "west", 13), FINE);
    assert_eq!((second.pays_fen, second.subsidy_fen, second.look), (1_500, 0, false));
    assert_eq!(second.cause, Some(Cause::Double { canteen: "east".to_owned(), minute: 720 }));
    assert_eq!(till.tell(13, &meal("2", "west", 13), FINE), second);
    assert_eq!(till.tell(17, &meal("3", "west", 17), FINE).cause, None, "dinner");
    assert_eq!(till.tell(36, &meal("4", "west", 36), FINE).cause, None, "the next day");
    let changes = till.changes.take();
    assert!(matches!(&changes[..], [schema::Change::Append { rows, .. }] if rows.len() == 4));
}

#[test]
fn each_cause_is_told_apart() {
    let day = 20_878;
    let died = |day| Diner::Known { in_area: true, entitled: true, died: Some((day, 77)) };
    let not = |in_area, entitled| Diner::Known { in_area, entitled, died: None };
    let mut till = Till::default();
    let rules = CanteenRules { canteens: vec!["east".to_owned()], ..CanteenRules::default() };
    till.canteen.set_rules(rules).unwrap();
    let cases = [
        (Diner::Unknown, 12, "east", Some(Cause::NoSuchPerson)),
        (died(day - 1), 12, "east", Some(Cause::Deceased { day: day - 1, known_us: 77 })),
        (not(false, true), 12, "east", Some(Cause::OutOfArea)),
        (not(true, false), 12, "east", Some(Cause::NotEntitled)),
        (FINE, 12, "west", Some(Cause::OtherCanteen)),
        (FINE, 15, "east", Some(Cause::NoMealTime)),
        (died(day), 12, "east", None),
    ];
    for (at, (diner, hour, canteen, cause)) in cases.into_iter().enumerate() {
        let outcome = till.tell(hour, &meal(&at.to_string(), canteen, hour), diner);
        assert_eq!(outcome.subsidy_fen, if cause.is_none() { 500 } else { 0 });
        assert_eq!(outcome.look, matches!(cause, Some(Cause::Deceased { .. })));
        assert_eq!(outcome.cause, cause);
    }
}

#[test]
fn a_terminal_that_was_offline_tells_its_day_in_any_order() {
    let offline = |id: &str, hour| Meal { offline: true, ..meal(id, "east", hour) };
    let mut day: Vec<Meal> = [("1", 11), ("2", 12), ("3", 13), ("4", 17), ("5", 18)]
        .map(|(id, hour)| offline(id, hour))
        .into();
    for seed in 0..50 {
        day.shuffle(&mut rand_chacha::ChaCha8Rng::seed_from_u64(seed));
        let mut till = Till::default();
        let outcomes: Vec<_> = day.iter().map(|meal| till.tell(30, meal, FINE)).collect();
        // What was eaten stays at its price; two lunches and a dinner too many are looked at.
        assert!(outcomes.iter().all(|outcome| outcome.subsidy_fen == 500), "seed {seed}");
        assert_eq!(outcomes.iter().filter(|outcome| outcome.look).count(), 3, "seed {seed}");
        let again: Vec<_> = day.iter().map(|meal| till.tell(31, meal, FINE)).collect();
        assert_eq!(again, outcomes);
        // It was online elsewhere all the time.
        let online = till.tell(31, &meal("6", "west", 12), FINE);
        assert!(matches!(online.cause, Some(Cause::Double { .. })));
    }
}

#[test]
fn what_is_remembered_has_an_end() {
    let mut till = Till::default();
    let kept = i64::from(till.canteen.rules().days_kept);
    for day in 0..60 {
        till.tell(day * 24 + 12, &meal(&format!("m{day}"), "east", day * 24 + 12), FINE);
    }
    assert_eq!(till.canteen.remembered() as i64, kept + 1);
    let late = Meal { offline: true, ..meal("late", "west", 12) };
    let outcome = till.tell(60 * 24, &late, FINE);
    assert_eq!(
        (outcome.cause, outcome.subsidy_fen, outcome.look),
        (Some(Cause::TooLate), 500, true)
    );
    let ahead = till.tell(60 * 24 + 12, &meal("ahead", "east", 9_999), FINE);
    assert_eq!(ahead.cause, None, "a clock that is ahead speaks of now");
}

#[test]
fn rules_that_cannot_be_are_refused() {
    let mut canteen = Canteen::default();
    let set = |canteen: &mut Canteen, change: fn(&mut CanteenRules)| {
        let mut rules = CanteenRules::default();
        change(&mut rules);
        canteen.set_rules(rules).is_err()
    };
    assert!(set(&mut canteen, |rules| rules.times[0].until = 1_000), "they overlap");
    assert!(set(&mut canteen, |rules| rules.times.clear()));
    assert!(set(&mut canteen, |rules| rules.days_kept = 91));
    assert_eq!(*canteen.rules(), CanteenRules::default());
    assert!(!set(&mut canteen, |rules| rules.subsidy_fen = 300));
    assert_eq!(canteen.rules().subsidy_fen, 300);
}
