//! The checks of `hearth doctor` that a node makes itself.
//!
//! A summary or an advice goes into support bundles. Text from outside, such as an error, belongs into the detail.

use super::facts::{BackupTask, Facts, SECOND_US};
use crate::OperationsApi;
use metrics::process::Usage;
use proto::hearth::Finding;
use raft::{DiskState, LogFigures};
use schema::Zone;
use schema::calendar::DAY_US;
use std::time::Duration;
use tokio::net::TcpStream;

const DISK_WARNING_US: i64 = 30 * DAY_US;
const CERTIFICATE_WARNING_US: i64 = 30 * DAY_US;
const TOKEN_WARNING_US: i64 = 14 * DAY_US;
const SLOW_FLUSH_US: u64 = 500_000;
/// Fewer slow flushes than this are no pattern.
const SLOW_FLUSHES_MIN: u64 = 5;
const STALLED_FLUSH_MS: u64 = 2_000;
const USAGE_WARNING_PERCENT: u64 = 90;
const NOTICE_WAIT_US: i64 = 120 * SECOND_US;
const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// Checks of the replicated state are left to the leader, so that each is reported once.
pub(super) fn of_node(api: &OperationsApi, facts: &Facts) -> Vec<Finding> {
    let zone = api.zone();
    let mut all = vec![super::clocks::of_node(facts), disk(facts, &zone), flush(facts)];
    let mut memory = usage("memory", facts.memory, (20, " MiB"), MEMORY_ADVICE);
    memory.summary = format!("{} ({})", memory.summary, super::memory::by_owner(api, facts.memory));
    all.push(memory);
    all.push(usage("descriptors", facts.descriptors, (0, ""), DESCRIPTORS_ADVICE));
    all.extend(certificates(facts, &zone));
    all.extend(backups(facts, &zone));
    all.extend(super::city::findings(api, facts.now_us));
    all.extend(channels(api));
    all.extend(lost_notices(api, facts));
    all.extend(storage_and_models(api));
    all.extend(crashes());
    all.extend(sql_restarts(api));
    all.extend(stuck_warehouse(facts));
    all.extend(damaged_warehouse(facts));
    for finding in &mut all {
        finding.node_id = api.replica.id();
    }
    if facts.is_leader {
        all.extend(super::clocks::of_log(facts, &zone));
        all.extend(tokens(facts, &zone));
        all.extend(waiting_notices(api, facts));
        all.extend(super::scoring::findings(api));
        all.extend(crate::protection::findings(api));
        all.extend(security(api));
        all.extend(held_payouts(api));
        all.extend(feeds(api));
        all.extend(brokers(api));
        all.extend(super::memory::of_unknown_devices(api));
    }
    all
}

const MEMORY_ADVICE: &str = "Add memory, stop other programs, or lower limits.warehouse_mib.";
const DESCRIPTORS_ADVICE: &str =
    "Raise the limit (LimitNOFILE), or find the client that leaves connections open (ss -tn).";

fn day(zone: &Zone, at_us: i64) -> String {
    zone.text(at_us).split('T').next().unwrap_or_default().to_owned()
}

fn crashes() -> impl Iterator<Item = Finding> {
    const ADVICE: &str = "Unless somebody killed it, do not run that again, and report it. This ends after a day or a restart.";
    let recent = metrics::in_flight::interrupted().filter(|it| it.1 < Duration::from_hours(24));
    recent.map(|(what, _)| {
        Finding::warning("crash", "the node died while a statement or a model was running", ADVICE)
            .with_detail(what)
    })
}

fn sql_restarts(api: &OperationsApi) -> Option<Finding> {
    const ADVICE: &str = "Alarms were not affected. If a statement is named, query_log says who sent it; otherwise check the disk and the memory. This ends after a day or a restart.";
    let warehouse::Restarts { count, last } = api.replica.warehouse().restarts();
    let (_, why) = last.filter(|(at, _)| at.elapsed() < Duration::from_hours(24))?;
    let summary = format!("restarts of the SQL process: {count}");
    Some(Finding::warning("sql", summary, ADVICE).with_detail(&why))
}

fn damaged_warehouse(facts: &Facts) -> Option<Finding> {
    const DAMAGED: &str = "Alarms go on, but some queries and backups fail. A node with peers rebuilds the file by itself. A single node needs a restore of its last backup. Have the disk tested.";
    const REBUILT: &str = "Have the disk tested, then delete hearth.duckdb.damaged-* and hearth.duckdb.wal.damaged-* in the node's folder.";
    if let Some(damage) = &facts.warehouse_damage {
        let finding = Finding::problem("warehouse", "the warehouse's file is damaged", DAMAGED);
        return Some(finding.with_detail(damage));
    }
    let summary = "the warehouse's file was damaged and has been replaced";
    (facts.damaged_warehouse_copies > 0).then(|| Finding::warning("warehouse", summary, REBUILT))
}

