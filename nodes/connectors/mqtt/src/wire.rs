//! MQTT packets as bytes. The only file that names rumqttc, of which only the packets are used.
//!
//! Its event loop is not: it counts a packet over its limit as a broken connection, and since the
//! broker sends the message again, the next one breaks too; and an acknowledgement that is handed to
//! it after it has noticed a lost connection goes out on the next one, where its number may stand for
//! a message that is in no log.

use super::answer::{self, LENGTH_BYTES_MAX, Opened, length};
use super::cloud_event;
use bytes::{Buf as _, Bytes, BytesMut};
use config::MqttVersion;
use rumqttc::mqttbytes as basic;
use rumqttc::mqttbytes::v4;
use rumqttc::v5::mqttbytes as extended;
use rumqttc::v5::mqttbytes::v5;

/// Packets that are no message are small.
const OTHERS_BYTES_MAX: usize = 64 << 10;
/// What is kept of a message over the limit.
const BEGINNING_BYTES: usize = 1_024;
/// Kinds of packets.
const CONNACK: u8 = 2;
const PUBLISH: u8 = 3;
const PUBACK: u8 = 4;
const DISCONNECT: u8 = 14;
const SUBSCRIPTION: u16 = 1;
const END_OF_SUBSCRIPTION: u16 = 2;

#[derive(Debug, thiserror::Error)]
pub(crate) enum WireError {
    #[error("the broker sent what is not MQTT: {0}")]
    Damaged(String),
    #[error("a packet could not be written: {0}")]
    Unwritable(String),
}

/// What a broker sends.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Packet {
    Connected(Opened),
    Refused(String),
    /// Whether each filter was granted, with quality of service 1.
    Subscribed(Vec<bool>),
    Message(Message),
    /// The reason code of the answer to our own message, which is 0 if it was taken.
    Published(u8),
    /// The broker ends the connection.
    Closed(String),
    /// It ends it because another client has opened one with our client id.
    TakenOver,
    Other,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Message {
    pub topic: String,
    /// Only the beginning where `over` is set.
    pub payload: Bytes,
    /// By which it is acknowledged; none with quality of service 0.
    pub id: Option<u16>,
    /// The size of a message that is larger than is allowed.
    pub over: Option<u64>,
    /// The broker had kept it for whoever comes: it may be old, and comes again.
    pub is_retained: bool,
    /// The time of a Kafka record. MQTT has none.
    pub stored_us: Option<i64>,
    /// What identifies a Kafka record.
    pub record: Option<String>,
    /// The broker has tried to deliver it before.
    pub is_redelivered: bool,
    /// What a CloudEvent in binary mode says of itself, in the user properties of version 5.
    pub attributes: Vec<(String, String)>,
}

fn attributes(properties: Option<v5::PublishProperties>) -> Vec<(String, String)> {
    let properties = properties.unwrap_or_default();
    let content_type = properties.content_type.unwrap_or_default();
    cloud_event::attributes(&content_type, properties.user_properties)
}

/// How a connection is opened.
#[derive(Clone, Debug)]
pub(crate) struct Opening {
    pub(crate) client_id: String,
    pub(crate) login: Option<(String, String)>,
    pub(crate) keep_alive_s: u16,
    pub(crate) session_expiry_s: u32,
    pub(crate) in_flight: u16,
    /// The broker keeps no session.
    pub(crate) is_clean: bool,
}

/// Reads packets out of a stream of bytes, and passes over messages that are too large.
#[derive(Debug)]
pub(crate) struct Wire {
    version: MqttVersion,
    most: usize,
    /// A message that is being passed over, and how many bytes of it are still to come.
    passed_over: Option<(Message, usize)>,
}

impl Wire {
    pub(crate) fn new(version: MqttVersion, message_bytes: usize) -> Self {
        Self { version, most: message_bytes.max(OTHERS_BYTES_MAX), passed_over: None }
    }

