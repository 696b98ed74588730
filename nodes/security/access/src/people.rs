//! Accounts, their passwords and roles; settings; and what is done in an emergency.

use crate::account::{Account, Grant, Kind, Lock, Password, Phc, Wanted, rights_of};
use crate::area::Area;
use crate::by::By;
use crate::check::{self, full, missing, refuse};
use crate::emergency::{Cause, Emergency};
use crate::messages;
use crate::pass::What;
use crate::right::Right;
use crate::room::{Access, Done};
use crate::settings::Settings;
use schema::{At, Refusal};
use std::sync::Arc;

const ACCOUNTS_MAX: usize = 20_000;
/// Together with those of accounts that are gone.
const NAMES_MAX: usize = 200_000;
const GRANTS_MAX: usize = 16;
const MINUTE_US: i64 = 60 * 1_000_000;

impl Access {
    /// The feeds that an administrator gave to an account; `*` stands for all.
    pub fn feeds_of(&self, name: &str) -> &[String] {
        self.feeds.get(name).map_or(&[], Vec::as_slice)
    }

    /// Whether an account of this name was removed.
    pub fn is_removed(&self, name: &str) -> bool {
        self.gone.contains(name)
    }

    /// Lets an account's password open only a session in which its holder chooses another.
    pub fn make_password_temporary(&mut self, name: &str) -> Result<(), Refusal> {
        self.change(name, |it| it.password.iter_mut().for_each(|it| it.is_temporary = true))
    }

    pub(crate) fn set_feeds(&mut self, name: &str, feeds: &[String]) -> Result<Done, Refusal> {
        self.known(name)?;
        self.feeds.insert(name.to_owned(), feeds.to_vec());
        Ok(Done::to(name, feeds.join(", ")))
    }

    pub(crate) fn found(
        &mut self,
        at: At,
        by: &By,
        (name, title): (&str, &str),
        password: &Phc,
    ) -> Result<Done, Refusal> {
        let owner = Grant {
            role: "owner".to_owned(),
            area: Area::Whole,
            purpose: String::new(),
            ends_us: None,
        };
        let wanted = Wanted {
            name: name.to_owned(),
            kind: Kind::Person,
            title: title.to_owned(),
            grants: vec![owner],
            subject: String::new(),
        };
        let done = self.set_account(at, by, &wanted)?;
        let password = Password { phc: password.clone(), set_us: at.time_us, is_temporary: false };
        self.change(name, |account| account.password = Some(password))?;
        Ok(done)
    }

    pub(crate) fn set_account(
        &mut self,
        at: At,
        by: &By,
        wanted: &Wanted,
    ) -> Result<Done, Refusal> {
        let Wanted { name, kind, title, grants, subject } = wanted;
        let grants = self.settled(name, *kind, grants)?;
        let known = self.accounts.get(name).map(|known| known.as_ref().clone());
        let mut account = match known {
            Some(known) if known.kind != *kind => {
                return refuse(format!("{name} is a {}, and that stays", known.kind.as_str()));
            }
            Some(known) => known,
            None => self.new_account(at, by, name, *kind)?,
        };
        let holder = self.subjects.get(subject).filter(|holder| *holder != name);
        if let Some(holder) = holder {
            return refuse(format!("{holder} is known to the provider as {subject} already"));
        }
        if !subject.is_empty() && *kind == Kind::Program {
            return refuse(format!("{name} is a program: a provider knows people"));
        }
        self.subjects.remove(&account.subject);
        if !subject.is_empty() {
            self.subjects.insert(subject.clone(), name.clone());
        }
        account.subject.clone_from(subject);
        account.title.clone_from(title);
        account.grants = grants;
        let detail: Vec<String> = account.grants.iter().map(ToString::to_string).collect();
        self.accounts.insert(name.clone(), Arc::new(account));
        Ok(Done::to(name, detail.join("; ")))
    }

