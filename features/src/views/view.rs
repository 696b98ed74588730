//! A feature view: a named, versioned list of numbers about one kind of entity, written as TOML.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::aggregates::aggregate::Aggregate;
use crate::expressions::{ClockField, Expression, ExpressionError, REQUEST_PREFIX};
use crate::sequences::Sequence;
use crate::views::chronicle::RowsColumn;
use crate::views::column::{ColumnPath, Transform};
use crate::views::plan::Plan;
pub use crate::views::request::RequestValue;
pub use crate::views::view_error::{FeatureError, ViewError};
use crate::views::view_text::{FeatureText, ViewText};
use crate::windows::window::Window;
use crate::{EventFilter, Join, Joined, ModelScore};
use schema::{EntityKind, KindName, Selection};

/// How many features a view may have.
pub const FEATURES_MAX: usize = 512;
/// The longest name of a view or a feature, in bytes.
pub const NAME_BYTES_MAX: usize = 64;
/// How many values of the request a view may name.
pub const REQUEST_VALUES_MAX: usize = 32;
/// The longest text of a view, in bytes.
pub const VIEW_TEXT_BYTES_MAX: usize = 256 * 1024;

/// A checked view. Its names and fingerprint are shared, so a vector costs no copy of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "ViewText", into = "ViewText")]
pub struct FeatureView {
    name: Arc<str>,
    entity: EntityKind,
    entity_name: Arc<str>,
    exact_rows: Option<bool>,
    exact_quantiles: Option<bool>,
    version: u32,
    utc_offset_h: i8,
    request: Vec<RequestValue>,
    /// One for each of `names`, then the helpers.
    features: Vec<FeatureDef>,
    names: Arc<[String]>,
    fingerprint: Arc<str>,
    plan: Plan,
    joins: Vec<Join>,
}

/// What a view says of itself beside its features.
#[derive(Clone, Debug, PartialEq)]
pub struct Head<'a> {
    pub name: &'a str,
    /// A type of entity, or `site:TABLE`.
    pub entity: &'a str,
    /// Without it, row aggregates read as many rows as the releases up to 4d47a23b did.
    pub exact_rows: Option<bool>,
    /// Without it, percentiles round each reading to three digits, as the releases up to e0ef926e did.
    pub exact_quantiles: Option<bool>,
    pub version: u32,
    /// What has to be added to UTC for the view's time of day, in hours.
    pub utc_offset_h: i8,
    pub request: Vec<RequestValue>,
    /// Values that expressions read and that are not part of the vector.
    pub helpers: Vec<FeatureDef>,
}

/// One feature of a view.
#[derive(Clone, Debug, PartialEq)]
pub struct FeatureDef {
    pub name: String,
    pub source: Source,
    /// The value where there is none.
    pub default: f64,
    /// A value older than this is marked stale.
    pub ttl_us: Option<i64>,
    /// The records that the readings of its window come from.
    pub selection: Option<Selection>,
}

/// Where the value of a feature comes from.
#[derive(Clone, Debug, PartialEq)]
pub enum Source {
    /// The readings of one kind (of every kind where it is `None`) in one window (over the whole
    /// life of the series where it is `None`).
    /// `hour` is of the day, in the view's time.
    Window {
        kind: Option<KindName>,
        aggregate: Aggregate,
        window: Option<Window>,
        hour: Option<u8>,
        filter: Option<EventFilter>,
    },
    /// The newest rows that the entity has in a table, over a window (however old where it is `None`).
    Rows {
        of: RowsColumn,
        aggregate: Aggregate,
        window: Option<Window>,
    },
    /// A cell of a register row.
    Column {
        path: ColumnPath,
        transform: Transform,
    },
    /// Arithmetic over features that stand before it, and over values of the request.
    Expression(Expression),
    /// The last seconds of one or more kinds, resampled.
    Sequence(Sequence),
    Score(ModelScore),
    /// A feature of another entity.
    Joined(Box<Joined>),
}

