//! Keeps the limits that the site's own tables and columns were given after the restored moment.

use super::{ACTOR, apply_all};
use crate::{Command, State};
use schema::At;
use schema::site::{Change, SiteColumn, SiteTable, word_of};

/// A line for each class that was raised, and for each new limit to a role or a region.
pub(super) fn carry_over(restored: &mut State, later: &State, moment: At) -> Vec<String> {
    let (site, later) = (restored.rows().site(), later.rows().site());
    let pairs = site.tables.iter().filter_map(|old| Some((old, later.table(&old.name)?)));
    let changes: Vec<_> = pairs.flat_map(|(old, new)| stricter(old, new)).collect();
    let lines = changes.into_iter().map(|(change, what)| {
        let command = Command::ChangeSite { change: Box::new(change), actor: ACTOR.to_owned() };
        match apply_all(restored, moment, vec![command]) {
            Ok(()) => format!("carried over: {what}"),
            Err(why) => format!("undone: {what} ({why}); declare it again"),
        }
    });
    lines.collect()
}

/// Columns come first, because none may have a lower class than its table.
fn stricter(old: &SiteTable, new: &SiteTable) -> Vec<(Change, String)> {
    let (name, mut changes) = (&old.name, Vec::new());
    for column in &old.columns {
        let class = new.column(&column.name).map_or(new.class, |it| it.class);
        if class > column.class {
            let what = format!("the class {} of {}", word_of(&class), old.field(column));
            let column = SiteColumn { class, ..column.clone() };
            changes.push((Change::Column { table: name.clone(), column }, what));
        }
    }
    if new.class > old.class {
        let change = Change::Table {
            name: name.clone(),
            title: old.title.clone(),
            about: old.about.clone(),
            class: new.class,
            key: old.own_key().map(|it| it.name.clone()),
        };
        changes.push((change, format!("the class {} of {name}", word_of(&new.class))));
    }
    let role = new.role.clone().or_else(|| old.role.clone());
    let region = new.region.clone().or_else(|| old.region.clone());
    if (&role, &region) != (&old.role, &old.region) {
        let what = format!("the limit of {name} to a role or to regions");
        changes.push((Change::Limit { table: name.clone(), role, region }, what));
    }
    changes
}
