//! `hearth new` and `hearth join`: a cluster of several machines, a command each.

use super::config_check::writable;
use super::keys::refuse_existing;
use crate::Serve;
use crate::terminal::output::Failure;
use clap::Args;
use client::Client;
use client::login::Login;
use client::rpc;
use config::data_dir::{CLUSTER_FILE, FIRST_PASSWORD, JOINING, OWNER};
use config::{
    Cluster, Config, Limits, Listen, Member, Models, Native, Node, OutboxSettings, Raft, Security,
    Watch,
};
use proto::hearth::JoinRequest;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, chown};
use std::path::{Path, PathBuf};
use tls::{Authority, Fingerprint, Mode, Trust, Way};

const CONFIG_FILE: &str = "node.toml";
/// Ports of a node: gRPC, Flight, between nodes, HTTP.
const PORTS: u16 = 4;

#[derive(Debug, Args)]
pub(crate) struct NewArgs {
    #[command(flatten)]
    place: Place,
    /// What the cluster is called
    #[arg(long, default_value = "hearth")]
    cluster_id: String,
    /// The district, which labels every metric
    #[arg(long, default_value = "main", value_parser = group)]
    group: String,
}

fn group(text: &str) -> Result<String, &'static str> {
    let fits = (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
    fits.then(|| text.to_owned()).ok_or("write 1 to 64 ASCII characters without spaces")
}

#[derive(Debug, Args)]
pub(crate) struct JoinArgs {
    /// What `hearth new` has printed, or `hearth account invite`: hearth1.<hash>.<secret>@<address>
    line: String,
    #[command(flatten)]
    place: Place,
}

#[derive(Debug, Args)]
struct Place {
    /// An address or name by which the other machines and clients reach this one
    address: String,
    /// Where this node keeps its data, and without --config its configuration too
    #[arg(long, default_value = ".data/node")]
    dir: PathBuf,
    /// The first of four ports: gRPC, Flight SQL, between nodes, HTTP
    #[arg(long, default_value_t = 7400)]
    port: u16,
    /// The configuration file to write. The keys, cluster.pem, go beside it, or to DIR.keys if that would be among the data.
    #[arg(long)]
    config: Option<PathBuf>,
    /// Only writes the files and prints the next steps, so that a service manager starts the node
    #[arg(long)]
    no_start: bool,
}

/// A line by which somebody joins or signs in.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) fingerprint: Fingerprint,
    pub(crate) secret: String,
    pub(crate) address: String,
}

impl Line {
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let read = || {
            let (line, address) = text.trim().split_once('@')?;
            let mut parts = line.split('.');
            let fingerprint = (parts.next()? == "hearth1").then(|| parts.next())??;
            let secret = parts.next().unwrap_or_default().to_owned();
            Some(Self {
                fingerprint: fingerprint.parse().ok()?,
                secret,
                address: address.to_owned(),
            })
        };
        read().ok_or_else(|| {
            Failure::usage(format!(
                "{text:?} is no such line: copy it whole, from hearth1. to the port"
            ))
        })
    }

    /// The line for `hearth login`.
    pub(crate) fn of_login(keys: &Authority, address: &str) -> String {
        format!("hearth1.{}@{address}", keys.fingerprint())
    }

    /// To whoever has a certificate of this authority.
    pub(crate) fn login(&self) -> Result<Login, Failure> {
        let way = Way::of_client(&Trust::fingerprint(self.fingerprint));
        way.map(Login::of_way).map_err(|error| Failure::refused(error.to_string()))
    }
}

impl Place {
    fn member(&self, id: u64) -> Result<Member, Failure> {
        if self.port > u16::MAX - PORTS {
            return Err(Failure::usage(format!(
                "--port {} leaves no room for four ports",
                self.port
            )));
        }
        let host = match self.address.parse::<IpAddr>() {
            Ok(IpAddr::V6(address)) => format!("[{address}]"),
            _ => self.address.clone(),
        };
        let is_host = |text: &str| !text.is_empty() && !text.contains([':', '/', ' ']);
        if !(is_host(&host) || host.starts_with('[')) {
            return Err(Failure::usage(format!("{host:?} is no address and no name of a machine")));
        }
        let at = |offset: u16| format!("{host}:{}", self.port + offset);
        Ok(Member { id, grpc: at(0), flight: at(1), raft: at(2), http: at(3) })
    }

    /// A machine that others reach is reached by all its addresses, `localhost` among them.
    fn listen(&self) -> Listen {
        let ip = match self.address.parse::<IpAddr>() {
            Ok(address) if address.is_loopback() => address,
            Ok(IpAddr::V6(_)) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
            _ => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        };
        let at = |offset: u16| SocketAddr::from((ip, self.port + offset));
        Listen { grpc: at(0), flight: at(1), raft: at(2), http: at(3) }
    }

