//! Feature views: declared as text, kept in the log, in force on every node from their entry on.
//!
//! Every version that is not retired is in force: what it asks for is kept of the readings. A name alone
//! means its newest released version; a model reads the version that it was bound to when it was pushed.

mod activation;
mod change;

pub use activation::{PinnedView, Stage, ViewActivation};

use features::{FeatureView, builtin};
use imbl::OrdMap;
use schema::site::Change;
use schema::{EntityKind, Refusal};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// How many versions of views are kept, retired ones included: old decisions name them.
pub const VIEWS_MAX: usize = 1_024;
/// Bytes of all their texts together.
pub const VIEW_TEXTS_BYTES_MAX: usize = 8 << 20;
/// Who pushed the built-in views.
const BUILTIN_AUTHOR: &str = "hearth";

/// One version of a view, as it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewRecord {
    /// TOML, as it was pushed.
    pub text: String,
    pub author: String,
    pub pushed_us: i64,
    /// The entry that changed it last; 0 for what is there from the start.
    pub log_index: u64,
    pub retired: bool,
    #[serde(default, with = "schema::added")]
    pub stage: Stage,
}

impl ViewRecord {
    fn is_released(&self) -> bool {
        !self.retired && self.stage == Stage::Released
    }
}

/// One version of a view, parsed once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "ViewRecord", into = "ViewRecord")]
pub struct KnownView {
    pub record: ViewRecord,
    pub view: Arc<FeatureView>,
}

impl TryFrom<ViewRecord> for KnownView {
    type Error = features::ViewError;

    fn try_from(record: ViewRecord) -> Result<Self, features::ViewError> {
        let view = Arc::new(FeatureView::parse(&record.text)?);
        Ok(Self { record, view })
    }
}

impl From<KnownView> for ViewRecord {
    fn from(known: KnownView) -> Self {
        known.record
    }
}

/// Every version of every view.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Views {
    /// By name and version.
    all: OrdMap<(String, u32), Arc<KnownView>>,
    /// Which version of its view a model's version reads.
    bound: OrdMap<(String, String), u32>,
    /// The number of rows in the table `view_activation`.
    #[serde(default, with = "schema::added")]
    activations: i64,
}

impl Default for Views {
    /// The built-in views.
    fn default() -> Self {
        let known = builtin::VIEW_TEXTS.into_iter().filter_map(|text| {
            let record = ViewRecord {
                text: text.to_owned(),
                author: BUILTIN_AUTHOR.to_owned(),
                pushed_us: 0,
                log_index: 0,
                retired: false,
                stage: Stage::Released,
            };
            // They are compiled in and parsed by a test of their own crate.
            let known = KnownView::try_from(record).ok()?;
            Some(((known.view.name().to_owned(), known.view.version()), Arc::new(known)))
        });
        Self { all: known.collect(), bound: OrdMap::new(), activations: 0 }
    }
}

impl Views {
    /// By name, then version.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<KnownView>> {
        self.all.values()
    }

    pub fn get(&self, name: &str, version: u32) -> Option<&Arc<KnownView>> {
        self.all.get(&(name.to_owned(), version))
    }

    /// The versions of one view, the oldest first.
    pub fn versions(&self, name: &str) -> impl DoubleEndedIterator<Item = &Arc<KnownView>> {
        let range = (name.to_owned(), 0)..=(name.to_owned(), u32::MAX);
        self.all.range(range).map(|(_, known)| known)
    }

    /// The versions that the name can mean, the newest first.
    pub fn released(&self, name: &str) -> impl Iterator<Item = &Arc<FeatureView>> {
        let released = self.versions(name).rev().filter(|known| known.record.is_released());
        released.map(|known| &known.view)
    }

    /// What the name means.
    pub fn current(&self, name: &str) -> Option<&Arc<FeatureView>> {
        self.released(name).next()
    }

    /// The view that a text means: `night` its current version, `night@2` or, as Feast writes it,
    /// `night@v2` that one, as long as it is in force.
    pub fn named(&self, text: &str) -> Option<&Arc<FeatureView>> {
        let Some((name, version)) = text.split_once('@') else { return self.current(text) };
        let version = version.strip_prefix('v').unwrap_or(version).parse().ok()?;
        self.get(name, version).filter(|known| !known.record.retired).map(|known| &known.view)
    }

    /// What all versions of a view are about, also while none is current.
    pub fn entity_of(&self, name: &str) -> Option<EntityKind> {
        self.versions(name).next_back().map(|known| known.view.entity())
    }

    /// Each name's current version.
    pub fn all_current(&self) -> impl Iterator<Item = &Arc<FeatureView>> {
        self.in_force().filter(|view| self.is_current(view))
    }

    fn is_current(&self, view: &FeatureView) -> bool {
        self.current(view.name()).is_some_and(|current| current.version() == view.version())
    }

    /// Every version in force.
    pub fn in_force(&self) -> impl Iterator<Item = &Arc<FeatureView>> {
        self.all.values().filter(|known| !known.record.retired).map(|known| &known.view)
    }

    /// Refuses to drop a declared table, or to limit it to a role, while its rows are the entities of a view. One that a
    /// path leads to cannot be limited by region either.
    pub fn allow(&self, change: &Change) -> Result<(), Refusal> {
        let closes = matches!(
            change,
            Change::Drop { column: None, .. } | Change::Limit { role: Some(_), .. }
        );
        let unlinks = closes || matches!(change, Change::Limit { region: Some(_), .. });
        let is_broken = |view: &&Arc<FeatureView>| {
            (closes && view.site_table() == Some(change.table()))
                || (unlinks && view.links_to(change.table()))
        };
        match self.in_force().find(is_broken) {
            Some(view) => Err(Refusal::precondition(format!(
                "view {} reads {}: retire it first",
                view.name(),
                change.table()
            ))),
            None => Ok(()),
        }
    }

    /// The newest version in force with just these features in this order. Released ones go first.
    pub fn fitting(
        &self,
        name: &str,
        entity: &str,
        features: &[String],
    ) -> Option<&Arc<FeatureView>> {
        let in_force = self.versions(name).rev().filter(|known| !known.record.retired);
        let mut views = self.released(name).chain(in_force.map(|known| &known.view));
        views.find(|view| view.entity_name() == entity && view.names().as_ref() == features)
    }

    /// The version to which a pushed model is bound.
    pub(crate) fn for_push(&self, push: &crate::ModelPush) -> Option<&Arc<FeatureView>> {
        let record = &push.record;
        match push.pinned_view {
            Some(pinned) => self.named(&format!("{}@{}", record.view, pinned.version)),
            None => self.fitting(&record.view, &record.entity, &record.features),
        }
    }

    /// The version that a model's version was bound to.
    pub fn of_model(&self, view: &str, model: &str, version: &str) -> Option<&Arc<FeatureView>> {
        let bound = self.bound.get(&(model.to_owned(), version.to_owned()))?;
        self.get(view, *bound).map(|known| &known.view)
    }
}
