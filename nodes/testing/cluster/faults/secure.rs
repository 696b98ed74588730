//! Sets a cluster up as the manual does: `hearth new`, `hearth join` and `hearth login`.

use crate::cluster::PATIENCE;
use crate::process::Process;
use client::Client;
use client::login::{Kept, Login};
use config::Config;
use launcher::Running;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

fn config_of(home: &Path) -> Config {
    Config::read(&home.join("node.toml")).unwrap()
}

fn run(node: &Process, words: &[&str]) -> Running {
    let port = config_of(&node.home).listen.grpc.port().to_string();
    let mut command = Command::new(launcher::program());
    command.args(words).args(["127.0.0.1", "--port", &port, "--dir"]).arg(node.data());
    Running::spawn(&mut command, &node.home.join("node.log"))
}

async fn until(node: &Process, mut holds: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !holds().await {
        assert!(begun.elapsed() < PATIENCE, "node {}: {}", node.id, node.last_words(5));
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Leaves the nodes stopped and returns the owner's sign-in. Each keeps the configuration that the
/// command wrote, but for the suite's `[raft]` and `[limits]`, and has its keys off its disk.
pub(crate) async fn set_up(nodes: &[Process]) -> Login {
    let first = &nodes[0];
    let mut running = vec![run(first, &["new"])];
    let password = first.data().join(config::data_dir::FIRST_PASSWORD);
    until(first, async || first.log().contains("the cockpit  ") && password.exists()).await;
    let log = first.log();
    let lines: Vec<_> =
        log.split_whitespace().filter(|word| word.starts_with("hearth1.")).collect();
    let file = first.home.join("login.toml");
    let own = first.home.join("password");
    std::fs::write(&own, "seven grey herons stand still").unwrap();
    let sign_in = ["login", lines[0], "--name", config::data_dir::OWNER];
    let change = ["account", "password"];
    for (words, password) in [(&sign_in[..], &password), (&change[..], &own), (&sign_in[..], &own)]
    {
        let mut command = Command::new(launcher::program());
        command.args(words).arg("--password-file").arg(password).env("HEARTH_LOGIN", &file);
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    let login = Kept::read(&file).unwrap().unwrap().login().unwrap();
    for node in &nodes[1..] {
        running.push(run(node, &["join", lines[1]]));
        until(node, async || node.log().contains("this machine is node")).await;
    }
    let client = Client::by(&login, &config_of(&first.home).listen.grpc.to_string()).unwrap();
    until(first, async || {
        let members = client.members().await.unwrap();
        members.iter().all(|member| member.role != "learner")
            && nodes.iter().all(|node| !node.data().join("joining").exists())
    })
    .await;
    drop(running);
    for node in nodes {
        let Config { raft, limits, .. } = config_of(&node.home);
        let config = Config { limits, raft, ..config_of(&node.data()) };
        std::fs::write(node.home.join("node.toml"), toml::to_string(&config).unwrap()).unwrap();
    }
    login
}