impl FeatureView {
    pub fn new(head: Head<'_>, mut features: Vec<FeatureDef>) -> Result<Self, ViewError> {
        let Head {
            name,
            entity: entity_name,
            exact_rows,
            exact_quantiles,
            version,
            utc_offset_h,
            mut request,
            helpers,
        } = head;
        let (entity, site_table) =
            (entity_name.parse()?, entity_name.strip_prefix(schema::site::PREFIX));
        check_name(name)?;
        if version == 0 {
            return Err(ViewError::Version);
        }
        if !(-12..=14).contains(&utc_offset_h) {
            return Err(ViewError::Offset(utc_offset_h));
        }
        check_request(&request)?;
        request.sort_by_key(|it| it.category);
        if let Some(helper) = helpers.iter().find(|it| it.sequence_shape().is_some()) {
            let why = FeatureError::Sequence("a sequence cannot be a helper".to_owned());
            return Err(ViewError::Feature { feature: helper.name.clone(), why });
        }
        let width = features.len();
        features.extend(helpers);
        for feature in &mut features {
            match &mut feature.source {
                Source::Column { path, transform } => {
                    path.bind(entity, site_table, transform);
                }
                Source::Rows { of, .. } => of.is_exact = exact_rows == Some(true),
                Source::Window { aggregate, .. } if exact_quantiles == Some(true) => {
                    aggregate.make_exact();
                }
                _ => {}
            }
        }
        if width == 0 || features.len() > FEATURES_MAX {
            return Err(ViewError::Count { view: name.to_owned(), got: features.len() });
        }
        let mut seen = BTreeSet::new();
        for feature in features[width..].iter().chain(&features[..width]) {
            check_name(&feature.name)?;
            let checked = if seen.contains(feature.name.as_str()) {
                Err(FeatureError::Twice)
            } else {
                feature.check(entity).and_then(|()| feature.check_inputs(&seen, &request))
            };
            checked.map_err(|why| ViewError::Feature { feature: feature.name.clone(), why })?;
            seen.insert(feature.name.as_str());
        }
        let names = features[..width].iter().map(|feature| feature.name.clone()).collect();
        Self {
            fingerprint: fingerprint(entity_name, utc_offset_h, &request, &features, width).into(),
            plan: Plan::of((entity, utc_offset_h), &features, width, &request),
            name: name.into(),
            entity,
            entity_name: entity_name.into(),
            exact_rows,
            exact_quantiles,
            version,
            utc_offset_h,
            request,
            features,
            names,
            joins: Vec::new(),
        }
        .joining()
    }

    /// Adds the joins, and what they compute to the fingerprint.
    fn joining(mut self) -> Result<Self, ViewError> {
        self.joins = Join::all_of(&self)?;
        for Join { key, view, positions } in &self.joins {
            let parts = format!("{} {key} {} {positions:?}", self.fingerprint, view.fingerprint);
            self.fingerprint = hex(&Sha256::digest(parts)).into();
        }
        Ok(self)
    }

    /// The other entities that it reads.
    pub fn joins(&self) -> &[Join] {
        &self.joins
    }

    /// Reads a view from its TOML text.
    pub fn parse(text: &str) -> Result<Self, ViewError> {
        if text.len() > VIEW_TEXT_BYTES_MAX {
            return Err(ViewError::Long { got: text.len() });
        }
        let text: ViewText =
            toml::from_str(text).map_err(|error| ViewError::Text(one_line(&error)))?;
        text.try_into()
    }

