//! What a model found of somebody becomes a case.

use super::State;
use super::attribution;
use super::pauses;
use crate::case_texts;
use cases::Raise;
use schema::{At, EntityKind, Text};
use scores::{Finding, ScoreBatch, ScoreRecord};

impl State {
    /// Results of the leader's scorer: replicated, where computation is not.
    pub(crate) fn store_scores(&mut self, at: At, mut batch: ScoreBatch) {
        let entity = self.scoring.model(&batch.model, &batch.version).map(|it| &it.entity);
        batch.site_entity = entity.filter(|it| it.starts_with(schema::site::PREFIX)).cloned();
        for score in self.scoring.scores.store(at, &batch, &mut self.changes) {
            let Some(finding) = &score.finding else { continue };
            match batch.entity_kind {
                EntityKind::Resident => {
                    self.raise_from_score(at, &batch.record(score), finding.event_us);
                }
                _ => self.raise_at_place(at, &batch, &batch.record(score), finding),
            }
        }
        crate::samples::after_scores(self, at, &batch);
        crate::tasks::after_scores(self, &batch);
    }

    /// One alert for a resident and kind while one is open. Who lives with them has their own: a finding is
    /// about one person, and told to those whom that one lets know.
    pub(crate) fn raise_from_score(&mut self, at: At, score: &ScoreRecord, event_us: i64) {
        let dwelling = self.homes().dwelling_of_resident(&score.resident_key).unwrap_or_default();
        let Some(raise) = case_of(self, score, dwelling.to_owned(), event_us) else { return };
        if let Some(open) = self.open_case(&raise.kind, &raise.resident) {
            return self.cases.casework.check_ins.confirm(&open, raise.level);
        }
        if let Some(of_home) = self.open_case(&raise.kind, &raise.dwelling) {
            let by = format!("{} {}", score.model, score.version);
            let about = (raise.resident.as_str(), &raise.reason);
            return self.write_cases(|cases| cases.add_finding(at, &of_home, &by, about));
        }
        pauses::raise_finding(self, at, raise);
    }

    /// Raises the case of an entity that is no resident, or adds to the open one.
    fn raise_at_place(
        &mut self,
        at: At,
        batch: &ScoreBatch,
        score: &ScoreRecord,
        finding: &Finding,
    ) {
        let (kind, key) = (batch.entity_kind, score.resident_key.as_str());
        let place = self.entities().place(kind, key);
        let site = place.case_site().unwrap_or_default();
        let Some(mut raise) = case_of(self, score, site, finding.event_us) else { return };
        if kind == EntityKind::Device && attribution::measures_body(self, key) {
            attribution::filing_of_body(self, key, &raise.kind).file(&mut raise);
        } else if let Some(resident) = place.resident {
            resident.clone_into(&mut raise.resident);
        } else if let Some(dwelling) = place.dwelling {
            // The case is about the whole home, and one with a rule's. It names the oldest who lives there.
            let oldest = self.oldest(self.homes().residents_of_dwelling(dwelling));
            oldest.unwrap_or_default().clone_into(&mut raise.resident);
            raise.concern_whole_home();
        } else if kind != EntityKind::Device {
            raise.resident = format!("{kind}:{key}");
        }
        raise.devices.extend((kind == EntityKind::Device).then(|| key.to_owned()));
        let value = if score.band.is_empty() {
            case_texts::score_without_band(format!("{:.4}", score.score))
        } else {
            raise.reason
        };
        let head = case_texts::score_of_entity(batch.entity_name(), key, value);
        raise.reason = Text::join([&head].into_iter().chain(&finding.reasons), "; ");
        pauses::raise_finding(self, at, raise);
    }

    /// The oldest of these residents who lives here.
    pub(crate) fn oldest<'a>(&self, residents: Vec<&'a str>) -> Option<&'a str> {
        let living = residents.into_iter().filter(|it| self.lives_here(it));
        living.min_by_key(|it| self.rows().text("resident", it, "birth_ym").unwrap_or("9999"))
    }

    /// Whether an entity concerns residents, and all of them have died or moved away.
    pub fn is_vacated(&self, kind: EntityKind, key: &str) -> bool {
        if kind == EntityKind::Resident {
            return !self.lives_here(key);
        }
        let residents = self.entities().residents(kind, key);
        !residents.is_empty() && !residents.iter().any(|it| self.lives_here(it))
    }
}

/// The case that a score asks for, about the entity itself.
fn case_of(state: &State, score: &ScoreRecord, dwelling: String, event_us: i64) -> Option<Raise> {
    let wanted = score.alert.as_ref()?;
    let detector = state.scoring.detector(&score.model, &score.version);
    let only_asks = detector.is_some_and(|it| score.score < it.ring_score);
    Some(Raise {
        kind: wanted.kind.clone(),
        severity: wanted.severity,
        level: if only_asks { schema::RESIDENT_ONLY } else { 1 },
        dwelling,
        resident: score.resident_key.clone(),
        evidence: Vec::new(),
        event_us,
        model: score.model.clone(),
        version: score.version.clone(),
        reason: case_texts::score_in_band(format!("{:.4}", score.score), &score.band),
        devices: Vec::new(),
        suppressed_by: String::new(),
    })
}
