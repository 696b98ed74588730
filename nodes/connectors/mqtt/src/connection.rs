//! One connection to one broker: reads while there is room, and acknowledges what is in the log.

use super::answer::Opened;
use super::figures::{Figure, add};
use super::granted::{granted_less, keep_alive_s};
use super::tls::{TlsError, secure};
use super::wire::{Message, Opening, Packet, Wire, WireError};
use crate::messages;
use crate::{OpenSink, Sink};
use bytes::BytesMut;
use config::Mqtt;
use futures::stream::{FuturesOrdered, StreamExt as _};
use replica::Replica;
use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// What a broker's machine may take to take a connection.
const REACHED_WITHIN: Duration = Duration::from_secs(3);
/// What a broker may take to answer an opening and to take bytes.
const WITHIN: Duration = Duration::from_secs(10);
/// Between two connections: doubled with each that a broker took and that did not last for the longest
/// pause. One that is away is asked again at once: until we are back it may keep nothing for us.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// How often the same reason is said.
const SAID_AGAIN: Duration = Duration::from_mins(1);
/// Bytes of messages in hand; past it nothing more is read.
const HELD_BYTES_MAX: usize = 16 << 20;
/// Batches on their way into the log, where they need no order.
const BATCHES_IN_FLIGHT: usize = 4;
/// Messages and bytes in one batch.
const MESSAGES_PER_BATCH: usize = 2_000;
const BYTES_PER_BATCH: usize = 1 << 20;
/// Taken from the socket at once.
const READ_BYTES: usize = 64 << 10;

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum End {
    #[error("{0}")]
    Config(String),
    #[error("{}", messages::broker_unreachable(.0.to_string()))]
    Unreachable(std::io::Error),
    #[error("the broker did not answer within {} s", WITHIN.as_secs())]
    Silent,
    #[error("{}", messages::broker_refused(.0))]
    Refused(String),
    #[error("the broker did not grant the topics {0} with quality of service 1")]
    NotGranted(String),
    #[error("the broker did not take the message: {0}")]
    NotTaken(String),
    #[error("the broker ended the connection: {0}")]
    Closed(String),
    #[error(
        "another client took the session over: the next leader, or another cluster with the same \
         client_id, which then takes half of the messages: give each cluster its own"
    )]
    TakenOver,
    /// By 3.1.1 a broker has no word for anything else, and Mosquitto 2.0 says none by 5 either.
    #[error(
        "the broker closed the connection and gave no reason; where that comes again and again, \
         another client has the same client_id"
    )]
    Silenced,
    #[error("the connection broke: {0}")]
    Broken(std::io::Error),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error("this node no longer leads")]
    NotLeader,
}

/// Starts the task that reads from one broker.
pub fn spawn(
    replica: Arc<Replica>,
    broker: Mqtt,
    figure: Arc<Figure>,
    open: Arc<OpenSink>,
) -> JoinHandle<()> {
    tokio::spawn(run(replica, broker, figure, open))
}

/// Connects again and again while this node leads.
async fn run(replica: Arc<Replica>, broker: Mqtt, figure: Arc<Figure>, open: Arc<OpenSink>) {
    let mut pause = PAUSE_MIN;
    let mut complaint = Complaint::default();
    while replica.lead().await.is_some() {
        // A leader that was cut off does not know it yet; it would take the session from its successor.
        if !matches!(replica.confirm_leadership().await, Ok(Some(_))) {
            tokio::time::sleep(PAUSE_MIN).await;
            continue;
        }
        let before = figure.connections.load(Ordering::Relaxed);
        let began = Instant::now();
        // Of its own, so that a packet nobody thought of ends a connection and not the intake.
        let session = tokio::spawn(session(
            Arc::clone(&replica),
            broker.clone(),
            Arc::clone(&figure),
            Arc::clone(&open),
        ));
        let guard = AbortOnDrop(session.abort_handle());
        let end = session.await;
        drop(guard);
        figure.connected.store(0, Ordering::Relaxed);
        figure.held.store(0, Ordering::Relaxed);
        figure.held_bytes.store(0, Ordering::Relaxed);
        let is_away = matches!(end, Ok(Err(End::Unreachable(_))));
        // Two clusters that take a session from each other would do so as fast as they can.
        let came_far =
            figure.connections.load(Ordering::Relaxed) > before && began.elapsed() >= PAUSE_MAX;
        if came_far {
            complaint = Complaint::default();
        }
        *figure.health.lock() = match &end {
            Ok(Err(End::NotLeader) | Ok(())) => None,
            Ok(Err(End::Unreachable(cause))) => {
                Some(Err(messages::broker_unreachable(cause.to_string())))
            }
            Ok(Err(End::Refused(cause))) => Some(Err(messages::broker_refused(cause))),
            Ok(Err(end)) => Some(Err(end.to_string().into())),
            Err(error) => Some(Err(error.to_string().into())),
        };
        match end {
            Ok(Err(End::NotLeader)) => {
                tracing::info!(broker = broker.name, "another node takes from the broker");
                continue;
            }
            Ok(Err(end)) => complaint.say(&broker.name, &end.to_string()),
            Ok(Ok(())) => {}
            Err(error) => tracing::error!(broker = broker.name, %error, "connecting again"),
        }
        pause = if came_far || is_away { PAUSE_MIN } else { (pause * 2).min(PAUSE_MAX) };
        tokio::time::sleep(pause).await;
    }
}

