//! Rows of policies and of what was granted under them; and who should have been granted it.

use schema::table::Cell;

use super::applications::unsuccessful;
use super::calendar::moment;
use super::cells::{Row, from, int, month_of, text, year_month};
use super::departments::LATE_DAYS;
use super::dice::{Dice, Realm};
use super::district::District;
use super::entitled::By;
use super::life::Day;
use super::policy::{PAPERS, POLICIES, Policy};
use super::policy_text::begins;

/// How many of those who could have a grant ask for it.
const TAKE_UP: f64 = 0.8;
/// How many applications lack a paper.
const PAPER_MISSING: f64 = 0.05;
/// How many were granted although a paper was missing.
const PAPER_WAIVED: f64 = 0.02;
/// How many people have a grant by fraud, and how many by a clerk's error: 1 and 2 of 100 grants.
const FRAUD: f64 = 0.012;
const CLERK_ERROR: f64 = 0.024;
/// How many others are looked at for something that could go wrong, and how many months an age may be off.
const TRIES: u32 = 20;
const AGE_MONTHS: i32 = 36;
/// Half of the frauds go through the hands of the first few of all clerks.
pub(super) const CLERKS: i64 = 60;
pub(super) const WILLING_CLERKS: i64 = 3;
const BY_WILLING: f64 = 0.5;
/// What a budget has above what is expected.
const RESERVE: f64 = 1.1;
/// When the bank pays, in minutes after midnight.
const PAID_AT: i64 = 9 * 60 + 30;

schema::words! {
    /// Why somebody has a grant that they are not entitled to.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Wrong: name {
        Fraud "fraud",
        Clerk "clerk",
        /// The registers are late or wrong.
        Registers "registers",
        /// The bureau has not heard of the death, or heard of it after it had paid.
        Death "death",
    }
}

impl Wrong {
    pub(super) const fn is_planted(self) -> bool {
        matches!(self, Self::Fraud | Self::Clerk)
    }
}

/// Something that is granted, or asked for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grant {
    pub(super) policy: usize,
    pub(super) wrong: Option<Wrong>,
    pub(super) clerk: i64,
    /// The paper that is waited for.
    missing: Option<&'static str>,
    /// The day of the last payment; nothing for an application.
    paid: Option<Day>,
    /// The bureau has heard that the person died.
    is_over: bool,
}

impl Grant {
    pub(super) fn id(&self, person: u32) -> String {
        grant_id(person, self.policy)
    }

    pub(super) const fn state(&self) -> &'static str {
        match self.paid {
            None => "review",
            Some(_) if self.is_over => "ended",
            Some(_) => "paid",
        }
    }
}

pub(super) fn grant_id(person: u32, policy: usize) -> String {
    format!("s{:07}-{}", person + 1, Policy::id(policy))
}

/// All policies, with budgets for a year of those who are entitled and ask.
pub(super) fn policies(district: &District, _: u32, rows: &mut Vec<Row>) {
    let plan = &district.plan;
    let mut entitled = [0_u32; POLICIES.len()];
    for index in (0..plan.people).filter(|index| district.people[*index as usize].lives()) {
        let matches = district.matches(index);
        for (at, count) in entitled.iter_mut().enumerate() {
            *count += u32::from(matches.has(By::Facts, at));
        }
    }
    for (index, (policy, count)) in POLICIES.iter().zip(entitled).enumerate() {
        // Where nobody is entitled today, there is money for one.
        let people = (f64::from(count) * TAKE_UP * RESERVE).ceil().max(1.0);
        let row = vec![
            text(Policy::id(index)),
            int(1),
            text(policy.name),
            text(policy.rule_json(district.plan.district)),
            Cell::Date(begins(plan.today())),
            Cell::Null,
            Cell::Int(policy.yearly_fen() * people as i64),
        ];
        rows.push(from(row, "finance", plan));
    }
}

/// What a person has been granted or asks for.
pub(super) fn grants(district: &District, index: u32) -> Vec<Grant> {
    let (today, person) = (district.plan.today(), &district.people[index as usize]);
    let matches = district.matches(index);
    let born = today - person.age_days;
    let mut dice = Dice::new(district.plan.seed, Realm::Money, u64::from(index), 0);
    let [fraud, error] = [FRAUD, CLERK_ERROR]
        .map(|share| if dice.chance(share) { coveted(district, born, &mut dice) } else { None });
    let heard = dice.whole(0, LATE_DAYS + 1) as Day;
    let died = person.died_days.map(|ago| today - ago);
    // Payments go on until the bureau hears of a death.
    let until = died.map_or(today, |day| (day + heard).min(today));
    let mut grants = Vec::new();
    for (at, policy) in POLICIES.iter().enumerate() {
        let asked = dice.chance(TAKE_UP);
        let partial = dice.chance(PAPER_MISSING);
        let missing = dice.pick(&PAPERS, PAPERS[0]);
        let (willing, clerk) = (dice.chance(BY_WILLING), dice.unit());
        let is_due = matches.has(By::Facts, at);
        // Somebody who has died is no longer paid for what was wrong before.
        let planted = match Some(at) {
            _ if died.is_some() || is_due => None,
            policy if policy == fraud => Some(Wrong::Fraud),
            policy if policy == error => Some(Wrong::Clerk),
            _ => None,
        };
        if planted.is_none() && !(asked && matches.has(By::Registers, at)) {
            continue;
        }
        let pay_day = policy.pays.last_before(until);
        let month = month_of(pay_day).min(died.map_or(i32::MAX, month_of));
        // Who has had the birthday since the last payment waits for the next one.
        let is_new = planted.is_none() && !policy.fits_age(month, born);
        let wrong = match died {
            Some(_) if is_new => continue,
            _ if is_new || planted.is_some() => planted,
            // The month of the death is still due.
            Some(day) => (month_of(pay_day) > month_of(day)).then_some(Wrong::Death),
            None => (!is_due).then_some(Wrong::Registers),
        };
        let lacks = partial && wrong.is_none() && died.is_none();
        let clerks = if wrong == Some(Wrong::Fraud) && willing { WILLING_CLERKS } else { CLERKS };
        grants.push(Grant {
            policy: at,
            wrong,
            clerk: 1 + (clerk * clerks as f64) as i64,
            missing: lacks.then_some(missing),
            paid: (!lacks && !is_new).then_some(pay_day),
            is_over: died.is_some_and(|day| day + heard <= today),
        });
    }
    grants
}