fn stuck_warehouse(facts: &Facts) -> Option<Finding> {
    const ADVICE: &str = "Check the disk (iostat -x) and the node's log, then restart the node. SQL answers with old data meanwhile.";
    let left = match facts.warehouse_left_s()? as u64 / 60 {
        minutes @ ..120 => format!("{minutes} minutes"),
        minutes @ 120..2_880 => format!("{} hours", minutes / 60),
        minutes => format!("{} days", minutes / 1_440),
    };
    let summary = format!(
        "the warehouse is stuck: it has taken no rows for {} s; {left} are left at the present rate until this node takes no more alarms",
        facts.stuck_warehouse?.since.as_secs()
    );
    Some(Finding::problem("warehouse", summary, ADVICE))
}

fn security(api: &OperationsApi) -> Vec<Finding> {
    let plain = "the warehouse and the lake are not encrypted: they need an encrypted disk, which hearth cannot check";
    let mut findings = vec![Finding::ok("encryption", plain)];
    if !api.is_open && accounts_api::first::still_works(&api.accounts) {
        let advice = "Sign in as owner, and run hearth account password.";
        findings.push(Finding::warning(
            "password",
            "the owner's first password still works: it is in clear in the file first-password",
            advice,
        ));
    }
    findings
}

/// A site that pays nothing is not bothered.
fn held_payouts(api: &OperationsApi) -> Option<Finding> {
    let state = api.replica.machine().read();
    let hold = state.subsidies().payouts.restore_hold.as_ref();
    let hold =
        hold.filter(|it| !state.subsidies().claims.is_empty() || it.batches().next().is_some())?;
    let advice = "Unless this is a drill, have a cashier run hearth payout confirm-restore.";
    Some(
        Finding::warning("payouts", "payouts are held since the restore", advice)
            .with_detail(&hold.explain()),
    )
}

fn disk(facts: &Facts, zone: &Zone) -> Finding {
    const ADVICE: &str = "Enlarge the disk, delete *.damaged-*, or run hearth lake seal.";
    let Some(disk) = facts.disk else {
        return Finding::unknown("disk", "the free space cannot be measured", "Check node.dir.");
    };
    let full_us = facts.disk_full_us();
    let forecast = match (full_us, facts.disk_growth) {
        (Some(at_us), _) => format!("full on {} at the present rate", day(zone, at_us)),
        (None, Some(_)) => "not filling".to_owned(),
        (None, None) => "the day when it is full is unknown until a day is sampled".to_owned(),
    };
    let summary = format!("{} of {} MiB free; {forecast}", disk.free >> 20, disk.size >> 20);
    let is_soon = full_us.is_some_and(|at_us| at_us - facts.now_us < DISK_WARNING_US);
    match disk.state() {
        DiskState::Ok if !is_soon => Finding::ok("disk", summary),
        DiskState::Ok | DiskState::Low => Finding::warning("disk", summary, ADVICE),
        DiskState::Reserve | DiskState::Full => Finding::problem("disk", summary, ADVICE),
    }
}

fn flush(facts: &Facts) -> Finding {
    const ADVICE: &str = "Check the disk (iostat -x), and give node.dir an SSD of its own.";
    let pending_ms = facts.log.flush_pending_ms;
    if pending_ms >= STALLED_FLUSH_MS {
        return Finding::problem("flush", format!("a flush hangs for {pending_ms} ms"), ADVICE);
    }
    let counts = facts.log.flush_counts.iter().zip(facts.earlier_log.flush_counts);
    let recent: Vec<u64> = counts.map(|(now, earlier)| now.saturating_sub(earlier)).collect();
    let all: u64 = recent.iter().sum();
    let fast = LogFigures::FLUSH_BOUNDS_US.partition_point(|bound| *bound <= SLOW_FLUSH_US);
    let slow: u64 = recent[fast..].iter().sum();
    let summary =
        format!("{slow} of {all} recent flushes took longer than {} ms", SLOW_FLUSH_US / 1_000);
    if slow >= SLOW_FLUSHES_MIN && slow * 100 > all {
        Finding::warning("flush", summary, ADVICE)
    } else {
        Finding::ok("flush", summary)
    }
}

