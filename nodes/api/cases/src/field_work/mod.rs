//! The gRPC service `FieldWork`: visits, assessments, absences and evacuations.

mod absences;
mod evacuations;
mod records;
pub(crate) mod rescue;
mod scales;
pub(crate) mod visits;

use authorization::Api;
use authorization::reading::reach;
use proto::hearth::field_work_server::FieldWork;
use proto::hearth::{
    ListEvacuationsRequest, ListEvacuationsResponse, ListScalesRequest, ListScalesResponse,
};
use raft::ReadLevel;
use std::sync::Arc;
use tonic::{Request, Response, Status};

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone, Debug)]
pub struct FieldWorkService(pub Arc<Api>);

impl FieldWorkService {
    /// A node that is cut off must not show an old count as the current one.
    async fn reach<T>(&self, request: Request<T>) -> Result<T, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        Ok(request.into_inner())
    }
}

#[macros::boxed]
impl FieldWork for FieldWorkService {
    handlers::forward! {
        field_work(api, request);
        list_visits after Linearizable => visits::list(api, &request).await,
        record_visit => records::visit(api, &request).await,
        record_absence after Linearizable => absences::record(api, request).await,
        end_absence => absences::end(api, request).await,
        list_absences after Linearizable => absences::list(api, &request),
        get_rescue_note after Linearizable => rescue::get(api, &request.resident_key).await,
        set_rescue_note => rescue::set(api, request).await,
        record_assessment => records::assessment(api, &request).await,
        start_evacuation after Linearizable => evacuations::start(api, request).await,
        get_roll after Linearizable => evacuations::roll(&api.replica.machine().read(), &request),
        mark_person after Linearizable => evacuations::mark(api, request).await,
        end_evacuation after Linearizable => evacuations::end(api, &request).await,
    }

    async fn list_scales(&self, _: Request<ListScalesRequest>) -> Answer<ListScalesResponse> {
        let scales = schema::scales::all().iter().map(scales::message).collect();
        Ok(Response::new(ListScalesResponse { scales }))
    }

    async fn list_evacuations(
        &self,
        request: Request<ListEvacuationsRequest>,
    ) -> Answer<ListEvacuationsResponse> {
        let ended = self.reach(request).await?.ended;
        Ok(Response::new(evacuations::list(&self.0.replica.machine().read(), ended)))
    }
}
