//! `hearth alert list`: what is open, danger first, however many newer alerts there are.

use super::alert::print_alerts;
use crate::args::Remote;
use cases::Work;
use clap::Args;
use client::Client;
use client::rpc;
use proto::hearth::{Alert, ListAlertsRequest};
use schema::Severity;

/// Alerts of one answer: each has its history with it.
const PAGE: u32 = 200;

#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    /// Only this region and what lies below it
    #[arg(long, default_value = "")]
    region: String,
    /// Only alerts in these states of work, such as closed; by default all that are open
    #[arg(long, value_delimiter = ',')]
    state: Vec<String>,
    /// Only these categories: danger, other, upkeep
    #[arg(long, value_delimiter = ',')]
    category: Vec<String>,
    /// The maximum number to list; 0 for all
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

pub(crate) async fn run(client: &Client, args: ListArgs, remote: &Remote) -> anyhow::Result<()> {
    let open = Work::WORDS.iter().filter(|word| **word != Work::Closed.as_str());
    let states = if args.state.is_empty() {
        open.map(|word| (*word).to_owned()).collect()
    } else {
        args.state
    };
    let limit = if args.limit == 0 { usize::MAX } else { args.limit as usize };
    let mut request = ListAlertsRequest {
        region: args.region,
        states,
        categories: args.category,
        limit: PAGE,
        ..ListAlertsRequest::default()
    };
    let (mut first, mut left_out) = (Vec::new(), 0);
    // The service gives the newest first: what is gravest may be on its last page.
    loop {
        let answer = rpc!(client, alerts_client.list(request)).await?;
        first.extend(answer.alerts);
        left_out += keep_first(&mut first, limit);
        if answer.next_page.is_empty() {
            break;
        }
        request.page = answer.next_page;
    }
    print_alerts(&first, remote);
    crate::terminal::paging::say_left_out(left_out as u64);
    super::ways::note(client, remote).await;
    Ok(())
}

/// Keeps so many: what is open, by the rank that the node gives and the oldest first, then what was closed last.
/// Gives how many are left out.
fn keep_first(alerts: &mut Vec<Alert>, limit: usize) -> usize {
    alerts.sort_by_cached_key(|alert| match Severity::parse(&alert.severity) {
        _ if alert.work == Work::Closed.as_str() => {
            (u32::MAX, None, -alert.closed_us, String::new())
        }
        severity => (alert.rank, severity, alert.raised_us, alert.alert_id.clone()),
    });
    let left_out = alerts.len().saturating_sub(limit);
    alerts.truncate(limit);
    left_out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_critical_alert_stands_before_all_newer_ones() {
        let alert = |id: &str, severity: &str, work: &str, at_us| Alert {
            alert_id: id.to_owned(),
            severity: severity.to_owned(),
            work: work.to_owned(),
            raised_us: at_us,
            closed_us: at_us,
            ..Alert::default()
        };
        let mut first = vec![
            alert("closed", "critical", "closed", 9),
            alert("closed before", "critical", "closed", 8),
            alert("minor", "minor", "new", 7),
            alert("newer", "critical", "new", 6),
        ];
        assert_eq!(keep_first(&mut first, 9), 0);
        // The next page is of older ones.
        first.push(alert("oldest", "critical", "l1_ack", 1));
        assert_eq!(keep_first(&mut first, 4), 1);
        let ids: Vec<&str> = first.iter().map(|alert| alert.alert_id.as_str()).collect();
        assert_eq!(ids, ["oldest", "newer", "minor", "closed"]);
    }
}
