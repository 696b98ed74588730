//! Whether a new score is stored, and whether it opens a case.

use models::Manifest;
use schema::EntityKind;
use std::ops::BitOr;

/// The least change by time alone that is stored where the manifest states none: this much, or this share of a
/// score above 1. Without it, a model that reads `time_since_s` would store a score at every timer.
const MIN_CHANGE_BY_TIME: f64 = 0.01;

/// Why an entity is scored. The causes of a burst add up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Causes(u8);

impl Causes {
    pub(super) const NONE: Self = Self(0);
    pub(super) const LIVE_EVENT: Self = Self(1);
    /// An event that is replayed or too old to page anybody.
    pub(super) const PAST_EVENT: Self = Self(2);
    pub(super) const EVENT: Self = Self(3);
    /// A row that the entity reads has changed.
    pub(super) const ROW: Self = Self(4);
    /// Rows have changed, and it is not known yet whose.
    pub(super) const LOAD: Self = Self(8);
    pub(super) const TIME: Self = Self(16);
    /// Changes may have been missed: the leader or the version is new, or windows were backfilled.
    pub(super) const RECOVERY: Self = Self(32);
    /// The changed row is another model's score.
    pub(super) const SCORE: Self = Self(64);

    pub(super) fn of_table(table: &str) -> Self {
        if table == "score" { Self::ROW | Self::SCORE } else { Self::ROW }
    }

    pub(super) fn any(self, of: Self) -> bool {
        self.0 & of.0 != 0
    }
}

impl BitOr for Causes {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

/// A new score beside the stored one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transition {
    pub kind: EntityKind,
    pub causes: Causes,
    /// `None` if this version has not scored the entity yet.
    pub from: Option<f64>,
    pub to: f64,
    /// The entity's newest events were not live, so the silence after them means nothing.
    pub is_muted: bool,
}

impl Transition {
    /// Whether the score has crossed a threshold of the manifest's alert, in either direction.
    pub(super) fn crosses_alert(self, manifest: &Manifest) -> bool {
        let Some(alert) = &manifest.alert else { return false };
        alert.reached(self.to) != self.from.and_then(|from| alert.reached(from))
    }

    pub(super) fn is_worth_storing(self, manifest: &Manifest) -> bool {
        let Some(from) = self.from else { return true };
        let by_time = if self.causes == Causes::TIME {
            MIN_CHANGE_BY_TIME * from.abs().max(1.0)
        } else {
            0.0
        };
        let change = (self.to - from).abs();
        change > 0.0
            && (change >= manifest.scoring.min_change.unwrap_or(by_time)
                || manifest.band(from) != manifest.band(self.to)
                || self.crosses_alert(manifest))
    }

    /// Whether this rise of an entity's score to the alert threshold opens a case.
    pub(super) fn opens_case(
        self,
        state: &dyn scores::ScoringState,
        key: &str,
        manifest: &Manifest,
    ) -> bool {
        // Silence means nothing in a home whose residents have died or moved away.
        let is_vacated = || {
            !self.causes.any(Causes::LIVE_EVENT | Causes::ROW) && state.is_vacated(self.kind, key)
        };
        self.may_alert(manifest.alert.as_ref().is_some_and(|it| it.severity == "minor"))
            && !is_vacated()
    }

    /// Whether the cause of a rise to the alert threshold is one that opens a case.
    fn may_alert(self, is_minor: bool) -> bool {
        let Self { kind, causes, from, .. } = self;
        let is_live = causes.any(Causes::LIVE_EVENT);
        if self.is_muted && !is_live {
            return false;
        }
        if kind == EntityKind::Resident {
            if is_live && !is_minor {
                return true;
            }
            // Loading a year's examinations must wake nobody. During a load of rows or past events the cause
            // is uncertain, and only grave cases are raised.
            let is_uncertain = causes.any(Causes::LOAD | Causes::PAST_EVENT);
            let is_by_score = causes.any(Causes::SCORE) && !is_uncertain;
            let is_by_load =
                (causes.any(Causes::ROW) && !is_by_score) || (is_uncertain && is_minor);
            return from.is_some()
                && !is_by_load
                && (is_live || is_by_score || causes.any(Causes::TIME));
        }
        is_live || from.is_some() || (causes.any(Causes::ROW) && !kind.has_readings())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use EntityKind::{Application, Device, Dwelling, Resident};

    fn manifest(scoring: &str) -> Manifest {
        Manifest::parse(&format!(
            "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'dwelling'\nview = 'v'\nfeatures = ['a']\n\
             bands = [{{ name = 'high', min_score = 0.5 }}]\nscoring = {{ {scoring} }}\n\
             alert = {{ min_score = 0.8, kind = 'k', severity = 'minor' }}"
        ))
        .unwrap()
    }

    #[test]
    fn a_small_change_is_stored_only_where_it_crosses_a_band_or_the_threshold() {
        let is_stored = |scoring, causes, from, to| {
            let change =
                Transition { kind: Dwelling, causes, from: Some(from), to, is_muted: false };
            change.is_worth_storing(&manifest(scoring))
        };
        for (from, to, want) in
            [(0.2, 0.25, false), (0.2, 0.35, true), (0.49, 0.5, true), (0.8, 0.79, true)]
        {
            assert_eq!(
                is_stored("min_change = 0.1", Causes::LIVE_EVENT, from, to),
                want,
                "{from} {to}"
            );
        }
        assert!(!is_stored("", Causes::LIVE_EVENT, 0.2, 0.2));
        assert!(is_stored("", Causes::LIVE_EVENT, 0.2, 0.201));
        assert!(!is_stored("", Causes::TIME, 0.2, 0.201));
        assert!(is_stored("min_change = 0", Causes::TIME, 0.2, 0.201));
    }

    #[test]
    fn loads_replays_and_activations_open_no_case() {
        let low = Some(0.1);
        for (kind, causes, from, is_muted, want) in [
            (Device, Causes::LIVE_EVENT, None, false, true),
            (Device, Causes::PAST_EVENT, low, true, false),
            (Dwelling, Causes::RECOVERY, None, false, false),
            (Dwelling, Causes::RECOVERY, low, false, true),
            (Dwelling, Causes::TIME, low, false, true),
            (Dwelling, Causes::TIME, low, true, false),
            (Dwelling, Causes::ROW, None, false, false),
            (Application, Causes::ROW, None, false, true),
            (Application, Causes::LOAD, None, false, false),
            (Resident, Causes::LIVE_EVENT, low, false, true),
            (Resident, Causes::LIVE_EVENT, None, false, false),
            (Resident, Causes::LIVE_EVENT | Causes::ROW, low, false, false),
            (Resident, Causes::LIVE_EVENT | Causes::LOAD, low, false, false),
            (Resident, Causes::LIVE_EVENT | Causes::PAST_EVENT, low, false, false),
            (Resident, Causes::RECOVERY, low, false, false),
        ] {
            let rise = Transition { kind, causes, from, to: 0.9, is_muted };
            assert_eq!(rise.may_alert(true), want, "{rise:?}");
            assert!(rise.may_alert(false) || !causes.any(Causes::LIVE_EVENT), "{rise:?}");
        }
    }
}
