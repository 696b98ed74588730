//! The publications that a city shows at one time, and what an answer has to say about them.

use std::{collections::BTreeMap, sync::Arc};

use schema::lake::SEALED_TABLE;
use schema::regions::region_prefix;
use schema::{Class, dictionary, utc};
use serde::{Deserialize, Serialize};

use super::catalog::{is_kept, is_published};
use super::{DISTRICT_COLUMN, Manifest, STATUS_TABLE};
use crate::{Dependencies, Error};

const SECOND_US: i64 = 1_000_000;

/// A district as a city knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct District {
    /// Twelve digits.
    pub code: String,
    /// The publication that is shown; `None` if the district is missing.
    pub manifest: Option<Arc<Manifest>>,
    /// Why the last attempt to fetch a newer one failed.
    pub problem: Option<String>,
}

/// How old a district's part of an answer is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Freshness {
    pub district: String,
    /// `fresh`, `stale` or `missing`.
    pub state: String,
    pub log_index: Option<u64>,
    pub published_us: Option<i64>,
}

/// Something that an answer lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// A table.
    pub input: String,
    /// `stale` or `incomplete`.
    pub state: &'static str,
    pub en: String,
    pub zh: String,
}

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub districts: Vec<District>,
    /// Each snapshot that a node shows has a higher one.
    pub(in crate::database) number: u64,
    pub(super) stale_after_us: i64,
    time_zone: String,
    /// For each table, the highest class that a district gives its rows and each of its columns.
    classes: BTreeMap<String, (Class, BTreeMap<String, Class>)>,
}

impl District {
    /// Whether all of it lies in one of these regions.
    pub(in crate::database) fn is_within(&self, regions: &[String]) -> bool {
        regions.iter().any(|region| self.code.starts_with(region_prefix(region)))
    }

    /// Whether any of it does.
    pub(in crate::database) fn overlaps(&self, regions: &[String]) -> bool {
        self.is_within(regions)
            || regions.iter().any(|it| it.starts_with(region_prefix(&self.code)))
    }
}

impl Snapshot {
    pub(super) fn new(
        districts: Vec<District>,
        number: u64,
        stale_after_us: i64,
        time_zone: String,
    ) -> Self {
        let mut classes: BTreeMap<String, (Class, BTreeMap<String, Class>)> = BTreeMap::new();
        for (name, table) in districts.iter().flat_map(|it| &it.manifest).flat_map(|it| &it.tables)
        {
            let (rows, columns) =
                classes.entry(name.clone()).or_insert((Class::Open, BTreeMap::new()));
            *rows = table.rows_class.max(*rows);
            for column in &table.columns {
                let class = columns.entry(column.name.clone()).or_insert(Class::Open);
                *class = column.class.max(*class);
            }
        }
        Self { districts, number, stale_after_us, time_zone, classes }
    }

    /// The districts that overlap some regions; with `None` all.
    pub fn of<'a>(&'a self, regions: Option<&'a [String]>) -> impl Iterator<Item = &'a District> {
        self.districts.iter().filter(move |it| regions.is_none_or(|regions| it.overlaps(regions)))
    }

    /// The digits with which the codes of a region's district begin; `None` for the city and unknown regions.
    pub fn district_of(&self, region: &str) -> Option<String> {
        let mut prefixes = self.districts.iter().map(|it| region_prefix(&it.code));
        prefixes.find(|prefix| region.starts_with(prefix)).map(str::to_owned)
    }

    /// Whether these regions have every district that they touch whole.
    pub fn are_whole(&self, regions: &[String]) -> bool {
        self.of(Some(regions)).all(|district| district.is_within(regions))
    }

