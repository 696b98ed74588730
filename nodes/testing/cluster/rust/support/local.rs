//! A cluster of real processes on free ports, each with its own configuration file and folder.

use crate::support::turn::Turn;
use client::{Client, cluster_client};
use config::{Config, Limits, Member, Models, Mqtt, OutboxSettings, Raft, Watch};
use launcher::Running;
use proto::hearth::{StatusRequest, StatusResponse};
use rules::Rules;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tonic::transport::{Channel, Endpoint};

/// What every start and catching-up may take on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(40);
const PAUSE: Duration = Duration::from_millis(25);

/// A promised reaction time. Only `make time-limits` enforces it, because other tests share the processors.
#[expect(clippy::disallowed_methods, reason = "the edge of a test")]
pub(crate) fn time_limit(promised: Duration) -> Duration {
    if std::env::var("HEARTH_TIME_LIMITS").is_ok() { promised } else { PATIENCE }
}

/// Asks again until there is an answer; fails with what was waited for.
pub(crate) async fn eventually<T>(what: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    within(PATIENCE, what, &mut ask).await
}

pub(crate) async fn within<T>(
    patience: Duration,
    what: &str,
    mut ask: impl AsyncFnMut() -> Option<T>,
) -> T {
    let begun = Instant::now();
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(begun.elapsed() < patience, "{what}: not within {patience:?}");
        tokio::time::sleep(PAUSE).await;
    }
}

/// One node and the process that runs it, if one does.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) id: u64,
    pub(crate) member: Member,
    pub(crate) config: PathBuf,
    pub(crate) home: PathBuf,
    library: Option<PathBuf>,
    child: Option<Running>,
}

impl Process {
    pub(crate) fn channel(&self) -> Channel {
        Endpoint::from_shared(format!("http://{}", self.member.grpc))
            .unwrap()
            .connect_timeout(Duration::from_secs(2))
            .timeout(Duration::from_secs(20))
            .connect_lazy()
    }

    pub(crate) fn process_id(&self) -> u32 {
        self.child.as_ref().unwrap().0.id()
    }

    /// Memory that the process holds, in KiB.
    pub(crate) fn resident_kib(&self) -> u64 {
        let status = format!("/proc/{}/status", self.process_id());
        let status = std::fs::read_to_string(status).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    pub(crate) fn runs(&self) -> bool {
        self.child.is_some()
    }

    /// Ends the process at once, as a power cut would.
    pub(crate) fn kill(&mut self) {
        self.child = None;
    }

    /// Starts the process; its words go to `node.log`, behind what stands there.
    pub(crate) fn start(&mut self) {
        self.start_with(&[]);
    }

    pub(crate) fn start_with(&mut self, more: &[&str]) {
        assert!(self.child.is_none(), "node {} runs already", self.id);
        let mut command = launcher::serve(&self.config);
        command.env("HEARTH_KEEP_PRIORITY", "true").args(more);
        if let Some(library) = &self.library {
            command.env("ORT_DYLIB_PATH", library);
        }
        self.child = Some(Running::spawn(&mut command, &self.log_file()));
    }

    /// The exit status, where the process has ended by itself.
    pub(crate) fn ended(&mut self) -> Option<i32> {
        let code = self.child.as_mut()?.exit_code()?;
        self.child = None;
        Some(code)
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.home.join("node.log")
    }

    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(self.log_file()).unwrap_or_default()
    }

    pub(crate) async fn status(&self) -> Option<StatusResponse> {
        let mut client = cluster_client(self.channel());
        let asked = tokio::time::timeout(Duration::from_secs(2), client.status(StatusRequest {}));
        Some(asked.await.ok()?.ok()?.into_inner())
    }

