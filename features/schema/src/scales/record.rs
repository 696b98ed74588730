//! An assessment as the register `assessment` keeps it.

use super::{Answers, Question, ScaleError};
use crate::table::{Cell, Table};
use crate::utc;

const DAY_US: i64 = 86_400_000_000;

impl Answers<'_> {
    /// Completes a row of the register that has `resident_key` and `date`. Without an `assess_id` it gets one by
    /// scale, resident and day, so that the same assessment is the same row.
    ///
    /// Points that are open stay empty where the national standard's level is known all the same, as in a coma.
    /// Anything else that is open is refused.
    pub fn record(&self, register: &Table, mut row: Vec<Cell>) -> Result<Vec<Cell>, ScaleError> {
        let told = |column: &str| register.position(column).and_then(|at| row.get(at));
        let Some(Cell::Text(resident)) = told("resident_key") else {
            return Err(ScaleError::NoRecord { column: "resident_key" });
        };
        let Some(Cell::Date(day)) = told("date") else {
            return Err(ScaleError::NoRecord { column: "date" });
        };
        let (total, ability) = self.settled()?;
        let since_us = i64::from(*day) * DAY_US;
        let id = if let Some(Cell::Text(id)) = told("assess_id") {
            id.clone()
        } else {
            let day: String = utc::text(since_us).chars().take(10).collect();
            format!("{}:{resident}:{day}", self.scale.id)
        };
        let last = self.scale.validity.as_ref().map(|validity| *day + i32::from(validity.days));
        let points = self.each().filter(|(question, _)| question.has_points());
        let points: Option<Vec<i64>> =
            points.map(|(_, choice)| Some(i64::from(choice?.points))).collect();
        let found = [
            ("assess_id", Cell::Text(id)),
            ("scale", Cell::text(self.scale.register.as_str())),
            ("items", points.map_or(Cell::Null, Cell::Ints)),
            ("total", total.map_or(Cell::Null, |total| Cell::Int(total.into()))),
            ("level1_5", ability.map_or(Cell::Null, |level| Cell::Int(level.into()))),
            ("valid_to", last.map_or(Cell::Null, Cell::Date)),
            ("as_of", Cell::Time(since_us)),
        ];
        for (column, cell) in found {
            if let Some(place) = register.position(column).and_then(|at| row.get_mut(at)) {
                *place = cell;
            }
        }
        Ok(row)
    }

    /// The points, and the level of ability.
    fn settled(&self) -> Result<(Option<u16>, Option<u8>), ScaleError> {
        let outcome = self.outcome();
        let (least, most) = outcome.points;
        let total = (least == most).then_some(least);
        if let [band] = outcome.bands.as_slice()
            && (total.is_some() || band.ability.is_some())
        {
            return Ok((total, band.ability));
        }
        let open = if outcome.deciding.is_empty() { outcome.missing } else { outcome.deciding };
        let open: Vec<&str> =
            open.iter().map(|question: &&Question| question.id.as_str()).collect();
        Err(ScaleError::Open { least, most, missing: open.join(", ") })
    }
}