/// A policy that somebody else fulfils, and that this person is not much too young or too old for: things go wrong
/// where many are helped.
pub(super) fn coveted(district: &District, born: Day, dice: &mut Dice) -> Option<usize> {
    let month = month_of(district.plan.today());
    (0..TRIES).find_map(|_| {
        let other = district.matches(dice.whole(0, district.plan.people.into()) as u32);
        let policies: Vec<_> =
            (0..POLICIES.len()).filter(|at| other.has(By::Registers, *at)).collect();
        let at = *policies.get(dice.whole(0, policies.len() as i64) as usize)?;
        let fits = |months: i32| POLICIES[at].fits_age(month + months, born);
        (fits(0) || fits(AGE_MONTHS) || fits(-AGE_MONTHS)).then_some(at)
    })
}

/// The rows that a person's grants had after each earlier payment of a miniature's history, the oldest first.
pub(super) fn earlier_payments(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (plan, mut present) = (&district.plan, Vec::new());
    let born = plan.today() - district.people[index as usize].age_days;
    subsidies(district, index, &mut present);
    for (grant, row) in grants(district, index).iter().zip(present) {
        let policy = &POLICIES[grant.policy];
        let days =
            std::iter::successors(grant.paid, |day| Some(policy.pays.last_before(day - 1))).skip(1);
        let days = days.take_while(|day| {
            plan.today() - day <= super::plan::MINIATURE_DAYS
                && policy.fits_age(month_of(*day), born)
        });
        for day in days.collect::<Vec<_>>().into_iter().rev() {
            let mut row = row.clone();
            if let [.., period, state, _, _, _, paid_ts, _, as_of] = row.as_mut_slice() {
                (*period, *state) = (text(year_month(day)), text("paid"));
                (*paid_ts, *as_of) = (moment(plan, day, PAID_AT), moment(plan, day, PAID_AT));
            }
            rows.push(row);
        }
    }
}

/// The last payment of each grant, what waits for one, and what was not granted.
pub(super) fn subsidies(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let plan = &district.plan;
    let grants = grants(district, index);
    let mut dice = Dice::new(plan.seed, Realm::Money, u64::from(index), 100);
    for grant in &grants {
        let policy = &POLICIES[grant.policy];
        let is_waived = grant.paid.is_some() && dice.chance(PAPER_WAIVED);
        let missing = if is_waived { Some(dice.pick(&PAPERS, PAPERS[0])) } else { grant.missing };
        let row = vec![
            text(grant.id(index)),
            text(person.key_text()),
            text(Policy::id(grant.policy)),
            int(1),
            int(policy.amount_fen),
            text(year_month(grant.paid.unwrap_or(plan.today()))),
            text(grant.state()),
            text(if missing.is_some() { "partial" } else { "full" }),
            Cell::Texts(missing.into_iter().map(str::to_owned).collect()),
            text(format!("clerk-{:03}", grant.clerk)),
            grant.paid.map_or(Cell::Null, |day| moment(plan, day, PAID_AT)),
        ];
        rows.push(from(row, policy.department, plan));
    }
    rows.extend(unsuccessful(district, index, &grants, &mut dice));
}

/// Who is entitled to what by the facts, and how far they have come: nothing for who never asked, or is not in
/// the registers as they are.
pub(super) fn eligible(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let matches = district.matches(index);
    if !person.lives() || !matches.has_any(By::Facts) {
        return;
    }
    let grants = grants(district, index);
    for (at, policy) in POLICIES.iter().enumerate().filter(|each| matches.has(By::Facts, each.0)) {
        let grant = grants.iter().find(|grant| grant.policy == at);
        rows.push(vec![
            text(person.key_text()),
            text(Policy::id(at)),
            int(policy.amount_fen),
            grant.map_or(Cell::Null, |grant| text(grant.state())),
        ]);
    }
}

/// Who is paid and not entitled.
pub(super) fn wrong_grants(district: &District, index: u32, rows: &mut Vec<Row>) {
    for grant in grants(district, index) {
        if let Some(wrong) = grant.wrong {
            rows.push(vec![
                text(grant.id(index)),
                text(district.people[index as usize].key_text()),
                text(wrong.name()),
                Cell::Bool(wrong.is_planted()),
                text(Policy::id(grant.policy)),
                int(POLICIES[grant.policy].amount_fen),
            ]);
        }
    }
}
