//! `hearth payout list` and `hearth payout review`.

use crate::terminal::output::Format;
use crate::terminal::output::print_table;
use clap::Args;
use client::Client;
use client::rpc;
use proto::hearth::{BatchReview, ListBatchesRequest, PayoutBatch, ReviewBatchRequest};
use schema::money::yuan;
use std::io::IsTerminal as _;

#[derive(Clone, Copy, Debug, Default, Args)]
#[group(multiple = false)]
pub(crate) struct ListArgs {
    /// Lists account balances instead
    #[arg(long)]
    accounts: bool,
    /// Lists open recoveries instead
    #[arg(long)]
    recoveries: bool,
    /// Lists proposed and confirmed payees instead
    #[arg(long)]
    payees: bool,
}

pub(super) fn print(batches: &[PayoutBatch], format: Format) {
    print_table!(format, for batch in batches.iter() => {
        batch: batch.batch_id, month, state, lines, yuan: yuan(batch.fen), paid, returned, unknown,
        left_out, drafted_by, approved_by, sha256,
    });
}

pub(super) async fn list(client: &Client, args: ListArgs, format: Format) -> anyhow::Result<()> {
    let ListArgs { accounts, recoveries, payees } = args;
    let call = rpc!(
        client,
        subsidies_client.list_batches(ListBatchesRequest {
            batch_id: String::new(),
            recoveries,
            payees
        })
    );
    let known = call.await?;
    known.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    if accounts {
        print_table!(format, for it in known.accounts.iter() => { account, yuan: yuan(it.fen), });
    } else if recoveries {
        print_table!(format, for it in known.recoveries.iter() => {
            recovery: it.recovery_id, resident, policy: it.policy_id, state, yuan: yuan(it.fen),
            left: yuan(it.left_fen), monthly_cap: yuan(it.monthly_cap_fen), next_turn,
        });
    } else if payees {
        print_table!(format, for it in known.payees.iter() => {
            state: if it.confirmed { "confirmed" } else { "proposed" }, resident,
            policy: it.policy_id, payee, by: it.actor, why: it.reason,
        });
    } else {
        print(&known.batches, format);
    }
    Ok(())
}

pub(super) async fn review(
    client: &Client,
    request: &ReviewBatchRequest,
    format: Format,
) -> anyhow::Result<()> {
    let call = rpc!(client, subsidies_client.review_batch(request), super::payout::PATIENCE);
    let mut parts = call.await?;
    let BatchReview { digest, warnings, totals, mut lines, .. } =
        parts.message().await?.unwrap_or_default();
    while let Some(part) = parts.message().await? {
        lines.extend(part.lines);
    }
    print_table!(format, for it in lines.iter() => {
        line, resident, policy: it.policy_id, month, yuan: yuan(it.fen), offset: yuan(it.offset_fen),
        by_policy: it.policy_fen.map(yuan), previous: it.previous_fen.map(yuan), payee,
        name: it.name_mask, account: it.account_mask, exceptions: it.exceptions.join(" "),
        changes: it.changes.join(" "),
    });
    // A review that is saved for the approver keeps its summary of exceptions.
    let is_saved = matches!(format, Format::Table) && !std::io::stdout().is_terminal();
    for total in totals {
        let line = format!(
            "{} {}: {} lines, {} yuan",
            total.kind,
            total.name,
            total.lines,
            yuan(total.fen)
        );
        if is_saved && total.kind == "exception" {
            println!("{line}");
        }
        eprintln!("{line}");
    }
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
    eprintln!("digest for --seen: {digest}");
    Ok(())
}
