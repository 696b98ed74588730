//! Who may do which step. Doors ask before they propose one; here it is decided, at the step's place in the log.

use crate::account::{Account, Kind, rights_of};
use crate::by::{By, Via};
use crate::check::refuse;
use crate::messages;
use crate::pass::{Pass, What};
use crate::right::{Right, Rights};
use crate::room::Access;
use crate::settings::Settings;
use crate::step::AccessStep;
use core::net::IpAddr;
use schema::{At, Refusal};
use std::sync::Arc;

const MINUTE_US: i64 = 60 * 1_000_000;
const HOUR_US: i64 = 60 * MINUTE_US;
const DAY_US: i64 = 24 * HOUR_US;

/// What no single person has where the settings keep duties apart.
const DUTIES: [(Right, &str); 3] = [
    (Right::Operate, "operating the machines"),
    (Right::Administer, "administering accounts"),
    (Right::Audit, "auditing"),
];

impl AccessStep {
    /// After these somebody who administers has to be left, and duties have to be apart.
    pub(crate) fn moves_rights(&self) -> bool {
        matches!(
            self,
            Self::SetAccount(..)
                | Self::Lock(..)
                | Self::Remove(..)
                | Self::SetSettings(..)
                | Self::SetRole(..)
                | Self::DropRole(..)
                | Self::Agree(..)
        )
    }
}

impl Access {
    pub(crate) fn permit(&self, at: At, by: &By, step: &AccessStep) -> Result<(), Refusal> {
        let administers = || self.may_do(at, by, Right::Administer);
        match step {
            AccessStep::Found(..) => self.may_found(by),
            AccessStep::Reset(..) if by.via == Via::Folder => Ok(()),
            AccessStep::Reset(..) => refuse(
                "a lost password is reset on a node's machine, by whoever can read its data folder",
            ),
            AccessStep::IssueJoin(..) if by.via == Via::Folder || self.is_empty() => Ok(()),
            AccessStep::IssueJoin(..) => self.may_do(at, by, Right::Operate),
            AccessStep::SetPassword(_, name, _) if *name == by.name => {
                self.in_person(at, by).map(|_| ())
            }
            AccessStep::IssueToken(_, wanted) if wanted.account == by.name => {
                let (pass, account) = self.in_person(at, by)?;
                self.session_holds(pass, account, at.time_us)
            }
            // Whoever has somebody's token passes for them in the history.
            AccessStep::IssueToken(_, wanted) if self.is_person(&wanted.account) => {
                refuse(format!(
                    "{} is a person: they issue tokens for themselves, and nobody else does",
                    wanted.account
                ))
            }
            AccessStep::EnrolTotp(..) | AccessStep::ConfirmTotp(..) => {
                self.may_enrol(self.in_person(at, by)?.1)
            }
            AccessStep::SignInWithCode(..) if !self.has_totp(&by.name) => {
                refuse(format!("{} has no confirmed authenticator: leave the code out", by.name))
            }
            AccessStep::End(_, id) => self.may_end(at, by, id),
            AccessStep::BreakGlass(..) => {
                self.in_person(at, by)?;
                self.may_do(at, by, Right::BreakGlass)
            }
            AccessStep::Review(_, number, _) => {
                self.may_do(at, by, Right::Audit)?;
                if self.emergencies.get(*number)?.by == by.name {
                    return refuse(messages::own_emergency());
                }
                Ok(())
            }
            AccessStep::Agree(_, number) => {
                administers()?;
                self.may_agree(at, by, *number)
            }
            AccessStep::SetAccount(..)
            | AccessStep::SetPassword(..)
            | AccessStep::IssueToken(..)
            | AccessStep::Lock(..)
            | AccessStep::Unlock(..)
            | AccessStep::Remove(..)
            | AccessStep::SetSettings(..)
            | AccessStep::SetRole(..)
            | AccessStep::DropRole(..)
            | AccessStep::ResetTotp(..)
            | AccessStep::SetFeeds(..)
            | AccessStep::Decline(..) => administers(),
            // These prove themselves.
            AccessStep::SignIn(..)
            | AccessStep::SignInWithCode(..)
            | AccessStep::UseJoin(..)
            | AccessStep::NoteUse(_)
            | AccessStep::Fail(_) => Ok(()),
        }
    }

    fn is_person(&self, name: &str) -> bool {
        self.account(name).is_some_and(|account| account.kind == Kind::Person)
    }

    fn may_found(&self, by: &By) -> Result<(), Refusal> {
        if !self.is_empty() {
            return refuse(format!(
                "there are accounts already: ask {}, or reset a password on a node's machine",
                self.administrators().join(" or ")
            ));
        }
        if by.via == Via::Folder || by.is_at_home() {
            return Ok(());
        }
        refuse("the first administrator is made on a node's machine")
    }

