//! Limits on administrators: they grant nothing beyond their own regions and end date, and they give neither
//! themselves nor another administrator more rights or a higher data class than they hold.
//!
//! Staffing is their job, so they may give others working roles that they lack, up to the class personal. A
//! sensitive role comes from an administrator who holds it. Under separation of duties there is none, and then it
//! comes from one for the whole district.

use crate::account::{Account, Grant, rights_of};
use crate::area::Area;
use crate::by::{By, Via};
use crate::check::refuse;
use crate::messages;
use crate::right::Right;
use crate::role::Role;
use crate::room::Access;
use crate::step::AccessStep;
use schema::{At, Class, Refusal};

/// Passed as the end of something that takes effect once, such as a lock.
const MOMENTARY: Option<i64> = Some(i64::MIN);

impl Access {
    pub(crate) fn check_delegation(
        &self,
        at: At,
        by: &By,
        step: &AccessStep,
    ) -> Result<(), Refusal> {
        let Via::Pass(id) = &by.via else { return Ok(()) };
        let provided = self.passes.by_id(id).map_or_default(|pass| pass.grants());
        let held = self.known(&by.name)?.grants.iter().chain(provided);
        let held = held.filter(|grant| grant.holds_at(at.time_us)).collect();
        Grantor { access: self, name: &by.name, held }.check(step)
    }
}

impl Account {
    /// Where the account has roles. An identity provider can give it roles anywhere at the next sign-in.
    fn areas(&self) -> impl Iterator<Item = &Area> {
        let provided = (!self.subject.is_empty()).then_some(&Area::Whole);
        provided.into_iter().chain(self.grants.iter().map(|grant| &grant.area))
    }

    pub fn lies_within(&self, caller: &crate::Caller) -> bool {
        self.areas().all(|own| caller.area.contains(own, &caller.regions))
    }
}

struct Grantor<'a> {
    access: &'a Access,
    name: &'a str,
    held: Vec<&'a Grant>,
}

