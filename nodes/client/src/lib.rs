//! A client of a cluster. It calls any node, and the next one when a node does not answer.

pub mod login;
pub mod subscriber;

use crate::login::{Bearer, Login};
use proto::FINAL;
use proto::error_code::{self, ErrorCode};
use proto::hearth::access_client::AccessClient;
use proto::hearth::alerts_client::AlertsClient;
use proto::hearth::city_client::CityClient;
use proto::hearth::cluster_client::ClusterClient;
use proto::hearth::events_client::EventsClient;
use proto::hearth::feeds_client::FeedsClient;
use proto::hearth::field_work_client::FieldWorkClient;
use proto::hearth::imports_client::ImportsClient;
use proto::hearth::kinds_client::KindsClient;
use proto::hearth::models_client::ModelsClient;
use proto::hearth::people_client::PeopleClient;
use proto::hearth::privacy_client::PrivacyClient;
use proto::hearth::reports_client::ReportsClient;
use proto::hearth::rules_client::RulesClient;
use proto::hearth::scores_client::ScoresClient;
use proto::hearth::sources_client::SourcesClient;
use proto::hearth::subsidies_client::SubsidiesClient;
use proto::hearth::tasks_client::TasksClient;
use proto::hearth::views_client::ViewsClient;
use proto::hearth::{AppendRequest, AppendResponse, Event, Member, StatusRequest, StatusResponse};
use std::error::Error as _;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tonic::service::interceptor::InterceptedService;
use tonic::transport;
use tonic::{Code, Status};

/// How long one node may take to accept a connection.
const CONNECT: Duration = Duration::from_secs(2);
/// How long a call may take in all, every retry included.
pub const DEADLINE: Duration = Duration::from_secs(30);
/// How long a file waits at one request: a cluster may be without a majority for a while.
const FILE_DEADLINE: Duration = Duration::from_mins(2);
/// How long one node may take to answer before another one is asked.
const ATTEMPT: Duration = Duration::from_secs(30);
/// How long to go on where no node has ever accepted a connection: the address is likely wrong.
const NOBODY_WITHIN: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_millis(100);
/// Answers may be as large as this.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// A connection that shows who calls.
pub type Channel = InterceptedService<transport::Channel, Bearer>;

/// What a client of one service can be made of.
pub trait IntoChannel {
    fn into_channel(self) -> Channel;
}

impl IntoChannel for Channel {
    fn into_channel(self) -> Channel {
        self
    }
}

/// To a cluster that asks nobody who they are.
impl IntoChannel for transport::Channel {
    fn into_channel(self) -> Channel {
        InterceptedService::new(self, Bearer::default())
    }
}

/// A server that does not know a call says nothing more.
fn reason_of(status: &Status) -> &str {
    match status.message() {
        "" if status.code() == Code::Unimplemented => {
            "the node does not know this call: it is older, or the address is not its gRPC port"
        }
        message if message.contains("response with status: 404") => {
            "the address is an HTTP port: give the node's gRPC port"
        }
        message => message,
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("{0}")]
    Login(String),
    #[error("{0:?} is no address: write host:port, several with commas between")]
    Address(String),
    #[error(
        "no node answered within {} s at {addresses}: {last}; start one, or name others with --addr",
        waited.as_secs()
    )]
    Unavailable { addresses: String, last: String, waited: Duration },
    #[error("{}", reason_of(.0))]
    Refused(Box<Status>),
}

impl ClientError {
    /// True where a node says that its answer stays until a person changes something.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::Refused(status) if is_final(status))
    }
}

/// A cluster by the addresses of some of its nodes.
#[derive(Clone, Debug)]
pub struct Client {
    addresses: Vec<String>,
    channels: Vec<Channel>,
    /// Calls begin at the node that answered last, so only one of them waits for a frozen node.
    preferred: Arc<AtomicUsize>,
    login: Login,
}

/// Calls a method through [`Client::call`], or [`Client::call_within`] a deadline, and returns its message.
#[macro_export]
macro_rules! rpc {
    ($client:expr, $service:ident.$method:ident($request:expr)) => {
        $crate::rpc!($client, $service.$method($request), $crate::DEADLINE)
    };
    ($client:expr, $service:ident.$method:ident($request:expr), $deadline:expr) => {
        $client.call_within($deadline, |channel| {
            let request = $request.clone();
            async move { Ok($crate::$service(channel).$method(request).await?.into_inner()) }
        })
    };
}

