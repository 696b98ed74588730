//! Models, policies and packs that a city offers to all its districts. The bucket is the only record of an offer.

use crate::{CityApi, commit, district};
use access::Right;
use authorization::caller::{acting, current};
use authorization::reading::catch_up;
use authorization::status::from_refusal;
use futures::stream::BoxStream;
use futures::{StreamExt as _, stream};
use models::{PACKAGE_BYTES_MAX, Package};
use proto::hearth::{
    CityOffer, DistrictStanding, ListOffersResponse, OfferChunk, PushOfferRequest, StepOfferRequest,
};
use s3::{Store, StoreError};
use schema::hex;
use schema::regions::full_region_code;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use state::city::{CityStep, OfferAnswer, OfferKind, OfferStanding, STANDINGS, TEXT_CHARS_MAX};
use std::collections::BTreeMap;
use tonic::{Status, Streaming};
use warehouse::city::Manifest;

/// It has `ID.json` and `ID.bin` for each offer.
const FOLDER: &str = "city/offers";
const OFFERS_MAX: usize = 256;
/// An id is the beginning of the content's hash.
const ID_CHARS: usize = 12;
const CHUNK_BYTES: usize = 1 << 20;

#[derive(Clone, Serialize, Deserialize)]
struct Offer {
    kind: OfferKind,
    name: String,
    version: String,
    sha256: String,
    bytes: u64,
    author: String,
    note: String,
    offered_us: i64,
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn from_store(error: StoreError) -> Status {
    Status::failed_precondition(format!("the city's bucket: {error}"))
}

async fn with_store<T: Send + 'static>(
    api: &CityApi,
    work: impl FnOnce(&Store) -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    let store = api.city_store.clone();
    let store = store.ok_or_else(|| Status::failed_precondition("this cluster has no [city]"))?;
    let done = tokio::task::spawn_blocking(move || work(&store)).await;
    done.map_err(|_| Status::internal("the work on the bucket ended early"))?
}

fn check_city(api: &CityApi) -> Result<(), Status> {
    let refusal = || Status::failed_precondition("only the city makes and withdraws offers");
    api.city.endpoint.as_ref().map(drop).ok_or_else(refusal)
}

/// An offer takes the right that pushing the same thing takes.
fn check_right(kind: OfferKind) -> Result<(), Status> {
    let caller = current();
    let refused = authorization::status::denied;
    match kind {
        OfferKind::Model => caller.may(Right::PushModels).map_err(refused),
        OfferKind::Policy => caller.may(Right::SetPolicies).map_err(refused),
        OfferKind::Pack if caller.free_sql => Ok(()),
        OfferKind::Pack => Err(Status::permission_denied("a pack takes a role with free SQL")),
    }
}

fn ids(store: &Store) -> Result<Vec<String>, Status> {
    let names = store.list(FOLDER, "").map_err(from_store)?;
    Ok(names.iter().filter_map(|it| it.strip_suffix(".json")).map(str::to_owned).collect())
}

fn find(store: &Store, id: &str) -> Result<Offer, Status> {
    let unknown =
        || Status::not_found(format!("no offer \"{id:.64}\": see hearth city offer list"));
    if id.len() != ID_CHARS || !id.bytes().all(|it| it.is_ascii_hexdigit()) {
        return Err(unknown());
    }
    let content = store.get(&format!("{FOLDER}/{id}.json"));
    let content =
        content.map_err(|error| if error.is_absent() { unknown() } else { from_store(error) })?;
    let offer =
        serde_json::from_slice(&content).ok().filter(|it: &Offer| it.sha256.starts_with(id));
    offer.ok_or_else(|| Status::failed_precondition(format!("{FOLDER}/{id}.json is damaged")))
}

