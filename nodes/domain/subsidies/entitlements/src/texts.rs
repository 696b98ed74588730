//! The texts of policies: pushed by one person, approved by another, kept for as long as decisions name them.

use crate::check::check;
use crate::messages;
use imbl::OrdMap;
use schema::table::Cell;
use schema::{At, Changes, Refusal, Text, hex};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;

/// The longest text, in bytes.
pub const TEXT_BYTES_MAX: usize = 256 << 10;
/// So many policies are in force at once: everybody has a bit for each.
pub const IN_FORCE_MAX: usize = 64;
/// Bytes of all texts together, and how many there are, forgotten proposals included.
const TEXTS_BYTES_MAX: usize = 64 << 20;
const TEXTS_MAX: usize = 16_384;
/// The longest name of a person and the longest reason, in bytes.
const ACTOR_BYTES_MAX: usize = 256;
const REASON_BYTES_MAX: usize = 4_096;

schema::words! {
    /// What became of a text.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum TextState: as_str {
        Waiting "waiting",
        InForce "in_force",
        Replaced "replaced",
        Withdrawn "withdrawn",
    }
}

/// What is known of a text, without the text itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyText {
    pub policy_id: String,
    /// SHA-256 of the text in hexadecimal.
    pub digest: String,
    /// In Chinese, by the text.
    pub name: String,
    pub state: TextState,
    /// The number of the step that made it so, among those of its policy.
    pub seq: u32,
    pub author: String,
    /// Who approved it last; empty before.
    pub approver: String,
    pub changed_us: i64,
    pub log_index: u64,
    /// The bit of its policy, while it is in force.
    pub slot: Option<u8>,
    /// It was in force: decisions may name it, so that the text stays.
    pub was_in_force: bool,
    /// What its author should know.
    pub warnings: Vec<Text>,
}

/// Every text that somebody pushed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PolicyTexts {
    /// By policy and digest.
    all: OrdMap<(String, String), Arc<PolicyText>>,
    /// By digest.
    texts: OrdMap<String, Arc<str>>,
}

/// Who takes a step, and why.
#[derive(Clone, Copy)]
struct By<'a> {
    actor: &'a str,
    reason: &'a str,
}

impl PolicyTexts {
    /// By policy, then digest.
    pub fn iter(&self) -> impl Iterator<Item = &PolicyText> {
        self.all.values().map(Arc::as_ref)
    }

    pub fn get(&self, policy: &str, digest: &str) -> Option<&PolicyText> {
        self.all.get(&(policy.to_owned(), digest.to_owned())).map(Arc::as_ref)
    }

    /// A text, as it was pushed.
    pub fn text(&self, digest: &str) -> Option<&str> {
        self.texts.get(digest).map(Arc::as_ref)
    }

    pub fn in_force(&self) -> impl Iterator<Item = &PolicyText> {
        self.iter().filter(|known| known.state == TextState::InForce)
    }

    /// The text by which a policy is in force.
    pub fn current(&self, policy: &str) -> Option<&PolicyText> {
        self.of(policy).find(|known| known.state == TextState::InForce)
    }

