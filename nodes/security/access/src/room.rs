//! All accounts with what belongs to them, and the way of one step.

use crate::Right;
use crate::account::{Account, Kind, rights_of};
use crate::by::By;
use crate::check::{missing, refuse};
use crate::diary::{Diary, Seen};
use crate::emergency::{Emergencies, Emergency};
use crate::failures::Failures;
use crate::joins::Joins;
use crate::messages;
use crate::pass::{Digest, Pass, Passes};
use crate::proposal::{Proposal, Proposals};
use crate::role::Roles;
use crate::settings::Settings;
use crate::step::{AccessStep, Failure, NewSignIn, Stepped};
use crate::totp::Authenticator;
use imbl::{OrdMap, OrdSet};
use ledger::Hash;
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Access {
    /// A copy of the registers' hierarchy, which areas follow.
    #[serde(skip)]
    pub regions: schema::regions::Hierarchy,
    pub(crate) accounts: OrdMap<String, Arc<Account>>,
    /// Accounts by what an identity provider calls them.
    pub(crate) subjects: OrdMap<String, String>,
    /// Names of accounts that were removed.
    pub(crate) gone: OrdSet<String>,
    pub(crate) passes: Passes,
    pub roles: Roles,
    pub(crate) settings: Arc<Settings>,
    pub(crate) failures: Failures,
    pub(crate) joins: Joins,
    pub(crate) emergencies: Emergencies,
    pub(crate) proposals: Proposals,
    pub(crate) diary: Diary,
    #[serde(default, with = "schema::added")]
    pub authenticators: OrdMap<String, Authenticator>,
    /// Until when somebody who needs a second factor may sign in without one, in order to enrol.
    #[serde(default, with = "schema::added")]
    pub invited_until_us: OrdMap<String, i64>,
    /// The feeds that each account may send.
    #[serde(default, with = "schema::added")]
    pub feeds: OrdMap<String, Vec<String>>,
}

/// What a step did, for the diary.
#[derive(Debug, Default)]
pub(crate) struct Done {
    pub(crate) object: String,
    pub(crate) detail: String,
    pub(crate) people: Vec<String>,
    pub(crate) reason: String,
    pub(crate) emergency: Option<u64>,
}

impl Done {
    pub(crate) fn to(object: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { object: object.into(), detail: detail.into(), ..Self::default() }
    }
}

impl Access {
    /// Nobody was ever known here: whoever runs a node may make the first administrator.
    pub fn is_empty(&self) -> bool {
        self.accounts.is_empty()
    }

