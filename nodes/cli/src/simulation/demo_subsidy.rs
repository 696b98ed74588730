//! Benefits in the demo: one is granted and paid, and a policy, an application and a batch are left to the visitor.

use client::{Client, rpc};
use proto::hearth::{
    ChangePolicyRequest, MatchRequest, PushPolicyRequest, ReadBatchFileRequest, StepClaimRequest,
    StepPayoutRequest,
};
use schema::money::yuan;
use std::path::Path;

/// The simulated district's help with meals for people of 80 and more who live alone.
const POLICY: &str = "p18";
const WAITING_POLICY: &str = "p01";
const BATCH: &str = "demo-batch";
const CLERK: &str = "经办人";
const HEAD: &str = "科长";

pub(crate) async fn run(client: &Client, district: &Path) -> anyhow::Result<()> {
    push(client, district, WAITING_POLICY).await?;
    let approval = ChangePolicyRequest {
        policy_id: POLICY.to_owned(),
        digest: push(client, district, POLICY).await?,
        action: "approve".to_owned(),
        actor: HEAD.to_owned(),
        reason: String::new(),
    };
    rpc!(client, subsidies_client.change_policy(approval)).await?;
    let asked = MatchRequest { policy_id: POLICY.to_owned(), ..MatchRequest::default() };
    let entitled = rpc!(client, subsidies_client.r#match(asked)).await?.matches;
    anyhow::ensure!(entitled.len() >= 3, "too few people in the district are entitled to {POLICY}");
    for (found, number) in entitled.iter().zip(1..=3) {
        let open = StepClaimRequest {
            claim_id: format!("demo-{number}"),
            action: "open".to_owned(),
            actor: "网格员".to_owned(),
            resident: found.resident.clone(),
            policy_id: POLICY.to_owned(),
            channel: "visit".to_owned(),
            ..StepClaimRequest::default()
        };
        rpc!(client, subsidies_client.step_claim(open)).await?;
    }
    let (month, fen) = grant(client, "demo-1").await?;
    pay(client, &month).await?;
    grant(client, "demo-2").await?;
    let draft = StepPayoutRequest { batch_id: format!("{month}-2"), month, ..step("draft", CLERK) };
    rpc!(client, subsidies_client.step_payout(draft)).await?;
    println!(
        "  benefit  a policy finds {} entitled people; the bank pays one {} yuan",
        entitled.len(),
        yuan(fen)
    );
    Ok(())
}

/// Returns the digest of the text.
async fn push(client: &Client, district: &Path, policy: &str) -> anyhow::Result<String> {
    let text = std::fs::read_to_string(district.join(format!("policies/{policy}.toml")))?;
    let request = PushPolicyRequest { text, author: "政策管理员".to_owned() };
    Ok(rpc!(client, subsidies_client.push_policy(request)).await?.digest)
}

/// Returns the first month and the amount.
async fn grant(client: &Client, claim: &str) -> anyhow::Result<(String, i64)> {
    let grant = StepClaimRequest {
        claim_id: claim.to_owned(),
        action: "grant".to_owned(),
        actor: CLERK.to_owned(),
        reason: "年龄和居住情况已核对".to_owned(),
        ..StepClaimRequest::default()
    };
    let claim = rpc!(client, subsidies_client.step_claim(grant)).await?;
    Ok((claim.from_month, claim.amount_fen))
}

fn step(action: &str, actor: &str) -> StepPayoutRequest {
    let [action, actor, batch_id] = [action, actor, BATCH].map(str::to_owned);
    StepPayoutRequest { action, batch_id, actor, ..StepPayoutRequest::default() }
}

async fn pay(client: &Client, month: &str) -> anyhow::Result<()> {
    let budget = StepPayoutRequest {
        batch_id: String::new(),
        policy_id: POLICY.to_owned(),
        year: month.get(..4).unwrap_or_default().parse()?,
        to_fen: 100_000_000,
        reason: "年度预算".to_owned(),
        ..step("fund", "财务")
    };
    let draft = StepPayoutRequest { month: month.to_owned(), ..step("draft", CLERK) };
    // After its pay day, the simulated bureau lists the month as paid.
    let listed = StepPayoutRequest { reason: "演示".to_owned(), ..step("pay_anyway", CLERK) };
    let steps = [step("approve", HEAD), step("seal", CLERK), step("send", CLERK)];
    for request in [budget, draft, listed].into_iter().chain(steps) {
        rpc!(client, subsidies_client.step_payout(request)).await?;
    }
    let request = ReadBatchFileRequest { batch_id: BATCH.to_owned() };
    let (mut parts, mut file) =
        (rpc!(client, subsidies_client.read_batch_file(request)).await?, Vec::new());
    while let Some(part) = parts.message().await? {
        file.extend(part.data);
    }
    let answer =
        StepPayoutRequest { answer: bank(&String::from_utf8(file)?), ..step("answer", CLERK) };
    rpc!(client, subsidies_client.step_payout(answer)).await?;
    Ok(())
}

/// A bank that pays every line: its answer has the file's lines with a word behind each.
fn bank(file: &str) -> String {
    let words = std::iter::once(",状态,原因\n").chain(std::iter::repeat(",成功,\n"));
    file.lines().zip(words).flat_map(|(line, word)| [line, word]).collect()
}
