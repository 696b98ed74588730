//! The known homes, and their rows in `building`, `dwelling` and `address`.

use crate::Cluster;
use crate::batch::Record;
use crate::list::Line;
use crate::texts;
use address::{Address, CHARS_MAX, Gazetteer, Index, Premises};
use recognition::Field;
use schema::Text;
use schema::table::Cell;
use std::collections::{BTreeSet, HashMap};

/// Begins the key of a home whose address does not identify it. Nobody else is ever put there by address.
const UNLOCATED: &str = "du-";
const ADDRESS_COLUMNS: [&str; 6] =
    ["estate", "village_group", "number", "building", "unit", "room"];
const PARTS: [(Field, &str); 6] = [
    (Field::Estate, ""),
    (Field::VillageGroup, "组"),
    (Field::HouseNumber, "号"),
    (Field::Building, "幢"),
    (Field::Unit, "单元"),
    (Field::Room, "室"),
];

/// What the columns of a line, or the name of its sheet, say of where it is.
pub(crate) fn address_of(line: Line<'_>, gazetteer: &Gazetteer) -> Result<Option<Address>, Text> {
    let sheet = line.list.table.sheet.as_str();
    let region = |field, level| match line.field(field) {
        "" if gazetteer.find(level, sheet).is_some()
            && (level == 4 || gazetteer.find(4, sheet).is_none()) =>
        {
            sheet
        }
        text => text,
    };
    let (street, community) = (region(Field::Street, 4), region(Field::Community, 5));
    let parse = |text: &str| {
        let address = Address::parse(gazetteer, street, community, text);
        address.ok_or_else(|| texts::listed_address_too_long(CHARS_MAX))
    };
    let mut text = without_long_numbers(line.field(Field::Address));
    if ["", "同户籍地", "同户籍地址"].contains(&text.as_str()) && !line.list.has(Field::Room)
    {
        text = without_long_numbers(line.field(Field::RegisteredAddress));
    }
    let mut address = parse(&text)?;
    if address.premises.room.is_empty() && PARTS.iter().any(|it| line.list.has(it.0)) {
        let stated = parts(&address.premises);
        for ((field, marker), _) in PARTS.iter().zip(stated).filter(|it| it.1.is_empty()) {
            // Beside a building and without a room, 门牌号 is the flat's number.
            let is_flat =
                !line.field(Field::Building).is_empty() && line.field(Field::Room).is_empty();
            let part = match field {
                Field::HouseNumber if is_flat => "",
                Field::Room if is_flat => line.field(Field::HouseNumber),
                _ => line.field(*field),
            };
            let is_bare = part.ends_with(|it: char| {
                it.is_numeric()
                    || it.is_ascii_alphabetic()
                    || "一二三四五六七八九十东西".contains(it)
            });
            text.extend([" ", part, if is_bare { marker } else { "" }]);
        }
        address = parse(&text)?;
    }
    if address.premises.estate.is_empty()
        && !line.field(Field::Estate).is_empty()
        && !text.contains(line.field(Field::Estate))
    {
        address = parse(&[line.field(Field::Estate), &text].concat())?;
    }
    let district = line.field(Field::District);
    if address.area.code.is_empty()
        && address.area.district.is_empty()
        && district.ends_with(['区', '县', '市'])
    {
        address = parse(&[district, &address.text].concat())?;
    }
    Ok(Some(address).filter(|it| !it.text.is_empty()))
}

/// Clerks add telephone numbers to addresses, which are stored in clear.
pub(crate) fn without_long_numbers(text: &str) -> String {
    let numbers =
        text.split(|it: char| !it.is_ascii_digit()).filter(|it| it.len() >= 7).take(CHARS_MAX);
    numbers.fold(text.to_owned(), |text, number| text.replace(number, "").replace("电话", ""))
}

fn parts(premises: &Premises) -> [&str; 6] {
    let Premises { estate, group, number, building, unit, room } = premises;
    [estate, group, number, building, unit, room]
}

/// How many parts an address states.
pub(crate) fn detail(address: &Address) -> usize {
    let area =
        [&address.area.code, &address.area.community, &address.area.street].map(String::as_str);
    area.iter().chain(&parts(&address.premises)).filter(|it| !it.is_empty()).count()
}

#[derive(Default)]
pub(crate) struct Home {
    pub(crate) key: String,
    pub(crate) building: String,
    /// The household that came last.
    pub(crate) household: Option<usize>,
    /// The registers have it, or will have it after this import.
    pub(crate) exists: bool,
    is_changed: bool,
}