    /// Where the keys go: never among the data that they encrypt. Keys of an earlier node stay, for its backups.
    fn key_folder(&self) -> std::io::Result<PathBuf> {
        let dir = self.dir.canonicalize()?;
        if let Some(file) = &self.config {
            let folder = std::path::absolute(file)?.with_file_name("");
            if !folder.canonicalize()?.starts_with(&dir) {
                return Ok(folder);
            }
        }
        let (mut folder, mut number) = (dir.with_added_extension("keys"), 1);
        while folder.join(CLUSTER_FILE).exists() {
            number += 1;
            folder = dir.with_added_extension(format!("keys-{number}"));
        }
        Ok(folder)
    }

    /// Writes what the node is started with, now and later.
    fn write(
        &self,
        node: (u64, &str, &str),
        members: Vec<Member>,
        keys: &Authority,
        key_folder: &Path,
    ) -> anyhow::Result<PathBuf> {
        let dir = self.dir.canonicalize()?;
        let (id, group, cluster_id) = node;
        let file = match &self.config {
            Some(file) => std::path::absolute(file)?,
            None => dir.join(CONFIG_FILE),
        };
        let key_file = key_folder.join(CLUSTER_FILE);
        keys.write(&key_file)?;
        let config = Config {
            node: Node {
                id,
                group: group.to_owned(),
                cluster_id: cluster_id.to_owned(),
                dir: dir.clone(),
                insecure: false,
            },
            listen: self.listen(),
            cluster: Cluster { members, bootstrap: false, safety_models: true },
            native: Native {
                onnxruntime: serving::native::onnxruntime(None).parent().map(Into::into),
                ..Native::default()
            },
            limits: Limits::default(),
            security: Security {
                tls: Mode::On,
                sign_in: true,
                seal: true,
                cluster_file: Some(key_file.clone()),
                names: vec![self.address.clone()],
                ..Security::default()
            },
            raft: Raft::default(),
            watch: Watch::default(),
            models: Models::default(),
            outbox: OutboxSettings::default(),
            lake: config::Lake::default(),
            backup: config::Backup::default(),
            city: config::City::default(),
            mqtt: Vec::new(),
            sources: config::Sources::default(),
            telemetry: config::Telemetry::default(),
            rules: None,
        };
        std::fs::write(&file, toml::to_string(&config)?)?;
        // Root may set up a node for the service's user, who owns the data folder.
        if self.no_start && rustix::process::geteuid().is_root() {
            let owner = dir.metadata()?;
            let own_folder = Some(key_folder).filter(|it| file.parent() != Some(*it));
            for file in [file.as_path(), &key_file].into_iter().chain(own_folder) {
                chown(file, Some(owner.uid()), Some(owner.gid()))?;
            }
        }
        Ok(file)
    }

    /// The node to run, unless it is only set up.
    fn start(&self, config: PathBuf, invite: bool) -> Option<Serve> {
        if !self.no_start {
            return Some(Serve { config, rebuild: false, invite });
        }
        println!("this node is set up, and does not run yet\n");
        println!("  start it       systemctl enable --now hearth");
        println!("  or by hand     hearth serve --config {}", config.display());
        None
    }

    /// Makes the folders of a new node, and returns that of its keys.
    fn prepare(&self) -> anyhow::Result<PathBuf> {
        self.refuse_known()?;
        let folder = self.key_folder()?;
        let made = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder);
        made.map_err(|error| format!("{}: {error}", folder.display()))
            .and_then(|()| writable(&folder))
            .map_err(|why| {
                Failure::refused(format!("{why}; name another place for the keys with --config"))
            })?;
        Ok(folder)
    }

    fn refuse_known(&self) -> Result<(), Failure> {
        let beside_data = self.dir.join(CONFIG_FILE);
        if let Some(file) = self.config.iter().chain([&beside_data]).find(|file| file.exists()) {
            let file = file.display();
            return Err(Failure::refused(format!(
                "there is a node here already: hearth serve --config {file}"
            )));
        }
        let mut folders = vec![self.dir.as_path()];
        if let Some(file) = &self.config {
            if file.file_name().is_none_or(|name| name == CLUSTER_FILE) {
                return Err(Failure::usage("--config names the file to write, such as node.toml"));
            }
            refuse_existing(&file.with_file_name(CLUSTER_FILE))?;
            if self.dir.join("raft").exists() {
                let said = format!("{} holds the data of a node already", self.dir.display());
                return Err(Failure::refused(said));
            }
            folders.extend(file.parent());
        }
        // Before the cluster is asked: a join that cannot be saved would leave a member behind.
        folders.into_iter().try_for_each(|folder| {
            let made = std::fs::create_dir_all(folder);
            made.map_err(|error| format!("{}: {error}", folder.display()))
                .and_then(|()| writable(folder))
                .map_err(Failure::refused)
        })
    }
}