fn usage(check: &str, usage: Option<Usage>, (shift, unit): (u32, &str), advice: &str) -> Finding {
    let Some(Usage { used, limit }) = usage else {
        return Finding::unknown(check, "cannot be measured", "Let the node read /proc.");
    };
    let summary = format!("{} of {}{unit} in use", used >> shift, limit >> shift);
    if used.saturating_mul(100) >= limit.saturating_mul(USAGE_WARNING_PERCENT) {
        Finding::warning(check, summary, advice)
    } else {
        Finding::ok(check, summary)
    }
}

fn certificates(facts: &Facts, zone: &Zone) -> Vec<Finding> {
    let finding = |&(kind, at_us): &(&str, i64)| {
        let advice = if kind == "authority" {
            "Run hearth keys rotate --config FILE --only authority."
        } else {
            "Replace the certificate's files; the node reads them within a minute."
        };
        let (left_us, day) = (at_us - facts.now_us, day(zone, at_us));
        let summary = |verb: &str| format!("the {kind} certificate {verb} on {day}");
        match left_us {
            ..=0 => Finding::problem("certificates", summary("expired"), advice),
            1..CERTIFICATE_WARNING_US => {
                Finding::warning("certificates", summary("expires"), advice)
            }
            _ => Finding::ok("certificates", summary("expires")),
        }
    };
    facts.certificates.iter().map(finding).collect()
}

fn tokens(facts: &Facts, zone: &Zone) -> Vec<Finding> {
    let soon = facts.tokens.iter().filter(|(at_us, _)| at_us - facts.now_us < TOKEN_WARNING_US);
    let findings = soon.map(|(at_us, id)| {
        let advice = format!(
            "Find its account with hearth account tokens, issue a new one, and run hearth account end {id}."
        );
        let day = day(zone, *at_us);
        if *at_us <= facts.now_us {
            Finding::problem("tokens", format!("token {id} expired on {day}"), &advice)
        } else {
            Finding::warning("tokens", format!("token {id} expires on {day}"), &advice)
        }
    });
    or_ok(findings.collect(), "tokens", "no service token expires soon")
}

fn or_ok(findings: Vec<Finding>, check: &str, summary: &str) -> Vec<Finding> {
    if findings.is_empty() { vec![Finding::ok(check, summary)] } else { findings }
}

fn backups(facts: &Facts, zone: &Zone) -> Vec<Finding> {
    let status = &facts.backups;
    if status.schedule.is_none() {
        let advice = "Set backup.dir or backup.bucket in node.toml, and restart the node.";
        return vec![Finding::warning("backups", "no backups are configured", advice)];
    }
    let tasks = facts.backup_tasks();
    if !status.is_known && !tasks.is_empty() && tasks.iter().all(|task| task.error.is_none()) {
        let advice = "Ask again in a minute; if it stays, check that the destination answers.";
        return vec![Finding::unknown("backups", "the destination has not been read yet", advice)];
    }
    let known = tasks.iter().filter(|task| status.is_known || task.error.is_some());
    let mut findings: Vec<_> = known.map(|task| backup_task(task, facts.now_us, zone)).collect();
    if facts.is_leader && tasks.iter().all(|task| task.name != "verify") {
        let advice = "Set backup.verify_every_seconds above 0.";
        findings.push(Finding::warning("backups", "backups are never verified", advice));
    }
    if facts.is_leader && status.missing_lake_files > 0 {
        let summary = format!("the last backup lacks {} lake files", status.missing_lake_files);
        findings.push(Finding::warning("backups", summary, "Run hearth lake verify."));
    }
    findings
}

fn backup_task(task: &BackupTask<'_>, now_us: i64, zone: &Zone) -> Finding {
    const DESTINATION: &str = "Check that the destination is reachable and has space.";
    let (what, advice) = match task.name {
        "backup" => ("the backup", DESTINATION),
        "archive" => ("the log archive", DESTINATION),
        _ => ("the trial restore", "Run hearth backup verify, which says what is wrong."),
    };
    if let Some(error) = task.error {
        return Finding::problem("backups", format!("{what} fails"), advice).with_detail(error);
    }
    let Some(at_us) = task.succeeded_us else {
        let advice = "Nothing has failed so far: ask again when the first run has ended.";
        return Finding::warning("backups", format!("{what} has not succeeded yet"), advice);
    };
    let time = zone.text(at_us - at_us % SECOND_US);
    if now_us - at_us > task.late_after_us {
        Finding::problem("backups", format!("{what} is late: the last was at {time}"), advice)
    } else {
        Finding::ok("backups", format!("{what} succeeded at {time}"))
    }
}

