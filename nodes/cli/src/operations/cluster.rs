//! `hearth cluster`.

use super::backup_files::{NewNode, RestoreArgs};
use super::status::print_status;
use super::{backup, recover};
use crate::alerts::ways;
use crate::args::Remote;
use clap::Subcommand;
use client::rpc;
use proto::hearth::{
    ChangeMembershipRequest, FinishUpgradeRequest, Member, TransferLeadershipRequest,
};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Adds a node as a learner: it receives everything and does not vote
    Add {
        id: u64,
        /// host:port of its gRPC API
        #[arg(long)]
        grpc: String,
        /// host:port of its Flight SQL server
        #[arg(long)]
        flight: String,
        /// host:port for replication
        #[arg(long)]
        raft: String,
        /// host:port of its HTTP API
        #[arg(long)]
        http: String,
    },
    /// Makes a learner a voter
    Promote { id: u64 },
    /// Makes a voter a learner
    Demote { id: u64 },
    /// Takes a node out for good; its id is never used again
    Remove { id: u64 },
    /// Puts a learner that has caught up in the place of a lost node
    Replace { lost: u64, by: u64 },
    /// Hands the leadership to another voter
    TransferLeader { to: u64 },
    /// Finishes a rolling upgrade; nodes cannot be downgraded afterwards.
    FinishUpgrade,
    /// Takes the newer models, views and rules that come with this program, and keeps the site's own.
    TakeShipped(super::take_shipped::TakeArgs),
    /// Writes a snapshot now on the node that receives the request
    Snapshot,
    /// Copies the state, the model files and the history, all up to one entry of the log, into a folder
    Backup {
        /// A local folder that is not there yet
        #[arg(long)]
        out: PathBuf,
        /// The backup key or cluster.pem, with which the backup is encrypted.
        #[arg(long, env = "HEARTH_KEYS")]
        keys: Option<PathBuf>,
        /// Leaves the backup unencrypted, so that whoever has it can read all personal data.
        #[arg(long, conflicts_with = "keys")]
        open: bool,
        /// Reads the folder of this stopped node, which needs no majority and no sign-in
        #[arg(long)]
        config: Option<PathBuf>,
    },
    /// Reads a backup, or the data of a stopped node, against every checksum
    Verify {
        /// A backup's folder
        #[arg(required_unless_present = "config")]
        dir: Option<PathBuf>,
        /// The backup key or cluster.pem, if the backup is encrypted.
        #[arg(long, env = "HEARTH_KEYS")]
        keys: Option<PathBuf>,
        /// The configuration of a node that is not running
        #[arg(long, conflicts_with = "dir")]
        config: Option<PathBuf>,
    },
    /// Makes the data folder of one node of a new cluster from a backup
    Restore {
        /// A backup's folder
        dir: PathBuf,
        /// The backup key or cluster.pem of the cluster that was backed up, if the backup is encrypted.
        #[arg(long, env = "HEARTH_KEYS")]
        keys: Option<PathBuf>,
        /// The configuration of the new node
        #[arg(long)]
        config: PathBuf,
        #[command(flatten)]
        options: RestoreArgs,
    },
    /// Turns a stopped node into a new cluster after permanent loss of the majority, and reports what may be missing
    Recover {
        /// The configuration of the surviving node; it is rewritten, and the old one kept beside it
        #[arg(long)]
        config: PathBuf,
        /// The new cluster's name, which confirms that the others are lost. Without it nothing is changed
        #[arg(long, value_name = "NAME")]
        new_cluster_id: Option<String>,
    },
    /// Lets a restored cluster send notices to people again, and says what goes out
    ReleaseNotices(ways::ReleaseArgs),
}

pub(crate) async fn run(command: ClusterCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        ClusterCommand::TransferLeader { to } => transfer(to, remote).await,
        ClusterCommand::FinishUpgrade => finish_upgrade(remote).await,
        ClusterCommand::TakeShipped(args) => Box::pin(super::take_shipped::run(args, remote)).await,
        ClusterCommand::Snapshot => backup::snapshot(remote).await,
        ClusterCommand::Backup { out, keys, open, config: Some(file) } => {
            Box::pin(backup::take_stopped(&out, (keys.as_deref(), open), &file, remote.format))
                .await
        }
        ClusterCommand::Recover { config, new_cluster_id } => {
            Box::pin(recover::run(&config, new_cluster_id.as_deref(), remote.format)).await
        }
        ClusterCommand::Backup { out, keys, open, config: None } => {
            backup::take(&out, (keys.as_deref(), open), remote).await
        }
        ClusterCommand::Verify { dir: Some(dir), keys, .. } => {
            backup::verify(&dir, keys.as_deref(), remote.format)
        }
        ClusterCommand::Verify { dir: None, config, .. } => {
            backup::verify_node(&config.unwrap_or_default(), remote.format)
        }
        ClusterCommand::Restore { dir, keys, config, options } => {
            let node = NewNode::prepare(&config, keys.as_deref(), &options)?;
            Box::pin(backup::restore(&dir, node, remote.format)).await
        }
        ClusterCommand::ReleaseNotices(args) => ways::release(args, remote).await,
        change => change_membership(change, remote).await,
    }
}

async fn transfer(to: u64, remote: &Remote) -> anyhow::Result<()> {
    let answer = rpc!(
        remote.client()?,
        cluster_client.transfer_leadership(TransferLeadershipRequest { to })
    )
    .await?;
    print_status(&answer, remote.format);
    Ok(())
}

async fn finish_upgrade(remote: &Remote) -> anyhow::Result<()> {
    let answer =
        rpc!(remote.client()?, cluster_client.finish_upgrade(FinishUpgradeRequest {})).await?;
    print_status(&answer, remote.format);
    Ok(())
}

async fn change_membership(command: ClusterCommand, remote: &Remote) -> anyhow::Result<()> {
    let member = |id| Member { id, ..Member::default() };
    let mut replaces = 0;
    let (action, member) = match command {
        ClusterCommand::Add { id, grpc, flight, raft, http } => {
            ("add_learner", Member { id, grpc, flight, raft, http, ..Member::default() })
        }
        ClusterCommand::Promote { id } => ("promote", member(id)),
        ClusterCommand::Demote { id } => ("demote", member(id)),
        ClusterCommand::Remove { id } => ("remove", member(id)),
        ClusterCommand::Replace { lost, by } => {
            replaces = lost;
            ("replace", member(by))
        }
        _ => return Ok(()),
    };
    let request =
        ChangeMembershipRequest { action: action.to_owned(), member: Some(member), replaces };
    let answer = rpc!(remote.client()?, cluster_client.change_membership(request)).await?;
    print_status(&answer, remote.format);
    Ok(())
}
