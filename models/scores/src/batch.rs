//! Scores of one model version, as the leader's scorer writes them into the log.

use crate::{ScoreAlert, ScoreRecord};
use schema::table::Cell;
use schema::{EntityKind, Text};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScoreBatch {
    pub model: String,
    pub version: String,
    pub model_sha256: String,
    pub entity_kind: EntityKind,
    /// `site:TABLE` if the entities are the rows of a declared table. The log does not have it, since the model does.
    #[serde(skip)]
    pub site_entity: Option<String>,
    /// The case that a score with a `finding` opens.
    pub alert: Option<ScoreAlert>,
    /// The names of bands and reasons. Scores refer to them by position.
    pub names: Vec<String>,
    pub scores: Vec<EntityScore>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EntityScore {
    pub entity: String,
    /// Empty if the entity has no known place.
    pub region: String,
    pub score: f32,
    pub band: u32,
    /// Name, value, contribution.
    pub reasons: Vec<(u32, f64, f64)>,
    /// Set for residents only, whose scores are also written to `risk_score`.
    pub feature_hash: String,
    /// The applied index at which the features were read.
    pub read_index: u64,
    pub scored_us: i64,
    /// Set if the score opens a case.
    pub finding: Option<Finding>,
    /// The log has it beside the batch, from level 17 on.
    #[serde(skip)]
    pub basis: Basis,
}

/// What a score rests on. A score from before level 17 has the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    pub measured: u16,
    pub features: u16,
    /// When this changes, the stored reasons are out of date.
    pub digest: u32,
}

impl Basis {
    /// The share of the features that were measured.
    pub fn coverage(self) -> Option<f64> {
        (self.features > 0).then(|| f64::from(self.measured) / f64::from(self.features))
    }
}

/// What a case says of the score that opened it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The end of the window that a sequence model scored; 0 for other models.
    pub event_us: i64,
    /// What raised the score most, in the manifest's words.
    pub reasons: Vec<Text>,
}

impl ScoreBatch {
    /// Gives each score its basis, in order.
    pub fn set_bases(&mut self, bases: &[Basis]) {
        for (score, basis) in self.scores.iter_mut().zip(bases) {
            score.basis = *basis;
        }
    }

    /// The position of a name in `names`, where it is added if it is new.
    pub fn name_id(&mut self, name: &str) -> u32 {
        let known = self.names.iter().position(|each| each == name);
        known.unwrap_or_else(|| {
            self.names.push(name.to_owned());
            self.names.len() - 1
        }) as u32
    }

    pub fn entity_name(&self) -> &str {
        self.site_entity.as_deref().unwrap_or(self.entity_kind.as_str())
    }

    pub fn name(&self, id: u32) -> &str {
        self.names.get(id as usize).map_or("", String::as_str)
    }

    /// One score with all names written out, which is how the log holds it below level 8.
    pub fn record(&self, score: &EntityScore) -> ScoreRecord {
        let reason = |&(name, value, part)| (self.name(name).to_owned(), value, part);
        ScoreRecord {
            resident_key: score.entity.clone(),
            model: self.model.clone(),
            version: self.version.clone(),
            model_sha256: self.model_sha256.clone(),
            score: f64::from(score.score),
            band: self.name(score.band).to_owned(),
            reasons: score.reasons.iter().map(reason).collect(),
            feature_hash: score.feature_hash.clone(),
            read_index: score.read_index,
            scored_us: score.scored_us,
            alert: self.alert.clone().filter(|_| score.finding.is_some()),
        }
    }

    /// The inverse of [`Self::record`], for a score that was proposed just before level 8 was agreed.
    pub fn of_record(record: ScoreRecord, region: String) -> Self {
        let mut batch = Self {
            model: record.model,
            version: record.version,
            model_sha256: record.model_sha256,
            entity_kind: EntityKind::Resident,
            site_entity: None,
            alert: record.alert,
            names: Vec::new(),
            scores: Vec::new(),
        };
        let reasons = record.reasons.iter();
        let score = EntityScore {
            entity: record.resident_key,
            region,
            score: record.score as f32,
            band: batch.name_id(&record.band),
            reasons: reasons
                .map(|(name, value, part)| (batch.name_id(name), *value, *part))
                .collect(),
            feature_hash: record.feature_hash,
            read_index: record.read_index,
            scored_us: record.scored_us,
            finding: batch.alert.is_some().then(Finding::default),
            basis: Basis::default(),
        };
        batch.scores.push(score);
        batch
    }

    /// Writes a score to the table `score`, and a resident's to `risk_score` as well.
    pub(crate) fn write_rows(
        &self,
        score: &EntityScore,
        (log_index, seq): (u64, u32),
        changes: &mut schema::Changes,
    ) {
        let row = self.record(score).into_row(log_index, score.basis.coverage());
        if self.entity_kind == EntityKind::Resident {
            changes.append("risk_score", &row);
        }
        changes.append("score", self.score_row(score, row, seq));
    }

    /// The row of the table `score` for a score that has no position in the log yet.
    pub fn unstored_row(&self, score: &EntityScore) -> [Cell; 13] {
        self.score_row(score, self.record(score).into_row(0, score.basis.coverage()), 0)
    }

    fn score_row(&self, score: &EntityScore, row: [Cell; 12], seq: u32) -> [Cell; 13] {
        let [entity, model, version, ts, value, band, reasons, .., log_index, coverage] = row;
        let kind = Cell::text(self.entity_name());
        let region = if score.region.is_empty() { Cell::Null } else { Cell::text(&score.region) };
        let (seq, read_index) = (Cell::Int(seq.into()), Cell::Int(score.read_index as i64));
        [
            log_index, seq, model, version, entity, kind, region, ts, value, band, reasons,
            read_index, coverage,
        ]
    }
}
