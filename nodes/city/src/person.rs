//! The records that travel with a resident, and what they become under the receiver's keys.

use crate::{Error, Result};
use registers::feeds::bit;
use registers::{FeedRow, ToldRow};
use replica::identities::Vault;
use schema::civil;
use schema::identity::{Document, Identity};
use schema::table::{Cell, Table};
use serde::{Deserialize, Serialize};
use state::State;
use state::city::{Arrival, Transfer};
use std::collections::BTreeMap;

/// Of a resident's assessments, and of their contacts.
const ROWS_MAX: usize = 200;
/// These say something about the source's keys, or about the old home.
const STAYING: [&str; 8] = [
    "resident_key",
    "household_id",
    "assess_id",
    "other_key",
    "assessor",
    "living",
    "distance_km",
    "src_dept",
];

/// The filled cells by column, so that programs with other columns understand each other.
type Row = BTreeMap<String, Cell>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Person {
    resident: Row,
    /// With its bank, which an identity does not serialise.
    identity: Option<(Identity, String)>,
    health: Option<Row>,
    assessments: Vec<Row>,
    contacts: Vec<(Row, Option<Identity>)>,
}

fn table(name: &str) -> Result<&'static Table> {
    civil::table(name).ok_or_else(|| Error::Refused(format!("there is no table {name}")))
}

fn travelling(table: &Table, cells: Vec<Cell>) -> Row {
    let all = table.columns.iter().zip(cells);
    let all = all.filter(|(column, cell)| *cell != Cell::Null && !STAYING.contains(&column.name));
    all.map(|(column, cell)| (column.name.to_owned(), cell)).collect()
}

/// A row as a feed sends it. It keeps its date, so that what the receiver knows of later stays.
fn told(name: &str, row: &Row, own: &[(&str, &str)], now_us: i64) -> Result<(String, ToldRow)> {
    let (table, mut said) = (table(name)?, 0);
    let cell = |(at, column): (usize, &schema::table::Column)| {
        let own = own.iter().find(|it| it.0 == column.name).map(|it| Cell::text(it.1));
        let cell = own.or_else(|| row.get(column.name).filter(|_| column.name != "as_of").cloned());
        said |= if cell.is_some() { bit(at) } else { 0 };
        cell.unwrap_or(Cell::Null)
    };
    let cells: Vec<Cell> = table.columns.iter().enumerate().map(cell).collect();
    let time_us =
        if let Some(Cell::Time(at_us)) = row.get("as_of") { now_us.min(*at_us) } else { now_us };
    let row =
        schema::table::encode_row(&cells).map_err(|error| Error::Refused(error.to_string()))?;
    Ok((name.to_owned(), ToldRow { row: FeedRow { seq: 0, time_us, row }, said, gone: false }))
}

impl Person {
    pub(crate) fn read(state: &State, vault: Option<&Vault>, key: &str) -> Result<Self> {
        let (rows, relation, assessment) = (state.rows(), table("relation")?, table("assessment")?);
        let identity =
            |key: &str| vault.map_or(Ok(None), |it| it.get(&state.registers().identities, key));
        let row = |name: &str, key: &str| {
            Some(travelling(civil::table(name)?, rows.get(name, key.as_bytes())?))
        };
        let mut contacts = Vec::new();
        for cells in rows.with_first_key(relation, key, ROWS_MAX) {
            let other = cells.get(1).and_then(Cell::as_text).unwrap_or_default().to_owned();
            let row = travelling(relation, cells);
            if row.get("kind").and_then(Cell::as_text) != Some("grid_worker")
                && !state.is_restricted(&other)
            {
                // A contact may be a resident, of whom the receiver learns only how to reach them.
                let reach = |Identity { name, phones, email, .. }| Identity {
                    name,
                    phones,
                    email,
                    ..Identity::default()
                };
                contacts.push((row, identity(&other)?.map(reach)));
            }
        }
        let assessments =
            rows.having(assessment, "resident_key", key).into_iter().rev().take(ROWS_MAX);
        Ok(Self {
            resident: row("resident", key).unwrap_or_default(),
            identity: identity(key)?.map(|it| (it.clone(), it.bank)),
            health: row("health_summary", key),
            assessments: assessments.map(|cells| travelling(assessment, cells)).collect(),
            contacts,
        })
    }

