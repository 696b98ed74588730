//! Reads the features of other entities.

use super::{Asked, Row};
use crate::{FeatureRows, Join, Status, Store};

/// Without a key, or with an unknown one, the features stay missing.
pub(super) fn read(store: &Store, join: &Join, asked: &Asked<'_>, row: &mut Row<'_>) {
    let Some(key) = join.key.read(asked) else { return };
    let mut other = FeatureRows::with_capacity(join.positions.len());
    store.read_into(&join.view, &key, asked.as_of_us, asked.rows, &mut other);
    for (at, feature) in join.positions.iter().enumerate() {
        let status = other.statuses[at];
        let value = status.is_found().then(|| f64::from(other.values[at]));
        let is_partial = matches!(status, Status::Partial | Status::Unheard);
        row.put_of(*feature, value, other.event_times_us[at], is_partial);
    }
}
