//! The time axis and the regions of a statement.

use crate::{Axis, Comparison, PERIODS_MAX, Query};

/// Defines `_slots`, which has the days to measure for each period and comparison; `_windows`, its
/// distinct spans; and `_days` and `_ends`, which flows and stocks are joined to.
pub(super) fn axis(query: &Query) -> String {
    let mut slots = vec!["SELECT *, '' AS _shift, _start AS _first, _end AS _last FROM _axis"];
    if query.compare.contains(&Comparison::Previous) {
        slots.push(
            "SELECT *, '_previous', date_trunc(replace(_grain, 'ytd', 'year'), _begins - 1)::DATE, _begins - 1 FROM _axis",
        );
    }
    if query.compare.contains(&Comparison::LastYear) {
        slots.push(
            "SELECT *, '_last_year', (_start - INTERVAL 1 YEAR)::DATE, \
             CASE WHEN _end = last_day(_end) AND _grain NOT IN ('day', 'week') \
             THEN last_day(_end - INTERVAL 1 YEAR) ELSE (_end - INTERVAL 1 YEAR)::DATE END FROM _axis",
        );
    }
    let number = "(year(_day) * 10000 + month(_day) * 100 + day(_day))::INT AS _day_number";
    format!(
        "_axis AS ({}),\n_slots AS MATERIALIZED ({}),\n\
         _windows AS MATERIALIZED (SELECT DISTINCT _first, _last FROM _slots),\n\
         _days AS (SELECT *, {number} FROM (SELECT *, _first + unnest(range(_last - _first + 1))::INT AS _day \
         FROM _windows WHERE _last <= local_day())),\n\
         _ends AS (SELECT *, _last AS _day, {number} FROM _windows WHERE _last <= local_day())",
        periods(query),
        slots.join(" UNION ALL "),
    )
}

fn grain(query: &Query) -> &'static str {
    if query.from_january { "'ytd'" } else { "$period::VARCHAR" }
}

/// A row for each period. It is cut short by `$since`, `$until` and today.
fn periods(query: &Query) -> String {
    let grain = grain(query);
    let end = "least(_closes, $until::DATE, CASE WHEN _begins <= local_day() THEN local_day() END) AS _end";
    let (count, start, filter) = match query.axis {
        Axis::Span => {
            return format!(
                "SELECT *, _begins AS _start, {end}, _end = _closes AS _is_whole, _start || '/' || _end AS _label \
                 FROM (SELECT 'span' AS _grain, $since::DATE AS _begins, $until::DATE AS _closes)"
            );
        }
        Axis::One => ("1".to_owned(), "_begins", String::new()),
        Axis::Count => ("$periods::BIGINT".to_owned(), "_begins", String::new()),
        Axis::Since => (
            (PERIODS_MAX + 1).to_string(),
            "greatest(_begins, $since::DATE)",
            format!(
                " WHERE CASE WHEN _closes < $since::DATE THEN false WHEN _back < {PERIODS_MAX} THEN true \
                 ELSE error('a query may have {PERIODS_MAX} periods: pass a later since or a longer period') END"
            ),
        ),
    };
    format!(
        "SELECT *, CASE _grain WHEN 'ytd' THEN date_trunc('year', _begins)::DATE ELSE {start} END AS _start, {end}, \
         _start <= _begins AND _end = _closes AS _is_whole, \
         CASE _grain WHEN 'day' THEN _begins::VARCHAR WHEN 'week' THEN strftime(_begins, '%G-W%V') \
         WHEN 'quarter' THEN year(_begins) || '-Q' || quarter(_begins) WHEN 'year' THEN year(_begins)::VARCHAR \
         ELSE strftime(_begins, '%Y-%m') END AS _label \
         FROM (SELECT _grain, _back, (date_trunc(_unit, $until::DATE) - _step * _back::INT)::DATE AS _begins, \
         (_begins + _step)::DATE - 1 AS _closes \
         FROM (SELECT {grain} AS _grain, replace($period::VARCHAR, 'ytd', 'month') AS _unit, \
         ('1 ' || _unit)::INTERVAL AS _step, unnest(range({count})) AS _back)){filter}"
    )
}

/// A condition on an instant that all windows meet. It is constant, so scans can skip old partitions.
pub(super) fn bounds(query: &Query, time: &str) -> String {
    let grain = grain(query);
    let first = |day: &str, count: &str| {
        let more = u8::from(query.compare.contains(&Comparison::Previous));
        format!(
            "date_trunc(replace({grain}, 'ytd', 'year'), {day}::DATE \
             - ('1 ' || replace($period::VARCHAR, 'ytd', 'month'))::INTERVAL * ({count}::INT - 1 + {more}))"
        )
    };
    let first = match query.axis {
        Axis::One => first("$until", "1"),
        Axis::Count => first("$until", "$periods"),
        Axis::Since => first("$since", "1"),
        Axis::Span => "$since::DATE".to_owned(),
    };
    let years = u8::from(query.compare.contains(&Comparison::LastYear));
    // A day's margin covers every time zone.
    format!(
        "{time}::TIMESTAMP >= {first} - INTERVAL '{years} years 1 day' AND {time}::TIMESTAMP < $until::DATE + INTERVAL 2 DAY"
    )
}

/// Defines `_places`. The region macros are subqueries, so they run once a code here, not once a row.
/// `_known` lists the regions of `$level` that exist, and is NULL if the site has loaded none.
pub(super) fn places(by_region: bool) -> String {
    let (region, filter) = if by_region {
        let region = format!(
            ", CASE $level::VARCHAR WHEN 'community' THEN current_region(_code) WHEN 'street' THEN street_of(_code) \
             ELSE {} END AS _region",
            by_digits("district_of(_code)")
        );
        (region, "")
    } else {
        (String::new(), " WHERE $region <> ''")
    };
    let known = if by_region {
        format!(
            ",\n_known AS (SELECT list(DISTINCT _region) AS _regions FROM (SELECT _region FROM _places \
             UNION ALL SELECT {} FROM region) WHERE _region IS NOT NULL AND EXISTS (SELECT 1 FROM region))",
            by_digits("code12")
        )
    } else {
        String::new()
    };
    format!(
        "_places AS (SELECT _code, _is_listed, in_region(_code, $region::VARCHAR) AS _is_inside{region} FROM (\
         SELECT _code, bool_or(_is_listed) AS _is_listed FROM (SELECT community AS _code, true AS _is_listed FROM v_grid \
         UNION ALL SELECT _code, false FROM region_path AS _path(_code)){filter} GROUP BY _code)){known}"
    )
}

/// The region of `$level` for a code that was never moved or renamed. A Chinese name is no code.
pub(super) fn by_digits(code: &str) -> String {
    format!(
        "rpad(left(CASE WHEN ascii({code}) BETWEEN 1 AND 127 THEN {code} END, \
         CASE $level::VARCHAR WHEN 'province' THEN 2 WHEN 'city' THEN 4 \
         WHEN 'district' THEN 6 WHEN 'street' THEN 9 ELSE 12 END), 12, '0')"
    )
}
