//! How well the best possible model can do: the area under the curve of a ranking by all that can be
//! known. `docs/reference/simulated-data.md` says the same numbers.

use super::economy::Economy;
use super::entitled::{By, facts};
use super::money::{WILLING_CLERKS, Wrong, grants};
use super::policy::POLICIES;
use super::truth::begins_within;
use super::{District, Plan};

fn district(people: u32) -> District {
    let plan = Plan { people, days: 365, homes_monitored: 0.4, ..Plan::default() };
    District::generate(&plan).unwrap()
}

/// The probability that one that is so ranks above one that is not; half where they are level.
fn area(mut ranked: Vec<(f64, bool)>) -> f64 {
    ranked.sort_by(|left, right| left.0.total_cmp(&right.0));
    let (mut below, mut sum) = (0.0, 0.0);
    for level in ranked.chunk_by(|left, right| left.0.total_cmp(&right.0).is_eq()) {
        let so = level.iter().filter(|each| each.1).count() as f64;
        let not = level.len() as f64 - so;
        sum += so * (below + not / 2.0);
        below += not;
    }
    sum / (below * (ranked.len() as f64 - below))
}

#[track_caller]
fn near(what: &str, got: f64, want: f64, within: f64) {
    println!("{what}: {got:.3}");
    assert!((got - want).abs() <= within, "{what}: {got:.3} instead of {want} +- {within}");
}

#[test]
fn falls_are_foreseen_as_well_as_the_true_chance_does() {
    // A calculation with the same odds ratios, but without fading, comes to .718.
    let district = district(20_000);
    let rows = district.truth("fall_true_p").unwrap();
    let ranked =
        rows.iter().map(|row| (row[1].as_number().unwrap(), row[2].as_number() > Some(0.0)));
    near("falls", area(ranked.collect()), 0.71, 0.012);
}

#[test]
fn hazards_are_foreseen_as_well_as_their_rates_do() {
    let district = district(20_000);
    let ranked = district.homes.iter().map(|home| {
        let real = |each: &&super::hazard::Hazard| {
            each.trouble.is_real() && begins_within(&district.plan, each)
        };
        (home.traits.rates().iter().sum(), home.hazards.iter().any(|each| real(&each)))
    });
    near("a hazard in a year", area(ranked.collect()), 0.76, 0.02);
}

#[test]
fn entitlement_and_hardship_are_known_as_well_as_the_registers_say() {
    let district = district(10_000);
    let today = district.plan.today();
    let living = (0..10_000).filter(|index| district.people[*index as usize].lives());
    let entitled = living.flat_map(|index| {
        let [truly, known] = [By::Facts, By::Registers].map(|by| facts(&district, index, by));
        POLICIES
            .iter()
            .map(move |policy| (f64::from(u8::from(policy.holds(&known))), policy.holds(&truly)))
    });
    near("entitlement", area(entitled.collect()), 0.96, 0.01);
    let in_need = (0..district.households.len() as u32).map(|index| {
        let family = district.family(index);
        (family.known(today).hardship(), Economy::is_in_need(&family.economy(today)))
    });
    near("hardship", area(in_need.collect()), 0.99, 0.01);
}

#[test]
fn fraud_is_seen_as_well_as_facts_and_clerks_show_it() {
    let district = district(20_000);
    let ranked = (0..20_000).flat_map(|index| {
        let known = facts(&district, index, By::Registers);
        grants(&district, index).into_iter().map(move |grant| {
            let unfounded = f64::from(u8::from(!POLICIES[grant.policy].holds(&known)));
            let willing = f64::from(u8::from(grant.clerk <= WILLING_CLERKS));
            (2.0 * unfounded + willing, grant.wrong == Some(Wrong::Fraud))
        })
    });
    near("fraud", area(ranked.collect()), 0.99, 0.01);
}
