//! `hearth doctor`: asks every node for its findings, and adds those that only the whole cluster shows.

use super::{shipped_survey, status};
use crate::args::Remote;
use crate::exit;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Format, print_rows};
use client::{Client, ClientError, cluster_client};
use futures::future::join_all;
use proto::hearth::{
    DiagnoseRequest, DiagnoseResponse, Finding, ListKeysRequest, ListKeysResponse, StatusResponse,
};
use replica::clock::now_us;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tonic::{Code, Status};

const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const CLOCK_TOLERANCE_US: i64 = 2_000_000;
const HEADINGS: [&str; 6] = ["severity", "check", "node", "summary", "detail", "advice"];

/// What one node said.
pub(super) struct Answer {
    pub(super) status: StatusResponse,
    /// `None` if this account may not ask for it.
    pub(super) diagnosis: Option<DiagnoseResponse>,
    /// How far its clock is at least ahead of this machine's, or behind.
    clock_ahead_us: i64,
    keys: Option<ListKeysResponse>,
}

impl Answer {
    pub(super) fn build(&self) -> String {
        let commit = self.diagnosis.as_ref().map_or("commit not shown", |it| &it.commit);
        format!("{} ({commit})", self.status.version)
    }
}

pub(super) struct Examination {
    /// In the order of the nodes' ids.
    pub(super) answers: Vec<Answer>,
    /// The worst first, and those that are in order last.
    pub(super) findings: Vec<Finding>,
    /// Why no node answered, if none did.
    pub(super) failure: Option<ClientError>,
}

impl Examination {
    pub(super) fn troubles(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| !finding.is_ok())
    }

    pub(super) fn to_json(&self) -> Value {
        let object = |finding| -> Value {
            Value::Object(HEADINGS.map(str::to_owned).into_iter().zip(row(finding)).collect())
        };
        let findings: Vec<Value> = self.troubles().map(object).collect();
        let passed: Vec<Value> = self.findings.iter().filter(|it| it.is_ok()).map(object).collect();
        json!({ "well": findings.is_empty(), "findings": findings, "passed": passed })
    }
}

fn row(finding: &Finding) -> Vec<Value> {
    let Finding { severity, check, node_id, summary, detail, advice } = finding;
    let node = Some(node_id).filter(|id| **id != 0);
    vec![json!(severity), json!(check), json!(node), json!(summary), json!(detail), json!(advice)]
}

pub(crate) async fn run(remote: &Remote) -> anyhow::Result<i32> {
    let client = remote.client()?;
    let mut examination = examine(&client, false).await;
    if examination.answers.iter().any(|it| it.status.leader_id == it.status.node_id) {
        examination.findings.extend(Box::pin(of_shipped(&client)).await);
        sort(&mut examination.findings);
    }
    match remote.format {
        Format::Json => println!("{}", examination.to_json()),
        Format::Table => print(&examination),
        format => {
            let rows: Vec<_> = examination.findings.iter().map(row).collect();
            print_rows(format, &HEADINGS, &rows);
        }
    }
    let is_well = examination.troubles().next().is_none();
    match examination.failure {
        Some(error) => Err(error.into()),
        None if is_well => Ok(exit::DONE),
        None => Ok(exit::FINDINGS),
    }
}

/// `None` if the cluster does not show its models and rules to this caller.
async fn of_shipped(client: &Client) -> Option<Finding> {
    match tokio::time::timeout(2 * ANSWER_WITHIN, shipped_survey::survey(client)).await {
        Ok(Ok(items)) => Some(shipped_survey::finding(&items)),
        Ok(Err(error)) if matches!(error.downcast_ref(), Some(ClientError::Refused(it)) if it.code() == Code::PermissionDenied) => {
            None
        }
        _ => Some(Finding::unknown(
            shipped_survey::CHECK,
            "the models and rules were not listed",
            "Ask again.",
        )),
    }
}

fn sort(findings: &mut [Finding]) {
    findings.sort_by_key(|finding| (finding.rank(), finding.check.clone(), finding.node_id));
}

