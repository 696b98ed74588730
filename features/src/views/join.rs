//! Features of another entity or of a composite key, whose parts come with the request or are in columns.

use std::fmt;

use crate::expressions::REQUEST_PREFIX;
use crate::views::column::{ColumnPath, Transform};
use crate::views::view::{FeatureDef, FeatureError, FeatureView, Head, Source, ViewError};
use crate::{Asked, ValueType};
use schema::site::{self, Site};
use schema::{EntityKind, Selection, composite_key};

/// How many other entities a view may read. Each is a query of its own in a training set.
pub const JOINS_MAX: usize = 4;

/// Where one part of the other entity's key is.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyPart {
    /// It is the key of the view's own entity.
    Own,
    /// In the request or the deciding event, under this name.
    Request(String),
    Column(ColumnPath),
}

/// The key of the other entity. It has several parts if it is composite.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinKey {
    pub parts: Vec<KeyPart>,
}

/// One feature of another entity.
#[derive(Clone, Debug, PartialEq)]
pub struct Joined {
    /// `site:TABLE`. `None` for a composite key that begins with the view's own entity.
    pub entity: Option<String>,
    pub key: JoinKey,
    /// As a view of that entity would have it.
    pub feature: FeatureDef,
}

/// All that a view reads of one other entity.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    pub key: JoinKey,
    /// The features, as a view of that entity.
    pub view: FeatureView,
    /// Their positions among the definitions of the view that reads them.
    pub positions: Vec<usize>,
}

fn wrong(why: &str) -> FeatureError {
    FeatureError::Join(why.to_owned())
}

impl Joined {
    pub(crate) fn parse(
        entity: Option<&str>,
        via: Option<&str>,
        feature: FeatureDef,
    ) -> Result<Self, FeatureError> {
        if entity.is_some_and(|it| !it.strip_prefix(site::PREFIX).is_some_and(site::is_name)) {
            return Err(wrong("entity is a declared table, such as site:canteen"));
        }
        let is_plain = matches!(feature.source, Source::Window { .. } | Source::Column { .. });
        if !is_plain || feature.value_type() != ValueType::Number {
            return Err(wrong("another entity gives aggregates of events, and columns as numbers"));
        }
        let fields: Vec<_> = feature.selection.iter().flat_map(Selection::key_fields).collect();
        let mut parts = if entity.is_none() { vec![KeyPart::Own] } else { Vec::new() };
        if via.is_none() && fields.len() > 1 {
            let others = &fields[parts.len()..];
            parts.extend(others.iter().map(|name| KeyPart::Request((*name).to_owned())));
        } else {
            for part in composite_key::split(via.unwrap_or_default()) {
                parts.push(KeyPart::parse(part)?);
            }
        }
        if parts.len() != fields.len().max(1) {
            return Err(wrong("via has one entry for each part of the key but the view's own"));
        }
        Ok(Self { entity: entity.map(str::to_owned), key: JoinKey { parts }, feature })
    }
}

/// As in `via`.
impl fmt::Display for JoinKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts = self.parts.iter().filter_map(|part| match part {
            KeyPart::Own => None,
            KeyPart::Request(name) => Some(format!("{REQUEST_PREFIX}{name}")),
            KeyPart::Column(path) => Some(path.as_str().to_owned()),
        });
        out.write_str(&texts.collect::<Vec<_>>().join(composite_key::SEPARATOR))
    }
}

impl JoinKey {
    pub(crate) fn read(&self, asked: &Asked<'_>) -> Option<String> {
        if let [only] = self.parts.as_slice() {
            return only.read(asked);
        }
        let parts: Vec<_> = self.parts.iter().map(|it| it.read(asked)).collect::<Option<_>>()?;
        Some(composite_key::join(&parts))
    }

    /// The columns that hold its parts.
    pub fn paths(&self) -> impl Iterator<Item = &ColumnPath> {
        self.parts
            .iter()
            .filter_map(|part| if let KeyPart::Column(path) = part { Some(path) } else { None })
    }
}

impl KeyPart {
    fn parse(via: &str) -> Result<Self, FeatureError> {
        match via.strip_prefix(REQUEST_PREFIX) {
            Some(name) if site::is_name(name) => Ok(Self::Request(name.to_owned())),
            None if via.starts_with(site::PREFIX) => Ok(Self::Column(ColumnPath::of_feature(via)?)),
            _ => Err(wrong("via says where its key is: request.NAME or site:TABLE.COLUMN")),
        }
    }

