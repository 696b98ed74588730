//! Views that leave little out.

use features::{Aggregate, FeatureView, builtin};
use std::fmt::Write as _;

/// Every aggregate over every window, of some kinds and of all, and columns of every type.
pub(crate) fn busy() -> FeatureView {
    of("resident", "resident.household_id>household")
}

pub(crate) fn all() -> Vec<FeatureView> {
    let mut views = builtin::views().unwrap();
    views.push(busy());
    views.push(of("device", ""));
    views.push(of("dwelling", ""));
    views.push(FeatureView::parse(APPLICATION).unwrap());
    views.push(worked());
    views.extend([false, true].map(filtered));
    views.push(FeatureView::parse(EXACT).unwrap());
    views.push(FeatureView::parse(SPANS).unwrap());
    views.push(FeatureView::parse(SERVICE).unwrap());
    views.push(FeatureView::parse(CARE).unwrap());
    views.push(FeatureView::parse(ACTIVITY).unwrap());
    views
}

/// Every operation, hundreds of expressions beside each other, and some that rest on each other.
pub(crate) fn worked() -> FeatureView {
    let mut text = WORKED.replace("SUM", &format!("all{}", " + all".repeat(120)));
    for at in 0..300 {
        write!(text, "[[feature]]\nname = 'x{at}'\nexpression = 'doors / (all - {at})'\n").unwrap();
    }
    for at in 1..40 {
        let before = at - 1;
        let expression = format!("y{before} * 1.5 - x{at} + {at}");
        write!(text, "[[feature]]\nname = 'y{at}'\nexpression = '{expression}'\n").unwrap();
    }
    FeatureView::parse(&text).unwrap()
}

/// Every aggregate of filtered readings over windows between the tiers, beside all readings together.
fn filtered(is_exact: bool) -> FeatureView {
    let mut text = format!(
        "name = 'filtered_{is_exact}'\nentity = 'resident'\nversion = 1\nexact_quantiles = {is_exact}\n"
    );
    let percentiles = [1, 95].map(Aggregate::Percentile);
    for aggregate in
        Aggregate::ALL.iter().chain(&percentiles).filter(|it| **it != Aggregate::Incidents)
    {
        for (kind, filter, window) in [
            ("door", "value > 0 and value <= 30", "30d"),
            ("gas", "value != 0", "3h"),
            ("any", "", "100d"),
        ] {
            let window = if aggregate.is_rhythm() && kind == "door" { "4w" } else { window };
            if aggregate.fits(window.parse().unwrap())
                && aggregate.applies(schema::EntityKind::Resident, kind != "any")
            {
                let hour = if aggregate.wants_hour() { "hour = 3\n" } else { "" };
                let filter =
                    if filter.is_empty() { String::new() } else { format!("where = '{filter}'\n") };
                write!(
                    text,
                    "[[feature]]\nname = '{kind}_{aggregate}'\nkind = '{kind}'\naggregate = '{aggregate}'\n\
                     window = '{window}'\n{hour}{filter}default = nan\n"
                ).unwrap();
            }
        }
    }
    text.push_str(
        "[[feature]]\nname = 'ever'\nkind = 'gas'\naggregate = 'count'\nwhere = 'value < 0'",
    );
    FeatureView::parse(&text).unwrap()
}

/// Lifetimes, half-lives, seconds and local days, beside windows that may begin before them.
const SPANS: &str = "
name = 'spans'
entity = 'resident'
version = 1
feature = [
    { name = 'total', kind = 'gas', aggregate = 'sum' },
    { name = 'usual', kind = 'any', aggregate = 'mean', default = nan },
    { name = 'least', kind = 'gas', aggregate = 'min', where = 'value > 0', default = nan },
    { name = 'decayed', kind = 'gas', aggregate = 'decayed_sum_1h' },
    { name = 'decayed_n', kind = 'any', aggregate = 'decayed_count_7d' },
    { name = 'decayed_mean', kind = 'door', aggregate = 'decayed_mean_10m', where = 'value > 0', default = nan },
    { name = 'burst', kind = 'any', aggregate = 'count', window = '150s' },
    { name = 'peak', kind = 'gas', aggregate = 'max', window = '299s', default = nan },
    { name = 'rate', kind = 'door', aggregate = 'rate_per_h', window = '30s' },
    { name = 'today', kind = 'any', aggregate = 'count', window = 'today' },
    { name = 'hours', kind = 'any', aggregate = 'count', window = '23h' },
    { name = 'highest', kind = 'gas', aggregate = 'last_max', window = 'today', default = nan },
    { name = 'served', rows = 'service_record', of = 'kind', aggregate = 'count', window = 'today' },
]
";

