//! Which fields each action of a request reads. A field that is set and not read is refused where ignoring it would
//! do harm, and otherwise named in the response's warning header.

use crate::hearth;
use std::any::Any;
use tonic::Status;

/// A response header, once for each warning: fields of the request that had no effect, or a report's warnings.
pub const WARNING_HEADER: &str = "hearth-warning";

fn is_set<T: Default + PartialEq>(value: &T) -> bool {
    *value != T::default()
}

/// A request lists the fields that every action takes, then the others. An action lists those of the others that it
/// reads, and after `refuses` those whose sender would expect something else to happen.
macro_rules! actions {
    ($($request:ident [$($common:ident)*] [$($field:ident)*] {
        $($($action:literal)+ => [$($read:ident)*] $(refuses [$($refused:ident)*])?,)*
    })*) => {
        /// Returns the warning for a request of any type. An unknown action is left to its handler.
        pub fn check(request: &dyn Any) -> Result<Option<String>, Status> {
            $(if let Some(hearth::$request { action, $($common: _,)* $($field,)* }) = request.downcast_ref() {
                let (read, refused): (&[&str], &[&str]) = match action.as_str() {
                    $($($action)|+ => (&[$(name!($read)),*], &[$($(name!($refused)),*)?]),)*
                    _ => return Ok(None),
                };
                return judge(action, &[$((stringify!($field), is_set($field))),*], read, refused);
            })*
            if let Some(hearth::RecordOutcomeRequest { decision_id, scored_us, .. }) = request.downcast_ref() {
                let fields = [("scored_us", is_set(decision_id) && is_set(scored_us))];
                return judge("the outcome of a decision", &fields, &[], &[]);
            }
            match request.downcast_ref() {
                Some(hearth::ScoreRequest { record: false, reviewer, .. }) => {
                    judge("a score that is not recorded", &[("reviewer", is_set(reviewer))], &[], &[])
                }
                _ => Ok(None),
            }
        }

        #[cfg(test)]
        const DECLARED: &[&str] = &[$(stringify!($request)),*];
    };
}

/// The name of a field. A misspelt one does not compile.
macro_rules! name {
    ($field:ident) => {
        ($field, stringify!($field)).1
    };
}

fn judge(
    action: &str,
    fields: &[(&str, bool)],
    read: &[&str],
    refused: &[&str],
) -> Result<Option<String>, Status> {
    let unread = fields.iter().filter(|(name, is_set)| *is_set && !read.contains(name));
    let unread: Vec<_> = unread.map(|it| it.0).collect();
    if let Some(name) = unread.iter().find(|it| refused.contains(it) || NEVER_IGNORED.contains(it))
    {
        return Err(Status::invalid_argument(format!("{action} takes no {name}: leave it out")));
    }
    Ok((!unread.is_empty()).then(|| format!("{action} ignores {}", unread.join(", "))))
}

/// Refuses a request that names a record by its id and describes another one. Each field comes with the value that
/// was sent and the record's own. An empty value contradicts nothing.
pub fn check_same_record(id: &str, fields: &[(&str, &str, &str)]) -> Result<(), Status> {
    match fields.iter().find(|(_, sent, own)| !sent.is_empty() && !own.is_empty() && sent != own) {
        Some((field, ..)) => {
            Err(Status::invalid_argument(format!("{id:?} belongs to another {field}: check both")))
        }
        None => Ok(()),
    }
}

/// Renames the fields in a warning or refusal of this module. Any other message stays as it is.
pub fn rename_unread_fields(message: &str, rename: impl Fn(&str) -> String) -> String {
    let renamed =
        [(" ignores ", ""), (" takes no ", ": leave it out")].iter().find_map(|(verb, end)| {
            let (action, fields) = message.strip_suffix(*end)?.split_once(*verb)?;
            let fields: Vec<_> = fields.split(", ").map(&rename).collect();
            Some(format!("{action}{verb}{}{end}", fields.join(", ")))
        });
    renamed.unwrap_or_else(|| message.to_owned())
}

/// Safeguards: their sender relies on a check.
const NEVER_IGNORED: [&str; 3] = ["seen", "at_bank", "not_at_bank"];

