//! The link in a notice: to the case in the console for staff, and to the page that answers a check-in.

use crate::Notifier;
use crate::transport::is_same_secret;
use cases::{Answer, Notice, REMEMBERED_US, Report, hears_the_minimum};
use replica::identities::unlock;
use state::{Reply, State};
use std::net::SocketAddr;
use tonic::Status;

/// What a notice leads to. Both are empty if it has no link.
#[derive(Debug, Default)]
pub(crate) struct Link {
    pub(crate) url: String,
    /// The end of `url`, for templates that have the rest fixed.
    pub(crate) token: String,
}

impl Link {
    pub(crate) fn of(notifier: &Notifier, notice: &Notice) -> Self {
        let (base, token) = if notice.is_prompt() {
            let base = notifier.channels.outbox.answer_url.as_ref();
            let token = sign(notifier, &notifier.replica.machine().read(), &notice.reference());
            (base.map(|it| format!("{}/check-in/", it.trim_end_matches('/'))), token)
        } else {
            let token = Some(notice.alert_id.clone());
            let is_staff = !hears_the_minimum(&notice.role, notice.level);
            (console_url(notifier).map(|it| format!("{it}/#/desk/")), token.filter(|_| is_staff))
        };
        let link = base.zip(token).map(|(base, token)| Self { url: base + &token, token });
        link.unwrap_or_default()
    }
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

/// A reference with 80 bits of its keyed hash. Together they fit a variable of Aliyun's templates.
fn sign(notifier: &Notifier, state: &State, reference: &str) -> Option<String> {
    let vault = unlock(&notifier.replica, state).ok()??;
    Some(format!("{reference}-{}", vault.pseudonym("", &format!("check-in {reference}"))))
}

/// What the page of a link says about its case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Asked {
    /// In Chinese, as is the time.
    pub kind: String,
    pub time: String,
    pub is_open: bool,
    pub is_checking_in: bool,
}

/// The case of a link that is genuine and has not expired.
pub fn asked(notifier: &Notifier, token: &str) -> Option<Asked> {
    let state = notifier.replica.machine().read();
    let (reference, _) = token.rsplit_once('-')?;
    sign(notifier, &state, reference).filter(|genuine| is_same_secret(genuine, token))?;
    let (alert, person) = state.cases().alerts.referred_to(reference)?;
    let may_know = alert.known_as(person).is_some_and(|told| !told.is_barred);
    (may_know && state.clock_us() < alert.raised_us + REMEMBERED_US).then(|| Asked {
        kind: crate::text::chinese("alert", "kind", &alert.kind),
        time: crate::text::time(&state, alert.raised_us),
        is_open: alert.is_open(),
        is_checking_in: alert.is_checking_in(),
    })
}

/// False if the link is not, or no longer, valid.
pub async fn answer_link(notifier: &Notifier, token: &str, answer: Answer) -> Result<bool, Status> {
    let Some((reference, _)) = asked(notifier, token).and(token.rsplit_once('-')) else {
        return Ok(false);
    };
    let (reference, via) = (reference.to_owned(), "link".to_owned());
    let report = Report { reference, via, status: None, answer: Some(answer) };
    Ok(crate::callback::commit(notifier, vec![report]).await? == Reply::Done)
}