    /// The publications of the districts that overlap some regions.
    pub fn manifests<'a>(
        &'a self,
        regions: Option<&'a [String]>,
    ) -> impl Iterator<Item = &'a Manifest> {
        self.of(regions).filter_map(|district| district.manifest.as_deref())
    }

    pub(in crate::database) fn class(&self, table: &str, column: &str) -> Class {
        match self.classes.get(table).and_then(|(_, columns)| columns.get(column)) {
            Some(declared) => *declared,
            None if table == STATUS_TABLE => Class::Internal,
            None if column == DISTRICT_COLUMN && is_published(table) => Class::Open,
            None => dictionary::class(table, column),
        }
    }

    pub(in crate::database) fn rows_class(&self, table: &str) -> Class {
        self.classes.get(table).map_or(Class::Open, |(rows, _)| *rows)
    }

    /// The class up to which all these districts publish.
    pub fn ceiling(&self, regions: Option<&[String]>) -> Class {
        self.manifests(regions).map(|it| it.class).min().unwrap_or(Class::Sensitive)
    }

    /// The districts that set the ceiling.
    pub(in crate::database) fn lowest(&self, regions: Option<&[String]>) -> String {
        let ceiling = self.ceiling(regions);
        codes(self.manifests(regions).filter(|it| it.class == ceiling).map(|it| &it.district))
    }

    /// The refusal of something that needs columns above the ceiling.
    pub fn unpublished(
        &self,
        regions: Option<&[String]>,
        what: &str,
        needs: &Dependencies,
    ) -> Error {
        let (needs, districts) = (needs.names(), self.lowest(regions));
        Error::denied(format!(
            "{what} needs {needs}, above the class published by district {districts}; a report can \
             be asked for another district with region=CODE"
        ))
    }

    /// Refuses what only a district can answer.
    pub(in crate::database) fn check_tables(tables: &[String], is_past: bool) -> Result<(), Error> {
        match tables.iter().find(|table| is_kept(table)) {
            Some(table) => Err(Error::Query(format!("{table} is not published: ask the district"))),
            None if is_past => Err(Error::Query(
                "a city has only what was last published: ask the district about an earlier moment"
                    .to_owned(),
            )),
            None => Ok(()),
        }
    }

    pub fn freshness(&self, regions: Option<&[String]>, now_us: i64) -> Vec<Freshness> {
        let of_district = |district: &District| {
            let published_us = district.manifest.as_ref().map(|it| it.published_us);
            let state = match published_us {
                None => "missing",
                Some(at_us) if now_us.saturating_sub(at_us) > self.stale_after_us => "stale",
                Some(_) => "fresh",
            };
            let log_index = district.manifest.as_ref().map(|it| it.log_index);
            Freshness {
                district: district.code.clone(),
                state: state.to_owned(),
                log_index,
                published_us,
            }
        };
        self.of(regions).map(of_district).collect()
    }

    /// What an answer from these tables lacks. With `needs_rows`, a table without rows counts as unknown.
    pub fn gaps(
        &self,
        regions: Option<&[String]>,
        (tables, needs_rows): (&[String], bool),
        now_us: i64,
    ) -> Vec<Gap> {
        let mut gaps: Vec<Gap> =
            self.freshness(regions, now_us).iter().filter_map(Freshness::gap).collect();
        let elsewhere = self.manifests(regions).filter(|it| it.time_zone != self.time_zone);
        gaps.extend(Gap::of(STATUS_TABLE, elsewhere, |all| {
            [
                format!("district {all} has another time zone than the city, so its days differ"),
                format!("{all} 的时区与市级不同，日期口径不一致。"),
            ]
        }));
        for table in tables.iter().filter(|table| is_published(table)) {
            let has = |it: &Manifest| {
                it.tables.get(table).is_some_and(|found| !(needs_rows && found.files.is_empty()))
            };
            // A report says by itself that an input has no rows at all.
            let is_anywhere = !needs_rows || self.manifests(None).any(has);
            let lacking = self.manifests(regions).filter(|it| is_anywhere && !has(it));
            gaps.extend(Gap::of(table, lacking, |all| {
                [
                    format!(
                        "district {all} has published no {table}: its part is unknown, not zero"
                    ),
                    format!("{all} 没有发布 {table} 的数据，其数字未知，并非为零。"),
                ]
            }));
        }
        if tables.iter().any(|table| table == SEALED_TABLE) {
            let since = self.manifests(regions).filter_map(|it| it.readings_since_us).max();
            let since = utc::text(since.unwrap_or(0));
            let cut = self.manifests(regions).filter(|it| it.readings_since_us.is_some());
            gaps.extend(Gap::of(SEALED_TABLE, cut, |all| {
                [
                    format!("district {all} publishes no readings from before {since}"),
                    format!("{all} 未发布 {since} 之前的设备读数。"),
                ]
            }));
        }
        gaps
    }
}

impl Freshness {
    /// What the schema of a city's answer says; nothing for a district's.
    pub fn in_metadata(schema: &arrow::datatypes::Schema) -> Vec<Self> {
        let text = schema.metadata().get(super::DISTRICTS_KEY);
        text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    fn gap(&self) -> Option<Gap> {
        let district = &self.district;
        let (state, en, zh) = match self.published_us {
            None => (
                "incomplete",
                format!("district {district} is missing: totals leave it out"),
                format!("缺少 {district} 的数据，合计不含该区。"),
            ),
            Some(at_us) if self.state == "stale" => {
                let time = utc::text(at_us - at_us % SECOND_US);
                let en = format!("district {district} is stale: it last published at {time}");
                ("stale", en, format!("{district} 的数据已过期，最近发布于 {time}。"))
            }
            Some(_) => return None,
        };
        Some(Gap { input: STATUS_TABLE.to_owned(), state, en, zh })
    }

    /// The district, when it published, and its state unless it is fresh.
    pub fn text(&self, zone: &schema::Zone) -> String {
        let time = self.published_us.map(|at_us| zone.text(at_us - at_us % SECOND_US));
        let state = (self.state != "fresh").then(|| self.state.clone());
        let words = [Some(self.district.clone()), time, state];
        words.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }
}

impl Gap {
    /// `None` if it holds for no district.
    fn of<'a>(
        input: &str,
        manifests: impl Iterator<Item = &'a Manifest>,
        words: impl FnOnce(&str) -> [String; 2],
    ) -> Option<Self> {
        let all = Some(codes(manifests.map(|it| &it.district))).filter(|all| !all.is_empty())?;
        let [en, zh] = words(&all);
        Some(Self { input: input.to_owned(), state: "incomplete", en, zh })
    }
}

fn codes<'a>(districts: impl Iterator<Item = &'a String>) -> String {
    districts.map(String::as_str).collect::<Vec<_>>().join(", ")
}
