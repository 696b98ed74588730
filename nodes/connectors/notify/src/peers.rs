//! How the nodes learn from each other that notices are held, and that they are released.

use super::hold::Restored;
use super::release::{Going, going};
use crate::Notifier;
use proto::hearth::cluster_client::ClusterClient;
use proto::hearth::{GetNoticesHoldRequest, NoticesHold, ReleaseNoticesRequest};
use std::sync::Arc;
use std::time::Duration;
use tls::Way;
use tonic::Status;
use tonic::transport::Channel;

/// How soon a node that knows nobody looks again.
const LOOK_AGAIN: Duration = Duration::from_millis(200);
/// How soon one whose notices are held asks again.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// How soon one that knows of no restore asks again whoever did not answer.
const ASK_THE_REST: Duration = Duration::from_secs(10);

/// How long another member may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

type Member = ClusterClient<Channel>;

/// One attempt at one member.
pub async fn call_member<T, F>(
    way: &Way,
    address: &str,
    ask: impl FnOnce(Member) -> F,
) -> Result<T, Status>
where
    F: Future<Output = Result<T, Status>>,
{
    let endpoint =
        way.endpoint(address).map_err(|error| Status::invalid_argument(error.to_string()))?;
    let channel = way.lazily(&endpoint.connect_timeout(ANSWER_WITHIN).tcp_nodelay(true));
    let answer = tokio::time::timeout(ANSWER_WITHIN, ask(ClusterClient::new(channel))).await;
    answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")))
}

/// Runs on every node until there is nothing more to learn.
pub(crate) async fn follow(notifier: Arc<Notifier>) {
    loop {
        if notifier.hold.restored().is_some_and(|known| !known.is_held()) {
            notifier.hold.settle();
            return;
        }
        notifier.look_for_held();
        if notifier.replica.raft().status().members.is_empty() {
            tokio::time::sleep(LOOK_AGAIN).await;
            continue;
        }
        let others = others(&notifier);
        let way = &notifier.replica.settings().way;
        let asked = others.iter().map(|address| async move {
            let ask = |mut member: Member| async move {
                let request = GetNoticesHoldRequest { count: false };
                Ok(member.get_notices_hold(request).await?.into_inner())
            };
            call_member(way, address, ask).await.ok()
        });
        let answers: Vec<NoticesHold> =
            futures::future::join_all(asked).await.into_iter().flatten().collect();
        for answer in &answers {
            learn(&notifier, answer);
        }
        notifier.hold.settle();
        let is_all = answers.len() == others.len();
        match notifier.hold.restored() {
            None if is_all => return,
            None => tokio::time::sleep(ASK_THE_REST).await,
            Some(_) => tokio::time::sleep(ASK_AGAIN).await,
        }
    }
}

/// The gRPC addresses of the other members.
fn others(notifier: &Notifier) -> Vec<String> {
    let status = notifier.replica.raft().status();
    let others = status.members.iter().filter(|member| member.id != status.node_id);
    let addresses = others.filter_map(|member| member.member.meta.get("grpc"));
    addresses.filter(|grpc| !grpc.is_empty()).cloned().collect()
}

/// Takes in what another node of this cluster knows.
pub fn learn(notifier: &Notifier, word: &NoticesHold) {
    // Somebody else may listen where a member did.
    if word.restored_us == 0 || word.cluster_id != notifier.replica.settings().node.cluster_id {
        return;
    }
    let restored = Restored {
        restored_us: word.restored_us,
        released_us: word.released_us,
        released_by: word.released_by.clone(),
        only_new: word.only_new,
        sends_new: word.sends_new,
        restored_index: word.restored_index,
    };
    match notifier.hold.learn(&restored) {
        Ok(true) if restored.is_held() => {
            tracing::warn!(
                "this cluster was restored: its old notices are held until they are released"
            );
        }
        Ok(true) => tracing::info!(by = restored.released_by, "notices are released"),
        Ok(false) => {}
        Err(error) => tracing::warn!(%error, "what holds notices could not be written down"),
    }
}

/// Ends the hold here and on every member that answers; the others learn of it by themselves.
#[macros::boxed]
pub async fn release(
    notifier: &Notifier,
    actor: &str,
    only_new: bool,
) -> std::io::Result<NoticesHold> {
    let Some(known) = notifier.hold.restored().filter(Restored::is_held) else {
        return Ok(counted(notifier, word(notifier)));
    };
    let now_us = notifier.replica.raft().now_us();
    let released =
        Restored { released_us: now_us, released_by: actor.to_owned(), only_new, ..known };
    // What goes out is counted before the first of it is gone.
    let going = going(&notifier.replica.machine().read(), now_us, only_new);
    notifier.hold.learn(&released)?;
    tracing::info!(by = actor, only_new, "notices are released");
    let known = word(notifier);
    let pushed = others(notifier).into_iter().map(|address| {
        let known = Some(known.clone());
        async move {
            let request = ReleaseNoticesRequest { known, ..ReleaseNoticesRequest::default() };
            let push =
                |mut member: Member| async move { member.release_notices(request).await.map(drop) };
            call_member(&notifier.replica.settings().way, &address, push).await
        }
    });
    for outcome in futures::future::join_all(pushed).await {
        if let Err(error) = outcome {
            tracing::info!(%error, "a member learns later that notices are released");
        }
    }
    Ok(with(known, going))
}

/// What this node knows.
pub fn word(notifier: &Notifier) -> NoticesHold {
    let restored = notifier.hold.restored().unwrap_or_default();
    NoticesHold {
        cluster_id: notifier.replica.settings().node.cluster_id.clone(),
        notices_go: super::notices_go(notifier).to_owned(),
        restored_us: restored.restored_us,
        released_us: restored.released_us,
        released_by: restored.released_by,
        only_new: restored.only_new,
        sends_new: restored.sends_new,
        restored_index: restored.restored_index,
        ..NoticesHold::default()
    }
}

/// The same with what waits, and what of it goes out at a release: at that which was, or at one now.
pub fn counted(notifier: &Notifier, word: NoticesHold) -> NoticesHold {
    let at_us =
        if word.released_us > 0 { word.released_us } else { notifier.replica.raft().now_us() };
    let going = going(&notifier.replica.machine().read(), at_us, word.only_new);
    with(word, going)
}

fn with(word: NoticesHold, going: Going) -> NoticesHold {
    let Going { waiting, sending, people, cases } = going;
    NoticesHold { waiting, sending, people, cases, ..word }
}
