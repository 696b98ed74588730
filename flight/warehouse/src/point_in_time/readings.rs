//! Which readings count for which row of the list: those received by the time it was known, of the
//! device or the dwelling itself, or of the dwelling where the resident lived when they came in. A body
//! reading counts only for the resident to whom the state attributed it.

use std::fmt::Write as _;

use schema::EntityKind;
use schema::derived::ATTRIBUTION;
use schema::event::{CLOCK_AHEAD_US, NO_SIGNAL};

use super::filters::Filters;
use super::windows::{Packed, Windows};
use crate::database::lake::{IN_ORDER, MIXED};

/// Room for the events of one log entry between it and the next.
const PLACES: u64 = 1 << 24;
/// Behind every place.
const END: i64 = i64::MAX;
/// The time given to a reading that counts for nothing. It is in no window, but makes its entity known, as online.
const NEVER_US: i64 = 1 << 60;

/// Adds `hearth_seen`: a row for each row of the list and each reading that was received in time, or for
/// many of them together. Whether the reading's own time is in a window is said by columns of the windows.
/// One from a clock that runs ahead is in none yet, but its entity is known by it; what both happened and
/// came later is not there.
pub(super) fn write(sql: &mut String, entity: EntityKind, through: Option<u64>, windows: &Windows) {
    attribute(sql, entity, through, "hearth.civil.sensor_event", &windows.filters);
    match windows.tile_us() {
        Some(tile_us) => together(sql, tile_us),
        None => sql.push_str(
            ",\nhearth_heard AS (SELECT a.ask, a.at_us, e.kind, e.log_index, e.us, e.micros \
             FROM hearth_ask AS a JOIN hearth_own AS e ON e.entity = a.entity \
             WHERE e.got_us <= epoch_us(a.known) AND (e.us <= a.at_us OR e.got_us <= a.at_us))",
        ),
    }
    let _ = write!(sql, ",\nhearth_seen AS (SELECT *, {} FROM hearth_heard)", windows.flags());
}

/// The time by which an event counts. Past five minutes ahead a clock is not believed, and that is its receipt.
pub(super) fn event_us() -> String {
    format!("epoch_us(if(epoch_us(ts) > epoch_us(recv_ts) + {CLOCK_AHEAD_US}, recv_ts, ts))")
}

/// Begins a query with `hearth_own` for all entities: of these events, which are a table with a condition.
pub(super) fn of_everybody(entity: EntityKind, through: Option<u64>, events: &str) -> String {
    let keys = match entity {
        EntityKind::Device => "device_id AS entity FROM hearth_range",
        EntityKind::Dwelling => "dwelling_id AS entity FROM hearth_range",
        _ => "key AS entity FROM hearth.civil.register_history WHERE register = 'resident'",
    };
    let mut sql = format!(
        "WITH hearth_range AS (SELECT device_id, dwelling_id, kind, ts, recv_ts, value, quality, log_index \
         FROM {events}),\nhearth_ask AS (SELECT {keys})"
    );
    attribute(&mut sql, entity, through, "hearth_range", &Filters::default());
    sql
}

/// Adds `hearth_own`: the rows of `events`, once for each entity of `hearth_ask` that they count for.
fn attribute(
    sql: &mut String,
    entity: EntityKind,
    through: Option<u64>,
    events: &str,
    filters: &Filters,
) {
    let from = if entity == EntityKind::Resident {
        homes(sql, through, events);
        wearers(sql, through);
        "SELECT e.*, coalesce(e.place <= b.since, true) AS is_own \
         FROM (SELECT h.entity, e.* FROM hearth_home AS h JOIN hearth_event AS e \
         ON e.dwelling_id = h.dwelling AND e.place > h.since AND e.place <= h.until) AS e \
         LEFT JOIN hearth_body AS b USING (device_id, kind) \
         UNION ALL SELECT w.entity, e.*, true FROM hearth_worn AS w JOIN hearth_event AS e \
         ON e.device_id = w.device_id AND e.kind = w.kind AND e.place > w.since AND e.place <= w.until"
            .to_owned()
    } else {
        let own = if entity == EntityKind::Device { "device_id" } else { "dwelling_id" };
        let cut = through.map_or_else(String::new, |last| format!(" AND e.log_index <= {last}"));
        format!(
            "SELECT h.entity, e.*, true AS is_own FROM (SELECT DISTINCT entity FROM hearth_ask) AS h \
             JOIN {events} AS e ON e.{own} = h.entity{cut}"
        )
    };
    let us = event_us();
    let own = format!(
        "SELECT e.entity, e.device_id, if(counts, e.kind, '') AS kind, e.log_index, \
         epoch_us(e.recv_ts) AS got_us, \
         if(counts, {us}, {NEVER_US}) AS us, CAST(e.value * 1e6 AS BIGINT) AS micros \
         FROM (SELECT *, is_own AND quality IS DISTINCT FROM '{NO_SIGNAL}' AS counts FROM ({from})) AS e"
    );
    let _ = write!(sql, ",\nhearth_own AS ({})", filters.apply(own));
}

