//! What an import would mean for people. It compares the registers before and after the draft's own operations.

use super::base::{Base, sees};
use super::draft::Draft;
use super::note::{Note, NoteKind};
use super::receipt::source_name;
use super::texts;
use proto::hearth::{Consequence, ConsequenceTotal, ImportReceipt};
use recognition::SourceTable;
use registers::{Follower, Registers, Rows};
use resolution::{Resolved, TableRows};
use schema::table::{Cell, Table, decode_row};
use schema::{civil, dictionary};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// Of each kind.
const NAMED_MAX: u64 = 1_000;

/// Collects the residents whom the changed rows concern. It is `None` where nobody asks.
pub(super) struct Affected(pub(super) Option<BTreeSet<String>>);

impl Follower for Affected {
    fn row_changes(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.row_changed(table, key, rows);
    }

    fn row_changed(&mut self, table: &Table, key: &str, rows: &Rows) {
        let (Some(people), homes) = (&mut self.0, rows.homes()) else { return };
        let found: Vec<&str> = match table.name {
            "resident" | "resident_value" | "health_summary" => vec![key],
            "household" | "household_value" => homes.residents_of_household(key),
            "device" => {
                let home = homes.dwelling_of_device(key).map(|it| homes.residents_of_dwelling(it));
                home.into_iter().flatten().chain(rows.text("device", key, civil::WEARER)).collect()
            }
            "death_case" | "assessment" | "subsidy" => {
                rows.text(table.name, key, "resident_key").into_iter().collect()
            }
            _ => return,
        };
        people.extend(found.into_iter().map(str::to_owned));
    }
}

/// The kinds of the working devices that are in somebody's home, or theirs.
fn monitored_by<'a>(rows: &'a Rows, resident: &str, today: i32) -> BTreeSet<&'a str> {
    let homes = rows.homes();
    let at_home = homes
        .dwelling_of_resident(resident)
        .into_iter()
        .flat_map(|it| homes.devices_of_dwelling(it));
    let devices = at_home.chain(homes.devices_naming(resident)).filter(|it| {
        homes.named_wearer(it, today).is_none_or(|wearer| wearer == resident)
            && !matches!(rows.text("device", it, "health"), Some("removed" | "retired"))
            && rows.population(today).lives_here(resident)
    });
    devices.map(|it| rows.text("device", it, "kind").unwrap_or_default()).collect()
}

fn life_changes([before, after]: [&Rows; 2], resident: &str, today: i32) -> Vec<&'static str> {
    let [was, is] = [before, after].map(|it| it.population(today));
    let is_known = before.has("resident", resident.as_bytes());
    let [was_here, is_here] = [was, is].map(|it| it.lives_here(resident));
    let dies = (!is_known || was.is_alive(resident)) && !is.is_alive(resident);
    let loses =
        || !monitored_by(before, resident, today).is_subset(&monitored_by(after, resident, today));
    let changes = [
        ("dies", dies && after.has("resident", resident.as_bytes())),
        ("removed", is_known && !after.has("resident", resident.as_bytes())),
        ("leaves", is_known && was_here && !is_here && !dies),
        ("returns", is_known && !was_here && is_here && after.has("resident", resident.as_bytes())),
        ("loses_monitoring", is_known && loses()),
    ];
    changes.into_iter().filter(|it| it.1).map(|it| it.0).collect()
}

fn money_changes(base: &Base, rows: [&Rows; 2], people: &BTreeSet<String>) -> Vec<Consequence> {
    let [before, after] = rows.map(|it| base.outlook.amounts(it, people));
    let all: BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let changes = all.into_iter().filter_map(|it| {
        let [before_fen, after_fen] =
            [&before, &after].map(|all| all.get(it).map_or(Some(0), |it| *it));
        let kind = match (before_fen, after_fen) {
            _ if before_fen == after_fen => return None,
            (_, None) => "money_unknown",
            (_, Some(0)) => "money_stops",
            (Some(0), _) => "money_starts",
            _ => "money_changes",
        };
        let (kind, (key, policy_id)) = (kind.to_owned(), it.clone());
        Some(Consequence { kind, key, policy_id, before_fen, after_fen, ..Consequence::default() })
    });
    changes.collect()
}

/// Remembers which line of a list names each resident.
pub(super) fn note_lines(base: &Base, draft: &mut Draft, list: &SourceTable, resolved: &Resolved) {
    let source = source_name(&list.name());
    for TableRows { table, rows } in resolved.tables.iter().filter(|_| base.is_check) {
        let is_household = table.name == "household";
        let Some(at) = table.position("resident_key").or(is_household.then_some(0)) else {
            continue;
        };
        for row in rows {
            let cells = decode_row(&row.cells).unwrap_or_default();
            let key = cells.get(at).and_then(Cell::as_text);
            let Some((key, named)) = key.zip(list.rows.get(row.source)) else { continue };
            let homes = base.registers.rows.homes();
            for key in if is_household { homes.residents_of_household(key) } else { vec![key] } {
                draft.lines.entry(key.to_owned()).or_insert_with(|| (source.clone(), named.line));
            }
        }
    }
}