impl Grantor<'_> {
    fn check(&self, step: &AccessStep) -> Result<(), Refusal> {
        match step {
            AccessStep::SetAccount(_, wanted) => {
                let before = self.manages(&wanted.name)?;
                let after = self.access.settled(&wanted.name, wanted.kind, &wanted.grants)?;
                // The roles of somebody who becomes an administrator all count as new.
                let is_promoted = self.administers(&after) && !self.administers(before);
                let mut added = after.iter().filter(|grant| is_promoted || !before.contains(grant));
                added.try_for_each(|grant| self.may_grant(grant, &wanted.name, &after))
            }
            // Whoever sets a password can sign in with it.
            AccessStep::SetPassword(_, name, _) | AccessStep::ResetTotp(_, name)
                if name != self.name =>
            {
                let grants = self.manages(name)?;
                grants.iter().try_for_each(|grant| self.may_grant(grant, name, grants))
            }
            AccessStep::IssueToken(_, token) if token.account != self.name => {
                let grants = self.manages(&token.account)?;
                grants.iter().try_for_each(|grant| {
                    let until = Grant { ends_us: Some(token.ends_us), ..grant.clone() };
                    self.may_grant(&until, &token.account, grants)
                })
            }
            AccessStep::SetFeeds(_, name, _) => {
                let grants = self.manages(name)?;
                if name == self.name {
                    self.holds(Right::RunFeeds, &Area::Whole, MOMENTARY)?;
                }
                grants.iter().try_for_each(|grant| self.may_grant(grant, name, grants))
            }
            AccessStep::Lock(_, name)
            | AccessStep::Unlock(_, name)
            | AccessStep::Remove(_, name) => self.manages(name).map(drop),
            AccessStep::End(_, id) => match self.access.passes.by_id(id) {
                Some(pass) if pass.account != self.name => self.manages(&pass.account).map(drop),
                _ => Ok(()),
            },
            // A proposal from before the upgrade was never checked against anybody's limits.
            AccessStep::Agree(_, number) => {
                self.holds(Right::Administer, &Area::Whole, MOMENTARY)?;
                self.access.proposals.waiting.get(number).map_or(Ok(()), |it| self.check(&it.step))
            }
            AccessStep::Decline(..)
            | AccessStep::SetSettings(..)
            | AccessStep::SetRole(..)
            | AccessStep::DropRole(..) => self.holds(Right::Administer, &Area::Whole, MOMENTARY),
            AccessStep::IssueJoin(..) => self.holds(Right::Operate, &Area::Whole, MOMENTARY),
            AccessStep::SetPassword(..)
            | AccessStep::IssueToken(..)
            | AccessStep::Found(..)
            | AccessStep::SignIn(..)
            | AccessStep::SignInWithCode(..)
            | AccessStep::EnrolTotp(..)
            | AccessStep::ConfirmTotp(..)
            | AccessStep::ResetTotp(..)
            | AccessStep::NoteUse(_)
            | AccessStep::Fail(_)
            | AccessStep::UseJoin(..)
            | AccessStep::Reset(..)
            | AccessStep::BreakGlass(..)
            | AccessStep::Review(..) => Ok(()),
        }
    }

    /// The roles of an account, if all of them lie in the grantor's regions.
    fn manages(&self, name: &str) -> Result<&[Grant], Refusal> {
        let Some(account) = self.access.account(name) else { return Ok(&[]) };
        account.areas().try_for_each(|area| self.holds(Right::Administer, area, MOMENTARY))?;
        Ok(&account.grants)
    }

    fn administers(&self, grants: &[Grant]) -> bool {
        rights_of(grants.iter(), &self.access.roles).has(Right::Administer)
    }

    /// `all` are the roles that the account has together with this one.
    fn may_grant(&self, grant: &Grant, to: &str, all: &[Grant]) -> Result<(), Refusal> {
        self.holds(Right::Administer, &grant.area, grant.ends_us)?;
        let role = self.access.roles.named(&grant.role)?;
        let own = self.covering(&grant.area, grant.ends_us);
        let is_held = own.iter().any(|own| self.includes(own, role));
        let is_staffing = role.class < Class::Sensitive || self.is_last_resort(role);
        if is_held || (is_staffing && to != self.name && !self.administers(all)) {
            return Ok(());
        }
        refuse(messages::role_exceeds_grantor(&role.name, to, self.name))
    }

    fn includes(&self, grant: &Grant, role: &Role) -> bool {
        self.access.roles.get(&grant.role).is_some_and(|own| {
            role.rights.without(own.rights).is_empty()
                && role.class <= own.class
                && (own.free_sql || !role.free_sql)
        })
    }

    /// Whether the grantor administers the whole district, and no administrator holds the role there for good.
    fn is_last_resort(&self, role: &Role) -> bool {
        let administrators =
            self.access.accounts.values().filter(|it| self.administers(&it.grants));
        let mut grants = administrators.flat_map(|it| &it.grants);
        self.holds(Right::Administer, &Area::Whole, MOMENTARY).is_ok()
            && !grants
                .any(|it| it.area == Area::Whole && it.ends_us.is_none() && self.includes(it, role))
    }

    fn holds(&self, right: Right, area: &Area, ends_us: Option<i64>) -> Result<(), Refusal> {
        let holds_until = |ends_us| {
            rights_of(self.covering(area, ends_us).into_iter(), &self.access.roles).has(right)
        };
        let (name, right) = (self.name, right.as_str());
        if !holds_until(MOMENTARY) {
            let place = area
                .prefixes()
                .map_or_else(|| "the whole district".to_owned(), |all| all.join(","));
            return refuse(messages::right_required(right, place, name));
        }
        if !holds_until(ends_us) {
            return refuse(messages::outlasts_grantor(name, right));
        }
        Ok(())
    }

    /// The grantor's roles that span an area and last at least until an end; `None` is for ever.
    fn covering(&self, area: &Area, ends_us: Option<i64>) -> Vec<&Grant> {
        let lasts = |own: &Grant| own.ends_us.unwrap_or(i64::MAX) >= ends_us.unwrap_or(i64::MAX);
        self.held
            .iter()
            .copied()
            .filter(|own| own.area.contains(area, &self.access.regions) && lasts(own))
            .collect()
    }
}