const EXACT: &str = "
name = 'exact'
entity = 'resident'
version = 1
exact_rows = true
feature = [
    { name = 'services', rows = 'service_record', of = 'kind', aggregate = 'count', window = '45d' },
    { name = 'long', rows = 'service_record', of = 'minutes', aggregate = 'p90', window = '200d', default = nan },
    { name = 'recent', rows = 'service_record', of = 'minutes', aggregate = 'mean', newest = 2 },
    { name = 'alone', column = 'resident.living', transform = 'any_of:ALO*|x' },
]
";

fn of(entity: &str, columns: &str) -> FeatureView {
    let mut text = format!("name = '{entity}_busy'\nentity = '{entity}'\nversion = 1\n");
    for kind in ["door", "gas", "any"] {
        for aggregate in Aggregate::ALL {
            // A view has no room for the rhythm of every kind, and a resident's has none for the median.
            // The readings before the last are in `filtered`.
            if !aggregate.applies(entity.parse().unwrap(), kind != "any")
                || (aggregate.is_rhythm() && kind != "door")
                || matches!(aggregate, Aggregate::NthLast(_))
                || (matches!(aggregate, Aggregate::Percentile(_))
                    && (kind != "door" || entity == "resident"))
            {
                continue;
            }
            for window in features::Window::ALL {
                if !aggregate.fits(window) {
                    continue;
                }
                let name = format!("{kind}_{aggregate}_{window}");
                let hour = if aggregate.wants_hour() { "hour = 3\n" } else { "" };
                write!(
                    text,
                    "[[feature]]\nname = '{name}'\nkind = '{kind}'\naggregate = '{aggregate}'\n\
                     window = '{window}'\n{hour}default = 0.1\nttl_us = 7_200_000_000\n"
                )
                .unwrap();
            }
            if aggregate.is_lifelong() {
                write!(
                    text,
                    "[[feature]]\nname = '{kind}_{aggregate}'\nkind = '{kind}'\naggregate = '{aggregate}'\n"
                )
                .unwrap();
            }
        }
    }
    if !columns.is_empty() {
        text.push_str(COLUMNS);
    }
    FeatureView::parse(&text).unwrap()
}

const COLUMNS: &str = "
[[feature]]
name = 'age'
column = 'resident.birth_ym'
transform = 'years_since'
default = 75
ttl_us = 86_400_000_000
[[feature]]
name = 'dead_years'
column = 'resident.death_date'
transform = 'years_since'
default = -1
[[feature]]
name = 'death_day'
column = 'resident.death_date'
[[feature]]
name = 'held'
column = 'resident.as_of'
[[feature]]
name = 'alone'
column = 'resident.living'
transform = 'equals:alone'
[[feature]]
name = 'level'
column = 'resident.disab_level'
default = 9
[[feature]]
name = 'income'
column = 'resident.household_id>household.income_pc'
default = 0.3
ttl_us = 3_600_000_000
[[feature]]
name = 'asset'
column = 'resident.household_id>household.asset_flag'
transform = 'is_true'
[[feature]]
name = 'floor'
column = 'resident.household_id>household.dwelling_id>dwelling.floor'
default = 1
[[feature]]
name = 'gait_aid'
column = 'health_summary.gait_aid'
transform = 'is_true'
[[feature]]
name = 'bmi'
column = 'health_summary.bmi'
";

const APPLICATION: &str = "
name = 'grants'
entity = 'application'
version = 1
feature = [
    { name = 'amount', column = 'subsidy.amount_fen' },
    { name = 'level', column = 'subsidy.resident_key>resident.disab_level', default = 2 },
]
";

