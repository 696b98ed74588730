//! Kinds of alerts that there are, for whoever writes one down: under a mistyped one a silence is none, and
//! a hazard has another's deadlines.

use super::Linkage;
use crate::{Alerts, Writer};
use std::collections::BTreeSet;

/// Of so many letters one may be wrong, and one always.
const LETTERS_A_SLIP: usize = 4;

impl Writer<'_> {
    /// Refuses a kind that nothing raises and that looks like one that something does.
    pub(super) fn check_kinds<'a>(
        &self,
        kinds: impl IntoIterator<Item = &'a String>,
    ) -> Result<(), String> {
        let known = known_kinds(self.alerts, self.watchers.kinds());
        for kind in kinds.into_iter().filter(|kind| !known.contains(kind.as_str())) {
            if let Some(meant) = nearest(kind, &known) {
                return Err(format!(
                    "no alert is of kind {kind:?}: did you mean {meant:?}? A new kind needs its rule first"
                ));
            }
        }
        Ok(())
    }
}

/// Kinds that no rule in force raises and that were never seen. A model may still raise them, or a rule that
/// is yet to come.
pub fn unknown_kinds<'a>(
    kinds: impl IntoIterator<Item = &'a String>,
    alerts: &Alerts,
    of_rules: BTreeSet<String>,
) -> Vec<String> {
    let known = known_kinds(alerts, of_rules);
    let unknown = kinds.into_iter().filter(|kind| !known.contains(kind.as_str()));
    unknown.cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

/// The built-in kinds, those of rules, and whatever was raised, by models too.
fn known_kinds(alerts: &Alerts, of_rules: BTreeSet<String>) -> BTreeSet<String> {
    let own = Linkage::default();
    let raised = alerts.kinds().chain(own.kinds()).cloned();
    raised.chain(of_rules).collect()
}

impl Linkage {
    /// Every kind that it names.
    pub fn kinds(&self) -> impl Iterator<Item = &String> {
        let of_policies = self.policies.iter().flat_map(|policy| &policy.kinds);
        of_policies.chain(self.same_hazard.iter().flatten())
    }
}

/// The known kind that was meant: but for a slip the same, or its beginning.
fn nearest<'a>(kind: &str, known: &'a BTreeSet<String>) -> Option<&'a str> {
    let written = kind.to_lowercase();
    let slips = |other: &str| strsim::osa_distance(&written, other);
    let near = known.iter().map(|other| (slips(other), other.as_str()));
    let meant = near.filter(|(slips, other)| {
        let allowed = (other.len().max(written.len()) / LETTERS_A_SLIP).max(1);
        *slips <= allowed || (!written.is_empty() && other.starts_with(&written))
    });
    meant.min().map(|(_, other)| other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_is_found_and_a_new_word_is_not_one() {
        let known = ["gas_leak", "sos", "smoke", "inactivity"].map(str::to_owned).into();
        for (written, meant) in [
            ("gasleak", Some("gas_leak")),
            ("gas_laek", Some("gas_leak")),
            ("gas", Some("gas_leak")),
            ("SOS", Some("sos")),
            ("fall_risk", None),
            ("frailty", None),
        ] {
            assert_eq!(nearest(written, &known), meant, "{written}");
        }
    }
}