    /// The next packet, where all of it is there.
    pub(crate) fn next(&mut self, stream: &mut BytesMut) -> Result<Option<Packet>, WireError> {
        if let Some((message, left)) = self.passed_over.take() {
            let gone = left.min(stream.len());
            stream.advance(gone);
            if gone < left {
                self.passed_over = Some((message, left - gone));
                return Ok(None);
            }
            return Ok(Some(Packet::Message(message)));
        }
        let Some((first, head, rest)) = fixed_header(stream)? else { return Ok(None) };
        if rest > self.most {
            if first >> 4 != PUBLISH {
                return Err(WireError::Damaged(format!("a packet of {rest} bytes")));
            }
            return self.begin_passing_over(stream, (first, head, rest));
        }
        if stream.len() < head + rest {
            return Ok(None);
        }
        let packet = match (first >> 4, self.version) {
            (CONNACK | DISCONNECT, _) => {
                let packet = stream.split_to(head + rest);
                return Ok(Some(self.about_connection(first >> 4, &packet[head..])));
            }
            (PUBACK, _) => Ok(Packet::Published(
                stream.split_to(head + rest).get(head + 2).map_or(0, |it| *it),
            )),
            (_, MqttVersion::V311) => self.basic(stream),
            (_, MqttVersion::V5) => self.extended(stream),
        };
        packet.map(Some).map_err(WireError::Damaged)
    }

    fn begin_passing_over(
        &mut self,
        stream: &mut BytesMut,
        (first, head, rest): (u8, usize, usize),
    ) -> Result<Option<Packet>, WireError> {
        let id_bytes = if first & 0b0110 == 0 { 0 } else { 2 };
        let Some(topic) = stream.get(head..head + 2) else { return Ok(None) };
        let topic_bytes = usize::from(u16::from_be_bytes([topic[0], topic[1]]));
        let before = 2 + topic_bytes + id_bytes;
        let Some(payload_bytes) = rest.checked_sub(before) else {
            return Err(WireError::Damaged("a topic longer than its packet".to_owned()));
        };
        // A long topic can bring a message with a small payload over the limit.
        let beginning = payload_bytes.min(BEGINNING_BYTES);
        if stream.len() < head + before + beginning {
            return Ok(None);
        }
        stream.advance(head + 2);
        let topic = stream.split_to(topic_bytes);
        let id = (id_bytes > 0).then(|| stream.get_u16());
        let mut payload = stream.split_to(beginning);
        if self.version == MqttVersion::V5 {
            pass_over_properties(&mut payload);
        }
        let message = Message {
            topic: String::from_utf8_lossy(&topic).into_owned(),
            id,
            over: Some((payload_bytes - (beginning - payload.len())) as u64),
            payload: payload.freeze(),
            is_retained: first & 1 == 1,
            ..Message::default()
        };
        self.passed_over = Some((message, payload_bytes - beginning));
        self.next(stream)
    }

    fn about_connection(&self, kind: u8, body: &[u8]) -> Packet {
        if kind == CONNACK {
            return match answer::opened(self.version, body) {
                Ok(opened) => Packet::Connected(opened),
                Err(why) => Packet::Refused(why),
            };
        }
        match body.first() {
            Some(&answer::TAKEN_OVER) => Packet::TakenOver,
            _ => Packet::Closed(answer::ended(body)),
        }
    }

    /// Takes a packet that is whole.
    fn basic(&self, stream: &mut BytesMut) -> Result<Packet, String> {
        let packet = v4::Packet::read(stream, self.most).map_err(|error| error.to_string())?;
        Ok(match packet {
            v4::Packet::SubAck(answer) => {
                let granted = |code: &v4::SubscribeReasonCode| {
                    !matches!(
                        code,
                        v4::SubscribeReasonCode::Failure
                            | v4::SubscribeReasonCode::Success(basic::QoS::AtMostOnce)
                    )
                };
                Packet::Subscribed(answer.return_codes.iter().map(granted).collect())
            }
            v4::Packet::Publish(publish) => Packet::Message(Message {
                topic: publish.topic,
                payload: publish.payload,
                id: (publish.qos == basic::QoS::AtLeastOnce).then_some(publish.pkid),
                over: None,
                is_retained: publish.retain,
                is_redelivered: publish.dup,
                ..Message::default()
            }),
            _ => Packet::Other,
        })
    }

