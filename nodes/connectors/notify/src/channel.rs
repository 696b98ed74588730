//! One channel, and which notices it takes.

use crate::callback::Callback;
use crate::device::Device;
use crate::email::Email;
use crate::rate::RateLimit;
use crate::robot::{self, Robot};
use crate::sms::Sms;
use crate::transport::Transport;
use cases::{Notice, RESIDENT};
use config::outbox::{ChannelSettings, WEBHOOK};
use schema::identity::Identity;
use state::State;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use ureq::Agent;

/// Reads the secret that a channel's settings name.
pub(crate) type Secrets<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

/// The kinds of channels that only ask residents.
pub(crate) const CALL: &str = "call";
pub(crate) const MQTT: &str = "mqtt";

/// The webhook, a robot, a gateway for SMS or calls, a mail server or a broker.
#[derive(derive_more::Debug)]
#[debug("Channel({})", self.name)]
pub(crate) struct Channel {
    /// Its settings in the replicated state, unless it comes from the node's configuration.
    pub(crate) sealed: Option<Vec<u8>>,
    pub(crate) name: String,
    pub(crate) kind: &'static str,
    pub(crate) transport: Box<dyn Transport>,
    pub(crate) callback: Option<Callback>,
    pub(crate) rate: Option<RateLimit>,
    pub(crate) sent: AtomicU64,
    pub(crate) failed: AtomicU64,
    pub(crate) reveals: bool,
    pub(crate) roles: Vec<String>,
    pub(crate) regions: Vec<String>,
}

impl Channel {
    pub(crate) fn new(name: &str, transport: Box<dyn Transport>) -> Self {
        let (sent, failed, roles, regions) = Default::default();
        Self {
            name: name.to_owned(),
            kind: WEBHOOK,
            transport,
            sealed: None,
            callback: None,
            rate: None,
            reveals: false,
            sent,
            failed,
            roles,
            regions,
        }
    }

    pub(crate) fn open(
        settings: &ChannelSettings,
        agent: Agent,
        timeout: Duration,
        insecure: bool,
        secrets: Secrets<'_>,
    ) -> Result<Self, schema::Text> {
        let ChannelSettings {
            name,
            roles,
            regions,
            reveal,
            per_minute,
            ca_file,
            robot,
            sms,
            email,
            call,
            mqtt,
        } = settings.clone();
        outgoing::check_name(&name)?;
        if let Some(role) = roles.iter().find(|role| !is_role(role)) {
            return Err(format!(
                "roles: {role:?} is neither a kind of relation nor one of {:?}",
                cases::OFFICIAL
            )
            .into());
        }
        if let Some(region) = regions.iter().find(|code| code.parse::<u64>().is_err()) {
            return Err(format!("regions: {region:?} is not a region code").into());
        }
        let (kind, transport): (_, Box<dyn Transport>) = match (&robot, &sms, &email, &call, &mqtt)
        {
            (Some(robot), None, None, None, None) => {
                ("robot", Box::new(Robot::open(robot, agent, insecure, secrets)?))
            }
            (None, Some(sms), None, None, None) => {
                ("sms", Box::new(Sms::open(sms, false, agent, insecure, secrets)?))
            }
            (None, None, Some(email), None, None) => (
                "email",
                Box::new(Email::open(email, ca_file.as_deref(), timeout, insecure, secrets)?),
            ),
            (None, None, None, Some(call), None) => {
                (CALL, Box::new(Sms::open(call, true, agent, insecure, secrets)?))
            }
            (None, None, None, None, Some(mqtt)) => {
                (MQTT, Box::new(Device::open(mqtt, timeout, insecure, secrets)?))
            }
            _ => return Err("set exactly one of robot, sms, email, call and mqtt".into()),
        };
        if matches!(kind, CALL | MQTT) && (reveal || roles.iter().any(|it| it != RESIDENT)) {
            return Err("call and mqtt only ask residents: leave roles and reveal out".into());
        }
        let callback = sms.or(call).map(|it| Callback::open(&it, kind == CALL, secrets));
        let callback = callback.transpose()?.flatten();
        let rate = match (per_minute, robot.map(|robot| robot::rate(robot.service))) {
            (Some(0), _) => return Err("per_minute must be 1 or more".into()),
            (own, Some((minute, second))) => {
                Some(RateLimit::new(own.unwrap_or(minute).min(minute), second))
            }
            (own, None) => own.map(|own| RateLimit::new(own, own)),
        };
        Ok(Self {
            kind,
            callback,
            rate,
            reveals: reveal,
            roles,
            regions,
            ..Self::new(&name, transport)
        })
    }

    /// Empty for all roles, and `None` for none. A robot reaches only staff.
    pub(crate) fn reached_roles(&self) -> Option<Vec<String>> {
        if matches!(self.kind, CALL | MQTT) || self.roles == [RESIDENT] {
            return None;
        }
        if self.kind != "robot" {
            return Some(self.roles.clone());
        }
        let mut staff = cases::OFFICIAL.map(str::to_owned).to_vec();
        staff.retain(|it| self.roles.is_empty() || self.roles.contains(it));
        (!staff.is_empty()).then_some(staff)
    }

    /// A prompt goes only where an answer can come back, since the case waits for it.
    fn suits(&self, state: &State, notice: &Notice, has_link: bool) -> bool {
        let is_to_resident = notice.role == RESIDENT;
        match self.kind {
            CALL | MQTT => is_to_resident,
            _ if !notice.is_prompt() => true,
            WEBHOOK => {
                state.cases().casework.linkage.check_in.webhook && (is_to_resident || has_link)
            }
            // Many residents cannot open a link, so a channel has to name them.
            _ => {
                has_link
                    && self.transport.carries_links()
                    && !(is_to_resident && self.roles.is_empty())
            }
        }
    }

    pub(crate) fn takes(
        &self,
        state: &State,
        notice: &Notice,
        recipient: Option<&Identity>,
        has_link: bool,
    ) -> bool {
        let covers = |region: &String| {
            state.rows().regions().contains(schema::regions::region_prefix(region), &notice.region)
        };
        (self.roles.is_empty() || self.roles.contains(&notice.role))
            && (self.regions.is_empty() || self.regions.iter().any(covers))
            && self.suits(state, notice, has_link)
            && self.transport.reaches(notice, recipient)
    }
}

fn is_role(role: &str) -> bool {
    role == RESIDENT
        || cases::OFFICIAL.contains(&role)
        || schema::dictionary::code_of("relation", "kind", role) == Ok(Some(role))
}