fn channels(api: &OperationsApi) -> Vec<Finding> {
    let listed = notify::list_channels(&api.notifier, schema::Text::to_string);
    match listed.notices_go.as_str() {
        "held" if !listed.channels.is_empty() => {
            let advice =
                "Unless this is a drill, run hearth cluster release-notices, first with --dry-run.";
            vec![Finding::problem("notices", "notices are held since the restore", advice)]
        }
        "held" | "nowhere" => {
            let advice =
                "Set outbox.webhook or outbox.channels in node.toml, and restart the node.";
            vec![Finding::problem("notices", "notices go nowhere", advice)]
        }
        _ => {
            let failing =
                listed.channels.iter().filter(|it| listed.is_leader && !it.error.is_empty());
            let findings = failing.map(|channel| {
                let summary =
                    format!("channel {} fails; {} notices wait", channel.name, channel.waiting);
                let advice = "Call those whom hearth alert notices lists, then check the receiver.";
                Finding::problem("notices", summary, advice).with_detail(channel.error.as_str())
            });
            or_ok(findings.collect(), "notices", "no delivery is failing")
        }
    }
}

/// Connects to each channel and sends nothing, so that the first alarm is not the first test.
pub(super) async fn unreachable_channels(api: &OperationsApi) -> Vec<Finding> {
    let mut probes = Vec::new();
    for (name, address) in api.notifier.addresses() {
        probes.push(probe(name, address));
    }
    futures::future::join_all(probes).await.into_iter().flatten().collect()
}

async fn probe(channel: String, address: String) -> Option<Finding> {
    let connected = tokio::time::timeout(CONNECT_WITHIN, TcpStream::connect(&address)).await;
    let error = connected.unwrap_or_else(|elapsed| Err(elapsed.into())).err()?;
    let advice = "Start the receiver, or check its address and the firewall.";
    let finding = Finding::problem("notices", format!("channel {channel} is unreachable"), advice);
    Some(finding.with_detail(&format!("{address}: {error}")))
}

fn lost_notices(api: &OperationsApi, facts: &Facts) -> Option<Finding> {
    let ago_us = Some(facts.now_us - api.notifier.last_loss_us()?).filter(|us| *us < DAY_US)?;
    let summary = format!("a notice was given up {} minutes ago", ago_us / SECOND_US / 60);
    let advice =
        "Read the rows of the table notice that are dead or refused, and call those people.";
    Some(Finding::warning("notices", summary, advice))
}

fn waiting_notices(api: &OperationsApi, facts: &Facts) -> Option<Finding> {
    let oldest_us = api.replica.machine().read().cases().casework.outbox.oldest_us();
    let waited_us = Some(facts.now_us - oldest_us?).filter(|us| *us > NOTICE_WAIT_US)?;
    let summary = format!("a notice has waited for {} s", waited_us / SECOND_US);
    Some(Finding::problem("notices", summary, "Call those whom hearth alert notices lists."))
}

fn feeds(api: &OperationsApi) -> Vec<Finding> {
    let stale =
        ingest_api::feeds::feed_rows(api).into_iter().filter(|feed| feed.stale).map(|feed| {
            let advice = format!("Run hearth feed show {}, then ask the department.", feed.feed);
            Finding::warning("feeds", format!("feed {} is stale", feed.feed), &advice)
        });
    or_ok(stale.collect(), "feeds", "no feed is stale")
}

fn brokers(api: &OperationsApi) -> Vec<Finding> {
    let away = api.ingest.mqtt.iter().filter(|broker| !broker.is_connected()).map(|broker| {
        let advice = "Check that the broker runs; the leader's log says why it is not connected.";
        Finding::problem("mqtt", format!("broker {} is not connected", broker.name), advice)
    });
    let unkept = api.ingest.mqtt.iter().filter_map(|broker| {
        let count = broker.unkept.load(std::sync::atomic::Ordering::Relaxed);
        let summary = format!("broker {} has sent {count} messages with QoS 0", broker.name);
        let advice =
            "The broker drops these during an election, alarms included. Publish with QoS 1.";
        (count > 0).then(|| Finding::warning("mqtt", summary, advice))
    });
    away.chain(unkept).collect()
}

fn storage_and_models(api: &OperationsApi) -> Vec<Finding> {
    let mut findings = Vec::new();
    let troubles = api.lake.troubles();
    if troubles > 0 {
        let summary = format!("{troubles} lake files cannot be written, found or uploaded");
        findings.push(Finding::warning("lake", summary, "Run hearth lake verify."));
    }
    // What also keeps an SOS out is reported from the status of the cluster.
    if api.replica.writable() == replica::Writable::All
        && let Err(why) = api.readiness()
    {
        let advice = "Read /readyz and the node's log; for a model, run hearth model show.";
        findings.push(Finding::problem("ready", "the node is not ready", advice).with_detail(&why));
    }
    findings
}
