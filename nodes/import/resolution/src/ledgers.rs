//! Service orders, monthly reports and applications: what their rows name in words, and their keys.

use crate::World;
use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::list::{Line, code};
use crate::states::unknown_word;
use recognition::{Field, Standing, Target};
use schema::table::Cell;

pub(crate) fn complete(
    world: &World<'_>,
    entry: &mut Entry<'_>,
    warnings: &mut Vec<String>,
) -> Result<(), String> {
    let line = entry.line;
    let Some(table) = line.list.register().filter(|_| line.list.plan.table.is_some()) else {
        return Ok(());
    };
    let (record, name) =
        (Record::among(&mut entry.records, table.name), line.field(Field::Organisation));
    if !name.is_empty() && !world.has_row("organisation", record.text("org_id")) {
        match world.regions.organisation_named(name) {
            Some(key) => record.set("org_id", Cell::text(key)),
            None if table.name == "org_month" => record.set("org_id", Cell::text(name)),
            None => warnings.push(format!("left out the unknown provider {name}: import the organisations, and then this list again")),
        }
    }
    match table.name {
        "org_month" if !line.list.has_column("ym") => {
            let month = line.list.table.month_end();
            record.set(
                "ym",
                Cell::text(month.as_ref().and_then(|it| it.get(..7)).unwrap_or_default()),
            );
        }
        "subsidy" => complete_application(world, line, record)?,
        _ => {}
    }
    Ok(())
}

fn complete_application(
    world: &World<'_>,
    line: Line<'_>,
    record: &mut Record,
) -> Result<(), String> {
    let (table, stated) = (line.list.table, record.text("policy_id"));
    let mut named: Vec<_> = world.cluster.policies().iter().collect();
    named.retain(|(_, name)| {
        if stated.is_empty() {
            table.title.contains(name) || table.file.contains(name)
        } else {
            name == stated
        }
    });
    if let Some((id, _)) = named.first().filter(|first| named.iter().all(|it| it.0 == first.0)) {
        record.set("policy_id", Cell::text(id));
    }
    // Any state that the register does not know counts as a grant, so a refusal must not be stored in words.
    let word = record.text("state");
    if !word.is_ascii() && code("subsidy", "state", word).is_none() {
        let plan = line.list.plan;
        let heading = plan
            .position(&Target::column("subsidy", "state"))
            .map_or("", |at| &plan.columns[at].heading);
        let standing = Standing::of(heading, word)
            .ok_or_else(|| unknown_word(heading, word, "审核中, 通过 or 不通过"))?;
        record.set("state", Cell::text(if standing.goes_on() { "granted" } else { "closed" }));
    }
    Ok(())
}

/// A record without an id of its own, such as a visit, is known by its values. Where those do not tell it from
/// another, its unread cells do.
pub(crate) fn content_key(
    world: &World<'_>,
    line: Line<'_>,
    record: &Record,
    batch: &mut Batch<'_>,
) -> String {
    let values =
        record.values.iter().map(|(column, cell)| format!("{column}={}", formats::cell_text(cell)));
    let key = world.cluster.pseudonym("r", &values.collect::<Vec<_>>().join("|"));
    let cells = line.cells().iter().zip(&line.list.plan.columns);
    let unread = cells.filter(|(cell, it)| {
        !cell.is_empty() && (it.target == Target::Unknown || !it.target.is_read() && it.answered)
    });
    let unread: Vec<&str> =
        unread.map(|it| it.0.as_str()).chain([line.field(Field::Organisation)]).collect();
    let exact = world.cluster.pseudonym("r", &[key.clone(), unread.join("|")].concat());
    let is_dated = record
        .values
        .iter()
        .any(|it| matches!(it.1, Cell::Date(_) | Cell::Time(_)) || it.0 == "period");
    let is_enough = is_dated || unread == [""] || world.cluster.row(record.table, &key).is_some();
    if batch.content_keys.insert(exact.clone(), String::new()).is_some() {
        batch.warn(line, "an earlier row is the same, and both are one record");
    }
    if is_enough && *batch.content_keys.entry(key.clone()).or_insert_with(|| exact.clone()) == exact
    {
        key
    } else {
        exact
    }
}
