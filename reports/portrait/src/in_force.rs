//! What of a resident's rows holds today: what has run out is no part of a portrait. The views
//! `v_tags_active` and `v_next_actions` of the warehouse say the same.

use crate::row::{cell, date, text};
use schema::civil;
use schema::table::Cell;
use state::State;
use std::collections::BTreeMap;

/// Words of `subsidy.state` for a grant that is over.
const GRANT_ENDED: [&str; 7] =
    ["ended", "expired", "stopped", "closed", "cancelled", "revoked", "withdrawn"];

type Row = Vec<Cell>;

/// The registers on the day of the log's clock.
pub(crate) struct InForce<'a> {
    state: &'a State,
    today: i32,
}

impl<'a> InForce<'a> {
    pub(crate) fn of(state: &'a State) -> Self {
        let today = state.zone().day(state.clock_us());
        Self { state, today: i32::try_from(today).unwrap_or(i32::MAX) }
    }

    /// One row a tag: the newest version that has begun, unless it has ended. An older one does not come back.
    pub(crate) fn tags(&self, rows: Vec<Row>) -> Vec<Row> {
        let mut newest: BTreeMap<String, (i64, Row)> = BTreeMap::new();
        for row in rows {
            let has_begun = date("tag", &row, "from").is_none_or(|from| from <= self.today);
            let version = match cell("tag", &row, "ver") {
                Some(Cell::Int(version)) => *version,
                _ => 0,
            };
            let code = text("tag", &row, "tag_code").unwrap_or_default().to_owned();
            if has_begun && newest.get(&code).is_none_or(|(known, _)| *known < version) {
                newest.insert(code, (version, row));
            }
        }
        let newest = newest.into_values().map(|(_, row)| row);
        newest.filter(|row| !self.is_past(date("tag", row, "to"))).collect()
    }

    /// A grant is over by its own state, or when no version of its policy holds any more.
    pub(crate) fn is_grant(&self, row: &[Cell]) -> bool {
        let policy = text("subsidy", row, "policy_id").unwrap_or_default();
        let versions = civil::table("policy").map_or_else(Vec::new, |table| {
            self.state.rows().with_first_key(table, policy, usize::MAX)
        });
        let is_over = |row: &Row| self.is_past(date("policy", row, "to"));
        let is_without_policy = !versions.is_empty() && versions.iter().all(is_over);
        let has_ended =
            text("subsidy", row, "state").is_some_and(|state| GRANT_ENDED.contains(&state));
        !is_without_policy && !has_ended
    }

    /// A relation ends with the other one's life.
    pub(crate) fn is_relation(&self, row: &[Cell]) -> bool {
        let other = text("relation", row, "other_key").unwrap_or_default();
        self.state.rows().population(self.today).is_alive(other)
    }

    /// A device that was taken away is in the register still, under a word that the rules know.
    pub(crate) fn is_device(&self, row: &[Cell]) -> bool {
        let health = text("device", row, "health");
        !health.is_some_and(|health| {
            self.state.monitor().rules.withdrawn.iter().any(|word| word == health)
        })
    }

    /// The local day, from 1970.
    pub(crate) fn today(&self) -> i32 {
        self.today
    }

    /// Whether a last day is over.
    pub(crate) fn is_past(&self, last: Option<i32>) -> bool {
        last.is_some_and(|last| last < self.today)
    }
}

#[cfg(test)]
mod tests {
    use schema::table::{Cell, encode_row};
    use schema::{At, civil};
    use scores::NewestScore;
    use state::{Command, State};
    use warehouse::Reason;

    /// 2026-03-01T00:30 at UTC+8, which is still February in UTC.
    const NOW_US: i64 = 1_772_296_200_000_000;
    const TODAY: i32 = 20_513;

    fn upsert(table: &str, rows: &[&[(&str, Cell)]]) -> Command {
        let known = civil::table(table).unwrap();
        let encoded = rows.iter().map(|cells| encode_row(&known.row(cells).unwrap()).unwrap());
        Command::UpsertRows { table: table.to_owned(), rows: encoded.collect() }
    }

    fn no_reasons(_: &State, _: &str, _: &NewestScore<'_>) -> Vec<Reason> {
        Vec::new()
    }

