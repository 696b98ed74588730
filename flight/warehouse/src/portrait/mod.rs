//! One resident, whole: what stands in the registers and what the node knows of them.

mod columns;
mod ipc;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use columns::{BATCH_PORTRAITS, portraits_batch};
pub use columns::{portrait_messages, portrait_schema};
use schema::dictionary::class;
use schema::table::Cell;
use schema::{Class, civil};

use crate::{Dependencies, Sight};

type Row = Vec<Cell>;

/// The columns that a portrait shows as NULL to a reader of this class.
pub(crate) fn hidden_columns(most: Class) -> Dependencies {
    let tables = Portrait::default().tables_mut().map(|(name, _)| name);
    let tables = tables.into_iter().filter_map(civil::table);
    let columns = tables.flat_map(|table| table.columns.iter().map(|it| (table.name, it.name)));
    let mut hidden = Dependencies::default();
    for (table, column) in columns.chain([("feature_current", "value"), ("sensor_event", "value")])
    {
        if class(table, column) > most {
            hidden.add(&Dependencies::on(table, column));
        }
    }
    hidden
}

/// One resident, whole. Rows are in the column order of their tables in [`schema::civil`]. Those that happened are
/// few, the newest first.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Portrait {
    /// A row of `resident`.
    pub resident: Row,
    /// The reader's class, if columns above it were emptied.
    pub hidden_above: Option<Class>,
    pub age: Option<i64>,
    /// The region's twelve-digit code.
    pub region: Option<String>,
    /// A row of `household`.
    pub household: Option<Row>,
    /// A row of `dwelling`.
    pub dwelling: Option<Row>,
    pub address: Option<String>,
    pub housemates: Vec<schema::identity::Occupant>,
    /// Rows of `tag`.
    pub tags: Vec<Row>,
    /// Rows of `device`.
    pub devices: Vec<Row>,
    pub indicators: Vec<Indicator>,
    /// Open rows of `alert`.
    pub alerts: Vec<Row>,
    /// Newest first.
    pub events: Vec<LastEvent>,
    /// Rows of `relation`.
    pub relations: Vec<Row>,
    /// Grants and applications that are in force, as rows of `subsidy`.
    pub subsidies: Vec<Row>,
    /// Those that have ended or were refused.
    pub past_subsidies: Vec<Row>,
    /// One for each of `devices`.
    pub device_states: Vec<DeviceState>,
    /// A row of `building`.
    pub building: Option<Row>,
    /// A row of `grid`.
    pub grid: Option<Row>,
    /// A row of `health_summary`.
    pub health: Option<Row>,
    /// Rows of `assessment`: of each scale the newest that is valid.
    pub assessments: Vec<Row>,
    /// Rows of `visit` that were made.
    pub visits: Vec<Row>,
    /// Rows of `service_record`.
    pub services: Vec<Row>,
    /// Rows of `meal`.
    pub meals: Vec<Row>,
    /// Rows of `absence` that are not over.
    pub absences: Vec<Row>,
    pub site: Vec<SiteValues>,
    /// What is to be done next, the most pressing first.
    pub actions: Vec<NextAction>,
    /// What the keys in it are called: regions, organisations, policies.
    pub names: BTreeMap<String, String>,
    /// How many rows a list lacks, by the name of its field. Complete lists have no entry.
    pub left_out: BTreeMap<&'static str, u64>,
}

/// What one of the site's own columns says. Empty columns are there too, so that hiding one reveals nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteValues {
    pub field: String,
    pub title: String,
    pub class: Class,
    pub values: Vec<String>,
    pub is_hidden: bool,
}

/// How a device is doing, as the list of devices says it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeviceState {
    pub device_id: String,
    pub state: String,
    /// Per cent.
    pub battery: Option<f64>,
}

/// One number that describes a resident: a feature, or a model's score.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Indicator {
    pub name: String,
    pub value: Option<f64>,
    pub band: Option<String>,
    /// The share of a score's inputs that were measured.
    pub coverage: Option<f64>,
    pub model: Option<String>,
    pub version: Option<String>,
    /// When the newest thing in it happened; a score's is when it was made.
    pub event_time_us: Option<i64>,
    /// The log's time at `log_index`.
    pub known_us: Option<i64>,
    pub status: String,
    /// What it was read at.
    pub log_index: Option<u64>,
    /// What was measured and raised a score most.
    pub reasons: Vec<Reason>,
}

/// A measured feature that raised a score.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reason {
    pub feature: String,
    pub value: f64,
    pub contribution: f64,
    /// The words of the model's manifest.
    pub zh: String,
    pub en: String,
    /// The words state the value, so that the number is not shown beside them.
    pub is_complete: bool,
}

/// The newest event of one kind in a resident's dwelling.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LastEvent {
    pub kind: String,
    pub ts_us: i64,
    pub value: Option<f64>,
}

/// Something that somebody should do for a resident.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NextAction {
    /// `task`, `visit`, `subsidy`, `apply` or `device`.
    pub action: String,
    pub due_us: Option<i64>,
    /// The task's kind, the visit's tier, the policy, or the device's kind and state.
    pub what: Option<String>,
    /// Of the row that asks for it.
    pub id: String,
}

/// The column that says what an action is about.
fn source_of(action: &str) -> (&'static str, &'static str) {
    match action {
        "task" => ("task", "kind"),
        "visit" => ("visit", "tier"),
        "device" => ("device", "health"),
        _ => ("subsidy", "policy_id"),
    }
}