/// Why there is no connection, said when it is news and then now and again.
#[derive(Default)]
struct Complaint {
    last: Option<(String, Instant)>,
}

impl Complaint {
    fn say(&mut self, broker: &str, end: &str) {
        let is_old = |(said, at): &(String, Instant)| said == end && at.elapsed() < SAID_AGAIN;
        if !self.last.as_ref().is_some_and(is_old) {
            tracing::warn!(broker, end, "connecting again");
            self.last = Some((end.to_owned(), Instant::now()));
        }
    }
}

struct AbortOnDrop(tokio::task::AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// From the opening to the end of one connection.
async fn session(
    replica: Arc<Replica>,
    broker: Mqtt,
    figure: Arc<Figure>,
    open: Arc<OpenSink>,
) -> Result<(), End> {
    let sink = open(&broker).map_err(End::Config)?;
    let login = broker.read_credentials().map_err(End::Config)?;
    let opening = Opening {
        client_id: broker.client_id(),
        login,
        keep_alive_s: broker.keep_alive_s,
        session_expiry_s: broker.session_expiry_s,
        in_flight: broker.in_flight,
        is_clean: false,
    };
    let wire = Wire::new(broker.version, broker.message_bytes);
    let (mut connection, opened) =
        Connection::open(&broker.address, broker.tls.as_ref(), wire, opening).await?;
    remembered(&figure, opened.is_known);
    connection.keep_alive_s = keep_alive_s(&broker, &opened);
    for less in granted_less(&broker, &opened) {
        tracing::warn!(broker = broker.name, "{less}");
    }
    if !broker.former_topics.is_empty() {
        let end = connection.wire.unsubscribe(&broker.former_topics)?;
        connection.write(&end).await?;
    }
    let subscription = connection.wire.subscribe(&broker.topics)?;
    connection.write(&subscription).await?;
    let end = take_in(&mut connection, &replica, &broker, &figure, &*sink).await;
    if matches!(end, Err(End::NotLeader)) {
        // Without a word the broker would wait for the keep-alive to run out.
        drop(connection.write(Wire::DISCONNECT).await);
    }
    end
}

type Reads = Box<dyn AsyncRead + Send + Unpin>;
type Writes = Box<dyn AsyncWrite + Send + Unpin>;

pub(crate) struct Connection {
    reader: Reads,
    writer: Writes,
    pub(crate) wire: Wire,
    buffer: BytesMut,
    /// The broker hangs up when it hears nothing for one and a half times as long.
    keep_alive_s: u16,
}

impl Connection {
    /// Returns once the broker has accepted the connection.
    pub(crate) async fn open(
        address: &str,
        tls: Option<&config::Tls>,
        wire: Wire,
        opening: Opening,
    ) -> Result<(Self, Opened), End> {
        let stream = timeout(REACHED_WITHIN, TcpStream::connect(address)).await;
        let stream = stream.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into()));
        let stream = stream.map_err(End::Unreachable)?;
        stream.set_nodelay(true).map_err(End::Unreachable)?;
        let (reader, writer): (Reads, Writes) = match tls {
            None => {
                let (reader, writer) = stream.into_split();
                (Box::new(reader), Box::new(writer))
            }
            Some(tls) => {
                let secured = timeout(WITHIN, secure(tls, address, stream)).await;
                let (reader, writer) = tokio::io::split(secured.map_err(|_| End::Silent)??);
                (Box::new(reader), Box::new(writer))
            }
        };
        let (buffer, keep_alive_s) = (BytesMut::with_capacity(READ_BYTES), opening.keep_alive_s);
        let packet = wire.connect(opening)?;
        let mut connection = Self { reader, writer, wire, buffer, keep_alive_s };
        connection.write(&packet).await?;
        match timeout(WITHIN, connection.packet()).await.map_err(|_| End::Silent)?? {
            Packet::Connected(opened) => Ok((connection, opened)),
            Packet::Refused(why) | Packet::Closed(why) => Err(End::Refused(why)),
            Packet::TakenOver => Err(End::TakenOver),
            other => Err(End::Refused(format!("it sent {other:?} first"))),
        }
    }

    pub(crate) async fn write(&mut self, bytes: &[u8]) -> Result<(), End> {
        let written = timeout(WITHIN, self.writer.write_all(bytes)).await;
        written.map_err(|_| End::Silent)?.map_err(End::Broken)?;
        let flushed = timeout(WITHIN, self.writer.flush()).await;
        flushed.map_err(|_| End::Silent)?.map_err(End::Broken)
    }

    /// Takes more bytes from the socket; may be dropped while it waits.
    async fn read(&mut self) -> Result<(), End> {
        self.buffer.reserve(READ_BYTES);
        match self.reader.read_buf(&mut self.buffer).await {
            Ok(0) => Err(End::Silenced),
            Ok(_) => Ok(()),
            Err(error) => Err(End::Broken(error)),
        }
    }

    pub(crate) async fn packet(&mut self) -> Result<Packet, End> {
        loop {
            if let Some(packet) = self.wire.next(&mut self.buffer)? {
                return Ok(packet);
            }
            self.read().await?;
        }
    }
}

