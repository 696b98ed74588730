//! The versions of register rows for a backtest, each at the time from which it held.
//!
//! That is its `as_of`, as in `features_at`. A version without one counts from when it came.

use std::ops::Range;

use schema::calendar::DAY_US;
use schema::site::ENTITY_REGISTER;

use super::{earlier, registers::PLACE};

/// Lists of quoted names, and times in microseconds.
#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) registers: String,
    /// Those of them whose past goes by `as_of`.
    pub(super) dated: String,
    /// The declared table of the entities, if older events may have been loaded with its rows.
    pub(super) own_table: String,
    pub(super) from_us: i64,
    /// When the events from the start of the period came.
    pub(super) loaded_us: i64,
}

impl Timeline {
    /// The versions that have come since a time, and so may hold from that time or a later one.
    fn versions(&self, since_us: i64) -> String {
        let registers = &self.registers;
        format!(
            "hearth.civil.register_history AS h WHERE register IN ({registers}) AND recv_ts >= make_timestamp({since_us})"
        )
    }

    /// The time of a version, or of the earlier row that it brings.
    fn stated_us(&self) -> String {
        let Self { dated, from_us, loaded_us, .. } = self;
        format!(
            "coalesce(if(register IN ({dated}), least(CAST(coalesce(cells ->> '$.earlier.as_of', cells ->> 'as_of') AS BIGINT), \
             if(cells ->> 'as_of' IS NULL, NULL, epoch_us(recv_ts))), NULL), \
             if(epoch_us(recv_ts) < {loaded_us}, least(epoch_us(recv_ts), {from_us} - 1), epoch_us(recv_ts)))"
        )
    }

    /// The versions that were stated for a time in a range, as a table with a condition, and the SQL of that time.
    pub(super) fn stated_within(&self, Range { start, end }: Range<i64>) -> (String, String) {
        let us = self.stated_us();
        (format!("{} AND {us} BETWEEN {start} AND {end} - 1", self.versions(start)), us)
    }

    /// A query for `register`, `key`, `at_us`, `cells` and `place`: all changes of the rows that may change in a range.
    /// `other` is some version of a row, for where `cells` is null.
    pub(super) fn changes(&self, range: Range<i64>) -> String {
        let Self { own_table, from_us, loaded_us, .. } = self;
        let (changed, us) = self.stated_within(range);
        // Events of a home may be older than the list that says who lives there, and than a table loaded today.
        let reaches_back = format!(
            "row_number() OVER (PARTITION BY register, key ORDER BY place) = 1 AND (\
             register IN ('resident', 'household', 'dwelling') AND epoch_us(recv_ts) < {loaded_us} \
             OR register = '{ENTITY_REGISTER}' AND split_part(cells ->> 'field', '.', 1) IN ({own_table}) \
             AND epoch_us(recv_ts) - us < {DAY_US} AND NOT has_earlier)"
        );
        let patches = earlier::patches(
            "hearth_moment AS a JOIN hearth_earlier AS h ON h.register = a.register AND h.key = a.key WHERE true",
        );
        let standing = "SELECT a.ask, h.cells, 0 AS log_index FROM hearth_moment AS a ASOF JOIN hearth_held AS h \
                        ON h.register = a.register AND h.key = a.key AND a.at_us >= h.at_us";
        format!(
            "WITH hearth_version AS MATERIALIZED (SELECT *, {PLACE} AS place, {us} AS us, \
             coalesce({is_earlier}, false) AS is_earlier FROM hearth.civil.register_history AS h \
             SEMI JOIN (SELECT register, key FROM {changed}) USING (register, key)),\n\
             hearth_held AS MATERIALIZED (SELECT * FROM (SELECT register, key, cells, place, \
             if({reaches_back}, least(us, {from_us} - 1), us) AS at_us FROM (SELECT *, \
             bool_or(is_earlier) OVER (PARTITION BY register, key) AS has_earlier FROM hearth_version) WHERE NOT is_earlier) \
             QUALIFY coalesce(at_us < min(at_us) OVER (PARTITION BY register, key ORDER BY place \
             ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING), true)),\n\
             hearth_earlier AS MATERIALIZED ({}),\n\
             hearth_moment AS MATERIALIZED (SELECT row_number() OVER () AS ask, register, key, at_us, max(place) AS place FROM (\
             SELECT register, key, at_us, place FROM hearth_held UNION ALL \
             SELECT register, key, us, place FROM hearth_version WHERE is_earlier) GROUP BY register, key, at_us)\n\
             SELECT register, key, at_us, cells, place, other FROM hearth_moment LEFT JOIN ({}) USING (ask) \
             JOIN (SELECT register, key, arg_min(cells, place) AS other FROM hearth_version GROUP BY ALL) USING (register, key)",
            earlier::values("hearth_version AS h WHERE true"),
            earlier::patched(standing, &patches),
            is_earlier = earlier::is_earlier(),
        )
    }
}
