//! The `[figures]` of a generated report, derived from its measures.

use super::closed::{Choice, Closed, Steps};
use super::marks::{Figures, Quantile, Share, TotalRows};
use semantic::{Disclosure, LEVELS, Shape, Spec, Statement};

/// A row is kept without any figure only if this column is true: otherwise it proves that somebody is in its group.
pub(super) const IS_LISTED: &str = "_is_listed";
/// The measure that a form's row shows.
pub(super) const PICK: &str = "_pick";

impl Figures {
    pub(crate) fn refused(why: String) -> Self {
        Self { refusal: Some(why), is_generated: true, ..Self::default() }
    }

    pub(crate) fn generated(spec: &Spec, statement: &Statement) -> Self {
        let mut marks = Self {
            is_generated: true,
            private_groups: true,
            by: vec!["_position".into()],
            ..Self::default()
        };
        for (name, disclosure) in statement.disclosure.clone() {
            marks.mark(name, disclosure);
        }
        marks.statuses = spec
            .query
            .measures
            .iter()
            .map(|name| match spec.shape {
                Shape::Query => (name.clone(), format!("{name}_status")),
                Shape::Summary | Shape::Form => ("value".into(), "data_status".into()),
                _ => (name.clone(), "data_status".into()),
            })
            .collect();
        marks.statuses.dedup();
        for name in spec.query.measures.iter().filter(|_| spec.shape == Shape::Query) {
            let earlier = ["previous", "last_year"].map(|shift| format!("{name}_{shift}"));
            marks.statuses.extend(earlier.map(|it| (it.clone(), it + "_status")));
        }
        // A rank would place a hidden figure between two that are shown.
        let labels = statement.columns.iter().map(|it| it.name.clone());
        marks.beside = labels.filter(|name| !marks.shows(name) && name != "rank").collect();
        marks.total_rows =
            spec.query.total.then(|| TotalRows { row: "_row".into(), within: "_within".into() });
        let values = |values: &[&str]| {
            Closed::Values(values.iter().map(|it| Choice::Text((*it).to_owned())).collect())
        };
        let allowed = [
            ("region", Closed::Steps(Steps::Community)),
            ("since", Closed::Steps(Steps::MonthStart)),
            (
                "until",
                Closed::Steps(if statement.is_current { Steps::Today } else { Steps::MonthEnd }),
            ),
            ("period", values(&["month", "quarter", "year", "ytd"])),
            ("periods", Closed::Steps(Steps::Any)),
            ("level", values(LEVELS)),
        ];
        marks.allowed = allowed.map(|(name, closed)| (name.to_owned(), closed)).into();
        marks
    }

    fn mark(&mut self, name: String, disclosure: Disclosure) {
        match disclosure {
            Disclosure::Auxiliary => {}
            Disclosure::People => self.people.extend([(name, String::new())]),
            Disclosure::Sum { people, largest } => {
                self.sums.insert(name.clone(), people);
                self.largest.insert(name, largest);
            }
            Disclosure::Mean { people } => self.means.extend([(name, people)]),
            Disclosure::Quantile { people, at } => {
                self.quantiles.extend([(name, Quantile { of: people, at })]);
            }
            Disclosure::Ratio { part, whole, times } => {
                self.shares.extend([(name, Share { part, of: vec![whole], times })]);
            }
            derived => self.derived.extend([(name, derived)]),
        }
    }
}
