//! Money: grants follow the policies, budgets fit, and what is wrong is in the truth.

use std::collections::{BTreeMap, BTreeSet};

use schema::table::Cell;

use super::calendar::first_of;
use super::cells::{Row, month_of, text};
use super::person::Person;
use super::plan::DAY_US;
use super::policy::{POLICIES, Pays, Policy};
use super::{District, Plan};

fn district(people: u32) -> District {
    District::generate(&Plan { people, homes_monitored: 0.0, ..Plan::default() }).unwrap()
}

fn state(row: &Row) -> &str {
    row[6].as_text().unwrap()
}

fn policy_of(row: &Row) -> &'static Policy {
    let at: usize = row[2].as_text().unwrap()[1..].parse().unwrap();
    &POLICIES[at - 1]
}

#[test]
fn grants_end_when_the_bureau_hears_of_a_death() {
    let district = district(10_000);
    let living: BTreeSet<_> =
        district.people.iter().filter(|each| each.lives()).map(Person::key_text).collect();
    let rows = district.rows("subsidy").unwrap();
    let (of_living, of_dead): (Vec<_>, Vec<_>) =
        rows.iter().partition(|row| living.contains(row[1].as_text().unwrap()));
    assert!(of_living.iter().all(|row| state(row) != "ended"));
    let ended = of_dead.iter().filter(|row| state(row) == "ended").count();
    // A delay of up to 60 days out of a year.
    assert!((0.85..0.97).contains(&(ended as f64 / of_dead.len() as f64)), "{ended}");
}

#[test]
fn a_grant_was_last_paid_when_its_policy_pays() {
    let district = district(5_000);
    let (plan, mut rhythms) = (&district.plan, BTreeSet::new());
    for row in district.rows("subsidy").unwrap() {
        let policy = policy_of(&row);
        assert_eq!(row[4], Cell::Int(policy.amount_fen));
        let Cell::Time(paid_us) = row[10] else {
            assert!(matches!(state(&row), "review" | "closed"));
            continue;
        };
        assert_ne!(state(&row), "review");
        let day = plan.today() + (paid_us - plan.end_us()).div_euclid(DAY_US) as i32;
        let month = month_of(day);
        assert_eq!(day, first_of(month) + 14);
        assert_eq!(row[5].as_text().unwrap(), super::cells::month_name(month));
        if state(&row) == "paid" {
            let since = month_of(plan.today()) - month;
            let most = match policy.pays {
                Pays::Month => 1,
                Pays::Quarter => 3,
                Pays::Year(_) => 12,
            };
            assert!((0..=most).contains(&since), "{row:?}");
            rhythms.insert(most);
        }
    }
    assert_eq!(rhythms.len(), 3);
}

#[test]
fn budgets_fit_the_people() {
    let district = district(20_000);
    let mut spent: BTreeMap<String, f64> = BTreeMap::new();
    for row in district
        .rows("subsidy")
        .unwrap()
        .iter()
        .filter(|row| matches!(state(row), "review" | "paid"))
    {
        let policy = row[2].as_text().unwrap().to_owned();
        *spent.entry(policy).or_default() += policy_of(row).yearly_fen() as f64;
    }
    for row in district.rows("policy").unwrap() {
        let budget = row[6].as_number().unwrap();
        let spent = spent.get(row[0].as_text().unwrap()).copied().unwrap_or(0.0);
        let one = POLICIES.iter().find(|each| row[2] == text(each.name)).unwrap().yearly_fen();
        // How many ask for it is chance.
        let people = budget / one as f64;
        let some = (3.0 + 2.0 * people.sqrt()) * one as f64;
        assert!(spent <= budget + some, "{row:?}: {spent}");
        assert!(spent >= 0.7 * budget - some, "{row:?}: {spent}");
    }
}

/// Pairs of a person and a policy.
fn pairs<'a>(
    rows: impl Iterator<Item = &'a Row>,
    (person, policy): (usize, usize),
) -> BTreeSet<(&'a str, &'a str)> {
    rows.map(|row| (row[person].as_text().unwrap(), row[policy].as_text().unwrap())).collect()
}

#[test]
fn the_truth_knows_who_is_entitled_and_not_paid_and_who_is_paid_and_not_entitled() {
    let district = district(10_000);
    let [entitled, wrong] =
        ["eligible_true", "wrong_grant_true"].map(|table| district.truth(table).unwrap());
    let grants = district.rows("subsidy").unwrap();
    let due = pairs(entitled.iter(), (0, 1));
    let paid = pairs(grants.iter().filter(|row| state(row) == "paid"), (1, 2));
    let unpaid = entitled.iter().filter(|row| row[3].as_text() != Some("paid"));
    assert_eq!(pairs(unpaid, (0, 1)), due.difference(&paid).copied().collect());
    let wrong = pairs(wrong.iter(), (1, 4));
    let living: BTreeSet<_> =
        district.people.iter().filter(|each| each.lives()).map(Person::key_text).collect();
    let undue: BTreeSet<_> = paid.difference(&due).filter(|each| living.contains(each.0)).collect();
    assert!(!undue.is_empty() && undue.into_iter().all(|each| wrong.contains(each)));
    assert!(wrong.is_disjoint(&due));
    // Everybody of either kind belongs to a group.
    let people = district.truth("resident_true").unwrap();
    assert_eq!(people.len(), 10_000);
}

#[test]
fn books_differ_where_the_truth_says_so() {
    let district = district(20_000);
    let mut books: BTreeMap<String, Vec<(String, i64, i64)>> = BTreeMap::new();
    for row in district.rows("payment_leg").unwrap() {
        let (Cell::Int(fen), Cell::Time(paid_us)) = (&row[4], &row[5]) else { panic!("{row:?}") };
        let party = row[0].as_text().unwrap().to_owned();
        let payer = row[2].as_text().unwrap().to_owned();
        books.entry(payer).or_default().push((party, *fen, *paid_us));
    }
    let truth = district.truth("payment_fault_true").unwrap();
    let mut faults: BTreeMap<&str, (&str, &str)> = BTreeMap::new();
    for row in &truth {
        let [payer, party, fault] = [1, 3, 4].map(|at| row[at].as_text().unwrap());
        faults.insert(payer, (party, fault));
    }
    let mut seen = BTreeSet::new();
    for (payer, legs) in &books {
        let count = |party: &str| legs.iter().filter(|leg| leg.0 == party).count();
        let counts = ["hr", "tax", "finance"].map(count);
        let days = legs.iter().map(|leg| leg.2.div_euclid(DAY_US));
        let apart = days.clone().max().unwrap() - days.min().unwrap();
        let found = match counts {
            [0, ..] => "missing_here",
            _ if counts.contains(&0) => "missing_there",
            _ if counts.contains(&2) => "double",
            _ if legs.iter().any(|leg| leg.1 != legs[0].1) => "amount",
            _ if apart > 5 => "late",
            _ => "",
        };
        assert_eq!(faults.get(payer.as_str()).map_or("", |each| each.1), found, "{legs:?}");
        seen.insert(found);
    }
    assert_eq!(seen.len(), 6, "{seen:?}");
}
