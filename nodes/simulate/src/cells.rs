//! Short ways to write the cells of a row.

use schema::calendar::Day;
use schema::table::Cell;

use super::departments::DEPARTMENTS;
use super::dice::rounded;
use super::plan::{DAY_US, Plan};

pub(super) type Row = Vec<Cell>;

pub(super) fn text(value: impl Into<String>) -> Cell {
    Cell::text(value)
}

pub(super) fn int(value: impl Into<i64>) -> Cell {
    Cell::Int(value.into())
}

/// A number of at most so many decimals.
pub(super) fn real(value: f64, decimals: i32) -> Cell {
    Cell::Real(rounded(value, decimals))
}

/// The date so many days before the day of the registers.
pub(super) fn date_before(plan: &Plan, days: i32) -> Cell {
    Cell::Date(plan.today() - days)
}

/// The moment so many days before that of the registers.
pub(super) fn time_before(plan: &Plan, days: f64) -> Cell {
    Cell::Time(plan.end_us() - (days * 86_400.0) as i64 * (DAY_US / 86_400))
}

/// The row with the two columns that every register's row ends with; the department is one of
/// [`DEPARTMENTS`].
pub(super) fn from(mut row: Row, department: &str, plan: &Plan) -> Row {
    debug_assert!(DEPARTMENTS.contains(&department), "{department}");
    row.push(text(department));
    row.push(Cell::Time(plan.end_us()));
    row
}

/// Year and month of a day, as `1948-03`.
pub(super) fn year_month(day: i32) -> String {
    month_name(month_of(day))
}

/// A month as `1948-03`; months are counted from January of the year 0.
pub(super) fn month_name(month: i32) -> String {
    format!("{:04}-{:02}", month.div_euclid(12), month.rem_euclid(12) + 1)
}

/// The month of a day, which is a count of days since 1970.
pub(super) fn month_of(day: i32) -> i32 {
    let day = Day::of_days(day.into());
    day.year() as i32 * 12 + i32::from(day.month()) - 1
}

/// The year of a day.
pub(super) fn year(day: i32) -> i32 {
    month_of(day).div_euclid(12)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_become_months() {
        assert_eq!(year_month(0), "1970-01");
        assert_eq!(year_month(-1), "1969-12");
        assert_eq!(year_month(20_454), "2026-01");
        assert_eq!(year_month(20_453), "2025-12");
        assert_eq!(month_name(month_of(20_454) - 1), "2025-12");
        assert_eq!(month_name(month_of(20_454) - 12), "2025-01");
        assert_eq!(year_month(11_016), "2000-02");
        assert_eq!(year_month(11_017), "2000-03");
    }
}
