//! `portrait('key')` for a caller who sees a part of the data: the function that gives it gets a handle, by which the
//! node finds the caller's sight.

use std::sync::Arc;

use super::super::{held::Held, portrait_function::FUNCTION};
use crate::{Error, Live, Portrait, Sight};

static SIGHTS: Held<String, Sight> = Held::new();

/// Call it in the node, which has the portraits. The sight has to be held while the statement may run.
pub(super) fn hold(handle: &str, sight: &Arc<Sight>) {
    SIGHTS.hold(handle.to_owned(), sight);
}

/// The macro that takes the place of `portrait` while it is in the caller's transaction.
pub(super) fn own_macro(live: u64, handle: &str) -> String {
    format!(
        "CREATE TEMP MACRO portrait(resident) AS TABLE \
         SELECT unnest(hearth_portrait) FROM (SELECT {FUNCTION}({live}, '{handle}', resident) AS hearth_portrait) \
         WHERE hearth_portrait.resident_key IS NOT NULL"
    )
}

/// The portrait of each key, as the caller with this handle may see it. One who sees everything has no handle.
pub(in crate::database) fn find(
    live: &dyn Live,
    handle: &str,
    keys: &[String],
) -> Result<Vec<Option<Portrait>>, Error> {
    let sight = if handle.is_empty() { Some(Arc::new(Sight::all())) } else { SIGHTS.find(handle) };
    let sight = sight.ok_or_else(|| Error::Query("the statement has ended".to_owned()))?;
    let seen = |key: &str| live.portrait(key).filter(|_| !live.is_restricted(key))?.seen_by(&sight);
    Ok(keys.iter().map(|key| seen(key)).collect())
}
