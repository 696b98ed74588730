//! The `where` of a feature over events: `value > 100 and value <= 180`.

use std::fmt;
use std::str::FromStr;

use crate::views::view::FeatureError;
use schema::event::VALUE_MAX;
use schema::fixed;

/// Values in millionths. Equal conditions give equal filters, and so share their series.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventFilter {
    /// Both ends are included.
    pub min: i64,
    pub max: i64,
    /// `i64::MAX` for none.
    pub except: i64,
}

impl EventFilter {
    const ALL: Self = Self { min: -i64::MAX, max: i64::MAX, except: i64::MAX };

    pub fn matches(&self, micros: i64) -> bool {
        (self.min..=self.max).contains(&micros) && micros != self.except
    }

    fn and(mut self, condition: &str) -> Option<Self> {
        let rest = condition.trim().strip_prefix("value")?.trim_start();
        let (operator, number) = rest.split_at(rest.find(|it| !"<>=!".contains(it))?);
        let micros =
            fixed::to_micros(number.trim().parse().ok().filter(|it: &f64| it.abs() <= VALUE_MAX)?)?;
        match operator {
            ">" | ">=" => self.min = self.min.max(micros + i64::from(operator == ">")),
            "<" | "<=" => self.max = self.max.min(micros - i64::from(operator == "<")),
            "=" | "==" => (self.min, self.max) = (self.min.max(micros), self.max.min(micros)),
            "!=" if self.except == i64::MAX => self.except = micros,
            _ => return None,
        }
        (self.min <= self.max).then_some(self)
    }
}

impl FromStr for EventFilter {
    type Err = FeatureError;

    fn from_str(text: &str) -> Result<Self, FeatureError> {
        schema::category::with_codes(text)
            .ok_or(FeatureError::EventFilter)?
            .to_ascii_lowercase()
            .split(" and ")
            .try_fold(Self::ALL, Self::and)
            .ok_or(FeatureError::EventFilter)
    }
}

/// Part of a view's fingerprint, so the form must stay.
impl fmt::Display for EventFilter {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bounds =
            [(self.min, -1, ">", ">="), (self.max, 1, "<", "<="), (self.except, 0, "!=", "!=")];
        let stated = bounds.into_iter().filter(|bound| bound.0.abs() != i64::MAX);
        let parts = stated.map(|(micros, step, strict, inclusive)| {
            let (operator, micros) = if (micros + step) % 10 == 0 {
                (strict, micros + step)
            } else {
                (inclusive, micros)
            };
            format!("value {operator} {}", fixed::from_micros(micros))
        });
        out.write_str(&parts.collect::<Vec<_>>().join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_reads_back_and_keeps_its_edges() {
        let filter: EventFilter = "value<=2.5 AND value > -1 and value != 0".parse().unwrap();
        assert_eq!(filter.to_string(), "value > -1 and value <= 2.5 and value != 0");
        let taken = [-1_000_000, -999_999, 0, 2_500_000, 2_500_001].map(|it| filter.matches(it));
        assert_eq!(taken, [false, true, false, true, false]);
        for wrong in [
            "",
            "value",
            "value > nan",
            "unit == 1",
            "value > 2 and value < 1",
            "value < 1 or value > 2",
        ] {
            assert!(wrong.parse::<EventFilter>().is_err(), "{wrong}");
        }
    }
}