    fn may_end(&self, at: At, by: &By, id: &str) -> Result<(), Refusal> {
        let (shown, _) = self.shown(at, by)?;
        let is_own = self.passes.by_id(id).is_some_and(|pass| pass.account == by.name);
        // A service token in wrong hands ends itself at most.
        if is_own && (shown.id == id || shown.token().is_none()) {
            return Ok(());
        }
        self.may_do(at, by, Right::Administer)
    }

    fn may_agree(&self, at: At, by: &By, number: u64) -> Result<(), Refusal> {
        let first = self.proposals.get(number, at.time_us)?.step.by();
        let first = first.map_or("", |first| &first.name);
        if first == by.name {
            return refuse(messages::own_proposal(first));
        }
        let is_able = self.account(first).is_some_and(|first| {
            let live = first.grants.iter().filter(|grant| grant.holds_at(at.time_us));
            first.locked.is_none() && rights_of(live, &self.roles).has(Right::Administer)
        });
        if is_able {
            Ok(())
        } else {
            refuse(format!("{first} proposed it and administers no more"))
        }
    }

    /// The sign-in or token that somebody has shown, where it opens doors now.
    fn shown(&self, at: At, by: &By) -> Result<(&Arc<Pass>, &Arc<Account>), Refusal> {
        let id = match &by.via {
            Via::Pass(id) => id,
            Via::Word => return refuse(format!("{} has not signed in", by.name)),
            Via::Folder => {
                return refuse(
                    "at a data folder the first administrator is made, a password reset and a machine let in: sign in for the rest",
                );
            }
        };
        let pass = self.passes.by_id(id).filter(|pass| pass.account == by.name);
        let Some(pass) = pass else {
            return refuse(format!("the sign-in of {} has ended: sign in again", by.name));
        };
        Ok((pass, self.alive(pass, by.from, at.time_us)?))
    }

    /// Some things a person does, and no program for them.
    fn in_person(&self, at: At, by: &By) -> Result<(&Arc<Pass>, &Arc<Account>), Refusal> {
        let (pass, account) = self.shown(at, by)?;
        if pass.token().is_some() {
            return refuse("a service token cannot do this: sign in");
        }
        Ok((pass, account))
    }

    /// Whether a session is good for more than choosing a password and enrolling an authenticator.
    pub(crate) fn session_holds(
        &self,
        pass: &Pass,
        account: &Account,
        now_us: i64,
    ) -> Result<(), Refusal> {
        if self.must_enrol(pass) {
            return refuse(format!(
                "{} needs a second factor: first run hearth account totp enrol",
                account.name
            ));
        }
        self.settings.password_holds(pass, account, now_us)
    }

    /// For whatever purpose somebody has the right.
    fn may_do(&self, at: At, by: &By, right: Right) -> Result<(), Refusal> {
        let (pass, account) = self.shown(at, by)?;
        self.session_holds(pass, account, at.time_us)?;
        let grants = account.grants.iter().chain(pass.grants());
        let rights = rights_of(grants.filter(|grant| grant.holds_at(at.time_us)), &self.roles);
        let scope = pass.token().map_or_else(Rights::all, |token| token.scope);
        if !rights.and(scope).has(right) {
            return refuse(self.roles.lacks(&by.name, right));
        }
        if right == Right::Administer { self.settings.administers_from(by.from) } else { Ok(()) }
    }

    /// When a sign-in or token expires, however much it is used.
    pub fn expiry_us(&self, pass: &Pass) -> i64 {
        let lifetime_us = i64::from(self.settings.sign_in_h) * HOUR_US;
        pass.token().map_or(pass.made_us.saturating_add(lifetime_us), |token| token.ends_us)
    }

    /// The account of a sign-in or token that opens doors now; the refusal says what ended it.
    pub(crate) fn alive(
        &self,
        pass: &Pass,
        from: Option<IpAddr>,
        now_us: i64,
    ) -> Result<&Arc<Account>, Refusal> {
        let account = self.known(&pass.account)?;
        let name = &account.name;
        if let Some(lock) = &account.locked {
            let since = schema::utc::text(lock.at_us);
            return refuse(format!("{name} was locked by {} at {since}: ask them", lock.by));
        }
        match &pass.what {
            What::SignIn(_) => {
                let (hours, minutes) = (self.settings.sign_in_h, self.settings.idle_min);
                if now_us >= self.expiry_us(pass) {
                    return refuse(format!("{name} signed in {hours} hours ago: sign in again"));
                }
                if now_us >= pass.used_us.saturating_add(i64::from(minutes) * MINUTE_US) {
                    return refuse(format!(
                        "{name} made no call for {minutes} minutes: sign in again"
                    ));
                }
            }
            What::Token(token) => {
                let id = &pass.id;
                if now_us >= token.ends_us {
                    let ended = schema::utc::text(token.ends_us);
                    return refuse(format!(
                        "token hrt_{id} of {name} ended at {ended}: issue another"
                    ));
                }
                let is_near = |from| token.networks.iter().any(|network| network.has(from));
                if !token.networks.is_empty() && !from.is_some_and(is_near) {
                    let from = from.map_or_else(|| "nowhere".to_owned(), |from| from.to_string());
                    return refuse(format!("token hrt_{id} of {name} is not taken from {from}"));
                }
            }
        }
        Ok(account)
    }

