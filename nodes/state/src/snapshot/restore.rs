//! Reads a snapshot of any version.

use super::section::{Section, damaged};
use super::table::{self, Entry};
use super::{Content, VERSION};
use crate::migrate::{layouts, old};
use registers::{Runner, restore_rows};
use schema::text::with_plain_texts;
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

/// Finds a section of one layout by its name.
type Layout = fn(&str) -> Option<&'static Entry>;

fn take(content: &mut Content, section: &Section, layout: Layout) -> Result<()> {
    let Section { name, version, .. } = section;
    let Some(entry) = layout(name).filter(|it| (1..=it.encoding as u8).contains(version)) else {
        let what = format!("section {name:?} of version {version}");
        return Err(damaged(format!("{what} is of a newer program: update this node")));
    };
    (entry.read)(content, section)
}

/// The registers take longest, so the sections that follow them are read beside them.
fn read_sections(from: &mut dyn Read, layout: Layout, run: Runner) -> Result<Content> {
    let mut content = Content::default();
    let mut take_until_rows = |content: &mut Content, wants_rows: bool| {
        while let Some(section) = Section::next(from).map_err(damaged)? {
            if wants_rows && (section.name.as_str(), section.version) == ("rows", 1) {
                return Ok(Some(section.bytes));
            }
            take(content, &section, layout)?;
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
        [layouts::WHOLE] => with_plain_texts(true, || layouts::read_whole(from))?,
        [layouts::SECTIONS] => with_plain_texts(true, || read_sections(from, layouts::find, run))?,
        [VERSION] => read_sections(from, table::find, run)?,
        [newer] if newer > VERSION => {
            return Err(damaged(format!(
                "version {newer} is of a newer program, this one reads up to {VERSION}: update this node"
            )));
        }
        [older] => return Err(damaged(format!("version {older} was never released"))),
    };
    Ok(with_regions(content))
}
