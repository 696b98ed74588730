//! Who is away from home, by the register `absence`.

use crate::{Homes, Writer};
use schema::calendar::DAY_US;
use schema::table::{Cell, encode_row};
use schema::{Refusal, civil};
use serde::{Deserialize, Serialize};

const TABLE: &str = "absence";
/// In `src_dept`, and before the ids of the absences that staff record.
const SOURCE: &str = "field_work";
/// Positions in `absence`.
const FROM: usize = 3;
const UNTIL: usize = 4;
const ACTOR: usize = 5;
const AS_OF: usize = 7;
/// Every absence ends by itself, so that a forgotten one leaves nobody unwatched.
const DEFAULT_DAYS: i64 = 30;
const DAYS_MAX: i64 = 90;
/// How far from today staff may let an absence begin.
const START_DAYS_MAX: i64 = 365;

/// A row of `absence` with the times that count: from `from_us` until just before `until_us`.
#[derive(Clone, Debug, PartialEq)]
pub struct Absence {
    row: Vec<Cell>,
    pub from_us: i64,
    pub until_us: i64,
}

impl Absence {
    /// `None` for a row with neither `from_ts` nor `as_of`.
    pub fn of_row(mut row: Vec<Cell>) -> Option<Self> {
        let time = |at: usize| match row.get(at)? {
            Cell::Time(at_us) => Some(*at_us),
            _ => None,
        };
        let from_us = time(FROM).or_else(|| time(AS_OF))?;
        let after = |days: i64| from_us.saturating_add(days * DAY_US);
        let until_us = time(UNTIL).unwrap_or(after(DEFAULT_DAYS)).clamp(from_us, after(DAYS_MAX));
        *row.get_mut(FROM)? = Cell::Time(from_us);
        *row.get_mut(UNTIL)? = Cell::Time(until_us);
        Some(Self { row, from_us, until_us })
    }

    pub fn into_row(self) -> Vec<Cell> {
        self.row
    }

    /// The text of a column, or an empty one.
    pub fn text(&self, column: &str) -> &str {
        let at = civil::table(TABLE).and_then(|table| table.position(column));
        at.and_then(|at| self.row.get(at)?.as_text()).unwrap_or_default()
    }

    pub fn covers(&self, at_us: i64) -> bool {
        (self.from_us..self.until_us).contains(&at_us)
    }

    /// Whether it has ended or was cancelled.
    pub fn is_over(&self, at_us: i64) -> bool {
        self.until_us <= at_us.max(self.from_us)
    }
}

impl Homes<'_> {
    pub fn absence(self, id: &str) -> Option<Absence> {
        Absence::of_row(self.rows.get(TABLE, id.as_bytes())?)
    }

    /// The earliest first.
    pub fn absences_of(self, resident: &str) -> Vec<Absence> {
        let ids = self.rows.of_resident(TABLE, resident).into_iter();
        let mut all: Vec<Absence> = ids.filter_map(|id| self.absence(id)).collect();
        all.sort_by_key(|absence| absence.from_us);
        all
    }

    pub fn is_away(self, resident: &str, at_us: i64) -> bool {
        self.absences_of(resident).iter().any(|absence| absence.covers(at_us))
    }

    /// The latest moment up to `at_us` at which all of a dwelling's occupants were away.
    pub fn last_empty_us(self, dwelling: &str, at_us: i64) -> Option<i64> {
        if self.rows.count(TABLE) == 0 {
            return None;
        }
        let all: Vec<_> = self.occupants(dwelling).iter().map(|it| self.absences_of(it)).collect();
        let ends = all.iter().flatten().map(|it| it.until_us.saturating_sub(1).min(at_us));
        ends.filter(|end_us| all.iter().all(|own| own.iter().any(|it| it.covers(*end_us)))).max()
    }
}

/// What staff record about a resident.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AbsenceStep {
    /// Replaces the absences that it overlaps, from its start on.
    Record { from_us: i64, until_us: Option<i64>, reason: String },
    /// Ends or cancels the absence with this id. Without one, those in force end.
    End { id: String },
}

impl Writer<'_> {
    /// Returns the number of changed rows.
    pub fn step_absence(
        &mut self,
        [resident, actor]: [&str; 2],
        step: AbsenceStep,
    ) -> Result<u32, Refusal> {
        let (rows, now_us) = (&self.registers.rows, self.at.time_us);
        if !rows.has("resident", resident.as_bytes()) {
            return Err(Refusal::not_found(schema::text::shared::no_resident(resident)));
        }
        let mut ended = rows.homes().absences_of(resident);
        let (end_us, new) = match step {
            AbsenceStep::Record { .. } if rows.is_restricted(resident) => {
                return Err(Refusal::precondition("this person's data may only be stored"));
            }
            AbsenceStep::Record { from_us, until_us, reason } => {
                let until_us = checked_end(now_us, from_us, until_us)?;
                let id = format!("{SOURCE}:{resident}:{}", from_us / 1_000_000);
                ended.retain(|it| {
                    !it.is_over(from_us) && it.from_us < until_us && it.text("absence_id") != id
                });
                let mut row = vec![Cell::Text(id), Cell::text(resident), Cell::Text(reason)];
                row.extend([from_us, until_us].map(Cell::Time));
                row.extend([Cell::text(actor), Cell::text(SOURCE), Cell::Time(now_us)]);
                (from_us, Some(row))
            }
            AbsenceStep::End { id } => {
                ended.retain(|it| match id.as_str() {
                    "" => it.covers(now_us),
                    id => it.text("absence_id") == id && !it.is_over(now_us),
                });
                if ended.is_empty() {
                    return Err(Refusal::not_found("this person has no such absence to end"));
                }
                (now_us, None)
            }
        };
        let ended = ended.into_iter().map(|Absence { mut row, from_us, .. }| {
            row[UNTIL] = Cell::Time(end_us.max(from_us));
            (row[ACTOR], row[AS_OF]) = (Cell::text(actor), Cell::Time(now_us));
            row
        });
        let rows: Result<Vec<_>, _> = ended.chain(new).map(|row| encode_row(&row)).collect();
        self.upsert_rows(TABLE, &rows.map_err(|error| Refusal::invalid(error.to_string()))?)
    }
}

fn checked_end(now_us: i64, from_us: i64, until_us: Option<i64>) -> Result<i64, Refusal> {
    if from_us.abs_diff(now_us) > (START_DAYS_MAX * DAY_US).unsigned_abs() {
        let why = format!("an absence must begin within {START_DAYS_MAX} days of today");
        return Err(Refusal::invalid(why));
    }
    let until_us = until_us.unwrap_or(from_us + DEFAULT_DAYS * DAY_US);
    if !(from_us + 1..=from_us + DAYS_MAX * DAY_US).contains(&until_us) {
        return Err(Refusal::invalid(format!(
            "an absence must end after it begins, within {DAYS_MAX} days: record it again to extend it"
        )));
    }
    Ok(until_us)
}
