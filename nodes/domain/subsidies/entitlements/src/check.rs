//! What a text must hold before people are matched by it.

use crate::messages;
use crate::texts::TEXT_BYTES_MAX;
use policies::messages::policy_line;
use policies::{Fault, Policy};
use schema::{Refusal, Text};

/// So many faults are told of one text.
const FAULTS_TOLD: usize = 20;
/// The longest id of a policy, in bytes.
const ID_BYTES_MAX: usize = 64;

/// The policy of a text that may wait for approval, and what its author should know.
pub fn check(text: &str) -> Result<(Policy, Vec<Text>), Refusal> {
    if text.len() > TEXT_BYTES_MAX {
        let said = format!(
            "the text of a policy has at most {TEXT_BYTES_MAX} bytes, this one {}",
            text.len()
        );
        return Err(Refusal::invalid(said));
    }
    let policy = Policy::parse(text).map_err(|faults| {
        Refusal::invalid(messages::policy_invalid(listed(faults.iter().map(Fault::text).collect())))
    })?;
    let is_id = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    if policy.id.is_empty() || policy.id.len() > ID_BYTES_MAX || !policy.id.chars().all(is_id) {
        let said = messages::policy_id_invalid(ID_BYTES_MAX);
        return Err(Refusal::invalid(said));
    }
    let failed = policy.check_cases().into_iter().filter(|case| !case.passes());
    let failed = failed.map(|case| {
        policy_line(case.line, messages::policy_case_differs(case.month, case.want, case.got))
    });
    let failed: Vec<Text> = failed.collect();
    if !failed.is_empty() {
        return Err(Refusal::invalid(messages::policy_cases_fail(listed(failed))));
    }
    let (needs, rows): (Vec<_>, Vec<_>) =
        policy.uncovered().into_iter().partition(|each| each.is_need);
    let told = |each: policies::Uncovered| messages::in_policy_version(each.from, each.what);
    if !needs.is_empty() {
        let missing = listed(needs.into_iter().map(told).collect());
        return Err(Refusal::invalid(messages::policy_cases_missing(missing)));
    }
    Ok((policy, rows.into_iter().map(told).collect()))
}

pub(crate) fn listed(mut said: Vec<Text>) -> Text {
    let more = said.len().saturating_sub(FAULTS_TOLD);
    said.truncate(FAULTS_TOLD);
    if more > 0 {
        said.push(messages::more_policy_faults(more));
    }
    // A fault of the TOML is told in several lines.
    let in_one_line = |it: Text| if it.contains('\n') { it.replace('\n', " ").into() } else { it };
    Text::join(said.into_iter().map(in_one_line), "; ")
}
