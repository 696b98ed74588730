//! The gRPC service of imports, and the HTTP route of their templates.

use super::commit::{Drafter, Progress, TURN_WITHIN, busy};
use super::files::{Input, import_asking, plan_message};
use super::note::Note;
use super::{Imported, UPLOAD_BYTES_MAX, commit, internal, invalid, load, receipt, review, texts};
use crate::IngestApi;
use authorization::caller::{check_sees, current, within};
use authorization::protection::Consent;
use authorization::reading::catch_up;
use authorization::status::over_limit;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::imports_server::Imports;
use proto::hearth::{
    DecideMatchRequest, ImportOptions, ImportPlan, ImportReceipt, ImportRequest, ImportResponse,
    ListImportPlansRequest, ListImportPlansResponse, ListImportsRequest, ListImportsResponse,
    ListMatchesRequest, ListMatchesResponse, MergePeopleRequest, UndoImportRequest,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

const FILES_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 1_024;
const PART_BYTES: usize = 1 << 20;
const NOTES_PER_PART: usize = 200;
const PART_WITHIN: Duration = Duration::from_mins(1);
const RECEIPTS_PER_PAGE: usize = 100;
const MATCHES_PER_PAGE: usize = 1_000;

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone, Debug)]
pub struct ImportsService(pub Arc<IngestApi>);

/// Runs work that must not stop halfway when its caller disconnects.
pub async fn detached<T: Send + 'static>(
    work: impl Future<Output = Result<T, Status>> + Send + 'static,
) -> Answer<T> {
    tokio::spawn(within(current(), work)).await.map_err(internal)?.map(Response::new)
}

impl ImportsService {
    async fn run(&self, drafter: Drafter) -> Answer<ImportReceipt> {
        let api = Arc::clone(&self.0);
        detached(async move {
            let progress = Progress::default();
            Ok(commit::run(&api, drafter, false, &progress).await?.unwrap_or_default().receipt)
        })
        .await
    }
}

async fn receive(mut parts: Streaming<ImportRequest>) -> Result<(Input, ImportOptions), Status> {
    let (mut files, mut first, mut bytes) = (Vec::<(String, Vec<u8>)>::new(), None, 0);
    let stalled = |_| Status::deadline_exceeded("the upload has stalled");
    while let Some(part) =
        timeout(PART_WITHIN, parts.message()).await.map_err(stalled)?.map_err(over_limit)?
    {
        let ImportRequest { file, data, options } = part;
        if first.is_some() && options.is_some() {
            return Err(invalid("options belong in the first message"));
        }
        first.get_or_insert(options.unwrap_or_default());
        bytes += data.len();
        let count = files.len() + usize::from(!file.is_empty());
        if bytes > UPLOAD_BYTES_MAX || count > FILES_MAX || file.len() > NAME_BYTES_MAX {
            return Err(invalid(texts::import_too_large(
                UPLOAD_BYTES_MAX >> 20,
                FILES_MAX,
                NAME_BYTES_MAX,
            )));
        }
        // The child that reads the files holds a copy.
        handlers::office_files::check_upload(bytes, 1)?;
        if !file.is_empty() {
            files.push((file, data));
        } else if !data.is_empty() {
            files
                .last_mut()
                .ok_or_else(|| invalid("name the file before its data"))?
                .1
                .extend(data);
        }
    }
    Ok((Input::Files(files), first.unwrap_or_default()))
}

fn last_messages(Imported { receipt, rejected_workbook, notes }: Imported) -> Vec<ImportResponse> {
    let part = |part: &[u8]| ImportResponse {
        rejected_workbook: part.to_vec(),
        ..ImportResponse::default()
    };
    let notes = notes.chunks(NOTES_PER_PART).map(|it| ImportResponse {
        notes: it.iter().map(|note| note.sentence().encode()).collect(),
        remarks: it.iter().map(Note::remark).collect(),
        ..ImportResponse::default()
    });
    let last = ImportResponse { receipt: Some(receipt), ..ImportResponse::default() };
    rejected_workbook.chunks(PART_BYTES).map(part).chain(notes).chain([last]).collect()
}

#[macros::boxed]
impl Imports for ImportsService {
    handlers::forward! {
        imports(api, request);
        begin_load => load::begin(api, request).await,
        finish_load => load::finish(api, request).await,
    }

    type ImportStream = ReceiverStream<Result<ImportResponse, Status>>;

