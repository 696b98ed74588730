//! `hearth dev`: a local cluster, each node a child process.

use super::dev_keys::DevKeys;
use crate::PARENT_PIPE;
use crate::exit;
use crate::signals::told_to_stop;
use crate::terminal::output::Failure;
use anyhow::Context as _;
use clap::Args;
use client::login::Login;
use client::{Client, cluster_client};
use config::{Config, Limits, Member, Models, Native, OutboxSettings, Security};
use proto::hearth::StatusRequest;
use serde::Serialize;
use serving::native;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::process::{Child, Command};

pub(crate) const CLUSTER_ID: &str = "dev";
/// Nodes of a local cluster at most.
const NODES_MAX: u16 = 9;
/// Ports between one node and the next.
const PORT_STEP: u16 = 10;
/// How long all nodes together may take to be ready.
/// Several nodes that read a whole district on one machine take minutes.
const READY_WITHIN: Duration = Duration::from_mins(10);
/// How often the processes are looked after.
const SUPERVISE_EVERY: Duration = Duration::from_millis(500);
/// How long a node may take to stop before it is killed.
const STOP_WITHIN: Duration = Duration::from_secs(15);

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct DevArgs {
    /// How many nodes, 1 to 9
    #[arg(long, default_value_t = 3)]
    pub(crate) nodes: u16,
    /// The nodes' data folder; an existing cluster there is restarted
    #[arg(long, default_value = ".data/dev")]
    pub(crate) dir: PathBuf,
    /// Node i has its ports at base + 10 (i - 1): grpc, flight, raft, http
    #[arg(long, default_value_t = 7400)]
    pub(crate) base_port: u16,
    /// Starts a node again when its process dies
    #[arg(long)]
    pub(crate) supervise: bool,
    /// Turns on TLS, authentication and encryption at rest, as in production.
    #[arg(long)]
    pub(crate) secure: bool,
    /// Does not push the models that come with the program
    #[arg(long)]
    pub(crate) bare: bool,
    /// Where notices to people go, such as `http://127.0.0.1:9100/` of deploy/notify/webhook.py
    #[arg(long, requires = "webhook_secret")]
    pub(crate) webhook: Option<String>,
    /// The file with the key that signs notifications
    #[arg(long)]
    pub(crate) webhook_secret: Option<PathBuf>,
    /// Where the links of check-ins lead, such as the first node's HTTP port
    #[arg(long, value_name = "URL")]
    pub(crate) answer_url: Option<String>,
    #[arg(skip)]
    pub(crate) city: Box<config::City>,
}

impl DevArgs {
    /// A cluster with no flag set.
    pub(crate) fn local(nodes: u16, dir: PathBuf, base_port: u16) -> Self {
        Self { nodes, dir, base_port, ..Self::default() }
    }

    fn outbox(&self) -> anyhow::Result<OutboxSettings> {
        let secret_file = self.webhook_secret.as_ref().map(std::path::absolute).transpose()?;
        Ok(OutboxSettings {
            webhook: self.webhook.clone(),
            answer_url: self.answer_url.clone(),
            secret_file,
            ..OutboxSettings::default()
        })
    }
}

/// A local cluster; its processes end when this is dropped.
#[derive(Debug)]
pub(crate) struct DevCluster {
    nodes: Vec<DevNode>,
    login: Login,
    /// By which other commands are signed in, where that is asked for.
    signed_in: Option<PathBuf>,
}

#[derive(Debug)]
struct DevNode {
    config: PathBuf,
    member: Member,
    child: Child,
}

/// The ready line, in the order in which it is documented.
#[derive(Serialize)]
struct ReadyLine<'a> {
    ready: bool,
    leader: u64,
    /// For HEARTH_LOGIN.
    #[serde(skip_serializing_if = "Option::is_none")]
    login: Option<&'a Path>,
    nodes: Vec<ReadyNode<'a>>,
}

#[derive(Serialize)]
struct ReadyNode<'a> {
    id: u64,
    pid: Option<u32>,
    grpc: &'a str,
    flight: &'a str,
    raft: &'a str,
    http: &'a str,
    config: &'a Path,
}

pub(crate) async fn run(args: DevArgs) -> anyhow::Result<i32> {
    let mut cluster = DevCluster::start(&args).await?;
    // Whoever reads the line may stop it at once, and expects the nodes gone when it has ended.
    let told = told_to_stop();
    println!("{}", cluster.ready_line().await?);
    if args.webhook.is_none() {
        eprintln!("hearth: notices to people go nowhere: --webhook and --webhook-secret say where");
    }
    tokio::select! {
        () = told => {}
        failed = cluster.look_after(args.supervise) => failed?,
    }
    cluster.stop().await;
    Ok(exit::DONE)
}

