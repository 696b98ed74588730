//! Which kinds of events each source can deliver.

use super::settings::Settings;
use crate::IngestApi;
use formats::Mapping;
use registers::Sender;
use state::Command;
use state::protection::Delivered;
use std::sync::Arc;

/// Every source of events, as it is after a command.
pub fn delivered(api: &IngestApi, change: Option<&Command>) -> Vec<(String, Delivered)> {
    let mut added = api.replica.machine().read().registers().sources.senders.clone();
    if let Some(Command::SetSender { name, sealed }) = change {
        added.remove(name);
        added.extend(sealed.clone().map(|sealed| (name.clone(), Sender { version: 0, sealed })));
    }
    let mut all = api.senders.configured.get_or_init(|| configured(api)).clone();
    for (name, Sender { version, sealed }) in added {
        let running = api.senders.running.lock().get(&name).cloned();
        let running = running.filter(|it| it.version == version);
        let reader =
            running.and_then(|it| Some(Arc::clone(&it.opened.as_ref().ok()?.intake.reader)));
        let reader = reader
            .or_else(|| Some(Settings::unseal(api, &sealed).ok()?.reader(api, &name).ok()?.into()));
        all.push((name, reader.map_or(Delivered::Unknown, |it| of_mapping(it.mapping()))));
    }
    all
}

fn configured(api: &IngestApi) -> Vec<(String, Delivered)> {
    let brokers = api.brokers.iter().map(|it| (&it.name, it.payload, &it.mapping, &it.feed));
    let topics =
        api.configured.kafka.iter().map(|it| (&it.name, it.payload, &it.mapping, &it.feed));
    let of_events = brokers.chain(topics).filter(|(.., feed)| feed.is_none());
    let all = of_events.map(|(name, payload, file, _)| {
        let mapping = payload.read_mapping(file.as_deref(), None);
        (name.clone(), mapping.map_or(Delivered::Unknown, |it| of_mapping(it.as_ref())))
    });
    all.collect()
}

fn of_mapping(mapping: Option<&Mapping>) -> Delivered {
    mapping.and_then(Mapping::kinds).map_or(Delivered::Any, Delivered::Only)
}