    fn read(&self, asked: &Asked<'_>) -> Option<String> {
        match self {
            Self::Own => Some(asked.key.to_owned()),
            Self::Request(name) => {
                asked.keys.iter().find(|it| it.0 == *name).map(|it| it.1.clone())
            }
            Self::Column(path) => {
                path.site_fields().iter().try_fold(asked.key.to_owned(), |key, it| {
                    let row = site::entity_value(asked.rows, &it.field, &key)?;
                    let cell = |at| row.clone().nth(at).unwrap_or_default();
                    site::linked_key(cell(site::NUMBER), cell(site::TEXT)).map(Into::into)
                })
            }
        }
    }
}

impl Join {
    /// The joins of a view, which has none yet.
    pub(crate) fn all_of(view: &FeatureView) -> Result<Vec<Self>, ViewError> {
        let mut groups: Vec<Vec<(usize, &Joined)>> = Vec::new();
        for (at, feature) in view.definitions().iter().enumerate() {
            let Source::Joined(joined) = &feature.source else { continue };
            let is_same = |it: &Joined| it.entity == joined.entity && it.key == joined.key;
            match groups.iter().position(|group| is_same(group[0].1)) {
                Some(group) => groups[group].push((at, joined)),
                None if groups.len() < JOINS_MAX => groups.push(vec![(at, joined)]),
                None => {
                    let why = wrong(&format!("a view reads at most {JOINS_MAX} other entities"));
                    return Err(ViewError::Feature { feature: feature.name.clone(), why });
                }
            }
        }
        groups.iter().map(|group| Self::of(view, group)).collect()
    }

    fn of(view: &FeatureView, group: &[(usize, &Joined)]) -> Result<Self, ViewError> {
        let Joined { entity, key, feature } = group[0].1;
        let mut key = key.clone();
        let begins_here = key.parts.iter_mut().all(|part| match part {
            KeyPart::Own => true,
            KeyPart::Request(name) => view.request().iter().all(|it| it.name != *name),
            KeyPart::Column(path) => {
                path.bind(view.entity(), view.site_table(), &Transform::Text);
                path.site_fields().iter().all(super::column::SiteField::has_own_key)
            }
        });
        let may_join = view.site_table().is_some()
            || (view.entity() == EntityKind::Resident && key.paths().next().is_none());
        if !begins_here || !may_join {
            let why = wrong(
                "only a view of a declared table or of residents reads other entities: by a key of the request that is no request value, or by a path that begins in the declared table",
            );
            return Err(ViewError::Feature { feature: feature.name.clone(), why });
        }
        let head = Head {
            name: view.name(),
            entity: entity.as_deref().unwrap_or(view.entity_name()),
            exact_rows: None,
            exact_quantiles: view.exact_quantiles(),
            version: view.version(),
            utc_offset_h: view.utc_offset_h(),
            request: Vec::new(),
            helpers: Vec::new(),
        };
        let view = FeatureView::new(head, group.iter().map(|it| it.1.feature.clone()).collect())?;
        Ok(Self { key, view, positions: group.iter().map(|it| it.0).collect() })
    }

    pub(crate) fn check_declared(&self, site: &Site) -> Result<(), String> {
        self.view.check_declared(site)?;
        let table = self.view.site_table().and_then(|name| site.table(name));
        let is_own = self.key.parts.contains(&KeyPart::Own);
        if !is_own && !table.is_some_and(site::SiteTable::can_be_linked) {
            return Err(format!(
                "other views read {} only if it is about nothing, and is not limited by region",
                self.view.entity_name()
            ));
        }
        self.key.paths().try_for_each(|path| path.check_link(site)).map_err(|why| why.to_string())
    }
}

impl FeatureView {
    /// Itself, and the views of the other entities that it reads.
    pub fn with_joined(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(self.joins().iter().map(|join| &join.view))
    }

    /// The names under which a call gives texts, each once: its categories and the keys of other entities.
    pub fn request_keys(&self) -> Vec<&str> {
        let categories = self.request_and_categories().iter().filter(|it| it.category);
        let mut names: Vec<_> = categories.map(|it| it.name.as_str()).collect();
        for part in self.joins().iter().flat_map(|join| &join.key.parts) {
            if let KeyPart::Request(name) = part
                && !names.contains(&name.as_str())
            {
                names.push(name.as_str());
            }
        }
        names
    }
}
