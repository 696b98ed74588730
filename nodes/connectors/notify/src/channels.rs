//! A node's channels: those of its configuration, and those that were set up in the console and are replicated.

use crate::Notifier;
use crate::channel::{Channel, Secrets};
use crate::webhook::Webhook;
use config::outbox::{CHANNELS_MAX, ChannelSettings, OutboxSettings, WEBHOOK};
use parking_lot::{Mutex, RwLock};
use replica::Replica;
use replica::identities::{Vault, unlock};
use serde::{Deserialize, Serialize};
use state::{Command, DeskStep};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use ureq::Agent;

const SETTINGS_BYTES_MAX: usize = 16 << 10;
/// The context of encryption.
const CONTEXT: &str = "notice channel";

/// Its settings name secrets where a configuration names files, so it reads nothing from a node's disk.
#[derive(Serialize, Deserialize)]
struct Stored {
    settings: ChannelSettings,
    secrets: HashMap<String, String>,
}

#[derive(Debug)]
pub struct Channels {
    pub(crate) outbox: OutboxSettings,
    insecure: bool,
    open: RwLock<Vec<Arc<Channel>>>,
    /// The stored settings from which `open` was made.
    followed: Mutex<Vec<Vec<u8>>>,
}

impl Channels {
    /// Reads the secrets and checks the templates. The error is one line for the operator.
    pub fn open(outbox: &OutboxSettings, insecure: bool) -> Result<Self, String> {
        let all = Self {
            outbox: outbox.clone(),
            insecure,
            open: RwLock::default(),
            followed: Mutex::default(),
        };
        all.agent("", None)?;
        if let Some(url) = &outbox.webhook {
            let agent = all
                .agent(WEBHOOK, outbox.ca_file.as_deref())
                .map_err(|why| format!("outbox.{why}"))?;
            all.open.write().push(Arc::new(Channel::new(
                WEBHOOK,
                Box::new(Webhook::open(url, outbox, agent)?),
            )));
        }
        for settings in &outbox.channels {
            let channel = all.open_one(settings, &outgoing::read_secret);
            all.open.write().push(Arc::new(
                channel.map_err(|why| format!("outbox.channels {}: {why}", settings.name))?,
            ));
        }
        Ok(all)
    }

    pub(crate) fn all(&self) -> Vec<Arc<Channel>> {
        self.open.read().clone()
    }

    pub(crate) fn named(&self, name: &str) -> Option<Arc<Channel>> {
        self.open.read().iter().find(|it| it.name == name).cloned()
    }

    fn agent(&self, name: &str, ca_file: Option<&Path>) -> Result<Agent, String> {
        let outbox = &self.outbox;
        let proxy = outbox.proxy.as_ref().filter(|_| !outbox.no_proxy.iter().any(|it| it == name));
        let proxy = proxy.map(|url| outgoing::proxy(url, outbox.proxy_credentials.as_deref()));
        let proxy = proxy.transpose().map_err(|why| format!("outbox.proxy: {why}"))?;
        outgoing::agent_through(proxy, ca_file, Duration::from_millis(outbox.timeout_ms))
            .map_err(|why| format!("ca_file {why}"))
    }

    fn open_one(
        &self,
        settings: &ChannelSettings,
        secrets: Secrets<'_>,
    ) -> Result<Channel, schema::Text> {
        let agent = self.agent(&settings.name, settings.ca_file.as_deref())?;
        Channel::open(
            settings,
            agent,
            Duration::from_millis(self.outbox.timeout_ms),
            self.insecure,
            secrets,
        )
    }

