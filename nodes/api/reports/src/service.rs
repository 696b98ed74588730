//! The gRPC service `Reports`.

use crate::library::Library;
use crate::rendering::{Given, take_language};
use crate::{catalogue, figures, own, packs};
use authorization::Api;
use authorization::reading::reach;
use proto::hearth::reports_server::Reports;
use proto::hearth::{
    DuplicateList, Figures, FindDuplicatesRequest, ListPacksRequest, MeasureList, PackList,
    QueryMetricsRequest, ReportList, SearchCatalogueRequest,
};
use raft::ReadLevel;
use std::sync::Arc;
use std::time::Duration;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};
use warehouse::{MIN_LOG_INDEX_HEADER, READ_HEADER};

const RECORDED_WITHIN: Duration = Duration::from_secs(10);

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone, Debug)]
pub struct ReportsService(pub Arc<Api>);

/// Waits until the warehouse is as fresh as the request's headers demand.
pub async fn catch_up(api: &Api, headers: &MetadataMap) -> Result<(), Status> {
    let index = reach(&api.replica, headers, ReadLevel::Local).await?;
    let level = headers.get(READ_HEADER).or_else(|| headers.get(MIN_LOG_INDEX_HEADER));
    if level.is_none_or(|level| level == "local")
        || api.replica.recorded(index, RECORDED_WITHIN).await.is_some()
    {
        return Ok(());
    }
    Err(Status::deadline_exceeded(format!(
        "log index {index} was not recorded within {RECORDED_WITHIN:?}"
    )))
}

impl ReportsService {
    async fn library(&self, headers: &MetadataMap) -> Result<Arc<Library>, Status> {
        reach(&self.0.replica, headers, ReadLevel::Local).await?;
        Library::of(&self.0)
    }
}

#[macros::boxed]
impl Reports for ReportsService {
    handlers::forward! {
        reports(api, request);
        install_pack => packs::install(api, request).await,
        remove_pack => packs::remove(api, &request.name).await,
        describe after Local => figures::form(api, &request.report_id).await,
        list_pages after Linearizable => Ok(own::pages(api)),
        save_page => own::save_page(api, request).await,
        set_schedule after Linearizable => own::set_schedule(api, request).await,
        remove_schedule after Linearizable => own::remove_schedule(api, &request.schedule_id).await,
        list_schedules after Linearizable => own::schedules(api),
        list_editions after Linearizable => own::editions(api, &request).await,
    }

    async fn query(&self, request: Request<QueryMetricsRequest>) -> Answer<Figures> {
        catch_up(&self.0, request.metadata()).await?;
        let QueryMetricsRequest { parameters, report_id } = request.into_inner();
        let (library, mut given) = (Library::of(&self.0)?, Given::from_iter(parameters));
        let language = take_language(&mut given)?;
        let (named, given) = if report_id.is_empty() {
            library.question(&given)?
        } else {
            (library.for_caller(&self.0, &report_id).await?, given)
        };
        // Only a map of sites needs more than the figures.
        let output = if named.report.parameter("reach_m").is_some() {
            reports::Output::Html
        } else {
            reports::Output::Csv
        };
        let ran = crate::files::with_atlas(&self.0, &named, given, (language, output)).await?;
        figures::message(&self.0, (&library, &named), &ran, language).map(Response::new)
    }

    async fn search(&self, request: Request<SearchCatalogueRequest>) -> Answer<ReportList> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Local).await?;
        Ok(Response::new(ReportList {
            reports: catalogue::reports(&self.0, request.get_ref()).await?,
        }))
    }

    async fn list_measures(&self, request: Request<SearchCatalogueRequest>) -> Answer<MeasureList> {
        let library = self.library(request.metadata()).await?;
        let measures = catalogue::measures(&library, request.get_ref())?;
        let dimensions = catalogue::dimensions(&library, &measures);
        Ok(Response::new(MeasureList { measures, dimensions }))
    }

    async fn find_duplicates(
        &self,
        request: Request<FindDuplicatesRequest>,
    ) -> Answer<DuplicateList> {
        let library = self.library(request.metadata()).await?;
        Ok(Response::new(DuplicateList { groups: catalogue::duplicates(&self.0, &library) }))
    }

    async fn list_packs(&self, request: Request<ListPacksRequest>) -> Answer<PackList> {
        let library = self.library(request.metadata()).await?;
        Ok(Response::new(packs::list(&self.0, &library)))
    }
}
