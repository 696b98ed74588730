//! The calls of a district about its city, and of a city about its districts.

mod context;
mod offers;
mod transfers;

use authorization::caller::{acting, current};
use authorization::reading::catch_up;
use futures::stream::BoxStream;
use proto::hearth::city_server::City;
use proto::hearth::{
    CityOffer, CityStatus, DistrictStatus, GetCityStatusRequest, OfferChunk, PublishRequest,
    PushOfferRequest, ReadOfferRequest,
};
use schema::regions::full_region_code;
use state::Command;
use state::city::CityStep;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Request, Response, Status, Streaming};

pub use context::CityApi;

const POLL: Duration = Duration::from_millis(50);
const PUBLISHED_WITHIN: Duration = Duration::from_hours(1);

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone, Debug)]
pub struct CityService(pub Arc<CityApi>);

/// The settings of a district.
fn district(api: &CityApi) -> Result<&config::Publish, Status> {
    api.city.publish.as_ref().ok_or_else(|| {
        Status::failed_precondition(
            "this cluster is no district of a city: it has no [city.publish]",
        )
    })
}

/// Returns the step's log index once this node has applied it. The step writes its own audit entry.
async fn commit(api: &CityApi, step: CityStep, actor: &str) -> Result<u64, Status> {
    let by = access::Seen { who: acting(actor), ..current().saw("", "") };
    let (index, _) =
        api.commit(&Command::StepCity { step: Box::new(step), by: Box::new(by) }).await?;
    catch_up(&api.replica).await.map(|()| index)
}

fn own_status(api: &CityApi, settings: &config::Publish) -> CityStatus {
    let city = api.replica.machine().read().city().clone();
    let state = match (&city.publishing.error, city.publishing.last) {
        (Some(_), _) => "failing",
        (None, Some(_)) => "published",
        (None, None) => "missing",
    };
    let last = city.publishing.last;
    let own = DistrictStatus {
        district: full_region_code(&settings.district),
        state: state.to_owned(),
        log_index: last.map(|it| it.log_index),
        published_us: last.map(|it| it.published_us),
        new_files: last.map(|it| it.new_files),
        new_bytes: last.map(|it| it.new_bytes),
        problem: city.publishing.error.unwrap_or_default(),
    };
    let peers = settings.others().into_iter();
    let warnings =
        peers.filter_map(|it| Some(format!("handovers with {it}: {}", city.problems.get(&it)?)));
    CityStatus { districts: vec![own], warnings: warnings.collect() }
}

#[macros::boxed]
impl City for CityService {
    handlers::forward! {
        city(api, request);
        step_transfer => transfers::step(api, request).await,
        list_transfers => transfers::list(api, request).await,
        list_offers => offers::list(api, request.id).await,
        step_offer => offers::step(api, request).await,
    }

    type ReadOfferStream = BoxStream<'static, Result<OfferChunk, Status>>;

    async fn publish(&self, _: Request<PublishRequest>) -> Answer<CityStatus> {
        let settings = district(&self.0)?;
        let index = commit(&self.0, CityStep::RequestPublication, "").await?;
        let deadline = tokio::time::Instant::now() + PUBLISHED_WITHIN;
        while tokio::time::Instant::now() < deadline {
            let publishing = self.0.replica.machine().read().city().publishing.clone();
            match publishing.error {
                _ if publishing.attempted < index => tokio::time::sleep(POLL).await,
                Some(error) => {
                    return Err(Status::failed_precondition(format!("publishing failed: {error}")));
                }
                None => return Ok(Response::new(own_status(&self.0, settings))),
            }
        }
        Err(Status::deadline_exceeded("nothing was published within an hour: see hearth doctor"))
    }

    async fn get_status(&self, _: Request<GetCityStatusRequest>) -> Answer<CityStatus> {
        let Some(city) = self.0.replica.warehouse().city() else {
            let settings = district(&self.0)?;
            catch_up(&self.0.replica).await?;
            return Ok(Response::new(own_status(&self.0, settings)));
        };
        let (snapshot, caller) = (city.snapshot(), current());
        let regions = caller.area.prefixes();
        let all = snapshot
            .freshness(regions, replica::clock::now_us())
            .into_iter()
            .zip(snapshot.of(regions));
        let districts = all.map(|(it, district)| DistrictStatus {
            district: it.district,
            state: it.state,
            log_index: it.log_index,
            published_us: it.published_us,
            problem: district.problem.clone().unwrap_or_default(),
            ..DistrictStatus::default()
        });
        Ok(Response::new(CityStatus { districts: districts.collect(), warnings: Vec::new() }))
    }

    async fn push_offer(&self, request: Request<Streaming<PushOfferRequest>>) -> Answer<CityOffer> {
        offers::push(&self.0, request.into_inner()).await.map(Response::new)
    }

    async fn read_offer(
        &self,
        request: Request<ReadOfferRequest>,
    ) -> Answer<Self::ReadOfferStream> {
        offers::read(&self.0, request.into_inner().id).await.map(Response::new)
    }
}
