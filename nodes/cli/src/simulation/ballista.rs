//! A Ballista scheduler and its executors on loopback, as child processes.

use crate::operations::dev::check_free;
use anyhow::Context as _;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::process::{Child, Command};

const SCHEDULER: &str = "ballista-scheduler";
const EXECUTOR: &str = "ballista-executor";
const EXECUTORS: u16 = 2;
const EXECUTOR_PORTS: u16 = 3;
/// How many consecutive ports it listens on.
pub(super) const PORTS: u16 = 1 + EXECUTORS * EXECUTOR_PORTS;
const HOST: &str = "127.0.0.1";
/// An executor logs this when the scheduler knows it.
const REGISTERED: &str = "registration succeed";
const READY_WITHIN: Duration = Duration::from_mins(1);
const POLL: Duration = Duration::from_millis(50);

/// Its processes end when this is dropped.
#[derive(Debug, Default)]
pub(super) struct Ballista {
    /// The scheduler comes first.
    processes: Vec<Child>,
    /// A shell that ends them if this program is killed, which closes the shell's standard input.
    guard: Option<Child>,
}

pub(super) fn is_installed(programs: &Path) -> bool {
    [SCHEDULER, EXECUTOR].iter().all(|name| programs.join(name).is_file())
}

impl Ballista {
    /// Returns the scheduler's address when every executor has registered. Logs and work files go to `dir`.
    pub(super) async fn start(
        &mut self,
        programs: &Path,
        dir: &Path,
        port: u16,
    ) -> anyhow::Result<String> {
        (port..port + PORTS).try_for_each(|port| check_free(&format!("{HOST}:{port}")))?;
        std::fs::create_dir_all(dir)?;
        let command = |name: &str, port: u16| {
            let mut command = Command::new(programs.join(name));
            command.args(["--bind-host", HOST, "--external-host", HOST]);
            command.arg(format!("--bind-port={port}"));
            command
        };
        let mut scheduler = command(SCHEDULER, port);
        scheduler.args(["--flight-sql", "--task-distribution", "round-robin"]);
        let (address, log) = (format!("{HOST}:{port}"), dir.join("scheduler.log"));
        self.spawn(scheduler, log, |_| std::net::TcpStream::connect(&address).is_ok()).await?;
        for at in 0..EXECUTORS {
            let (own, name) = (port + 1 + at * EXECUTOR_PORTS, format!("executor{}", at + 1));
            let mut executor = command(EXECUTOR, own);
            executor.args(["--scheduler-host", HOST, "--vcores", "2"]);
            executor.arg(format!("--scheduler-port={port}"));
            executor.arg(format!("--bind-grpc-port={}", own + 1));
            executor.arg(format!("--bind-health-port={}", own + 2));
            executor.arg("--work-dir").arg(dir.join(&name));
            let log = dir.join(format!("{name}.log"));
            self.spawn(executor, log, |text| text.contains(REGISTERED)).await?;
        }
        let mut guard = Command::new("sh");
        guard.args(["-c", r#"read -r line; kill -9 "$@""#, "sh"]).args(self.process_ids());
        guard.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        self.guard = Some(guard.kill_on_drop(true).spawn()?);
        Ok(address)
    }

    /// The scheduler's, then the executors'.
    pub(super) fn process_ids(&self) -> Vec<String> {
        self.processes.iter().filter_map(Child::id).map(|id| id.to_string()).collect()
    }

    /// Starts one program and waits until `is_ready` accepts its log.
    async fn spawn(
        &mut self,
        mut command: Command,
        log: PathBuf,
        is_ready: impl Fn(&str) -> bool,
    ) -> anyhow::Result<()> {
        let file = File::create(&log)?;
        // It reads a folder, so it gets none of the user's cloud settings.
        command.env_clear().stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        let mut child = command.kill_on_drop(true).spawn().context("Ballista cannot be started")?;
        let begun = Instant::now();
        while !is_ready(&std::fs::read_to_string(&log)?) {
            let is_starting = child.try_wait()?.is_none() && begun.elapsed() < READY_WITHIN;
            anyhow::ensure!(is_starting, "Ballista did not start: see {}", log.display());
            tokio::time::sleep(POLL).await;
        }
        self.processes.push(child);
        Ok(())
    }

    /// They keep nothing that a kill could damage.
    pub(super) async fn stop(self) {
        for mut child in self.guard.into_iter().chain(self.processes) {
            // It fails only if the process has ended.
            drop(child.kill().await);
        }
    }
}