    /// The view as TOML text that [`FeatureView::parse`] reads back.
    pub fn to_toml(&self) -> Result<String, ViewError> {
        let text = toml::to_string(self).map_err(|error| ViewError::Text(error.to_string()))?;
        // Older clients read this text, and refuse a key that they do not know.
        Ok(text.replacen("\nhelper = []\n", "\n", 1))
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn shared_name(&self) -> &Arc<str> {
        &self.name
    }

    pub(crate) fn plan(&self) -> &Plan {
        &self.plan
    }

    pub fn entity(&self) -> EntityKind {
        self.entity
    }

    /// The type of entity as the view names it.
    pub fn entity_name(&self) -> &str {
        &self.entity_name
    }

    /// The declared table whose rows are its entities. Their readings are kept as those of devices.
    pub fn site_table(&self) -> Option<&str> {
        self.entity_name.strip_prefix(schema::site::PREFIX)
    }

    pub fn exact_quantiles(&self) -> Option<bool> {
        self.exact_quantiles
    }

    pub fn exact_rows(&self) -> Option<bool> {
        self.exact_rows
    }

    pub fn version(&self) -> u32 {
        self.version
    }

    /// What has to be added to UTC for the view's time of day, in hours.
    pub fn utc_offset_h(&self) -> i8 {
        self.utc_offset_h
    }

    /// The numbers that whoever asks for a vector may send along.
    pub fn request(&self) -> &[RequestValue] {
        &self.request[..self.request.partition_point(|it| !it.category)]
    }

    /// [`Self::request`], then the categories, which are among [`Self::request_keys`].
    pub fn request_and_categories(&self) -> &[RequestValue] {
        &self.request
    }

    /// The features of the vector, in its order.
    pub fn features(&self) -> &[FeatureDef] {
        &self.features[..self.names.len()]
    }

    /// Values that expressions read and that are not part of the vector.
    pub fn helpers(&self) -> &[FeatureDef] {
        &self.features[self.names.len()..]
    }

    /// Everything that the view computes: the features, then the helpers.
    pub fn definitions(&self) -> &[FeatureDef] {
        &self.features
    }

    /// Whether an expression reads the time of day.
    pub fn reads_clock(&self) -> bool {
        self.features.iter().any(FeatureDef::reads_clock)
    }

    /// The names of the features, in the order of a vector's values.
    pub fn names(&self) -> &Arc<[String]> {
        &self.names
    }

    /// SHA-256, in hex, of what the view computes: its entity and, in order, every feature. Two views
    /// of one fingerprint give the same numbers, whatever they are called.
    pub fn fingerprint(&self) -> &Arc<str> {
        &self.fingerprint
    }
}

impl FeatureDef {
    fn check(&self, entity: EntityKind) -> Result<(), FeatureError> {
        // The values of a vector are f32: a default must have one too.
        if (self.default as f32).is_infinite() {
            return Err(FeatureError::Default);
        }
        if self.default != 0.0 && self.value_type() != crate::ValueType::Number {
            return Err(FeatureError::PayloadDefault);
        }
        if let Some(ttl_us) = self.ttl_us.filter(|ttl_us| *ttl_us <= 0) {
            return Err(FeatureError::Ttl(ttl_us));
        }
        match &self.source {
            Source::Score(score) => score.scored_kind(entity).map(drop),
            Source::Window { kind: None, filter: Some(_), .. }
            | Source::Window { aggregate: Aggregate::Incidents, filter: Some(_), .. } => {
                Err(FeatureError::EventFilter)
            }
            Source::Window { kind, aggregate, window, hour, .. } => {
                check_window(entity, *aggregate, *window, *hour)?;
                let applies = aggregate.applies(entity, kind.is_some());
                applies.then_some(()).ok_or(FeatureError::NotApplicable(*aggregate))
            }
            Source::Rows { of, aggregate, window } => {
                of.check(entity, *aggregate)?;
                let is_bounded = window.is_some() || of.newest.is_some() || aggregate.is_lifelong();
                is_bounded.then_some(()).ok_or(FeatureError::NoWindow(*aggregate))
            }
            Source::Column { path, transform } => Ok(path.check(entity, transform)?),
            Source::Expression(_) | Source::Joined(_) => Ok(()),
            Source::Sequence(sequence) => sequence.check(entity),
        }
    }

    fn reads_clock(&self) -> bool {
        matches!(&self.source, Source::Expression(it) if it.names().iter().any(|name| ClockField::named(name).is_some()))
    }

