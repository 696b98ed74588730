//! `portrait('key')` for a caller who sees a part of the data: the function that gives it is told by whom it is
//! called, with a handle before the key.

use std::sync::Arc;

use super::super::held::Held;
use crate::{Live, Portrait, Sight};

/// Stands on both sides of a handle; no key has it.
const EDGE: char = '\u{1}';

static SIGHTS: Held<String, Sight> = Held::new();

/// Call it in the node, which has the portraits. The sight has to be held while the statement may run.
pub(super) fn hold(handle: &str, sight: &Arc<Sight>) {
    SIGHTS.hold(handle.to_owned(), sight);
}

/// The macro that takes the place of `portrait` while it is in the caller's transaction.
pub(super) fn own_macro(live: u64, handle: &str) -> String {
    format!(
        "CREATE TEMP MACRO portrait(resident) AS TABLE \
         SELECT * FROM hearth_live_portrait({live}, '{EDGE}{handle}{EDGE}' || resident)"
    )
}

/// The portrait that a key means, as the one may see it whose handle stands before the key.
pub(in crate::database) fn find(live: &dyn Live, key: &str) -> Option<Portrait> {
    let Some((handle, key)) = key.strip_prefix(EDGE).and_then(|rest| rest.split_once(EDGE)) else {
        return live.portrait(key);
    };
    let sight = SIGHTS.find(handle)?;
    live.portrait(key).filter(|_| !live.is_restricted(key))?.seen_by(&sight)
}