    fn of(&self, policy: &str) -> impl Iterator<Item = &PolicyText> + use<'_> {
        // Digests have no letter behind f.
        let range = (policy.to_owned(), String::new())..(policy.to_owned(), "g".to_owned());
        self.all.range(range).map(|(_, known)| known.as_ref())
    }

    /// Takes a text that is to be approved.
    pub(crate) fn push(
        &mut self,
        at: At,
        text: &str,
        author: &str,
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        check_actor(author)?;
        let digest = hex::encode(&Sha256::digest(text));
        let (policy, mut warnings) = check(text)?;
        let before = self.get(&policy.id, &digest);
        if let Some(known) = before
            && matches!(known.state, TextState::Waiting | TextState::InForce)
        {
            return Err(Refusal::precondition(if known.state == TextState::Waiting {
                messages::policy_text_waiting(&policy.id, digest)
            } else {
                messages::policy_text_in_force(&policy.id, digest)
            }));
        }
        let bytes: usize = self.texts.values().map(|text| text.len()).sum();
        if bytes + text.len() > TEXTS_BYTES_MAX || (before.is_none() && self.all.len() >= TEXTS_MAX)
        {
            let said = format!(
                "{} texts of policies are kept: at most {TEXTS_MAX} with {TEXTS_BYTES_MAX} bytes",
                self.all.len()
            );
            return Err(Refusal::exhausted(said));
        }
        let is_known = |id: &&String| **id == policy.id || self.of(id).next().is_some();
        let unknown = policy.not_with().iter().filter(|id| !is_known(id));
        warnings.extend(unknown.map(messages::excluded_policy_unknown));
        let higher_of = policy.higher_of().map(str::to_owned);
        let unknown = higher_of.iter().filter(|id| !is_known(id));
        warnings.extend(unknown.map(messages::compared_policy_unknown));
        let known = PolicyText {
            policy_id: policy.id.clone(),
            digest: digest.clone(),
            name: policy.name.zh.clone(),
            state: TextState::Waiting,
            seq: 0,
            author: author.to_owned(),
            approver: String::new(),
            changed_us: 0,
            log_index: 0,
            slot: None,
            was_in_force: before.is_some_and(|before| before.was_in_force),
            warnings,
        };
        self.texts.insert(digest, text.into());
        Ok(self.step(at, known, By { actor: author, reason: "" }, changes))
    }

    /// Puts a text into force, in place of the policy's older one.
    pub(crate) fn approve(
        &mut self,
        at: At,
        (policy, digest): (&str, &str),
        approver: &str,
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        check_actor(approver)?;
        let mut known = self.find(policy, digest)?;
        if known.state != TextState::Waiting {
            let said = messages::policy_text_not_waiting(policy, digest, known.state.as_str());
            return Err(Refusal::precondition(said));
        }
        if known.author.trim() == approver.trim() {
            let said = messages::policy_approved_by_author(approver);
            return Err(Refusal::precondition(said));
        }
        let current = self.current(policy).cloned();
        let slot = current.as_ref().map_or_else(|| self.free_slot(), |current| current.slot);
        if slot.is_none() {
            let said = format!("{IN_FORCE_MAX} policies are in force: withdraw one of them first");
            return Err(Refusal::exhausted(said));
        }
        if let Some(mut current) = current {
            (current.state, current.slot) = (TextState::Replaced, None);
            let reason = format!("replaced by {digest}");
            self.step(at, current, By { actor: approver, reason: &reason }, changes);
        }
        (known.state, known.slot, known.was_in_force) = (TextState::InForce, slot, true);
        approver.clone_into(&mut known.approver);
        Ok(self.step(at, known, By { actor: approver, reason: "" }, changes))
    }

    /// Ends a text that waits or is in force. No older one takes its place.
    pub(crate) fn withdraw(
        &mut self,
        at: At,
        (policy, digest): (&str, &str),
        (actor, reason): (&str, &str),
        changes: &mut Changes,
    ) -> Result<PolicyText, Refusal> {
        check_actor(actor)?;
        if reason.trim().is_empty() || reason.len() > REASON_BYTES_MAX {
            let said = format!("say why, in at most {REASON_BYTES_MAX} bytes");
            return Err(Refusal::invalid(said));
        }
        let mut known = self.find(policy, digest)?;
        if matches!(known.state, TextState::Replaced | TextState::Withdrawn) {
            let said = messages::policy_text_retired(policy, digest, known.state.as_str());
            return Err(Refusal::precondition(said));
        }
        if !known.was_in_force {
            self.texts.remove(digest);
        }
        (known.state, known.slot) = (TextState::Withdrawn, None);
        Ok(self.step(at, known, By { actor, reason }, changes))
    }

    fn find(&self, policy: &str, digest: &str) -> Result<PolicyText, Refusal> {
        let known = self.get(policy, digest).cloned();
        known.ok_or_else(|| Refusal::not_found(format!("policy {policy:?} has no text {digest:?}")))
    }

    fn free_slot(&self) -> Option<u8> {
        let taken = self.in_force().filter_map(|known| known.slot);
        let taken = taken.fold(0_u64, |taken, slot| taken | 1 << slot);
        let free = taken.trailing_ones();
        (free < IN_FORCE_MAX as u32).then_some(free as u8)
    }

    /// Writes down what became of a text.
    fn step(
        &mut self,
        at: At,
        mut known: PolicyText,
        by: By<'_>,
        changes: &mut Changes,
    ) -> PolicyText {
        known.seq = self.of(&known.policy_id).map(|each| each.seq).max().unwrap_or(0) + 1;
        (known.changed_us, known.log_index) = (at.time_us, at.index);
        let is_new = known.state == TextState::Waiting;
        let text = self.text(&known.digest).filter(|_| is_new).unwrap_or_default();
        let row = vec![
            Cell::text(known.policy_id.clone()),
            Cell::Int(known.seq.into()),
            Cell::text(known.digest.clone()),
            Cell::text(known.name.clone()),
            Cell::text(known.state.as_str()),
            Cell::text(by.actor),
            Cell::text(by.reason),
            Cell::text(text),
            Cell::Time(at.time_us),
            Cell::Int(at.index as i64),
        ];
        changes.append("policy_text", row);
        let key = (known.policy_id.clone(), known.digest.clone());
        self.all.insert(key, Arc::new(known.clone()));
        known
    }
}

fn check_actor(actor: &str) -> Result<(), Refusal> {
    if actor.trim().is_empty() || actor.len() > ACTOR_BYTES_MAX {
        let said = format!("say who does it, in at most {ACTOR_BYTES_MAX} bytes");
        return Err(Refusal::invalid(said));
    }
    Ok(())
}
