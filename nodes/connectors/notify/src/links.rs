//! The link in a notice: to the case in the console for staff, and to the page that answers a check-in.

use crate::Notifier;
use crate::text::TEST;
use crate::transport::is_same_secret;
use cases::{Alert, Alerts, Answer, Notice, REMEMBERED_US, Report, Told, hears_the_minimum};
use replica::identities::{Vault, unlock};
use state::Reply;
use std::net::SocketAddr;
use tonic::Status;

/// Aliyun takes up to eight letters and digits at the end of a link.
pub(crate) const CODE_CHARACTERS: usize = 8;
const DIGITS: &[u8; 62] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// A code is looked for among so many of the newest cases.
const SEARCHED_MAX: usize = 50_000;

/// What a notice leads to.
#[derive(Debug, Default)]
pub(crate) struct Link {
    /// Empty if the notice has no link.
    pub(crate) url: String,
    /// For staff, the id of the case.
    pub(crate) case: Option<String>,
    /// For a template that ends in `/check-in/`, and so needs a link for every notice and recipient.
    pub(crate) code: String,
}

impl Link {
    pub(crate) fn of(notifier: &Notifier, notice: &Notice) -> Self {
        let vault = unlock(&notifier.replica, &notifier.replica.machine().read()).ok().flatten();
        let code = match &vault {
            Some(vault) if notice.what != TEST => code(vault, &notice.alert_id, &notice.person),
            // Without the vault no recipient's number is known, so only a test is sent.
            _ => TEST.to_owned(),
        };
        let is_staff = !notice.is_prompt() && !hears_the_minimum(&notice.role, notice.level);
        let url = if is_staff {
            desk_url(notifier, &notice.alert_id)
        } else {
            let base = notifier.channels.outbox.answer_url.as_ref().filter(|_| notice.is_prompt());
            base.zip(vault).map(|(base, vault)| {
                format!(
                    "{}/check-in/{}",
                    base.trim_end_matches('/'),
                    sign(&vault, &notice.reference())
                )
            })
        };
        Self { url: url.unwrap_or_default(), case: is_staff.then(|| notice.alert_id.clone()), code }
    }
}

fn desk_url(notifier: &Notifier, alert_id: &str) -> Option<String> {
    console_url(notifier).map(|it| format!("{it}/#/desk/{alert_id}"))
}

fn console_url(notifier: &Notifier) -> Option<String> {
    if let Some(url) = &notifier.channels.outbox.console_url {
        return Some(url.trim_end_matches('/').to_owned());
    }
    let status = notifier.replica.raft().status();
    let own = status.members.iter().find(|it| it.id == status.node_id)?.member.meta.get("http")?;
    let is_nowhere =
        own.is_empty() || own.parse().is_ok_and(|it: SocketAddr| it.ip().is_unspecified());
    let scheme = if notifier.replica.settings().peers.is_some() { "https" } else { "http" };
    (!is_nowhere).then(|| format!("{scheme}://{own}"))
}

/// A reference with 80 bits of its keyed hash.
fn sign(vault: &Vault, reference: &str) -> String {
    format!("{reference}-{}", vault.pseudonym("", &format!("check-in {reference}")))
}

/// The first character of a case's codes, which keeps the search for one short.
fn initial(alert_id: &str) -> char {
    char::from(DIGITS[(cases::short_number(alert_id).unwrap_or(0) % 62) as usize])
}

/// The initial, and 41 bits of a keyed hash of the case and the person.
fn code(vault: &Vault, alert_id: &str, person: &str) -> String {
    let hash = vault.pseudonym("", &format!("link {alert_id} {person}"));
    let mut number = u128::from_str_radix(&hash, 36).unwrap_or_default();
    let digits = (1..CODE_CHARACTERS).map(|_| {
        let digit = DIGITS[(number % 62) as usize];
        number /= 62;
        char::from(digit)
    });
    std::iter::once(initial(alert_id)).chain(digits).collect()
}

/// The case and the recipient of a genuine token of either length.
fn find<'a>(vault: &Vault, alerts: &'a Alerts, token: &str) -> Option<(&'a Alert, &'a Told)> {
    if let Some((reference, _)) = token.rsplit_once('-') {
        let genuine = Some(reference).filter(|it| is_same_secret(&sign(vault, it), token));
        let (alert, person) = alerts.referred_to(genuine?)?;
        return Some((alert, alert.known_as(person)?));
    }
    let newest = alerts.iter().rev().take(SEARCHED_MAX);
    let alike = newest
        .filter(|it| token.len() == CODE_CHARACTERS && token.starts_with(initial(&it.alert_id)));
    let mut recipients = alike.flat_map(|alert| alert.told.iter().map(move |told| (alert, told)));
    let (alert, told) = recipients
        .find(|(alert, told)| is_same_secret(&code(vault, &alert.alert_id, &told.person), token))?;
    Some((alert, alert.known_as(&told.person)?))
}

/// What the page of a link says about its case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Asked {
    /// In Chinese, as is the time.
    pub kind: String,
    pub time: String,
    pub is_open: bool,
    pub is_checking_in: bool,
    reference: String,
}

/// Where a link leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Page(Asked),
    /// Staff are sent on to this address, where they sign in.
    Console(String),
    /// It is that of a test notice.
    Test,
}

/// Nothing for a link that is not genuine, or has expired.
pub fn target(notifier: &Notifier, token: &str) -> Option<Target> {
    if token == TEST {
        return Some(Target::Test);
    }
    // Anybody may ask, so the search holds no lock.
    let (vault, alerts) = {
        let state = notifier.replica.machine().read();
        (unlock(&notifier.replica, &state).ok()??, state.cases().alerts.clone())
    };
    let (alert, told) = find(&vault, &alerts, token).filter(|(_, told)| !told.is_barred)?;
    // The long token is that of a prompt, which is answered on the page.
    if token.len() == CODE_CHARACTERS && !hears_the_minimum(&told.role, told.level) {
        return desk_url(notifier, &alert.alert_id).map(Target::Console);
    }
    let state = notifier.replica.machine().read();
    (state.clock_us() < alert.raised_us + REMEMBERED_US).then(|| {
        Target::Page(Asked {
            kind: crate::text::chinese("alert", "kind", &alert.kind),
            time: crate::text::time(&state, alert.raised_us),
            is_open: alert.is_open(),
            is_checking_in: alert.is_checking_in(),
            reference: cases::reference_of(&alert.alert_id, 0, &told.person),
        })
    })
}

/// False if the link is not, or no longer, valid.
pub async fn answer_link(notifier: &Notifier, token: &str, answer: Answer) -> Result<bool, Status> {
    let Some(Target::Page(Asked { reference, .. })) = target(notifier, token) else {
        return Ok(false);
    };
    let report = Report { reference, via: "link".to_owned(), status: None, answer: Some(answer) };
    Ok(crate::callback::commit(notifier, vec![report]).await? == Reply::Done)
}
