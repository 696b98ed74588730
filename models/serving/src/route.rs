//! Which loaded version answers a call: the one named, else the active one or, for a share of the
//! entities, the canary; and what runs in shadow beside it.

use crate::{Loaded, Models, ServingError};
use models::{bucket, in_canary, in_shadow};
use scores::ScoringState;
use std::sync::Arc;

/// The versions of one model that a call goes to, as the registry has it at one index.
#[derive(Clone, Debug)]
pub struct Routed {
    stable: Arc<Loaded>,
    /// The canary may be late on this node: then its entities get no answer here, since another
    /// version's would differ from what the other nodes say.
    canary: Option<(u8, Result<Arc<Loaded>, ServingError>)>,
    shadow: Option<(u8, Arc<Loaded>)>,
}

impl Models {
    pub fn route(
        &self,
        state: &dyn ScoringState,
        name: &str,
        version: &str,
    ) -> Result<Routed, ServingError> {
        let loaded =
            |known: &models::Version| Some((known.share, self.find(name, &known.version).ok()?));
        if !version.is_empty() {
            // A call that names the active version is compared with the shadow too.
            let stable = self.resolve(state, name, version)?;
            let route = state.scoring().registry.route(name).ok();
            let shadow =
                route.filter(|it| it.active.version == stable.version()).and_then(|it| it.shadow);
            return Ok(Routed { stable, canary: None, shadow: shadow.and_then(loaded) });
        }
        let route = state.scoring().registry.route(name)?;
        let stable = self.find(name, &route.active.version)?;
        // One may be left from a version that gave scores.
        let canary = route.canary.filter(|_| !stable.manifest().gives_vector());
        let canary = canary.map(|known| (known.share, self.find(name, &known.version)));
        Ok(Routed { stable, canary, shadow: route.shadow.and_then(loaded) })
    }
}

impl Routed {
    /// The active version, or the one that was named.
    pub fn stable(&self) -> &Arc<Loaded> {
        &self.stable
    }

    /// Whether entities differ in the version that answers them.
    pub fn is_split(&self) -> bool {
        self.canary.is_some()
    }

    /// The version that answers this entity: the same one on every node.
    pub fn of(&self, entity: &[u8]) -> Result<&Arc<Loaded>, ServingError> {
        match &self.canary {
            Some((share, canary)) if in_canary(bucket(self.stable.name(), entity), *share) => {
                canary.as_ref().map_err(Clone::clone)
            }
            _ => Ok(&self.stable),
        }
    }

    /// The versions that answer and are loaded: the active one, then the canary.
    pub fn answering(&self) -> impl Iterator<Item = &Arc<Loaded>> {
        std::iter::once(&self.stable).chain(self.canary.iter().flat_map(|(_, canary)| canary))
    }

    /// Whether every entity is answered by the same version in both.
    pub(crate) fn answers_as(&self, other: &Self) -> bool {
        let share = |routed: &Self| routed.canary.as_ref().map(|(share, _)| *share);
        share(self) == share(other)
            && self.answering().map(Arc::as_ptr).eq(other.answering().map(Arc::as_ptr))
    }

    /// The version that runs unseen for this entity, where the active one answers it.
    pub fn shadow_of(&self, entity: &[u8], answered: &Arc<Loaded>) -> Option<&Arc<Loaded>> {
        let (share, shadow) = self.shadow.as_ref()?;
        let runs = Arc::ptr_eq(answered, &self.stable)
            && in_shadow(bucket(self.stable.name(), entity), *share);
        runs.then_some(shadow)
    }

    /// Whether anything runs in shadow.
    pub fn has_shadow(&self) -> bool {
        self.shadow.is_some()
    }
}
