//! Accounts as messages have them, and back.

use access::{
    AccessStep, Account, Area, Caller, CallerKind, Cause, Emergency, Grant, Pass, Proposal, Right,
    Role,
};
use authorization::status::from_refusal;
use policies::Date;
use proto::hearth::{
    AccountEntry, CodeTitle, GrantEntry, ListAccountsRequest, ListAccountsResponse, Myself,
    PassEntry, RoleEntry, Waiting,
};
use schema::{Class, Zone};
use state::State;
use tonic::Status;

pub(crate) fn myself(state: &State, caller: &Caller, is_city: bool) -> Myself {
    let (access, zone) = (state.access(), state.zone());
    let kind = match caller.kind {
        CallerKind::Node => "node",
        CallerKind::Person => "person",
        CallerKind::Program if caller.pass().is_some() => "program",
        CallerKind::Anybody | CallerKind::Program => "anybody",
    };
    let is_staff = caller.kind == CallerKind::Person
        && !caller.is_exhibition()
        && caller.rights().has(Right::Look);
    let titled = access
        .accounts()
        .filter(|it| is_staff && it.kind == access::Kind::Person && !it.title.is_empty());
    Myself {
        is_city,
        must_change_password: caller.must_change_password(),
        is_technician: authorization::caller::is_technician(state, caller),
        colleagues: titled.map(|it| (it.name.clone(), it.title.clone())).collect(),
        name: caller.name.clone(),
        kind: kind.to_owned(),
        purpose: caller.purpose.clone(),
        roles: caller.roles.clone(),
        rights: caller.rights().iter().map(|right| right.as_str().to_owned()).collect(),
        area: caller.area.to_string(),
        class: word(caller.class).to_owned(),
        free_sql: caller.free_sql,
        time_zone: if zone.is_named() { zone.name() } else { String::new() },
        passes: access
            .passes_of(&caller.name)
            .filter(|_| caller.kind == CallerKind::Person)
            .map(pass)
            .collect(),
    }
}

fn word(class: Class) -> &'static str {
    match class {
        Class::Open => "open",
        Class::Internal => "internal",
        Class::Personal => "personal",
        Class::Sensitive => "sensitive",
    }
}

/// The emergencies about residents of the caller's regions. A password reset concerns the whole district.
pub(super) fn emergencies<'a>(
    state: &'a State,
    caller: &'a Caller,
) -> impl Iterator<Item = &'a Emergency> {
    state.access().emergencies().filter(move |each| match &each.cause {
        Cause::Glass { resident, .. } => authorization::caller::sees(state, caller, resident),
        Cause::Reset { .. } => caller.area == Area::Whole,
    })
}

/// What lies in the caller's regions, and the residents whom that names.
pub(crate) fn accounts(
    state: &State,
    caller: &Caller,
    asked: &ListAccountsRequest,
    now_us: i64,
) -> (ListAccountsResponse, Vec<String>) {
    let access = state.access();
    let is_meant = |account: &&Account| {
        (asked.name.is_empty() || account.name == asked.name)
            && (account.name == caller.name || account.lies_within(caller))
    };
    let accounts = access.accounts().filter(is_meant).map(|account| AccountEntry {
        name: account.name.clone(),
        kind: account.kind.as_str().to_owned(),
        title: account.title.clone(),
        grants: account.grants.iter().map(Grant::to_string).collect(),
        state: account.locked.as_ref().map_or("", |_| "locked").to_owned(),
        used_us: account.used_us,
        totp: access.has_totp(&account.name),
        feeds: access.feeds_of(&account.name).to_vec(),
        passes: access.passes_of(&account.name).map(pass).collect(),
        roles: grants(&account.grants, state.zone()),
        password: match &account.password {
            _ if !account.subject.is_empty() => "provider",
            None => "none",
            Some(password) if password.is_temporary => "temporary",
            Some(_) => "own",
        }
        .to_owned(),
    });
    let roles = access.roles().all().filter(|_| asked.roles).map(role);
    let proposals = access
        .proposals(now_us)
        .filter(|_| caller.area == Area::Whole)
        .map(|it| proposal(it, state.zone()));
    let mut people = Vec::new();
    let emergencies = emergencies(state, caller).map(|each| emergency(each, caller, &mut people));
    let waiting = proposals.chain(emergencies).collect();
    let rights = Right::ALL.iter().filter(|_| asked.roles).map(|right| CodeTitle {
        code: right.as_str().to_owned(),
        title: right.title().en.clone(),
        title_zh: right.title().zh.clone(),
    });
    let (accounts, roles, rights) = (accounts.collect(), roles.collect(), rights.collect());
    (ListAccountsResponse { accounts, roles, waiting, rights }, people)
}

fn grants(grants: &[Grant], zone: &Zone) -> Vec<GrantEntry> {
    let entry = |grant: &Grant| GrantEntry {
        role: grant.role.clone(),
        regions: grant.area.prefixes().unwrap_or_default().to_vec(),
        until: grant.ends_us.map_or_default(|us| zone.text(us - 1).chars().take(10).collect()),
    };
    grants.iter().map(entry).collect()
}

