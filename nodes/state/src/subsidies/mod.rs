//! Subsidies: who is entitled to what, what people decided, and what is paid. Those three rooms do not know
//! each other; here the answers of one become the questions of the next.

mod answers;
pub(crate) mod casework;
mod circumstances;
mod declared;
mod drafting;
mod messages;
pub(crate) mod outlook;
mod paying;
mod recomputing;
mod settings;
pub(crate) mod standing;

pub use answers::Answers;
pub use circumstances::claim_month;
pub use settings::{SetBy, SettingChange, Settings};
pub(crate) use settings::{change_setting, share_zone};

use super::{Level, Reply, State};
use crate::migrate::old;
use claims::{Books, Claim, ClaimStep, Claims};
use drafting::{Drafting, Entry};
use entitlements::{Entitlements, Matched, Matching, Money, PolicyTexts, Records};
use payouts::{BatchState, Canteen, Diner, Done, Meal, MealOutcome, PayoutStep, Payouts};
use policies::{Month, Together};
use registers::Rows;
use schema::table::Cell;
use schema::{At, CellRef, Key, Refusal, RowSource as _, civil};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// So many people are matched anew within one entry of the log: whoever writes waits for it.
const PEOPLE_AN_ENTRY: usize = 2_000;
/// The same in the later entries of a large district, which follow each other at once.
const PEOPLE_A_LATER_ENTRY: usize = 200;
/// Who acts where a register does.
pub(crate) const MACHINE: &str = "hearth";

/// Everything that is known of subsidies.
#[derive(Debug, Default)]
pub struct Subsidies {
    pub entitlements: Entitlements,
    pub claims: Claims,
    pub payouts: Payouts,
    pub canteen: Canteen,
    pub settings: Settings,
    /// People with applications whose row in the register has changed.
    pub(crate) moved: BTreeSet<String>,
    /// Waiting claims whose facts the entry may have changed.
    pub(crate) claims_to_match: BTreeSet<String>,
    drafting: Option<Drafting>,
    pending: recomputing::Pending,
}

/// What a snapshot has of subsidies beside the rooms themselves: what is worked off over several entries.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Underway {
    pub(crate) matching: Option<Matching>,
    pub(crate) drafting: Option<Drafting>,
    pub(crate) pending: recomputing::Pending,
    pub(crate) settings: Settings,
}

impl Subsidies {
    /// From what a snapshot holds; who is entitled follows from texts and registers.
    pub(crate) fn restore(
        texts: PolicyTexts,
        (claims, payouts, canteen): (Claims, Payouts, Canteen),
        Underway { matching, drafting, pending, settings }: Underway,
        (now_us, level, rows): (i64, Level, &Rows),
    ) -> Self {
        let helped = |resident: &str| help_of(&claims, resident);
        let money = |resident: &str, month, together: &Together| {
            money_of(&claims, resident, (month, together))
        };
        let records = Records { rows, helped: &helped, money: &money };
        let (zone, district) = (settings.zone().clone(), settings.district_source(level));
        let entitlements =
            Entitlements::restore(texts, matching.as_ref(), now_us, zone, district, records);
        let (moved, claims_to_match) = (BTreeSet::new(), BTreeSet::new());
        Self {
            entitlements,
            claims,
            payouts,
            canteen,
            settings,
            moved,
            claims_to_match,
            drafting,
            pending,
        }
    }

    pub(crate) fn underway(&self) -> Underway {
        Underway {
            matching: self.entitlements.matching(),
            drafting: self.drafting.clone(),
            settings: self.settings.clone(),
            pending: self.pending.clone(),
        }
    }

    /// Something is worked off over several entries, and the next one can come at once.
    pub(crate) fn has_work(&self) -> bool {
        self.entitlements.is_matching() || self.is_drafting() || self.pending.has_work()
    }

    /// Whether work is left in small parts, and no draft's entries carry it on.
    pub fn wants_ticks(&self) -> bool {
        self.claims.is_dated() && self.has_work() && !self.is_drafting()
    }

    /// A register row has changed.
    pub(crate) fn follow(&mut self, table: &schema::table::Table, key: &str, rows: &Rows) {
        self.entitlements.follow(table, key, rows);
        let waiting = crate::derived_rows::claims_reading(rows, &self.claims, table.name, key);
        self.claims_to_match.extend(waiting.into_iter().map(str::to_owned));
        if self.claims.is_dated() {
            self.pending.mark_row((table.name, key), &self.claims, rows);
        } else if table.name == "resident" && self.claims.of(key).next().is_some() {
            self.moved.insert(key.to_owned());
        }
    }