    fn check_inputs(
        &self,
        before: &BTreeSet<&str>,
        request: &[RequestValue],
    ) -> Result<(), FeatureError> {
        let Source::Expression(expression) = &self.source else { return Ok(()) };
        for name in expression.names() {
            match name.strip_prefix(REQUEST_PREFIX) {
                Some(sent) if !request.iter().any(|value| value.name == sent) => {
                    return Err(ExpressionError::Request(sent.to_owned()).into());
                }
                None if ClockField::named(name).is_none() && !before.contains(name.as_str()) => {
                    return Err(ExpressionError::Name(name.clone()).into());
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn check_window(
    entity: EntityKind,
    aggregate: Aggregate,
    window: Option<Window>,
    hour: Option<u8>,
) -> Result<(), FeatureError> {
    if !entity.has_readings() {
        return Err(FeatureError::NoReadings(entity));
    }
    if hour.is_some() != aggregate.wants_hour() || hour.is_some_and(|hour| hour > 23) {
        return Err(FeatureError::Hour);
    }
    match window {
        None if aggregate.may_omit_window() => Ok(()),
        None => Err(FeatureError::NoWindow(aggregate)),
        Some(window) if aggregate.fits(window) => Ok(()),
        Some(window) => Err(FeatureError::WindowOf(aggregate, window)),
    }
}

fn check_request(request: &[RequestValue]) -> Result<(), ViewError> {
    if request.len() > REQUEST_VALUES_MAX {
        return Err(ViewError::Requests(request.len()));
    }
    let mut seen = BTreeSet::new();
    for value in request {
        check_name(&value.name)?;
        let has_wrong_default = value.default.is_some_and(|it| value.category || !it.is_finite());
        if !seen.insert(&value.name) || has_wrong_default {
            return Err(ViewError::Request(value.name.clone()));
        }
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), ViewError> {
    let first = name.bytes().next().is_some_and(|byte| byte.is_ascii_lowercase());
    let rest =
        name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
    if first && rest && name.len() <= NAME_BYTES_MAX {
        return Ok(());
    }
    Err(ViewError::Name(name.chars().take(NAME_BYTES_MAX).collect()))
}

fn fingerprint(
    entity: &str,
    utc_offset_h: i8,
    request: &[RequestValue],
    features: &[FeatureDef],
    width: usize,
) -> String {
    let mut hash = Sha256::new();
    // Every part ends in a byte that no text of it holds, so no two lists of parts look alike.
    let mut part = |text: &str| {
        hash.update((text.len() as u64).to_le_bytes());
        hash.update(text.as_bytes());
    };
    part("feature view 1");
    part(entity);
    for feature in features {
        let text = FeatureText::from(feature.clone());
        part(&text.name);
        for field in [&text.kind, &text.aggregate, &text.window, &text.column, &text.transform] {
            part(field.as_deref().unwrap_or_default());
        }
        part(&feature.default.to_bits().to_string());
        part(&feature.ttl_us.map_or_default(|ttl_us| ttl_us.to_string()));
        // Said only where there is any: views from before have the fingerprints that they had.
        if let Some(expression) = &text.expression {
            part("expression");
            part(expression);
        }
        match &feature.source {
            Source::Rows { of, .. } => {
                let parts = ["rows", of.table().name, &of.to_string()];
                parts.into_iter().chain(of.is_exact.then_some("exact")).for_each(&mut part);
            }
            Source::Joined(joined) => {
                let own = std::slice::from_ref(&joined.feature);
                let entity = joined.entity.as_deref().unwrap_or_default();
                part(&fingerprint(entity, utc_offset_h, &[], own, 1));
                part(&joined.key.to_string());
            }
            Source::Sequence(sequence) => part(&sequence.to_string()),
            Source::Score(score) => part(&score.to_string()),
            Source::Window { filter: Some(filter), .. } => part(&filter.to_string()),
            _ if let Some(selection) = &feature.selection => part(selection.kind()),
            _ => {}
        }
        if let Source::Window { aggregate: Aggregate::Quantile(_), .. } = feature.source {
            part("exact");
        }
        if let Some(hour) = text.hour {
            part("hour");
            part(&(i16::from(hour) - i16::from(utc_offset_h)).rem_euclid(24).to_string());
        }
    }
    if width < features.len() {
        part(&format!("helpers from {width}"));
    }
    if features.iter().any(FeatureDef::reads_clock) {
        part(&format!("clock {utc_offset_h}"));
    }
    for value in request {
        part(if value.category { "category" } else { "request" });
        part(&value.name);
        part(&value.default.map_or_default(|default| default.to_bits().to_string()));
    }
    hex(&hash.finalize())
}

fn hex(digest: &[u8]) -> String {
    digest.iter().fold(String::with_capacity(64), |mut hex, byte| {
        let _ = write!(hex, "{byte:02x}");
        hex
    })
}

fn one_line(error: &toml::de::Error) -> String {
    error.to_string().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests;
