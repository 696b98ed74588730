//! Full names and telephones in notices to staff, on channels that are configured for it.

use crate::text::RESIDENTS_MAX;
use access::Seen;
use cases::{Notice, hears_the_minimum};
use registers::identities::contacts_of;
use replica::identities::identity_of;
use replica::{Replica, occupants};
use state::{Command, Reply};
use std::time::Duration;

const CONTACTS_MAX: usize = 3;
/// An alarm waits no longer for the audit log.
const AUDITED_WITHIN: Duration = Duration::from_secs(3);

/// It has no `Debug`, so that no log can show it.
pub(crate) struct Revealed {
    pub(crate) key: String,
    pub(crate) name: String,
    pub(crate) phone: Option<String>,
    /// `None` for somebody who lives in the home.
    pub(crate) relation: Option<String>,
}

/// The occupants, then their contacts who have consented. Nobody once the case is closed.
fn people(replica: &Replica, notice: &Notice) -> Vec<Revealed> {
    let state = replica.machine().read();
    let is_open = state.cases().alerts.get(&notice.alert_id).is_some_and(cases::Alert::is_open);
    if !is_open || hears_the_minimum(&notice.role, notice.level) {
        return Vec::new();
    }
    let open = |key: &str, relation| {
        let identity = identity_of(replica, &state, key).ok()??;
        let phone = identity.phones.into_iter().next();
        Some(Revealed { key: key.to_owned(), name: identity.name, phone, relation })
    };
    let (living, _) =
        occupants::of_case(&state, &notice.alert_id, &notice.dwelling_id, &notice.resident_key);
    let keys = living.iter().take(RESIDENTS_MAX).map(|it| it.resident_key.as_str());
    let mut people: Vec<_> = keys.clone().filter_map(|key| open(key, None)).collect();
    let most = people.len() + CONTACTS_MAX;
    for contact in keys.flat_map(|key| contacts_of(state.rows(), key)) {
        if people.len() < most
            && contact.consent
            && !state.is_restricted(&contact.key)
            && state.population().is_alive(&contact.key)
            && people.iter().all(|it| it.key != contact.key)
        {
            people.extend(open(&contact.key, Some(contact.kind)).filter(|it| it.phone.is_some()));
        }
    }
    people
}

/// Whom one attempt may name: nobody unless the audit log has it.
#[macros::boxed]
pub(crate) async fn audited(replica: &Replica, channel: &str, notice: &Notice) -> Vec<Revealed> {
    let people = people(replica, notice);
    if people.is_empty() {
        return people;
    }
    let command = Command::NoteSeen(vec![Seen {
        who: format!("channel:{channel}"),
        role: notice.role.clone(),
        action: "reveal".to_owned(),
        object: notice.notice_id.clone(),
        detail: "name phones".to_owned(),
        people: people.iter().map(|it| it.key.clone()).collect(),
        rows: people.len() as u64,
        ..Seen::default()
    }]);
    let outcome = tokio::time::timeout(AUDITED_WITHIN, replica.propose(&command)).await;
    if matches!(outcome, Ok(Ok((_, reply))) if !matches!(reply, Reply::Refused(_))) {
        return people;
    }
    tracing::warn!(channel, "the audit log did not record a reveal, so the notice is sent masked");
    Vec::new()
}