    /// Takes a packet that is whole.
    fn extended(&self, stream: &mut BytesMut) -> Result<Packet, String> {
        let most = u32::try_from(self.most).unwrap_or(u32::MAX);
        let packet = v5::Packet::read(stream, Some(most)).map_err(|error| error.to_string())?;
        Ok(match packet {
            v5::Packet::SubAck(answer) => {
                let granted = |code: &v5::SubscribeReasonCode| {
                    matches!(
                        code,
                        v5::SubscribeReasonCode::Success(
                            extended::QoS::AtLeastOnce | extended::QoS::ExactlyOnce
                        )
                    )
                };
                Packet::Subscribed(answer.return_codes.iter().map(granted).collect())
            }
            v5::Packet::Publish(publish) => Packet::Message(Message {
                topic: String::from_utf8_lossy(&publish.topic).into_owned(),
                payload: publish.payload,
                id: (publish.qos == extended::QoS::AtLeastOnce).then_some(publish.pkid),
                over: None,
                is_retained: publish.retain,
                is_redelivered: publish.dup,
                attributes: attributes(publish.properties),
                ..Message::default()
            }),
            _ => Packet::Other,
        })
    }

    pub(crate) fn connect(&self, opening: Opening) -> Result<BytesMut, WireError> {
        let mut bytes = BytesMut::new();
        let outcome = match self.version {
            MqttVersion::V311 => {
                let mut connect = v4::Connect::new(opening.client_id);
                connect.keep_alive = opening.keep_alive_s;
                connect.clean_session = opening.is_clean;
                if let Some((user, password)) = opening.login {
                    connect.set_login(user, password);
                }
                connect.write(&mut bytes).map_err(|error| error.to_string())
            }
            MqttVersion::V5 => {
                let mut properties = v5::ConnectProperties::new();
                properties.session_expiry_interval = Some(opening.session_expiry_s);
                properties.receive_maximum = Some(opening.in_flight);
                // Without a largest packet: the broker would throw away what is larger, and nobody would
                // know. Here it is passed over, and its beginning becomes a dead letter.
                let connect = v5::Connect {
                    keep_alive: opening.keep_alive_s,
                    client_id: opening.client_id,
                    clean_start: opening.is_clean,
                    properties: Some(properties),
                };
                let login =
                    opening.login.map(|(username, password)| v5::Login { username, password });
                connect.write(&None, &login, &mut bytes).map_err(|error| error.to_string())
            }
        };
        outcome.map(|_| bytes).map_err(WireError::Unwritable)
    }

    pub(crate) fn subscribe(&self, topics: &[String]) -> Result<BytesMut, WireError> {
        let mut bytes = BytesMut::new();
        let outcome = match self.version {
            MqttVersion::V311 => {
                let filters = topics.iter().map(|topic| v4::SubscribeFilter {
                    path: topic.clone(),
                    qos: basic::QoS::AtLeastOnce,
                });
                let mut subscribe = v4::Subscribe::new_many(filters);
                subscribe.pkid = SUBSCRIPTION;
                subscribe.write(&mut bytes).map_err(|error| error.to_string())
            }
            MqttVersion::V5 => {
                let filters = topics.iter().map(|topic| {
                    let mut filter = v5::Filter::new(topic.clone(), extended::QoS::AtLeastOnce);
                    // With QoS 0, only the retained message shows what happened between two connections.
                    filter.retain_forward_rule = v5::RetainForwardRule::OnEverySubscribe;
                    filter
                });
                let mut subscribe = v5::Subscribe::new_many(filters, None);
                subscribe.pkid = SUBSCRIPTION;
                subscribe.write(&mut bytes).map_err(|error| error.to_string())
            }
        };
        outcome.map(|_| bytes).map_err(WireError::Unwritable)
    }

    pub(crate) fn publish(
        &self,
        (topic, payload): (&str, &str),
        expiry_s: u32,
    ) -> Result<BytesMut, WireError> {
        let (mut bytes, payload) = (BytesMut::new(), payload.as_bytes().to_vec());
        let outcome = if self.version == MqttVersion::V311 {
            let packet = v4::Publish::new(topic, basic::QoS::AtLeastOnce, payload);
            v4::Publish { pkid: 1, ..packet }.write(&mut bytes).map_err(|error| error.to_string())
        } else {
            let message_expiry_interval = Some(expiry_s);
            let properties =
                v5::PublishProperties { message_expiry_interval, ..Default::default() };
            let packet =
                v5::Publish::new(topic, extended::QoS::AtLeastOnce, payload, Some(properties));
            v5::Publish { pkid: 1, ..packet }.write(&mut bytes).map_err(|error| error.to_string())
        };
        outcome.map(|_| bytes).map_err(WireError::Unwritable)
    }

