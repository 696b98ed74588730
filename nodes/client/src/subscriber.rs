//! A subscription that goes on at another node when its own fails or freezes.

use crate::{Channel, Client, ClientError, alerts_client, scores_client};
use proto::hearth::{
    Alert, FamilyFeedRequest, FamilyUpdate, ScoreUpdate, WatchAlertsRequest, WatchScoresRequest,
};
use std::collections::BTreeSet;
use std::time::Duration;
use tonic::metadata::{AsciiMetadataValue, MetadataValue};
use tonic::{Request, Response, Status, Streaming};

const RECONNECT_AFTER: Duration = Duration::from_millis(100);
const START_HEADER: &str = "hearth-from-log-index";

type Opened<T> = Result<Response<Streaming<T>>, Status>;

/// What is subscribed to, and from which position.
pub trait Subscription: Clone + Send {
    type Update;
    /// Whether the first node may be one without a leader. Those that a subscription resumes at never are.
    const OPENS_WITHOUT_LEADER: bool = false;

    fn open(
        channel: Channel,
        request: Request<Self>,
    ) -> impl Future<Output = Opened<Self::Update>> + Send;

    /// Takes the log index at which a node has begun the stream.
    fn begin_at(&mut self, _log_index: u64) {}

    /// Moves the position behind an update. False if the update is a repeat.
    fn advance(&mut self, _update: &Self::Update) -> bool {
        true
    }
}

impl Subscription for WatchScoresRequest {
    type Update = ScoreUpdate;

    async fn open(channel: Channel, request: Request<Self>) -> Opened<ScoreUpdate> {
        scores_client(channel).watch(request).await
    }

    fn begin_at(&mut self, log_index: u64) {
        self.from_log_index = log_index;
    }

    fn advance(&mut self, score: &ScoreUpdate) -> bool {
        if !score.provisional {
            (self.from_log_index, self.from_seq) = (score.log_index, score.seq + 1);
        }
        true
    }
}

/// A stream can break among the cases of one log entry, so it resumes at that entry.
#[derive(Clone, Debug)]
pub struct Cases {
    pub request: WatchAlertsRequest,
    /// The cases of that entry that have come.
    received: BTreeSet<String>,
}

impl From<WatchAlertsRequest> for Cases {
    fn from(request: WatchAlertsRequest) -> Self {
        Self { request, received: BTreeSet::new() }
    }
}

impl Subscription for Cases {
    type Update = Alert;
    const OPENS_WITHOUT_LEADER: bool = true;

    async fn open(channel: Channel, request: Request<Self>) -> Opened<Alert> {
        alerts_client(channel).watch(request.map(|cases| cases.request)).await
    }

    fn begin_at(&mut self, log_index: u64) {
        self.request.from_log_index = log_index;
    }

    fn advance(&mut self, alert: &Alert) -> bool {
        if alert.log_index > self.request.from_log_index {
            self.request.from_log_index = alert.log_index;
            self.received.clear();
        }
        self.received.insert(alert.alert_id.clone())
    }
}

/// Each node begins with the open cases, and with those that were closed from the position on.
impl Subscription for FamilyFeedRequest {
    type Update = FamilyUpdate;

    async fn open(channel: Channel, request: Request<Self>) -> Opened<FamilyUpdate> {
        alerts_client(channel).family_feed(request).await
    }

    fn begin_at(&mut self, log_index: u64) {
        self.from_log_index = log_index;
    }

    fn advance(&mut self, update: &FamilyUpdate) -> bool {
        self.from_log_index = self.from_log_index.max(update.log_index);
        true
    }
}

#[derive(Debug)]
pub struct Subscriber<S: Subscription = WatchScoresRequest> {
    /// It prefers the node of `stream`.
    client: Client,
    subscription: S,
    /// The history that the position belongs to.
    history: Option<AsciiMetadataValue>,
    stream: Streaming<S::Update>,
    unknown_entities: Vec<usize>,
}

impl<S: Subscription> Subscriber<S> {
    pub async fn open(client: &Client, subscription: S) -> Result<Self, ClientError> {
        Self::connect(client.skipping(0), subscription, None, !S::OPENS_WITHOUT_LEADER).await
    }

    async fn connect(
        client: Client,
        mut subscription: S,
        history: Option<AsciiMetadataValue>,
        needs_leader: bool,
    ) -> Result<Self, ClientError> {
        let response = client
            .call(|channel| {
                let mut request = Request::new(subscription.clone());
                if needs_leader {
                    // A node that has lost the leader refuses this, and the client moves on to the next.
                    let level = MetadataValue::from_static("linearizable");
                    request.metadata_mut().insert(flight_wire::READ_HEADER, level);
                }
                if let Some(history) = &history {
                    request.metadata_mut().insert(flight_wire::HISTORY_HEADER, history.clone());
                }
                S::open(channel, request)
            })
            .await?;
        let headers = response.metadata();
        if let Some(start) = headers.get(START_HEADER).and_then(|it| it.to_str().ok()?.parse().ok())
        {
            subscription.begin_at(start);
        }
        let history = headers.get(flight_wire::HISTORY_HEADER).cloned();
        let unknown = headers.get_all(proto::UNKNOWN_ENTITY_HEADER).iter();
        let unknown_entities = unknown.filter_map(|it| it.to_str().ok()?.parse().ok()).collect();
        Ok(Self { client, subscription, history, stream: response.into_inner(), unknown_entities })
    }

    /// The positions of the wanted entities that the node did not know when the stream began.
    pub fn unknown_entities(&self) -> &[usize] {
        &self.unknown_entities
    }

    /// With the position of the next update.
    pub fn subscription(&self) -> &S {
        &self.subscription
    }

    /// The next update. It fails only if no node takes the subscription back.
    pub async fn next(&mut self) -> Result<S::Update, ClientError> {
        self.next_reporting(|_| ()).await
    }

    /// [`Self::next`], which calls `report` with the cause whenever the stream breaks.
    pub async fn next_reporting(&mut self, report: fn(&str)) -> Result<S::Update, ClientError> {
        loop {
            match self.stream.message().await {
                Ok(Some(update)) if self.subscription.advance(&update) => return Ok(update),
                Ok(Some(_)) => continue,
                Ok(None) => report("the node has ended it"),
                Err(status) if std::error::Error::source(&status).is_some() => {
                    report("the connection is lost");
                }
                Err(status) => report(status.message()),
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
            let (subscription, history) = (self.subscription.clone(), self.history.clone());
            *self = Self::connect(self.client.skipping(1), subscription, history, true).await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cases_resume_within_a_log_entry_without_a_gap_or_a_repeat() {
        let mut cases = Cases::from(WatchAlertsRequest::default());
        let mut receive = |id: &str, log_index| {
            let alert = Alert { alert_id: id.to_owned(), log_index, ..Alert::default() };
            (cases.advance(&alert), cases.request.from_log_index)
        };
        assert_eq!([receive("a", 5), receive("b", 7)], [(true, 5), (true, 7)]);
        assert_eq!([receive("b", 7), receive("c", 7)], [(false, 7), (true, 7)]);
        assert_eq!(receive("b", 8), (true, 8));
    }
}