impl DevCluster {
    /// Starts every node and returns when all of them serve and a leader is known.
    pub(crate) async fn start(args: &DevArgs) -> anyhow::Result<Self> {
        if args.nodes == 0 || args.nodes > NODES_MAX {
            return Err(Failure::usage(format!("--nodes takes 1 to {NODES_MAX}")).into());
        }
        std::fs::create_dir_all(&args.dir)
            .with_context(|| format!("{} cannot be made", args.dir.display()))?;
        let dir = args.dir.canonicalize()?;
        let stored = (1..=NODES_MAX).filter(|id| dir.join(format!("node{id}")).is_dir()).count();
        if usize::from(args.nodes) * 2 <= stored {
            let folder = args.dir.display();
            return Err(Failure::usage(format!(
                "{folder} has a cluster of {stored} nodes: start it with --nodes {stored}, or choose another --dir"
            ))
            .into());
        }
        let members = (1..=args.nodes)
            .map(|id| member(args.base_port, id))
            .collect::<anyhow::Result<Vec<_>>>()?;
        for member in &members {
            let addresses = [&member.grpc, &member.flight, &member.raft, &member.http];
            addresses.into_iter().try_for_each(|address| check_free(address))?;
        }
        if let Some(last) =
            last_base_port(&dir).filter(|it| args.nodes > 1 && *it != args.base_port)
        {
            eprintln!(
                "hearth: this folder last ran with --base-port {last}. Nodes find each other only at the ports of their first start: for other ports, use a new --dir"
            );
        }
        let program = std::env::current_exe()?;
        let keys = args.secure.then(|| DevKeys::of(&dir)).transpose()?;
        let login = keys.as_ref().map(|keys| keys.login(members.first())).transpose()?;
        let mut cluster =
            Self { nodes: Vec::new(), login: login.unwrap_or_default(), signed_in: None };
        for member in &members {
            let config = write_config(&dir, member, &members, args, keys.as_ref())?;
            let child = spawn(&program, &config, false)?;
            cluster.nodes.push(DevNode { config, member: member.clone(), child });
        }
        cluster.wait_ready().await?;
        if let Some(keys) = &keys {
            let homes: Vec<&Path> =
                cluster.nodes.iter().filter_map(|node| node.config.parent()).collect();
            cluster.signed_in = Some(keys.sign_in(&homes, &cluster.addresses(), &dir).await?);
        }
        // Without its models a cluster still takes events, raises alerts and answers SQL.
        if !args.bare
            && let Err(error) = crate::models::shipped::push_all(&cluster.client()?).await
        {
            eprintln!("hearth: the shipped models are not served: {error:#}");
        }
        Ok(cluster)
    }

    pub(crate) fn addresses(&self) -> String {
        self.nodes.iter().map(|node| node.member.grpc.clone()).collect::<Vec<_>>().join(",")
    }

    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        Ok(Client::by(&self.login, &self.addresses())?)
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Member> {
        self.nodes.iter().map(|node| &node.member)
    }

