//! Whose token somebody shows, and what that lets them do for which purpose.

use crate::account::{Account, Grant, Kind, rights_of};
use crate::area::Area;
use crate::by::Via;
use crate::caller::{Caller, CallerKind, Lacks};
use crate::calls::rights_of as rights_of_call;
use crate::check::refuse;
use crate::messages;
use crate::pass::{Digest, Pass};
use crate::right::{Right, Rights};
use crate::room::Access;
use crate::signing::SIGN_INS_OF_ONE_MAX;
use crate::step::Use;
use core::net::IpAddr;
use schema::{Class, Refusal};
use std::collections::BTreeSet;

const DAY_US: i64 = 24 * 3_600 * 1_000_000;
const MINUTE_US: i64 = 60 * 1_000_000;
/// A sign-in's use is noted so many times within its idle time, and the sign-in ends that much early at most.
const NOTES_WITHIN_IDLE: i64 = 8;

/// What a door knows of a call.
#[derive(Clone, Copy, Debug, Default)]
pub struct Asked<'a> {
    /// SHA-256 of the whole token.
    pub token: Digest,
    pub from: Option<IpAddr>,
    /// What the caller says that it is for; mostly empty.
    pub purpose: &'a str,
    /// As in the table of [`crate::right_of`]. Where no purpose is said, it is the first one that allows the call.
    pub call: &'a str,
    pub now_us: i64,
}

/// Somebody's portrait is open to a caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opened {
    pub class: Class,
    /// What was typed when the glass was broken; empty where it was not.
    pub reason: String,
}

impl Access {
    /// Who bears a token. One that is bound to addresses is refused here: [`Self::caller`] is told where from.
    pub fn caller_of(&self, token_sha256: &Digest, now_us: i64) -> Result<Caller, Refusal> {
        self.caller(&Asked { token: *token_sha256, now_us, ..Asked::default() })
    }

    /// Who calls. The refusal says what ended the sign-in or token.
    pub fn caller(&self, asked: &Asked<'_>) -> Result<Caller, Refusal> {
        let Some(pass) = self.passes.get(&asked.token) else {
            return refuse(messages::unknown_token());
        };
        self.bearer(pass, asked)
    }

    /// The caller of a long-running call as they stand now; refused if their sign-in or token has ended.
    pub fn renew(&self, caller: &Caller, now_us: i64) -> Result<Caller, Refusal> {
        let Some(pass) = caller.pass().and_then(|id| self.passes.by_id(id)) else {
            return refuse(messages::session_ended(&caller.name));
        };
        let asked =
            Asked { from: caller.from, purpose: &caller.purpose, now_us, ..Asked::default() };
        let renewed = self.bearer(pass, &asked)?;
        Ok(if caller.is_exhibition { renewed.for_exhibition() } else { renewed })
    }

    /// The highest class that an account may read with SQL in all of an area.
    pub fn sql_class(&self, name: &str, area: &Area, now_us: i64) -> Option<Class> {
        let grants =
            self.account(name)?.grants.iter().chain(self.passes_of(name).flat_map(Pass::grants));
        let held = grants
            .filter(|grant| grant.holds_at(now_us) && grant.area.contains(area, &self.regions));
        let roles = held.filter_map(|grant| self.roles.get(&grant.role));
        roles.filter(|role| role.free_sql).map(|role| role.class).max()
    }

    /// The same caller under a purpose for which they have a right.
    pub fn for_right(&self, caller: &Caller, right: Right, now_us: i64) -> Result<Caller, Refusal> {
        let other = caller.lacks.elsewhere.iter().find(|(_, rights)| rights.has(right));
        let found = match other.filter(|_| !caller.rights.has(right)) {
            Some((purpose, _)) => {
                self.renew(&Caller { purpose: purpose.clone(), ..caller.clone() }, now_us)?
            }
            None => caller.clone(),
        };
        found.may(right).map(|()| found)
    }

    fn bearer(&self, pass: &Pass, asked: &Asked<'_>) -> Result<Caller, Refusal> {
        let account = self.alive(pass, asked.from, asked.now_us)?;
        let live = account.grants.iter().chain(pass.grants());
        let live: Vec<&Grant> = live.filter(|grant| grant.holds_at(asked.now_us)).collect();
        let purpose = self.purpose(account, pass, &live, asked)?;
        let scope = pass.token().map_or_else(Rights::all, |token| token.scope);
        let settings = &self.settings;
        let barred = self.session_holds(pass, account, asked.now_us).err();
        let roles: Vec<_> =
            live.iter().filter(|grant| grant.purpose == purpose && barred.is_none()).collect();
        let known = || roles.iter().filter_map(|grant| self.roles.get(&grant.role));
        let rights = rights_of(roles.iter().map(|grant| **grant), &self.roles);
        let mut caller = Caller {
            name: account.name.clone(),
            kind: match account.kind {
                Kind::Person => CallerKind::Person,
                Kind::Program => CallerKind::Program,
            },
            purpose: purpose.to_owned(),
            roles: roles.iter().map(|grant| grant.role.clone()).collect(),
            regions: self.regions.clone(),
            // Roles for one purpose have one area.
            area: roles.first().map_or(Area::Within(Vec::new()), |grant| grant.area.clone()),
            class: known().map(|role| role.class).max().unwrap_or(Class::Open),
            free_sql: known().any(|role| role.free_sql),
            from: asked.from,
            rights: rights.and(scope),
            feeds: crate::feeds::FeedScope::of(self, account, rights),
            via: Via::Pass(pass.id.clone()),
            lacks: Lacks { roles: self.roles.clone(), ..Lacks::default() },
            used: self.news(pass, asked.now_us),
            is_exhibition: false,
        };
        caller.lacks.must_enrol = self.must_enrol(pass);
        caller.lacks.barred = barred.map(|why| why.to_string());
        if caller.rights.has(Right::Administer) {
            let why = settings.administers_from(asked.from).err();
            caller.lacks.barred_admin = why.map(|why| why.to_string());
        }
        if pass.token().is_none() {
            caller.lacks.elsewhere = self.elsewhere(&live, purpose);
        }
        Ok(caller)
    }

