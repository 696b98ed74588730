//! The ports of a node: gRPC, Flight and HTTP.

mod body_budget;
mod grpc;
pub mod out_of_service;
mod plain;
mod size_limit;
mod turns;

use crate::compression::compressed;
use crate::doors::Doors;
use crate::gateway::Gateway;
use accounts_api::service::AccessService;
use body_budget::BodyBudget;
use cases_api::cases::alerts::AlertsService;
use cases_api::field_work::FieldWorkService;
use cases_api::rules::RulesService;
use cases_api::tasks::TasksService;
use city_api::CityService;
use grpc::{Services, serve};
use handlers::limits::connections::{Places, Port};
use inference::{
    FeastService, InferenceService, MlServerRepository, ModelsService, ScoresService, ViewsService,
};
use ingest_api::events::kinds::KindsService;
use ingest_api::events::service::EventsService;
use ingest_api::feeds::FeedsService;
use ingest_api::imports::ImportsService;
use ingest_api::senders::SourcesService;
use live_api::tables::LiveTables;
use operations_api::cluster::service::ClusterService;
use people_api::people::PeopleService;
use people_api::privacy::PrivacyService;
use proto::feast::serving::serving_service_server::ServingServiceServer;
use proto::feast_server::grpc_feature_server_server::GrpcFeatureServerServer;
use proto::hearth::access_server::AccessServer;
use proto::hearth::alerts_server::AlertsServer;
use proto::hearth::city_server::CityServer;
use proto::hearth::cluster_server::ClusterServer;
use proto::hearth::feeds_server::FeedsServer;
use proto::hearth::field_work_server::FieldWorkServer;
use proto::hearth::imports_server::ImportsServer;
use proto::hearth::kinds_server::KindsServer;
use proto::hearth::models_server::ModelsServer;
use proto::hearth::people_server::PeopleServer;
use proto::hearth::privacy_server::PrivacyServer;
use proto::hearth::reports_server::ReportsServer;
use proto::hearth::rules_server::RulesServer;
use proto::hearth::scores_server::ScoresServer;
use proto::hearth::sources_server::SourcesServer;
use proto::hearth::subsidies_server::SubsidiesServer;
use proto::hearth::tasks_server::TasksServer;
use proto::hearth::views_server::ViewsServer;
use proto::inference::grpc_inference_service_server::GrpcInferenceServiceServer;
use proto::inference::model_repository::model_repository_service_server::ModelRepositoryServiceServer;
use proto::sent_events::events_server::EventsServer;
use reports_api::service::ReportsService;
use size_limit::SizeLimit;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use subsidies_api::SubsidiesService;
use tls::{Acceptor, Protocol};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tonic::service::Routes;

/// How long calls that are under way may take once the node is told to stop.
const DRAIN: Duration = Duration::from_secs(5);

/// The running ports.
#[derive(Debug)]
pub struct Servers {
    stop: watch::Sender<bool>,
    tasks: [JoinHandle<()>; 2],
    web: JoinHandle<()>,
}

impl Servers {
    /// No new calls; those under way may end, for a while.
    pub async fn stop(self) {
        self.stop.send_replace(true);
        for mut task in self.tasks {
            if tokio::time::timeout(DRAIN, &mut task).await.is_err() {
                task.abort();
            }
        }
        self.web.abort();
    }
}

/// All three ports are taken before the first of them answers: who hears from one finds the others.
#[macros::boxed]
pub async fn start(doors: &Arc<Doors>) -> Result<Servers, crate::Error> {
    let (stop, stopped) = watch::channel(false);
    let listen = &doors.config.listen;
    let ports = &doors.capacity.ports;
    let [grpc, flight] = [Protocol::Http2; 2]
        .map(|protocol| doors.accounts.guard.acceptor(protocol).map_err(crate::Error::Start));
    let grpc = bind(listen.grpc, &ports.grpc, grpc?).await?;
    let flight = bind(listen.flight, &ports.flight, flight?).await?;
    let web = bind(
        listen.http,
        &ports.http,
        doors.accounts.guard.acceptor(Protocol::Http1).map_err(crate::Error::Start)?,
    )
    .await?;
    let live = Arc::new(LiveTables::new(Arc::clone(&doors.operations), Arc::clone(&doors.people)));
    let sql = flight::front(Arc::clone(doors.replica.warehouse()), live);
    let routes = Routes::new(flight::service_of(Arc::clone(&sql)));
    let calls = Arc::clone(&doors.operations.monitor.calls.flight);
    let analysts = Services { doors: Arc::clone(doors), routes, inference: None, calls };
    // Both ports share what clients set up: traces, regions of shared memory.
    let inference = InferenceService::new(Arc::clone(&doors.inference));
    let services = services(doors, inference.clone()).await?;
    let gateway = Arc::new(Gateway { services: services.routes.clone().prepare(), sql });
    Ok(Servers {
        tasks: [
            tokio::spawn(serve(services, grpc, stopped.clone())),
            tokio::spawn(serve(analysts, flight, stopped)),
        ],
        web: crate::http::start(doors, web, inference, gateway),
        stop,
    })
}

