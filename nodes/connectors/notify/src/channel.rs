//! One channel, and which notices it takes.

use crate::email::Email;
use crate::rate::RateLimit;
use crate::robot::{self, Robot};
use crate::sms::Sms;
use crate::transport::Transport;
use cases::Notice;
use config::outbox::{ChannelSettings, WEBHOOK};
use schema::identity::Identity;
use state::State;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use ureq::Agent;

/// Reads the secret that a channel's settings name.
pub(crate) type Secrets<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

/// The webhook, a robot, an SMS gateway or a mail server.
pub(crate) struct Channel {
    /// Its settings in the replicated state, unless it comes from the node's configuration.
    pub(crate) sealed: Option<Vec<u8>>,
    pub(crate) name: String,
    pub(crate) kind: &'static str,
    pub(crate) transport: Box<dyn Transport>,
    pub(crate) rate: Option<RateLimit>,
    pub(crate) sent: AtomicU64,
    pub(crate) failed: AtomicU64,
    pub(crate) reveals: bool,
    pub(crate) roles: Vec<String>,
    pub(crate) regions: Vec<String>,
}

impl std::fmt::Debug for Channel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Channel({})", self.name)
    }
}

impl Channel {
    pub(crate) fn new(name: &str, transport: Box<dyn Transport>) -> Self {
        let (sent, failed, roles, regions) = Default::default();
        Self {
            name: name.to_owned(),
            kind: WEBHOOK,
            transport,
            sealed: None,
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
    ) -> Result<Self, String> {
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
        } = settings.clone();
        outgoing::check_name(&name)?;
        if let Some(role) = roles.iter().find(|role| !is_role(role)) {
            return Err(format!(
                "roles: {role:?} is neither a kind of relation nor one of {:?}",
                cases::OFFICIAL
            ));
        }
        if let Some(region) = regions.iter().find(|code| code.parse::<u64>().is_err()) {
            return Err(format!("regions: {region:?} is not a region code"));
        }
        let (kind, transport): (_, Box<dyn Transport>) = match (&robot, &sms, &email) {
            (Some(robot), None, None) => {
                ("robot", Box::new(Robot::open(robot, agent, insecure, secrets)?))
            }
            (None, Some(sms), None) => ("sms", Box::new(Sms::open(sms, agent, insecure, secrets)?)),
            (None, None, Some(email)) => (
                "email",
                Box::new(Email::open(email, ca_file.as_deref(), timeout, insecure, secrets)?),
            ),
            _ => return Err("set exactly one of robot, sms and email".to_owned()),
        };
        let rate = match (per_minute, robot.map(|robot| robot::rate(robot.service))) {
            (Some(0), _) => return Err("per_minute must be 1 or more".to_owned()),
            (own, Some((minute, second))) => {
                Some(RateLimit::new(own.unwrap_or(minute).min(minute), second))
            }
            (own, None) => own.map(|own| RateLimit::new(own, own)),
        };
        Ok(Self { kind, rate, reveals: reveal, roles, regions, ..Self::new(&name, transport) })
    }

    /// Empty for all roles, and `None` for none. A robot reaches only staff.
    pub(crate) fn reached_roles(&self) -> Option<Vec<String>> {
        if self.kind != "robot" {
            return Some(self.roles.clone());
        }
        let mut staff = cases::OFFICIAL.map(str::to_owned).to_vec();
        staff.retain(|it| self.roles.is_empty() || self.roles.contains(it));
        (!staff.is_empty()).then_some(staff)
    }

    pub(crate) fn takes(
        &self,
        state: &State,
        notice: &Notice,
        recipient: Option<&Identity>,
    ) -> bool {
        let covers = |region: &String| {
            state.rows().regions().contains(schema::regions::region_prefix(region), &notice.region)
        };
        (self.roles.is_empty() || self.roles.contains(&notice.role))
            && (self.regions.is_empty() || self.regions.iter().any(covers))
            && self.transport.reaches(notice, recipient)
    }
}

fn is_role(role: &str) -> bool {
    cases::OFFICIAL.contains(&role)
        || schema::dictionary::code_of("relation", "kind", role) == Ok(Some(role))
}