    fn purpose<'a>(
        &self,
        account: &Account,
        pass: &'a Pass,
        live: &[&'a Grant],
        asked: &Asked<'a>,
    ) -> Result<&'a str, Refusal> {
        let said = if asked.purpose.is_empty() { pass.purpose.as_str() } else { asked.purpose };
        if pass.token().is_some() && said != pass.purpose {
            let (id, own) = (&pass.id, &pass.purpose);
            return refuse(format!(
                "token hrt_{id} is for {own:?}, not for {said:?}: leave it unsaid"
            ));
        }
        if !said.is_empty() {
            if live.iter().any(|grant| grant.purpose == said) {
                return Ok(said);
            }
            let purposes: BTreeSet<&str> =
                live.iter().map(|grant| grant.purpose.as_str()).collect();
            let purposes = purposes.into_iter().collect::<Vec<_>>().join(", ");
            let name = &account.name;
            return refuse(format!(
                "{name} has no role for {said:?}: there are roles for {purposes}"
            ));
        }
        let wanted = if asked.call.is_empty() { None } else { rights_of_call(asked.call) };
        let wanted = wanted.unwrap_or_default();
        let allows = |grant: &&&Grant| {
            let role = self.roles.get(&grant.role);
            role.is_some_and(|role| !role.rights.and(wanted).is_empty())
        };
        // An operator or auditor who is also an analyst queries as the analyst.
        let is_last_choice = |grant: &&&Grant| {
            wanted.has(Right::SeeFigures) && matches!(grant.role.as_str(), "operator" | "auditor")
        };
        let first = live.iter().filter(allows).min_by_key(is_last_choice).or(live.first());
        Ok(first.map_or("", |grant| grant.purpose.as_str()))
    }

    fn elsewhere(&self, live: &[&Grant], purpose: &str) -> Vec<(String, Rights)> {
        let others = live.iter().filter(|grant| grant.purpose != purpose);
        others
            .map(|grant| (grant.purpose.clone(), rights_of(std::iter::once(*grant), &self.roles)))
            .collect()
    }

    fn news(&self, pass: &Pass, now_us: i64) -> Option<Use> {
        let is_news = if pass.token().is_some() {
            pass.used_us.div_euclid(DAY_US) < now_us.div_euclid(DAY_US)
        } else {
            let idle_us = i64::from(self.settings.idle_min) * MINUTE_US;
            // Near the limit every use counts, since it decides which session ends next.
            now_us.saturating_sub(pass.used_us) >= idle_us / NOTES_WITHIN_IDLE
                || self.passes.of(&pass.account).nth(SIGN_INS_OF_ONE_MAX / 2).is_some()
        };
        is_news.then(|| Use { id: pass.id.clone(), at_us: now_us })
    }

    /// The reason given for the caller's emergency access to a resident, while it lasts.
    pub fn emergency_reason(&self, caller: &Caller, resident: &str, now_us: i64) -> Option<&str> {
        self.emergencies
            .reason(&caller.name, resident, now_us)
            .filter(|_| caller.kind == CallerKind::Person && !caller.is_exhibition)
    }

    /// Whether a resident's portrait is open to a caller. Somebody who lives elsewhere and somebody who does not
    /// exist (no region) are refused in the same words.
    pub fn opens(
        &self,
        caller: &Caller,
        resident: &str,
        region: Option<&str>,
        now_us: i64,
    ) -> Result<Opened, Refusal> {
        if let Some(reason) = self.emergency_reason(caller, resident, now_us) {
            return Ok(Opened { class: Class::Sensitive, reason: reason.to_owned() });
        }
        let may = caller.may(Right::SeePeople);
        if may.is_ok() && caller.sees_region(region.unwrap_or_default()) {
            return Ok(Opened { class: caller.class, reason: String::new() });
        }
        if caller.kind == CallerKind::Person && caller.may(Right::BreakGlass).is_ok() {
            let (name, area) = (&caller.name, &caller.area);
            return refuse(messages::outside_regions_without_glass(
                name,
                resident,
                area.to_string(),
            ));
        }
        may?;
        refuse(messages::outside_regions(&caller.name, resident, caller.area.to_string()))
    }
}
