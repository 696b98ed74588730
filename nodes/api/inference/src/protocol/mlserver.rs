//! `inference.model_repository.ModelRepositoryService`: the model repository where MLServer's clients look.

use super::repository;
use crate::Inference;
use proto::inference as triton;
use proto::inference::model_repository::model_repository_service_server::ModelRepositoryService;
use proto::inference::model_repository::repository_index_response::ModelIndex;
use proto::inference::model_repository::{
    RepositoryIndexRequest, RepositoryIndexResponse, RepositoryModelLoadRequest,
    RepositoryModelLoadResponse, RepositoryModelUnloadRequest, RepositoryModelUnloadResponse,
};
use std::collections::HashMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

#[derive(Clone, Debug)]
pub struct MlServerRepository {
    inference: Arc<Inference>,
}

impl MlServerRepository {
    pub fn new(inference: Arc<Inference>) -> Self {
        Self { inference }
    }
}

#[macros::boxed]
impl ModelRepositoryService for MlServerRepository {
    async fn repository_index(
        &self,
        request: Request<RepositoryIndexRequest>,
    ) -> Result<Response<RepositoryIndexResponse>, Status> {
        let models = repository::index(&self.inference, request.into_inner().ready).models;
        let same = models.into_iter().map(|each| ModelIndex {
            name: each.name,
            version: each.version,
            state: each.state,
            reason: each.reason,
        });
        Ok(Response::new(RepositoryIndexResponse { models: same.collect() }))
    }

    async fn repository_model_load(
        &self,
        request: Request<RepositoryModelLoadRequest>,
    ) -> Result<Response<RepositoryModelLoadResponse>, Status> {
        let load = request.map(|it| triton::RepositoryModelLoadRequest {
            repository_name: it.repository_name,
            model_name: it.model_name,
            parameters: HashMap::new(),
        });
        Ok(repository::load(&self.inference, load).await?.map(|_| RepositoryModelLoadResponse {}))
    }

    async fn repository_model_unload(
        &self,
        request: Request<RepositoryModelUnloadRequest>,
    ) -> Result<Response<RepositoryModelUnloadResponse>, Status> {
        let unload = request.map(|it| triton::RepositoryModelUnloadRequest {
            repository_name: it.repository_name,
            model_name: it.model_name,
            parameters: HashMap::new(),
        });
        Ok(repository::unload(&self.inference, unload)
            .await?
            .map(|_| RepositoryModelUnloadResponse {}))
    }
}
