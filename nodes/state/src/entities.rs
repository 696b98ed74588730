//! The entities that views are about: which exist, where each is, and which of them a changed row affects.

use crate::derived_rows::{CLAIM_INPUTS, claims_reading};
use claims::Claims;
use features::views::column::Step;
use features::{Dependency, FeatureView, Store};
use registers::Rows;
use schema::derived::CLAIM;
use schema::table::{Cell, Table};
use schema::{Chronicle, EntityKind, composite_key, site};
use scores::{Affected, Cursor};
use std::collections::{BTreeMap, BTreeSet};

/// Beyond this many entities, following references costs more than a sweep.
const AFFECTED_MAX: usize = 20_000;

/// Read access to entities of every kind.
#[derive(Clone, Copy, Debug)]
pub struct Entities<'a> {
    pub(crate) rows: &'a Rows,
    pub(crate) store: &'a Store,
    pub(crate) claims: &'a Claims,
    pub(crate) today: i32,
}

/// Where an entity is, as far as the registers say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place<'a> {
    /// The one person whom it is about.
    pub resident: Option<&'a str>,
    pub dwelling: Option<&'a str>,
    pub building: Option<&'a str>,
    pub grid: Option<&'a str>,
    /// The code of the community; for an organisation, of its street.
    pub region: Option<&'a str>,
}

impl Place<'_> {
    /// The most exact location, as cases name it.
    pub fn case_site(&self) -> Option<String> {
        let sites = [
            ("", self.dwelling),
            ("building:", self.building),
            ("grid:", self.grid),
            ("community:", self.region),
        ];
        sites.into_iter().find_map(|(prefix, key)| Some(format!("{prefix}{}", key?)))
    }
}

impl<'a> Entities<'a> {
    /// The next page of all entities of a kind, empty at the end: those with readings, then the rest of the
    /// register, then claims.
    pub fn keys_after(self, kind: EntityKind, cursor: &mut Cursor, limit: usize) -> Vec<String> {
        let mut keys = Vec::new();
        if cursor.row.is_empty() {
            while keys.len() < limit && cursor.slots < self.store.entity_count(kind) {
                let key = self.store.key(kind, cursor.slots);
                keys.extend((!composite_key::is_joined(key)).then(|| key.to_owned()));
                cursor.slots += 1;
            }
        }
        let mut fill = |table: &str, last: &mut String, is_listed: &dyn Fn(&str) -> bool| {
            let before = keys.len();
            let rows = self.rows.after(table, last);
            let next = rows.filter_map(|mut row| std::str::from_utf8(row.next_text()?).ok());
            keys.extend(next.filter(|key| !is_listed(key)).take(limit - before).map(str::to_owned));
            if let Some(key) = keys[before..].last() {
                last.clone_from(key);
            }
        };
        let (table, slots) = (kind.table_name(), cursor.slots);
        fill(table, &mut cursor.row, &|key| {
            self.store.find(kind, key).is_some_and(|at| at < slots)
        });
        if kind.includes_claims() {
            fill(CLAIM.name, &mut cursor.claim, &|key| self.rows.has(table, key.as_bytes()));
        }
        keys
    }