const SERVICE: &str = "
name = 'service'
entity = 'service_record'
version = 1
feature = [
    { name = 'waited', column = 'service_record.wait_minutes', default = -1 },
    { name = 'usual', rows = 'service_record', via = 'service_record.org_id', of = 'minutes', aggregate = 'mean', window = '365d' },
    { name = 'before', rows = 'service_record', via = 'service_record.resident_key', of = 'ts', aggregate = 'count', default = -1, where = { kind = ['k0', 'k1'], wait_minutes = [0, 1] } },
    { name = 'cases', rows = 'alert', via = 'service_record.resident_key>resident.household_id>household.dwelling_id', of = 'level', aggregate = 'sum', window = '28d', default = -1 },
]
";

const CARE: &str = "
name = 'care'
entity = 'resident'
version = 1
feature = [
    { name = 'ability', rows = 'assessment', of = 'level1_5', aggregate = 'last', default = -1 },
    { name = 'services', rows = 'service_record', of = 'kind', aggregate = 'count', window = '28d' },
    { name = 'minutes', rows = 'service_record', of = 'minutes', aggregate = 'sum', window = '90d' },
    { name = 'mean', rows = 'service_record', of = 'minutes', aggregate = 'mean', window = '365d', default = 0.1 },
    { name = 'served_s', rows = 'service_record', of = 'ts', aggregate = 'time_since_s', ttl_us = 864_000_000_000 },
    { name = 'case_s', rows = 'alert', of = 'raised_ts', aggregate = 'time_since_s', where = { severity = 'critical' } },
    { name = 'each', expression = 'minutes / services', default = -1 },
]
";

const ACTIVITY: &str = "
name = 'activity'
entity = 'organisation'
version = 1
feature = [
    { name = 'events', rows = 'org_month', of = 'events', aggregate = 'sum', window = '365d' },
    { name = 'hours', rows = 'org_month', of = 'vol_hours', aggregate = 'min', window = '90d', default = 0.1 },
    { name = 'served', rows = 'service_record', of = 'wait_minutes', aggregate = 'count' },
    { name = 'dearest', rows = 'meal', of = 'price_fen', aggregate = 'max', window = '7d' },
    { name = 'capacity', column = 'organisation.capacity' },
]
";

const WORKED: &str = "
name = 'device_worked'
entity = 'device'
version = 1
request = [{ name = 'sent', default = 2.5 }, { name = 'unsent' }]
[[feature]]
name = 'doors'
kind = 'door'
aggregate = 'count'
window = '1d'
[[feature]]
name = 'all'
kind = 'any'
aggregate = 'count'
window = '7d'
ttl_us = 3_600_000_000
[[feature]]
name = 'heat'
kind = 'gas'
aggregate = 'mean'
window = '1d'
default = 4
[[feature]]
name = 'y0'
expression = 'coalesce(heat, doors / all, 1)'
[[feature]]
name = 'compared'
expression = '(heat < doors) + 2 * (heat <= doors) + 4 * (heat > all) + 8 * (heat >= all) + 16 * (all == doors) + 32 * (all != doors)'
[[feature]]
name = 'rounded'
expression = 'round(heat) + floor(heat / 3) * ceil(heat / 7) - sqrt(heat) + abs(-heat) + ln(heat) * clock.weekday'
ttl_us = 60_000_000
[[feature]]
name = 'chosen'
expression = 'if(doors == 0, max(heat, all, 1), min(all, doors, 3)) + is_missing(heat) + is_missing(compared)'
default = -7
[[feature]]
name = 'endless'
expression = '1 / (1e308 * heat * 1e308) + coalesce(heat * 1e308 * 1e308 - 1, 5) + is_missing(1e308 * 10 * doors)'
[[feature]]
name = 'too_large'
expression = 'heat * 1e30 * 1e30'
[[feature]]
name = 'small'
expression = '1 / (1 / (1 / (heat * 1e300 * 1e300)))'
default = 11
[[feature]]
name = 'asked'
expression = 'request.sent * all + coalesce(request.unsent, chosen)'
[[feature]]
name = 'long'
expression = 'SUM'
";
