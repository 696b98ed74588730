//! The copy of the cluster's data against which an import is drafted, as its sender may see it.

use crate::IngestApi;
use access::{Area, Caller};
use authorization::caller::current;
use authorization::status::from_raft;
use recognition::Plan;
use registers::Registers;
use registers::identities::SealedIdentity;
use registers::imports::{Decision, Operation};
use replica::identities::{Vault, unlock, unlock_or_create};
use schema::Zone;
use schema::identity::{Document, Identity};
use schema::site::Site;
use schema::table::Cell;
use std::sync::Arc;
use tonic::Status;

pub(super) struct Base {
    pub(super) registers: Registers,
    pub(super) plans: Vec<Plan>,
    pub(super) staff: super::unchanged::StaffFeeds,
    policies: Vec<(String, String)>,
    pub(super) outlook: state::Outlook,
    /// Nothing is going to be written.
    pub(super) is_check: bool,
    pub(super) vault: Vault,
    pub(super) caller: Arc<Caller>,
    pub(super) zone: Zone,
    pub(super) now_us: i64,
}

pub(super) fn sees(registers: &Registers, caller: &Caller, resident: &str) -> bool {
    let homes = registers.homes();
    let region = || homes.region_of(homes.dwelling_of_resident(resident)?);
    caller.area == Area::Whole || region().is_some_and(|region| caller.sees_region(region))
}

/// The ids and names of the policies that have a text or are in the register.
fn policies(state: &state::State) -> Vec<(String, String)> {
    let texts = state
        .subsidies()
        .entitlements
        .texts()
        .iter()
        .map(|it| (it.policy_id.clone(), it.name.clone()));
    let name = schema::civil::table("policy").and_then(|it| it.position("name"));
    let listed = state
        .rows()
        .scan("policy")
        .filter_map(|row| Some((row[0].as_text()?.to_owned(), row[name?].as_text()?.to_owned())));
    texts.chain(listed).filter(|it| !it.1.is_empty()).collect()
}

impl Base {
    /// A check does not create the vault.
    pub(super) async fn read(api: &IngestApi, is_check: bool) -> Result<Self, Status> {
        if !is_check {
            unlock_or_create(&api.replica).await.map_err(|error| from_raft(&error))?;
        }
        let now_us = api.replica.raft().now_us();
        let (registers, vault, zone, policies, outlook) = {
            let state = api.replica.machine().read();
            (
                state.registers().clone(),
                unlock(&api.replica, &state),
                state.input_zone(),
                policies(&state),
                state.subsidies().outlook(now_us),
            )
        };
        let vault = vault.and_then(|vault| vault.map_or_else(Vault::generate, Ok));
        let vault = vault.map_err(|error| Status::failed_precondition(error.to_string()))?;
        let plans =
            registers.imports.plans.values().filter_map(|it| Plan::from_toml(&it.1).ok()).collect();
        Ok(Self {
            staff: super::unchanged::StaffFeeds::of(&registers),
            registers,
            plans,
            policies,
            vault,
            caller: current(),
            zone,
            now_us,
            outlook,
            is_check,
        })
    }

    pub(super) fn today(&self) -> i32 {
        self.zone.day(self.now_us) as i32
    }

    /// The writes of entries whose provenance names this import. One that is only confirmed has the stored one's
    /// digest.
    pub(super) fn identity_writes(
        &self,
        entries: Vec<(Option<u64>, SealedIdentity)>,
    ) -> Vec<Operation> {
        let source = resolution::Cluster::import_number(self);
        let write = |entries: Vec<(Option<u64>, SealedIdentity)>| {
            if !self.registers.old_rules.ignores_repeats {
                return Operation::ListedIdentities { source, entries };
            }
            Operation::Identities(
                entries.into_iter().filter(|it| it.0.is_none()).map(|it| it.1).collect(),
            )
        };
        super::draft::batches(entries, |it| it.1.ciphertext().len())
            .into_iter()
            .map(write)
            .collect()
    }

    pub(super) fn plan(&self, name: &str) -> Option<&Plan> {
        self.plans.iter().find(|plan| plan.name == name)
    }

    /// Whether this is a resident outside the sender's regions.
    pub(super) fn is_hidden(&self, key: &str) -> bool {
        !sees(&self.registers, &self.caller, key)
            && self.registers.rows.has("resident", key.as_bytes())
    }

