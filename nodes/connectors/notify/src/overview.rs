//! The channels of this node for their operator: their state, and a test notice.

use crate::channel::{CALL, MQTT};
use crate::links::Link;
use crate::text::{Content, TEST};
use crate::transport::Outgoing;
use crate::{Notifier, notices_go, routing};
use cases::Notice;
use config::outbox::WEBHOOK;
use proto::hearth::{ListChannelsResponse, NoticeChannel};
use schema::identity::{self, Identity};
use schema::{Refusal, Severity, Text};
use std::sync::atomic::Ordering;

const DEVICE_BYTES_MAX: usize = 128;

/// `write` makes a string of an error: [`Text::encode`] for a response that is rendered, or else its English.
pub fn list_channels(notifier: &Notifier, write: fn(&Text) -> String) -> ListChannelsResponse {
    notifier.channels.follow(&notifier.replica);
    let unrouted = (!routing::is_active(notifier)).then_some(WEBHOOK);
    let outbox = notifier.replica.machine().read().cases().casework.outbox.clone();
    let channels = notifier.channels.all().into_iter().map(|channel| {
        let is_own = |notice: &Notice| notice.route().1.or(unrouted) == Some(channel.name.as_str());
        let waiting = || outbox.ready(i64::MAX).filter(|notice| is_own(notice));
        let failed = waiting().find(|notice| !notice.error.is_empty());
        NoticeChannel {
            name: channel.name.clone(),
            kind: channel.kind.to_owned(),
            roles: channel.roles.clone(),
            regions: channel.regions.clone(),
            is_stored: channel.sealed.is_some(),
            reveals: channel.reveals,
            sent: channel.sent.load(Ordering::Relaxed),
            failed: channel.failed.load(Ordering::Relaxed),
            waiting: waiting().count() as u64,
            error: failed.map_or_default(|notice| write(&notice.error)),
        }
    });
    ListChannelsResponse {
        channels: channels.collect(),
        notices_go: notices_go(notifier).to_owned(),
        node_id: notifier.replica.id(),
        is_leader: notifier.replica.raft().is_leader(),
        uncovered: Vec::new(),
    }
}

/// One blocking attempt, which is not stored. Returns why the receiver did not take it, if it did not.
pub fn test_channel(notifier: &Notifier, name: &str, to: &str) -> Result<Option<Text>, Refusal> {
    let found = notifier.channels.named(name);
    let channel = found.ok_or_else(|| Refusal::not_found(format!("no channel {name:.64}")))?;
    let invalid = |why: &str| Refusal::invalid(why.to_owned());
    let mut recipient = Identity::default();
    let now_us = notifier.replica.raft().now_us();
    let mut notice = test_notice(notifier.replica.fresh_id(TEST), now_us);
    match channel.kind {
        "sms" | CALL => recipient.phones.extend(identity::phone(to)),
        MQTT if to.is_empty() || to.len() > DEVICE_BYTES_MAX => {
            return Err(invalid("give the id of a device in `to`"));
        }
        MQTT => notice.devices.push(to.to_owned()),
        _ if to.is_empty() => {}
        "email" => {
            recipient.email = identity::email(to).ok_or_else(|| invalid("this is no address"))?;
        }
        _ => return Err(invalid("this channel has one receiver: leave `to` empty")),
    }
    if !channel.transport.reaches(&notice, Some(&recipient)) {
        return Err(invalid("give a mobile number for sms, or an address for email, in `to`"));
    }
    let link = Link::of(notifier, &notice);
    let content = Content::of(&notifier.replica.machine().read(), &notice, &[], link);
    let outgoing = Outgoing { notice: &notice, content: &content, recipient: &recipient, now_us };
    let failure = channel.transport.send(&outgoing).err();
    let counter = if failure.is_none() { &channel.sent } else { &channel.failed };
    counter.fetch_add(1, Ordering::Relaxed);
    Ok(failure.map(|failure| failure.said))
}

pub(crate) fn test_notice(notice_id: String, now_us: i64) -> Notice {
    Notice {
        notice_id,
        alert_id: TEST.to_owned(),
        step: 0,
        level: 3,
        person: TEST.to_owned(),
        role: "centre".to_owned(),
        what: TEST.to_owned(),
        kind: TEST.to_owned(),
        severity: Severity::Minor,
        work: "closed".to_owned(),
        resident_key: String::new(),
        dwelling_id: String::new(),
        region: String::new(),
        devices: Vec::new(),
        reason: Text::default(),
        raised_us: now_us,
        due_us: now_us + schema::calendar::MINUTE_US,
        at_us: now_us,
        attempts: 0,
        next_us: 0,
        lines: 0,
        error: Text::default(),
    }
}
