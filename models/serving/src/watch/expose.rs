//! What was watched, as Prometheus text. The series are bounded: of the versions counted last, and
//! the first features of each.

use super::measure::{calibration, ks, mean, psi, rate};
use super::{SCORE, watched};
use crate::Serving;
use metrics::Scrape;
use scores::watched::WatchedVersion;

const VERSIONS_MAX: usize = 16;
const FEATURES_MAX: usize = 64;

pub fn expose(serving: &Serving, scrape: &mut Scrape, smallest_group: u64) {
    let mut versions = watched(serving);
    versions.sort_by_key(|(_, seen)| std::cmp::Reverse(seen.counted_us));
    versions.truncate(VERSIONS_MAX);
    for ((model, version), seen) in &versions {
        of_version(scrape, model, version, seen, smallest_group);
        if let Some(loaded) = serving.models.in_memory(model, version) {
            let skipped = loaded.lazy.get().map_or(0, |it| it.watch.skipped()) as f64;
            scrape.float("hearth_model_scores_skipped_total", &[model, version], skipped);
        }
    }
}

fn of_version(
    scrape: &mut Scrape,
    model: &str,
    version: &str,
    seen: &WatchedVersion,
    smallest_group: u64,
) {
    let labels = &[model, version];
    let window = seen.window();
    scrape.float("hearth_model_scores_total", labels, seen.total as f64);
    scrape.float("hearth_model_score_mean", labels, mean(window.score_sum, window.scores));
    if let Some(reference) = &seen.reference {
        let of_score = [model, version, SCORE];
        scrape.float(
            "hearth_model_drift_psi",
            &of_score,
            psi(&reference.score, &window.score_bins),
        );
        scrape.float("hearth_model_drift_ks", &of_score, ks(&reference.score, &window.score_bins));
        let features = reference.features.iter().zip(&window.features).take(FEATURES_MAX);
        for (bins, counts) in features {
            let labels = [model, version, bins.name.as_str()];
            scrape.float("hearth_model_drift_psi", &labels, psi(bins, &counts.bins));
            scrape.float("hearth_model_drift_ks", &labels, ks(bins, &counts.bins));
            let (missing, stale) =
                (rate(counts.missing, window.scores), rate(counts.stale, window.scores));
            scrape.float("hearth_model_missing_rate", &labels, missing);
            scrape.float("hearth_model_stale_rate", &labels, stale);
        }
    }
    for ((column, value), counts) in
        seen.groups.iter().filter(|(_, it)| it.scores >= smallest_group)
    {
        let labels = [model, version, column.as_str(), value.as_str()];
        scrape.float("hearth_model_group_scores_total", &labels, counts.scores as f64);
        let score = mean(counts.score_sum, counts.scores);
        scrape.float("hearth_model_group_score_mean", &labels, score);
        let selected = rate(counts.selected, counts.scores);
        scrape.float("hearth_model_group_selected_rate", &labels, selected);
        scrape.float("hearth_model_group_outcomes_total", &labels, counts.outcomes as f64);
        let came_true =
            rate(counts.positives, counts.outcomes).filter(|_| counts.outcomes >= smallest_group);
        scrape.float("hearth_model_group_outcome_rate", &labels, came_true);
    }
    if let Some(found) = calibration(&seen.calibration) {
        scrape.float("hearth_model_outcomes_total", labels, found.outcomes as f64);
        scrape.float("hearth_model_brier", labels, found.brier);
        scrape.float("hearth_model_ece", labels, found.ece);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use scores::watched::GroupCounts;

    #[test]
    fn each_series_is_told_once_with_its_labels() {
        let mut seen = WatchedVersion { total: 7, ..WatchedVersion::default() };
        let counts = GroupCounts { scores: 4, score_sum: 1_000_000_000, ..GroupCounts::default() };
        seen.groups.insert(("sex".to_owned(), "a\"b".to_owned()), counts);
        let mut scrape = Scrape::default();
        of_version(&mut scrape, "m", "1", &seen, 4);
        let text = scrape.into_text("g");
        let labels = r#"group="g",model="m",version="1""#;
        for (name, rest) in [
            ("hearth_model_scores_total", "} 7"),
            ("hearth_model_group_score_mean", r#",column="sex",value="a\"b"} 0.25"#),
        ] {
            let found: Vec<&str> = text.lines().filter(|line| line.starts_with(name)).collect();
            assert_eq!(found, [format!("{name}{{{labels}{rest}")]);
        }
    }
}
