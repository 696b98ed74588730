//! A row outweighs the title of its list: 健在 is no death, and 已停保 is no 低保.

use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::list::{Line, List};
use crate::people::Status;
use crate::texts;
use address::Address;
use recognition::{Field, ListKind, Standing, Target, Unread};
use schema::Text;
use schema::table::Cell;
use std::collections::{BTreeMap, HashMap};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    AsListed,
    /// The row says that what the list is about does not hold for it.
    Nothing,
    /// The row takes back a record, such as a cancelled order.
    Withdrawn,
    /// The person's benefit has ended, from this day on if the row has one.
    Ended(Option<i32>),
}

/// By row: the first unread column that could change it, and the targets that the column may be.
pub(crate) fn doubts(list: &List<'_>, today: i64) -> BTreeMap<usize, (usize, &'static str)> {
    let (mut found, kind) = (BTreeMap::new(), (list.plan.kind, list.plan.table.as_deref()));
    let has =
        |name: &str| list.has_column(name) || Field::parse(name).is_some_and(|it| list.has(it));
    let unread =
        list.plan.columns.iter().enumerate().rev().filter(|it| it.1.target == Target::Unknown);
    for (at, column) in unread {
        let (column, mut known) = (Unread::new(&column.heading), HashMap::new());
        for (row, cell) in list
            .table
            .rows
            .iter()
            .enumerate()
            .filter_map(|(row, it)| Some((row, it.cells.get(at)?)))
        {
            let targets =
                known.entry(cell).or_insert_with(|| column.doubt(kind, &has, cell, today));
            found.extend(targets.map(|it| (row, (at, it))));
        }
        found.extend(other_amounts(list, at, &column));
    }
    found
}

