//! The texts, and who matches them: followed row by row, and made anew where a text or a day changes much.

use crate::district::DistrictSource;
use crate::income::Money;
use crate::layout::Register;
use crate::marks::{Everybody, Matched};
use crate::matches::{Matches, View};
use crate::moment::Moment;
use crate::policies_in_force::PoliciesInForce;
use crate::sweep::{Matching, Sweep};
use crate::texts::{PolicyText, PolicyTexts, TEXT_BYTES_MAX};
use policies::{Date, Month, Policy, Together};
use registers::Rows;
use schema::Zone;
use schema::table::Table;
use schema::{At, Cells, Changes, Key, Refusal, RowSource as _};
use std::collections::BTreeSet;
use std::sync::Arc;

/// What is on record of people.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Records")]
pub struct Records<'a> {
    pub rows: &'a Rows,
    /// The policies whose help a resident is given by decisions, beside what the register of subsidies says.
    /// Whoever changes that calls [`Entitlements::look_at`].
    pub helped: &'a dyn Fn(&str) -> Vec<String>,
    /// What decisions give a resident in a month, where policies count for each other so; the same holds for changes.
    pub money: &'a dyn Fn(&str, Month, &Together) -> Vec<Money>,
}

/// Somebody begins or ceases to match a policy in full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transition<'a> {
    pub resident: &'a str,
    pub policy: &'a str,
    pub before: Matched,
    pub after: Matched,
}

/// The texts are stored, and how far everybody is matched anew; everything else is derived from them and the
/// registers.
#[derive(Debug, Default)]
pub struct Entitlements {
    pub(crate) texts: PolicyTexts,
    /// By which questions about one person are answered.
    pub(crate) policies: Arc<PoliciesInForce>,
    /// How the codes of regions in the district begin.
    pub(crate) district: Option<String>,
    district_source: DistrictSource,
    pub(crate) zone: Zone,
    /// How everybody matches, since all were looked at last.
    pub(crate) shown: Matches,
    sweep: Option<Sweep>,
    /// Whom a changed row concerns.
    marked: BTreeSet<String>,
    /// Whom a row concerns that may be about to change.
    announced: BTreeSet<String>,
    /// A text came into force or left it.
    has_new_texts: bool,
    has_new_regions: bool,
}

/// The same people match the same texts.
impl PartialEq for Entitlements {
    fn eq(&self, other: &Self) -> bool {
        self.texts == other.texts
            && self.shown.everybody == other.shown.everybody
            && self.matching() == other.matching()
    }
}

impl Entitlements {
    /// Everything that follows from texts and registers at a time of the log.
    pub fn restore(
        texts: PolicyTexts,
        matching: Option<&Matching>,
        now_us: i64,
        zone: Zone,
        district_source: DistrictSource,
        records: Records<'_>,
    ) -> Self {
        let mut restored =
            Self { texts, district_source, zone, has_new_texts: true, ..Self::default() };
        let Some(stored) = matching else {
            restored.settle(now_us, records, usize::MAX, &mut |_| {});
            return restored;
        };
        let on = |day: i32| Moment::on(Date::of_days(day).unwrap_or(Date::LAST));
        let old = Arc::new(PoliciesInForce::of_texts(&restored.texts, &stored.texts));
        let view = View::new(old, stored.district.clone(), on(stored.day));
        let mut all = Sweep::new(view, true, &restored.shown);
        all.advance((usize::MAX, None), records, &restored.shown);
        restored.shown = all.finish().0;
        restored.renew(records.rows);
        let view = restored.view(on(stored.new_day));
        restored.sweep = Some(Sweep::restore(view, stored, records, &restored.shown));
        restored
    }

    /// A copy that answers questions about single people. It has nobody's match, and so costs little.
    #[must_use]
    pub fn without_matches(&self) -> Self {
        Self {
            texts: self.texts.clone(),
            policies: Arc::clone(&self.policies),
            district: self.district.clone(),
            zone: self.zone.clone(),
            ..Self::default()
        }
    }

    /// Everybody is matched anew, since today may become yesterday.
    pub fn change_zone(&mut self, zone: Zone) {
        self.zone = zone;
        self.has_new_texts = true;
    }