    /// Takes filters back that the session still has.
    pub(crate) fn unsubscribe(&self, topics: &[String]) -> Result<BytesMut, WireError> {
        let mut bytes = BytesMut::new();
        let (pkid, filters) = (END_OF_SUBSCRIPTION, topics.to_vec());
        let outcome = match self.version {
            MqttVersion::V311 => {
                let packet = v4::Unsubscribe { pkid, topics: filters };
                packet.write(&mut bytes).map_err(|error| error.to_string())
            }
            MqttVersion::V5 => {
                let packet = v5::Unsubscribe { pkid, filters, properties: None };
                packet.write(&mut bytes).map_err(|error| error.to_string())
            }
        };
        outcome.map(|_| bytes).map_err(WireError::Unwritable)
    }

    /// Acknowledgements; the two versions write a successful one alike.
    pub(crate) fn acknowledge(ids: &[u16], bytes: &mut BytesMut) {
        for id in ids {
            let [high, low] = id.to_be_bytes();
            bytes.extend_from_slice(&[0x40, 2, high, low]);
        }
    }

    pub(crate) const PING: &[u8] = &[0xc0, 0];
    pub(crate) const DISCONNECT: &[u8] = &[0xe0, 0];
}

/// The first byte, the length of the fixed header, and how many bytes follow it.
fn fixed_header(stream: &BytesMut) -> Result<Option<(u8, usize, usize)>, WireError> {
    let Some((first, behind)) = stream.split_first() else { return Ok(None) };
    match length(behind) {
        Some((bytes, rest)) => Ok(Some((*first, 1 + bytes, rest))),
        None if behind.len() < LENGTH_BYTES_MAX => Ok(None),
        None => Err(WireError::Damaged("a length of five bytes".to_owned())),
    }
}

