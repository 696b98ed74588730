//! Findings that are too weak to ring for, and are put to the resident where that is possible.

use super::{Uncertain, stages};
use crate::{Hazard, RULES, Raise, Writer};
use schema::At;

/// Takes a finding of the level [`schema::RESIDENT_ONLY`]. False if nobody can be asked now.
pub(crate) fn prompt(cases: &mut Writer<'_>, at: At, raise: Raise) -> bool {
    let hazard = Hazard { kind: &raise.kind, severity: raise.severity, level: raise.level };
    let Some(finding) = stages::uncertain(cases, hazard, &raise.model, &raise.devices) else {
        return false;
    };
    if let Some(open) = cases.open_case_for_new(hazard, raise.subject()) {
        // Of work that is done, only another fall makes a new round.
        if open.done_us().is_none() || finding == Uncertain::Fall {
            cases.raise(at, raise);
        }
        return true;
    }
    let case = cases.new_case(at, raise.clone());
    if cases.casework.linkage.check_in.waits(finding).is_none()
        || stages::residents_to_ask(cases, &case, finding).is_empty()
        || cases
            .silence_over((hazard, raise.model == RULES), case.place(), &raise.devices)
            .is_some()
    {
        return false;
    }
    if !stages::is_quiet(cases, finding) {
        cases.raise_anew(at, raise);
        return true;
    }
    if finding == Uncertain::Stillness && !raise.dwelling.is_empty() {
        cases.casework.check_ins.postponed.insert(raise.dwelling.clone(), raise);
    }
    false
}