/// Messages that were read and are on no way yet.
#[derive(Default)]
struct Gathered {
    messages: std::collections::VecDeque<Message>,
}

impl Gathered {
    /// The next batch, in the order of arrival.
    fn take(&mut self) -> Vec<Message> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(next) = self.messages.front() {
            bytes += next.payload.len();
            let is_full = batch.len() >= MESSAGES_PER_BATCH || bytes > BYTES_PER_BATCH;
            if is_full && !batch.is_empty() {
                break;
            }
            batch.extend(self.messages.pop_front());
        }
        batch
    }
}

/// What a message takes in memory, about.
fn weight(message: &Message) -> usize {
    message.payload.len() + message.topic.len() + size_of::<Message>()
}

/// Reads messages, has them committed in batches, and acknowledges them in their order.
async fn take_in(
    connection: &mut Connection,
    replica: &Replica,
    broker: &Mqtt,
    figure: &Figure,
    sink: &dyn Sink,
) -> Result<(), End> {
    let batches = if sink.needs_order() { 1 } else { BATCHES_IN_FLIGHT };
    let mut leadership = replica.raft().leadership();
    let mut commits = FuturesOrdered::new();
    let mut gathered = Gathered::default();
    let (mut held, mut held_bytes) = (0_usize, 0_usize);
    let half = Duration::from_secs(u64::from(connection.keep_alive_s)) / 2;
    let mut ping = tokio::time::interval_at(Instant::now() + half, half);
    let mut heard = Instant::now();
    loop {
        if !replica.raft().is_leader() {
            return Err(End::NotLeader);
        }
        while commits.len() < batches && !gathered.messages.is_empty() {
            commits.push_back(sink.commit(gathered.take()));
        }
        figure.held.store(held as u64, Ordering::Relaxed);
        figure.held_bytes.store(held_bytes as u64, Ordering::Relaxed);
        let has_room = held < usize::from(broker.in_flight) && held_bytes < HELD_BYTES_MAX;
        tokio::select! {
            Some(batch) = commits.next(), if !commits.is_empty() => {
                held -= batch.len();
                held_bytes -= batch.iter().map(weight).sum::<usize>();
                acknowledge(connection, figure, &batch).await?;
            }
            read = connection.read(), if has_room => {
                read?;
                heard = Instant::now();
                while let Some(packet) = connection.wire.next(&mut connection.buffer)? {
                    match packet {
                        Packet::Message(message) => {
                            count(figure, &message);
                            held += 1;
                            held_bytes += weight(&message);
                            gathered.messages.push_back(message);
                        }
                        Packet::Subscribed(granted) => subscribed(figure, broker, &granted)?,
                        Packet::Closed(why) | Packet::Refused(why) => return Err(End::Closed(why)),
                        Packet::TakenOver => return Err(End::TakenOver),
                        Packet::Connected(_) | Packet::Published(_) | Packet::Other => {}
                    }
                }
            }
            _ = ping.tick() => {
                if has_room && heard.elapsed() > half * 4 {
                    return Err(End::Silent);
                }
                connection.write(Wire::PING).await?;
            }
            changed = leadership.changed() => {
                if changed.is_err() {
                    return Err(End::NotLeader);
                }
            }
        }
    }
}