    async fn wait_ready(&mut self) -> anyhow::Result<()> {
        let begun = Instant::now();
        for node in &mut self.nodes {
            let client = Client::by(&self.login, &node.member.grpc)?;
            loop {
                if let Some(status) = node.child.try_wait()? {
                    let log = node.config.with_file_name("node.log");
                    let last = std::fs::read_to_string(&log).unwrap_or_default();
                    let last = last.lines().last().unwrap_or("no word of it in its log").to_owned();
                    anyhow::bail!(
                        "node {} ended with {status}: {last} (whole log: {})",
                        node.member.id,
                        log.display()
                    );
                }
                let known = client.call_once(|channel| async move {
                    Ok(cluster_client(channel)
                        .status(StatusRequest {})
                        .await?
                        .into_inner()
                        .leader_id)
                });
                if known.await.is_ok_and(|leader| leader > 0) {
                    break;
                }
                if begun.elapsed() > READY_WITHIN {
                    anyhow::bail!(
                        "node {} was not ready within {} s: see {}",
                        node.member.id,
                        READY_WITHIN.as_secs(),
                        node.config.with_file_name("node.log").display()
                    );
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(())
    }

    /// The one line of JSON that says that all is ready, and where.
    async fn ready_line(&self) -> anyhow::Result<String> {
        let status = self.client()?.status().await?;
        let nodes = self.nodes.iter().map(|node| ReadyNode {
            id: node.member.id,
            pid: node.child.id(),
            grpc: &node.member.grpc,
            flight: &node.member.flight,
            raft: &node.member.raft,
            http: &node.member.http,
            config: &node.config,
        });
        let login = self.signed_in.as_deref();
        let line =
            ReadyLine { ready: true, leader: status.leader_id, login, nodes: nodes.collect() };
        Ok(serde_json::to_string(&line)?)
    }

    /// Says whose process has died, and starts it again if it is to; ends only with an error.
    async fn look_after(&mut self, starts_again: bool) -> anyhow::Result<()> {
        let program = std::env::current_exe()?;
        loop {
            // A process that has been waited for has no id any more.
            for node in self.nodes.iter_mut().filter(|node| node.child.id().is_some()) {
                if let Some(status) = node.child.try_wait()? {
                    let id = node.member.id;
                    if !starts_again {
                        eprintln!(
                            "hearth: node {id} ended with {status} and stays down; --supervise starts it again"
                        );
                        continue;
                    }
                    eprintln!("hearth: node {id} ended with {status}; it is started again");
                    // Damaged data are what the others are for.
                    let rebuilds = status.code() == Some(exit::DAMAGED);
                    node.child = spawn(&program, &node.config, rebuilds)?;
                }
            }
            tokio::time::sleep(SUPERVISE_EVERY).await;
        }
    }

    /// Ends every node by closing its standard input, then by force.
    pub(crate) async fn stop(mut self) {
        for node in &mut self.nodes {
            drop(node.child.stdin.take());
        }
        for node in &mut self.nodes {
            if tokio::time::timeout(STOP_WITHIN, node.child.wait()).await.is_err() {
                let _ = node.child.kill().await;
            }
        }
    }
}

fn member(base_port: u16, id: u16) -> anyhow::Result<Member> {
    let base = PORT_STEP
        .checked_mul(id - 1)
        .and_then(|step| base_port.checked_add(step))
        .filter(|base| *base < u16::MAX - 3);
    let base = base.ok_or_else(|| {
        Failure::usage(format!("--base-port {base_port} leaves no room for node {id}"))
    })?;
    let address = |offset: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, base + offset)).to_string();
    Ok(Member {
        id: u64::from(id),
        grpc: address(0),
        flight: address(1),
        raft: address(2),
        http: address(3),
    })
}

fn last_base_port(dir: &Path) -> Option<u16> {
    let text = std::fs::read_to_string(dir.join("node1/node.toml")).ok()?;
    let config: Config = toml::from_str(&text).ok()?;
    Some(config.cluster.members.first()?.grpc.parse::<SocketAddr>().ok()?.port())
}

pub(crate) fn check_free(address: &str) -> anyhow::Result<()> {
    if let Err(error) = TcpListener::bind(address) {
        let said = format!(
            "{address} cannot be listened on ({error}): stop what runs there or choose another --base-port"
        );
        return Err(Failure::refused(said).into());
    }
    Ok(())
}

fn write_config(
    dir: &Path,
    member: &Member,
    members: &[Member],
    args: &DevArgs,
    keys: Option<&DevKeys>,
) -> anyhow::Result<PathBuf> {
    let home = dir.join(format!("node{}", member.id));
    std::fs::create_dir_all(&home)?;
    if members.len() == 1 {
        config::data_dir::allow_founding(&home)?;
    }
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let config = Config {
        native: Native { onnxruntime: Some(native::onnxruntime(None)), ..Native::default() },
        limits: Limits {
            warehouse_mib: 512,
            // The nodes share the machine. A thread too many waits actively for the others' work.
            warehouse_threads: processors.div_ceil(members.len().max(1)),
            ..Limits::default()
        },
        security: keys.map_or_else(Security::default, DevKeys::security),
        // Nobody has a name here, so nobody can be asked for a second one.
        models: Models { four_eyes: false, ..Models::default() },
        outbox: args.outbox()?,
        city: (*args.city).clone(),
        ..Config::founding(member, members, CLUSTER_ID, home.clone())?
    };
    let file = home.join("node.toml");
    let header = "# `hearth dev` rewrites this file at every start. To keep changes, use `hearth serve --config`.";
    std::fs::write(&file, format!("{header}\n{}", toml::to_string(&config)?))?;
    Ok(file)
}

fn spawn(program: &Path, config: &Path, rebuilds: bool) -> anyhow::Result<Child> {
    let log = File::options().create(true).append(true).open(config.with_file_name("node.log"))?;
    Command::new(program)
        .args(["serve", "--config"])
        .arg(config)
        .args(rebuilds.then_some("--rebuild"))
        .env(PARENT_PIPE, "1")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(log)
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("{} cannot be started", program.display()))
}
