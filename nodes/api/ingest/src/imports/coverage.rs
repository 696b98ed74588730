//! The rows of `list_coverage` that say which months, streets and policies a list covers.

use super::base::Base;
use super::invalid;
use super::lists::Planned;
use recognition::{ListKind, Plan};
use resolution::Resolved;
use schema::table::{Cell, Table};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

pub(super) const TABLE: &str = "list_coverage";
pub(super) const ALL: &str = "*";
const NO_STREET: &str = "-";
/// In the name of a list that one street has sent, before the street's code.
const OF_STREET: &str = " of street ";
/// A list is incomplete if more than one row in this many is left out, or any for a question.
const TOLERATED_ONE_IN: u64 = 100;

#[derive(Default)]
struct Coverage {
    is_covered: bool,
    stray_rows: u64,
}

/// Whether its rows are about months.
pub(super) fn is_dated(plan: &Plan) -> bool {
    plan.kind == ListKind::Deaths || !plan.key.is_empty()
}

pub(super) fn is_tolerated(left_out: u64, rows: u64) -> bool {
    left_out.saturating_mul(TOLERATED_ONE_IN) <= rows
}

pub(super) fn street_of(rows: &registers::Rows, community: &str) -> String {
    let street = rows.regions().street(community).filter(|it| schema::regions::is_street(it));
    street.unwrap_or_else(|| NO_STREET.to_owned())
}

/// The streets with homes.
fn inhabited(rows: &registers::Rows) -> BTreeSet<String> {
    let homes = rows.homes();
    let regions: BTreeSet<_> = rows.keys("dwelling").filter_map(|it| homes.region_of(it)).collect();
    regions.into_iter().filter_map(|it| rows.regions().street(it)).collect()
}

/// The one street that the title of a list of deaths or assistance names. Such rows are rare, so a list is otherwise
/// taken to be about the whole district.
fn titled_street(list: &Planned<'_>, rows: &registers::Rows) -> Option<String> {
    let is_rare = matches!(list.plan.kind, ListKind::Deaths | ListKind::Assistance);
    let caption = (is_rare && list.plan.covers.is_empty()).then(|| list.table.caption())?;
    let mut named = rows.keys("region").filter(|it| {
        schema::regions::is_street(it)
            && rows.text("region", it, "name").is_some_and(|name| caption.contains(name))
    });
    named.next().filter(|_| named.next().is_none()).map(str::to_owned)
}

/// How many streets have sent no list for a month, where lists come street by street. `earlier` are the recorded rows
/// of the same kind of list.
fn streets_missing(
    rows: &registers::Rows,
    earlier: &[Vec<Cell>],
    month: &str,
    street: &str,
) -> i64 {
    let mut missing = inhabited(rows);
    missing.remove(street);
    for row in earlier.iter().filter(|it| it[1].as_text() == Some(month)) {
        match row[4].as_text().and_then(|label| label.split_once(OF_STREET)) {
            Some((_, street)) => drop(missing.remove(street)),
            None => return 0,
        }
    }
    missing.len() as i64
}

/// The streets that the plan declares.
fn declared(
    base: &Base,
    list: &Planned<'_>,
    rows: &registers::Rows,
) -> Result<Vec<String>, Status> {
    let street = |word: &String| {
        if word == "all" {
            return Ok(ALL.to_owned());
        }
        let code = schema::regions::full_region_code(word);
        let mut named = rows.keys("region").filter(|it| {
            schema::regions::is_street(it)
                && (*it == code || rows.text("region", it, "name") == Some(word))
        });
        let only = named.next().filter(|it| named.next().is_none() && base.caller.sees_region(it));
        only.map(str::to_owned).ok_or_else(|| {
            invalid(format!("{word:.64} is not one street of yours: --covers takes their names or codes, all, or rows"))
        })
    };
    let streets = list.plan.covers.iter().map(street).collect::<Result<Vec<_>, _>>()?;
    Ok(streets
        .into_iter()
        .filter(|it| it != ALL || base.caller.area == access::Area::Whole)
        .collect())
}

