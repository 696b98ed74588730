//! Which findings wait for a check-in, and for how long: the table `check_in` of the escalation policy.

use super::Uncertain;
use crate::linkage::check_name;
use crate::{LinkageError, Minute, linkage_texts as texts};
use serde::{Deserialize, Serialize};

/// How long a case may wait in all.
const FALL_S_MAX: u32 = 90;
const STILLNESS_S_MAX: u32 = 1_800;
/// It must end while the check-in is still remembered.
const AGAIN_S_MAX: u32 = 20 * 3_600;
pub(super) const LIMIT_WITHIN_S_MAX: u32 = 31 * 86_400;
const LIST_MAX: usize = 16;

/// Whose consent to check-ins counts, as `rescue_note.check_in` records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Consent {
    /// Only those who have agreed are asked.
    Recorded,
    /// Everybody is asked who has not refused.
    Presumed,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Waits {
    /// 0 leaves a stage out.
    pub resident_s: u32,
    pub family_s: u32,
    /// From and until when nobody is asked.
    #[serde(default)]
    pub quiet: Option<[Minute; 2]>,
}

/// So many calls to one number within this time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallLimit {
    pub calls: u32,
    pub within_s: u32,
}

/// Without `fall` and `stillness`, nobody is asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CheckInPolicy {
    pub consent: Consent,
    /// The receiver of the webhook passes prompts on.
    pub webhook: bool,
    /// The kinds of devices that can ask about stillness.
    pub device_kinds: Vec<String>,
    /// After "I am well", a home that a model found still is asked again when it has stayed so for this long.
    pub again_s: u32,
    pub call_limits: Vec<CallLimit>,
    pub fall: Option<Waits>,
    pub stillness: Option<Waits>,
}

impl Default for CheckInPolicy {
    fn default() -> Self {
        // Aliyun allows a call a minute. Huawei advises the other two, lest carriers block the caller.
        let limits = [(1, 60), (3, 86_400), (10, 30 * 86_400)];
        Self {
            consent: Consent::Recorded,
            webhook: false,
            device_kinds: vec!["wear".to_owned()],
            again_s: 12 * 3_600,
            call_limits: limits.map(|(calls, within_s)| CallLimit { calls, within_s }).to_vec(),
            fall: None,
            stillness: None,
        }
    }
}

impl CheckInPolicy {
    /// That of a new cluster: whoever has agreed is asked, through the channels that there are.
    pub fn initial() -> Self {
        let waits = |resident_s, family_s| Some(Waits { resident_s, family_s, quiet: None });
        Self { fall: waits(50, 30), stillness: waits(900, 840), ..Self::default() }
    }

    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn waits(&self, finding: Uncertain) -> Option<&Waits> {
        match finding {
            Uncertain::Fall => self.fall.as_ref(),
            Uncertain::Stillness | Uncertain::Whereabouts => self.stillness.as_ref(),
        }
    }

    pub(crate) fn check(&self) -> Result<(), LinkageError> {
        let fail = |why| Err(LinkageError(why));
        for (finding, most_s) in
            [(Uncertain::Fall, FALL_S_MAX), (Uncertain::Stillness, STILLNESS_S_MAX)]
        {
            let (name, Some(waits)) = (finding.as_str(), self.waits(finding)) else { continue };
            if !(1..=most_s).contains(&waits.resident_s.saturating_add(waits.family_s)) {
                return fail(texts::check_in_waits(name, most_s));
            }
        }
        if !(1..=AGAIN_S_MAX).contains(&self.again_s) {
            return fail(texts::check_in_again(AGAIN_S_MAX));
        }
        let is_possible =
            |it: &CallLimit| it.calls > 0 && (1..=LIMIT_WITHIN_S_MAX).contains(&it.within_s);
        if !self.call_limits.iter().all(is_possible) {
            return fail(texts::check_in_call_limits());
        }
        if self.call_limits.len().max(self.device_kinds.len()) > LIST_MAX {
            return fail(texts::check_in_lists(LIST_MAX));
        }
        self.device_kinds.iter().try_for_each(|kind| check_name("a kind of device", kind))
    }
}