/// The kind, name and version of valid content.
fn identify(kind: &str, content: &[u8]) -> Result<(OfferKind, String, String), Status> {
    let invalid =
        |why: &dyn std::fmt::Display| Status::invalid_argument(format!("this is no {kind}: {why}"));
    match kind {
        "model" => {
            let package = Package::from_bytes(content).map_err(|it| invalid(&it))?;
            let manifest = package.manifest();
            Ok((OfferKind::Model, manifest.name.clone(), manifest.version.clone()))
        }
        "policy" => {
            let text = std::str::from_utf8(content).map_err(|it| invalid(&it))?;
            let (policy, _) = entitlements::check(text).map_err(from_refusal)?;
            Ok((OfferKind::Policy, policy.id.clone(), hex::encode(&Sha256::digest(content))))
        }
        "pack" => {
            let (name, files): (String, BTreeMap<String, String>) =
                serde_json::from_slice(content).map_err(|it| invalid(&it))?;
            saved::check_pack(&name, &files).map_err(from_refusal)?;
            Ok((OfferKind::Pack, name, String::new()))
        }
        _ => Err(Status::invalid_argument("the kind is model, policy or pack")),
    }
}

/// By district; `None` where its file cannot be read.
type Standings = Vec<(String, Option<Vec<OfferStanding>>)>;

/// A district knows only its own.
async fn standings(api: &CityApi) -> Result<Standings, Status> {
    let Some(city) = api.replica.warehouse().city() else {
        let own = full_region_code(&district(api)?.district);
        catch_up(&api.replica).await?;
        return Ok(vec![(own, Some(state::city::offer_standings(&api.replica.machine().read())))]);
    };
    let (snapshot, caller) = (city.snapshot(), current());
    let codes: Vec<String> =
        snapshot.of(caller.area.prefixes()).map(|it| it.code.clone()).collect();
    let read = |store: &Store, code: &str| match store.get(&Manifest::path(code, STANDINGS)) {
        Err(error) if error.is_absent() => Some(Vec::new()),
        content => serde_json::from_slice(&content.ok()?).ok(),
    };
    with_store(api, move |store| Ok(codes.iter().map(|it| (it.clone(), read(store, it))).collect()))
        .await
}

fn message(offer: Offer, standings: &Standings) -> CityOffer {
    let Offer { kind, name, version, sha256, bytes, author, note, offered_us } = offer;
    let id = format!("{sha256:.ID_CHARS$}");
    let districts = standings.iter().map(|(district, all)| {
        let own = all.iter().flatten().find(|it| it.offer == id);
        let unanswered = if all.is_some() { "offered" } else { "unknown" };
        DistrictStanding {
            district: district.clone(),
            state: own.map_or(unanswered, |it| &it.state).to_owned(),
            reason: own.map_or_default(|it| it.reason.clone()),
        }
    });
    let (kind, districts) = (schema::site::word_of(&kind), districts.collect());
    CityOffer {
        id,
        kind,
        name,
        version,
        sha256,
        bytes,
        author,
        note,
        offered_us,
        districts,
        hidden: Vec::new(),
    }
}

async fn audit(api: &CityApi, action: &str, offer: &Offer) -> Result<(), Status> {
    let (caller, detail) = (current(), format!("{} {}", offer.name, offer.version));
    api.audit.record(&caller, access::Seen { detail, ..caller.saw(action, &offer.sha256) }).await
}

pub(super) async fn push(
    api: &CityApi,
    mut parts: Streaming<PushOfferRequest>,
) -> Result<CityOffer, Status> {
    check_city(api)?;
    let PushOfferRequest { kind, note, author, chunk: mut content } =
        parts.message().await?.unwrap_or_default();
    if note.chars().count().max(author.chars().count()) > TEXT_CHARS_MAX {
        return Err(Status::invalid_argument(format!(
            "a note or an author has at most {TEXT_CHARS_MAX} characters"
        )));
    }
    let _turn = api.capacity.imports.acquire().await;
    while let Some(part) = parts.message().await? {
        content.extend(part.chunk);
        if content.len() > PACKAGE_BYTES_MAX {
            return Err(Status::invalid_argument(format!(
                "an offer has at most {PACKAGE_BYTES_MAX} bytes"
            )));
        }
    }
    let (author, offered_us) = (acting(&author), api.replica.raft().now_us());
    let (offer, content) = with_store(api, move |_| {
        let (kind, name, version) = identify(&kind, &content)?;
        let (sha256, bytes) = (hex::encode(&Sha256::digest(&content)), content.len() as u64);
        Ok((Offer { kind, name, version, sha256, bytes, author, note, offered_us }, content))
    })
    .await?;
    check_right(offer.kind)?;
    audit(api, "offer", &offer).await?;
    let offer = with_store(api, move |store| {
        let (id, known) = (format!("{:.ID_CHARS$}", offer.sha256), ids(store)?);
        if !known.contains(&id) && known.len() >= OFFERS_MAX {
            return Err(Status::resource_exhausted(format!(
                "a city has at most {OFFERS_MAX} offers: withdraw one"
            )));
        }
        store.put(&format!("{FOLDER}/{id}.bin"), content).map_err(from_store)?;
        let head = serde_json::to_vec(&offer).unwrap_or_default();
        store.put(&format!("{FOLDER}/{id}.json"), head).map_err(from_store).map(|()| offer)
    });
    Ok(message(offer.await?, &standings(api).await?))
}

