//! Residents over gRPC and HTTP: found by what people know of them, shown whole, on one sheet.

pub mod curves;
mod happenings;
mod outlines;
pub mod pages;
pub mod places;
mod print;

use crate::identities::residents_known_by;
use crate::{PeopleApi, identities};
use authorization::api::carry_out;
use authorization::caller::current;
use authorization::protection::Consent;
use authorization::residents;
use authorization::residents::{nobody, open};
use authorization::status::from_vault;
use handlers::paging;
use handlers::paging::Page;
use ingest_api::imports::{correction, detached, life_change};
use portrait::{LISTED_MAX, Search};
use proto::hearth::people_server::People;
use proto::hearth::{
    CorrectRequest, FindPeopleRequest, FindPeopleResponse, ForgetRequest, ForgetResponse,
    ImportReceipt, LifeChange, Person, PersonPortrait, PrintPortraitsRequest, RecordChangeRequest,
    ResidentRecord, UndoCorrectionRequest,
};
use replica::identities::{Vault, unlock};
use schema::Class;
use scores::NewestScore;
use serving::{NOT_MEASURED, Phrase, reasons};
use state::{Command, Reply, State};
use std::sync::Arc;
use tonic::{Request, Response, Status};
use warehouse::{Portrait, Reason};

/// People in an answer where nobody says how many.
const FOUND: usize = 20;
/// Candidates of a search for which the state is locked at once.
const CHECKED_AT_ONCE: usize = 2_000;
/// The same for the people of a page.
const SHOWN_AT_ONCE: usize = 200;
const QUESTION_BYTES_MAX: usize = 256;
const RECORDED_WITHIN: std::time::Duration = std::time::Duration::from_secs(3);

#[derive(Clone, Debug)]
pub struct PeopleService(pub Arc<PeopleApi>);

#[macros::boxed]
impl People for PeopleService {
    handlers::forward! {
        people(api, request);
        get_portrait after Local => message_of(api, &request.resident_key).await,
        list_happenings => happenings::list(api, &request).await,
        reveal after Local => identities::reveal(api, &request.key).await,
        set_identity => identities::set(api, &request).await,
        list_places after Local => places::list(&api.replica.machine().read(), &request),
        list_residents after Local => places::residents(&api.replica.machine().read(), &request),
        get_curves after Local => curves::of_resident(api, &request).await,
        get_record => correction::get(&api.ingest, &request.resident_key).await,
    }

    async fn find(
        &self,
        request: Request<FindPeopleRequest>,
    ) -> Result<Response<FindPeopleResponse>, Status> {
        let FindPeopleRequest { words, limit, behind } = request.into_inner();
        find(&self.0, &words, paging::size(limit, FOUND, LISTED_MAX), &behind)
            .await
            .map(Response::new)
    }

    type PrintPortraitsStream = print::Parts;

    async fn print_portraits(
        &self,
        request: Request<PrintPortraitsRequest>,
    ) -> Result<Response<print::Parts>, Status> {
        authorization::reading::reach(
            &self.0.replica,
            request.metadata(),
            handlers::forward::Local,
        )
        .await?;
        print::print(&self.0, request.into_inner()).await.map(Response::new)
    }

    async fn correct(
        &self,
        request: Request<CorrectRequest>,
    ) -> Result<Response<ResidentRecord>, Status> {
        let (api, request) = (Arc::clone(&self.0), request.into_inner());
        detached(async move { correction::correct(&api.ingest, &request).await }).await
    }

    async fn record_change(
        &self,
        request: Request<RecordChangeRequest>,
    ) -> Result<Response<LifeChange>, Status> {
        let (api, request) = (Arc::clone(&self.0), request.into_inner());
        let recorded = detached(async move { life_change::record(&api.ingest, &request).await });
        // That task has audited the people, but outside this call.
        recorded.await.inspect(|_| authorization::enforcement::mark_reported())
    }

    async fn undo_correction(
        &self,
        request: Request<UndoCorrectionRequest>,
    ) -> Result<Response<ImportReceipt>, Status> {
        let UndoCorrectionRequest { correction_id, ask_first, accept_uncovered } =
            request.into_inner();
        let (api, consent) = (Arc::clone(&self.0), Consent::new(ask_first, accept_uncovered));
        detached(async move { correction::undo(&api.ingest, correction_id, consent).await }).await
    }

    async fn forget(
        &self,
        request: Request<ForgetRequest>,
    ) -> Result<Response<ForgetResponse>, Status> {
        let ForgetRequest { keys, reason, actor, even_unknown } = request.into_inner();
        let caller = current();
        let command = Command::Forget { keys, even_unknown, actor: caller.acts_as(&actor), reason };
        match carry_out(&self.0, &command).await? {
            (log_index, Reply::Upserted { rows }) => {
                // Whoever looks next should find the name gone from SQL too; where that takes too long it goes later.
                self.0.replica.recorded(log_index, RECORDED_WITHIN).await;
                Ok(Response::new(ForgetResponse { forgotten: rows, log_index }))
            }
            _ => Err(Status::internal("the log answered something else than who is forgotten")),
        }
    }
}

/// One resident whole, with what raised their scores.
pub fn whole(api: &PeopleApi, state: &State, resident: &str) -> Option<Portrait> {
    portrait::of(state, resident, &|state, resident, score| {
        why(api, state, resident, score).unwrap_or_default()
    })
}

