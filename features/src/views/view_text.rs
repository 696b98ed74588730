//! A view in the words of its TOML text, which are also what is stored of it.

use serde::{Deserialize, Serialize};

use crate::expressions::Expression;
use crate::sequences::Sequence;
use crate::views::chronicle::{RowsColumn, RowsError};
use crate::views::column::Transform;
use crate::views::view::{
    FeatureDef, FeatureError, FeatureView, Head, RequestValue, Source, ViewError,
};
use crate::{Joined, ModelScore};
use schema::Selection;

/// What a feature's `kind` says when it means every kind.
const ANY_KIND: &str = "any";

/// A view as it is written.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ViewText {
    pub(crate) name: String,
    pub(crate) entity: String,
    pub(crate) version: u32,
    #[serde(default)]
    pub(crate) exact_rows: Option<bool>,
    #[serde(default)]
    pub(crate) exact_quantiles: Option<bool>,
    #[serde(default)]
    pub(crate) utc_offset_h: i8,
    #[serde(default)]
    pub(crate) request: Vec<RequestValue>,
    #[serde(default)]
    pub(crate) helper: Vec<FeatureText>,
    pub(crate) feature: Vec<FeatureText>,
}

/// A feature as it is written: from a window, from rows, from a column, or from other features.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FeatureText {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) kind: Option<String>,
    #[serde(default)]
    pub(crate) rows: Option<String>,
    #[serde(default)]
    pub(crate) of: Option<String>,
    #[serde(default)]
    pub(crate) via: Option<String>,
    #[serde(default, rename = "where")]
    pub(crate) filter: Option<toml::Value>,
    #[serde(default)]
    pub(crate) newest: Option<std::num::NonZeroU32>,
    #[serde(default)]
    pub(crate) score: Option<String>,
    #[serde(default)]
    pub(crate) aggregate: Option<String>,
    #[serde(default)]
    pub(crate) window: Option<String>,
    #[serde(default)]
    pub(crate) hour: Option<u8>,
    #[serde(default)]
    pub(crate) column: Option<String>,
    #[serde(default)]
    pub(crate) transform: Option<String>,
    #[serde(default)]
    pub(crate) expression: Option<String>,
    #[serde(default)]
    pub(crate) default: f64,
    #[serde(default)]
    pub(crate) ttl_us: Option<i64>,
    #[serde(default)]
    pub(crate) seconds: Option<f64>,
    #[serde(default)]
    pub(crate) samples: Option<u32>,
    #[serde(default)]
    pub(crate) rate_hz: Option<f64>,
    #[serde(default)]
    pub(crate) stride_s: Option<f64>,
    #[serde(default)]
    pub(crate) max_gap_s: Option<f64>,
    #[serde(default)]
    pub(crate) channels: Option<Vec<String>>,
    #[serde(default)]
    pub(crate) record: Option<String>,
    #[serde(default)]
    pub(crate) key: Option<String>,
    #[serde(default)]
    pub(crate) entity: Option<String>,
}

impl TryFrom<ViewText> for FeatureView {
    type Error = ViewError;

    fn try_from(text: ViewText) -> Result<Self, ViewError> {
        let features =
            text.feature.into_iter().map(FeatureDef::try_from).collect::<Result<_, _>>()?;
        let head = Head {
            name: &text.name,
            entity: &text.entity,
            exact_rows: text.exact_rows,
            exact_quantiles: text.exact_quantiles,
            version: text.version,
            utc_offset_h: text.utc_offset_h,
            request: text.request,
            helpers: text.helper.into_iter().map(FeatureDef::try_from).collect::<Result<_, _>>()?,
        };
        Self::new(head, features)
    }
}

impl From<FeatureView> for ViewText {
    fn from(view: FeatureView) -> Self {
        let feature = view.features().iter().cloned().map(FeatureText::from).collect();
        Self {
            name: view.name().to_owned(),
            entity: view.entity_name().to_owned(),
            exact_rows: view.exact_rows(),
            exact_quantiles: view.exact_quantiles(),
            version: view.version(),
            utc_offset_h: view.utc_offset_h(),
            request: view.request_and_categories().to_vec(),
            helper: view.helpers().iter().cloned().map(FeatureText::from).collect(),
            feature,
        }
    }
}

impl TryFrom<FeatureText> for FeatureDef {
    type Error = ViewError;

    fn try_from(text: FeatureText) -> Result<Self, ViewError> {
        text.definition().map_err(|why| ViewError::Feature { feature: text.name, why })
    }
}

/// Whether a view reads records or other entities, or names a category. Version 1.1 cannot read such a text.
pub fn has_record_terms(text: &str) -> bool {
    let Ok(view) = toml::from_str::<ViewText>(text) else { return false };
    let has_category = view.request.iter().any(|it| it.category);
    has_category
        || view.feature.iter().chain(&view.helper).any(|it| {
            let formulas =
                [it.filter.as_ref().and_then(toml::Value::as_str), it.expression.as_deref()];
            let has_literal = formulas.into_iter().flatten().any(|formula| formula.contains('\''));
            has_literal || it.record.is_some() || it.entity.is_some()
        })
}

impl FeatureText {
    fn definition(&self) -> Result<FeatureDef, FeatureError> {
        let is_composite = self.key.as_deref().is_some_and(|it| it.contains(','));
        if self.entity.is_none() && !is_composite {
            return self.own_definition();
        }
        let own = Self { entity: None, via: None, default: 0.0, ttl_us: None, ..self.clone() };
        let joined =
            Joined::parse(self.entity.as_deref(), self.via.as_deref(), own.own_definition()?)?;
        Ok(self.with_source(Source::Joined(Box::new(joined)), None))
    }