    pub(crate) fn new_account(
        &self,
        at: At,
        by: &By,
        name: &str,
        kind: Kind,
    ) -> Result<Account, Refusal> {
        if self.gone.contains(name) {
            return refuse(messages::account_name_used(name));
        }
        let names = self.accounts.len() + self.gone.len();
        if self.accounts.len() >= ACCOUNTS_MAX || names >= NAMES_MAX {
            return full(format!("{ACCOUNTS_MAX} accounts are kept, and there are as many"));
        }
        Ok(Account {
            name: name.to_owned(),
            kind,
            title: String::new(),
            grants: Vec::new(),
            subject: String::new(),
            password: None,
            locked: None,
            failures: 0,
            made_us: at.time_us,
            made_by: by.name.clone(),
            used_us: 0,
        })
    }

    /// Roles as they are kept: with a purpose each, and one area for all that add up.
    pub(crate) fn settled(
        &self,
        name: &str,
        kind: Kind,
        grants: &[Grant],
    ) -> Result<Vec<Grant>, Refusal> {
        if grants.len() > GRANTS_MAX {
            return check::invalid(format!("{name} may have {GRANTS_MAX} roles at most"));
        }
        let mut kept: Vec<Grant> = Vec::new();
        for grant in grants {
            let role = self.roles.named(&grant.role)?;
            check::line("the purpose", &grant.purpose, check::TEXT_BYTES_MAX)?;
            let said = grant.purpose.trim();
            let purpose = if said.is_empty() { &role.purpose } else { said };
            let grant = Grant {
                role: role.name.clone(),
                area: grant.area.settled()?,
                purpose: purpose.to_owned(),
                ends_us: grant.ends_us,
            };
            if kind == Kind::Program && role.rights.has(Right::Administer) {
                return refuse(format!(
                    "{name} is a program and cannot be {}: accounts are administered by people",
                    role.name
                ));
            }
            let same = kept.iter().find(|each| each.purpose == grant.purpose);
            if let Some(other) = same.filter(|each| each.area != grant.area) {
                return refuse(format!(
                    "roles for one purpose add up, so they have one area: {name} would be {other}, and {grant}; \
                     name another purpose for one of them"
                ));
            }
            if !kept.iter().any(|each| each.role == grant.role && each.purpose == grant.purpose) {
                kept.push(grant);
            }
        }
        self.apart(name, rights_of(kept.iter(), &self.roles))?;
        Ok(kept)
    }