    /// Takes effect with the next [`Self::settle`].
    pub fn set_district_source(&mut self, source: DistrictSource) {
        self.has_new_regions |= source != self.district_source;
        self.district_source = source;
    }

    /// What the policies in force are to each other.
    pub fn together(&self) -> Together {
        self.policies.together.clone()
    }

    /// How far everybody is matched anew, for a snapshot; nothing where nobody is.
    pub fn matching(&self) -> Option<Matching> {
        self.sweep.as_ref().map(|sweep| sweep.stored(&self.shown))
    }

    /// Whether there is more to do in the next entry.
    pub fn is_matching(&self) -> bool {
        self.sweep.is_some()
    }

    pub fn texts(&self) -> &PolicyTexts {
        &self.texts
    }

    /// Takes a text that is to be approved.
    pub fn push(
        &mut self,
        at: At,
        text: &str,
        author: &str,
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        if text.len() <= TEXT_BYTES_MAX {
            self.fits(text)?;
        }
        self.texts.push(at, text, author, changes)
    }

    /// Refuses a text that would make a circle with those in force. What has other faults is somebody else's.
    fn fits(&mut self, text: &str) -> Result<(), Refusal> {
        let Ok(policy) = Policy::parse(text) else {
            return Ok(());
        };
        if self.has_new_texts {
            self.policies = Arc::new(PoliciesInForce::of(&self.texts, &self.policies));
        }
        let others = self.policies.all.iter().map(|placed| &placed.known.policy);
        let others: Vec<&Policy> = others.filter(|other| other.id != policy.id).collect();
        let fits = policy.fits(&others);
        fits.map_err(|fault| Refusal::invalid(format!("the text does not fit the others: {fault}")))
    }

    /// Puts a text into force, in place of the policy's older one.
    pub fn approve(
        &mut self,
        at: At,
        (policy, digest): (&str, &str),
        approver: &str,
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        // Others may have come into force since it was pushed.
        if let Some(text) = self.texts.text(digest).map(str::to_owned) {
            self.fits(&text)?;
        }
        let approved = self.texts.approve(at, (policy, digest), approver, changes)?;
        self.has_new_texts = true;
        Ok(approved)
    }

    /// Ends a text that waits or is in force. No older one takes its place.
    pub fn withdraw(
        &mut self,
        at: At,
        (policy, digest): (&str, &str),
        (actor, reason): (&str, &str),
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        let is_in_force = self.texts.get(policy, digest).is_some_and(|text| text.slot.is_some());
        let withdrawn = self.texts.withdraw(at, (policy, digest), (actor, reason), changes)?;
        self.has_new_texts |= is_in_force;
        Ok(withdrawn)
    }

    /// Marks whom a row concerns that has changed: whom it leads to, and whom it led to when it was announced.
    pub fn follow(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.marked.append(&mut self.announced);
        self.mark_row(table, key, rows);
    }

    /// A row may be about to change: whom it leads to now counts if [`Self::follow`] comes next.
    pub fn announce(&mut self, table: &Table, key: &str, rows: &Rows) {
        if self.has_no_policies() {
            return;
        }
        let marked = std::mem::take(&mut self.marked);
        self.mark_row(table, key, rows);
        self.announced = std::mem::replace(&mut self.marked, marked);
    }

    fn mark_row(&mut self, table: &Table, key: &str, rows: &Rows) {
        if self.district_source.reads(table.name) {
            self.has_new_regions = true;
        }
        if self.has_no_policies() {
            return;
        }
        let owner = |rows: &Rows| rows.text(table.name, key, "resident_key").map(str::to_owned);
        match table.name {
            "resident" => self.mark(key, rows),
            "household" if self.ask(|it| it.reads(Register::Household) || it.has_households()) => {
                let members = rows.homes().residents_of_household(key);
                self.marked.extend(members.into_iter().map(str::to_owned));
            }
            "resident_value" if self.ask(|it| it.reads(Register::Site)) => self.mark(key, rows),
            "household_value" if self.ask(|it| it.reads(Register::Site)) => {
                let members = rows.homes().residents_of_household(key);
                self.marked.extend(members.into_iter().map(str::to_owned));
            }
            "health_summary" if self.ask(|it| it.reads(Register::Health)) => self.mark(key, rows),
            "assessment" if self.ask(|it| it.reads(Register::Ability)) => {
                if let Some(resident) = owner(rows) {
                    self.mark(&resident, rows);
                }
            }
            "subsidy" if self.ask(|it| it.reads_help) => self.marked.extend(owner(rows)),
            _ => {}
        }
    }