/// The rows in which an unread column may be what is paid, and differs from the amount that is read.
fn other_amounts(
    list: &List<'_>,
    at: usize,
    column: &Unread,
) -> Vec<(usize, (usize, &'static str))> {
    let name = match (list.plan.kind, list.plan.table.as_deref()) {
        (ListKind::Assistance | ListKind::Disability, _) => "listed_amount.amount_fen",
        (_, Some("subsidy")) => "subsidy.amount_fen",
        _ => return Vec::new(),
    };
    let read = name.parse().ok().and_then(|it| list.plan.position(&it));
    let number = |cell: &String| cell.trim_end_matches('元').parse::<f64>().ok();
    let mut known = HashMap::new();
    let rows = list.table.rows.iter().enumerate().filter(|(_, row)| {
        let cell = &row.cells[at];
        *known.entry(cell).or_insert_with(|| column.could_be_paid(cell, read.is_some()))
            && read.map_or(Some(0.0), |it| number(&row.cells[it])) != number(cell)
    });
    rows.map(|it| (it.0, (at, name))).collect()
}

fn standing(line: Line<'_>, field: Field) -> Option<Standing> {
    Some(line.field(field))
        .filter(|it| !it.is_empty())
        .and_then(|it| Standing::of(line.list.heading(field), it))
}

/// Asks what the word in a field means.
fn ask(line: Line<'_>, field: Field) -> Text {
    let meanings: &[&str] = match line.kind() {
        ListKind::Deaths => &["死亡", "健在"],
        ListKind::Departures => &["迁出", "健在"],
        ListKind::Roster => &["健在", "死亡", "迁出"],
        ListKind::Table => &["完成", "取消"],
        _ if field == Field::Reason => &["停发", "死亡", "迁出"],
        _ => &["正常", "停发", "死亡", "迁出"],
    };
    line.list.plan.field(field).map_or_default(|at| line.ask(at, meanings))
}

/// Whether an unread column of a departure names a destination among the known regions.
pub(crate) fn stays_in_district(world: &crate::World<'_>, line: Line<'_>) -> bool {
    let is_local = |text: &str| {
        Address::parse(&world.regions.gazetteer, "", "", text)
            .is_some_and(|it| world.regions.smallest(&it).is_some_and(|it| it.level >= 3))
    };
    let mut cells =
        line.list.plan.columns.iter().zip(line.cells()).filter(|it| it.0.target == Target::Unknown);
    line.kind() == ListKind::Departures
        && cells.any(|(column, cell)| {
            ["迁往", "迁入", "去向"].iter().any(|it| column.heading.contains(it)) && is_local(cell)
        })
}

/// Sets the entry's effect, and the death or departure that its state or reason names.
pub(crate) fn read(entry: &mut Entry<'_>, today: i64) -> Result<(), Text> {
    use Standing::{Alive, Confirmed, Dead, Denied, Ended, Moved, Running};
    let (line, kind) = (entry.line, entry.line.kind());
    if let Some((at, targets)) = line.list.doubts.get(&line.at) {
        return Err(Unread::question(&line.list.plan.columns[*at].heading, targets));
    }
    let (state, word) = (standing(line, Field::State), line.field(Field::State));
    let unknown = || ask(line, Field::State);
    let end = line.day(Field::Ended).map_err(|_| texts::end_day_invalid())?;
    let is_over = end.is_some_and(|day| i64::from(day) <= today);
    let is_dated = || {
        entry.value("died").or(entry.value("cremated")).is_some()
            || !line.field(Field::Departed).is_empty()
    };
    entry.effect = match (kind, state) {
        (_, None) if !word.is_empty() => return Err(unknown()),
        (ListKind::Table, None) if line.list.has(Field::State) && !is_over => {
            let heading = line.list.heading(Field::State);
            return Err(texts::row_state_empty(heading));
        }
        (ListKind::Deaths | ListKind::Departures, None)
            if line.list.has(Field::State) && !is_dated() =>
        {
            return Err(texts::row_without_result());
        }
        (
            ListKind::Deaths | ListKind::Departures | ListKind::Stops,
            Some(Alive | Running | Denied),
        ) => Effect::Nothing,
        (ListKind::Deaths, Some(Moved))
        | (ListKind::Departures, Some(Dead))
        | (ListKind::Roster, Some(Ended | Denied)) => {
            return Err(unknown());
        }
        (ListKind::Roster, None)
            if is_over
                && entry.value("status").or(entry.value("death_date")).is_none()
                && line.list.heading(Field::Ended).contains('销') =>
        {
            return Err(texts::state_contradicts_date());
        }
        (ListKind::Deaths | ListKind::Departures | ListKind::Roster, _) => Effect::AsListed,
        (ListKind::Stops, _) => Effect::Ended(end),
        (_, Some(Running | Confirmed)) if is_over => return Err(texts::state_contradicts_date()),
        _ if !is_over && (end.is_some() || state.is_none_or(Standing::goes_on)) => Effect::AsListed,
        (ListKind::Disability, Some(Denied)) => Effect::Nothing,
        (ListKind::Assistance | ListKind::Disability, _) => Effect::Ended(end),
        _ => Effect::Withdrawn,
    };
    let reason = standing(line, Field::Reason).filter(|_| entry.effect != Effect::AsListed);
    let may_be_loss = || Unread::new("").could_end_residence(line.field(Field::Reason));
    if matches!(entry.effect, Effect::Ended(_)) && reason.is_none() && may_be_loss() {
        return Err(ask(line, Field::Reason));
    }
    let loss = [state, reason].into_iter().flatten().find(|it| matches!(it, Dead | Moved));
    if let Some(loss) = loss.filter(|_| kind != ListKind::Deaths) {
        let status = if loss == Dead { "deceased" } else { "moved" };
        Record::among(&mut entry.records, "resident").fill("status", Cell::text(status));
    }
    Ok(())
}

/// Why a row that denies a death or a departure cannot simply be left out.
pub(crate) fn contradiction(world: &crate::World<'_>, entry: &Entry<'_>) -> Option<Text> {
    let person = world.people.with_number(&entry.described.identity.document)?;
    match (entry.line.kind(), world.people.all[person].status) {
        (ListKind::Deaths, Status::Dead) | (ListKind::Departures, Status::Moved) => {
            Some(texts::row_denies_record())
        }
        _ => None,
    }
}

pub(crate) fn leave_out(line: Line<'_>, batch: &mut Batch<'_>) {
    let said = line.first_of(&[Field::State, Field::Ended]);
    batch.warn(line, texts::row_left_out(format!("{said:.32}")));
}
