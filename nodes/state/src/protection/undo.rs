//! The devices that the undo of an import would remove, or leave without their place.

use super::coverage::cover;
use super::{Cover, Coverage, Means};
use crate::State;
use registers::imports::{Outcome, Step, apply};
use registers::{Follower, Registers, Rows};
use schema::table::Table;
use schema::{At, Changes, civil};
use std::collections::{BTreeMap, BTreeSet};

/// A copy of what an undo is tried on, so that the trial holds no lock.
#[derive(Debug)]
pub struct Undo {
    registers: Registers,
    coverage: Coverage,
    /// The words by which the register says that a device was taken away.
    withdrawn: Vec<String>,
    today: i32,
}

/// How well a device's case says where to go, the worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Placement {
    Nowhere,
    WithoutRegion,
    InRegion,
}

/// The devices that the changed rows may concern.
#[derive(Default)]
struct Affected {
    devices: BTreeSet<String>,
    is_all: bool,
}

impl Follower for Affected {
    fn row_changes(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.row_changed(table, key, rows);
    }

    fn row_changed(&mut self, table: &Table, key: &str, rows: &Rows) {
        let found = match table.name {
            "device" => vec![key],
            "dwelling" => rows.homes().devices_of_dwelling(key).collect(),
            "resident" => rows.homes().devices_naming(key),
            name => {
                self.is_all |= matches!(name, "building" | "grid" | "region");
                return;
            }
        };
        self.devices.extend(found.into_iter().map(str::to_owned));
    }
}

impl Undo {
    pub fn new(state: &State) -> Self {
        Self {
            registers: state.registers.clone(),
            coverage: Coverage::new(state, &state.monitor.rules),
            withdrawn: state.monitor.rules.withdrawn.clone(),
            today: state.zone().day(state.clock_us) as i32,
        }
    }

    /// A cover for each danger that would lose devices. It costs as much as the undo.
    pub fn lost_by(&self, import: u64) -> Vec<Cover> {
        let before = &self.registers.rows;
        if before.keys("device").next().is_none() {
            return Vec::new();
        }
        let (after, affected) = self.carried_out(import);
        let devices: Vec<&str> = if affected.is_all {
            before.keys("device").collect()
        } else {
            affected.devices.iter().map(String::as_str).collect()
        };
        let mut counts = BTreeMap::<&str, usize>::new();
        for device in devices {
            if self.placement(&after.rows, device) < self.placement(before, device) {
                let kind = before.text("device", device, "kind").unwrap_or_default();
                for danger in self.coverage.dangers_of_device(kind) {
                    *counts.entry(danger).or_default() += 1;
                }
            }
        }
        let covers = counts.into_iter();
        covers.map(|(danger, count)| cover(danger, Means::Device, [&*count.to_string()])).collect()
    }

    /// An undo that is refused changes nothing here, and the log says why.
    fn carried_out(&self, id: u64) -> (Registers, Affected) {
        // At this time every other import's lease has ended.
        let at = At { index: 0, term: 0, time_us: i64::MAX / 2 };
        let (mut registers, mut affected) = (self.registers.clone(), Affected::default());
        loop {
            let mut changes = Changes::default();
            let mut writer = registers.writer(at, &mut changes, &mut affected);
            if !matches!(apply(&mut writer, &Step::Undo { id }), Ok(Outcome::Unfinished)) {
                registers::derive_population_and_regions(&mut writer, self.today);
                return (registers, affected);
            }
        }
    }

    fn placement(&self, rows: &Rows, device: &str) -> Placement {
        let (homes, text) = (rows.homes(), |column| rows.text("device", device, column));
        let is_withdrawn =
            text("health").is_some_and(|own| self.withdrawn.iter().any(|it| it == own));
        let wearer = text(civil::WEARER).filter(|it| rows.has("resident", it.as_bytes()));
        let home = text("dwelling_id").or_else(|| homes.dwelling_of_resident(wearer?));
        if is_withdrawn || home.or(wearer).is_none() {
            Placement::Nowhere
        } else if home.and_then(|it| homes.region_of(it)).is_some() {
            Placement::InRegion
        } else {
            Placement::WithoutRegion
        }
    }
}