impl Client {
    /// `host:port`, several with commas between; connects when first used.
    pub fn new(addresses: &str) -> Result<Self, ClientError> {
        Self::by(&Login::default(), addresses)
    }

    /// The same for a cluster that wants to know who calls.
    pub fn by(login: &Login, addresses: &str) -> Result<Self, ClientError> {
        let addresses: Vec<String> = addresses
            .split(',')
            .map(str::trim)
            .filter(|each| !each.is_empty())
            .map(str::to_owned)
            .collect();
        let channels = addresses
            .iter()
            .map(|address| {
                let endpoint = login.way.endpoint(address);
                let endpoint = endpoint.map_err(|_| ClientError::Address(address.clone()))?;
                let endpoint = endpoint.connect_timeout(CONNECT).tcp_nodelay(true);
                Ok(InterceptedService::new(login.way.lazily(&endpoint), login.bearer()))
            })
            .collect::<Result<Vec<Channel>, ClientError>>()?;
        if channels.is_empty() {
            return Err(ClientError::Address(addresses.join(",")));
        }
        Ok(Self { addresses, channels, preferred: Arc::default(), login: login.clone() })
    }

    /// Calls any node, the next one where one is away, until the deadline. Every call is idempotent.
    pub async fn call<T, F>(&self, call: impl FnMut(Channel) -> F) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        self.call_within(DEADLINE, call).await
    }

    /// [`Client::call`] with another deadline.
    pub async fn call_within<T, F>(
        &self,
        deadline: Duration,
        call: impl FnMut(Channel) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        self.call_while(deadline, is_away, call).await
    }

    /// [`Client::call`] for a part of a file: patient, and repeated too where a node had no room or does
    /// not know what became of it.
    pub async fn deliver<T, F>(&self, mut call: impl FnMut(Channel) -> F) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let attempt = |channel| {
            let answer = tokio::time::timeout(ATTEMPT, call(channel));
            async move { answer.await.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer"))) }
        };
        self.call_while(FILE_DEADLINE, is_passing, attempt).await
    }

    async fn call_while<T, F>(
        &self,
        deadline: Duration,
        is_passing: fn(&Status) -> bool,
        mut call: impl FnMut(Channel) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let begun = Instant::now();
        let mut last = String::new();
        let mut reached = false;
        let nodes = self.channels.iter().enumerate().cycle();
        for (tried, (node, channel)) in
            nodes.skip(self.preferred.load(Ordering::Relaxed)).enumerate()
        {
            let left = deadline.saturating_sub(begun.elapsed());
            let is_hopeless = !reached && tried >= self.channels.len();
            if left.is_zero() || (is_hopeless && begun.elapsed() > NOBODY_WITHIN) {
                break;
            }
            match tokio::time::timeout(left, call(channel.clone())).await {
                Ok(Ok(answer)) => {
                    self.preferred.store(node, Ordering::Relaxed);
                    return Ok(answer);
                }
                // How the transport reports a port's INADEQUATE_SECURITY.
                Ok(Err(status))
                    if status.code() == Code::PermissionDenied
                        && status.message().starts_with("h2 protocol error") =>
                {
                    let addresses = self.addresses();
                    let said = format!("{addresses} wants TLS: hearth login, or --ca and --token");
                    return Err(ClientError::Login(said));
                }
                Ok(Err(status)) if is_passing(&status) => {
                    // What a node said came over the wire; what the transport says has its error inside.
                    reached |= status.source().is_none();
                    last = cause(&status);
                }
                Ok(Err(status)) => return Err(ClientError::Refused(Box::new(status))),
                Err(_) => "no answer".clone_into(&mut last),
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(self.unavailable(last, begun))
    }

    /// A client with its own preference, which begins `skipped` nodes behind this one's.
    fn skipping(&self, skipped: usize) -> Self {
        let node = (self.preferred.load(Ordering::Relaxed) + skipped) % self.channels.len();
        Self { preferred: Arc::new(node.into()), ..self.clone() }
    }

    fn unavailable(&self, last: String, begun: Instant) -> ClientError {
        ClientError::Unavailable { addresses: self.addresses(), last, waited: begun.elapsed() }
    }

    /// `host:port`, several with commas between.
    pub fn addresses(&self) -> String {
        self.addresses.join(",")
    }

    /// By which other ports of the cluster are reached.
    pub fn login(&self) -> &Login {
        &self.login
    }

    /// A client of each node alone.
    pub fn each(&self) -> impl Iterator<Item = Self> {
        let pairs = self.addresses.iter().zip(&self.channels);
        pairs.map(|(address, channel)| Self {
            addresses: vec![address.clone()],
            channels: vec![channel.clone()],
            preferred: Arc::default(),
            login: self.login.clone(),
        })
    }

    /// One attempt at the first node.
    pub async fn call_once<T, F>(&self, call: impl FnOnce(Channel) -> F) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        self.call_once_within(CONNECT, call).await
    }

    /// [`Client::call_once`] with another deadline.
    pub async fn call_once_within<T, F>(
        &self,
        deadline: Duration,
        call: impl FnOnce(Channel) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let Some(channel) = self.channels.first() else {
            return Err(ClientError::Address(String::new()));
        };
        let begun = Instant::now();
        match tokio::time::timeout(deadline, call(channel.clone())).await {
            Ok(outcome) => outcome.map_err(|status| ClientError::Refused(Box::new(status))),
            Err(_) => Err(self.unavailable("no answer".to_owned(), begun)),
        }
    }

    pub async fn append(&self, events: Vec<Event>) -> Result<AppendResponse, ClientError> {
        self.deliver(|channel| {
            let request = AppendRequest { events: events.clone(), request_id: String::new() };
            async move { Ok(events_client(channel).append(request).await?.into_inner()) }
        })
        .await
    }

    /// What the node that answers knows of the cluster.
    pub async fn status(&self) -> Result<StatusResponse, ClientError> {
        self.call(status_of).await
    }

    /// What the first node knows, if it answers now.
    pub async fn status_once(&self) -> Result<StatusResponse, ClientError> {
        self.call_once(status_of).await
    }

    /// The members as the cluster knows them, for the addresses of the other ports.
    pub async fn members(&self) -> Result<Vec<Member>, ClientError> {
        Ok(self.status().await?.members)
    }

    /// What the node that answers has applied.
    pub async fn applied_index(&self) -> Result<u64, ClientError> {
        Ok(self.status().await?.applied_index)
    }

    /// Flight addresses of the members, the leader's first. Then those behind each given address that is no member's
    /// own, such as a load balancer's, where the ports lie as far apart as on the members.
    pub async fn flight_addresses(&self) -> Result<Vec<String>, ClientError> {
        fn split(address: &str) -> Option<(&str, i32)> {
            let (host, port) = address.rsplit_once(':')?;
            Some((host, port.parse().ok()?))
        }
        let mut members = self.members().await?;
        members.retain(|member| !member.flight.is_empty());
        members.sort_by_key(|member| member.role != "leader");
        let offset = members.iter().find_map(|it| Some(split(&it.flight)?.1 - split(&it.grpc)?.1));
        let foreign =
            self.addresses.iter().filter(|it| members.iter().all(|member| member.grpc != **it));
        let derived = foreign
            .filter_map(|it| split(it))
            .filter_map(|(host, port)| Some(format!("{host}:{}", port + offset?)));
        Ok(members.iter().map(|member| member.flight.clone()).chain(derived).collect())
    }
}

