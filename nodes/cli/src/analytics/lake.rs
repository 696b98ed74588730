//! `hearth lake`: closed months of readings as Parquet files.

use super::lake_ask::{self, AskArgs};
use super::sql;
use crate::args::Remote;
use crate::exit;
use crate::terminal::output::{Failure, print_rows, print_table};
use crate::terminal::progress::Progress;
use clap::Subcommand;
use client::rpc;
use client::{Client, ClientError, cluster_client};
use proto::hearth::{LakeStep, SealMonthsRequest, VerifyLakeRequest};
use serde_json::json;
use std::collections::BTreeMap;
use tonic::Streaming;
use warehouse::FileFault;

#[derive(Debug, Subcommand)]
pub(crate) enum LakeCommand {
    /// Moves the readings of closed months out of every node's warehouse into files; SQL sees them as before
    Seal {
        /// Only this one, as YYYY-MM
        #[arg(long)]
        month: Option<String>,
    },
    /// Lists the sealed months
    List,
    /// Checks the files of every node and of the bucket against their hashes, and repairs one copy from the other.
    Verify,
    /// Runs an analysis of sealed months on the cluster or a distributed engine; without a name, lists the analyses.
    Ask(AskArgs),
}

pub(crate) async fn run(command: LakeCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        LakeCommand::Seal { month } => seal(month.unwrap_or_default(), remote).await,
        LakeCommand::List => {
            let list = "SELECT month, count(*) AS files, sum(rows)::BIGINT AS readings, sum(bytes)::BIGINT AS bytes, \
                        date_trunc('second', max(ts)) AS sealed FROM lake_file WHERE bytes > 0 \
                        GROUP BY month ORDER BY month";
            sql::run(list, remote).await
        }
        LakeCommand::Verify => verify(remote).await,
        LakeCommand::Ask(args) => lake_ask::run(args, remote).await,
    }
}

/// All steps; says how far they are while they come.
async fn follow(mut steps: Streaming<LakeStep>, what: &str) -> Result<Vec<LakeStep>, ClientError> {
    let (mut all, mut progress) = (Vec::new(), Progress::start());
    while let Some(step) =
        steps.message().await.map_err(|status| ClientError::Refused(Box::new(status)))?
    {
        if progress.is_due() {
            progress.say(&format!("{what} {}", step.month), (step.done, step.all));
        }
        all.push(step);
    }
    Ok(all)
}

async fn seal(month: String, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let steps =
        rpc!(client, cluster_client.seal_months(SealMonthsRequest { month: month.clone() }));
    let mut months: BTreeMap<String, [u64; 3]> = BTreeMap::new();
    for step in follow(steps.await?, "sealing").await? {
        let [files, rows, bytes] = months.entry(step.month).or_default();
        (*files, *rows, *bytes) = (*files + 1, *rows + step.rows, *bytes + step.bytes);
    }
    if months.is_empty() {
        eprintln!("no closed month has readings that are not sealed");
    }
    print_table!(remote.format, for (month, [files, rows, bytes]) in months.iter() => {
        month: month, files: files, readings: rows, bytes: bytes,
    });
    Ok(())
}

async fn verify(remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let (mut rows, mut wrong) = (Vec::new(), 0);
    let (mut worst, mut not_asked) = (None, exit::UNAVAILABLE);
    for member in client.members().await? {
        let asked = async {
            let node = Client::by(client.login(), &member.grpc)?;
            let call = |channel| async {
                Ok(cluster_client(channel).verify_lake(VerifyLakeRequest {}).await?.into_inner())
            };
            follow(node.call_once(call).await?, &format!("node {} verifies", member.id)).await
        };
        let row = |state: &str, files: usize, detail: &str| {
            vec![json!(member.id), json!(state), json!(files), json!(detail)]
        };
        let steps = match asked.await {
            Ok(steps) => steps,
            Err(error) => {
                rows.push(row("not asked", 0, &error.to_string()));
                wrong += 1;
                not_asked = exit::of_client(&error);
                continue;
            }
        };
        let (whole, others): (Vec<_>, Vec<_>) =
            steps.into_iter().partition(|step| step.state == "whole");
        rows.push(row("whole", whole.len(), ""));
        for step in others {
            if step.state != "mended" {
                wrong += 1;
                worst =
                    worst.max(Some(FileFault::parse(&step.state).unwrap_or(FileFault::Damaged)));
            }
            let is_named = step.detail.contains(&step.path);
            rows.push(row(
                &step.state,
                1,
                &if is_named { step.detail } else { format!("{}: {}", step.path, step.detail) },
            ));
        }
    }
    print_rows(remote.format, &["node", "state", "files", "detail"], &rows);
    if wrong > 0 {
        let said = format!("the lake is not known to be whole: see {wrong} of the lines above");
        return Err(Failure { said, code: worst.map_or(not_asked, exit::of_lake) }.into());
    }
    Ok(())
}