fn print(examination: &Examination) {
    match examination.troubles().count() {
        0 => println!("All is well."),
        1 => println!("1 finding needs attention."),
        count => println!("{count} findings need attention."),
    }
    for Finding { severity, check, node_id, summary, detail, advice } in &examination.findings {
        let node = if *node_id == 0 { "cluster".to_owned() } else { format!("node {node_id}") };
        println!("{severity:<8} {check:<12} {node:<8} {}", on_a_line(summary));
        for line in [detail, advice].into_iter().filter(|line| !line.is_empty()) {
            println!("{:31}{}", "", on_a_line(line));
        }
    }
}

async fn ask(node: &Client, with_files: bool) -> Result<Answer, ClientError> {
    let sent_us = now_us();
    let asked = node.call_once_within(ANSWER_WITHIN, |channel| async move {
        let answer = cluster_client(channel).diagnose(DiagnoseRequest { with_files }).await?;
        Ok::<_, Status>(answer.into_inner())
    });
    match asked.await {
        Ok(mut diagnosis) => {
            let nearest_us = diagnosis.clock_us.min(now_us()).max(sent_us);
            let clock_ahead_us = diagnosis.clock_us - nearest_us;
            let status = diagnosis.status.take().unwrap_or_default();
            let keys = node.call_once_within(ANSWER_WITHIN, |channel| async move {
                cluster_client(channel).list_keys(ListKeysRequest { with_needs: false }).await
            });
            let keys = keys.await.ok().map(tonic::Response::into_inner);
            Ok(Answer { status, diagnosis: Some(diagnosis), clock_ahead_us, keys })
        }
        // Whoever may not ask for a diagnosis still gets the status.
        Err(ClientError::Refused(refusal)) if refusal.code() == Code::PermissionDenied => {
            let status = node.call_within(ANSWER_WITHIN, client::status_of).await?;
            Ok(Answer { status, diagnosis: None, clock_ahead_us: 0, keys: None })
        }
        Err(error) => Err(error),
    }
}

/// Asks the client's nodes, and then the other members that they name.
pub(super) async fn examine(client: &Client, with_files: bool) -> Examination {
    let (mut answers, mut failures) = (Vec::new(), Vec::new());
    let (mut nodes, mut asked): (Vec<Client>, _) = (client.each().collect(), BTreeSet::new());
    while !nodes.is_empty() {
        asked.extend(nodes.iter().map(Client::addresses));
        let outcomes = join_all(nodes.iter().map(|node| ask(node, with_files))).await;
        for (node, outcome) in nodes.iter().zip(outcomes) {
            match outcome {
                Ok(answer) => answers.push(answer),
                Err(error) => failures.push((node.addresses(), error)),
            }
        }
        let members = answers.iter().flat_map(|answer| &answer.status.members);
        let others = members.filter(|member| !has_answered(&answers, member.id));
        let addresses: BTreeSet<&String> = others.map(|member| &member.grpc).collect();
        let new = addresses.into_iter().filter(|address| !asked.contains(*address));
        nodes = new.filter_map(|address| Client::by(client.login(), address).ok()).collect();
    }
    answers.sort_by_key(|answer| answer.status.node_id);
    answers.dedup_by(|a, b| {
        (a.status.node_id, &a.status.identity) == (b.status.node_id, &b.status.identity)
    });
    let mut findings = of_cluster(&answers, &failures);
    findings.extend(answers.iter().flat_map(of_node));
    sort(&mut findings);
    findings.dedup();
    let failure = failures.pop().filter(|_| answers.is_empty()).map(|(_, error)| error);
    Examination { answers, findings, failure }
}

fn has_answered(answers: &[Answer], id: u64) -> bool {
    answers.iter().any(|answer| answer.status.node_id == id)
}