    pub(crate) fn change(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut Account),
    ) -> Result<(), Refusal> {
        let mut account = self.known(name)?.as_ref().clone();
        change(&mut account);
        self.accounts.insert(name.to_owned(), Arc::new(account));
        Ok(())
    }

    pub(crate) fn set_password(
        &mut self,
        at: At,
        by: &By,
        name: &str,
        password: &Phc,
    ) -> Result<Done, Refusal> {
        if self.known(name)?.kind == Kind::Program {
            return refuse(format!("{name} is a program: issue a token instead of a password"));
        }
        let is_temporary = by.name != name;
        if !is_temporary && self.known(name)?.has_temporary_password() && !self.is_let_in(by) {
            self.invite_to_enrol(at, name);
        }
        let password = Password { phc: password.clone(), set_us: at.time_us, is_temporary };
        self.change(name, |account| {
            account.password = Some(password);
            account.failures = 0;
        })?;
        self.failures.clear_all(name);
        self.passes.end_of(name, |pass| matches!(pass.what, What::SignIn(_)));
        Ok(Done::to(name, if is_temporary { "good for setting another one" } else { "" }))
    }

    pub(crate) fn lock(&mut self, at: At, by: &By, name: &str) -> Result<Done, Refusal> {
        let lock = Lock { by: by.name.clone(), at_us: at.time_us };
        self.change(name, |account| {
            account.locked.get_or_insert(lock);
        })?;
        self.passes.end_of(name, |pass| matches!(pass.what, What::SignIn(_)));
        Ok(Done::to(name, ""))
    }

    pub(crate) fn unlock(&mut self, name: &str) -> Result<Done, Refusal> {
        self.change(name, |account| {
            account.locked = None;
            account.failures = 0;
        })?;
        self.failures.clear_all(name);
        self.forget_wrong_codes(name);
        Ok(Done::to(name, ""))
    }

    pub(crate) fn remove(&mut self, name: &str) -> Result<Done, Refusal> {
        let subject = self.known(name)?.subject.clone();
        self.accounts.remove(name);
        self.subjects.remove(&subject);
        self.authenticators.remove(name);
        self.invited_until_us.remove(name);
        self.feeds.remove(name);
        self.gone.insert(name.to_owned());
        self.passes.end_of(name, |_| true);
        self.failures.clear_all(name);
        Ok(Done::to(name, ""))
    }

    pub(crate) fn reset(
        &mut self,
        at: At,
        by: &By,
        name: &str,
        password: &Phc,
    ) -> Result<Done, Refusal> {
        let administers = |account: &Account| {
            rights_of(account.grants.iter(), &self.roles).has(Right::Administer)
        };
        if !self.account(name).is_some_and(administers) {
            let known: Vec<&str> = self
                .accounts()
                .filter(|account| administers(account))
                .map(|account| account.name.as_str())
                .take(5)
                .collect();
            return missing(format!(
                "{name:?} administers no accounts: {} can be let in again here, and lets in everybody else",
                known.join(" or ")
            ));
        }
        self.unlock(name)?;
        self.authenticators.remove(name);
        self.invited_until_us.remove(name);
        self.set_password(at, by, name, password)?;
        let cause = Cause::Reset { account: name.to_owned() };
        let number = self.emergencies.add(emergency(at, by, cause))?;
        Ok(Done { emergency: Some(number), ..Done::to(name, "") })
    }

    pub(crate) fn break_glass(
        &mut self,
        at: At,
        by: &By,
        resident: &str,
        reason: &str,
    ) -> Result<Done, Refusal> {
        let until_us = at.time_us.saturating_add(i64::from(self.settings.glass_min) * MINUTE_US);
        let (resident, reason) = (resident.to_owned(), reason.trim().to_owned());
        let cause = Cause::Glass { resident: resident.clone(), until_us, reason: reason.clone() };
        let number = self.emergencies.add(emergency(at, by, cause))?;
        let detail = format!("until {}", schema::utc::text(until_us));
        let people = vec![resident];
        let emergency = Some(number);
        Ok(Done { object: format!("emergency {number}"), detail, people, reason, emergency })
    }

    pub(crate) fn review(&mut self, number: u64, found: &str) -> Result<Done, Refusal> {
        let by = self.emergencies.get(number)?.by.clone();
        self.emergencies.seen(number);
        Ok(Done::to(format!("emergency {number} of {by}"), found))
    }

    pub(crate) fn set_settings(&mut self, by: &By, settings: &Settings) -> Result<Done, Refusal> {
        // Whoever shuts a door has to stand on the right side of it.
        settings.administers_from(by.from)?;
        let has_two = |account: &Account| {
            let mut passes = self.passes_of(&account.name);
            passes.any(|pass| matches!(&pass.what, What::SignIn(shown) if shown.second_factor))
        };
        let is_new = settings.second_factor && !self.settings.second_factor;
        if is_new && !self.accounts().any(|each| each.keeps(&self.roles) && has_two(each)) {
            let advice = if self.is_upgraded() {
                "with hearth account totp enrol"
            } else {
                "or leave second_factor out"
            };
            return refuse(format!(
                "nobody who administers accounts has signed in with a second factor yet: do so first, so that it is \
                 known to work, {advice}"
            ));
        }
        self.settings = Arc::new(settings.clone());
        Ok(Done::to("", format!("{settings:?}")))
    }

    pub(crate) fn drop_role(&mut self, name: &str) -> Result<Done, Refusal> {
        let has_it = |account: &&Account| account.grants.iter().any(|grant| grant.role == name);
        if let Some(account) = self.accounts().find(has_it) {
            return refuse(messages::role_in_use(&account.name, name));
        }
        self.roles.drop(name)?;
        Ok(Done::to(name, ""))
    }
}

fn emergency(at: At, by: &By, cause: Cause) -> Emergency {
    Emergency { number: 0, by: by.name.clone(), from: by.place(), at_us: at.time_us, cause }
}
