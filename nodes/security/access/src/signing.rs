//! Signing in and out, failed tries, and service tokens.

use crate::account::{Account, Grant, Kind, Phc, rights_of};
use crate::by::By;
use crate::check::{full, missing, refuse};
use crate::diary::Seen;
use crate::emergency::Cause;
use crate::messages;
use crate::pass::{Pass, SignIn, Token, WantedToken, What};
use crate::right::{Right, Rights};
use crate::room::{Access, Done};
use crate::step::{AccessStep, NewSignIn, Provided};
use core::net::IpAddr;
use schema::{At, Refusal};
use std::sync::Arc;

/// Beyond so many, a new sign-in of somebody ends another. Every connection of a database tool is one.
pub(crate) const SIGN_INS_OF_ONE_MAX: usize = 32;
const TOKENS_OF_ONE_MAX: usize = 32;
/// Of one label: the one in use and its successor.
const TOKENS_OF_LABEL_MAX: usize = 2;
/// Sign-ins and tokens of everybody.
const PASSES_MAX: usize = 200_000;
/// Failed sign-ins of an account in a row, from wherever. NIST SP 800-63B-4 allows no more.
const FAILURES_MAX: u32 = 100;
const DAY_US: i64 = 24 * 3_600 * 1_000_000;
const TOKEN_DAYS_MAX: i64 = 366;
/// So long it is still said when a token ended.
const ENDED_TOKEN_DAYS: i64 = 30;

impl Access {
    /// The hash that a typed password is compared with. Without one the door does the same work and says the same
    /// words, so that nobody learns which names there are. Refused while who tries has to wait.
    pub fn password_of(
        &self,
        name: &str,
        from: IpAddr,
        now_us: i64,
    ) -> Result<Option<&Phc>, Refusal> {
        self.may_try(name, Some(from), now_us)?;
        Ok(self.account(name).and_then(|known| known.password.as_ref()).map(|known| &known.phc))
    }

    fn may_try(&self, name: &str, from: Option<IpAddr>, now_us: i64) -> Result<(), Refusal> {
        let is_home = from.is_some_and(|from| from.to_canonical().is_loopback());
        if is_home && self.administrators() == [name] {
            return Ok(());
        }
        let failures = self.account(name).map_or(0, |account| account.failures);
        if failures >= FAILURES_MAX {
            return refuse(messages::account_locked_by_failures(failures, name));
        }
        let wait = from.and_then(|from| self.failures.wait(&self.settings, name, from));
        let Some((times, until_us)) = wait.filter(|(_, until_us)| now_us < *until_us) else {
            return Ok(());
        };
        let left_s = (until_us - now_us + 999_999) / 1_000_000;
        refuse(messages::sign_in_delayed(times, name, left_s))
    }

    /// What doors have seen: nobody's step, and nothing of it is refused.
    pub(crate) fn report(&mut self, at: At, step: &AccessStep, lines: &mut Vec<Seen>) {
        match step {
            AccessStep::NoteUse(uses) => {
                for used in uses {
                    let used_us = used.at_us.min(at.time_us);
                    if let Some(account) = self.passes.note_use(&used.id, used_us) {
                        // The account is there: its passes end with it.
                        let _ = self
                            .change(&account, |known| known.used_us = known.used_us.max(used_us));
                    }
                }
            }
            AccessStep::Fail(failures) => {
                for failure in
                    failures.iter().filter(|each| crate::check::name("", &each.name).is_ok())
                {
                    self.failures.add(&failure.name, failure.from, at.time_us);
                    // Names that nobody has are tried as well.
                    let _ = self.change(&failure.name, |known| {
                        known.failures = known.failures.saturating_add(1);
                    });
                    lines.push(Seen {
                        who: failure.name.clone(),
                        came_from: failure.from.to_canonical().to_string(),
                        action: step.as_str().to_owned(),
                        ..Seen::default()
                    });
                }
            }
            _ => {}
        }
    }