/// What one node knows of the cluster.
pub async fn status_of(channel: Channel) -> Result<StatusResponse, Status> {
    Ok(cluster_client(channel).status(StatusRequest {}).await?.into_inner())
}

/// True where a node says that its answer stays until a person changes something.
fn is_final(status: &Status) -> bool {
    status.metadata().contains_key(FINAL)
}

/// The transport calls an unanswered ping just "http2 error".
fn cause(status: &Status) -> String {
    let is_silent = status.source().is_some() && status.message() == "http2 error";
    if is_silent { "no answer" } else { status.message() }.to_owned()
}

/// True where another node, or the same one later, may answer.
fn is_away(status: &Status) -> bool {
    match status.code() {
        // A node without the native library does not get it by being asked again.
        Code::Unavailable => !is_final(status) && !status.message().starts_with("ONNX Runtime"),
        Code::Cancelled => true,
        // The transport's own word when a connection breaks in the middle of a call.
        Code::Unknown => status.message().contains("transport") || status.message().contains("h2"),
        _ => false,
    }
}

/// True where the same request may get through later.
fn is_passing(status: &Status) -> bool {
    match status.code() {
        _ if ErrorCode::of(status).is_some() => error_code::is_retryable(status),
        Code::DeadlineExceeded => true,
        // The transport's word for a request over its limit, which no waiting makes smaller.
        Code::ResourceExhausted => !status.message().contains("too large"),
        _ => is_away(status),
    }
}