pub(super) async fn list(api: &CityApi, id: String) -> Result<ListOffersResponse, Status> {
    let found = with_store(api, move |store| {
        let ids = if id.is_empty() { ids(store)? } else { vec![id] };
        ids.iter().take(OFFERS_MAX).map(|id| find(store, id)).collect::<Result<Vec<_>, _>>()
    });
    let mut offers = found.await?;
    offers.sort_by_key(|it| std::cmp::Reverse(it.offered_us));
    let standings = standings(api).await?;
    Ok(ListOffersResponse {
        offers: offers.into_iter().map(|it| message(it, &standings)).collect(),
    })
}

pub(super) async fn read(
    api: &CityApi,
    id: String,
) -> Result<BoxStream<'static, Result<OfferChunk, Status>>, Status> {
    let path = format!("{FOLDER}/{id}.bin");
    let offer = with_store(api, move |store| find(store, &id)).await?;
    check_right(offer.kind)?;
    let _turn = api.capacity.imports.acquire().await;
    let chunks = with_store(api, move |store| {
        let content = store.get(&path).map_err(from_store)?;
        if hex::encode(&Sha256::digest(&content)) != offer.sha256 {
            let why = format!("{path} is not what was offered: the city has to offer it again");
            return Err(Status::failed_precondition(why));
        }
        Ok(content
            .chunks(CHUNK_BYTES)
            .map(|it| OfferChunk { chunk: it.to_vec() })
            .collect::<Vec<_>>())
    });
    Ok(stream::iter(chunks.await?).map(Ok).boxed())
}

pub(super) async fn step(api: &CityApi, request: StepOfferRequest) -> Result<CityOffer, Status> {
    let StepOfferRequest { id, action, reason, actor } = request;
    let (path, wanted) = (format!("{FOLDER}/{id}"), id.clone());
    let offer = with_store(api, move |store| find(store, &wanted)).await?;
    check_right(offer.kind)?;
    let declined = match action.as_str() {
        "withdraw" => {
            check_city(api)?;
            audit(api, "withdraw_offer", &offer).await?;
            let paths = ["json", "bin"].map(|end| format!("{path}.{end}"));
            with_store(api, move |store| {
                paths.iter().try_for_each(|it| store.delete(it).map_err(from_store))
            })
            .await?;
            return Ok(message(offer, &standings(api).await?));
        }
        "take" => None,
        "decline" if !reason.trim().is_empty() => Some(reason.trim().to_owned()),
        _ => {
            return Err(Status::invalid_argument(
                "the action is take, withdraw, or decline with a reason",
            ));
        }
    };
    district(api)?;
    catch_up(&api.replica).await?;
    let Offer { kind, name, mut version, .. } = offer.clone();
    if kind == OfferKind::Pack {
        let installed =
            api.replica.machine().read().saved().packs.installed.get(&name).map(|it| it.version);
        version = installed.unwrap_or_default().to_string();
    }
    commit(
        api,
        CityStep::Answer { id, answer: OfferAnswer { kind, name, version, declined } },
        &actor,
    )
    .await?;
    Ok(message(offer, &standings(api).await?))
}
