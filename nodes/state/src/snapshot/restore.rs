//! Reads a snapshot of any version.

use super::section::{Section, damaged};
use super::{Content, SECTIONS, WHOLE};
use crate::migrate::old;
use registers::{Runner, restore_rows};
use std::io::{Read, Result};

/// Derives the hierarchy of regions, which rules and access need.
fn with_regions(mut content: Content) -> Content {
    if !old::NO_POPULATION.applies(content.level) {
        let today = content.underway.settings.zone().day(content.parts.clock_us);
        content.parts.rows.resume_upkeep(today as i32);
        content.access.regions.clone_from(content.parts.rows.regions());
    }
    content
}

/// The registers take longest, so the sections that follow them are read beside them.
fn read_sections(from: &mut dyn Read, run: Runner) -> Result<Content> {
    let mut content = Content::default();
    let mut take_until_rows = |content: &mut Content, wants_rows: bool| {
        while let Some(section) = Section::next(from).map_err(damaged)? {
            if wants_rows && (section.name.as_str(), section.version) == ("rows", 1) {
                return Ok(Some(section.bytes));
            }
            content.take(&section)?;
        }
        Result::Ok(None)
    };
    let Some(bytes) = take_until_rows(&mut content, true)? else { return Ok(content) };
    let mut rest = Ok(None);
    let rows = restore_rows(&bytes, run, &mut || rest = take_until_rows(&mut content, false));
    let mut rows = rows.map_err(|error| damaged(format!("rows: {error}")))?;
    rows.past = std::mem::take(&mut content.parts.rows.past);
    content.parts.rows = rows;
    rest.map(|_| content)
}

pub(super) fn read(from: &mut dyn Read, run: Runner) -> Result<Content> {
    let mut version = [0];
    from.read_exact(&mut version).map_err(|_| damaged("it is empty"))?;
    let content = match version {
        [WHOLE] => Content::whole(from)?,
        [SECTIONS] => read_sections(from, run)?,
        [newer] if newer > SECTIONS => {
            return Err(damaged(format!(
                "version {newer} is of a newer program, this one reads up to {SECTIONS}: update this node"
            )));
        }
        [older] => return Err(damaged(format!("version {older} was never released"))),
    };
    Ok(with_regions(content))
}
