//! The gRPC service `Sources`.

use super::settings::{Settings, Transport};
use super::{follow, invalid, preview, status};
use crate::IngestApi;
use crate::source_texts;
use authorization::protection::{Consent, Reviewed};
use authorization::status::from_raft;
use proto::hearth::sources_server::Sources;
use proto::hearth::{
    SetSourceRequest, SetSourceResponse, SourceDetail, SourceList, SourceProfile, Uncovered,
};
use replica::identities::unlock_or_create;
use state::Command;
use std::sync::{Arc, LazyLock};
use tonic::{Code, Status};

static PROFILES: LazyLock<Vec<SourceProfile>> = LazyLock::new(|| {
    let all = formats::profiles::senders().map(|(name, sender)| {
        let example = sender.examples.into_iter().next().unwrap_or_default();
        SourceProfile {
            name: name.to_owned(),
            title: sender.title,
            transports: sender.transports,
            topics: sender.topics,
            example_properties: sender.example_properties,
            example_topic: example.topic,
            example_message: example.message,
        }
    });
    all.collect()
});

#[derive(Clone, Debug)]
pub struct SourcesService(pub Arc<IngestApi>);

#[macros::boxed]
impl Sources for SourcesService {
    handlers::forward! {
        sources(api, request);
        set after Linearizable => set(api, request).await,
        remove after Linearizable => commit(api, request.name, None, Consent::new(request.ask_first, request.accept_uncovered))
            .await
            .map(|uncovered| SourceList { uncovered, ..list(api) }),
        list after Linearizable => Ok(list(api)),
        get after Linearizable => get(api, &request.name),
        preview after Linearizable => preview::preview(api, request).await,
    }
}

async fn set(api: &Arc<IngestApi>, request: SetSourceRequest) -> Result<SetSourceResponse, Status> {
    let SetSourceRequest { name, settings: given, secret, update, ask_first, accept_uncovered } =
        request;
    if api.replica.warehouse().city().is_some() {
        return Err(Status::failed_precondition(schema::EventError::AtCity.to_string()));
    }
    let mut settings = match Settings::stored(api, &name) {
        stored if update => stored.map_err(Status::not_found)?,
        Ok(_) => {
            return Err(proto::status(Code::AlreadyExists, source_texts::source_exists(&name)));
        }
        Err(_) => Settings::default(),
    };
    let (consent, topics_before) =
        (Consent::new(ask_first, accept_uncovered), settings.topics.clone());
    settings.change(given.unwrap_or_default(), secret).map_err(invalid)?;
    settings.complete(api, &name).map_err(invalid)?;
    let mut response = SetSourceResponse::default();
    if settings.is_http() && settings.secret.is_empty() {
        // Huawei takes at most 32 letters and digits.
        response.secret = format!("{:032x}", rand::random::<u128>());
        settings.secret.clone_from(&response.secret);
    }
    let (reader, transport) = settings.check(api, &name).map_err(invalid)?;
    if let Some(Err(error)) = reader.mapping().map(formats::Mapping::check_alarms) {
        return Err(invalid(error));
    }
    if let Transport::Http(endpoint) = transport {
        response.path = endpoint.path(&name);
    }
    // Nobody knows which devices publish to a topic, so dropping one may cost whatever the source delivers.
    if topics_before.iter().any(|it| !settings.topics.contains(it)) {
        let removal =
            Reviewed::new(api, Command::SetSender { name: name.clone(), sealed: None }, consent)?;
        if removal.must_ask() {
            return Ok(SetSourceResponse { uncovered: removal.uncovered(), ..response });
        }
    }
    let vault = unlock_or_create(&api.replica).await.map_err(|error| from_raft(&error))?;
    let sealed = settings.seal(&vault).map_err(Status::internal)?;
    response.uncovered = commit(api, name, Some(sealed), consent).await?;
    Ok(response)
}

async fn commit(
    api: &Arc<IngestApi>,
    name: String,
    sealed: Option<Vec<u8>>,
    consent: Consent,
) -> Result<Vec<Uncovered>, Status> {
    outgoing::check_name(&name).map_err(Status::invalid_argument)?;
    let action = if sealed.is_some() { "set_source" } else { "remove_source" };
    let change = Reviewed::new(api, Command::SetSender { name: name.clone(), sealed }, consent)?;
    if !change.must_ask() {
        api.audit.record_people((action, &name), Vec::new()).await?;
        change.commit(api).await?;
        follow(api);
    }
    Ok(change.uncovered())
}

fn list(api: &Arc<IngestApi>) -> SourceList {
    follow(api);
    let mut sources = status::all(api, &api.replica.machine().read(), schema::Text::encode);
    sources.retain(|it| it.transport != "report");
    SourceList { sources, profiles: PROFILES.clone(), uncovered: Vec::new() }
}

fn get(api: &Arc<IngestApi>, name: &str) -> Result<SourceDetail, Status> {
    let status = list(api).sources.into_iter().find(|it| it.name == name);
    let status =
        status.ok_or_else(|| Status::not_found("no such source: see `hearth source list`"))?;
    let settings = Settings::stored(api, name).ok().map(Settings::into_message);
    let state = api.replica.machine().read();
    let ids = state
        .registers()
        .sources
        .progress
        .get(name)
        .into_iter()
        .flat_map(|it| it.letters.iter().rev());
    let letters = ids
        .filter_map(|id| state.registers().dead_letters.get(*id))
        .map(crate::dead_letters::message);
    Ok(SourceDetail { status: Some(status), settings, letters: letters.collect() })
}