    /// Marks somebody of whom something else than a register row has changed.
    pub fn look_at(&mut self, resident: &str, rows: &Rows) {
        if !self.has_no_policies() {
            self.mark(resident, rows);
        }
    }

    /// A person, and who lives with them where a policy asks for that.
    fn mark(&mut self, resident: &str, rows: &Rows) {
        self.marked.insert(resident.to_owned());
        if self.ask(PoliciesInForce::has_households)
            && let Some(household) = rows.text("resident", resident, "household_id")
        {
            let members = rows.homes().residents_of_household(household);
            self.marked.extend(members.into_iter().map(str::to_owned));
        }
    }

    /// Something that matters to the policies in force, or to those by which people are still shown.
    fn ask(&self, is_so: impl Fn(&PoliciesInForce) -> bool) -> bool {
        is_so(&self.policies) || is_so(&self.shown.view.policies)
    }

    pub fn has_no_policies(&self) -> bool {
        !self.ask(|policies| !policies.is_empty())
    }

    /// Matches whoever was marked and, up to `people_max`, whose day has come or whom a new text concerns.
    /// Tells what changed by it, in the order of keys.
    pub fn settle(
        &mut self,
        now_us: i64,
        records: Records<'_>,
        people_max: usize,
        tell: &mut dyn FnMut(Transition<'_>),
    ) {
        let is_new = self.renew(records.rows);
        self.begin(is_new, Moment::at(now_us, &self.zone));
        let marked = std::mem::take(&mut self.marked);
        let Some(mut sweep) = self.sweep.take() else {
            self.shown.match_again(&marked, records, tell);
            return;
        };
        sweep.follow(&marked, records);
        if !sweep.advance((people_max, None), records, &self.shown) {
            self.shown.match_again(&marked, records, tell);
            self.sweep = Some(sweep);
            return;
        }
        let (matches, changed) = sweep.finish();
        let old = std::mem::replace(&mut self.shown, matches);
        self.shown.tell(&old, &changed, tell);
    }

    /// Reads new texts and regions. True where people may match in another way by them.
    fn renew(&mut self, rows: &Rows) -> bool {
        let has_new_texts = std::mem::take(&mut self.has_new_texts);
        if has_new_texts {
            self.policies = Arc::new(PoliciesInForce::of(&self.texts, &self.policies));
        }
        let mut is_new = has_new_texts;
        if std::mem::take(&mut self.has_new_regions) || has_new_texts {
            let district = self.district_source.resolve(rows);
            is_new |= district != self.district;
            self.district = district;
        }
        is_new
    }

    fn view(&self, moment: Moment) -> View {
        View::new(Arc::clone(&self.policies), self.district.clone(), moment)
    }

    /// Begins to match everybody anew, or all whose day has come, where there is a reason.
    fn begin(&mut self, is_new: bool, moment: Moment) {
        // One that is under way is finished first, unless it would find what is out of date.
        if self.sweep.is_some() && !is_new {
            return;
        }
        let has_come = |day: Option<Date>| day.is_some_and(|day| day <= moment.today);
        let is_full = is_new || has_come(self.shown.next_version);
        if !is_full && !has_come(self.shown.soonest) {
            self.shown.view.pass_to(moment);
            return;
        }
        let view = self.view(moment);
        if view.policies.is_empty() && self.shown.everybody.len() == 0 {
            (self.shown, self.sweep) = (Matches::new(view, Everybody::default()), None);
            return;
        }
        self.sweep = Some(Sweep::new(view, is_full, &self.shown));
    }
}

pub(crate) fn key_of<'a>(resident: &Cells<'a>) -> Option<&'a str> {
    std::str::from_utf8(resident.clone().next_text()?).ok()
}

pub(crate) fn row_of<'a>(rows: &'a Rows, resident: &str) -> Option<Cells<'a>> {
    rows.row(Register::Resident.place(), Key::of(resident))
}