    /// The keys of the rows that the cells of a rejected line may name.
    pub(super) fn keys_in(&self, cells: &[String]) -> Vec<String> {
        let Registers { identities, imports, rows, .. } = &self.registers;
        let cells = cells.iter().filter(|it| !it.is_empty());
        let find =
            |cell: &String| self.vault.lookup(identities, cell).into_iter().map(str::to_owned);
        let numbers = cells.clone().filter_map(|cell| Document::parse(cell).ok());
        let people: Vec<String> =
            numbers.map(|it| self.vault.key_of(&it)).chain(cells.clone().flat_map(find)).collect();
        let people = people.iter().map(|it| imports.survivor(it));
        let households = people.clone().filter_map(|it| rows.text("resident", it, "household_id"));
        people.chain(households).chain(cells.map(String::as_str)).map(str::to_owned).collect()
    }

    fn shows(&self, table: &str, row: &[Cell]) -> bool {
        table != "resident"
            || !row.first().and_then(Cell::as_text).is_some_and(|key| self.is_hidden(key))
    }
}

impl resolution::Cluster for Base {
    fn scan(&self, table: &str, visit: &mut dyn FnMut(Vec<Cell>)) {
        self.registers.rows.scan(table).filter(|row| self.shows(table, row)).for_each(visit);
    }

    fn row(&self, table: &str, key: &str) -> Option<Vec<Cell>> {
        self.registers.rows.get(table, key.as_bytes()).filter(|row| self.shows(table, row))
    }

    fn local_day(&self) -> i64 {
        self.today().into()
    }

    fn policies(&self) -> &[(String, String)] {
        &self.policies
    }

    fn site(&self) -> &Site {
        self.registers.rows.site()
    }

    fn pseudonym(&self, prefix: &str, text: &str) -> String {
        self.vault.pseudonym(prefix, text)
    }

    fn key_of(&self, document: &Document) -> String {
        self.vault.key_of(document)
    }

    fn identity(&self, key: &str) -> Option<Identity> {
        self.vault.get(&self.registers.identities, key).ok()?.filter(|_| !self.is_hidden(key))
    }

    fn import_number(&self) -> u64 {
        self.registers.imports.generation + 1
    }

    fn is_from_plan(&self, resident: &str, column: &str, plan: &str) -> bool {
        super::unchanged::is_from_plan(&self.registers, resident, column, plan).unwrap_or(false)
    }

    fn roster_day(&self, key: &str) -> Option<i64> {
        let stamps =
            self.registers.rows.standing(schema::civil::table("resident")?, key.as_bytes())?.stamps;
        let feeds = super::absent::roster_feeds(self);
        let listed = stamps.iter().filter(|it| feeds.contains(&it.version.feed_number()));
        listed.map(|it| self.zone.day(it.version.time_us)).max()
    }

    fn roster_text(&self, table: &str, key: &str, column: &str) -> Option<&str> {
        let (rows, table) = (&self.registers.rows, schema::civil::table(table)?);
        let text = rows.text(table.name, key, column)?;
        let bit = registers::feeds::bit(table.position(column)?);
        let stamps = rows.standing(table, key.as_bytes())?.stamps;
        let feed = stamps.iter().find(|it| it.columns & bit != 0)?.version.feed_number();
        super::absent::roster_feeds(self).contains(&feed).then_some(text)
    }

    fn former_homes(&self, resident: &str, plan: &str) -> Vec<String> {
        super::unchanged::former_homes(&self.registers, resident, plan)
    }

    fn before_handover(&self, device: &str, plan: &str, own_only: bool) -> Vec<[String; 2]> {
        self.staff.before_handover(&self.registers, device, plan, own_only)
    }

    fn merged_into(&self, key: &str) -> Option<String> {
        let survivor = self.registers.imports.survivor(key);
        (survivor != key).then(|| survivor.to_owned())
    }

    fn resembles_erased(&self, identity: &Identity, place: &str) -> bool {
        self.vault.resembles_erased(&self.registers.identities, identity, place)
    }

    fn is_erased(&self, key: &str) -> bool {
        self.registers.forgotten.erasures.get(key).is_some()
    }

    fn is_forgotten(&self, key: &str) -> bool {
        self.registers.forgotten.has(key)
    }

    fn decision(&self, review: &str) -> Option<resolution::Decision> {
        let imports = &self.registers.imports;
        match imports.decisions.get(review)? {
            Decision::Same(key) => {
                Some(resolution::Decision::Same(imports.survivor(key).to_owned()))
            }
            Decision::Different => Some(resolution::Decision::Different),
            Decision::Dropped => None,
        }
    }
}
