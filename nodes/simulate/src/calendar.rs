//! Days, months and hours of the district's own clock.

use schema::calendar;
use schema::table::Cell;

use super::cells::{month_name, month_of};
use super::life::Day;
use super::plan::{DAY_US, HOUR_US, Plan};

pub(super) const SATURDAY: usize = 5;
pub(super) const SUNDAY: usize = 6;

/// Monday is 0, Sunday 6.
pub(super) fn weekday(day: Day) -> usize {
    calendar::weekday(day.into()).into()
}

/// The day itself, or the Monday after it.
pub(super) fn working_day(day: Day) -> Day {
    day + [0, 0, 0, 0, 0, 2, 1][weekday(day)]
}

/// So many minutes after the midnight with which a day begins.
pub(super) fn moment(plan: &Plan, day: Day, minute: i64) -> Cell {
    let midnight_us = plan.end_us() + i64::from(day - plan.today()) * DAY_US;
    Cell::Time(midnight_us + minute * (HOUR_US / 60))
}

/// The first day of a month, as [`month_of`] counts them.
pub(super) fn first_of(month: i32) -> Day {
    let (year, month) = (month.div_euclid(12), month.rem_euclid(12) + 1);
    calendar::Day::new(year.into(), month as u8, 1).days() as Day
}

/// A day as `1948-03-31`.
pub(super) fn day_name(day: Day) -> String {
    let month = month_of(day);
    format!("{}-{:02}", month_name(month), day - first_of(month) + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cells::year_month;

    #[test]
    fn months_begin_where_the_date_says_so() {
        for month in 1_990 * 12..2_105 * 12 {
            let (first, text) =
                (first_of(month), format!("{:04}-{:02}", month / 12, month % 12 + 1));
            assert_eq!(year_month(first), text);
            assert_ne!(year_month(first - 1), text);
            assert_eq!((month_of(first), month_of(first - 1)), (month, month - 1));
        }
        assert_eq!([20_453, 11_016].map(day_name), ["2025-12-31", "2000-02-29"]);
    }

    #[test]
    fn the_first_day_of_2026_is_a_thursday() {
        assert_eq!(weekday(20_454), 3);
        assert_eq!(
            [20_454, 20_456, 20_457, 20_458].map(working_day),
            [20_454, 20_458, 20_458, 20_458]
        );
    }
}