fn pass(pass: &Pass) -> PassEntry {
    let token = pass.token();
    PassEntry {
        id: pass.id.clone(),
        kind: if token.is_some() { "token" } else { "sign-in" }.to_owned(),
        label: token.map_or_else(String::new, |token| token.label.clone()),
        scope: token.map_or_else(String::new, |token| token.scope.to_string()),
        made_us: pass.made_us,
        used_us: pass.used_us,
        ends_us: token.map_or(0, |token| token.ends_us),
    }
}

fn role(role: &Role) -> RoleEntry {
    RoleEntry {
        name: role.name.clone(),
        title: role.en.clone(),
        title_zh: role.zh.clone(),
        purpose: role.purpose.clone(),
        class: word(role.class).to_owned(),
        free_sql: role.free_sql,
        rights: role.rights.iter().map(|right| right.as_str().to_owned()).collect(),
    }
}

fn proposal(proposal: &Proposal, zone: &Zone) -> Waiting {
    let mut roles = Vec::new();
    let (account, detail) = match &proposal.step {
        AccessStep::SetAccount(_, wanted) => {
            roles = grants(&wanted.grants, zone);
            (wanted.name.as_str(), String::new())
        }
        AccessStep::SetPassword(_, name, _)
        | AccessStep::Lock(_, name)
        | AccessStep::Unlock(_, name)
        | AccessStep::Remove(_, name)
        | AccessStep::DropRole(_, name)
        | AccessStep::ResetTotp(_, name) => (name.as_str(), String::new()),
        AccessStep::IssueToken(_, token) => (token.account.as_str(), token.scope.to_string()),
        AccessStep::SetFeeds(_, name, feeds) => (name.as_str(), feeds.join(", ")),
        AccessStep::SetRole(_, role) => {
            let sql = if role.free_sql { "; free_sql" } else { "" };
            (role.name.as_str(), format!("{}; {}{sql}", role.rights, word(role.class)))
        }
        AccessStep::SetSettings(_, settings) => {
            ("", serde_json::to_string(settings).unwrap_or_default())
        }
        _ => ("", String::new()),
    };
    Waiting {
        number: proposal.number,
        kind: "proposal".to_owned(),
        by: proposal.step.by().map_or_else(String::new, |by| by.name.clone()),
        at_us: proposal.at_us,
        what: proposal.step.as_str().to_owned(),
        account: account.to_owned(),
        roles,
        detail,
        ..Waiting::default()
    }
}

fn emergency(emergency: &Emergency, caller: &Caller, people: &mut Vec<String>) -> Waiting {
    let mut about = Waiting::default();
    let what = match &emergency.cause {
        Cause::Glass { resident, reason, .. } if caller.rights().has(Right::Audit) => {
            people.push(resident.clone());
            (about.resident_key, about.reason) = (resident.clone(), reason.clone());
            format!("portrait of {resident}: {reason}")
        }
        Cause::Glass { .. } => "a portrait (resident and reason not shown)".to_owned(),
        Cause::Reset { account } => {
            about.account.clone_from(account);
            format!("password of {account} set at a node's data folder")
        }
    };
    Waiting {
        number: emergency.number,
        kind: "emergency".to_owned(),
        by: emergency.by.clone(),
        at_us: emergency.at_us,
        what,
        ..about
    }
}

/// `role`, `role@110105001,110105002`, or `role@all until 2027-01-31`.
pub(crate) fn grant(text: &str, zone: &Zone) -> Result<Grant, Status> {
    let (what, until) = text.split_once(" until ").unwrap_or((text, ""));
    let (role, area) = what.split_once('@').unwrap_or((what, "all"));
    let ends_us = match until.trim() {
        "" => None,
        // To the end of that day in the district.
        day => Some(
            Date::parse(day).map(|day| zone.day_start_us(day.next().days().into())).ok_or_else(
                || Status::invalid_argument(format!("{day:?} is no day: write 2027-01-31")),
            )?,
        ),
    };
    let area = Area::parse(area).map_err(from_refusal)?;
    Ok(Grant { role: role.trim().to_owned(), area, purpose: String::new(), ends_us })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_is_a_role_with_a_place_and_an_end() {
        let grant = |text: &str| grant(text, &Zone::DEFAULT);
        let parsed = grant("caseworker@110105001,110105002 until 2027-01-31").unwrap();
        assert_eq!(
            (parsed.role.as_str(), parsed.area.to_string().as_str()),
            ("caseworker", "110105001,110105002")
        );
        assert_eq!(parsed.ends_us.map(schema::utc::text).unwrap(), "2027-01-31T16:00:00Z");
        assert_eq!(grant("planner").unwrap().area, Area::Whole);
        assert!(grant("planner@x").is_err() && grant("planner until soon").is_err());
    }
}