/// Properties that end within the beginning of a message are no part of its payload.
fn pass_over_properties(beginning: &mut BytesMut) {
    if let Some((bytes, properties)) = length(beginning)
        && bytes + properties <= beginning.len()
    {
        beginning.advance(bytes + properties);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn publish(version: MqttVersion, topic: &str, payload: &[u8]) -> BytesMut {
        let mut bytes = BytesMut::new();
        match version {
            MqttVersion::V311 => {
                let mut packet = v4::Publish::new(topic, basic::QoS::AtLeastOnce, payload);
                packet.pkid = 7;
                packet.retain = payload.len() % 2 == 1;
                packet.write(&mut bytes).unwrap();
            }
            MqttVersion::V5 => {
                let own = Bytes::copy_from_slice(payload);
                let mut packet = v5::Publish::new(topic, extended::QoS::AtLeastOnce, own, None);
                packet.pkid = 7;
                packet.retain = payload.len() % 2 == 1;
                packet.write(&mut bytes).unwrap();
            }
        }
        bytes
    }

    #[test]
    fn packets_are_read_wherever_they_are_cut() {
        for version in [MqttVersion::V311, MqttVersion::V5] {
            let mut all = publish(version, "a/b", b"one");
            all.extend_from_slice(&publish(version, "a/b", &vec![b'x'; 200_000]));
            all.extend_from_slice(&[0xd0, 0]);
            all.extend_from_slice(&publish(version, "a/b", b"two"));
            for piece in [1, 7, 4_096, all.len()] {
                let mut wire = Wire::new(version, 1_024);
                let (mut stream, mut found) = (BytesMut::new(), Vec::new());
                for part in all.chunks(piece) {
                    stream.extend_from_slice(part);
                    while let Some(packet) = wire.next(&mut stream).unwrap() {
                        found.push(packet);
                    }
                    assert!(stream.len() <= OTHERS_BYTES_MAX + piece, "{}", stream.len());
                }
                let messages: Vec<_> = found
                    .iter()
                    .filter_map(|packet| match packet {
                        Packet::Message(message) => Some(message),
                        _ => None,
                    })
                    .collect();
                assert_eq!(messages.len(), 3, "{version:?} in pieces of {piece}");
                assert_eq!((&*messages[0].payload, messages[0].over), (&b"one"[..], None));
                assert_eq!(messages[1].over, Some(200_000));
                assert!(messages[1].payload.iter().all(|byte| *byte == b'x'));
                assert_eq!((messages[1].topic.as_str(), messages[1].id), ("a/b", Some(7)));
                assert_eq!(&*messages[2].payload, b"two");
                let retained: Vec<_> = messages.iter().map(|each| each.is_retained).collect();
                assert_eq!(retained, [true, false, true]);
            }
        }
    }

    /// A broker sends again what is not acknowledged: it must not end the connection.
    #[test]
    fn a_topic_as_long_as_the_limit_is_passed_over() {
        let topic = "t".repeat(65_000);
        for version in [MqttVersion::V311, MqttVersion::V5] {
            for bytes in [600, BEGINNING_BYTES - 1, BEGINNING_BYTES, 5_000] {
                let mut stream = publish(version, &topic, &vec![b'x'; bytes]);
                stream.extend_from_slice(&publish(version, "a/b", b"next"));
                let mut wire = Wire::new(version, OTHERS_BYTES_MAX);
                let mut message = || match wire.next(&mut stream).unwrap() {
                    Some(Packet::Message(message)) => message,
                    other => panic!("{other:?}"),
                };
                let long = message();
                assert_eq!((long.topic.len(), long.id), (65_000, Some(7)));
                assert_eq!(long.over, Some(bytes as u64), "{version:?}");
                assert!(long.payload.len() >= bytes.min(BEGINNING_BYTES - 1));
                assert_eq!(&*message().payload, b"next");
            }
        }
    }

    #[test]
    fn why_a_broker_ends_is_heard() {
        let mut wire = Wire::new(MqttVersion::V5, 1_024);
        let mut next = |bytes: &[u8]| wire.next(&mut BytesMut::from(bytes)).unwrap();
        assert_eq!(next(&[0xe0, 1]), None);
        assert_eq!(next(&[0xe0, 1, 0x8e]), Some(Packet::TakenOver));
        assert_eq!(next(&[0xe0, 2, 0x8e, 0]), Some(Packet::TakenOver));
        assert_eq!(next(&[0xe0, 1, 0x8b]), Some(Packet::Closed("ServerShuttingDown".to_owned())));
        assert!(matches!(next(&[0xe0, 0]), Some(Packet::Closed(_))));
        match next(&[0x20, 2, 0, 1]) {
            Some(Packet::Refused(why)) => assert!(why.contains("version = \"3.1.1\""), "{why}"),
            other => panic!("{other:?}"),
        }
        let known = Opened { is_known: true, ..Opened::default() };
        assert_eq!(next(&[0x20, 3, 1, 0, 0]), Some(Packet::Connected(known)));
    }

    #[test]
    fn both_versions_read_our_acknowledgement() {
        let mut bytes = BytesMut::new();
        Wire::acknowledge(&[513, 65_535], &mut bytes);
        let mut again = bytes.clone();
        for id in [513, 65_535] {
            match v4::Packet::read(&mut bytes, 100).unwrap() {
                v4::Packet::PubAck(ack) => assert_eq!(ack.pkid, id),
                other => panic!("{other:?}"),
            }
            match v5::Packet::read(&mut again, None).unwrap() {
                v5::Packet::PubAck(ack) => assert_eq!(ack.pkid, id),
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn noise_is_refused() {
        let mut wire = Wire::new(MqttVersion::V311, 1_024);
        assert!(wire.next(&mut BytesMut::from(&[0x30, 0xff, 0xff, 0xff, 0xff, 1][..])).is_err());
        assert!(wire.next(&mut BytesMut::from(&[0x20, 0xff, 0xff, 0x7f, 0][..])).is_err());
        let topic_past_its_packet = &[0x32, 0x81, 0x80, 4, 0xff, 0xff][..];
        assert!(wire.next(&mut BytesMut::from(topic_past_its_packet)).is_err());
        assert_eq!(wire.next(&mut BytesMut::new()).unwrap(), None);
    }
}
