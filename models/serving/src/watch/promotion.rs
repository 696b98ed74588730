//! Whether a version may be promoted, by what was seen of it and what its manifest asks for.

use super::measure::{calibration, ks, psi, rate};
use crate::Serving;
use models::{Manifest, Package, WatchRules};
use scores::watched::{Groups, WatchedVersion};

/// Groups smaller than this say nothing about a rate.
const GROUP_SCORES_MIN: u64 = 30;
/// Outcomes without which a calibration is not asked about, where the manifest names no number.
const OUTCOMES_MIN: u64 = 100;

/// Every reason against promoting this version, in one line; fine where nothing is asked for. The
/// rules are those of its manifest, and of the configuration where the manifest is silent.
#[macros::boxed]
pub async fn may_be_promoted(serving: &Serving, model: &str, version: &str) -> Result<(), String> {
    check_skill(serving, model, version).await?;
    let manifest = manifest_of(serving, model, version).await?;
    let rules = manifest.map_or_default(|manifest| manifest.watch);
    let rules = fill(&serving.settings.watch, &rules);
    let seen = serving.host.state().scoring().watched.version(model, version).cloned();
    let objections = objections(&rules, &seen.unwrap_or_default());
    if objections.is_empty() {
        return Ok(());
    }
    Err(format!("model {model} {version} may not be promoted: {}", objections.join("; ")))
}

/// Refuses a version whose training found no skill. Unlike the other gates, this holds for a first version too.
#[macros::boxed]
pub async fn check_skill(serving: &Serving, model: &str, version: &str) -> Result<(), String> {
    match manifest_of(serving, model, version).await?.and_then(|manifest| manifest.no_skill) {
        Some(evidence) => Err(format!("model {model} {version} has no skill: {evidence}")),
        None => Ok(()),
    }
}

/// `None` for an unknown version.
async fn manifest_of(
    serving: &Serving,
    model: &str,
    version: &str,
) -> Result<Option<Manifest>, String> {
    if let Some(loaded) = serving.models.in_memory(model, version) {
        return Ok(Some(loaded.manifest().clone()));
    }
    Ok(package_of(serving, model, version).await?.map(|package| package.manifest().clone()))
}

/// Why a version's conversion was not compared with its library, if it was not.
#[macros::boxed]
pub async fn not_compared(
    serving: &Serving,
    model: &str,
    version: &str,
) -> Result<Option<String>, String> {
    if let Some(loaded) = serving.models.in_memory(model, version) {
        return Ok(loaded.declared_signature().not_compared.clone());
    }
    Ok(package_of(serving, model, version).await?.and_then(|it| it.signature().ok()?.not_compared))
}

async fn package_of(
    serving: &Serving,
    model: &str,
    version: &str,
) -> Result<Option<Package>, String> {
    let blob = serving.host.state().scoring().model(model, version).map(|record| record.blob);
    let Some(blob) = blob else { return Ok(None) };
    let bytes = serving.host.package(blob).await.map_err(|error| error.to_string())?;
    let read = tokio::task::spawn_blocking(move || {
        Package::from_bytes(&bytes).map(Some).map_err(|error| error.to_string())
    });
    read.await.unwrap_or_else(|error| Err(error.to_string()))
}

/// A manifest's rules, with the site's where it is silent.
fn fill(site: &config::Watch, own: &WatchRules) -> WatchRules {
    WatchRules {
        min_scores: own.min_scores.or(site.min_scores),
        psi_max: own.psi_max.or(site.psi_max),
        ks_max: own.ks_max.or(site.ks_max),
        missing_max: own.missing_max.or(site.missing_max),
        ece_max: own.ece_max.or(site.ece_max),
        group_ratio_min: own.group_ratio_min.or(site.group_ratio_min),
        ..own.clone()
    }
}