    /// Copies the merges of residents.
    pub(crate) fn copy_merges(&mut self, registers: &registers::Registers) {
        if !self.claims.old_rules.ignores_corrections {
            self.claims.merges.follow(registers.imports.merged());
        }
    }

    /// What policies say of people, by the registers.
    pub fn answers<'a>(&'a self, rows: &'a Rows, now_us: i64) -> Answers<'a> {
        Answers {
            entitlements: &self.entitlements,
            claims: self.claims.clone(),
            payouts: &self.payouts,
            rows,
            now_us,
        }
    }
}

/// The policies whose help somebody is given by decisions.
fn help_of(claims: &Claims, resident: &str) -> Vec<String> {
    let granted = claims.of(resident).filter(|claim| claim.state == claims::State::Granted);
    granted.map(|claim| claim.policy.clone()).collect()
}

/// What decisions give somebody in a month.
fn money_of(claims: &Claims, resident: &str, (month, together): (Month, &Together)) -> Vec<Money> {
    let help = claims.help_in(resident, month, together).into_iter();
    help.map(|help| Money { policy: help.policy, fen: help.fen, changes: help.changes }).collect()
}

impl State {
    pub(crate) fn step_claim(&mut self, at: At, step: &ClaimStep) -> Result<Claim, Refusal> {
        if let ClaimStep::Open(application) = step
            && self.registers.rows.get("resident", application.resident.as_bytes()).is_none()
        {
            let said = schema::text::shared::resident_not_registered(&application.resident);
            return Err(Refusal::not_found(said));
        }
        let checked = declared::checked(self, at, step)?;
        let step = checked.as_ref().unwrap_or(step);
        if let ClaimStep::Recover(said, fen) = step {
            let sent = self.answers().overpaid_fen(&said.claim);
            if *fen > sent {
                let said = messages::recovery_exceeds_payment(schema::money::yuan(sent));
                return Err(Refusal::precondition(said));
            }
        }
        let Self { registers, subsidies, ledger, changes, clock_us, .. } = self;
        let Subsidies { entitlements, claims, payouts, pending, .. } = subsidies;
        let before = claims.clone();
        let answers = Answers {
            entitlements,
            claims: before,
            payouts,
            rows: &registers.rows,
            now_us: *clock_us,
        };
        let before = claims.get(step.claim()).cloned();
        let recovery = match (step, &before) {
            (ClaimStep::Recover(said, fen), Some(claim)) => {
                let decision = ledger.restores.next_number(claim.decisions);
                Some(((claim, decision, said, *fen), answers.overpaid(&claim.id)))
            }
            _ => None,
        };
        // On a copy first, so that there is no decision without its receivable.
        if let Some((demand, months)) = &recovery {
            let scratch = &mut schema::Changes::default();
            recomputing::open_receivables(
                &mut Payouts::clone(answers.payouts),
                *demand,
                months,
                (at, scratch),
            )?;
        }
        let claim = claims.step(at, step, &answers, &mut Books { ledger, changes })?;
        if let Some((demand, months)) = &recovery {
            recomputing::open_receivables(payouts, *demand, months, (at, changes))?;
        }
        if let Some(former) = before.as_ref().filter(|it| it.resident != claim.resident) {
            entitlements.look_at(&former.resident, &registers.rows);
        }
        pending.mark(&claim.resident, claims, &registers.rows);
        // What somebody is given can exclude other help.
        entitlements.look_at(&claim.resident, &registers.rows);
        Ok(claim)
    }

    pub(crate) fn step_payout(&mut self, at: At, step: PayoutStep) -> Result<Done, Refusal> {
        self.subsidies.payouts.restore_hold.iter().try_for_each(|hold| hold.check(&step))?;
        if let PayoutStep::Approve { batch, .. }
        | PayoutStep::Seal { batch, .. }
        | PayoutStep::Check { batch } = &step
            && !self.recheck(at, batch)
        {
            return Ok(Done::UnderWay);
        }
        let PayoutStep::Draft { batch, month, actor } = &step else {
            return paying::step(self, at, step);
        };
        let Self { registers, subsidies, ledger, changes, .. } = self;
        let mut entry = Entry { at, rows: &registers.rows, ledger, changes };
        subsidies.draft(&mut entry, (batch, *month, actor))
    }

    /// Whether the lines of a batch are final or were just checked against what is due.
    fn recheck(&mut self, at: At, batch: &str) -> bool {
        let Self { registers, subsidies, ledger, changes, .. } = self;
        subsidies.payouts.batch(batch).is_none_or(|it| it.state > BatchState::Approved)
            || recomputing::recheck(
                subsidies,
                &mut Entry { at, rows: &registers.rows, ledger, changes },
            )
    }

