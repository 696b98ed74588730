//! Divisions, outlines and organisations.

use crate::Cluster;
use crate::batch::{Batch, Record};
use crate::list::Line;
use crate::texts;
use address::{Address, Gazetteer, Region};
use recognition::Field;
use schema::Text;
use schema::dictionary::plain;
use schema::geo::{self, Datum};
use schema::table::Cell;
use std::collections::BTreeMap;

/// From province to community: the significant digits of a code, and the region's type.
const LEVELS: [(usize, &str); 5] =
    [(2, "province"), (4, "city"), (6, "district"), (9, "street"), (12, "community")];

fn level(code: &str) -> usize {
    let digits = code.trim_end_matches('0').len();
    1 + LEVELS[..4].iter().filter(|it| it.0 < digits).count()
}

fn full_code(line: Line<'_>, text: &str) -> Result<String, Text> {
    match line.convert("region", "code12", text)? {
        Cell::Text(code) if code.len() == 12 && code.bytes().all(|it| it.is_ascii_digit()) => {
            Ok(code)
        }
        _ => Err(texts::region_code_invalid()),
    }
}

fn datum(line: Line<'_>) -> Result<Datum, Text> {
    let stated = Some(line.field(Field::Datum)).filter(|it| !it.is_empty()).or(line
        .list
        .plan
        .datum
        .as_deref());
    stated.map_or(Some(Datum::default()), Datum::parse).ok_or_else(texts::datum_invalid)
}

/// Sets `lon` and `lat` in WGS 84, if the line has coordinates.
pub(crate) fn locate(line: Line<'_>, record: &mut Record) -> Result<(), Text> {
    let text = plain(
        &[Field::Longitude, Field::Latitude, Field::Coordinates].map(|it| line.field(it)).join(" "),
    );
    let parts = text.split([',', ';', ' ', '(', ')', '[', ']', '°']).filter(|it| !it.is_empty());
    let mut numbers: Vec<f64> = parts.map(|it| it.parse().unwrap_or(f64::NAN)).collect();
    numbers.extend(["lon", "lat"].iter().filter_map(|it| record.get(it)?.as_number()));
    let (lon, lat) = match numbers[..] {
        // Systems write zeros for a place that was never located.
        [] | [0.0, 0.0] => return Ok(()),
        [lon, lat, ..] | [lat, lon] if lon.abs() <= 180.0 && lat.abs() <= 90.0 => (lon, lat),
        _ => return Err(texts::degrees_invalid()),
    };
    let (lon, lat) = datum(line)?.to_wgs84(lon, lat);
    record.set("lon", Cell::Real(lon));
    record.set("lat", Cell::Real(lat));
    Ok(())
}

#[derive(Default)]
pub(crate) struct Regions {
    pub(crate) gazetteer: Gazetteer,
    /// By name: the keys of organisations, with their streets.
    organisations: BTreeMap<String, BTreeMap<String, String>>,
}

impl Regions {
    pub(crate) fn load(cluster: &dyn Cluster) -> Self {
        let mut regions = Self::default();
        Record::scan(cluster, "region", |row| regions.add(&row));
        Record::scan(cluster, "organisation", |row| regions.add_organisation(&row));
        Record::scan(cluster, "region_successor", |row| {
            regions
                .gazetteer
                .add_successor(row.text("code12").to_owned(), row.text("successor").to_owned());
        });
        regions
    }

    fn add(&mut self, row: &Record) {
        let [code, parent, name] = ["code12", "parent", "name"].map(|it| row.text(it).to_owned());
        self.gazetteer.add(Region { level: level(&code), code, parent, name });
    }

    fn add_organisation(&mut self, row: &Record) {
        let namesakes = self.organisations.entry(plain(row.text("name"))).or_default();
        namesakes.insert(row.text("org_id").to_owned(), row.text("street").to_owned());
    }

    /// The code of the region that a code or a unique name means.
    pub(crate) fn code(&self, line: Line<'_>, text: &str) -> Option<String> {
        full_code(line, text).ok().or_else(|| {
            let named = || (1..=5).filter_map(|level| self.gazetteer.find(level, text));
            Some(named().find(|it| it.name == text).or_else(|| named().next())?.code.clone())
        })
    }

    /// The smallest known region of an address.
    pub(crate) fn smallest(&self, address: &Address) -> Option<&Region> {
        let (gazetteer, area) = (&self.gazetteer, &address.area);
        let district = gazetteer.find(3, &area.district);
        let street = gazetteer
            .find(4, &area.street)
            .filter(|_| area.district.is_empty() || district.is_some());
        gazetteer.region(&area.code).or(street).or(district)
    }

