//! Remembers the payees and accounts of each cashier's last review, so that they approve no others.

use crate::batch_review::Review;
use crate::payouts::{require_upgrade, take};
use crate::{SubsidiesApi, bank_file, files, messages};
use access::Right;
use authorization::caller::{acting, current};
use payouts::PayoutStep;
use proto::hearth::PayoutLine;
use sha2::{Digest as _, Sha256};
use tokio::task::block_in_place;
use tonic::Status;

const ACCOUNT_CHANGED: &str = "account_changed";

/// A digest of whose money goes to whom, and to which account.
type Target = [u8; 16];

fn target(line: &PayoutLine) -> Target {
    let fields = [&line.resident, &line.policy_id, &line.payee, &line.account_id];
    let digest = Sha256::digest(fields.map(String::as_str).join("\0"));
    std::array::from_fn(|at| digest[at])
}

/// Without sign-in, all reviews count as one person's.
fn reviewer() -> String {
    acting("")
}

/// The numbers of the lines that go elsewhere than the caller last saw; `None` if they have not reviewed the batch.
async fn unseen(api: &SubsidiesApi, review: &Review) -> Result<Option<Vec<u32>>, Status> {
    let Some(file) = review.payouts.waiting.seen(&review.batch.id, &reviewer()) else {
        return Ok(None);
    };
    let bytes = files::get(api, file).await?;
    Ok(Some(block_in_place(|| {
        let (seen, _) = bytes.as_chunks::<{ size_of::<Target>() }>();
        let lines = review.shown.lines.iter().filter(|it| it.line > 0);
        lines.filter(|it| seen.binary_search(&target(it)).is_err()).map(|it| it.line).collect()
    })))
}

/// Records what a cashier is about to be shown, and marks what differs from their last review.
#[macros::boxed]
pub(super) async fn record(api: &SubsidiesApi, review: &mut Review) -> Result<(), Status> {
    let may_approve = current().rights().has(Right::Pay) && review.batch.is_open();
    if !may_approve || require_upgrade(api).is_err() {
        return Ok(());
    }
    let changed = unseen(api, review).await?;
    if changed.as_ref().is_some_and(Vec::is_empty) {
        return Ok(());
    }
    let (changed, lines) = (changed.unwrap_or_default(), &mut review.shown.lines);
    let targets = block_in_place(|| {
        for line in lines.iter_mut().filter(|it| changed.binary_search(&it.line).is_ok()) {
            if !line.changes.iter().any(|it| it == ACCOUNT_CHANGED) {
                line.changes.push(ACCOUNT_CHANGED.to_owned());
            }
        }
        let mut targets: Vec<_> = lines.iter().filter(|it| it.line > 0).map(target).collect();
        targets.sort_unstable();
        targets.into_flattened()
    });
    block_in_place(|| review.summarise());
    let (batch, targets) = (review.batch.id.clone(), files::put(api, targets).await?);
    take(api, PayoutStep::NoteReview { batch, reviewer: reviewer(), targets }).await.map(drop)
}

/// Refuses an approval if a payee or an account has changed since the caller's last review.
pub(super) async fn check(api: &SubsidiesApi, review: &Review) -> Result<(), Status> {
    let numbers = unseen(api, review).await?.unwrap_or_default();
    if numbers.is_empty() {
        return Ok(());
    }
    Err(bank_file::invalid_lines(&review.batch, messages::payee_changed_after_review(), &numbers))
}
