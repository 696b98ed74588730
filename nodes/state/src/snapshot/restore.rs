//! Reads a snapshot of any version.

use super::section::damaged;
use super::{Content, SECTIONS, WHOLE};
use crate::Level;
use std::io::{Read, Result};

/// Derives the hierarchy of regions, which rules and access need.
fn with_regions(mut content: Content) -> Content {
    if content.level >= Level::IMPORTS {
        let today = content.underway.settings.zone().day(content.parts.clock_us);
        content.parts.rows.resume_upkeep(today as i32);
        content.access.regions.clone_from(content.parts.rows.regions());
    }
    content
}

pub(super) fn read(from: &mut dyn Read) -> Result<Content> {
    let mut version = [0];
    from.read_exact(&mut version).map_err(|_| damaged("it is empty"))?;
    let content = match version {
        [WHOLE] => Content::whole(from)?,
        [SECTIONS] => Content::sections(from)?,
        [newer] if newer > SECTIONS => {
            return Err(damaged(format!(
                "version {newer} is of a newer program, this one reads up to {SECTIONS}: update this node"
            )));
        }
        [older] => return Err(damaged(format!("version {older} was never released"))),
    };
    Ok(with_regions(content))
}
