//! Reasons in words that agree with the feature's value.
//!
//! A manifest gives one label for a feature, often a statement such as "lives alone". The view says whether
//! the number is a flag, a code, an amount or a length, and that decides what the label may claim.

use features::{Aggregate, Decay, Expression, FeatureView, Operation, Source, Step, Transform};
use models::Manifest;
use schema::dictionary::{Code, Described};
use schema::table::{Column, ColumnType};
use schema::{Text, dictionary};
use std::collections::BTreeMap;

/// A reason in both languages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Phrase {
    pub zh: String,
    pub en: String,
    /// The words say all there is to say: the feature's number is not to be shown beside them.
    pub is_complete: bool,
}

schema::messages! {
    model_phrase(chinese, english): "{chinese} / {english}", zh: "{chinese}", screen: "{english}";
}

impl Phrase {
    /// Chinese first, for a reader whose language is unknown.
    pub fn bilingual(&self) -> String {
        if self.zh == self.en { self.en.clone() } else { format!("{} / {}", self.zh, self.en) }
    }

    /// The same as a message, of which a screen shows one language.
    pub fn text(&self) -> Text {
        if self.zh == self.en { Text::from(&self.en) } else { model_phrase(&self.zh, &self.en) }
    }

    /// Appends the number, unless the words are complete.
    #[must_use]
    pub fn with_number(self, value: f64) -> Self {
        if self.is_complete {
            return self;
        }
        let value = (value * 1e3).round() / 1e3;
        let (zh, en) = (format!("{} ({value})", self.zh), format!("{} ({value})", self.en));
        Self { zh, en, is_complete: true }
    }
}

/// What a feature's number stands for.
#[derive(Clone, Copy, Debug)]
enum Scale {
    /// 1 or 0.
    Flag,
    /// A flag for one of a column's two codes, with the other code, which 0 stands for.
    OneOfTwo(&'static Described, &'static Code),
    Coded(&'static Described),
    /// A count or a degree: 0 is none.
    Amount,
    /// A root, which has no unit that a reader knows. 0 is none.
    Root,
    /// 0 is a value like any other.
    Measurement,
    /// The length of a text or a sequence.
    Length,
}

/// The scales of a view's features, by name.
#[derive(Debug, Default)]
pub(crate) struct Wording(BTreeMap<String, Scale>);

impl Wording {
    pub(crate) fn of(view: &FeatureView) -> Self {
        let mut wording = Self::default();
        // An expression reads only what is defined before it.
        for feature in view.helpers().iter().chain(view.features()) {
            let scale = wording.of_source(&feature.source);
            wording.0.insert(feature.name.clone(), scale);
        }
        wording
    }

    /// The reason for a measured value. A feature without a label goes by its name.
    pub(crate) fn phrase(&self, manifest: &Manifest, feature: &str, value: f64) -> Phrase {
        let words = manifest.reasons.get(feature);
        let label = words.map_or((feature, feature), |it| (it.zh.as_str(), it.en.as_str()));
        let alone =
            |is_complete| Phrase { zh: label.0.to_owned(), en: label.1.to_owned(), is_complete };
        let scale = self.scale(feature);
        if let Scale::Coded(column) = scale
            && let Some(code) = column.codes.iter().find(|it| it.value.parse::<f64>() == Ok(value))
        {
            return stated(label, &code.words.zh, &code.words.en);
        }
        let whole = (value.fract() == 0.0).then_some(value as i64);
        match (scale, whole) {
            (Scale::Flag | Scale::OneOfTwo(..), Some(1)) if words.is_none() => {
                stated(label, "是", "yes")
            }
            (Scale::Flag | Scale::OneOfTwo(..), Some(1)) | (Scale::Length, _) => alone(true),
            (Scale::Flag, Some(0)) => stated(label, "否", "no"),
            (Scale::OneOfTwo(column, other), Some(0)) => {
                let heading = (column.words.zh.as_str(), column.words.en.as_str());
                stated(heading, &other.words.zh, &other.words.en)
            }
            // The negation leads in Chinese, so that scripts still find `zh / en` in the bilingual text.
            (Scale::Amount | Scale::Root, Some(0)) => Phrase {
                zh: format!("无：{}", label.0),
                en: format!("{}: none", label.1),
                is_complete: true,
            },
            _ => alone(matches!(scale, Scale::Root) && words.is_some()),
        }
    }

