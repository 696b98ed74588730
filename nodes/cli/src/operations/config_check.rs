//! `hearth config check`: finds mistakes in a node's configuration before it is restarted.

use crate::CheckStart;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::Failure;
use clap::Subcommand;
use config::{Config, Listen};
use rustix::fs::{Access, access};
use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Lists every mistake in a node's configuration and the files that it names, and exits with 2 if there is one.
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
    if let Some(keys) = config.security.cluster_file(&config.node.dir)
        && keys.metadata().is_ok_and(|facts| facts.permissions().mode() & 0o007 != 0)
    {
        println!("warning: everybody on this machine may read {}: chmod 0400", keys.display());
    }
    let file = file.display();
    match problems.len() {
        0 => println!("{file}: no mistake found"),
        1 => return Err(Failure::usage(format!("{file} has 1 mistake")).into()),
        many => return Err(Failure::usage(format!("{file} has {many} mistakes")).into()),
    }
    Ok(())
}

/// The ports themselves are not tried: the running node has them.
fn addresses(listen: &Listen) -> Vec<String> {
    let Listen { grpc, flight, raft, http } = *listen;
    let all = [("grpc", grpc), ("flight", flight), ("raft", raft), ("http", http)];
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
    let Config { node, lake, backup, mqtt, sources, .. } = config;
    let folders = [
        ("node.dir", Some(&node.dir)),
        ("lake.dir", lake.dir.as_ref()),
        ("backup.dir", backup.dir.as_ref()),
    ];
    let unwritable = folders.into_iter().filter_map(|(key, dir)| {
        writable(dir?).err().map(|why| format!("{key} cannot be written: {why}"))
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
