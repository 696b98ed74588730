//! Shows one person's identifiers, after the audit log has it.

use crate::messages;
use access::{Caller, Right, Seen};
use authorization::caller::current;
use authorization::status::{from_refusal, from_vault};
use authorization::{Api, person_scope};
use axum::extract;
use axum::extract::Path;
use axum::response::{IntoResponse as _, Response};
use handlers::http::Refused;
use handlers::paging::Page;
use proto::Permit;
use proto::hearth::{PersonIdentity, RevealResponse};
use registers::identities::{Contact, contacts_of};
use replica::identities::identity_of;
use schema::identity::Identity;
use serde_json::{Value, json};
use state::State;
use std::sync::Arc;
use tonic::{Code, Status};

const CONTACTS_MAX: usize = 20;
/// The rights whose work needs each field. Whoever may make the call sees the name.
const FIELDS: [(&str, &[Right]); 5] = [
    ("phones", &[Right::SeePeople]),
    ("email", &[Right::SeePeople]),
    ("document", &[Right::DecideSubsidies, Right::Pay, Right::PersonRights]),
    ("birth", &[Right::DecideSubsidies, Right::Pay, Right::PersonRights]),
    ("bank_account", &[Right::Pay, Right::PersonRights]),
];

fn message(key: &str, identity: Identity, is_shown: impl Fn(&[Right]) -> bool) -> PersonIdentity {
    let hidden: Vec<_> = FIELDS.iter().filter(|it| !is_shown(it.1)).map(|it| it.0).collect();
    let text = |field, value| if hidden.contains(&field) { String::new() } else { value };
    PersonIdentity {
        key: key.to_owned(),
        name: identity.name,
        phones: if hidden.contains(&"phones") { Vec::new() } else { identity.phones },
        email: text("email", identity.email),
        document: text("document", identity.document),
        birth: text("birth", identity.birth),
        bank: text("bank_account", identity.bank),
        account_holder: text("bank_account", identity.account_holder),
        bank_account: text("bank_account", identity.bank_account),
        hidden: hidden.iter().copied().map(str::to_owned).collect(),
        ..PersonIdentity::default()
    }
}

/// Returns the reason of the emergency access, if the caller has one.
fn admit(state: &State, caller: &Caller, key: &str) -> Result<String, Status> {
    if let Some(reason) = state.access().emergency_reason(caller, key, state.clock_us()) {
        return Ok(reason.to_owned());
    }
    if !person_scope::reaches(state, caller, key) {
        let area = caller.area.to_string();
        let said = messages::outside_regions_by_key(&caller.name, "with this key", area);
        return Err(proto::status(Code::PermissionDenied, said));
    }
    // Alarms and granted payments continue under a restriction.
    let may = |right| caller.rights().has(right);
    let mut places = state.homes().dwelling_of_resident(key).into_iter().chain([key]);
    let is_needed = may(Right::PersonRights)
        || (may(Right::Pay) && state.subsidies().claims.of(key).any(claims::Claim::is_live))
        || (may(Right::SeeCases)
            && places.any(|it| state.cases().alerts.open_of(it).next().is_some()));
    if state.is_restricted(key) && !is_needed {
        let said = messages::identity_restricted(key);
        return Err(proto::status(Code::PermissionDenied, said));
    }
    Ok(String::new())
}

/// Whom to call about a resident: those with consent first.
fn contacts(state: &State, resident: &str) -> Vec<Contact> {
    let (homes, mut all) = (state.homes(), contacts_of(state.rows(), resident));
    let grid = homes.dwelling_of_resident(resident).and_then(|home| homes.grid_of(home));
    let leader = grid.and_then(|grid| state.rows().text("grid", grid, "leader_key"));
    if let Some(key) = leader.filter(|key| all.iter().all(|it| it.key != *key)) {
        all.push(Contact { key: key.to_owned(), kind: "grid_worker".to_owned(), consent: true });
    }
    all.retain(|it| {
        !state.is_restricted(&it.key) && state.registers().identities.get(&it.key).is_some()
    });
    all.sort_by_key(|it| !it.consent);
    all
}

fn read(api: &Api, caller: &Caller, key: &str) -> Result<(RevealResponse, Seen), Status> {
    let state = api.replica.machine().read();
    let key = state.registers().imports.survivor(key);
    let reason = admit(&state, caller, key)?;
    let open = |key: &str| identity_of(&api.replica, &state, key).map_err(from_vault);
    let own = open(key)?;
    if own.is_none() && !person_scope::is_known(&state, key) {
        return Err(Status::not_found("nobody has this key: `hearth portrait WORDS` finds keys"));
    }
    let has_any = |rights: &[Right]| rights.iter().any(|it| caller.rights().has(*it));
    let mut people = Vec::from_iter(own.map(|identity| message(key, identity, has_any)));
    let listed = if has_any(&[Right::SeePeople]) { contacts(&state, key) } else { Vec::new() };
    let page = Page::cut(listed, CONTACTS_MAX);
    for Contact { key, kind, consent } in page.items {
        let shown =
            message(&key, open(&key)?.unwrap_or_default(), |it| it.contains(&Right::SeePeople));
        people.push(PersonIdentity { relation: kind, consent, ..shown });
    }
    let fields = FIELDS.iter().filter(|it| has_any(it.1)).map(|it| it.0);
    let others = people.iter().map(|it| it.key.as_str()).filter(|it| *it != key);
    let seen = Seen {
        people: std::iter::once(key).chain(others).map(str::to_owned).collect(),
        detail: std::iter::once("name").chain(fields).collect::<Vec<_>>().join(" "),
        rows: people.len() as u64,
        reason,
        ..caller.saw("reveal", key)
    };
    Ok((RevealResponse { people, left_out: page.left_out }, seen))
}

pub(crate) async fn reveal(api: &Api, key: &str) -> Result<RevealResponse, Status> {
    registers::check_key(key).map_err(from_refusal)?;
    let caller = current();
    let (response, seen) = read(api, &caller, key)?;
    api.audit.record(&caller, seen).await?;
    Ok(response)
}

/// A POST, so that nothing caches or prefetches it.
pub(crate) async fn reveal_over_http(
    extract::State(api): extract::State<Arc<crate::PeopleApi>>,
    permit: axum::Extension<Permit>,
    Path(key): Path<String>,
) -> Result<Response, Refused> {
    let mut response = reveal(&api, &key).await?;
    permit.release(&mut response).await?;
    let people = response.people.iter().map(|it| {
        json!({
            "key": it.key, "relation": it.relation, "consent": it.consent, "name": it.name, "phones": it.phones,
            "email": it.email, "document": it.document, "birth": it.birth, "bank_account": it.bank_account,
            "bank": it.bank, "account_holder": it.account_holder, "hidden": it.hidden,
        })
    });
    let body = json!({ "people": people.collect::<Value>(), "left_out": response.left_out });
    Ok(axum::Json(body).into_response())
}