/// What was measured and raises a score, the most first, by the words of the model's manifest.
fn why(
    api: &PeopleApi,
    state: &State,
    resident: &str,
    score: &NewestScore<'_>,
) -> Option<Vec<Reason>> {
    let models = &api.serving.models;
    let loaded = models.in_memory(score.model(), score.version())?;
    let vector = models.read_row(state, &loaded, resident, serving::Given::default()).ok()?.vector;
    let raised =
        reasons(&loaded, (serving::Batch::of_vector(&vector), &vector.statuses)).into_iter();
    let raised = raised.filter(|(name, _, part)| *part > 0.0 && !name.starts_with(NOT_MEASURED));
    let reason = |(feature, value, contribution): (String, f64, f64)| {
        let Phrase { zh, en, is_complete } = loaded.phrase(&feature, value);
        Reason { feature, value, contribution, zh, en, is_complete }
    };
    Some(raised.map(reason).collect())
}

pub(super) async fn message_of(api: &PeopleApi, resident: &str) -> Result<PersonPortrait, Status> {
    let (found, index, _) = portrait_of(api, resident).await?;
    let message = portrait::message(&found, (index, replica::clock::now_us()), &api.zone());
    Ok(PersonPortrait {
        restricted: api.replica.machine().read().is_restricted(resident),
        ..message
    })
}

type Begin = fn(&str, &registers::FrozenRows) -> Result<Search, schema::Text>;

/// The residents whom one kind of search finds for the caller.
async fn search(
    api: &PeopleApi,
    words: &str,
    begin: Begin,
    vault: Option<&Vault>,
) -> Result<Vec<String>, Status> {
    let (question, rows) = (words.to_owned(), api.replica.machine().read().rows().freeze());
    let walked = tokio::task::spawn_blocking(move || begin(&question, &rows)).await;
    let walked = walked.map_err(|_| Status::internal("the search ended early"))?;
    let mut search = walked.map_err(|why| proto::status(tonic::Code::InvalidArgument, why))?;
    search.vault = vault.cloned();
    let (caller, mut keys) = (current(), Vec::new());
    for chunk in search.candidates().chunks(CHECKED_AT_ONCE) {
        {
            let state = api.replica.machine().read();
            let found = search.found(&state, chunk).into_iter();
            keys.extend(found.filter(|key| residents::finds(&state, &caller, key)));
        }
        tokio::task::yield_now().await;
    }
    Ok(keys)
}

/// Who is meant by a key of a resident, a home or a device; else by a full name or a number; else by words.
pub(super) async fn find(
    api: &PeopleApi,
    words: &str,
    limit: usize,
    behind: &str,
) -> Result<FindPeopleResponse, Status> {
    let words = words.trim();
    if words.len() > QUESTION_BYTES_MAX {
        let said = format!("a question has at most {QUESTION_BYTES_MAX} bytes");
        return Err(Status::invalid_argument(said));
    }
    let (mut keys, vault) = {
        let (state, caller) = (api.replica.machine().read(), current());
        let (homes, vault) = (state.homes(), unlock(&api.replica, &state));
        let known = match state.rows().text("resident", words, "resident_key") {
            Some(key) => vec![key],
            None => homes.residents_of_dwelling(homes.dwelling_of_device(words).unwrap_or(words)),
        };
        let mut keys = match &vault {
            Ok(Some(vault)) if known.is_empty() => residents_known_by(&state, vault, words),
            _ => known.into_iter().map(str::to_owned).collect(),
        };
        keys.retain(|key| residents::finds(&state, &caller, key));
        (keys, vault)
    };
    let searches: [Begin; 2] = [Search::new, |words, rows| Ok(Search::by_address(words, rows))];
    for begin in searches {
        if keys.is_empty() {
            keys = search(api, words, begin, vault.as_ref().ok().and_then(Option::as_ref)).await?;
        }
    }
    if keys.is_empty() {
        // A node that cannot open the vault must not say that there is nobody.
        vault.map_err(from_vault)?;
    }
    let page = paging::after_key(keys, behind, limit, |key| key)?;
    let mut people = Vec::new();
    for keys in page.items.chunks(SHOWN_AT_ONCE) {
        people.extend(people_of(&api.replica.machine().read(), keys));
        tokio::task::yield_now().await;
    }
    Ok(response(people, &page))
}

fn page_of(state: &State, keys: &Page<impl AsRef<str>>) -> FindPeopleResponse {
    response(people_of(state, &keys.items), keys)
}

fn people_of(state: &State, keys: &[impl AsRef<str>]) -> Vec<Person> {
    let heads = keys.iter().filter_map(|key| portrait::head(state, key.as_ref()));
    heads.map(|head| portrait::person(&head)).collect()
}

fn response(people: Vec<Person>, keys: &Page<impl AsRef<str>>) -> FindPeopleResponse {
    FindPeopleResponse {
        people,
        more: keys.left_out > 0,
        behind: keys.next_cursor(|key| key.as_ref().to_owned()),
        left_out: keys.left_out,
    }
}

/// Everything about one resident that the caller may see, as of a log index. Whoever may see nobody there and
/// whoever asks for nobody hear the same.
pub async fn portrait_of(
    api: &PeopleApi,
    resident: &str,
) -> Result<(Portrait, u64, Class), Status> {
    let (found, index) = {
        let state = api.replica.machine().read();
        (whole(api, &state, resident), state.applied())
    };
    let region = found.as_ref().and_then(|found| found.region.clone());
    let class = open(api, resident, region.as_deref(), found.is_some()).await?;
    let Some(mut found) = found else { return Err(nobody(resident)) };
    found.hide(class);
    if !found.housemates.is_empty() {
        let keys = found.housemates.iter().map(|it| it.resident_key.clone()).collect();
        api.audit.record_people(("housemates", resident), keys).await?;
    }
    Ok((found, index, class))
}
