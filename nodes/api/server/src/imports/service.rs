//! The gRPC service of imports, and the HTTP route of their templates.

use super::commit::{self, Drafter, Progress, TURN_WITHIN, busy, catch_up};
use super::files::{Input, import_asking, plan_message};
use super::{Imported, UPLOAD_BYTES_MAX, internal, invalid, load, receipt, review};
use crate::doors::Doors;
use crate::paging::{self, Page};
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use inference::caller::{check_sees, current, within};
use inference::status::over_limit;
use proto::hearth::imports_server::Imports;
use proto::hearth::{
    BeginLoadRequest, DecideMatchRequest, FinishLoadRequest, ImportOptions, ImportPlan,
    ImportReceipt, ImportRequest, ImportResponse, ListImportPlansRequest, ListImportPlansResponse,
    ListImportsRequest, ListImportsResponse, ListMatchesRequest, ListMatchesResponse,
    MergePeopleRequest, UndoImportRequest,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

const FILES_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 1_024;
const PART_BYTES: usize = 1 << 20;
const NOTES_PER_PART: usize = 500;
const PART_WITHIN: Duration = Duration::from_mins(1);
const RECEIPTS_PER_PAGE: usize = 100;
const MATCHES_PER_PAGE: usize = 1_000;

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone, Debug)]
pub(crate) struct ImportsService {
    doors: Arc<Doors>,
}

/// Runs work that must not stop halfway when its caller disconnects.
pub(crate) async fn detached<T: Send + 'static>(
    work: impl Future<Output = Result<T, Status>> + Send + 'static,
) -> Answer<T> {
    tokio::spawn(within(current(), work)).await.map_err(internal)?.map(Response::new)
}

impl ImportsService {
    pub(crate) fn new(doors: Arc<Doors>) -> Self {
        Self { doors }
    }

    async fn run(&self, drafter: Drafter) -> Answer<ImportReceipt> {
        let doors = Arc::clone(&self.doors);
        detached(async move {
            let progress = Progress::default();
            Ok(commit::run(&doors, drafter, false, &progress).await?.unwrap_or_default().receipt)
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
            return Err(invalid(format!(
                "an import has at most {} MiB in {FILES_MAX} files, whose names have at most {NAME_BYTES_MAX} bytes",
                UPLOAD_BYTES_MAX >> 20
            )));
        }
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
    let notes = notes
        .chunks(NOTES_PER_PART)
        .map(|it| ImportResponse { notes: it.to_vec(), ..ImportResponse::default() });
    let last = ImportResponse { receipt: Some(receipt), ..ImportResponse::default() };
    rejected_workbook.chunks(PART_BYTES).map(part).chain(notes).chain([last]).collect()
}

#[macros::boxed]
impl Imports for ImportsService {
    type ImportStream = ReceiverStream<Result<ImportResponse, Status>>;

    async fn import(
        &self,
        request: Request<Streaming<ImportRequest>>,
    ) -> Answer<Self::ImportStream> {
        let doors = Arc::clone(&self.doors);
        let place = timeout(TURN_WITHIN, Arc::clone(&doors.limits.uploads).acquire_owned());
        let place = place.await.map_err(|_| busy())?;
        let (input, options) = receive(request.into_inner()).await?;
        let (sender, responses) = tokio::sync::mpsc::channel(16);
        tokio::spawn(within(current(), async move {
            let messages =
                match import_asking(&doors, input, options, Progress(Some(sender.clone()))).await {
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
        catch_up(&self.doors).await?;
        let (state, caller) = (self.doors.replica.machine().read(), current());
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
        let (doors, id) = (Arc::clone(&self.doors), request.into_inner().id);
        detached(async move { commit::undo(&doors, id).await }).await
    }

    async fn list_plans(
        &self,
        _request: Request<ListImportPlansRequest>,
    ) -> Answer<ListImportPlansResponse> {
        catch_up(&self.doors).await?;
        let plans =
            self.doors.replica.machine().read().registers().imports.plans.clone().into_iter();
        let plans = plans.map(|(name, (_, toml))| {
            let plan = recognition::Plan::from_toml(&toml).map(|plan| plan_message(&plan));
            ImportPlan { name, toml, kept: true, ..plan.unwrap_or_default() }
        });
        Ok(Response::new(ListImportPlansResponse { plans: plans.collect() }))
    }

    async fn list_matches(
        &self,
        request: Request<ListMatchesRequest>,
    ) -> Answer<ListMatchesResponse> {
        let ListMatchesRequest { limit, behind } = request.into_inner();
        catch_up(&self.doors).await?;
        let (state, caller) = (self.doors.replica.machine().read(), current());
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
        catch_up(&self.doors).await?;
        {
            let state = self.doors.replica.machine().read();
            check_sees(&state, &request.duplicate)?;
            if state.subsidies().claims.of(&request.duplicate).next().is_some() {
                return Err(Status::failed_precondition(
                    "the duplicate has subsidy applications, which cannot move: make it the survivor",
                ));
            }
        }
        self.run(Box::new(move |base| review::merge(&base, &request).map(Some))).await
    }

    async fn begin_load(&self, request: Request<BeginLoadRequest>) -> Answer<ImportReceipt> {
        load::begin(&self.doors, request.into_inner()).await.map(Response::new)
    }

    async fn finish_load(&self, request: Request<FinishLoadRequest>) -> Answer<ImportReceipt> {
        load::finish(&self.doors, request.into_inner()).await.map(Response::new)
    }
}

/// `GET /v1/imports/templates/{list}`.
pub(crate) async fn template(
    State(doors): State<Arc<Doors>>,
    Path(list): Path<String>,
) -> axum::response::Response {
    const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    let site = Arc::clone(doors.replica.machine().read().rows().site());
    match recognition::template(list.trim_end_matches(".xlsx"), &site) {
        Ok(workbook) => ([(http::header::CONTENT_TYPE, XLSX)], workbook).into_response(),
        Err(error) => crate::http::refuse(&Status::not_found(error.to_string())),
    }
}