async fn bind(
    address: SocketAddr,
    places: &Arc<Places>,
    acceptor: Arc<Acceptor>,
) -> Result<Port, crate::Error> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|source| crate::Error::Listen { address, source })?;
    Ok(Port::new(listener, places, acceptor))
}

/// With server reflection, which says what all services are.
fn described(routes: Routes) -> Result<Routes, crate::Error> {
    let described = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
    };
    let undescribed = |error: tonic_reflection::server::Error| {
        crate::Error::Start(format!("server reflection: {error}"))
    };
    let newest = described().build_v1().map_err(undescribed)?;
    // What Python's reflection client and older tools ask for.
    let older = described().build_v1alpha().map_err(undescribed)?;
    Ok(routes.add_service(newest).add_service(older))
}

async fn health(doors: &Doors) -> Routes {
    let (reporter, health) = tonic_health::server::health_reporter();
    reporter.set_serving::<EventsServer<EventsService>>().await;
    tokio::spawn(operations_api::cluster::health::tell(
        Arc::downgrade(&doors.api),
        reporter.clone(),
    ));
    reporter.set_serving::<GrpcInferenceServiceServer<InferenceService>>().await;
    Routes::new(health)
}

async fn services(
    doors: &Arc<Doors>,
    inference: InferenceService,
) -> Result<Services, crate::Error> {
    let bytes = doors.limits.request_bytes;
    let Doors {
        api, accounts, city, inference: models, ingest, operations, people, subsidies, ..
    } = &**doors;
    // A model file comes in one message here, as Triton's clients send it.
    let limited = SizeLimit::new(inference.clone(), doors, models::PACKAGE_BYTES_MAX);
    let routes = described(health(doors).await)?
        .add_service(compressed!(ModelRepositoryServiceServer::new(MlServerRepository::new(
            models.clone()
        ))))
        .add_service(BodyBudget::of_writes(
            compressed!(
                EventsServer::new(EventsService(ingest.clone())).max_decoding_message_size(bytes)
            ),
            doors,
        ))
        .add_service(BodyBudget::of_reads(
            compressed!(
                ScoresServer::new(ScoresService::new(models.clone(), ingest.clone()))
                    .max_decoding_message_size(bytes)
            ),
            doors,
        ))
        .add_service(BodyBudget::of_reads(
            compressed!(
                ServingServiceServer::new(FeastService::new(models.clone()))
                    .max_decoding_message_size(bytes)
            ),
            doors,
        ))
        .add_service(BodyBudget::of_reads(
            compressed!(
                GrpcFeatureServerServer::new(FeastService::new(models.clone()))
                    .max_decoding_message_size(bytes)
            ),
            doors,
        ))
        .add_service(compressed!(ImportsServer::new(ImportsService(ingest.clone()))))
        .add_service(BodyBudget::of_writes(
            compressed!(
                FeedsServer::new(FeedsService(ingest.clone())).max_decoding_message_size(bytes)
            ),
            doors,
        ))
        .add_service(compressed!(AccessServer::new(AccessService(accounts.clone()))))
        .add_service(compressed!(AlertsServer::new(AlertsService(api.clone()))))
        .add_service(compressed!(CityServer::new(CityService(city.clone()))))
        .add_service(compressed!(ClusterServer::new(ClusterService(operations.clone()))))
        .add_service(compressed!(FieldWorkServer::new(FieldWorkService(api.clone()))))
        .add_service(compressed!(ModelsServer::new(ModelsService::new(models.clone()))))
        .add_service(compressed!(PeopleServer::new(PeopleService(people.clone()))))
        .add_service(compressed!(PrivacyServer::new(PrivacyService(people.clone()))))
        .add_service(compressed!(TasksServer::new(TasksService(people.clone()))))
        .add_service(compressed!(RulesServer::new(RulesService(api.clone()))))
        .add_service(BodyBudget::of_writes(
            compressed!(
                SubsidiesServer::new(SubsidiesService(subsidies.clone()))
                    .max_decoding_message_size(subsidies_api::REQUEST_BYTES_MAX)
            ),
            doors,
        ))
        .add_service(compressed!(ReportsServer::new(ReportsService(api.clone()))))
        .add_service(compressed!(KindsServer::new(KindsService(ingest.clone()))))
        .add_service(compressed!(SourcesServer::new(SourcesService(ingest.clone()))))
        .add_service(compressed!(ViewsServer::new(ViewsService::new(models.clone()))))
        .add_service(limited);
    let calls = Arc::clone(&doors.operations.monitor.calls.grpc);
    Ok(Services { doors: Arc::clone(doors), routes, inference: Some(inference), calls })
}