    pub(crate) fn sign_in(&mut self, at: At, by: &By, wanted: &NewSignIn) -> Result<Done, Refusal> {
        if self.passes.get(&wanted.token).is_some() {
            return refuse("this sign-in is there already: make a new one");
        }
        if let Some(provided) = &wanted.provided {
            self.provide(at, by, provided)?;
        }
        let account = Arc::clone(self.known(&by.name)?);
        let name = &account.name;
        if wanted.provided.is_none() {
            self.may_try(name, by.from, at.time_us)?;
            if account.password.is_none() {
                return refuse(format!("{name} has no password: ask for one, or show a token"));
            }
        }
        if let Some(lock) = &account.locked {
            return refuse(messages::account_locked(name, &lock.by));
        }
        self.second_factor(at, by, &account, wanted)?;
        let provided = wanted.provided.as_ref().map_or(&[][..], |provided| &provided.grants);
        let grants = self.beside(&account, provided)?;
        self.make_room(name, at.time_us)?;
        let sign_in = SignIn {
            from: by.from,
            with_password: wanted.provided.is_none(),
            second_factor: wanted.second_factor,
            grants,
        };
        let pass = Pass {
            id: self.passes.next_id(),
            account: name.clone(),
            purpose: wanted.purpose.clone(),
            made_us: at.time_us,
            used_us: at.time_us,
            what: What::SignIn(sign_in),
        };
        let id = pass.id.clone();
        self.passes.add(wanted.token, pass);
        self.change(name, |account| {
            account.failures = 0;
            account.used_us = at.time_us;
        })?;
        if let Some(from) = by.from {
            self.failures.clear(name, from);
        }
        Ok(Done::to(id, if wanted.second_factor { "with a second factor" } else { "" }))
    }

    /// The account of whom a provider vouches for. The first time it is made; it has no roles of its own.
    fn provide(&mut self, at: At, by: &By, provided: &Provided) -> Result<(), Refusal> {
        let Provided { subject, title, .. } = provided;
        if let Some(known) = self.subjects.get(subject) {
            if *known != by.name {
                return refuse(format!(
                    "the provider's {subject} is {known} here, not {}",
                    by.name
                ));
            }
            return self.change(&by.name, |account| account.title.clone_from(title));
        }
        crate::check::name("account", &by.name)?;
        if self.accounts.contains_key(&by.name) {
            return refuse(format!(
                "{} is an account already and not the provider's {subject}: somebody who administers accounts can \
                 join the two",
                by.name
            ));
        }
        let mut account = self.new_account(at, by, &by.name, Kind::Person)?;
        account.subject.clone_from(subject);
        account.title.clone_from(title);
        self.subjects.insert(subject.clone(), by.name.clone());
        self.accounts.insert(by.name.clone(), Arc::new(account));
        Ok(())
    }

    /// Whoever was let in again at a node comes in there, until somebody has looked at it.
    pub(crate) fn is_let_in(&self, by: &By) -> bool {
        let is_reset =
            |cause: &Cause| matches!(cause, Cause::Reset { account } if *account == by.name);
        by.is_at_home() && self.emergencies().any(|each| is_reset(&each.cause))
    }

    fn second_factor(
        &mut self,
        at: At,
        by: &By,
        account: &Account,
        wanted: &NewSignIn,
    ) -> Result<(), Refusal> {
        let (name, with_password) = (&account.name, wanted.provided.is_none());
        if wanted.second_factor {
            // Somebody who has a certificate needs no invitation to enrol.
            if self.invited_until_us.remove(name).is_some() {
                self.passes.end_of(name, Pass::is_by_password_alone);
            }
            return Ok(());
        }
        if with_password && self.has_totp(name) {
            return refuse(messages::one_time_code_required(name));
        }
        let is_invited = self.invited_until_us.get(name).is_some_and(|us| at.time_us < *us);
        // These two only open a restricted session, and a provider's session would not be restricted.
        let is_setting_up = (is_invited || account.has_temporary_password())
            && (with_password || !self.is_upgraded());
        if !self.settings.second_factor || is_setting_up || self.is_let_in(by) {
            return Ok(());
        }
        let or_enrol = if self.is_upgraded() && with_password {
            ", or ask an administrator for hearth account totp reset, which lets you enrol an authenticator"
        } else {
            ""
        };
        refuse(format!(
            "{name} has to show a second factor: sign in with a client certificate as well{or_enrol}"
        ))
    }

    /// Roles of a provider's groups, as they add up with those that the account has.
    fn beside(&self, account: &Account, provided: &[Grant]) -> Result<Vec<Grant>, Refusal> {
        if provided.is_empty() {
            return Ok(Vec::new());
        }
        let all: Vec<Grant> = account.grants.iter().chain(provided).cloned().collect();
        let all = self.settled(&account.name, account.kind, &all)?;
        Ok(all.into_iter().filter(|grant| !account.grants.contains(grant)).collect())
    }

    /// At the limit the least recently used session ends; before the upgrade, the oldest.
    fn make_room(&mut self, name: &str, now_us: i64) -> Result<(), Refusal> {
        let is_over = |access: &Self, pass: &Pass| access.alive(pass, None, now_us).is_err();
        let own = self.passes.of(name).filter(|pass| pass.token().is_none());
        let mut live: Vec<(i64, String)> = Vec::new();
        let mut ended: Vec<String> = Vec::new();
        for pass in own {
            if is_over(self, pass) {
                ended.push(pass.id.clone());
            } else {
                let time_us = if self.is_upgraded() { pass.used_us } else { pass.made_us };
                live.push((time_us, pass.id.clone()));
            }
        }
        live.sort();
        let too_many = (live.len() + 1).saturating_sub(SIGN_INS_OF_ONE_MAX);
        ended.extend(live.into_iter().take(too_many).map(|(_, id)| id));
        if self.passes.len() - ended.len() >= PASSES_MAX {
            let all =
                self.passes.all().filter(|pass| pass.token().is_none() && is_over(self, pass));
            ended.extend(all.map(|pass| pass.id.clone()));
        }
        for id in ended {
            self.passes.end(&id);
        }
        if self.passes.len() >= PASSES_MAX {
            return full(format!(
                "{PASSES_MAX} sign-ins and tokens are kept, and there are as many"
            ));
        }
        Ok(())
    }