    fn own_definition(&self) -> Result<FeatureDef, FeatureError> {
        let (source, selection) = match (&self.record, &self.key) {
            (Some(record), Some(key)) if self.kind.is_none() => {
                let filter = self.filter.as_ref().map(|it| it.as_str().unwrap_or_default());
                let selection = Selection::parse(record, key, self.of.as_deref(), filter)
                    .map_err(FeatureError::Record)?;
                let kind = Some(selection.kind().to_owned());
                match (Self { kind, of: None, filter: None, ..self.clone() }).source()? {
                    source @ Source::Window { .. } => (source, Some(selection)),
                    _ => return Err(FeatureError::Source),
                }
            }
            (None, None) => (self.source()?, None),
            _ => return Err(FeatureError::Source),
        };
        Ok(self.with_source(source, selection))
    }

    fn with_source(&self, source: Source, selection: Option<Selection>) -> FeatureDef {
        let default = if self.default.is_nan() { f64::NAN } else { self.default };
        FeatureDef { name: self.name.clone(), source, default, ttl_us: self.ttl_us, selection }
    }

    fn source(&self) -> Result<Source, FeatureError> {
        if let Some(model) = &self.score {
            let rest = Self {
                name: String::new(),
                score: None,
                via: None,
                default: 0.0,
                ttl_us: None,
                ..self.clone()
            };
            let score = ModelScore {
                model: model.clone(),
                via: self.via.as_deref().map(str::parse).transpose()?,
            };
            return (rest == Self::default())
                .then_some(Source::Score(score))
                .ok_or(FeatureError::Source);
        }
        if let Some(sequence) = Sequence::parse(self)? {
            return Ok(Source::Sequence(sequence));
        }
        if self.rows.is_some()
            || self.of.is_some()
            || self.via.is_some()
            || self.newest.is_some()
            || (self.filter.is_some() && self.kind.is_none())
        {
            return self.rows();
        }
        match (&self.kind, &self.aggregate, &self.column, &self.expression) {
            (Some(kind), Some(aggregate), None, None) if self.transform.is_none() => {
                let kind = if kind == ANY_KIND { None } else { Some(kind.parse()?) };
                let window = self.window.as_deref().map(str::parse).transpose()?;
                let filter = self
                    .filter
                    .as_ref()
                    .map(|it| it.as_str().unwrap_or_default().parse())
                    .transpose()?;
                Ok(Source::Window {
                    kind,
                    aggregate: aggregate.parse()?,
                    window,
                    hour: self.hour,
                    filter,
                })
            }
            (None, None, Some(column), None) if self.window.is_none() && self.hour.is_none() => {
                let transform =
                    self.transform.as_deref().map_or(Ok(Transform::Number), str::parse)?;
                Ok(Source::Column { path: crate::ColumnPath::of_feature(column)?, transform })
            }
            (None, None, None, Some(text))
                if self.window.is_none() && self.hour.is_none() && self.transform.is_none() =>
            {
                Ok(Source::Expression(Expression::parse(text)?))
            }
            _ => Err(FeatureError::Source),
        }
    }

    fn rows(&self) -> Result<Source, FeatureError> {
        let others = [&self.kind, &self.column, &self.transform, &self.expression];
        match (&self.rows, &self.of, &self.aggregate) {
            (Some(rows), Some(of), Some(aggregate))
                if others.iter().all(|other| other.is_none()) && self.hour.is_none() =>
            {
                let filter = self
                    .filter
                    .as_ref()
                    .map(|it| it.as_table().ok_or(RowsError::EmptyFilter))
                    .transpose()?;
                let mut of = RowsColumn::parse(rows, of, self.via.as_deref(), filter)?;
                of.newest = self.newest;
                let window = self.window.as_deref().map(str::parse).transpose()?;
                Ok(Source::Rows { of, aggregate: aggregate.parse()?, window })
            }
            _ => Err(FeatureError::Source),
        }
    }
}

impl From<FeatureDef> for FeatureText {
    fn from(def: FeatureDef) -> Self {
        let FeatureDef { name, source, default, ttl_us, selection } = def;
        let mut text = Self { name, default, ttl_us, ..Self::default() };
        match source {
            Source::Score(ModelScore { model, via }) => {
                (text.score, text.via) = (Some(model), via.map(|path| path.as_str().to_owned()));
            }
            Source::Window { kind, aggregate, window, hour, filter } => {
                text.filter = filter.map(|it| it.to_string().into());
                text.kind = Some(kind.as_ref().map_or(ANY_KIND, |kind| kind.as_str()).to_owned());
                text.aggregate = Some(aggregate.to_string());
                text.window = window.map(|over| over.to_string());
                text.hour = hour;
            }
            Source::Rows { of, aggregate, window } => {
                text.rows = Some(of.table().name.to_owned());
                text.of = Some(of.column().name.to_owned());
                text.via = of.via.map(|path| path.as_str().to_owned());
                text.filter = of.filter.written().cloned().map(Into::into);
                text.newest = of.newest;
                text.aggregate = Some(aggregate.to_string());
                text.window = window.map(|over| over.to_string());
            }
            Source::Column { path, transform } => {
                text.column = Some(path.as_str().to_owned());
                text.transform = Some(transform.to_string());
            }
            Source::Joined(joined) => {
                let Joined { entity, key, feature } = *joined;
                let via = Some(key.to_string());
                text = Self { via, default, ttl_us, entity, ..feature.into() };
            }
            Source::Sequence(sequence) => sequence.write(&mut text),
            Source::Expression(expression) => {
                text.expression = Some(expression.as_str().to_owned());
            }
        }
        if let Some(selection) = selection {
            (text.kind, text.filter) = (None, selection.filter().map(Into::into));
            (text.record, text.key, text.of) =
                (Some(selection.record), Some(selection.key), selection.of);
        }
        text
    }
}
