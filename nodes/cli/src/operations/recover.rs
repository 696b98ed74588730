//! `hearth cluster recover`: the last node of a cluster goes on as a new one.

use crate::operations::backup_files::NewConfig;
use crate::terminal::output::{Failure, Format, print_table};
use config::Config;
use raft::StoppedNode;
use replica::backup::{Progress, Survivor, finish_recovery, is_recovery_prepared};
use schema::{hex, utc};
use std::path::Path;
use std::time::Duration;
use tokio::net::TcpStream;

const CONNECT_WITHIN: Duration = Duration::from_secs(2);

pub(crate) async fn run(file: &Path, new_id: Option<&str>, format: Format) -> anyhow::Result<()> {
    let old = Config::read(file)?;
    let Some(new_id) = new_id else {
        examine(&old, format).await?;
        return Err(Failure::refused(
            "nothing was changed; if the other nodes are lost for good, repeat with --new-cluster-id NAME",
        )
        .into());
    };
    let new = NewConfig::prepare(&old, file, new_id)?;
    let settings = replica::Settings::stopped(&new.config)?;
    if !is_recovery_prepared(&settings)? {
        if new_id == old.node.cluster_id {
            let said =
                format!("the cluster is called {new_id} already; a new one needs a new name");
            return Err(Failure::refused(said).into());
        }
        let survivor = examine(&old, format).await?;
        let missing = Box::pin(survivor.prepare_recovery(&settings, &Progress::default())).await?;
        for id in missing {
            eprintln!("MISSING: the model package {}; push it again", hex::encode(&id));
        }
    }
    new.keep()?;
    let kept = finish_recovery(&settings)?;
    if format == Format::Table {
        println!("the old log is kept in {}", kept.display());
        println!("{}", next_steps(&settings.node, file));
    }
    Ok(())
}

/// What to do with the only member of a new cluster.
pub(crate) fn next_steps(node: &config::Node, file: &Path) -> String {
    format!(
        "node {} is the only member of cluster {}: start it (hearth serve --config {}), then add \
         machines with empty folders (hearth account invite, or hearth cluster add)",
        node.id,
        node.cluster_id,
        file.display()
    )
}

/// What one node's copy cannot vouch for.
pub(crate) fn may_be_missing(log: &StoppedNode) -> String {
    format!(
        "may be missing: whatever the other nodes acknowledged after entry {} of {} (events, steps of \
         cases, decisions, payouts, revoked tokens); the last {} entries are kept although their \
         senders may have had no answer",
        log.last.index,
        utc::text(log.last.time_us),
        log.last.index.saturating_sub(log.committed)
    )
}

/// Prints what the node holds. Refuses where the old cluster may still be able to work.
async fn examine(config: &Config, format: Format) -> anyhow::Result<Survivor> {
    let settings = replica::Settings::stopped(config)?;
    let own = settings.resolve_id()?;
    let survivor = Box::pin(Survivor::open(settings, &Progress::default())).await?;
    let log = &survivor.log;
    if log.voters.iter().all(|id| *id == own) {
        let said = "this node is the only voter and needs no recovery: start it with hearth serve";
        return Err(Failure::refused(said).into());
    }
    let mut lost = Vec::new();
    for (id, member) in log.members.iter().filter(|(id, _)| **id != own) {
        let address = config.raft.dial.get(&member.raft).unwrap_or(&member.raft);
        let connecting = tokio::time::timeout(CONNECT_WITHIN, TcpStream::connect(address.as_str()));
        if matches!(connecting.await, Ok(Ok(_))) {
            return Err(Failure::refused(format!(
                "node {id} still answers at {address}: start this node and see hearth status; if there \
                 is still no majority, stop all nodes and recover the one with the highest term and last entry"
            ))
            .into());
        }
        lost.push(id.to_string());
    }
    print_table!(format, log => {
        node: own,
        cluster: config.node.cluster_id,
        term: log.last.term,
        last: log.last.index,
        committed,
        time: utc::text(log.last.time_us),
        lost_nodes: lost.join(" "),
    });
    if format == Format::Table {
        println!("{}", may_be_missing(log));
    } else {
        eprintln!("{}", may_be_missing(log));
    }
    Ok(survivor)
}