    /// Waits until the node answers and knows a leader. A port that somebody else took while the
    /// node was down is waited for.
    pub(crate) async fn wait_up(&mut self) -> StatusResponse {
        let begun = Instant::now();
        loop {
            if let Some(code) = self.ended() {
                assert!(code == 4 && begun.elapsed() < PATIENCE, "{code}: {}", self.log());
                self.start();
            }
            match self.status().await {
                Some(status) if status.leader_id > 0 => return status,
                _ => assert!(begun.elapsed() < PATIENCE, "node {}: {}", self.id, self.log()),
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Waits until the node has applied and recorded everything up to an index.
    pub(crate) async fn wait_recorded(&self, index: u64) -> StatusResponse {
        eventually(&format!("node {} records index {index}", self.id), async || {
            self.status().await.filter(|status| status.recorded_index >= index)
        })
        .await
    }

    /// Status line number and body of a page of the HTTP port.
    pub(crate) async fn get(&self, path: &str) -> (u16, String) {
        let mut stream = tokio::net::TcpStream::connect(&self.member.http).await.unwrap();
        let request =
            format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
    }

    pub(crate) async fn metric(&self, name: &str) -> u64 {
        let (_, text) = self.get("/metrics").await;
        let line = text
            .lines()
            .find(|line| line.strip_prefix(name).is_some_and(|rest| rest.starts_with(['{', ' '])));
        let value = line.and_then(|line| line.rsplit(' ').next());
        // A counter with labels has no sample before its first count.
        let value = value.or(text.contains(&format!("# TYPE {name} counter")).then_some("0"));
        value.unwrap_or_else(|| panic!("no metric {name} in\n{text}")).parse().unwrap()
    }
}

/// How a cluster differs from the usual one.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    pub(crate) nodes: u64,
    pub(crate) raft: Raft,
    pub(crate) limits: Limits,
    pub(crate) watch: Watch,
    pub(crate) models: Models,
    pub(crate) outbox: OutboxSettings,
    pub(crate) mqtt: Vec<Mqtt>,
    pub(crate) rules: Option<Rules>,
    /// ONNX Runtime's file of the node with this id.
    pub(crate) library: Option<(u64, PathBuf)>,
}

impl Default for Shape {
    fn default() -> Self {
        Self {
            nodes: 3,
            raft: Raft::default(),
            limits: Limits { warehouse_mib: 256, ..Limits::default() },
            watch: Watch::default(),
            models: Models::default(),
            outbox: OutboxSettings::default(),
            mqtt: Vec::new(),
            rules: None,
            library: None,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Process>,
    _dir: TempDir,
    _turn: Turn,
}

impl Cluster {
    pub(crate) async fn start() -> Self {
        Self::shaped(Shape::default()).await
    }

    pub(crate) async fn shaped(shape: Shape) -> Self {
        let turn = tokio::task::spawn_blocking(Turn::take).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let mut nodes = lay_out(dir.path(), &shape);
        for node in &mut nodes {
            node.start();
        }
        all_up(&mut nodes).await;
        // For its first half second a new cluster stores and decides as the first release did.
        let has_agreed = |node: &Process| node.log().contains("all nodes agree on what is written");
        eventually("the newest level", async || nodes.iter().any(has_agreed).then_some(())).await;
        Self { nodes, _dir: dir, _turn: turn }
    }

    pub(crate) fn addresses(&self) -> String {
        self.nodes.iter().map(|node| node.member.grpc.clone()).collect::<Vec<_>>().join(",")
    }

    /// A client that goes to any node.
    pub(crate) fn client(&self) -> Client {
        Client::new(&self.addresses()).unwrap()
    }

    /// The position of the node that the others, and itself, call their leader.
    pub(crate) async fn leader(&self) -> usize {
        eventually("a leader", async || {
            for (at, node) in self.nodes.iter().enumerate().filter(|(_, node)| node.runs()) {
                if node.status().await.is_some_and(|status| status.leader_id == node.id) {
                    return Some(at);
                }
            }
            None
        })
        .await
    }

    pub(crate) async fn follower(&self) -> usize {
        let leader = self.leader().await;
        (0..self.nodes.len()).rev().find(|at| *at != leader).unwrap()
    }

    /// The state's hash at one index that all nodes passed at the same moment.
    pub(crate) async fn same_state(&self) -> u64 {
        eventually("one index with one hash on every node", async || {
            let mut seen = Vec::new();
            for node in &self.nodes {
                let status = node.status().await?;
                seen.push((status.state_hash_index, status.state_hash));
            }
            let first = seen.first()?;
            if seen.iter().any(|(index, _)| *index != first.0) {
                return None;
            }
            assert!(first.1.iter().any(|byte| *byte != 0), "a hash of nothing");
            assert!(seen.iter().all(|each| each == first), "the states differ: {seen:?}");
            Some(first.0)
        })
        .await
    }

    /// Runs the command line against the cluster.
    pub(crate) async fn run(&self, arguments: &[&str]) -> Output {
        hearth(arguments, &self.addresses()).await
    }

    /// The standard output of a command that has to succeed.
    pub(crate) async fn stdout(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments).await;
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{arguments:?}: {errors}");
        String::from_utf8(output.stdout).unwrap()
    }
}

/// Runs the command line; it gets a minute.
pub(crate) async fn hearth(arguments: &[&str], addresses: &str) -> Output {
    let mut command = tokio::process::Command::new(launcher::program());
    command.args(arguments).env("HEARTH_ADDR", addresses).env("USER", "tester");
    command.stdin(Stdio::null()).kill_on_drop(true);
    let output = tokio::time::timeout(Duration::from_mins(1), command.output());
    output.await.unwrap_or_else(|_| panic!("{arguments:?} did not end")).unwrap()
}

/// Status and the one line with which `hearth serve` ended.
pub(crate) async fn refused_start(config: &Path) -> (Option<i32>, String) {
    let output = hearth(&["serve", "--config", config.to_str().unwrap()], "").await;
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    let last: Vec<&str> = said.lines().filter(|line| line.starts_with("hearth: ")).collect();
    assert_eq!(last.len(), 1, "{said}");
    (output.status.code(), last[0].to_owned())
}

async fn all_up(nodes: &mut [Process]) {
    let begun = Instant::now();
    for at in 0..nodes.len() {
        while nodes[at].status().await.is_none_or(|status| status.leader_id == 0) {
            for node in &mut *nodes {
                assert_eq!(node.ended(), None, "node {}: {}", node.id, node.log());
            }
            assert!(begun.elapsed() < PATIENCE, "node {} is not up: {}", at + 1, nodes[at].log());
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Ports, folders and configuration files.
pub(crate) fn lay_out(dir: &Path, shape: &Shape) -> Vec<Process> {
    let members = launcher::members(shape.nodes);
    members.iter().map(|member| node(dir, member, &members, shape)).collect()
}

fn node(dir: &Path, member: &Member, members: &[Member], shape: &Shape) -> Process {
    let home = dir.join(format!("node{}", member.id));
    let config = Config {
        limits: shape.limits.clone(),
        raft: shape.raft.clone(),
        watch: shape.watch.clone(),
        models: shape.models.clone(),
        outbox: shape.outbox.clone(),
        mqtt: shape.mqtt.clone(),
        rules: shape.rules.clone(),
        // The ports may be those of a cluster that has gone.
        ..Config::founding(
            member,
            members,
            &format!("test-{}-{}", members[0].raft, std::process::id()),
            home.join("data"),
        )
        .unwrap()
    };
    let file = launcher::write_config(&home, &config);
    File::create(home.join("node.log")).unwrap();
    let library = shape.library.clone().filter(|(id, _)| *id == member.id).map(|(_, path)| path);
    Process { id: member.id, member: member.clone(), config: file, home, library, child: None }
}