    /// By their names.
    pub fn accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.values().map(Arc::as_ref)
    }

    pub fn account(&self, name: &str) -> Option<&Account> {
        self.accounts.get(name).map(Arc::as_ref)
    }

    /// The account of whom an identity provider calls so.
    pub fn account_of_subject(&self, subject: &str) -> Option<&Account> {
        self.account(self.subjects.get(subject)?)
    }

    /// Sign-ins and service tokens of an account, also those that have ended by themselves.
    pub fn passes_of(&self, account: &str) -> impl Iterator<Item = &Pass> {
        self.passes.of(account).map(Arc::as_ref)
    }

    /// Whether this name is, or was, an account that may not work on the cases of a region.
    pub fn is_shut_out(&self, name: &str, region: &str, now_us: i64) -> bool {
        let Some(account) = self.account(name) else { return self.gone.contains(name) };
        // An identity provider's roles are known only during a session.
        if !account.subject.is_empty() {
            return account.locked.is_some();
        }
        let grants = account.grants.iter();
        let there = grants.filter(|it| it.holds_at(now_us) && it.area.has(region, &self.regions));
        account.locked.is_some() || !rights_of(there, &self.roles).has(Right::WorkOnCases)
    }

    /// The accounts that a name may mean: its own, or else those of the people who are shown by it.
    pub fn accounts_called(&self, name: &str) -> Vec<&str> {
        if let Some(account) = self.account(name) {
            return vec![&account.name];
        }
        let people = self.accounts().filter(|it| it.kind == Kind::Person && it.locked.is_none());
        people
            .filter(|it| !name.is_empty() && it.title == name)
            .map(|it| it.name.as_str())
            .collect()
    }

    pub fn roles(&self) -> &Roles {
        &self.roles
    }

    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// What waits for somebody else's word.
    pub fn proposals(&self, now_us: i64) -> impl Iterator<Item = &Proposal> {
        self.proposals.waiting(now_us)
    }

    /// What waits until somebody who audits has looked at it.
    pub fn emergencies(&self) -> impl Iterator<Item = &Emergency> {
        self.emergencies.waiting()
    }

    /// Visits the reasons of emergency accesses to a resident. The audit log has its own copy.
    pub fn visit_texts(&mut self, resident: &str, visit: &mut dyn FnMut(&mut String)) {
        self.emergencies.visit_texts(resident, visit);
    }

    /// Whether a machine that shows this secret may join.
    pub fn join_holds(&self, secret: &Digest, now_us: i64) -> Result<(), Refusal> {
        self.joins.check(secret, now_us)
    }

    /// Number and hash of the last row of `access_log`.
    pub fn head(&self) -> (u64, Hash) {
        self.diary.head()
    }

    pub(crate) fn known(&self, name: &str) -> Result<&Arc<Account>, Refusal> {
        self.accounts.get(name).map_or_else(|| missing(messages::account_not_found(name)), Ok)
    }

    /// Writes down who saw whom. Rows leave the node after this is committed.
    pub fn note(&mut self, at: At, seen: Vec<Seen>, changes: &mut Changes) -> Result<(), Refusal> {
        seen.iter().try_for_each(Seen::check)?;
        for seen in seen {
            self.diary.write(at, seen, changes);
        }
        Ok(())
    }

    /// Carries out one step. What is refused changes nothing, and the refusal says why and what would help.
    pub fn step(
        &mut self,
        at: At,
        step: &AccessStep,
        changes: &mut Changes,
    ) -> Result<Stepped, Refusal> {
        step.check()?;
        let mut lines = Vec::new();
        let Some(by) = step.by() else {
            self.report(at, step, &mut lines);
            self.note(at, lines, changes)?;
            return Ok(Stepped::Done);
        };
        let mut next = self.clone();
        let stepped = next.take(at, by, step, &mut lines)?;
        next.note(at, lines, changes)?;
        *self = next;
        Ok(stepped)
    }

    fn take(
        &mut self,
        at: At,
        by: &By,
        step: &AccessStep,
        lines: &mut Vec<Seen>,
    ) -> Result<Stepped, Refusal> {
        self.permit(at, by, step)?;
        if self.is_upgraded() {
            self.check_delegation(at, by, step)?;
        }
        if let AccessStep::SignInWithCode(_, _, code) | AccessStep::ConfirmTotp(_, code) = step
            && !self.use_code(&by.name, *code, at.time_us)?
        {
            let failure = by.from.map(|from| Failure { name: by.name.clone(), from });
            self.report(at, &AccessStep::Fail(failure.into_iter().collect()), lines);
            return Ok(Stepped::WrongCode);
        }
        if self.takes_two(step) {
            // What cannot be done is refused now, and not when somebody agrees to it.
            let mut tried = self.clone();
            tried.carry_out(at, by, step)?;
            tried.holds()?;
            let number = self.proposals.add(step, at.time_us)?;
            let done = Done::to(format!("proposal {number}"), step.as_str());
            lines.push(self.line(by, "propose", done));
            return Ok(Stepped::Waits(number));
        }
        let done = match step {
            AccessStep::Agree(_, number) => {
                let proposed = self.proposals.get(*number, at.time_us)?.step.clone();
                self.proposals.end(*number);
                if let Some(first) = proposed.by() {
                    let done = self.carry_out(at, first, &proposed)?;
                    lines.push(self.line(first, proposed.as_str(), done));
                }
                Done::to(format!("proposal {number}"), proposed.as_str())
            }
            AccessStep::Decline(_, number) => {
                let declined = self.proposals.get(*number, at.time_us)?.step.as_str();
                self.proposals.end(*number);
                Done::to(format!("proposal {number}"), declined)
            }
            _ => self.carry_out(at, by, step)?,
        };
        if step.moves_rights() {
            self.holds()?;
        }
        let stepped = done.emergency.map_or(Stepped::Done, Stepped::Emergency);
        lines.push(self.line(by, step.as_str(), done));
        Ok(stepped)
    }

    fn line(&self, by: &By, action: &str, done: Done) -> Seen {
        let roles = self.account(&by.name).into_iter().flat_map(|account| &account.grants);
        let roles: Vec<&str> = roles.map(|grant| grant.role.as_str()).collect();
        Seen {
            who: by.name.clone(),
            role: roles.join(", "),
            came_from: by.place(),
            action: action.to_owned(),
            object: done.object,
            detail: done.detail,
            rows: done.people.len() as u64,
            people: done.people,
            reason: done.reason,
            ..Seen::default()
        }
    }

    /// Whoever may do it: [`Self::permit`] was asked.
    fn carry_out(&mut self, at: At, by: &By, step: &AccessStep) -> Result<Done, Refusal> {
        match step {
            AccessStep::Found(_, name, title, password) => {
                self.found(at, by, (name, title), password)
            }
            AccessStep::SetAccount(_, wanted) => self.set_account(at, by, wanted),
            AccessStep::SetPassword(_, name, password) => self.set_password(at, by, name, password),
            AccessStep::Lock(_, name) => self.lock(at, by, name),
            AccessStep::Unlock(_, name) => self.unlock(name),
            AccessStep::Remove(_, name) => self.remove(name),
            AccessStep::SignIn(_, wanted) => self.sign_in(at, by, wanted),
            AccessStep::SignInWithCode(_, wanted, _) => {
                self.sign_in(at, by, &NewSignIn { second_factor: true, ..wanted.as_ref().clone() })
            }
            AccessStep::EnrolTotp(_, secret) => Ok(self.enrol_totp(&by.name, secret)),
            AccessStep::ConfirmTotp(..) => Ok(self.confirm_totp(by)),
            AccessStep::ResetTotp(_, name) => self.reset_totp(at, name),
            AccessStep::SetFeeds(_, name, feeds) => self.set_feeds(name, feeds),
            AccessStep::End(_, id) => self.end(id),
            AccessStep::IssueToken(_, wanted) => self.issue_token(at, by, wanted),
            AccessStep::IssueJoin(_, secret) => {
                self.joins.add(*secret, at.time_us)?;
                Ok(Done::default())
            }
            AccessStep::UseJoin(_, secret) => {
                let left = self.joins.take(secret, at.time_us)?;
                Ok(Done::to("", format!("good for {left} more")))
            }
            AccessStep::Reset(_, name, password) => self.reset(at, by, name, password),
            AccessStep::BreakGlass(_, resident, reason) => {
                self.break_glass(at, by, resident, reason)
            }
            AccessStep::Review(_, number, found) => self.review(*number, found),
            AccessStep::SetSettings(_, settings) => self.set_settings(by, settings),
            AccessStep::SetRole(_, role) => {
                self.roles.set(role)?;
                let detail = format!("{} up to {:?} for {}", role.rights, role.class, role.purpose);
                Ok(Done::to(&role.name, detail))
            }
            AccessStep::DropRole(_, name) => self.drop_role(name),
            // Reported, or taken apart before.
            AccessStep::NoteUse(_)
            | AccessStep::Fail(_)
            | AccessStep::Agree(..)
            | AccessStep::Decline(..) => refuse(format!("{} is no step by itself", step.as_str())),
        }
    }
}
