//! Composes the handlers of all subjects, and starts their background tasks.

use crate::{Config, Provider};
use accounts_api::machines::Invitation;
use accounts_api::{AccountsApi, Guard, first, machines, uses};
use authorization::Api;
use authorization::caller::{anybody, within};
use city_api::CityApi;
use handlers::limits::Limits;
use inference::{Inference, served};
use ingest_api::dead_letters::DeadLetterQueue;
use ingest_api::{IngestApi, dead_letters, source_intake};
use mqtt::Figure;
use notify::{Channels, Hold, Notifier};
use operations_api::monitoring::Monitor;
use operations_api::{OperationsApi, monitoring};
use people_api::PeopleApi;
use replica::Replica;
use replica::lake::Lake;
use serving::Serving;
use std::sync::Arc;
use std::time::Duration;
use subsidies_api::SubsidiesApi;
use tls::Credentials;
use tokio::task::JoinHandle;

/// How long a node that stops waits for the log.
const CLOSE_WITHIN: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct Doors {
    pub(crate) api: Arc<Api>,
    pub(crate) config: Config,
    pub(crate) capacity: Arc<Limits>,
    pub(crate) accounts: Arc<AccountsApi>,
    pub(crate) city: Arc<CityApi>,
    pub(crate) inference: Arc<Inference>,
    pub(crate) ingest: Arc<IngestApi>,
    pub(crate) people: Arc<PeopleApi>,
    pub(crate) subsidies: Arc<SubsidiesApi>,
    pub operations: Arc<OperationsApi>,
}

authorization::extends_api!(Doors);

impl Doors {
    /// Everything but the ports, which [`crate::server::start`] opens, and the tasks that run as long as the node.
    pub fn open(
        (replica, serving, lake): (&Arc<Replica>, Arc<Serving>, Arc<Lake>),
        config: Config,
        (channels, hold): (Channels, Hold),
        provider: Option<Provider>,
        keys: Option<(Arc<Credentials>, tls::Node)>,
    ) -> (Arc<Self>, Vec<JoinHandle<()>>) {
        let shared = Arc::new(Api {
            replica: Arc::clone(replica),
            audit: Arc::default(),
            limits: config.limits.clone(),
            smallest_group: reports::SMALLEST_GROUP.into(),
            is_open: !config.security.sign_in,
            reviewer: std::sync::OnceLock::new(),
            reviewed_change: tokio::sync::Mutex::default(),
        });
        let (api, capacity) = (|| Arc::clone(&shared), Arc::new(Limits::new(&config.limits)));
        let guard = Guard::new(config.security.clone(), provider, keys);
        let accounts = Arc::new(AccountsApi { api: api(), guard });
        let inference = Arc::new(Inference {
            api: api(),
            serving: Arc::clone(&serving),
            change_log: config.change_log,
            served: served::Served::default(),
            traces: inference::RequestTraces::default(),
        });
        let (dead_letters, waiting) = DeadLetterQueue::new();
        let notifier = Arc::new(Notifier::new(Arc::clone(replica), channels, hold));
        let restored = Arc::clone(&notifier);
        let ingest = Arc::new(IngestApi {
            api: api(),
            capacity: Arc::clone(&capacity),
            dead_letters,
            brokers: config.mqtt.clone(),
            mqtt: config.mqtt.iter().map(|broker| Arc::new(Figure::new(&broker.name))).collect(),
            configured: config.sources.clone(),
            senders: ingest_api::senders::Senders::new(move || restored.is_drill()),
            sources: config.source_names().map(|it| sources::Counters::new(&it).into()).collect(),
        });
        let doors = Arc::new(Self {
            api: api(),
            operations: Arc::new(OperationsApi {
                api: api(),
                accounts: Arc::clone(&accounts),
                ingest: Arc::clone(&ingest),
                inference: Arc::clone(&inference),
                lake: Arc::clone(&lake),
                notifier,
                capacity: Arc::clone(&capacity),
                monitor: Monitor::default(),
                built_from: config.commit,
                redacted: config.redacted.clone(),
            }),
            city: Arc::new(CityApi {
                api: api(),
                city: config.city.clone(),
                city_store: config.city_store.clone(),
                capacity: Arc::clone(&capacity),
            }),
            subsidies: Arc::new(SubsidiesApi { api: api(), serving: Arc::clone(&serving) }),
            people: Arc::new(PeopleApi { api: api(), serving, lake, ingest: Arc::clone(&ingest) }),
            config,
            capacity,
            accounts,
            inference,
            ingest,
        });
        let reviewer = Arc::downgrade(&doors.operations);
        shared.reviewer.get_or_init(|| reviewer);
        let mut tasks = doors.spawn_tasks();
        tasks.push(tokio::spawn(dead_letters::record(Arc::clone(&doors.ingest), waiting)));
        (doors, tasks)
    }

    fn spawn_tasks(self: &Arc<Self>) -> Vec<JoinHandle<()>> {
        let Self { config, accounts, ingest, operations, .. } = &**self;
        let mut tasks = ingest_api::events::mqtt::start(ingest);
        tasks.extend(ingest_api::senders::start(ingest));
        let destination = source_intake::destination(ingest);
        tasks.extend(sources::spawn(&self.replica, &config.sources, &ingest.sources, &destination));
        tasks.extend(live_api::editions::start(
            operations,
            &config.outbox.reports,
            &config.report_buckets,
        ));
        tasks.extend(Arc::clone(&operations.notifier).spawn(config.outbox.in_flight));
        tasks.push(tokio::spawn(served::run(Arc::clone(&self.inference))));
        tasks.push(tokio::spawn(monitoring::report_peers(Arc::clone(operations))));
        tasks.push(tokio::spawn(monitoring::sample(Arc::clone(operations))));
        let install = inference::safety::install(Arc::clone(&self.inference));
        tasks.push(tokio::spawn(within(anybody(), install)));
        let remember = operations_api::protection::remember(Arc::clone(operations));
        tasks.push(tokio::spawn(within(anybody(), remember)));
        if let Some(exporter) = config.traces.clone() {
            tasks.push(tokio::spawn(monitoring::traces::export(Arc::clone(operations), exporter)));
        }
        if !self.is_open {
            tasks.push(tokio::spawn(within(anybody(), first::found(Arc::clone(accounts)))));
            tasks.push(tokio::spawn(Arc::clone(&self.audit).run(Arc::clone(&self.replica))));
            tasks.push(tokio::spawn(within(anybody(), uses::tell(Arc::clone(accounts)))));
        }
        tasks
    }

    /// How people and machines come into a new cluster; waits until there is somebody who may invite.
    #[macros::boxed]
    pub async fn invite(&self) -> Result<Invitation, String> {
        within(anybody(), machines::invite(&self.accounts))
            .await
            .map_err(|status| status.message().to_owned())
    }

    /// Once the ports are closed: what still has to go into the log.
    #[macros::boxed]
    pub async fn close(&self) {
        if tokio::time::timeout(CLOSE_WITHIN, self.audit.flush(&self.replica)).await.is_err() {
            tracing::warn!("whom programs last asked about could not be written down");
        }
        if !matches!(
            tokio::time::timeout(CLOSE_WITHIN, served::flush(&self.inference)).await,
            Ok(Ok(()))
        ) {
            tracing::warn!("the scores served last could not be recorded");
        }
    }
}