    /// A meal at a canteen, by what the register knows of who eats.
    pub(crate) fn decide_meal(&mut self, at: At, meal: &Meal) -> Result<MealOutcome, Refusal> {
        self.adopt_district(at);
        let diner = self.diner(&meal.resident);
        self.subsidies.canteen.meal(at, meal, diner, &mut self.changes)
    }

    fn adopt_district(&mut self, at: At) {
        let Subsidies { entitlements, settings, .. } = &mut self.subsidies;
        settings.adopt_district(at, self.level, entitlements.district(), &self.registers.rows);
    }

    fn diner(&self, resident: &str) -> Diner {
        let rows = &self.registers.rows;
        if rows.get("resident", resident.as_bytes()).is_none() {
            return Diner::Unknown;
        }
        let own = self.subsidies.entitlements.district().unwrap_or_default();
        let home = rows.text("resident", resident, "hukou_code12").unwrap_or_default();
        let died = death_of(self, resident);
        let policy = &self.subsidies.canteen.rules().policy;
        let entitled = policy.is_empty()
            || self.subsidies.entitlements.matched(policy, resident) == Matched::Full
// A restricted person is matched only when they ask, as they do here.
|| (rows.is_restricted(resident) && self.answers().today((policy, resident), &[]).is_some_and(|it| matches!(it.answer.outcome, claims::Outcome::Full { .. })));
        let has_moved =
            !old::NO_POPULATION.applies(self.level) && died.is_none() && !self.lives_here(resident);
        Diner::Known { in_area: home.starts_with(own) && !has_moved, entitled, died }
    }

    /// Whatever follows from the entry's rows and from its time: who matches which policy, and whose payments end.
    /// An entry of events alone, on which alarms may wait, leaves district-wide work to the leader's ticks.
    pub(crate) fn settle_subsidies(&mut self, at: At, only_events: bool) {
        if old::NO_SUBSIDIES.applies(self.level) {
            return;
        }
        for resident in std::mem::take(&mut self.subsidies.moved) {
            crate::migrate::settle_death(self, at, &resident);
        }
        let district = self.subsidies.settings.district_source(self.level);
        self.subsidies.entitlements.set_district_source(district);
        let Self { registers, subsidies, ledger, changes, clock_us, .. } = self;
        subsidies.payouts.keep_closed();
        let entry = &mut Entry { at, rows: &registers.rows, ledger, changes };
        if !subsidies.claims.is_dated() {
            subsidies.draft_on(entry);
        } else if !only_events {
            recomputing::go_on(subsidies, entry);
        }
        let Subsidies { entitlements, claims, .. } = subsidies;
        let helped = |resident: &str| help_of(claims, resident);
        let money = |resident: &str, month, together: &Together| {
            money_of(claims, resident, (month, together))
        };
        let records = Records { rows: &registers.rows, helped: &helped, money: &money };
        let people_max = match (claims.is_dated() && entitlements.is_matching(), only_events) {
            (false, _) => PEOPLE_AN_ENTRY,
            (true, true) => 0,
            (true, false) => PEOPLE_A_LATER_ENTRY,
        };
        entitlements.settle(*clock_us, records, people_max, &mut |changed| {
            let row = vec![
                Cell::text(changed.resident),
                Cell::text(changed.policy),
                Cell::Int(at.index as i64),
                Cell::text(changed.before.as_str()),
                Cell::text(changed.after.as_str()),
                Cell::Time(at.time_us),
            ];
            changes.append("entitlement", row);
        });
        if !entitlements.has_no_policies() {
            self.adopt_district(at);
        }
        recomputing::plan(&mut self.subsidies, at);
    }
}

/// The day of somebody's death in days since 1970, and since when the register has known of it. Where it has no day,
/// the death counts from the day of its row.
pub(crate) fn death_of(state: &State, resident: &str) -> Option<(i32, i64)> {
    let population = Some(state.population()).filter(|it| !it.is_alive(resident))?;
    let mut row = state.rows().row(civil::position("resident")?, Key::of(resident))?;
    let own_us = match row.nth(civil::table("resident")?.position("as_of")?) {
        Some(CellRef::Time(known_us)) => known_us,
        _ => state.clock_us,
    };
    let known_us = population.death_reported_us(resident).unwrap_or(own_us).min(state.clock_us);
    Some((population.died(resident).unwrap_or_else(|| state.register_day(known_us)), known_us))
}

/// What a step answers.
pub(crate) fn reply<T>(said: Result<T, Refusal>, of: impl FnOnce(Box<T>) -> Reply) -> Reply {
    said.map_or_else(Reply::Refused, |said| of(Box::new(said)))
}
