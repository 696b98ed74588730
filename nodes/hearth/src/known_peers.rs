//! The gRPC addresses of a node's peers, beyond those in its configuration.
//!
//! `hearth new` and `hearth join` write the members of that moment only. The current ones are kept in a
//! file beside the log, so that a node whose log is damaged knows whom to ask.

use config::Config;
use replica::Replica;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const FILE: &str = "peers";
const POLL: Duration = Duration::from_millis(250);
pub(crate) const PEERS_MAX: usize = 64;

pub(crate) fn read(dir: &Path) -> BTreeSet<String> {
    let text = std::fs::read_to_string(dir.join(FILE)).unwrap_or_default();
    let addresses = text.lines().filter(|line| tls::Way::default().endpoint(line).is_ok());
    addresses.take(PEERS_MAX).map(str::to_owned).collect()
}

pub(crate) fn write<'a>(dir: &Path, addresses: impl Iterator<Item = &'a String>) {
    let (file, draft) = (dir.join(FILE), dir.join("peers.new"));
    let text = addresses.map(String::as_str).collect::<Vec<_>>().join("\n");
    let written = encryption::private_file()
        .create(true)
        .write(true)
        .truncate(true)
        .open(&draft)
        .and_then(|mut to| std::io::Write::write_all(&mut to, text.as_bytes()))
        .and_then(|()| std::fs::rename(&draft, &file));
    if let Err(error) = written {
        tracing::warn!(file = %file.display(), %error, "the peers' addresses were not saved");
    }
}

/// The configured peers and the saved ones.
pub(crate) fn all(config: &Config) -> BTreeSet<String> {
    let others = config.cluster.members.iter().filter(|member| member.id != config.node.id);
    others.map(|member| member.grpc.clone()).chain(read(&config.node.dir)).collect()
}

/// Keeps the file in step with the membership for as long as the node runs.
pub(crate) async fn follow(replica: Arc<Replica>) {
    let dir = &replica.settings().node.dir;
    let mut saved = read(dir);
    loop {
        tokio::time::sleep(POLL).await;
        let Some(own) = replica.raft().member(replica.id()) else { continue };
        let members = replica.raft().status().members;
        let others = members.iter().filter(|other| other.member.raft != own.raft);
        let current: BTreeSet<String> =
            others.filter_map(|other| other.member.meta.get("grpc").cloned()).collect();
        if current != saved {
            write(dir, current.iter());
            saved = current;
        }
    }
}