    pub(crate) fn end(&mut self, id: &str) -> Result<Done, Refusal> {
        let Some(pass) = self.passes.by_id(id) else {
            return missing(format!("no sign-in or token {id:?}"));
        };
        let detail = pass.token().map_or_else(String::new, |token| token.label.clone());
        let done = Done::to(format!("{id} of {}", pass.account), detail);
        self.passes.end(id);
        Ok(done)
    }

    pub(crate) fn issue_token(
        &mut self,
        at: At,
        by: &By,
        wanted: &WantedToken,
    ) -> Result<Done, Refusal> {
        let account = Arc::clone(self.known(&wanted.account)?);
        let (name, now_us) = (&account.name, at.time_us);
        let live = account.grants.iter().filter(|grant| grant.holds_at(now_us));
        let live: Vec<&Grant> = live.collect();
        let first = live.first().map_or("", |grant| &grant.purpose);
        let purpose = if wanted.purpose.is_empty() { first } else { &wanted.purpose };
        let grants = live.iter().copied().filter(|grant| grant.purpose == purpose);
        let rights = rights_of(grants, &self.roles);
        let administers = Rights::from_iter([Right::Administer]);
        if !wanted.scope.and(administers).is_empty() {
            return refuse(
                "accounts are administered by people who signed in: leave administer out",
            );
        }
        let beyond = wanted.scope.without(rights);
        if !beyond.is_empty() {
            return refuse(format!(
                "{name} itself does not have {beyond} for {purpose:?}: give it a role that has, or leave it out"
            ));
        }
        let longest_us = now_us.saturating_add(TOKEN_DAYS_MAX * DAY_US);
        if wanted.ends_us <= now_us || wanted.ends_us > longest_us {
            let longest = schema::utc::text(longest_us);
            return refuse(format!("a token ends some time, {longest} at the latest"));
        }
        self.places_for(&account, wanted, now_us)?;
        let token = Token {
            label: wanted.label.clone(),
            scope: wanted.scope,
            networks: wanted.networks.clone(),
            ends_us: wanted.ends_us,
            made_by: by.name.clone(),
        };
        let detail = format!(
            "{} for {purpose}: {} until {}",
            token.label,
            token.scope,
            schema::utc::text(token.ends_us)
        );
        let pass = Pass {
            id: wanted.id.clone(),
            account: name.clone(),
            purpose: purpose.to_owned(),
            made_us: now_us,
            used_us: 0,
            what: What::Token(token),
        };
        self.passes.add(wanted.token, pass);
        Ok(Done::to(format!("{} of {name}", wanted.id), detail))
    }

    fn places_for(
        &mut self,
        account: &Account,
        wanted: &WantedToken,
        now_us: i64,
    ) -> Result<(), Refusal> {
        let name = &account.name;
        let is_old = |pass: &Pass| {
            let token = pass.token();
            token.is_some_and(|token| now_us - token.ends_us > ENDED_TOKEN_DAYS * DAY_US)
        };
        self.passes.end_of(name, is_old);
        if self.passes.by_id(&wanted.id).is_some() || self.passes.get(&wanted.token).is_some() {
            return refuse(format!("there is a token {} already: take another id", wanted.id));
        }
        let tokens = self.passes.of(name).filter_map(|pass| Some((pass, pass.token()?)));
        let tokens: Vec<_> = tokens.collect();
        let same = tokens.iter().filter(|(_, token)| token.label == wanted.label);
        let same = same.filter(|(_, token)| now_us < token.ends_us);
        let same: Vec<&str> = same.map(|(pass, _)| pass.id.as_str()).collect();
        if same.len() >= TOKENS_OF_LABEL_MAX {
            return refuse(format!(
                "{name} has tokens {} for {:?}, the old and the new one: end one of them first",
                same.join(" and "),
                wanted.label
            ));
        }
        if tokens.len() >= TOKENS_OF_ONE_MAX || self.passes.len() >= PASSES_MAX {
            return full(format!(
                "{name} has {} tokens, and that is the most: end one",
                tokens.len()
            ));
        }
        Ok(())
    }
}