/// Adds what tells people with one masked name apart.
fn describe(rows: [&Rows; 2], change: Consequence) -> Consequence {
    let text = |column| rows.iter().rev().find_map(|it| it.text("resident", &change.key, column));
    let community = rows.iter().find_map(|it| {
        let code = it.homes().region_of(it.homes().dwelling_of_resident(&change.key)?)?;
        Some(it.text("region", code, "name").unwrap_or(code))
    });
    let [name_mask, birth_ym, community] = [text("name_mask"), text("birth_ym"), community]
        .map(|it| it.unwrap_or_default().to_owned());
    Consequence { name_mask, birth_ym, community, ..change }
}

/// For a caller who may not see money. An exact count would tell the sender of one row who has a benefit.
fn rounded_totals(money: &[Consequence]) -> Vec<ConsequenceTotal> {
    let mut people = BTreeMap::<&str, BTreeSet<&str>>::new();
    for change in money {
        people.entry(&change.kind).or_default().insert(&change.key);
    }
    let totals = people.into_iter().map(|(kind, keys)| ConsequenceTotal {
        kind: kind.to_owned(),
        people: keys.len() as u64 / 10 * 10,
        fen: 0,
        is_rounded: true,
    });
    totals.filter(|it| it.people > 0).collect()
}

/// Adds them to the receipt of a check.
pub(super) fn add(base: &Base, draft: &mut Draft) -> Result<(), Status> {
    draft.preview()?;
    let people = draft.affected.0.take().unwrap_or_default();
    let (mut found, hides_money) = between(base, draft.preview()?, people, Vec::new());
    for it in &mut found.consequences {
        (it.source, it.line) = draft.lines.get(&it.key).cloned().unwrap_or_default();
    }
    let receipt = &mut draft.result.receipt;
    receipt.known_people = found.known_people;
    (receipt.consequences, receipt.consequence_totals) =
        (found.consequences, found.consequence_totals);
    if hides_money {
        draft.note(Note::of_import(NoteKind::Warning, texts::money_not_shown()));
    }
    Ok(())
}

/// A receipt with the consequences of a change for these people, and with the `others` that the rows do not show.
/// Also returns whether the caller is not told of money that may change.
pub(super) fn between(
    base: &Base,
    after: &Registers,
    mut people: BTreeSet<String>,
    others: Vec<Consequence>,
) -> (ImportReceipt, bool) {
    let registers = [&base.registers, after];
    let rows = registers.map(|it| &it.rows);
    let housemates = people.iter().flat_map(|resident| {
        let households = rows.map(|it| Some((it, it.text("resident", resident, "household_id")?)));
        households.into_iter().flatten().flat_map(|(it, id)| it.homes().residents_of_household(id))
    });
    let housemates: Vec<_> =
        housemates.filter(|it| !people.contains(*it)).map(str::to_owned).collect();
    people.extend(housemates);
    people.retain(|key| registers.iter().any(|it| sees(it, &base.caller, key)));
    let lives = people.iter().flat_map(|key| {
        life_changes(rows, key, base.today()).into_iter().map(|kind| Consequence {
            kind: kind.to_owned(),
            key: key.clone(),
            ..Consequence::default()
        })
    });
    let sees_money = dictionary::class("payout", "fen") <= base.caller.class;
    let money = money_changes(base, rows, &people);
    let (rounded, money) =
        if sees_money { (Vec::new(), money) } else { (rounded_totals(&money), Vec::new()) };
    let known_people = people.iter().filter(|it| rows[0].has("resident", it.as_bytes())).count();
    let (mut named, mut totals) = (Vec::new(), BTreeMap::<String, (u64, i64)>::new());
    for change in lives.chain(money).chain(others) {
        let (count, fen) = totals.entry(change.kind.clone()).or_default();
        *count += 1;
        *fen += change.after_fen.zip(change.before_fen).map_or(0, |(after, before)| after - before);
        if *count <= NAMED_MAX {
            named.push(describe(rows, change));
        }
    }
    named.sort_by(|one, other| one.kind.cmp(&other.kind));
    let totals = totals.into_iter().map(|(kind, (people, fen))| ConsequenceTotal {
        kind,
        people,
        fen,
        is_rounded: false,
    });
    let receipt = ImportReceipt {
        consequences: named,
        consequence_totals: totals.chain(rounded).collect(),
        known_people: known_people as u64,
        ..ImportReceipt::default()
    };
    (receipt, !sees_money && !people.is_empty() && base.outlook.has_policies())
}