/// By month, street and policy. Rows outside the months of the title are strays, unless they are the majority.
fn dated(
    rows: &registers::Rows,
    (list, resolved): (&Planned<'_>, &Resolved),
    declared: &[String],
) -> BTreeMap<[String; 3], Coverage> {
    let (records, titled) = (&resolved.records, &list.plan.months);
    let inside: u64 = records.iter().filter(|it| titled.contains(&it.0[0])).map(|it| it.1).sum();
    let is_titled = 2 * inside >= records.values().sum();
    let titled = if is_titled { titled.as_slice() } else { &[] };
    let mut cells = BTreeMap::<_, Coverage>::new();
    let mut cover = |month: &String, street: &String, policy: &str| {
        for month in if titled.contains(month) { titled } else { std::slice::from_ref(month) } {
            cells
                .entry([month.clone(), street.clone(), policy.to_owned()])
                .or_default()
                .is_covered = true;
        }
    };
    // A list without rows reports that there was nothing.
    if let Some(month) =
        titled.first().filter(|_| list.table.rows.len() + list.table.rejected.len() == 0)
    {
        for street in declared {
            cover(month, street, ALL);
        }
    }
    let mut strays = Vec::new();
    for ([month, community, policy, _], count) in records {
        let street = street_of(rows, community);
        let policy = if policy.is_empty() { ALL } else { policy };
        if is_titled && !titled.contains(month) {
            strays.push(([month.clone(), street, policy.to_owned()], count));
        } else {
            declared.iter().chain([&street]).for_each(|street| cover(month, street, policy));
        }
    }
    for (key, count) in strays {
        cells.entry(key).or_default().stray_rows += count;
    }
    cells
}

/// The rows that keep a list from being complete. A part of a month counts as one.
fn left_out(list: &Planned<'_>, resolved: &Resolved) -> i64 {
    let unread = list.table.rejected.len();
    let left_out = resolved.rejected.len() + resolved.reviews.len() + unread;
    let is_complete = resolved.asked == 0
        && is_tolerated(left_out as u64, (list.table.rows.len() + unread) as u64);
    let left_out = if is_complete { 0 } else { left_out as i64 };
    left_out.max((list.plan.is_part_of_month && is_dated(&list.plan)).into())
}

/// Those of a plan's recorded rows whose left-out rows a list about these months settles.
fn settle(
    mut earlier: Vec<Vec<Cell>>,
    months: &BTreeSet<String>,
    is_correction: bool,
) -> Vec<Vec<Cell>> {
    earlier.retain_mut(|row| {
        let [_, Cell::Text(month), Cell::Text(region), _, _, _, _, Cell::Int(open @ 1..), ..] =
            row.as_mut_slice()
        else {
            return false;
        };
        *open = 0;
        (month == ALL || months.contains(month)) && (region == ALL || is_correction)
    });
    earlier
}

/// For a snapshot, which may have emptied other months than its own. The rows that are left still cover theirs.
fn uncover_others(
    earlier: &[Vec<Cell>],
    months: &BTreeSet<String>,
) -> impl Iterator<Item = Vec<Cell>> {
    let others =
        earlier.iter().filter(|row| row[1].as_text().is_some_and(|it| !months.contains(it)));
    others.cloned().map(|mut row| {
        row[5] = Cell::Bool(false);
        row
    })
}

/// The rows that keep a month partial until every street has sent its list, or the district has.
fn waiting_rows(
    stored: &registers::Rows,
    plan: &Plan,
    name: &str,
    sender: Option<&str>,
    months: &BTreeSet<String>,
    earlier: &[Vec<Cell>],
) -> Vec<Vec<Cell>> {
    let is_undated = plan.kind == ListKind::Assistance;
    let row = |month: &str| {
        let (label, missing) = match sender {
            Some(street) => (
                format!("{}{OF_STREET}{ALL}", plan.name),
                streets_missing(stored, earlier, month, street),
            ),
            None if is_undated => (format!("{} {ALL}", plan.name), 0),
            None => return None,
        };
        let texts = [name, month, ALL, ALL, &label].map(Cell::text);
        Some(
            texts
                .into_iter()
                .chain([Cell::Bool(false), Cell::Int(0), Cell::Int(missing)])
                .collect(),
        )
    };
    months.iter().map(String::as_str).chain(is_undated.then_some(ALL)).filter_map(row).collect()
}

/// The rows for one list, and those of earlier lists whose left-out rows it settles.
pub(super) fn rows(
    base: &Base,
    (stored, table): (&registers::Rows, &Table),
    (list, resolved): (&Planned<'_>, &Resolved),
    has_ended_absent: bool,
) -> Result<Vec<Vec<Cell>>, Status> {
    let (plan, mut declared) = (&list.plan, declared(base, list, stored)?);
    let sender = titled_street(list, stored);
    declared.extend(sender.clone());
    let (name, mut cells) = match plan.kind {
        ListKind::Roster
        | ListKind::Assistance
        | ListKind::Disability
        | ListKind::Organisations => {
            let cell = |it: &String| {
                (
                    [ALL.to_owned(), it.clone(), ALL.to_owned()],
                    Coverage { is_covered: true, stray_rows: 0 },
                )
            };
            (plan.kind.name(), declared.iter().map(cell).collect())
        }
        ListKind::Deaths | ListKind::Table if is_dated(plan) || !resolved.records.is_empty() => {
            (super::absent::main_table(plan), dated(stored, (list, resolved), &declared))
        }
        _ if declared.is_empty() => return Ok(Vec::new()),
        _ => return Err(invalid(format!("--covers does not apply to a list like {}", plan.name))),
    };
    let left_out = left_out(list, resolved);
    if left_out > 0 && cells.is_empty() && (plan.kind < ListKind::Table || resolved.taken == 0) {
        let months = if plan.months.is_empty() || plan.kind < ListKind::Table {
            &[ALL.to_owned()][..]
        } else {
            &plan.months
        };
        for month in months {
            cells.entry([month.clone(), ALL.to_owned(), ALL.to_owned()]).or_default();
        }
    }
    let providers: BTreeSet<&str> = resolved.records.keys().map(|it| it[3].as_str()).collect();
    let provider = providers.first().filter(|_| providers.len() == 1).copied().unwrap_or_default();
    let period =
        plan.months.last().filter(|_| plan.kind >= ListKind::Table).map_or("", String::as_str);
    let label = format!("{} {period} {provider}", plan.name).trim_end().to_owned();
    let label = sender.iter().fold(label, |label, street| format!("{label}{OF_STREET}{street}"));
    let mut earlier = stored.with_first_key(table, name, usize::MAX);
    let months: BTreeSet<String> = cells.keys().map(|it| it[0].clone()).collect();
    let is_of_plan =
        |row: &Vec<Cell>| row[4].as_text().and_then(|it| it.split(' ').next()) == Some(&plan.name);
    earlier
        .retain(|row| plan.kind == ListKind::Deaths && row[7] == Cell::Int(0) || is_of_plan(row));
    let gaps = waiting_rows(stored, plan, name, sender.as_deref(), &months, &earlier);
    earlier.retain(is_of_plan);
    let emptied = uncover_others(&earlier, &months).filter(|_| has_ended_absent && is_dated(plan));
    let emptied: Vec<_> = emptied.collect();
    let settled = settle(earlier, &months, list.table.is_correction());
    let own = cells.into_iter().map(|([month, street, policy], it)| {
        let left_out = if it.stray_rows == 0 { left_out } else { 0 };
        let texts = [name.to_owned(), month, street, policy, label.clone()].map(Cell::Text);
        let counts =
            [Cell::Bool(it.is_covered), Cell::Int(it.stray_rows as i64), Cell::Int(left_out)];
        texts.into_iter().chain(counts).collect()
    });
    let all =
        emptied.into_iter().chain(settled).chain(own).chain(gaps).map(|mut row: Vec<Cell>| {
            row.truncate(table.columns.len() - 2);
            row.resize(table.columns.len(), Cell::Null);
            (table.key_of(&row).unwrap_or_default(), row)
        });
    Ok(all.collect::<BTreeMap<_, _>>().into_values().collect())
}