#[derive(Default)]
pub(crate) struct Homes {
    pub(crate) all: Vec<Home>,
    pub(crate) index: Index,
    pub(crate) by_key: HashMap<String, usize>,
    /// By community and name: one home of each such building.
    buildings: HashMap<String, Vec<usize>>,
    /// By community and sound: the spellings of estates.
    estates: HashMap<[String; 2], BTreeSet<String>>,
}

fn estate_sound(address: &Address) -> [String; 2] {
    [address.area.community.clone(), linkage::compare::sound(address.estate())]
}

impl Homes {
    pub(crate) fn load(cluster: &dyn Cluster, gazetteer: &Gazetteer) -> Self {
        let mut homes = Self::default();
        Record::scan(cluster, "dwelling", |dwelling| {
            let [key, building] =
                ["dwelling_id", "building_id"].map(|it| dwelling.text(it).to_owned());
            let row = Record::of_row("address", cluster.row("address", &key).unwrap_or_default());
            let address = stored_address(&row, gazetteer);
            let is_changed = row.text("community").is_empty() && !address.area.code.is_empty();
            homes.push(Home { key, building, household: None, exists: true, is_changed }, address);
            homes.building_of(homes.all.len() - 1);
        });
        homes
    }

    fn push(&mut self, home: Home, address: Address) -> usize {
        self.estates.entry(estate_sound(&address)).or_default().insert(address.estate().to_owned());
        let at = self.index.add(address, !home.key.starts_with(UNLOCATED));
        self.by_key.insert(home.key.clone(), at);
        self.all.push(home);
        at
    }

    pub(crate) fn is_located(&self, home: usize) -> bool {
        !self.all[home].key.starts_with(UNLOCATED)
    }

    pub(crate) fn may_be_at(&self, home: usize, address: &Address) -> bool {
        let known = self.index.address(home);
        known.agrees_with(address) || address.is_misspelling_of(known)
    }

    /// The first home of the same building.
    fn building_of(&mut self, home: usize) -> usize {
        let address = self.index.address(home);
        if address.premises.room.is_empty() || !self.is_located(home) {
            return home;
        }
        let name = format!("{}|{}", address.area.community, address.parts()[..4].join("|"));
        let firsts = self.buildings.entry(name).or_default();
        let first = firsts
            .iter()
            .copied()
            .find(|it| self.index.address(*it).area.agrees_with(&address.area));
        first.unwrap_or_else(|| {
            firsts.push(home);
            home
        })
    }

    /// The homes with the same numbers in an estate of the community that sounds the same.
    fn homophones(&self, address: &Address) -> Vec<usize> {
        let spellings = self.estates.get(&estate_sound(address)).into_iter().flatten();
        let homes = spellings.filter(|it| *it != address.estate()).flat_map(|estate| {
            let mut respelled = address.clone();
            respelled.premises.estate.clone_from(estate);
            self.index.find(&respelled)
        });
        homes.filter(|it| address.is_misspelling_of(self.index.address(*it))).collect()
    }

    /// The one home at an address. With `adds`, it is added if there is none.
    pub(crate) fn settle(
        &mut self,
        cluster: &dyn Cluster,
        address: &Address,
        adds: bool,
    ) -> Option<usize> {
        let mut found = self.index.find(address);
        if found.is_empty() {
            found = self.homophones(address);
        }
        found.retain(|it| adds || self.all[*it].exists);
        match found[..] {
            [home] => {
                if adds && detail(address) > detail(self.index.address(home)) {
                    self.index.replace(home, address.clone());
                    self.all[home].is_changed = true;
                }
                Some(home)
            }
            [] if adds && address.premises.is_one_home() => {
                let mut address = address.clone();
                if address.area.community.is_empty() {
                    if address.estate().is_empty() {
                        return None;
                    }
                    if let Some(area) =
                        self.index.area_of_estate(&address).filter(|it| !it.code.is_empty())
                    {
                        address.area = area.clone();
                    }
                }
                Some(self.add(cluster, "d", "", address))
            }
            _ => None,
        }
    }

    /// A home for one person or household whose address is vague or ambiguous.
    pub(crate) fn add_unlocated(
        &mut self,
        cluster: &dyn Cluster,
        owner: &str,
        address: &Address,
    ) -> usize {
        self.add(cluster, UNLOCATED, owner, address.clone())
    }

