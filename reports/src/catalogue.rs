//! The reports that come with the product.

use crate::{Error, Metrics, Report};
use std::sync::LazyLock;

const DEFINITIONS: &[&str] = &[
    include_str!("../catalogue/elder-pyramid.toml"),
    include_str!("../catalogue/alone-unguarded.toml"),
    include_str!("../catalogue/hazard-funnel.toml"),
    include_str!("../catalogue/living-environment.toml"),
    include_str!("../catalogue/alert-response.toml"),
    include_str!("../catalogue/alert-sla.toml"),
    include_str!("../catalogue/false-cases.toml"),
    include_str!("../catalogue/case-thresholds.toml"),
    include_str!("../catalogue/service-gap.toml"),
    include_str!("../catalogue/events-daily.toml"),
    include_str!("../catalogue/fall-risk.toml"),
    include_str!("../catalogue/device-health.toml"),
    include_str!("../catalogue/subsidy-match.toml"),
    include_str!("../catalogue/region-rollup.toml"),
    include_str!("../catalogue/people-groups.toml"),
    include_str!("../catalogue/list-check.toml"),
    include_str!("../catalogue/visits-due.toml"),
    include_str!("../catalogue/grid-balance.toml"),
    include_str!("../catalogue/home-danger.toml"),
    include_str!("../catalogue/evacuation.toml"),
    include_str!("../catalogue/fall-reach.toml"),
    include_str!("../catalogue/canteen-use.toml"),
    include_str!("../catalogue/service-use.toml"),
    include_str!("../catalogue/hardship-unasked.toml"),
    include_str!("../catalogue/take-up.toml"),
    include_str!("../catalogue/contribution-check.toml"),
    include_str!("../catalogue/paid-twice.toml"),
    include_str!("../catalogue/inspection-list.toml"),
    include_str!("../catalogue/organisation-activity.toml"),
    include_str!("../catalogue/provider-quality.toml"),
    include_str!("../catalogue/cemetery-runway.toml"),
    include_str!("../catalogue/funeral-steps.toml"),
    include_str!("../catalogue/site-coverage.toml"),
    include_str!("../catalogue/site-choice.toml"),
    include_str!("../catalogue/site-plan.toml"),
    include_str!("../catalogue/site-demand.toml"),
    include_str!("../catalogue/population-projection.toml"),
    include_str!("../catalogue/population-needs.toml"),
    include_str!("../catalogue/visit-routes.toml"),
    include_str!("../catalogue/demand-forecast.toml"),
    include_str!("../catalogue/organisation-survival.toml"),
    include_str!("../catalogue/subsidy-budget.toml"),
    include_str!("../catalogue/case-league.toml"),
    include_str!("../catalogue/case-screen.toml"),
    include_str!("../catalogue/report-burden.toml"),
];

// A definition that does not parse would be missing here; a test holds that none is.
static CATALOGUE: LazyLock<Vec<Report>> =
    LazyLock::new(|| DEFINITIONS.iter().filter_map(|text| Report::parse(text).ok()).collect());

/// The hand-written reports. [`Metrics`] also has the generated ones.
pub fn catalogue() -> &'static [Report] {
    &CATALOGUE
}

/// The report of that id, or the nearest name in the error.
pub fn find(id: &str) -> Result<&'static Report, Error> {
    let written = catalogue().iter().find(|report| report.id == id);
    written.map_or_else(|| Metrics::shipped()?.report(id), Ok)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn every_definition_parses_and_binds_its_defaults() {
        for text in DEFINITIONS {
            let report = Report::parse(text).unwrap();
            let binding = report
                .bind(&BTreeMap::new(), 1_800_000_000_000_000, &schema::Zone::DEFAULT)
                .unwrap();
            assert_eq!(binding.values.len(), report.parameters.len());
            // A brace before a quote begins a struct of DuckDB's, one before a letter a table that was not put in.
            let mut braces = report.sql.split('{').skip(1);
            let is_whole = braces.all(|rest| !rest.starts_with(|sign: char| sign.is_alphabetic()));
            assert!(!report.charts.is_empty() && is_whole, "{}", report.id);
        }
        assert_eq!(catalogue().len(), DEFINITIONS.len());
    }

    #[test]
    fn ids_are_unique_and_the_nearest_is_named() {
        for (at, report) in catalogue().iter().enumerate() {
            assert!(catalogue()[..at].iter().all(|other| other.id != report.id));
        }
        let said = find("elder-pyramide").unwrap_err().to_string();
        assert_eq!(said, "no report is called `elder-pyramide`: did you mean `elder-pyramid`?");
    }
}