impl Portrait {
    /// Its rows, by the name of their table.
    fn tables_mut(&mut self) -> [(&'static str, &mut [Row]); 17] {
        [
            ("resident", std::slice::from_mut(&mut self.resident)),
            ("household", self.household.as_mut_slice()),
            ("dwelling", self.dwelling.as_mut_slice()),
            ("building", self.building.as_mut_slice()),
            ("grid", self.grid.as_mut_slice()),
            ("health_summary", self.health.as_mut_slice()),
            ("tag", &mut self.tags),
            ("device", &mut self.devices),
            ("alert", &mut self.alerts),
            ("relation", &mut self.relations),
            ("subsidy", &mut self.subsidies),
            ("subsidy", &mut self.past_subsidies),
            ("assessment", &mut self.assessments),
            ("visit", &mut self.visits),
            ("service_record", &mut self.services),
            ("meal", &mut self.meals),
            ("absence", &mut self.absences),
        ]
    }

    /// The site's own columns that have values or are hidden.
    pub fn site_values(&self) -> impl Iterator<Item = &SiteValues> {
        self.site.iter().filter(|each| each.is_hidden || !each.values.is_empty())
    }

    /// Empties what is more delicate than a reader may see.
    pub fn hide(&mut self, most: Class) {
        if most == Class::Sensitive {
            return;
        }
        self.hidden_above = Some(most);
        let mut known: BTreeSet<String> = self.region.iter().cloned().collect();
        for (table, rows) in self.tables_mut() {
            let columns = civil::table(table).map_or(&[][..], |table| table.columns);
            for (cell, column) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(columns)) {
                if class(table, column.name) > most {
                    *cell = Cell::Null;
                }
                known.extend(cell.as_text().map(str::to_owned));
            }
        }
        if class("feature_current", "value") > most {
            for each in &mut self.indicators {
                (each.value, each.band, each.coverage) = (None, None, None);
                each.reasons.clear();
            }
        }
        for each in self.site.iter_mut().filter(|each| each.class > most) {
            (each.values, each.is_hidden) = (Vec::new(), true);
        }
        if most < Class::Personal {
            (self.address, self.housemates) = (None, Vec::new());
        }
        if class("sensor_event", "value") > most {
            self.events.iter_mut().for_each(|each| each.value = None);
        }
        for each in &mut self.actions {
            let (table, column) = source_of(&each.action);
            if class(table, column) > most {
                each.what = None;
            }
        }
        known.extend(self.actions.iter().filter_map(|each| each.what.clone()));
        // A name would tell of a key that was hidden. A street's goes with its community's.
        let has_region = self.region.is_some();
        self.names
            .retain(|key, _| known.contains(key) || has_region && schema::regions::is_street(key));
    }

    /// The portrait as a caller may see it. Nobody, where the resident lives elsewhere, or where the caller sees
    /// figures only or nothing personal: such a one is as unknown as who was never there.
    #[must_use]
    pub fn seen_by(mut self, sight: &Sight) -> Option<Self> {
        if sight.is_all() {
            return Some(self);
        }
        let is_seen = sight.sees_region(self.region.as_deref());
        if !is_seen || !sight.free_sql || sight.class < Class::Personal {
            return None;
        }
        self.hide(sight.class);
        Some(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(table: &str, cells: &[(&str, Cell)]) -> Vec<Cell> {
        civil::table(table).unwrap().row(cells).unwrap()
    }

    #[test]
    fn a_portrait_shows_what_its_reader_may_see() {
        let disabled = [("resident_key", Cell::text("r1")), ("disab_level", Cell::Int(1))];
        let poor = [("household_id", Cell::text("h1")), ("income_pc", Cell::Real(900.0))];
        let portrait = Portrait {
            resident: row("resident", &disabled),
            region: Some("330106001002".to_owned()),
            household: Some(row("household", &poor)),
            indicators: vec![Indicator { value: Some(0.5), ..Indicator::default() }],
            ..Portrait::default()
        };
        let sight = |regions: &[&str], class, free_sql| Sight {
            regions: Some(regions.iter().map(|each| (*each).to_owned()).collect()),
            class,
            free_sql,
            ..Sight::all()
        };
        let seen = |sight: &Sight| portrait.clone().seen_by(sight);
        assert_eq!(seen(&Sight::all()).as_ref(), Some(&portrait));
        let own = ["330106002", "330106001"];
        assert_eq!(seen(&sight(&own, Class::Sensitive, true)).as_ref(), Some(&portrait));
        assert_eq!(seen(&sight(&["330106002"], Class::Sensitive, true)), None);
        assert_eq!(seen(&sight(&[], Class::Sensitive, true)), None);
        assert_eq!(seen(&sight(&own, Class::Internal, true)), None);
        assert_eq!(seen(&sight(&own, Class::Sensitive, false)), None);
        let known = seen(&sight(&own, Class::Personal, true)).unwrap();
        assert_eq!(known.resident, row("resident", &disabled[..1]));
        assert_eq!(known.household, Some(row("household", &poor[..1])));
        assert_eq!(known.indicators[0].value, None);
        let homeless = Portrait { region: None, ..portrait.clone() };
        assert!(homeless.clone().seen_by(&sight(&own, Class::Sensitive, true)).is_none());
        assert!(homeless.seen_by(&Sight::all()).is_some());
    }
}