pub(crate) fn new(args: NewArgs) -> anyhow::Result<Option<Serve>> {
    let NewArgs { place, cluster_id, group } = args;
    let key_folder = place.prepare()?;
    let own = place.member(1)?;
    let keys = Authority::create(&cluster_id)?;
    let line = Line::of_login(&keys, &own.grpc);
    let file = place.write((1, &group, &cluster_id), vec![own], &keys, &key_folder)?;
    config::data_dir::allow_founding(&place.dir)?;
    let password = key_folder.canonicalize()?.join(FIRST_PASSWORD);
    // One of an earlier cluster.
    drop(std::fs::remove_file(&password));
    config::data_dir::write_first_password(&password, &config::data_dir::new_first_password()?)?;
    let owner = file.metadata()?;
    chown(&password, Some(owner.uid()), Some(owner.gid()))?;
    let node = place.start(file, true);
    if node.is_none() {
        println!("  sign in        hearth login {line} --name {OWNER}");
        println!("  the password   {}, once the node runs", password.display());
        println!("  change it      hearth account password, then sign in again");
        println!("  more machines  hearth account invite");
    }
    Ok(node)
}

pub(crate) async fn join(args: JoinArgs) -> anyhow::Result<Option<Serve>> {
    let JoinArgs { line, place } = args;
    let line = Line::parse(&line)?;
    let key_folder = place.prepare()?;
    let own = place.member(0)?;
    let request = JoinRequest {
        secret: line.secret.clone(),
        grpc: own.grpc,
        flight: own.flight,
        raft: own.raft,
        http: own.http,
    };
    // Asked once: a second question would take a second place.
    let client = Client::by(&line.login()?, &line.address)?;
    client.status().await.map(drop).or_else(|error| match error {
        // It wants to know who asks, and so it is there.
        client::ClientError::Refused(_) => Ok(()),
        other => Err(other),
    })?;
    let joined = rpc!(client, access_client.join(request), JOIN_WITHIN).await?;
    let keys = Authority::from_pem(joined.cluster_file.as_bytes())?;
    let members = joined.members.into_iter().map(|member| Member {
        id: member.id,
        grpc: member.grpc,
        flight: member.flight,
        raft: member.raft,
        http: member.http,
    });
    // The answer can list the members from just before this one was added.
    let members = members.filter(|member| member.id != joined.id).chain([place.member(joined.id)?]);
    let node = (joined.id, joined.group.as_str(), joined.cluster_id.as_str());
    let file = place.write(node, members.collect(), &keys, &key_folder)?;
    mark(&place.dir)?;
    println!(
        "this machine is node {} of {:?}; it receives everything, and votes then",
        joined.id, joined.cluster_id
    );
    Ok(place.start(file, false))
}

/// How long the cluster may take to take a machine in.
const JOIN_WITHIN: std::time::Duration = std::time::Duration::from_secs(20);

fn mark(dir: &Path) -> std::io::Result<()> {
    std::fs::write(dir.join(JOINING), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_copied_whole() {
        let fingerprint = "A".repeat(43);
        let line = Line::parse(&format!(" hearth1.{fingerprint}.5e@10.0.0.1:7400\n")).unwrap();
        assert_eq!((line.secret.as_str(), line.address.as_str()), ("5e", "10.0.0.1:7400"));
        assert!(Line::parse(&format!("hearth1.{fingerprint}@h:1")).unwrap().secret.is_empty());
        for wrong in ["", "hearth1.@h:1", &format!("hearth2.{fingerprint}@h:1"), &fingerprint] {
            assert!(Line::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_machine_listens_where_it_is_reached() {
        let place = |address: &str| Place {
            address: address.to_owned(),
            dir: PathBuf::new(),
            port: 7400,
            config: None,
            no_start: false,
        };
        assert!(place("127.0.0.1").listen().grpc.ip().is_loopback());
        assert!(place("10.0.0.1").listen().grpc.ip().is_unspecified());
        assert_eq!(place("fd00::1").member(1).unwrap().http, "[fd00::1]:7403");
        assert_eq!(place("node1.district.cn").member(1).unwrap().flight, "node1.district.cn:7401");
        assert!(place("http://node1").member(1).is_err() && place("a:1").member(1).is_err());
    }
}
