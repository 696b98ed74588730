//! `hearth config check`: finds mistakes in a node's configuration before it is restarted.

use crate::CheckStart;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::Failure;
use clap::Subcommand;
use config::{Config, Listen};
use rustix::fs::{Access, access};
use std::net::{SocketAddr, UdpSocket};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Lists the mistakes in a node's configuration and the files that it names, and exits with 2 if there is one.
    /// It changes nothing, and the node may be running. Run it as the node's user.
    Check {
        /// The node's configuration file
        #[arg(long)]
        config: PathBuf,
    },
}

pub(crate) fn run(command: ConfigCommand, check_start: CheckStart) -> anyhow::Result<()> {
    let ConfigCommand::Check { config: file } = command;
    let config = Config::read_unchecked(&file)?;
    let mut problems = config.problems();
    problems.extend(addresses(&config.listen));
    problems.extend(files(&config));
    for problem in check_start(&config) {
        if !problems.contains(&problem) {
            problems.push(problem);
        }
    }
    for problem in &problems {
        println!("{}", on_a_line(problem));
    }
    for warning in warnings(&config) {
        println!("warning: {}", on_a_line(&warning));
    }
    let file = file.display();
    match problems.len() {
        0 => println!("{file}: no mistake found"),
        1 => return Err(Failure::usage(format!("{file} has 1 mistake")).into()),
        many => return Err(Failure::usage(format!("{file} has {many} mistakes")).into()),
    }
    Ok(())
}

/// What a node accepts, but is seldom meant.
fn warnings(config: &Config) -> Vec<String> {
    let Config { node, security, .. } = config;
    let mut found = Vec::new();
    for (key, dir) in folders(config) {
        if dir.is_relative() {
            found.push(format!("{key} is relative, so it depends on where the node is started"));
        }
        if !dir.exists() {
            found.push(format!("{key} = {} does not exist, and starts empty", dir.display()));
        }
    }
    if let Some(own) = config.cluster.members.iter().find(|member| member.id == node.id) {
        let called = [&own.grpc, &own.flight, &own.raft, &own.http];
        for ((name, address), called) in ports(&config.listen).into_iter().zip(called) {
            if !called.ends_with(&format!(":{}", address.port())) {
                found.push(format!("listen.{name} = {address}, but cluster.members has {called}"));
            }
        }
    }
    if security.tls == tls::Mode::Off && (security.sign_in || security.site.is_some()) {
        found.push("security.tls is off: passwords travel in plain text, and nodes with TLS refuse this one".to_owned());
    }
    let runtime = config.native.onnxruntime.as_deref().map(serving::native::configured_library);
    if let Some(file) = runtime.filter(|file| file.is_absolute() && !file.exists()) {
        found.push(format!("native.onnxruntime = {} does not exist", file.display()));
    }
    if let Some(keys) = security.cluster_file(&node.dir)
        && keys.metadata().is_ok_and(|facts| facts.permissions().mode() & 0o007 != 0)
    {
        found.push(format!("everybody on this machine may read {}: chmod 0400", keys.display()));
    }
    found
}

fn ports(listen: &Listen) -> [(&'static str, SocketAddr); 4] {
    let Listen { grpc, flight, raft, http } = *listen;
    [("grpc", grpc), ("flight", flight), ("raft", raft), ("http", http)]
}

/// The folders that the node writes, each with its key.
fn folders(config: &Config) -> impl Iterator<Item = (&'static str, &PathBuf)> {
    let all = [
        ("node.dir", Some(&config.node.dir)),
        ("lake.dir", config.lake.dir.as_ref()),
        ("backup.dir", config.backup.dir.as_ref()),
    ];
    all.into_iter().filter_map(|(key, dir)| Some((key, dir?)))
}

/// The ports themselves are not tried: the running node has them.
fn addresses(listen: &Listen) -> Vec<String> {
    let all = ports(listen);
    let mut problems = Vec::new();
    for (at, (name, address)) in all.iter().enumerate() {
        let clash = all[..at].iter().find(|(_, other)| {
            let is_any = other.ip().is_unspecified() || address.ip().is_unspecified();
            other.port() == address.port() && (is_any || other.ip() == address.ip())
        });
        if let Some((other, _)) = clash.filter(|_| address.port() != 0) {
            problems.push(format!("listen.{name} = {address} is the port of listen.{other}"));
        }
        if let Err(error) = UdpSocket::bind((address.ip(), 0)) {
            problems.push(format!("listen.{name} = {address} is not of this machine: {error}"));
        }
    }
    problems
}

/// Folders that the node writes, and secrets that it reads only when it connects.
fn files(config: &Config) -> Vec<String> {
    let Config { mqtt, sources, .. } = config;
    let unwritable = folders(config).filter_map(|(key, dir)| {
        writable(dir).err().map(|why| format!("{key} cannot be written: {why}"))
    });
    let secrets = (mqtt.iter().filter_map(|it| it.credentials.as_ref()))
        .chain(sources.database.iter().map(|it| &it.credentials))
        .chain(sources.kafka.iter().filter_map(|it| it.credentials.as_ref()));
    let unreadable = secrets.filter_map(|file| {
        std::fs::read(file).err().map(|error| format!("credentials {}: {error}", file.display()))
    });
    unwritable.chain(unreadable).collect()
}

/// Whether this user can write in a folder, or make it.
pub(super) fn writable(dir: &Path) -> Result<(), String> {
    let existing = dir.ancestors().find(|it| it.exists()).unwrap_or(Path::new("."));
    if !existing.is_dir() {
        return Err(format!("{} is not a folder", existing.display()));
    }
    access(existing, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK)
        .map_err(|error| format!("{}: {error}", existing.display()))
}