fn of_node(answer: &Answer) -> Vec<Finding> {
    let id = answer.status.node_id;
    let Some(diagnosis) = &answer.diagnosis else {
        let summary = "this account may not ask for a diagnosis, so nothing was checked";
        let advice = "Sign in as an operator or a monitor.";
        return vec![Finding::unknown("nodes", summary, advice).on_node(id)];
    };
    let mut findings = diagnosis.findings.clone();
    if answer.keys.is_none() {
        findings
            .push(Finding::unknown("keys", "the keys were not listed", "Ask again.").on_node(id));
    }
    if answer.clock_ahead_us.abs() > CLOCK_TOLERANCE_US {
        let seconds = answer.clock_ahead_us / 1_000_000;
        let summary = format!("the clock differs by {seconds} s from that of this machine");
        let advice = "Check the time service (timedatectl) there and here.";
        findings.push(Finding::warning("clock", summary, advice).on_node(id));
    }
    findings
}

fn of_cluster(answers: &[Answer], failures: &[(String, ClientError)]) -> Vec<Finding> {
    const ADVICE: &str = "Start the node, or check the network to it and your sign-in.";
    let statuses = || answers.iter().map(|answer| &answer.status);
    // The leader knows most.
    let best = statuses().max_by_key(|it| {
        (it.leader_id == it.node_id, it.leader_id > 0, it.quarantined.is_empty(), it.term)
    });
    let Some(best) = best else {
        let silent = failures.iter().map(|(address, error)| {
            Finding::unknown("nodes", format!("{address} cannot be asked"), ADVICE)
                .with_detail(&error.to_string())
        });
        return silent.collect();
    };
    let mut findings = status::cluster_findings(best);
    // A node that can be asked says more about its disk.
    let was_checked =
        |id| answers.iter().any(|it| it.status.node_id == id && it.diagnosis.is_some());
    findings.retain(|finding| finding.check != "disk" || !was_checked(finding.node_id));
    findings.extend(statuses().filter_map(status::own_findings));
    if findings.is_empty() {
        findings.push(Finding::ok("nodes", status::nodes_up(best)));
    }
    for member in best.members.iter().filter(|member| !has_answered(answers, member.id)) {
        let failure = failures.iter().find(|(address, _)| *address == member.grpc);
        let summary = format!("{} does not answer, so nothing was checked", member.grpc);
        let detail = failure.map_or_default(|(_, error)| error.to_string());
        let finding = Finding::unknown("nodes", summary, ADVICE);
        findings.push(finding.with_detail(&detail).on_node(member.id));
    }
    if !statuses().any(|status| status.leader_id == status.node_id) {
        let summary = "no leader answered, so backups, tokens and feeds were not checked";
        findings.push(Finding::unknown("nodes", summary, "Ask again when a leader answers."));
    }
    findings.push(versions(answers));
    findings.extend(keys(answers));
    findings
}

fn keys(answers: &[Answer]) -> Option<Finding> {
    let mut lists = answers.iter().filter_map(|answer| answer.keys.as_ref());
    let first = lists.next()?;
    let other =
        lists.find(|it| it.data_keys != first.data_keys || it.authorities != first.authorities);
    if let Some(other) = other {
        let summary = format!("nodes {} and {} hold different keys", first.node_id, other.node_id);
        let advice = "Copy the newest key file to every node; hearth keys list shows who has what.";
        Some(Finding::problem("keys", summary, advice))
    } else if first.authorities.len() > 1 || first.data_keys.len() > 1 {
        let advice = "Run hearth keys retire; until then the old keys still work.";
        Some(Finding::warning("keys", "a rotation of keys is not finished", advice))
    } else {
        (!first.data_keys.is_empty()).then(|| Finding::ok("keys", "the nodes hold the same keys"))
    }
}

fn versions(answers: &[Answer]) -> Finding {
    let builds: BTreeSet<String> = answers.iter().map(Answer::build).collect();
    if builds.len() > 1 {
        let each =
            answers.iter().map(|it| format!("node {} runs {}", it.status.node_id, it.build()));
        let summary = format!("the programs differ: {}", each.collect::<Vec<_>>().join(", "));
        Finding::warning("versions", summary, "Install the same program on every node.")
    } else if answers.iter().any(|answer| answer.status.can_finish_upgrade) {
        let advice = "Once you will not go back, run hearth cluster finish-upgrade.";
        Finding::warning("versions", "an upgrade is not finished", advice)
    } else {
        let build = builds.into_iter().collect::<String>();
        Finding::ok("versions", format!("the nodes that answer run {build}"))
    }
}
