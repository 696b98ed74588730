//! The composition root: builds the parts of one node, runs them, and takes them down in reverse.

use crate::joined;
use crate::startup::{Parts, follow_data_keys};
use crate::{known_peers, newcomer, rebuild};
use cli::exit;
use config::Config;
use config::data_dir::JOINING;
use parking_lot::Mutex;
use replica::lake::Lake;
use replica::{Fatal, Replica};
use server::Doors;
use serving::Serving;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::SetOnce;
use tokio::task::JoinHandle;

#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Replica(#[from] replica::Error),
    #[error(transparent)]
    Doors(#[from] server::Error),
    /// The disk is empty, and the cluster knows this node.
    #[error("{0}")]
    Lost(String),
    #[error("{0}")]
    Start(String),
}

impl NodeError {
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::Replica(error) => exit_code_of(error),
            Self::Doors(server::Error::Listen { .. }) => exit::UNAVAILABLE,
            Self::Lost(_) => exit::DAMAGED,
            Self::Doors(server::Error::Start(_)) | Self::Start(_) => exit::REFUSED,
        }
    }
}

/// One running node.
#[derive(Debug)]
pub struct Node {
    config: Config,
    pub(crate) replica: Arc<Replica>,
    pub(crate) doors: Arc<Doors>,
    /// Why the process has to end: found out after the start.
    given_up: SetOnce<NodeError>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
}