/// Says it where a broker has forgotten our session, and with it what was published since.
fn remembered(figure: &Figure, is_known: bool) {
    if is_known {
        return;
    }
    add(&figure.new_sessions, 1);
    let broker = &figure.name;
    if figure.connections.load(Ordering::Relaxed) > 0 {
        tracing::warn!(
            broker,
            "the broker has forgotten our session: what was published since the last connection is \
             lost unless its senders repeat it; have the broker save its sessions at once"
        );
    } else {
        tracing::info!(broker, "the broker begins a session: earlier messages do not come");
    }
}

/// Says it at the first message that would have been lost, had no node been connected.
fn count(figure: &Figure, message: &Message) {
    add(&figure.messages, 1);
    if message.id.is_none() && figure.unkept.fetch_add(1, Ordering::Relaxed) == 0 {
        tracing::warn!(
            broker = figure.name,
            topic = message.topic,
            "this sender publishes with quality of service 0: what it sends while no node is \
             connected is lost; let it publish with 1"
        );
    }
}

fn subscribed(figure: &Figure, broker: &Mqtt, granted: &[bool]) -> Result<(), End> {
    let pairs = broker.topics.iter().zip(granted.iter().chain(std::iter::repeat(&false)));
    let refused: Vec<&str> =
        pairs.filter(|(_, granted)| !**granted).map(|(topic, _)| topic.as_str()).collect();
    if !refused.is_empty() {
        return Err(End::NotGranted(refused.join(", ")));
    }
    add(&figure.connections, 1);
    figure.connected.store(1, Ordering::Relaxed);
    *figure.health.lock() = Some(Ok(()));
    tracing::info!(broker = broker.name, address = broker.address, "taking events from the broker");
    Ok(())
}

async fn acknowledge(
    connection: &mut Connection,
    figure: &Figure,
    batch: &[Message],
) -> Result<(), End> {
    let ids: Vec<u16> = batch.iter().filter_map(|message| message.id).collect();
    let mut bytes = BytesMut::with_capacity(4 * ids.len());
    Wire::acknowledge(&ids, &mut bytes);
    connection.write(&bytes).await?;
    add(&figure.acknowledged, ids.len() as u64);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    fn message(topic: String, bytes: usize) -> Message {
        Message {
            topic,
            payload: Bytes::from(vec![0; bytes]),
            id: Some(1),
            over: None,
            is_retained: false,
            ..Message::default()
        }
    }

    #[test]
    fn what_no_broker_keeps_is_counted() {
        let figure = Figure::default();
        let kept = message("a".to_owned(), 1);
        count(&figure, &kept);
        count(&figure, &Message { id: None, ..kept });
        let counted = [&figure.messages, &figure.unkept].map(|it| it.load(Ordering::Relaxed));
        assert_eq!(counted, [2, 1]);
    }

    #[test]
    fn batches_are_bounded_and_keep_their_order() {
        let mut gathered = Gathered::default();
        gathered.messages.push_back(message("large".to_owned(), 3 * BYTES_PER_BATCH));
        for at in 0..MESSAGES_PER_BATCH + 5 {
            gathered.messages.push_back(message(at.to_string(), 8));
        }
        assert_eq!(gathered.take().len(), 1, "one that is too large goes alone");
        let first = gathered.take();
        assert_eq!((first.len(), first[0].topic.as_str()), (MESSAGES_PER_BATCH, "0"));
        assert_eq!(gathered.take().len(), 5);
        assert!(gathered.take().is_empty());
    }
}