    fn scale(&self, name: &str) -> Scale {
        self.0.get(name).copied().unwrap_or(Scale::Measurement)
    }

    fn of_source(&self, source: &Source) -> Scale {
        use Aggregate::{Count, Episodes, Incidents, Last, LastMax, LastMin, Max, Min, Sum};
        match source {
            Source::Sequence(_) => Scale::Length,
            Source::Joined(joined) => self.of_source(&joined.feature.source),
            Source::Expression(expression) => self.of_expression(expression),
            Source::Column { path, transform } => {
                path.steps().last().map_or(Scale::Measurement, |step| {
                    of_column(step.table.name, &step.table.columns[step.column], transform)
                })
            }
            Source::Window { aggregate: Count | Sum | Episodes | Incidents, .. }
            | Source::Window {
                aggregate: Aggregate::Decayed(Decay::Sum | Decay::Count, _), ..
            }
            | Source::Rows { aggregate: Count | Sum, .. } => Scale::Amount,
            Source::Rows { of, aggregate: Last | Min | Max, .. } => {
                of_column(of.table().name, of.column(), &Transform::Number)
            }
            Source::Window {
                kind: Some(kind),
                aggregate: Last | LastMax | LastMin | Min | Max,
                ..
            } if kind.builtin().is_some_and(|kind| kind.measure().is_truth()) => Scale::Flag,
            Source::Window { .. } | Source::Rows { .. } | Source::Score(_) => Scale::Measurement,
        }
    }

