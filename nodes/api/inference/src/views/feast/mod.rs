//! Feast's online serving over the features of this node: gRPC `feast.serving.ServingService` and
//! `GrpcFeatureServer`, and `POST /get-online-features`, which Feast's remote online store calls.

mod answer;
mod asked;
mod web;

use crate::Inference;
use answer::Answer;
use asked::{Asked, key_text};
use authorization::asked_about;
use authorization::caller::current;
use authorization::enforcement::require_column;
use authorization::reading::reach;
use proto::feast::serving::serving_service_server::ServingService;
use proto::feast::serving::{
    GetFeastServingInfoRequest, GetFeastServingInfoResponse, GetOnlineFeaturesRequest,
    GetOnlineFeaturesResponse,
};
use proto::feast_server::grpc_feature_server_server::GrpcFeatureServer;
use raft::ReadLevel;
use schema::Class;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

pub use web::get_online_features;

/// The headers of an answer that say which state was read.
pub(crate) const LOG_INDEX_HEADER: &str = "hearth-log-index";
pub(crate) const KNOWN_AT_HEADER: &str = "hearth-known-at-us";

#[derive(Clone, Debug)]
pub struct FeastService {
    inference: Arc<Inference>,
}

impl FeastService {
    pub fn new(inference: Arc<Inference>) -> Self {
        Self { inference }
    }

    async fn answer(
        &self,
        request: Request<GetOnlineFeaturesRequest>,
    ) -> Result<Response<GetOnlineFeaturesResponse>, Status> {
        reach(&self.inference.replica, request.metadata(), ReadLevel::Local).await?;
        let answer = read(&self.inference, Asked::of_message(request.into_inner())?).await?;
        let (log_index, known_us) = (answer.log_index, answer.known_us);
        let mut response = Response::new(answer.into_message());
        for (name, value) in
            [(LOG_INDEX_HEADER, log_index.to_string()), (KNOWN_AT_HEADER, known_us.to_string())]
        {
            if let Ok(value) = value.parse() {
                response.metadata_mut().insert(name, value);
            }
        }
        Ok(response)
    }
}

/// All of it at one log index.
async fn read(inference: &Inference, asked: Asked) -> Result<Answer, Status> {
    let limit = inference.limits.entities_per_request;
    if asked.rows() > limit {
        return Err(Status::invalid_argument(format!(
            "a request may name {limit} entities, this one names {}",
            asked.rows()
        )));
    }
    let wanted = asked.wanted(&inference.replica.machine().read())?;
    let views: BTreeMap<_, _> = wanted.iter().map(|each| (each.row(), each)).collect();
    let site = inference.replica.machine().read().rows().site().clone();
    for each in wanted.iter().filter(|_| current().class < Class::Sensitive) {
        let feature = &each.view.features()[each.feature];
        let what = format!("feature {}", feature.name);
        each.view
            .source_columns(each.feature)
            .into_iter()
            .filter(|(table, column)| site.class(table, column) > current().class)
            .try_for_each(|it| require_column(&what, it))?;
    }
    for each in views.into_values().filter(|_| asked_about::is_known()) {
        let keys: Vec<_> = asked.keys[each.keys]
            .values
            .iter()
            .map(|key| (each.view.entity(), key_text(key)))
            .collect();
        asked_about::asked_about(inference, ("features", each.view.name()), keys).await?;
    }
    Answer::read(&inference.replica.machine().read(), asked, &wanted)
}

#[macros::boxed]
impl ServingService for FeastService {
    async fn get_feast_serving_info(
        &self,
        _: Request<GetFeastServingInfoRequest>,
    ) -> Result<Response<GetFeastServingInfoResponse>, Status> {
        let version = concat!("hearth ", env!("CARGO_PKG_VERSION")).to_owned();
        Ok(Response::new(GetFeastServingInfoResponse { version }))
    }

    async fn get_online_features(
        &self,
        request: Request<GetOnlineFeaturesRequest>,
    ) -> Result<Response<GetOnlineFeaturesResponse>, Status> {
        self.answer(request).await
    }
}

#[macros::boxed]
impl GrpcFeatureServer for FeastService {
    async fn get_online_features(
        &self,
        request: Request<GetOnlineFeaturesRequest>,
    ) -> Result<Response<GetOnlineFeaturesResponse>, Status> {
        self.answer(request).await
    }
}