/// Adds `hearth_body`, from where in the log a device's readings of a kind no longer belong to the home, and
/// `hearth_worn`, the stretches in which they belong to an entity of `hearth_ask`.
fn wearers(sql: &mut String, through: Option<u64>) {
    let cut = through.map_or_else(String::new, |last| format!(" AND log_index <= {last}"));
    let register = ATTRIBUTION.name;
    let _ = write!(
        sql,
        ",\nhearth_attribution AS MATERIALIZED (SELECT cells->>'device_id' AS device_id, cells->>'kind' AS kind, \
         cells->>'resident_key' AS entity, log_index * {PLACES} + events_before AS since, seq \
         FROM hearth.civil.register_history WHERE register = '{register}'{cut}),\n\
         hearth_body AS (SELECT device_id, kind, min(since) AS since FROM hearth_attribution GROUP BY device_id, kind),\n\
         hearth_worn AS MATERIALIZED (SELECT * FROM (SELECT *, \
         lead(since, 1, {END}) OVER (PARTITION BY device_id, kind ORDER BY since, seq) AS until \
         FROM hearth_attribution) WHERE entity IN (SELECT entity FROM hearth_ask))"
    );
}

/// Readings of a stretch of time that no window's beginning cuts are put together once for an entity, not
/// for each row of the list. Only where a row's own time, or what was known, falls into a stretch are its
/// readings looked at one by one.
fn together(sql: &mut String, tile_us: i64) {
    let packed = Packed::of_columns();
    let _ = write!(
        sql,
        ",\nhearth_each AS MATERIALIZED (SELECT *, us // {tile_us} AS tile, {packed} AS newest FROM hearth_own),\n\
         hearth_tile AS MATERIALIZED (SELECT entity, kind, tile, count(*) AS n, sum(micros) AS total, \
         min(micros) AS least, max(micros) AS most, max(newest) AS newest, max(log_index) AS log_index, \
         min(got_us) AS first_us, max(got_us) AS last_us FROM hearth_each GROUP BY entity, kind, tile),\n\
         hearth_met AS MATERIALIZED (SELECT a.ask, a.at_us, epoch_us(a.known) AS known_us, t.*, \
         (t.tile + 1) * {tile_us} <= a.at_us AND t.last_us <= epoch_us(a.known) AS is_whole \
         FROM hearth_ask AS a JOIN hearth_tile AS t ON t.entity = a.entity \
         WHERE t.first_us <= epoch_us(a.known) AND (t.tile * {tile_us} <= a.at_us OR t.first_us <= a.at_us)),\n\
         hearth_heard AS (SELECT ask, at_us, kind, log_index, tile * {tile_us} AS us, n, total, least, most, newest \
         FROM hearth_met WHERE is_whole UNION ALL \
         SELECT m.ask, m.at_us, e.kind, e.log_index, e.us, 1, e.micros, e.micros, e.micros, e.newest \
         FROM hearth_met AS m JOIN hearth_each AS e ON e.entity = m.entity AND e.kind = m.kind AND e.tile = m.tile \
         WHERE NOT m.is_whole AND e.got_us <= m.known_us AND (e.us <= m.at_us OR e.got_us <= m.at_us))"
    );
}

/// Who lived where, from which place of the log to which, and the events with their places. The place of
/// a change is behind the events of its entry that came before it; only in entries where there are such
/// do events need to be told apart.
fn homes(sql: &mut String, through: Option<u64>, events: &str) {
    let cut = through.map_or_else(String::new, |last| format!(" AND log_index <= {last}"));
    let stays = |name: &str, register: &str, key: &str, to: &str, of: &str| {
        format!(
            ",\n{name} AS MATERIALIZED (SELECT {key}, {to}, since, \
             lead(since, 1, {END}) OVER (PARTITION BY {key} ORDER BY since, seq) AS until FROM (\
             SELECT key AS {key}, cells->>'{to}_id' AS {to}, log_index * {PLACES} + events_before AS since, log_index, seq \
             FROM hearth.civil.register_history WHERE register = '{register}' AND key IN ({of}){cut} \
             QUALIFY row_number() OVER (PARTITION BY key ORDER BY log_index, seq) = 1 OR \
             {to} IS DISTINCT FROM lag({to}) OVER (PARTITION BY key ORDER BY log_index, seq)))"
        )
    };
    sql.push_str(&stays(
        "hearth_member",
        "resident",
        "entity",
        "household",
        "SELECT entity FROM hearth_ask",
    ));
    sql.push_str(&stays(
        "hearth_house",
        "household",
        "household",
        "dwelling",
        "SELECT household FROM hearth_member",
    ));
    let columns = "device_id, dwelling_id, kind, ts, recv_ts, value, quality, log_index";
    let _ = write!(
        sql,
        ",\nhearth_home AS MATERIALIZED (SELECT m.entity, o.dwelling, greatest(m.since, o.since) AS since, \
         least(m.until, o.until) AS until FROM hearth_member AS m JOIN hearth_house AS o USING (household) \
         WHERE o.dwelling IS NOT NULL AND greatest(m.since, o.since) < least(m.until, o.until)),\n\
         hearth_mixed AS MATERIALIZED ({MIXED}),\n\
         hearth_event AS NOT MATERIALIZED (SELECT {columns}, log_index * {PLACES} + 1 AS place FROM {events} \
         WHERE log_index NOT IN (SELECT log_index FROM hearth_mixed){cut} UNION ALL \
         SELECT {columns}, log_index * {PLACES} + row_number() OVER (PARTITION BY log_index ORDER BY recorded) AS place \
         FROM {IN_ORDER} WHERE log_index IN (SELECT log_index FROM hearth_mixed){cut})"
    );
}
