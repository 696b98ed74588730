//! Snapshots: who was in a complete list before and is absent now, and the rows that end them.

use super::base::Base;
use super::lists::feed_name;
use super::texts;
use access::Caller;
use authorization::write_scope::rows::{region_of, sees_row};
use proto::hearth::AbsentRecord;
use recognition::{ListKind, Plan};
use registers::feeds::{Origin, Version, bit};
use registers::imports::{List, MOVED};
use registers::{FeedRow, FeedSpec, Registers, Rows, ToldRow};
use resolution::Row;
use schema::Text;
use schema::site::{REGISTERS, register_of};
use schema::table::{Cell, Table, decode_row, encode_row};
use std::collections::BTreeMap;

const SHOWN_MAX: usize = 1_000;
/// More than this many absent need a confirmation, and so do more than [`FEW`] if they exceed a twentieth.
const MANY: usize = 100;
const FEW: usize = 3;

#[derive(Clone, Copy)]
enum Ending {
    /// With the local day, on which the dead and departed are no members.
    MovedAway(i32),
    /// Members have a value in one of the first columns. These and the second are emptied.
    Clear(&'static [&'static str], &'static [&'static str]),
    Withdraw,
}

pub(super) struct Snapshot {
    table: &'static Table,
    feed: usize,
    time_us: i64,
    /// Values with a higher sequence number came with this snapshot.
    last_seq: u64,
    ending: Ending,
    /// Other rosters: whoever is in one that is as recent has not moved away.
    peers: Vec<usize>,
    /// The register and the feed of the list's site columns.
    site: Option<(&'static Table, usize)>,
}

#[derive(Default)]
pub(super) struct Absent {
    /// Each with the feed's newest version of it.
    rows: Vec<(Vec<Cell>, Version)>,
    /// Those that an earlier list has ended, with the version of that. This one confirms it.
    ended: Vec<(Vec<Cell>, Version)>,
    records: Vec<(String, String)>,
    listed: usize,
    /// They are devices, of which even one may be somebody's only alarm.
    are_devices: bool,
    /// Absent from places that the list does not cover.
    pub(super) elsewhere: usize,
}

/// The table of which a list's rows are the members.
pub(super) fn main_table(plan: &Plan) -> &str {
    match plan.kind {
        ListKind::Divisions => "region",
        ListKind::Outlines => "region_outline",
        ListKind::Organisations => "organisation",
        ListKind::Roster | ListKind::Disability | ListKind::Stops | ListKind::Departures => {
            "resident"
        }
        ListKind::Coordinates => "building",
        ListKind::Assistance => "household",
        ListKind::Table => plan.table.as_deref().unwrap_or_default(),
        ListKind::Devices => "device",
        ListKind::Deaths => "death_case",
    }
}

fn bits(table: &Table, columns: &[&str]) -> u64 {
    columns.iter().filter_map(|it| table.position(it)).fold(0, |all, at| all | bit(at))
}

pub(super) fn roster_feeds(base: &Base) -> Vec<usize> {
    let rosters = base.plans.iter().filter(|plan| plan.kind == ListKind::Roster);
    let feeds = rosters.filter_map(|plan| base.registers.feeds.get(&feed_name(plan, "resident")));
    feeds.map(|feed| usize::from(feed.number)).collect()
}

/// The version and the column's bit of each value that a feed has given a row; no bit for an empty value.
fn versions(rows: &Rows, table: &Table, row: &[Cell]) -> Vec<(Version, u64)> {
    let standing = table.key_of(row).ok().and_then(|key| rows.standing(table, &key));
    let values = standing.into_iter().flat_map(|it| it.into_values(table));
    let fed = values.filter_map(|it| match it.origin {
        Origin::Fed(version) if !version.takes_back() => {
            Some((version, if it.cell == Cell::Null { 0 } else { bit(it.column) }))
        }
        _ => None,
    });
    fed.collect()
}

/// Makes a roster's rows clear the status of those whom a roster had ended.
pub(super) fn bring_back(base: &Base, table: &Table, rows: &mut [Row]) {
    let (stored, feeds, status) =
        (&base.registers.rows, roster_feeds(base), bits(table, &["status"]));
    for row in rows.iter_mut().filter(|row| !feeds.is_empty() && row.columns & status == 0) {
        let cells = decode_row(&row.cells).unwrap_or_default();
        let key = cells.first().and_then(Cell::as_text).unwrap_or_default();
        if stored.text(table.name, key, "status") == Some(MOVED) {
            let shown = versions(stored, table, &cells).into_iter().find(|it| it.1 == status);
            if shown.is_some_and(|it| feeds.contains(&it.0.feed_number())) {
                row.columns |= status;
            }
        }
    }
}

impl Snapshot {
    /// None for a list that is new, or of which no row ever ends.
    pub(super) fn of_plan(base: &Base, plan: &Plan, time_us: i64) -> Option<Self> {
        let ending = match plan.kind {
            ListKind::Roster => Ending::MovedAway(base.today()),
            ListKind::Assistance => Ending::Clear(&["assist_class"], &["income_pc"]),
            ListKind::Disability => Ending::Clear(&["disab_type", "disab_level"], &[]),
            ListKind::Organisations | ListKind::Table | ListKind::Devices => Ending::Withdraw,
            ListKind::Divisions
            | ListKind::Outlines
            | ListKind::Coordinates
            | ListKind::Stops
            | ListKind::Departures
            | ListKind::Deaths => {
                return None;
            }
        };
        let fed = |table: &str| {
            let table = FeedSpec::register_of(base.registers.rows.site(), table)?;
            Some((table, base.registers.feeds.get(&feed_name(plan, table.name))?))
        };
        let (table, feed) = fed(main_table(plan))?;
        let (last_seq, feed) = (feed.status.seen.last(), usize::from(feed.number));
        let mut snapshot = Self { last_seq, ending, ..Self::of_load(table, feed, time_us) };
        if plan.kind == ListKind::Roster {
            snapshot.peers = roster_feeds(base).into_iter().filter(|it| *it != feed).collect();
        } else if !REGISTERS.contains(&table.name) {
            snapshot.site =
                fed(register_of(table.name)).map(|(table, feed)| (table, feed.number.into()));
        }
        Some(snapshot)
    }