    fn open_stored(&self, Stored { settings, secrets }: &Stored) -> Result<Channel, schema::Text> {
        if settings.reveal
            || settings.ca_file.is_some()
            || ((settings.email.is_some() || settings.mqtt.is_some())
                && self.outbox.proxy.is_some())
        {
            return Err(
                "reveal, ca_file, and e-mail beside a proxy are set in the node's configuration"
                    .into(),
            );
        }
        if settings.name == WEBHOOK
            || self.outbox.channels.iter().any(|it| it.name == settings.name)
        {
            return Err(crate::channel_texts::channel_name_taken());
        }
        self.open_one(settings, &|name| {
            let secret =
                name.to_str().and_then(|it| secrets.get(it)).map(|it| it.trim().to_owned());
            secret
                .filter(|it| !it.is_empty())
                .ok_or_else(|| format!("the secret {} is missing", name.display()))
        })
    }

    fn open_sealed(&self, vault: &Vault, sealed: &[u8]) -> Result<Channel, schema::Text> {
        let stored =
            vault.decrypt(CONTEXT, sealed).ok().and_then(|it| serde_json::from_slice(&it).ok());
        let channel = self.open_stored(&stored.ok_or("it is damaged")?)?;
        Ok(Channel { sealed: Some(sealed.to_vec()), ..channel })
    }

    /// Opens the stored channels that are new, and drops those that were replaced or removed.
    pub(crate) fn follow(&self, replica: &Replica) {
        let mut followed = self.followed.lock();
        let vault = {
            let state = replica.machine().read();
            let stored = &state.desk().channels;
            if stored.values().eq(followed.iter()) {
                return;
            }
            // A node that lacks the key tries again.
            let Ok(Some(vault)) = unlock(replica, &state) else { return };
            *followed = stored.values().cloned().collect();
            vault
        };
        let mut open = self.all();
        open.retain(|it| it.sealed.as_ref().is_none_or(|sealed| followed.contains(sealed)));
        for sealed in followed.iter() {
            if open.iter().any(|it| it.sealed.as_ref() == Some(sealed)) {
                continue;
            }
            match self.open_sealed(&vault, sealed) {
                Ok(channel) => open.push(Arc::new(channel)),
                Err(error) => {
                    tracing::error!(%error, "this node cannot use a stored notice channel");
                }
            }
        }
        *self.open.write() = open;
    }
}

/// The roles and the regions that each channel reaches after a command. An empty list stands for all.
pub fn audiences(notifier: &Notifier, change: Option<&Command>) -> Vec<[Vec<String>; 2]> {
    let Notifier { channels, replica, .. } = notifier;
    channels.follow(replica);
    let mut all = channels.all();
    if let Some(Command::StepDesk(step)) = change
        && let DeskStep::SetChannel { name, sealed } = &**step
    {
        all.retain(|it| it.name != *name);
        let vault = unlock(replica, &replica.machine().read()).ok().flatten();
        let new = vault.zip(sealed.as_ref());
        all.extend(new.and_then(|(vault, it)| channels.open_sealed(&vault, it).ok().map(Arc::new)));
    }
    all.iter().filter_map(|it| Some([it.reached_roles()?, it.regions.clone()])).collect()
}

/// Checks a channel as the configuration's are checked, and encrypts it for the log.
pub fn seal_channel(
    notifier: &Notifier,
    vault: &Vault,
    request: proto::hearth::SetChannelRequest,
) -> Result<Vec<u8>, schema::Text> {
    let mut settings: serde_json::Map<_, _> =
        serde_json::from_str(&request.settings).map_err(|error| error.to_string())?;
    settings.insert("name".to_owned(), request.name.as_str().into());
    let settings = serde_json::from_value(settings.into()).map_err(|error| error.to_string())?;
    let stored = Stored { settings, secrets: request.secrets };
    let bytes = serde_json::to_vec(&stored).map_err(|error| error.to_string())?;
    let others = notifier.channels.all().iter().filter(|it| it.name != request.name).count();
    if bytes.len() > SETTINGS_BYTES_MAX || others >= CHANNELS_MAX {
        return Err(format!(
            "there are up to {CHANNELS_MAX} channels, with {SETTINGS_BYTES_MAX} bytes of settings each"
        ).into());
    }
    notifier.channels.open_stored(&stored)?;
    vault.encrypt(CONTEXT, bytes).map_err(|error| error.to_string().into())
}