impl Node {
    /// Everything but the ports, which [`server::server::start`] opens.
    pub async fn start(config: Config) -> Result<Arc<Self>, NodeError> {
        let dir = config.node.dir.clone();
        std::fs::create_dir_all(&dir)
            .map_err(|error| NodeError::Start(format!("{}: {error}", dir.display())))?;
        let Parts {
            provider,
            channels,
            bucket,
            destination,
            city_store,
            server_config,
            hold,
            keys,
            settings,
        } = Parts::open(&config).map_err(NodeError::Start)?;
        close(&dir);
        let way = settings.way.clone();
        let replica = start_replica(settings).await?;
        let entering = newcomer::enter(&config, &way, replica.raft(), destination.clone());
        let newcomer = match Box::pin(entering).await {
            Ok(newcomer) => newcomer,
            Err(error) => {
                replica.give_up().await;
                return Err(error);
            }
        };
        let replica = Arc::new(replica);
        record_running_work(&dir);
        let serving =
            Serving::open(Arc::clone(&replica) as _, serving::Settings::from_config(&config));
        let serving = Arc::new(serving.map_err(NodeError::Start)?);
        let mut tasks = replica.work();
        tasks.extend(serving.work());
        tasks.push(tokio::spawn(follow_data_keys(config.clone(), Arc::clone(&replica))));
        tasks.push(tokio::spawn(known_peers::follow(Arc::clone(&replica))));
        let bucket = bucket.map(|bucket| Arc::new(bucket) as Arc<dyn warehouse::Bucket>);
        tasks.extend(destination.map(|to| {
            let schedule = config.backup.clone();
            tokio::spawn(backups::run(Arc::clone(&replica), schedule, to, bucket.clone()))
        }));
        if let Some(store) = city_store {
            let started = Box::pin(city::start(&replica, &config.city, store)).await;
            tasks.extend(started.map_err(|error| NodeError::Start(format!("[city]: {error}")))?);
        }
        let lake = Lake::new(Arc::clone(&replica), config.lake.clone(), bucket);
        tasks.push(tokio::spawn(Arc::clone(&lake).run()));
        let ports = keys.of_ports(&config.node.cluster_id, replica.id());
        let ports = ports.map_err(|error| NodeError::Start(error.to_string()))?;
        let parts = (&replica, serving, lake);
        let (doors, behind_them) =
            Doors::open(parts, server_config, (channels, hold), provider, ports);
        tasks.extend(behind_them);
        let node = Arc::new(Self {
            config,
            replica,
            doors,
            given_up: SetOnce::new(),
            tasks: Mutex::default(),
        });
        let joins = node.config.node.dir.join(JOINING).exists();
        if joins || node.replica.id() != node.config.node.id {
            tasks.push(tokio::spawn(rebuild::take_place(Arc::clone(&node.replica))));
        }
        tasks.extend(joins.then(|| tokio::spawn(joined::settle_in(Arc::clone(&node.replica)))));
        tasks.extend(newcomer.map(|newcomer| tokio::spawn(newcomer.settle(Arc::clone(&node)))));
        node.tasks.lock().extend(tasks);
        tokio::spawn(step_aside(Arc::clone(&node)));
        Ok(node)
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The process has to end with this error.
    pub(crate) fn give_up(&self, error: NodeError) {
        drop(self.given_up.set(error));
    }

    pub(crate) async fn given_up(&self) -> &NodeError {
        self.given_up.wait().await
    }

    pub(crate) async fn out_of_service(&self) {
        self.replica.quarantine().settled().await;
    }

    /// Answers nobody from now on; hands the leadership on and leaves the voting to the others.
    async fn quarantine(&self, why: &str) {
        let quarantine = self.replica.quarantine();
        quarantine.begin(why);
        tracing::error!(
            why,
            "this node is out of service; rebuild it from its peers: hearth serve --config FILE --rebuild"
        );
        self.stop_tasks();
        self.replica.leave().await;
        self.replica.stop().await;
        quarantine.settle();
    }

    fn stop_tasks(&self) {
        for task in self.tasks.lock().drain(..) {
            task.abort();
        }
    }

    /// Stops everything. What the recorder has not written is in the log.
    pub async fn close(self: Arc<Self>) {
        self.doors.close().await;
        self.stop_tasks();
        self.replica.stop().await;
        let warehouse = Arc::clone(self.replica.warehouse());
        drop(tokio::task::spawn_blocking(move || warehouse.close()).await);
    }
}

async fn start_replica(settings: replica::Settings) -> Result<Replica, replica::Error> {
    #[cfg(test)]
    let settings = replica::Settings { open_warehouse: warehouse::Warehouse::open, ..settings };
    Replica::start(settings, end).await
}

/// What a node keeps is for the service's user alone.
fn close(dir: &Path) {
    match encryption::close_to_others(dir) {
        Ok(closed) if closed.changed > 0 => {
            tracing::info!(
                files = closed.changed,
                "others on this machine can no longer read the data folder"
            );
        }
        Ok(_) => {}
        Err(error) => tracing::warn!(%error, "others on this machine may read the data folder"),
    }
    tracing::info!(dir = %dir.display(), "the disk below the data folder is {}", encryption::disk_encryption(dir));
}

/// Takes the node out of service once the log says that its state has diverged.
async fn step_aside(node: Arc<Node>) {
    if let Some(why) = node.replica.diverged().await {
        node.quarantine(&why).await;
    }
}

/// Ends the process where a replica cannot go on.
fn end(why: Fatal) -> ! {
    crate::exit(match why {
        Fatal::Log => exit::DAMAGED,
        Fatal::Warehouse => exit::CORE_DIED,
    })
}

fn exit_code_of(error: &replica::Error) -> i32 {
    match error {
        replica::Error::Raft(raft::Error::Damaged { .. })
        | replica::Error::Quarantined(_)
        | replica::Error::Warehouse(
            warehouse::Error::Damaged { .. } | warehouse::Error::Newer { .. },
        ) => exit::DAMAGED,
        replica::Error::Raft(_) | replica::Error::Warehouse(_) => exit::UNAVAILABLE,
        replica::Error::Start(_) => exit::REFUSED,
    }
}

/// It comes before the models, which ask what the last process died in.
fn record_running_work(dir: &Path) {
    if let Err(error) = metrics::in_flight::open(dir) {
        tracing::warn!(%error, "running statements and models cannot be recorded");
    }
}