    fn texts(table: &str, rows: &[Vec<Cell>], column: &str) -> Vec<String> {
        let cell =
            |row: &Vec<Cell>| crate::row::text(table, row, column).unwrap_or_default().to_owned();
        rows.iter().map(cell).collect()
    }

    /// Versions of some tags, before and after the day.
    fn tags() -> Vec<Vec<(&'static str, Cell)>> {
        let tag = |code: &str, ver: i64, from: Option<i32>, to: Option<i32>| {
            let date = |days: Option<i32>| days.map_or(Cell::Null, Cell::Date);
            let cells = [
                ("resident_key", Cell::text("r")),
                ("tag_code", Cell::text(code)),
                ("ver", Cell::Int(ver)),
            ];
            cells.into_iter().chain([("from", date(from)), ("to", date(to))]).collect::<Vec<_>>()
        };
        vec![
            tag("ended", 1, None, None),
            tag("ended", 2, None, Some(TODAY - 1)),
            tag("last_day", 1, None, Some(TODAY)),
            tag("begins", 1, Some(TODAY), None),
            tag("later", 1, None, None),
            tag("later", 2, Some(TODAY + 1), None),
            tag("not_yet", 1, Some(TODAY + 1), None),
        ]
    }

    #[test]
    fn a_portrait_shows_what_holds_today() {
        let t = |text: &str| Cell::text(text);
        let tags = tags();
        let tags: Vec<&[(&str, Cell)]> = tags.iter().map(Vec::as_slice).collect();
        let grant = |id: &str, policy: &str, state: &str| {
            [
                ("grant_id", t(id)),
                ("resident_key", t("r")),
                ("policy_id", t(policy)),
                ("state", t(state)),
            ]
        };
        let policy = |id: &str, ver: i64, to: Cell| {
            [("policy_id", t(id)), ("ver", Cell::Int(ver)), ("to", to)]
        };
        let device = |id: &str, health: &str| {
            [("device_id", t(id)), ("dwelling_id", t("d")), ("health", t(health))]
        };
        let relation =
            |other: &str| [("resident_key", t("r")), ("other_key", t(other)), ("kind", t("child"))];
        let commands = [
            upsert("dwelling", &[&[("dwelling_id", t("d"))]]),
            upsert("household", &[&[("household_id", t("h")), ("dwelling_id", t("d"))]]),
            upsert(
                "resident",
                &[
                    &[
                        ("resident_key", t("r")),
                        ("household_id", t("h")),
                        ("birth_ym", t("1940-03")),
                    ],
                    &[("resident_key", t("dead")), ("death_date", Cell::Date(TODAY))],
                    &[("resident_key", t("lives")), ("status", t("living"))],
                ],
            ),
            upsert("tag", &tags),
            upsert(
                "policy",
                &[
                    &policy("gone", 1, Cell::Date(TODAY - 1)),
                    &policy("renewed", 1, Cell::Date(TODAY - 1)),
                    &policy("renewed", 2, Cell::Null),
                ],
            ),
            upsert(
                "subsidy",
                &[
                    &grant("g1", "gone", "paid"),
                    &grant("g2", "renewed", "paid"),
                    &grant("g3", "renewed", "ended"),
                    &grant("g4", "unknown", "review"),
                ],
            ),
            upsert("device", &[&device("d1", "ok"), &device("d2", "removed")]),
            upsert("relation", &[&relation("dead"), &relation("lives"), &relation("elsewhere")]),
        ];
        let mut state = State::founded();
        let at = At { index: 1, term: 1, time_us: NOW_US };
        state.apply(at, &commands.map(|command| command.encode())).unwrap();
        let portrait = crate::of(&state, "r", &no_reasons).unwrap();
        assert_eq!(texts("tag", &portrait.tags, "tag_code"), ["begins", "last_day", "later"]);
        assert_eq!(texts("subsidy", &portrait.subsidies, "grant_id"), ["g2", "g4"]);
        assert_eq!(texts("device", &portrait.devices, "device_id"), ["d1"]);
        assert_eq!(texts("relation", &portrait.relations, "other_key"), ["lives", "elsewhere"]);
        // The birthday is here already.
        assert_eq!(portrait.age, Some(86));
    }
}
