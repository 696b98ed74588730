//! What an import would mean for people. It compares the registers before and after the draft's own operations.

use super::base::{Base, sees};
use super::draft::Draft;
use proto::hearth::{Consequence, ConsequenceTotal};
use registers::{Follower, Rows};
use schema::table::Table;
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
        ("leaves", is_known && was_here && !is_here && !dies),
        ("returns", is_known && !was_here && is_here),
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

/// Adds them to the receipt of a check.
pub(super) fn add(base: &Base, draft: &mut Draft) -> Result<(), Status> {
    draft.preview()?;
    let mut people = draft.affected.0.take().unwrap_or_default();
    let registers = [&base.registers, draft.preview()?];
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
    // Even a count would tell the sender of one row who has a benefit.
    let sees_money = dictionary::class("payout", "fen") <= base.caller.class;
    let money = if sees_money { money_changes(base, rows, &people) } else { Vec::new() };
    let (mut named, mut totals) = (Vec::new(), BTreeMap::<String, (u64, i64)>::new());
    for change in lives.chain(money) {
        let (count, fen) = totals.entry(change.kind.clone()).or_default();
        *count += 1;
        *fen += change.after_fen.zip(change.before_fen).map_or(0, |(after, before)| after - before);
        if *count <= NAMED_MAX {
            let name =
                rows.iter().rev().find_map(|it| it.text("resident", &change.key, "name_mask"));
            named.push(Consequence { name_mask: name.unwrap_or_default().to_owned(), ..change });
        }
    }
    named.sort_by(|one, other| one.kind.cmp(&other.kind));
    let totals =
        totals.into_iter().map(|(kind, (people, fen))| ConsequenceTotal { kind, people, fen });
    let receipt = &mut draft.result.receipt;
    (receipt.consequences, receipt.consequence_totals) = (named, totals.collect());
    if !sees_money && !people.is_empty() && base.outlook.has_policies() {
        draft.note(
            "warning",
            "whose money changes is not shown: that needs the data class sensitive",
        );
    }
    Ok(())
}
