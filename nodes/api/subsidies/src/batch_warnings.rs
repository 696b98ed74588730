//! What to tell the cashiers about a batch.

use crate::batch_review::compute;
use crate::{SubsidiesApi, messages, papers};
use authorization::reading::catch_up;
use payouts::{Batch, Payouts};
use proto::hearth::{BatchReview, BatchTotal};
use schema::Text;

const LINES_NAMED: usize = 1_000;

/// For a review, which is kept as evidence.
pub(super) fn in_english(payouts: &Payouts, batch: &Batch, totals: &[BatchTotal]) -> Vec<String> {
    let applies =
        |it: &&BatchTotal| it.kind != "policy" || is_funded_by_drafter(payouts, batch, &it.name);
    let warnings = totals.iter().filter(applies).filter_map(|it| warning(&batch.id, it));
    warnings.map(|it| it.to_string()).collect()
}

fn is_funded_by_drafter(payouts: &Payouts, batch: &Batch, policy: &str) -> bool {
    let funder = payouts.funded_by.get(&(policy.to_owned(), batch.month.year()));
    funder.is_some_and(|it| schema::same_person(it, &batch.drafted_by))
}

/// The warning that a total can cause.
fn warning(batch: &str, BatchTotal { kind, name, lines, .. }: &BatchTotal) -> Option<Text> {
    match (kind.as_str(), name.as_str()) {
        ("policy", _) => Some(messages::budget_set_by_drafter(name)),
        (_, "unsupported") => Some(messages::lines_unsupported(*lines, batch)),
        ("exception", _) | (_, "account_changed") => {
            Some(messages::lines_marked(name, *lines, batch))
        }
        _ => None,
    }
}

/// The messages of a review's English warnings.
pub(super) fn coded(batch: &str, review: &BatchReview) -> Vec<Text> {
    let possible: Vec<_> = review.totals.iter().filter_map(|it| warning(batch, it)).collect();
    let coded = |english: &String| {
        possible.iter().find(|it| *it == english).cloned().unwrap_or_else(|| english.into())
    };
    review.warnings.iter().map(coded).collect()
}

/// Those of a response's warnings that the totals do not count, with policies by name.
pub(super) fn notes(api: &SubsidiesApi, warnings: &[String]) -> Vec<String> {
    let state = api.replica.machine().read();
    let note = |text: Text| match (text.name(), text.fields()) {
        (Some("lines_marked" | "lines_unsupported"), _) => None,
        (Some("budget_set_by_drafter"), [policy]) => {
            Some(messages::budget_set_by_drafter(papers::name_of(&state, policy)).encode())
        }
        _ => Some(text.encode()),
    };
    warnings.iter().cloned().map(Text::decode).filter_map(note).collect()
}

pub(super) fn line_numbers(lines: impl Iterator<Item = u32>) -> String {
    lines.map(|it| it.to_string()).collect::<Vec<_>>().join(", ")
}

/// What to tell who has just drafted or sent a batch. That step stands, whatever fails here.
pub(super) async fn after_step(api: &SubsidiesApi, id: &str) -> Vec<Text> {
    let review = match catch_up(&api.replica).await.and_then(|()| compute(api, id)) {
        Ok(review) => review,
        Err(error) => return vec![messages::batch_not_reviewable(proto::text_of(&error))],
    };
    let batch = &review.batch;
    if batch.is_open() {
        let is_full = batch.lines as usize >= payouts::LINES_MAX;
        let full = is_full.then(messages::batch_full);
        return coded(id, &review.shown).into_iter().chain(full).collect();
    }
    let count = review.not_due().count();
    if count == 0 || batch.unknown() < batch.lines {
        return Vec::new();
    }
    vec![messages::lines_cut_since_seal(line_numbers(review.not_due().take(LINES_NAMED)), count)]
}