    /// The one definition of where an entity is, for rights, cases and subscriptions.
    pub fn place(self, kind: EntityKind, key: &'a str) -> Place<'a> {
        if kind == EntityKind::Device
            && let Some(place) = self.site_place(key)
        {
            return place;
        }
        let text = |table, key: Option<&str>, column| {
            self.rows.text(table, key?, column).filter(|text| !text.is_empty())
        };
        let own = |column| text(kind.table_name(), Some(key), column);
        let is = |other| (kind == other).then_some(key);
        let resident = self.resident(kind, key);
        let dwelling = match (kind, resident) {
            (_, Some(resident)) => self.rows.homes().dwelling_of_resident(resident),
            (EntityKind::Device | EntityKind::Household, _) => own("dwelling_id"),
            _ => is(EntityKind::Dwelling),
        };
        let building =
            is(EntityKind::Building).or_else(|| text("dwelling", dwelling, "building_id"));
        let grid = is(EntityKind::Grid).or_else(|| text("building", building, "grid_id"));
        let region = match kind {
            EntityKind::Organisation => own("street"),
            EntityKind::Region => Some(key),
            _ => {
                grid.and_then(|it| self.rows.homes().region_of_grid(it)).filter(|it| !it.is_empty())
            }
        };
        Place { resident, dwelling, building, grid, region }
    }

    /// The place of a declared table's row. A key that also names something elsewhere has none, so that no region
    /// sees another's values. A registered device keeps its own.
    fn site_place(self, key: &'a str) -> Option<Place<'a>> {
        let mut places = self.site_places(key);
        let first = places.next().filter(|_| !self.rows.has("device", key.as_bytes()))?;
        places.all(|other| other == first).then_some(first)
    }

    /// The place of this key in each declared table that has it. Events with it as their device reach all of them.
    pub fn site_places(self, key: &'a str) -> impl Iterator<Item = Place<'a>> {
        let tables = self.rows.site().tables.iter().filter(|it| it.why_no_entities().is_none());
        let text = move |field: &str, at| {
            std::str::from_utf8(site::entity_value(self.rows, field, key)?.text_at(at)?).ok()
        };
        tables.filter_map(move |table| {
            let subject = text(&table.name, 0)?;
            let region = table
                .region
                .as_ref()
                .and_then(|it| text(&format!("{}.{it}", table.name), site::TEXT));
            Some(
                table
                    .about
                    .parse()
                    .map_or(Place { region, ..Place::default() }, |kind| self.place(kind, subject)),
            )
        })
    }

    fn resident(self, kind: EntityKind, key: &str) -> Option<&'a str> {
        // A view of health summaries also reads the row of a resident who has none.
        let table = if kind == EntityKind::HealthSummary { "resident" } else { kind.table_name() };
        self.rows.text(table, key, "resident_key").filter(|key| !key.is_empty())
    }

    /// The people whom an entity's features are about, for the access log.
    pub fn residents(self, kind: EntityKind, key: &str) -> Vec<&'a str> {
        let homes = self.rows.homes();
        match kind {
            EntityKind::Household => homes.residents_of_household(key),
            EntityKind::Dwelling => homes.residents_of_dwelling(key),
            EntityKind::Device => {
                if let Some(wearer) = homes.named_wearer(key, self.today) {
                    return vec![wearer];
                }
                let dwelling = homes.dwelling_of_device(key);
                dwelling.map_or_else(Vec::new, |it| homes.residents_of_dwelling(it))
            }
            _ => self.resident(kind, key).into_iter().collect(),
        }
    }

    /// Whether changes to a table reach a view, directly or through the match of a claim.
    pub fn depend_on(view: &FeatureView, table: &str) -> bool {
        view.reads_table(table)
            || (view.entity().includes_claims() && CLAIM_INPUTS.contains(&table))
    }

    /// The entities of a view that read these changed rows, or the deleted rows with these keys. Where a row
    /// has moved to another owner, only the new one is known.
    pub fn affected(
        self,
        view: &FeatureView,
        table: &Table,
        rows: impl IntoIterator<Item = impl AsRef<[Cell]>>,
    ) -> Affected {
        let mut dependencies = view.dependencies();
        dependencies.retain(|dependency| dependency.table == table.name);
        let rows: Vec<_> = rows.into_iter().collect();
        let (mut keys, mut seen) = (Vec::new(), BTreeSet::new());
        for dependency in &dependencies {
            let Some(readers) = self.readers(dependency, &rows) else { return Affected::All };
            keys.extend(readers.into_iter().filter(|key| seen.insert(*key)).map(str::to_owned));
        }
        if let Some(own) = view.site_table().filter(|_| table.name == site::ENTITY_REGISTER) {
            let named = rows
                .iter()
                .filter_map(|row| site::entity_key(own, |at| row.as_ref().get(at)?.as_text()));
            keys.extend(named.filter(|key| !seen.contains(key.as_str())).collect::<BTreeSet<_>>());
        }
        if table.name == site::ENTITY_REGISTER {
            let Some(linking) = self.linking(view, &rows) else { return Affected::All };
            keys.extend(linking.into_iter().filter(|key| !seen.contains(key.as_str())));
        }
        if view.entity().includes_claims() {
            for row in &rows {
                let cells: &[Cell] = row.as_ref();
                let key = cells.first().and_then(Cell::as_text).unwrap_or_default();
                let claims = claims_reading(self.rows, self.claims, table.name, key);
                keys.extend(claims.into_iter().filter(|id| seen.insert(*id)).map(str::to_owned));
            }
        }
        Affected::Keys(keys)
    }

    /// The entities whose paths lead to these rows of values through the site's own tables.
    fn linking(self, view: &FeatureView, rows: &[impl AsRef<[Cell]>]) -> Option<BTreeSet<String>> {
        let mut found = BTreeSet::new();
        for path in view.linked_paths() {
            let mut keys = BTreeSet::new();
            for pair in path.site_fields().windows(2).rev() {
                let texts = rows.iter().map(|row| |at: usize| row.as_ref().get(at)?.as_text());
                let changed = texts.filter(|text| text(site::FIELD) == Some(&pair[1].field));
                keys.extend(changed.filter_map(|text| site::entity_key(pair[1].table(), text)));
                keys = keys.iter().flat_map(|key| self.rows.linking(&pair[0].field, key)).collect();
            }
            let mut readers = Vec::new();
            for key in &keys {
                self.walk_back(path.built_in_steps(), (key, 0), &mut readers)?;
            }
            found.extend(readers.into_iter().map(str::to_owned));
        }
        Some(found)
    }

    /// Follows one dependency backwards.
    fn readers(
        self,
        dependency: &Dependency,
        rows: &'a [impl AsRef<[Cell]>],
    ) -> Option<Vec<&'a str>> {
        // Each key with the time of its earliest row.
        let mut starts: BTreeMap<&str, i64> = BTreeMap::new();
        for row in rows.iter().map(AsRef::as_ref) {
            // The key of a deleted row does not say whose it was.
            let Some(key) = row.get(dependency.column)?.as_text() else { continue };
            let time = dependency.earlier_by.and_then(|at| row.get(at));
            let at_us = time.and_then(|cell| Chronicle::time_us(cell.into())).unwrap_or(0);
            starts.entry(key).and_modify(|first| *first = at_us.min(*first)).or_insert(at_us);
        }
        let mut readers = Vec::new();
        for (key, from_us) in starts {
            self.walk_back(&dependency.path, (key, from_us), &mut readers)?;
        }
        Some(readers)
    }

    /// Adds the entities from which a path leads to a key. Those before `from_us` may be left out.
    fn walk_back(
        self,
        path: &[Step],
        (key, from_us): (&'a str, i64),
        readers: &mut Vec<&'a str>,
    ) -> Option<()> {
        let Some((step, rest)) = path.split_last() else {
            readers.push(key);
            return (readers.len() <= AFFECTED_MAX).then_some(());
        };
        let mut keys = match step.column {
            0 => vec![key],
            column => self.rows.referring(step.table, (column, key), from_us)?,
        };
        if (step.table.name, step.table.columns[step.column].name) == ("subsidy", "resident_key") {
            keys.extend(self.claims.of(key).map(|claim| claim.id.as_str()));
        }
        keys.into_iter().try_for_each(|key| self.walk_back(rest, (key, from_us), readers))
    }
}