    fn of_expression(&self, expression: &Expression) -> Scale {
        let mut stack: Vec<Scale> = Vec::new();
        for step in expression.steps() {
            let scale = match *step {
                Step::Number(number) if [0.0, 1.0].contains(&number) => Scale::Flag,
                Step::Number(_) => Scale::Amount,
                Step::Name(at) => self.scale(&expression.names()[at]),
                Step::Do(operation, count) => {
                    let operands = stack.split_off(stack.len().saturating_sub(count));
                    of_operation(operation, &operands)
                }
            };
            stack.push(scale);
        }
        stack.pop().unwrap_or(Scale::Measurement)
    }
}

fn stated(label: (&str, &str), zh: &str, en: &str) -> Phrase {
    Phrase {
        zh: format!("{}：{zh}", label.0), en: format!("{}: {en}", label.1), is_complete: true
    }
}

fn of_column(table: &str, column: &Column, transform: &Transform) -> Scale {
    let coded = dictionary::column(table, column.name).filter(|it| !it.codes.is_empty());
    match (transform, column.kind, coded) {
        (Transform::Text | Transform::Vector(_), ..) => Scale::Length,
        (Transform::Equals(word), _, Some(coded)) if !coded.open => {
            let own = dictionary::code_of(table, column.name, word).ok().flatten();
            let is_other = |it: &&Code| !it.value.is_empty() && Some(it.value.as_str()) != own;
            let mut others = coded.codes.iter().filter(is_other);
            match (others.next(), others.next()) {
                (Some(other), None) => Scale::OneOfTwo(coded, other),
                _ => Scale::Flag,
            }
        }
        (Transform::Equals(_) | Transform::OneOf(_), ..) | (_, ColumnType::Bool, _) => Scale::Flag,
        (Transform::Number, _, Some(coded)) => Scale::Coded(coded),
        // No points in a test are a result.
        (Transform::Length, ..) | (Transform::Number, ColumnType::Int, _)
            if !column.name.contains("score") && column.name != "total" =>
        {
            Scale::Amount
        }
        _ => Scale::Measurement,
    }
}

fn of_operation(operation: Operation, operands: &[Scale]) -> Scale {
    use Operation as Op;
    let values = &operands[usize::from(operation == Op::If).min(operands.len())..];
    let is_comparison = matches!(
        operation,
        Op::Less | Op::LessOrEqual | Op::Greater | Op::GreaterOrEqual | Op::Equal | Op::NotEqual
    );
    let keeps_flags = operation != Op::Add
        && values.iter().all(|it| matches!(it, Scale::Flag | Scale::OneOfTwo(..)));
    if is_comparison || operation == Op::IsMissing || keeps_flags {
        return Scale::Flag;
    }
    let coded = values.iter().find(|it| matches!(it, Scale::Coded(_)));
    let is_measured = values.iter().any(|it| matches!(it, Scale::Measurement));
    match (operation, coded) {
        (Op::If | Op::Coalesce, Some(coded)) => *coded,
        _ if operation == Op::Sqrt || values.iter().any(|it| matches!(it, Scale::Root)) => {
            Scale::Root
        }
        // `max(x - limit, 0)` is an excess.
        _ if is_measured && operation != Op::Max => Scale::Measurement,
        _ => Scale::Amount,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reason(model: &str, feature: &str, value: f64) -> String {
        let read = |file: &str| {
            let path = format!("{}/../zoo/{model}/{file}", env!("CARGO_MANIFEST_DIR"));
            std::fs::read_to_string(path).unwrap()
        };
        let wording = Wording::of(&FeatureView::parse(&read("view.toml")).unwrap());
        let manifest = Manifest::parse(&read("manifest.toml")).unwrap();
        wording.phrase(&manifest, feature, value).with_number(value).bilingual()
    }

    #[test]
    fn a_decayed_sum_of_0_is_none_and_a_mean_of_0_is_a_value() {
        let manifest = Manifest::bare("m", "1", models::Format::Onnx).unwrap();
        for (aggregate, want) in [("decayed_sum_1d", "a: none"), ("decayed_mean_1d", "a")] {
            let text = format!(
                "name = 'v'\nentity = 'dwelling'\nversion = 1\nfeature = [{{ name = 'a', kind = 'gas', aggregate = '{aggregate}' }}]"
            );
            let wording = Wording::of(&FeatureView::parse(&text).unwrap());
            assert_eq!(wording.phrase(&manifest, "a", 0.0).en, want);
        }
    }

    #[test]
    fn a_reason_agrees_with_its_value() {
        for (model, feature, value, end) in [
            ("fall_risk", "female", 0.0, "性别：男 / sex: male"),
            ("fall_risk", "female", 1.0, "性别为女性 / being a woman"),
            ("fall_risk", "lives_alone", 0.0, "独居：否 / lives alone: no"),
            ("fall_risk", "gait_aid", 0.0, "walks with an aid: no"),
            ("fall_risk", "falls_12m", 0.0, "twelve months: none"),
            ("fall_risk", "falls_12m", 1.0, "twelve months (1)"),
            ("fall_risk", "vision", 0.0, "poor eyesight: none"),
            ("fall_risk", "cognition_score", 0.0, "cognition test (0)"),
            ("fall_risk", "assessed_ability", 4.0, "ability: severely dependent"),
            ("fall_risk_2", "female", 0.0, "sex: male"),
            ("subsidy_triage", "disability_grade", 4.0, "certificate: mild"),
            ("home_hazard_4", "water_leak", 0.0, "a water leak: no"),
            ("home_hazard_4", "sos", 0.0, "was pressed: no"),
            ("home_hazard_4", "gas", 0.0, "gas in the air: none"),
            ("home_hazard_4", "heat", 3.16, "a high room temperature"),
            ("home_hazard_4", "stillness", 0.0, "long: none"),
            ("fall_detect_4", "wrist", 120.0, "the last half minute"),
            ("satisfaction", "comment", 10.0, "评价内容 / the comment"),
        ] {
            let reason = reason(model, feature, value);
            assert!(reason.ends_with(end), "{feature} = {value}: {reason}");
        }
    }
}