    pub(crate) fn organisation_named(&self, name: &str) -> Option<&String> {
        self.organisations.get(&plain(name)).filter(|it| it.len() == 1)?.keys().next()
    }

    pub(crate) fn division<'a>(
        &mut self,
        line: Line<'a>,
        mut records: Vec<Record>,
        batch: &mut Batch<'a>,
    ) -> Result<(), Text> {
        let code = full_code(line, line.field(Field::RegionCode))?;
        let (level, known) = (level(&code), self.gazetteer.region(&code));
        let stated = line.field(Field::ParentCode);
        let stated = match stated.trim_matches('0') {
            "" => None,
            _ => Some(
                self.code(line, stated)
                    .filter(|it| *it != code)
                    .ok_or_else(texts::parent_region_invalid)?,
            ),
        };
        let by_digits =
            level.checked_sub(2).map(|above| format!("{:0<12}", &code[..LEVELS[above].0]));
        // A list of villages may name only their district. The digits then tell the street.
        let stated = stated.filter(|it| {
            self::level(it) + 1 >= level || !code.starts_with(it.trim_end_matches('0'))
        });
        let parent =
            stated.or(known.map(|it| it.parent.clone()).filter(|it| !it.is_empty())).or(by_digits);
        let region = Record::among(&mut records, "region");
        region.set("code12", Cell::text(&code));
        region.fill("name", Cell::text(line.field(Field::RegionName)));
        region.fill("name", known.map_or(Cell::Null, |it| Cell::text(&it.name)));
        region.get("name").ok_or_else(texts::region_without_name)?;
        region.fill("parent", parent.map_or(Cell::Null, Cell::Text));
        region.fill("level1_5", Cell::Int(level as i64));
        region.fill("type", Cell::text(LEVELS[level - 1].1));
        locate(line, region)?;
        let region = region.clone();
        if !line.field(Field::Outline).is_empty() {
            records.push(self.outline(line)?);
        }
        for record in &mut records {
            record.fill("code12", Cell::text(&code));
        }
        batch.write(line, records)?;
        self.add(&region);
        Ok(())
    }

    pub(crate) fn outline(&self, line: Line<'_>) -> Result<Record, Text> {
        let code = self.code(line, line.first_of(&[Field::RegionCode, Field::RegionName]));
        let code = code.ok_or_else(texts::outline_without_region)?;
        let outline = geo::outline(line.field(Field::Outline), datum(line)?)
            .map_err(|error| error.to_string())?;
        Ok(Record::new("region_outline", &[("code12", &code), ("geojson", &outline)]))
    }

    /// Adds the key, the street and the place to an organisation's records.
    pub(crate) fn organisation(
        &mut self,
        cluster: &dyn Cluster,
        line: Line<'_>,
        records: &mut Vec<Record>,
        batch: &mut Batch<'_>,
    ) -> Result<(), Text> {
        let address = crate::homes::address_of(line, &self.gazetteer)?.unwrap_or_default();
        let street = self.smallest(&address).filter(|it| it.level >= 4);
        let street = street.map_or("", |it| if it.level == 5 { &it.parent } else { &it.code });
        if street.is_empty() && !line.first_of(&[Field::Street, Field::Community]).is_empty() {
            batch.warn(line, texts::listed_street_unknown());
        }
        let organisation = Record::among(records, "organisation");
        organisation.fill("street", Cell::text(street));
        organisation.fill("name", Cell::text(line.field(Field::Name)));
        let (name, street) = (plain(organisation.text("name")), organisation.text("street"));
        if !name.is_empty() {
            let mut namesakes = self.organisations.get(&name).into_iter().flatten();
            let known = namesakes.find(|it| it.1 == street || it.1.is_empty() || street.is_empty());
            let key = known.map_or_else(
                || cluster.pseudonym("o", &[&name, street].concat()),
                |it| it.0.clone(),
            );
            organisation.fill("org_id", Cell::Text(key));
        }
        let key = organisation.get("org_id").ok_or_else(texts::organisation_without_name)?.clone();
        let organisation = organisation.clone();
        let place = Record::among(records, "organisation_place");
        place.set("org_id", key);
        place.fill("address", Cell::text(line.field(Field::Address)));
        locate(line, place)?;
        self.add_organisation(&organisation);
        Ok(())
    }
}