    fn add(&mut self, cluster: &dyn Cluster, prefix: &str, owner: &str, address: Address) -> usize {
        let area = &address.area;
        let name = [
            owner,
            &area.code,
            &area.district,
            &area.street,
            &area.community,
            &address.parts().join("|"),
        ];
        let key = cluster.pseudonym(prefix, &name.join("|"));
        let known = self.by_key.get(&key).copied();
        known.unwrap_or_else(|| {
            self.push(Home { key, is_changed: true, ..Home::default() }, address)
        })
    }

    /// The rows of the homes that were imported before their community.
    pub(crate) fn adopted(&mut self, cluster: &dyn Cluster) -> Vec<Vec<Record>> {
        let changed: Vec<usize> =
            (0..self.all.len()).filter(|it| self.all[*it].is_changed).collect();
        let records = changed.into_iter().map(|home| {
            let mut records = Vec::new();
            self.describe(cluster, home, &mut records);
            self.mark_written(home);
            records
        });
        records.collect()
    }

    pub(crate) fn mark_written(&mut self, home: usize) {
        (self.all[home].exists, self.all[home].is_changed) = (true, false);
    }

    /// Adds what a line says of its home's grid and position, and the home's rows unless the registers have them.
    pub(crate) fn complete(
        &mut self,
        cluster: &dyn Cluster,
        line: Line<'_>,
        home: usize,
        records: &mut Vec<Record>,
    ) -> Result<(), Text> {
        self.describe(cluster, home, records);
        let (grid, community) = (line.field(Field::Grid), &self.index.address(home).area.code);
        if !grid.is_empty() && !community.is_empty() {
            // Every community has a 第一网格.
            let is_key =
                (grid.is_ascii() && grid.len() > 12) || cluster.row("grid", grid).is_some();
            let key = if is_key { grid.to_owned() } else { format!("{community}-{grid}") };
            let record = Record::among(records, "grid");
            record.set("grid_id", Cell::text(&key));
            record.set("community", Cell::text(community));
            Record::among(records, "building").set("grid_id", Cell::Text(key));
        }
        if line.list.has(Field::Longitude) || line.list.has(Field::Coordinates) {
            crate::regions::locate(line, Record::among(records, "building"))?;
        }
        Ok(())
    }

    pub(crate) fn describe(
        &mut self,
        cluster: &dyn Cluster,
        home: usize,
        records: &mut Vec<Record>,
    ) {
        if !self.all[home].is_changed {
            return;
        }
        let first = self.building_of(home);
        if self.all[home].building.is_empty() {
            let first = &self.all[first];
            self.all[home].building = if first.building.is_empty() {
                cluster.pseudonym("b", &first.key)
            } else {
                first.building.clone()
            };
        }
        let (Home { key, building, .. }, Address { text, area, premises }) =
            (&self.all[home], self.index.address(home));
        let mut fill = |table, texts: &[(&'static str, &str)]| {
            let record = Record::among(records, table);
            for (column, text) in texts {
                record.fill(column, Cell::text(*text));
            }
        };
        let is_described =
            first != home && !self.all[first].is_changed && self.all[first].building == *building;
        let has_grid = || {
            Record::of_row("building", cluster.row("building", building).unwrap_or_default())
                .get("grid_id")
                .is_some()
        };
        if !is_described && !has_grid() {
            let name = Some(premises.building_name()).filter(|it| !it.is_empty());
            fill(
                "building",
                &[
                    ("building_id", building),
                    ("grid_id", &area.code),
                    ("addr_code", name.as_ref().unwrap_or(text)),
                ],
            );
        }
        fill(
            "dwelling",
            &[
                ("dwelling_id", key),
                ("building_id", building),
                ("unit_no", &premises.unit),
                ("room_no", &premises.room),
            ],
        );
        fill("address", &[("dwelling_id", key), ("text", text), ("community", &area.code)]);
        fill("address", &ADDRESS_COLUMNS.into_iter().zip(parts(premises)).collect::<Vec<_>>());
        Record::among(records, "dwelling")
            .fill("floor", premises.floor().map_or(Cell::Null, |it| Cell::Int(it.into())));
    }
}

/// The stored parts count, since the text may name a community as it was called then.
pub(crate) fn stored_address(row: &Record, gazetteer: &Gazetteer) -> Address {
    let [estate, group, number, building, unit, room] =
        ADDRESS_COLUMNS.map(|it| row.text(it).to_owned());
    let (premises, text) =
        (Premises { estate, group, number, building, unit, room }, row.text("text"));
    match gazetteer.area(row.text("community")) {
        Some(area) if premises != Premises::default() => {
            Address { text: text.to_owned(), area, premises }
        }
        _ => Address::parse(gazetteer, "", row.text("community"), text).unwrap_or_default(),
    }
}
