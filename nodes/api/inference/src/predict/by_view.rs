//! Rows for a model with a view: an entity's features, with those of the table in their place.

use super::Row;
use super::cells::{flattened, number, position};
use crate::Inference;
use features::{FeatureView, Override, ValueType};
use schema::site::Site;
use serving::{Given, ServingError};
use std::sync::Arc;

/// What the columns of a table mean to a view.
pub(super) struct Mapping {
    pub(super) view: Arc<FeatureView>,
    pub(super) key: Option<usize>,
    /// The table has every feature, so its first column may be an identifier of the caller's own.
    pub(super) key_is_optional: bool,
    /// Positions among the view's definitions, each with its column.
    features: Vec<(usize, usize)>,
    /// The column of each request value.
    request: Vec<Option<usize>>,
    /// The names of the keys of other entities, each with its column.
    other_keys: Vec<(String, usize)>,
}

fn request_column(columns: &[String], name: &str) -> Option<usize> {
    position(columns, &format!("request.{name}")).or_else(|| position(columns, name))
}

/// The column that is named like the entity's key.
fn named_key(site: &Site, view: &FeatureView, columns: &[String]) -> Option<usize> {
    let declared =
        view.site_table().and_then(|table| Some(site.table(table)?.columns.first()?.name.as_str()));
    let key = declared.or_else(|| view.entity().table().map(|table| table.columns[0].name));
    let mut names =
        key.into_iter().chain(["entity", "key", view.site_table().unwrap_or(view.entity_name())]);
    names.find_map(|name| position(columns, name).filter(|at| !is_input(view, columns, *at)))
}

fn is_input(view: &FeatureView, columns: &[String], at: usize) -> bool {
    view.definitions().iter().any(|it| position(columns, &it.name) == Some(at))
        || view.request().iter().any(|it| request_column(columns, &it.name) == Some(at))
        || view.request_keys().iter().any(|name| request_column(columns, name) == Some(at))
}

impl Mapping {
    /// Without a given or named key it is the first column, unless that is an input of the view.
    pub(super) fn new(
        inference: &Inference,
        view: &Arc<FeatureView>,
        columns: &[String],
        key: Option<usize>,
    ) -> Result<Self, String> {
        if columns.is_empty() {
            return Err("the table has no columns".to_owned());
        }
        let request: Vec<_> =
            view.request().iter().map(|it| request_column(columns, &it.name)).collect();
        let named = named_key(inference.replica.machine().read().rows().site(), view, columns);
        let key = key.or(named).or_else(|| (!is_input(view, columns, 0)).then_some(0));
        let key_is_optional =
            named.is_none() && view.names().iter().all(|name| position(columns, name).is_some());
        // Beside an entity, a column that is named like a request value and a feature is the request value.
        let is_request =
            |column: usize| key.is_some() && !key_is_optional && request.contains(&Some(column));
        let definitions = view.definitions().iter().enumerate();
        let features = definitions.filter_map(|(at, it)| Some((at, position(columns, &it.name)?)));
        let features = features.filter(|(_, column)| !is_request(*column)).collect();
        let other_key = |name: &str| Some((name.to_owned(), request_column(columns, name)?));
        let other_keys = view.request_keys().into_iter().filter_map(other_key).collect();
        Ok(Self { view: Arc::clone(view), key, key_is_optional, features, request, other_keys })
    }

    /// Whether a row can replace stored features of an entity.
    pub(super) fn can_override(&self) -> bool {
        self.key.is_some() && !self.features.is_empty()
    }

    /// The columns that the model reads, and whether each holds a single number.
    pub(super) fn used(&self) -> Vec<(usize, bool)> {
        let is_number = |at: usize| self.view.definitions()[at].value_type() == ValueType::Number;
        let features = self.features.iter().map(|(at, column)| (*column, is_number(*at)));
        let features = features.chain(self.other_keys.iter().map(|it| (it.1, false)));
        features.chain(self.request.iter().flatten().map(|column| (*column, true))).collect()
    }

    pub(super) fn given(&self, row: &Row) -> Result<Given, ServingError> {
        Ok(Given {
            overrides: self.overrides(row).map_err(ServingError::Invalid)?,
            request: self.request_values(row).map_err(ServingError::Invalid)?,
            keys: self
                .other_keys
                .iter()
                .map(|(name, at)| (name.clone(), row[*at].clone()))
                .collect(),
            is_key_optional: self.key_is_optional,
            captured: None,
        })
    }

    fn overrides(&self, row: &Row) -> Result<Vec<Override>, String> {
        let filled = self.features.iter().filter(|(_, column)| !row[*column].is_empty());
        let parse = |&(feature, column): &(usize, usize)| {
            let (definition, cell) = (&self.view.definitions()[feature], row[column].as_str());
            let name = &definition.name;
            let (value, payload) = match definition.value_type() {
                ValueType::Number => (number(name, cell)? as f32, None),
                ValueType::Text => ValueType::Text.parse_cell(cell).unwrap_or_default(),
                kind @ ValueType::Sequence { steps, channels } => kind
                    .parse_cell(&flattened(cell))
                    .ok_or_else(|| format!("{name}: it takes {steps} x {channels} numbers"))?,
            };
            Ok(Override { feature, value: Some(value).filter(|value| !value.is_nan()), payload })
        };
        filled.map(parse).collect()
    }

    fn request_values(&self, row: &Row) -> Result<Vec<Option<f64>>, String> {
        let values = self.view.request().iter().zip(&self.request).map(|(wanted, column)| {
            let value = number(&wanted.name, column.map_or("", |at| &row[at]))?;
            Ok(Some(value).filter(|value| !value.is_nan()))
        });
        values.collect()
    }
}