pub(super) fn objections(rules: &WatchRules, seen: &WatchedVersion) -> Vec<String> {
    let window = seen.window();
    let wanted = rules.min_scores.unwrap_or(0);
    if window.scores < wanted {
        return vec![format!(
            "{} scores were seen, watch.min_scores is {wanted}: let it run as shadow first",
            window.scores
        )];
    }
    let mut said = Vec::new();
    let mut over = |name: &str, what: &str, found: Option<f64>, most: Option<f64>| {
        if let (Some(found), Some(most)) = (found, most)
            && found > most
        {
            said.push(format!("{name} of {what} is {found:.4}, watch.{name}_max is {most}"));
        }
    };
    if let Some(reference) = &seen.reference {
        over("psi", "the score", psi(&reference.score, &window.score_bins), rules.psi_max);
        over("ks", "the score", ks(&reference.score, &window.score_bins), rules.ks_max);
        for (bins, counts) in reference.features.iter().zip(&window.features) {
            over("psi", &bins.name, psi(bins, &counts.bins), rules.psi_max);
            over("ks", &bins.name, ks(bins, &counts.bins), rules.ks_max);
            over("missing", &bins.name, rate(counts.missing, window.scores), rules.missing_max);
            over("stale", &bins.name, rate(counts.stale, window.scores), rules.stale_max);
        }
    }
    let least = rules.min_outcomes.unwrap_or(OUTCOMES_MIN);
    let found = calibration(&seen.calibration);
    if let Some(found) = found.filter(|found| found.outcomes >= least) {
        over("ece", "the outcomes", Some(found.ece), rules.ece_max);
        over("brier", "the outcomes", Some(found.brier), rules.brier_max);
    } else if let Some(least) = rules.min_outcomes {
        let known = found.map_or(0, |found| found.outcomes);
        said.push(format!("{known} outcomes are known, watch.min_outcomes is {least}"));
    }
    said.extend(rules.group_ratio_min.and_then(|least| unequal(&seen.groups, least)));
    said
}

/// The column whose groups are selected most unequally, where that is more than allowed.
fn unequal(groups: &Groups, least: f64) -> Option<String> {
    let mut worst: Option<(f64, String)> = None;
    let mut columns: Vec<&String> = groups.keys().map(|(column, _)| column).collect();
    columns.dedup();
    for column in columns {
        let rates: Vec<f64> = groups
            .iter()
            .filter(|((known, _), counts)| known == column && counts.scores >= GROUP_SCORES_MIN)
            .filter_map(|(_, counts)| rate(counts.selected, counts.scores))
            .collect();
        let highest = rates.iter().copied().fold(0.0, f64::max);
        let lowest = rates.iter().copied().fold(f64::INFINITY, f64::min);
        if rates.len() < 2 || highest <= 0.0 {
            continue;
        }
        let ratio = lowest / highest;
        if ratio < least && worst.as_ref().is_none_or(|(known, _)| ratio < *known) {
            let said = format!(
                "groups of {column} are selected at {lowest:.4} to {highest:.4}, a ratio of {ratio:.4}; watch.group_ratio_min is {least}"
            );
            worst = Some((ratio, said));
        }
    }
    worst.map(|(_, said)| said)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::reference::of_rows;
    use scores::watched::{Counts, FeatureCounts, GroupCounts, Reference};
    use std::sync::Arc;

    fn seen(scores: &[u64], missing: u64) -> WatchedVersion {
        let rows: Vec<f32> = (0..1_000).map(|n| n as f32).collect();
        let own: Vec<f64> = (0..1_000).map(|n| f64::from(n) / 1_000.0).collect();
        let reference: Reference = of_rows("golden.csv", &["a".to_owned()], &rows, &own);
        let counts = Counts {
            scores: scores.iter().sum(),
            score_bins: scores.to_vec(),
            features: vec![FeatureCounts { bins: vec![1; 40], missing, stale: 0 }],
            ..Counts::default()
        };
        WatchedVersion {
            reference: Some(Arc::new(reference)),
            now: counts,
            ..WatchedVersion::default()
        }
    }

    #[test]
    fn a_version_that_has_drifted_is_held_back() {
        let rules =
            WatchRules { psi_max: Some(0.25), missing_max: Some(0.1), ..Default::default() };
        assert_eq!(objections(&rules, &seen(&[25; 40], 0)), [""; 0]);
        let mut moved = vec![0; 40];
        moved[39] = 1_000;
        let said = objections(&rules, &seen(&moved, 500)).join("; ");
        assert!(said.contains("psi of the score"), "{said}");
        assert!(said.contains("missing of a is 0.5000"), "{said}");
        assert_eq!(objections(&WatchRules::default(), &seen(&moved, 500)), [""; 0]);
        let wants = WatchRules { min_scores: Some(2_000), ..rules };
        assert!(objections(&wants, &seen(&[25; 40], 0))[0].contains("as shadow first"));
    }

    /// 28.3 % against 9.3 %, as in the mortgage data of the Boston Fed.
    #[test]
    fn groups_that_are_treated_unequally_are_named() {
        let mut version = seen(&[25; 40], 0);
        for (value, scores, selected) in [("yes", 339, 96), ("no", 2_041, 189)] {
            let counts = GroupCounts { scores, selected, ..GroupCounts::default() };
            version.groups.insert(("afam".to_owned(), value.to_owned()), counts);
        }
        let rules = WatchRules { group_ratio_min: Some(0.8), ..WatchRules::default() };
        let said = objections(&rules, &version).join("; ");
        assert!(said.contains("0.0926 to 0.2832, a ratio of 0.3270"), "{said}");
    }
}