    pub(super) fn of_load(table: &'static Table, feed: usize, time_us: i64) -> Self {
        Self {
            table,
            feed,
            time_us,
            last_seq: u64::MAX,
            ending: Ending::Withdraw,
            peers: Vec::new(),
            site: None,
        }
    }

    fn is_earlier(&self, version: Version) -> bool {
        version.seq <= self.last_seq && version.time_us <= self.time_us
    }

    /// The version by which an earlier list of the feed has ended a row that is still stored.
    fn ended_by(&self, rows: &Rows, row: &[Cell]) -> Option<Version> {
        let (column, ended) = match self.ending {
            Ending::MovedAway(_) => ("status", Cell::text(MOVED)),
            Ending::Clear(marks, _) => (*marks.first()?, Cell::Null),
            Ending::Withdraw => return None,
        };
        let at = self.table.position(column).filter(|at| row.get(*at) == Some(&ended))?;
        let stamps = rows.standing(self.table, &self.table.key_of(row).ok()?)?.stamps;
        let version = stamps.iter().find(|it| it.columns & bit(at) != 0)?.version;
        (version.feed_number() == self.feed && self.is_earlier(version)).then_some(version)
    }

    /// `registers` have the snapshot's rows already.
    pub(super) fn find(
        &self,
        registers: &Registers,
        caller: &Caller,
        is_listed: &dyn Fn(&[Cell]) -> bool,
    ) -> Absent {
        let (rows, table) = (&registers.rows, self.table);
        let mut places = BTreeMap::<String, Absent>::new();
        for row in rows.scan(table.name).filter(|row| sees_row(rows, caller, table, row)) {
            let (versions, key) =
                (versions(rows, table, &row), row[0].as_text().unwrap_or_default());
            let (marks, is_member) = match self.ending {
                Ending::Clear(marks, _) => (Some(bits(table, marks)), true),
                Ending::MovedAway(day) => (None, rows.population(day).lives_here(key)),
                Ending::Withdraw => (None, true),
            };
            let own = versions.iter().filter(|it| it.0.feed_number() == self.feed);
            let own = own.filter(|it| is_member && marks.is_none_or(|marks| it.1 & marks != 0));
            let Some(newest) = own.clone().map(|it| it.0).max() else {
                if let Some(version) = self.ended_by(rows, &row).filter(|_| !is_listed(&row)) {
                    let region = region_of(rows, table, &row).unwrap_or_default().to_owned();
                    places
                        .entry(region)
                        .or_default()
                        .ended
                        .push((row[..table.key].to_vec(), version));
                }
                continue;
            };
            let place = places
                .entry(region_of(rows, table, &row).unwrap_or_default().to_owned())
                .or_default();
            let is_in_peer = |it: &(Version, u64)| {
                self.peers.contains(&it.0.feed_number()) && it.0.time_us >= self.time_us
            };
            if own.clone().any(|it| it.0.seq > self.last_seq) || is_listed(&row) {
                place.listed += 1;
            } else if newest.time_us <= self.time_us && !versions.iter().any(is_in_peer) {
                place.rows.push((row[..table.key].to_vec(), newest));
            }
        }
        let mut absent = covered(places, &|code| rows.regions().street(code));
        // A withdrawn row has no place, so only a list that covers all places confirms it.
        if matches!(self.ending, Ending::Withdraw)
            && absent.listed > 0
            && absent.elsewhere == 0
            && caller.area == access::Area::Whole
        {
            let withdrawn = registers.tombstones.withdrawn_by(table, self.feed);
            absent.ended.extend(withdrawn.filter(|it| self.is_earlier(it.1) && !is_listed(&it.0)));
        }
        absent.are_devices = table.name == "device";
        let keys = absent.rows.iter().filter_map(|it| it.0[0].as_text());
        absent.records = keys.map(|key| (key.to_owned(), names(rows, key))).collect();
        if REGISTERS.contains(&table.name) {
            absent.records.dedup();
        }
        absent
    }

