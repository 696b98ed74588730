//! Reads a snapshot of any version.

use super::section::damaged;
use super::{Content, SECTIONS, WHOLE};
use crate::{Level, State};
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

impl State {
    /// A snapshot of this program, or of any since commit a796ad9.
    pub fn from_reader(from: &mut dyn Read) -> Result<Self> {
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
        let mut state = Self::of_content(with_regions(content));
        crate::subsidies::share_zone(&mut state);
        Ok(state)
    }
}