    pub(crate) fn administrators(&self) -> Vec<&str> {
        let keepers = self.accounts().filter(|account| account.keeps(&self.roles));
        keepers.map(|account| account.name.as_str()).take(5).collect()
    }

    /// Whether a step needs a second person: whatever could widen what its proposer may do.
    pub(crate) fn takes_two(&self, step: &AccessStep) -> bool {
        let administers = |account: &Account| {
            rights_of(account.grants.iter(), &self.roles).has(Right::Administer)
        };
        self.settings.four_eyes
            && match step {
                AccessStep::SetSettings(..)
                | AccessStep::SetRole(..)
                | AccessStep::SetFeeds(..)
                | AccessStep::DropRole(..) => true,
                AccessStep::SetAccount(_, wanted) => {
                    let known = self.account(&wanted.name);
                    let has = |grant| known.is_some_and(|known| known.grants.contains(grant));
                    let same_subject = known.map_or("", |known| &known.subject) == wanted.subject;
                    // Roles that cannot be given are refused when it is tried.
                    let grants = self.settled(&wanted.name, wanted.kind, &wanted.grants);
                    !same_subject || !grants.unwrap_or_default().iter().all(has)
                }
                // Whoever sets the password of another administrator could agree with themselves.
                AccessStep::SetPassword(by, name, _) | AccessStep::ResetTotp(by, name) => {
                    by.name != *name && self.account(name).is_some_and(administers)
                }
                _ => false,
            }
    }

    /// What holds after every step: somebody is left who administers, and duties are apart where they should be.
    pub(crate) fn holds(&self) -> Result<(), Refusal> {
        let wanted = if self.settings.four_eyes { 2 } else { 1 };
        if self.administrators().len() < wanted {
            return refuse(format!(
                "{wanted} {} left who can administer accounts: first give another person a password and the role \
                 security or owner without an end",
                if wanted == 1 { "person has to be" } else { "people have to be" }
            ));
        }
        self.accounts().try_for_each(|account| {
            self.apart(&account.name, rights_of(account.grants.iter(), &self.roles))
        })
    }

    pub(crate) fn apart(&self, name: &str, rights: Rights) -> Result<(), Refusal> {
        let duties = DUTIES.iter().filter(|(right, _)| rights.has(*right));
        let duties: Vec<&str> = duties.map(|(_, duty)| *duty).collect();
        if self.settings.separate_duties && duties.len() > 1 {
            let duties = duties.join(" and ");
            return refuse(format!(
                "{name} would have {duties}: separate_duties wants another person for each"
            ));
        }
        Ok(())
    }
}

impl Settings {
    /// Whether the password of a sign-in is good for more than setting another one.
    fn password_holds(&self, pass: &Pass, account: &Account, now_us: i64) -> Result<(), Refusal> {
        let has_used_it = matches!(&pass.what, What::SignIn(sign_in) if sign_in.with_password);
        let password = account.password.as_ref().filter(|_| has_used_it);
        let Some(password) = password else { return Ok(()) };
        let name = &account.name;
        if password.is_temporary {
            return refuse(format!(
                "somebody else set the password of {name}: first set one of your own"
            ));
        }
        let days = i64::from(self.password_days);
        if days > 0 && now_us >= password.set_us.saturating_add(days * DAY_US) {
            return refuse(format!(
                "the password of {name} is older than {days} days: first set another"
            ));
        }
        Ok(())
    }

    pub(crate) fn administers_from(&self, from: Option<IpAddr>) -> Result<(), Refusal> {
        let is_near = |from: IpAddr| {
            from.to_canonical().is_loopback() || self.admin_from.iter().any(|each| each.has(from))
        };
        if self.admin_from.is_empty() || from.is_some_and(is_near) {
            return Ok(());
        }
        let from = from.map_or_else(|| "nowhere".to_owned(), |from| from.to_string());
        let networks: Vec<String> = self.admin_from.iter().map(ToString::to_string).collect();
        refuse(format!("accounts are administered from {}, not from {from}", networks.join(", ")))
    }
}
