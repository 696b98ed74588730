//! The portraits of a list as one PDF. Each page is what `GetPortrait` gives the caller, with its own audit entry.

use crate::{PeopleApi, messages};
use authorization::caller::current;
use authorization::enforcement::Call;
use authorization::residents::finds;
use futures::future::try_join_all;
use futures::stream::{self, BoxStream, StreamExt as _};
use portrait::Sheet;
use proto::Permit;
use proto::hearth::{FilePart, PersonPortrait, PrintPortraitsRequest};
use reports::Language;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::codegen::http::HeaderMap;
use tonic::{Code, Status};

const SHEETS_MAX: usize = 1_000;
/// The audit entries of so many portraits are committed together.
const OPENED_AT_ONCE: usize = 32;
const PART_BYTES: usize = 1 << 20;

pub(super) type Parts = BoxStream<'static, Result<FilePart, Status>>;

pub(super) async fn print(
    api: &PeopleApi,
    request: PrintPortraitsRequest,
) -> Result<Parts, Status> {
    let PrintPortraitsRequest { resident_keys: mut keys, language } = request;
    let language =
        if language.is_empty() { Language::Zh } else { super::pages::language(&language)? };
    if !(1..=SHEETS_MAX).contains(&keys.len()) {
        let why = messages::portrait_list_size(SHEETS_MAX.to_string(), keys.len().to_string());
        return Err(proto::status(Code::InvalidArgument, why));
    }
    let mut distinct = BTreeSet::new();
    keys.retain(|key| distinct.insert(key.clone()));
    {
        let (state, caller) = (api.replica.machine().read(), current());
        keys.retain(|key| {
            state.rows().text("resident", key, "resident_key").is_some()
                && finds(&state, &caller, key)
        });
    }
    if keys.is_empty() {
        return Err(proto::status(Code::NotFound, messages::portrait_list_unknown()));
    }
    let mut left_out = (distinct.len() - keys.len()) as u64;
    let (mut sheets, zone) = (Vec::new(), api.zone());
    for part in keys.chunks(OPENED_AT_ONCE) {
        let opened: Vec<_> = part.iter().map(|key| released(api, key)).collect();
        let portraits = try_join_all(opened).await?;
        sheets.extend(portraits.iter().map(|it| Sheet::new(it, language, &zone)));
        tokio::task::yield_now().await;
    }
    api.audit.record_people(("export", "portraits"), keys).await?;
    let title = if language == Language::Zh { "居民画像" } else { "Portraits" };
    let bytes = tokio::task::spawn_blocking(move || Sheet::pdf_of(title, &sheets)).await;
    let bytes = bytes.map_err(|error| Status::internal(error.to_string()))?;
    let bytes = bytes.map_err(|error| Status::internal(error.to_string()))?;
    let part =
        |data: &[u8]| FilePart { data: data.to_vec(), left_out: std::mem::take(&mut left_out) };
    let parts: Vec<_> = bytes.chunks(PART_BYTES).map(part).collect();
    Ok(stream::iter(parts).map(Ok).boxed())
}

/// Each is a call of its own, so that emergency access to one resident shows no more of the next.
async fn released(api: &PeopleApi, resident: &str) -> Result<PersonPortrait, Status> {
    let call = Call::new(&api.api, &current(), "/hearth.v1.People/GetPortrait");
    let mut portrait = call.scope(super::message_of(api, resident)).await?;
    let policy: Arc<dyn proto::Policy> = call;
    Permit::new(Some(policy), &HeaderMap::new()).release(&mut portrait).await?;
    Ok(portrait)
}