    /// The key that the clerk named, else that of the resident with this number, else the one that an import would make.
    fn key(&self, state: &State, vault: &Vault, id: &str, named: &str) -> Result<String> {
        let registers = state.registers();
        let number = self.identity.as_ref().map_or("", |it| it.0.document.as_str());
        let Some(document) = Document::from_stored(number) else {
            return Ok(if named.is_empty() { vault.pseudonym("p", id) } else { named.to_owned() });
        };
        let same =
            vault.find(&registers.identities, number).map(|it| registers.imports.survivor(it));
        let known = same.into_iter().find(|it| state.rows().has("resident", it.as_bytes()));
        if named.is_empty() {
            let born = known.and_then(|key| state.rows().text("resident", key, "birth_ym"));
            let sent = self.resident.get("birth_ym").and_then(Cell::as_text);
            let month =
                |text: &str| text.chars().filter(char::is_ascii_digit).take(6).collect::<String>();
            if born.zip(sent).is_some_and(|(born, sent)| month(born) != month(sent)) {
                let why = "the receiver has this number with another month of birth: correct it, or \
                           accept with --resident";
                return Err(Error::Refused(why.to_owned()));
            }
            return Ok(known.map_or_else(|| vault.key_of(&document), str::to_owned));
        }
        let has_number =
            vault.get(&registers.identities, named)?.is_some_and(|it| !it.document.is_empty());
        if known.map_or(has_number, |known| known != named) {
            return Err(Error::Refused(
                "the resident who was named at acceptance is somebody else".to_owned(),
            ));
        }
        Ok(named.to_owned())
    }

    pub(crate) fn arrival(
        self,
        state: &State,
        vault: &Vault,
        id: &str,
        transfer: &Transfer,
    ) -> Result<Arrival> {
        let (key, now_us) = (self.key(state, vault, id, &transfer.resident)?, state.clock_us());
        let (own, placement) = (("resident_key", key.as_str()), &transfer.placement);
        let household = if placement.household.is_empty() {
            vault.pseudonym("h", id)
        } else {
            placement.household.clone()
        };
        let member = ("household_id", household.as_str());
        // The empty text replaces what somebody who comes back had in their old home.
        let cells = [own, member, ("status", "living"), ("living", "")];
        let mut rows = vec![told("resident", &self.resident, &cells, now_us)?];
        if placement.household.is_empty() {
            let home = [member, ("dwelling_id", placement.dwelling.as_str())];
            rows.push(told("household", &Row::new(), &home, now_us)?);
        }
        rows.extend(self.health.map(|it| told("health_summary", &it, &[own], now_us)).transpose()?);
        let known = Self::read(state, Some(vault), &key)?;
        let is_same = |one: &Row, other: &Row| {
            ["scale", "date", "total"].iter().all(|it| one.get(*it) == other.get(*it))
        };
        for (at, row) in self.assessments.iter().enumerate() {
            if !known.assessments.iter().any(|it| is_same(it, row)) {
                let id = vault.pseudonym("a", &format!("{id} {at}"));
                rows.push(told("assessment", row, &[own, ("assess_id", &id)], now_us)?);
            }
        }
        let mut identities = Vec::new();
        for (at, (row, identity)) in self.contacts.iter().enumerate() {
            let is_known = |it: &(Row, Option<Identity>)| {
                it.1 == *identity
                    && ["kind", "phone_mask"]
                        .iter()
                        .all(|column| it.0.get(*column) == row.get(*column))
            };
            if !known.contacts.iter().any(is_known) {
                let other = vault.pseudonym("c", &format!("{id} {at}"));
                rows.push(told("relation", row, &[own, ("other_key", &other)], now_us)?);
                identities.extend(identity.as_ref().map(|it| vault.seal(&other, it)).transpose()?);
            }
        }
        if let Some((sent, bank)) = self.identity {
            let mut identity = vault.get(&state.registers().identities, &key)?.unwrap_or_default();
            identity.update(Identity { bank, ..sent });
            identities.push(vault.seal(&key, &identity)?);
        }
        Ok(Arrival { resident: key, rows, identities })
    }
}