    async fn import(
        &self,
        request: Request<Streaming<ImportRequest>>,
    ) -> Answer<Self::ImportStream> {
        let api = Arc::clone(&self.0);
        let place = timeout(TURN_WITHIN, Arc::clone(&api.capacity.uploads).acquire_owned());
        let place = place.await.map_err(|_| busy())?;
        let (input, options) = receive(request.into_inner()).await?;
        let (sender, responses) = tokio::sync::mpsc::channel(16);
        tokio::spawn(within(current(), async move {
            let messages =
                match import_asking(&api, input, options, Progress(Some(sender.clone()))).await {
                    Ok(imported) => imported.into_iter().flat_map(last_messages).map(Ok).collect(),
                    Err(status) => vec![Err(status)],
                };
            for message in messages {
                if sender.send_timeout(message, PART_WITHIN).await.is_err() {
                    break;
                }
            }
            drop(place);
        }));
        Ok(Response::new(ReceiverStream::new(responses)))
    }

    async fn list(&self, request: Request<ListImportsRequest>) -> Answer<ListImportsResponse> {
        let ListImportsRequest { id, limit, behind } = request.into_inner();
        let before = paging::number_cursor::<u64>(&behind)?.unwrap_or(u64::MAX);
        catch_up(&self.0.replica).await?;
        let (state, caller) = (self.0.replica.machine().read(), current());
        let imports = &state.registers().imports;
        if id != 0 {
            receipt::find(imports, id)?;
        }
        let wanted = imports.newest_first().filter(|it| it.0 < before && (id == 0 || it.0 == id));
        let visible = wanted.filter(|it| receipt::is_visible(&caller, it.1));
        let page = Page::cut(visible, paging::size(limit, RECEIPTS_PER_PAGE, RECEIPTS_PER_PAGE));
        Ok(Response::new(ListImportsResponse {
            imports: page
                .items
                .iter()
                .map(|it| receipt::message(it.0, it.1, state.clock_us()))
                .collect(),
            behind: page.next_cursor(|it| it.0.to_string()),
            left_out: page.left_out,
        }))
    }

    async fn undo(&self, request: Request<UndoImportRequest>) -> Answer<ImportReceipt> {
        let UndoImportRequest { id, ask_first, accept_uncovered, check } = request.into_inner();
        if check {
            return super::undo::check(&self.0, id).await.map(Response::new);
        }
        let (api, consent) = (Arc::clone(&self.0), Consent::new(ask_first, accept_uncovered));
        detached(async move { super::undo::run(&api, id, consent).await }).await
    }

    async fn list_plans(
        &self,
        _request: Request<ListImportPlansRequest>,
    ) -> Answer<ListImportPlansResponse> {
        catch_up(&self.0.replica).await?;
        let plans = self.0.replica.machine().read().registers().imports.plans.clone().into_iter();
        let plans = plans.filter(|it| !it.0.starts_with(state::list_answers::PREFIX)).map(
            |(name, (_, toml))| {
                let plan = recognition::Plan::from_toml(&toml).map(|plan| plan_message(&plan));
                ImportPlan { name, toml, kept: true, ..plan.unwrap_or_default() }
            },
        );
        Ok(Response::new(ListImportPlansResponse { plans: plans.collect() }))
    }

    async fn list_matches(
        &self,
        request: Request<ListMatchesRequest>,
    ) -> Answer<ListMatchesResponse> {
        let ListMatchesRequest { limit, behind } = request.into_inner();
        catch_up(&self.0.replica).await?;
        let (state, caller) = (self.0.replica.machine().read(), current());
        let registers = state.registers();
        let later = registers.imports.reviews.iter().filter(|it| *it.0 > behind);
        let visible = later.filter(|it| review::is_visible(registers, &caller, it.1));
        let page = Page::cut(visible, paging::size(limit, MATCHES_PER_PAGE, MATCHES_PER_PAGE));
        Ok(Response::new(ListMatchesResponse {
            matches: page.items.iter().map(|it| review::message(registers, it.0, it.1)).collect(),
            behind: page.next_cursor(|it| it.0.clone()),
            left_out: page.left_out,
        }))
    }

    async fn decide_match(&self, request: Request<DecideMatchRequest>) -> Answer<ImportReceipt> {
        let request = request.into_inner();
        self.run(Box::new(move |base| review::decide(base, &request).map(Some))).await
    }

    async fn merge(&self, request: Request<MergePeopleRequest>) -> Answer<ImportReceipt> {
        let request = request.into_inner();
        catch_up(&self.0.replica).await?;
        check_sees(&self.0.replica.machine().read(), &request.duplicate)?;
        self.run(Box::new(move |base| review::merge(&base, &request).map(Some))).await
    }
}

/// `GET /v1/imports/templates/{list}`.
pub async fn template(
    State(api): State<Arc<IngestApi>>,
    Path(list): Path<String>,
) -> axum::response::Response {
    const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    let site = Arc::clone(api.replica.machine().read().rows().site());
    match recognition::template(list.trim_end_matches(".xlsx"), &site) {
        Ok(workbook) => ([(http::header::CONTENT_TYPE, XLSX)], workbook).into_response(),
        Err(error) => handlers::http::refuse(&Status::not_found(error.to_string())),
    }
}