pub fn access_client(channel: impl IntoChannel) -> AccessClient<Channel> {
    AccessClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn alerts_client(channel: impl IntoChannel) -> AlertsClient<Channel> {
    AlertsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn tasks_client(channel: impl IntoChannel) -> TasksClient<Channel> {
    TasksClient::new(channel.into_channel())
}

pub fn field_work_client(channel: impl IntoChannel) -> FieldWorkClient<Channel> {
    FieldWorkClient::new(channel.into_channel())
}

pub fn city_client(channel: impl IntoChannel) -> CityClient<Channel> {
    CityClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn cluster_client(channel: impl IntoChannel) -> ClusterClient<Channel> {
    ClusterClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn events_client(channel: impl IntoChannel) -> EventsClient<Channel> {
    EventsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn feeds_client(channel: impl IntoChannel) -> FeedsClient<Channel> {
    FeedsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn imports_client(channel: impl IntoChannel) -> ImportsClient<Channel> {
    ImportsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn models_client(channel: impl IntoChannel) -> ModelsClient<Channel> {
    ModelsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn people_client(channel: impl IntoChannel) -> PeopleClient<Channel> {
    PeopleClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn privacy_client(channel: impl IntoChannel) -> PrivacyClient<Channel> {
    PrivacyClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn rules_client(channel: impl IntoChannel) -> RulesClient<Channel> {
    RulesClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn subsidies_client(channel: impl IntoChannel) -> SubsidiesClient<Channel> {
    SubsidiesClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn reports_client(channel: impl IntoChannel) -> ReportsClient<Channel> {
    ReportsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn kinds_client(channel: impl IntoChannel) -> KindsClient<Channel> {
    KindsClient::new(channel.into_channel())
}

pub fn sources_client(channel: impl IntoChannel) -> SourcesClient<Channel> {
    SourcesClient::new(channel.into_channel())
}

pub fn views_client(channel: impl IntoChannel) -> ViewsClient<Channel> {
    ViewsClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

pub fn scores_client(channel: impl IntoChannel) -> ScoresClient<Channel> {
    ScoresClient::new(channel.into_channel()).max_decoding_message_size(ANSWER_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use tonic::metadata::{MetadataMap, MetadataValue};

    #[tokio::test]
    async fn a_part_of_a_file_is_sent_until_it_is_known_to_be_there() {
        let client = Client::new("127.0.0.1:1").unwrap();
        let passing = [
            Status::deadline_exceeded("the outcome is unknown"),
            Status::resource_exhausted("64 MiB are on their way"),
            Status::unavailable("there is no leader"),
        ];
        let asked = Cell::new(0);
        let answer = |_| {
            let answer = passing.get(asked.get()).cloned().map_or(Ok(7), Err);
            asked.set(asked.get() + 1);
            async move { answer }
        };
        assert_eq!(client.deliver(answer).await.unwrap(), 7);
        assert_eq!(asked.get(), 4);
        // Whoever waits for an answer is told at once.
        asked.set(0);
        assert!(matches!(client.call(answer).await, Err(ClientError::Refused(_))));
        let off = |_| async {
            let mut metadata = MetadataMap::new();
            metadata.insert(FINAL, MetadataValue::from_static("true"));
            Err::<(), _>(Status::with_metadata(Code::Unavailable, "off", metadata))
        };
        let refused = client.call(off).await.unwrap_err();
        assert!(refused.is_final() && refused.to_string() == "off", "{refused}");
        let too_large = |_| async { Err::<(), _>(Status::resource_exhausted("message too large")) };
        assert!(matches!(client.deliver(too_large).await, Err(ClientError::Refused(_))));
    }
}
