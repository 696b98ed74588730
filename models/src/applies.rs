//! For whom a version is: `[applies]` of the manifest, by values of its own features.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// By feature. A row counts where every feature that is named here has a fitting value; an empty list is for
/// everybody.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Applies(BTreeMap<String, Span>);

/// The values of one feature: those of `only`, and from `from` on, below `below`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Span {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub below: Option<f64>,
    /// Grades, or 0 and 1 of what is so or not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<f64>,
}

impl crate::Manifest {
    /// Its alert, unless that needs a percentage of a probability, or values that its features cannot have.
    pub fn possible_alert(&self) -> Option<&crate::Alert> {
        let alert = self.alert.as_ref()?;
        let is_probability =
            !self.bands.is_empty() && self.bands.iter().all(|it| it.min_score <= 1.0);
        let is_possible = |(name, span): (&str, &Span)| {
            let Some([least, most]) = self.demands.get(name).and_then(|it| it.range) else {
                return true;
            };
            let mut ends = span.only.iter().copied().chain(span.from).chain([least, most]);
            ends.any(|it| (least..=most).contains(&it) && span.holds(it as f32))
        };
        let mut spans = self.applies.spans().chain(alert.applies.spans());
        (!(is_probability && alert.min_score > 1.0) && spans.all(is_possible)).then_some(alert)
    }
}

impl Applies {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The features that are named, with their values.
    pub fn spans(&self) -> impl Iterator<Item = (&str, &Span)> {
        self.0.iter().map(|(name, span)| (name.as_str(), span))
    }

    pub fn of(&self, feature: &str) -> Option<&Span> {
        self.0.get(feature)
    }

    /// Whether a row with these feature names and values is covered.
    pub fn holds(&self, names: &[String], values: &[f32]) -> bool {
        let mut row = names.iter().zip(values);
        row.all(|(name, value)| self.of(name).is_none_or(|span| span.holds(*value)))
    }

    /// For people: `age from 60, female 1`. Empty where it is for everybody.
    pub fn told(&self) -> String {
        let parts: Vec<String> = self.spans().map(|(name, span)| span.told(name)).collect();
        parts.join(", ")
    }

    /// Why it cannot stand in a manifest with these features.
    pub(crate) fn check(&self, features: &[String]) -> Result<(), String> {
        for (name, span) in self.spans() {
            if !features.iter().any(|feature| feature == name) {
                return Err(format!("applies names `{name}`, which is no feature"));
            }
            if !span.is_sound() {
                return Err(format!(
                    "applies.{name}: give from, below or only, as finite numbers that some value fits"
                ));
            }
        }
        Ok(())
    }
}

impl Span {
    /// As a model reads the value: a default counts like any other number.
    pub fn holds(&self, value: f32) -> bool {
        // A limit is rounded as the value was, so that 0.1 is from 0.1 on.
        let is_from = self.from.is_none_or(|from| value >= from as f32);
        let is_below = self.below.is_none_or(|below| value < below as f32);
        let is_one = |only: &f64| (*only as f32).to_bits() == (value + 0.0).to_bits();
        is_from && is_below && (self.only.is_empty() || self.only.iter().any(is_one))
    }

    /// For people, with the feature's name.
    pub fn told(&self, name: &str) -> String {
        let mut said = name.to_owned();
        if !self.only.is_empty() {
            let values: Vec<String> = self.only.iter().map(f64::to_string).collect();
            said = format!("{said} {}", values.join(" or "));
        }
        for (word, end) in [("from", self.from), ("below", self.below)] {
            if let Some(end) = end {
                said = format!("{said} {word} {end}");
            }
        }
        said
    }

    fn is_sound(&self) -> bool {
        let mut numbers = self.from.iter().chain(&self.below).chain(&self.only);
        let is_finite = numbers.all(|number| (*number as f32).is_finite());
        let says_something = *self != Self::default();
        let (from, below) = (self.from.unwrap_or(f64::MIN), self.below.unwrap_or(f64::MAX));
        let is_open = self.only.is_empty() || self.only.iter().any(|only| self.holds(*only as f32));
        is_finite && says_something && from < below && is_open
    }
}

#[cfg(test)]
mod tests {
    use crate::Manifest;

    fn manifest(applies: &str) -> Result<Manifest, String> {
        let text = format!(
            "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'resident'\nview = 'v'\n\
             features = ['age', 'alone']\n{applies}"
        );
        Manifest::parse(&text).map_err(|error| error.to_string())
    }

    #[test]
    fn an_alert_that_no_row_can_reach_is_not_possible() {
        let shipped = include_str!("../zoo/home_hazard_4/manifest.toml");
        let is_possible = |from: &str, to: &str| {
            assert!(shipped.contains(from));
            Manifest::parse(&shipped.replace(from, to)).unwrap().possible_alert().is_some()
        };
        assert!(is_possible("{ from = 0.4 }", "{ from = 100.0 }"));
        assert!(!is_possible("{ from = 0.4 }", "{ from = 120.0 }"));
        assert!(!is_possible("min_score = 0.9", "min_score = 90.9"));
    }

    #[test]
    fn a_version_says_for_whom_it_is() {
        let manifest =
            manifest("[applies]\nage = { from = 60, below = 99.5 }\nalone = { only = [1] }");
        let manifest = manifest.unwrap();
        assert_eq!(manifest.applies.told(), "age from 60 below 99.5, alone 1");
        let (age, alone) =
            (manifest.applies.of("age").unwrap(), manifest.applies.of("alone").unwrap());
        let held = [59.99, 60.0, 99.0, 99.5, f32::NAN].map(|value| age.holds(value));
        assert_eq!(held, [false, true, true, false, false]);
        assert_eq!([0.0, 1.0].map(|value| alone.holds(value)), [false, true]);
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest));
    }

    #[test]
    fn a_manifest_without_it_is_written_as_before() {
        let manifest = manifest("").unwrap();
        assert!(manifest.applies.is_empty() && manifest.applies.told().is_empty());
        assert!(!manifest.to_toml().unwrap().contains("applies"));
    }

    #[test]
    fn what_fits_nobody_is_refused() {
        for (applies, said) in [
            ("weight = { from = 60 }", "`weight`, which is no feature"),
            ("age = { from = 60, below = 60 }", "applies.age: give from, below or only"),
            ("age = { from = inf }", "applies.age"),
            ("age = {}", "applies.age"),
            ("alone = { only = [1], below = 1 }", "applies.alone"),
            ("age = { above = 60 }", "unknown field `above`"),
        ] {
            let error = manifest(&format!("[applies]\n{applies}")).unwrap_err();
            assert!(error.contains(said) && !error.contains('\n'), "{error}");
        }
    }
}