actions! {
    ActRequest [alert_id actor note outcome action_id actor_role reference happened_us revision only_known] [assignee silence_s into] {
        "silence" => [assignee silence_s],
        "merge" => [assignee into],
        "ack" "dispatch" "depart" "arrive" "feedback" "verify" "close" "reassign" => [assignee],
        // The case would wait for somebody who was not notified.
        "reopen" "escalate" "inform" => [] refuses [assignee],
    }
    ChangeMembershipRequest [member] [replaces] {
        "replace" => [replaces],
        "add_learner" "promote" "demote" "remove" => [],
    }
    ChangeModelRequest [name actor reason force ask_first accept_uncovered] [version share accept_not_compared purpose] {
        "shadow" "canary" => [version share],
        "approve" => [version accept_not_compared],
        "activate" "retire" => [version] refuses [purpose],
        "assign" => [purpose] refuses [version share],
        "rollback" "kill" "revive" => [],
    }
    ChangePolicyRequest [policy_id digest actor] [reason] {
        "approve" => [],
        "withdraw" => [reason],
    }
    DecideMatchRequest [id] [resident_key] {
        "accept" => [resident_key],
        "reject" "drop" => [],
    }
    StepAccountRequest [] [name kind title grants password id note preset code feeds rights class free_sql purpose] {
        "set" => [name kind title grants feeds],
        "password" "reset" => [name password],
        "set_role" => [name title rights class free_sql purpose],
        "lock" "unlock" "drop_role" "totp_enrol" "totp_reset" => [name],
        "remove" => [name] refuses [grants rights],
        "totp_confirm" => [name code],
        "end" "agree" "decline" => [id],
        "review" => [id note],
        "settings" => [preset],
    }
    StepClaimRequest [claim_id actor] [
        reason resident policy_id channel facts papers month day amount_fen right document_name document proposal_number
    ] {
        "open" => [resident policy_id channel facts papers day],
        "add" => [reason facts papers],
        "grant" "change" => [reason month amount_fen],
        "hold" "stop" => [reason month],
        "recover" => [reason amount_fen],
        "answer" => [reason right],
        "applicant" => [reason resident],
        "confirm" => [reason proposal_number],
        "attach" => [reason day resident document_name document],
        "detach" => [reason day document_name],
        "refuse" "object" => [reason],
        "resume" "annul" "recalculate" => [reason] refuses [month amount_fen],
        "deliver" "accept" "check" "visit" "post" "challenge" "sustain" "dismiss" "review" "proof_of_life"
            "reject" => [reason day],
    }
    StepOfferRequest [id actor] [reason] {
        "decline" => [reason],
        "take" "withdraw" => [],
    }
    StepPayoutRequest [actor] [
        batch_id month reason policy_id resident year from_fen to_fen form answer word release statement case_id
        over_budget recovery_id to_month fen turn seen payee answer_file release_file statement_file at_bank not_at_bank
        answers
    ] {
        "fund" => [policy_id year from_fen to_fen reason] refuses [fen],
        "draft" => [batch_id month] refuses [policy_id resident],
        "withdraw" => [batch_id resident policy_id reason] refuses [fen],
        "pay_anyway" "paid_elsewhere" => [batch_id resident policy_id month reason] refuses [fen to_month],
        "approve" => [batch_id over_budget seen] refuses [policy_id resident],
        "cancel" => [batch_id reason] refuses [policy_id resident],
        "seal" => [batch_id form seen] refuses [policy_id resident],
        "send" "close" => [batch_id],
        "answer" => [batch_id form answer answer_file answers],
        "vouch" => [batch_id word reason] refuses [policy_id resident],
        "reconcile" => [batch_id form release release_file statement statement_file case_id],
        "hold" => [policy_id resident month reason] refuses [fen to_month],
        "release" => [policy_id resident reason] refuses [fen month],
        "give_back" => [policy_id resident year reason] refuses [fen],
        "payee" => [policy_id resident payee reason] refuses [to_month],
        "canteen" => [form],
        "propose" => [recovery_id policy_id resident month to_month fen reason],
        "take_up" => [recovery_id policy_id resident fen],
        "collect" => [recovery_id policy_id resident word turn fen month],
        "write_off" "drop" => [recovery_id policy_id resident reason] refuses [fen month to_month],
        "confirm_restore" => [at_bank not_at_bank reason],
    }
    StepTransferRequest [actor] [id resident_key to note household_id dwelling_id reason] {
        "start" => [resident_key to note],
        "accept" => [id resident_key household_id dwelling_id],
        "decline" "withdraw" => [id reason],
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    #[test]
    fn a_reviewer_is_warned_of_unless_the_score_is_recorded() {
        let warning = |record, reviewer: &str| {
            let reviewer = reviewer.to_owned();
            super::check(&crate::hearth::ScoreRequest { record, reviewer, ..Default::default() })
                .unwrap()
        };
        assert_eq!(
            warning(false, "wang").unwrap(),
            "a score that is not recorded ignores reviewer"
        );
        assert_eq!((warning(true, "wang"), warning(false, "")), (None, None));
    }

    #[test]
    fn every_request_with_an_action_is_declared() {
        let set = prost_types::FileDescriptorSet::decode(crate::DESCRIPTORS).unwrap();
        let messages = set.file.iter().flat_map(|it| &it.message_type);
        let with_action =
            messages.filter(|it| it.field.iter().any(|field| field.name() == "action"));
        let mut names: Vec<_> = with_action.filter_map(|it| it.name.as_deref()).collect();
        names.retain(|it| it.ends_with("Request"));
        names.sort_unstable();
        assert_eq!(names, super::DECLARED);
    }
}
