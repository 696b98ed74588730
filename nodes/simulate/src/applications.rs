//! Applications of the last year that were not granted. All shares and effects are assumptions.

use schema::table::Cell;

use super::cells::{Row, from, int, text, year_month};
use super::dice::{Dice, logistic};
use super::district::District;
use super::economy::LINE;
use super::entitled::By;
use super::life::Day;
use super::money::{CLERKS, Grant, coveted, grant_id};
use super::policy::{PAPERS, POLICIES, Policy};

/// The logit of such an application at an income of three times the line, without assets.
const BASE: f64 = -2.0;
/// What assets, and each doubling of the income, add to it.
const ASSETS: f64 = 0.9;
const INCOME: f64 = 0.4;
/// How they looked when filed: complete but failed the check, incomplete, or plainly not entitled.
const MATCHES: [&str; 3] = ["full", "partial", "none"];
const MATCH_SHARES: [f64; 3] = [0.3, 0.45, 0.25];
/// Policies that are drawn until one is found that the person is not entitled to.
const TRIES: u32 = 8;

/// A person's application that was closed without a payment, if there is one.
pub(super) fn unsuccessful(
    district: &District,
    index: u32,
    grants: &[Grant],
    dice: &mut Dice,
) -> Option<Row> {
    let (plan, person) = (&district.plan, &district.people[index as usize]);
    let economy = district.family(person.household).known(plan.today());
    let logit = BASE
        + ASSETS * f64::from(u8::from(economy.assets))
        + INCOME * (economy.income_pc / (3.0 * LINE)).log2();
    if !person.lives() || !dice.chance(logistic(logit)) {
        return None;
    }
    let (matches, born) = (district.matches(index), plan.today() - person.age_days);
    let policy = (0..TRIES).filter_map(|_| coveted(district, born, dice)).find(|policy| {
        !matches.has(By::Facts, *policy) && grants.iter().all(|grant| grant.policy != *policy)
    })?;
    let matched = MATCHES[dice.weighted(&MATCH_SHARES)];
    let lacking = if matched == "partial" { dice.whole(1, 4) as usize } else { 0 };
    let first = dice.whole(0, PAPERS.len() as i64) as usize;
    let missing = PAPERS.into_iter().cycle().skip(first).take(lacking);
    let row = vec![
        text(grant_id(index, policy)),
        text(person.key_text()),
        text(Policy::id(policy)),
        int(1),
        int(POLICIES[policy].amount_fen),
        text(year_month(plan.today() - dice.whole(30, 365) as Day)),
        text("closed"),
        text(matched),
        Cell::Texts(missing.map(str::to_owned).collect()),
        text(format!("clerk-{:03}", dice.whole(1, CLERKS + 1))),
        Cell::Null,
    ];
    Some(from(row, POLICIES[policy].department, plan))
}