    pub(super) fn endings(
        &self,
        registers: &Registers,
        absent: &Absent,
    ) -> Vec<(&'static Table, Vec<ToldRow>)> {
        let rows = absent
            .rows
            .iter()
            .filter_map(|(key, newest)| self.end(self.table, self.ending, key, *newest));
        // The day of an end stays.
        let confirmed = absent.ended.iter().filter_map(|(key, version)| {
            let mut row = self.end(self.table, self.ending, key, *version)?;
            row.row.time_us = version.time_us;
            Some(row)
        });
        let mut endings = vec![(self.table, rows.chain(confirmed).collect())];
        if let Some((table, feed)) = self.site {
            let values = absent
                .records
                .iter()
                .flat_map(|it| registers.rows.with_first_key(table, &it.0, usize::MAX));
            let rows = values.filter_map(|row| {
                let own = versions(&registers.rows, table, &row)
                    .into_iter()
                    .find(|it| it.0.feed_number() == feed)?;
                self.end(table, Ending::Withdraw, &row[..table.key], own.0)
            });
            endings.push((table, rows.collect()));
        }
        endings
    }

    fn end(&self, table: &Table, ending: Ending, key: &[Cell], newest: Version) -> Option<ToldRow> {
        let (mut cells, mut time_us) = (key.to_vec(), self.time_us);
        cells.resize(table.columns.len(), Cell::Null);
        let said = match ending {
            Ending::MovedAway(_) => {
                // Another street's roster of the same day, which has the person, must win.
                time_us = newest.time_us.max(time_us - 1);
                cells[table.position("status")?] = Cell::text(MOVED);
                bits(table, &["status"])
            }
            Ending::Clear(marks, others) => bits(table, marks) | bits(table, others),
            Ending::Withdraw => u64::MAX,
        };
        let row =
            FeedRow { seq: newest.seq, time_us, row: encode_row(table.trimmed(&cells)).ok()? };
        Some(ToldRow { row, said, gone: matches!(ending, Ending::Withdraw) })
    }
}

/// The endings and the absent of a load into a table with declared columns, whose records are several rows each.
pub(super) fn of_site_load(
    registers: &Registers,
    caller: &Caller,
    (site, feed): (&schema::site::SiteTable, usize),
    import: &registers::imports::Import,
) -> Option<(Vec<ToldRow>, Absent)> {
    let (values, time_us) = (schema::civil::table(site.register())?, import.newest_us);
    let tables = site.subject().filter(|_| !site.is_own()).into_iter().chain([values]);
    let record = |row: &[Cell]| encode_row(&site.record_of(row)?).ok();
    let listed = tables.clone().flat_map(|table| {
        let rows = registers.rows.scan(table.name);
        rows.filter(move |row| table.key_of(row).is_ok_and(|key| import.lists(&key)))
    });
    let listed: std::collections::BTreeSet<_> = listed.filter_map(|row| record(&row)).collect();
    let is_listed = |row: &[Cell]| record(row).is_none_or(|it| listed.contains(&it));
    let mut absent = Absent::default();
    for table in tables {
        absent.join(Snapshot::of_load(table, feed, time_us).find(registers, caller, &is_listed));
    }
    let mut ended = BTreeMap::new();
    for (key, newest) in &absent.rows {
        let (_, seq) = ended.entry(record(key)?).or_insert((key[0].as_text()?, 0));
        *seq = newest.seq.max(*seq);
    }
    let keys = ended.values().map(|it| it.0);
    absent.records = keys.map(|key| (key.to_owned(), names(&registers.rows, key))).collect();
    let rows = ended.into_iter().map(|(row, (_, seq))| FeedRow { seq, time_us, row });
    let endings = rows.map(|row| ToldRow { row, said: u64::MAX, gone: true }).collect();
    Some((endings, absent))
}

/// The masked name of a resident, or those of a household.
fn names(rows: &Rows, key: &str) -> String {
    let mut people = rows.homes().residents_of_household(key);
    people.push(key);
    let masks = people.iter().filter_map(|it| rows.text("resident", it, "name_mask"));
    masks.take(FEW).collect::<Vec<_>>().join(" ")
}

/// Joins the communities that a list covers: its only one, or else its largest street and those of which it has at
/// least half. A list of many streets also covers those with few members.
fn covered(
    communities: BTreeMap<String, Absent>,
    street_of: &dyn Fn(&str) -> Option<String>,
) -> Absent {
    let is_wide = communities.values().filter(|it| it.listed > 0).count() > 1;
    let mut places = BTreeMap::<String, Absent>::new();
    for (code, community) in communities {
        places
            .entry(street_of(&code).filter(|_| is_wide).unwrap_or(code))
            .or_default()
            .join(community);
    }
    let largest = places.values().map(|it| it.listed).max().unwrap_or(0);
    let is_covered =
        |it: &Absent| it.listed > 0 && (it.listed == largest || it.listed >= it.rows.len());
    let has_many = places.values().filter(|it| is_covered(it)).count() > FEW;
    let mut all = Absent::default();
    for place in places.into_values() {
        if is_covered(&place) || (has_many && place.rows.len() <= FEW) {
            all.join(place);
        } else {
            all.elsewhere += place.rows.len();
        }
    }
    all
}

impl Absent {
    fn join(&mut self, other: Self) {
        self.listed += other.listed;
        self.rows.extend(other.rows);
        self.ended.extend(other.ended);
    }

    /// For a list that looks complete, and is not declared so.
    pub(super) fn hint(&self) -> Option<Text> {
        let count = self.records.len();
        (1..self.listed).contains(&count).then(|| texts::absent_stay(count))
    }

    /// Fills in the receipt, and returns whether to end them. An unread row could be any of them.
    pub(super) fn report(
        &self,
        list: &mut List,
        shown: &mut Vec<AbsentRecord>,
        has_unread: bool,
        confirm: bool,
    ) -> bool {
        let (count, rows) = (self.records.len(), self.rows.len());
        let are_many =
            count > MANY || rows > self.listed || (count > FEW && rows * 20 > rows + self.listed);
        list.absent = count as u64;
        list.needs_confirmation =
            count > 0 && (are_many || has_unread || self.are_devices) && !confirm;
        for (key, name_mask) in
            self.records.iter().take(SHOWN_MAX.saturating_sub(shown.len())).cloned()
        {
            shown.push(AbsentRecord {
                plan: list.plan.clone(),
                key,
                name_mask,
                hidden: Vec::new(),
            });
        }
        !list.needs_confirmation
    }
}
