//! Who is alive, lives here and lives alone. The view `v_population` is the same in SQL.
//!
//! What follows from other rows than a resident's own is kept as a [`CORRECTION`], so that features and policies
//! read it with one lookup and its history is recorded.

use crate::Rows;
use schema::derived::CORRECTION;
use schema::personal::{DEAD, LEFT};
use schema::table::Cell;
use schema::{CellRef, Cells, Key, RowSource as _, civil, dictionary};
use std::sync::LazyLock;

/// Positions in `resident`.
pub(crate) const HOUSEHOLD: usize = 7;
const LIVING: usize = 8;
const STATUS: usize = 15;
const DEATH_DATE: usize = 16;
/// Positions in `death_case`.
const DIED_OR_CREMATED: [usize; 2] = [2, 3];
const CASE_AS_OF: usize = 9;

pub(crate) static RESIDENT: LazyLock<usize> =
    LazyLock::new(|| civil::position("resident").unwrap_or(usize::MAX));

/// Every spelling of the codes that matter here. Rows loaded through Flight keep their own words.
static SPELLINGS: LazyLock<[Vec<String>; 5]> = LazyLock::new(|| {
    let living = |code| dictionary::spellings("resident", "living", code);
    let status = |code| dictionary::spellings("resident", "status", code);
    let elders = [living("couple"), living("pure_elder"), living("unknown")].concat();
    [status("deceased"), status("moved"), living("alone"), elders, living("couple")]
});

/// The residents on one day. Somebody without a row is not known to be gone.
#[derive(Clone, Copy, Debug)]
pub struct Population<'a> {
    pub(crate) rows: &'a Rows,
    pub(crate) day: i32,
}

impl<'a> Population<'a> {
    /// The correction first.
    fn versions(self, resident: &str) -> impl Iterator<Item = Cells<'a>> + use<'a> {
        let key = Key::of(resident);
        self.rows.correction(*RESIDENT, key).into_iter().chain(self.rows.row(*RESIDENT, key))
    }

    pub fn is_alive(self, resident: &str) -> bool {
        !self.versions(resident).any(|row| {
            is_one_of(text(&row, STATUS), &DEAD)
                || date(&row, DEATH_DATE).is_some_and(|it| it <= self.day)
        })
    }

    /// Is alive and has not moved away.
    pub fn lives_here(self, resident: &str) -> bool {
        self.rows.row(*RESIDENT, Key::of(resident)).is_none_or(|row| !self.has_gone(&row))
    }

    /// The opposite of [`Self::lives_here`], for a row of `resident`.
    pub fn has_gone(self, resident: &Cells<'_>) -> bool {
        let is_gone = |row: &Cells<'_>| gone_since(row).is_some_and(|day| day <= self.day);
        let correction = || self.rows.correction(*RESIDENT, Key::of(resident.clone().next_text()?));
        is_gone(resident) || correction().is_some_and(|row| is_gone(&row))
    }

    /// With whom somebody lives, as a code of `resident.living`.
    pub fn living(self, resident: &str) -> Option<&'a str> {
        self.versions(resident).find_map(|row| text(&row, LIVING))
    }

    pub fn lives_alone(self, resident: &str) -> bool {
        let [_, _, alone, ..] = &*SPELLINGS;
        self.lives_here(resident) && is_one_of(self.living(resident), alone)
    }

    /// Whether somebody is said to live with others. A roster lists only the old, so those may have no row.
    pub fn has_housemates(self, resident: &str) -> bool {
        static UNKNOWN: LazyLock<Vec<String>> =
            LazyLock::new(|| dictionary::spellings("resident", "living", "unknown"));
        let living = self.living(resident);
        living.is_some() && !is_one_of(living, UNKNOWN.as_slice()) && !self.lives_alone(resident)
    }

    /// The earliest day of death that a register has.
    pub fn died(self, resident: &str) -> Option<i32> {
        self.versions(resident).find_map(|row| date(&row, DEATH_DATE))
    }

    /// Since when `death_case` has had a death that the resident's own row lacks; `i64::MAX` if it does not say.
    pub fn death_reported_us(self, resident: &str) -> Option<i64> {
        text(&self.rows.correction(*RESIDENT, Key::of(resident))?, STATUS)?;
        let cases = self.rows.by_text("death_case", "resident_key", resident);
        let times = cases.map(|mut case| match case.nth(CASE_AS_OF) {
            Some(CellRef::Time(at_us)) => at_us,
            _ => i64::MAX,
        });
        times.min()
    }

    /// Who lives in a dwelling, in the order of their keys.
    pub fn occupants(self, dwelling: &str) -> Vec<&'a str> {
        let mut residents = self.rows.homes().residents_of_dwelling(dwelling);
        residents.retain(|resident| self.lives_here(resident));
        residents
    }

    /// Who lives in a building, in the order of their dwellings.
    pub fn of_building(self, building: &str) -> Vec<&'a str> {
        let dwellings = self.rows.belonging("dwelling", "building_id", building);
        dwellings.into_iter().flat_map(|dwelling| self.occupants(dwelling)).collect()
    }

    /// The building of somebody who lives here.
    pub fn building_of(self, resident: &str) -> Option<&'a str> {
        let dwelling = self.rows.homes().dwelling_of_resident(resident)?;
        self.rows.text("dwelling", dwelling, "building_id").filter(|_| self.lives_here(resident))
    }

    /// How many people live here.
    pub fn count(self) -> usize {
        self.rows.count("resident").saturating_sub(self.rows.upkeep.count_gone(self.day))
    }

    /// A row of `resident` with its correction applied.
    pub fn row(self, resident: &str) -> Option<Vec<Cell>> {
        let mut row = self.rows.get("resident", resident.as_bytes())?;
        let correction = self.rows.get(CORRECTION.name, resident.as_bytes()).unwrap_or_default();
        for (cell, corrected) in row.iter_mut().zip(correction).filter(|it| it.1 != Cell::Null) {
            *cell = corrected;
        }
        Some(row)
    }
}

pub(crate) fn text<'a>(row: &Cells<'a>, column: usize) -> Option<&'a str> {
    std::str::from_utf8(row.clone().text_at(column)?).ok().filter(|text| !text.is_empty())
}

fn date(row: &Cells<'_>, column: usize) -> Option<i32> {
    if let CellRef::Date(day) = row.clone().nth(column)? { Some(day) } else { None }
}

pub(crate) fn is_one_of(word: Option<&str>, words: &[impl AsRef<str>]) -> bool {
    word.map(str::trim)
        .is_some_and(|word| words.iter().any(|it| word.eq_ignore_ascii_case(it.as_ref())))
}

/// Whether a value of `resident.status` says that somebody has moved away.
pub fn means_moved(status: &str) -> bool {
    let [_, moved, ..] = &*SPELLINGS;
    is_one_of(Some(status), &LEFT) || is_one_of(Some(status), moved)
}

/// From which day on a row of `resident`, or a correction, counts somebody as dead or moved away.
pub(crate) fn gone_since(row: &Cells<'_>) -> Option<i32> {
    let status = text(row, STATUS);
    if is_one_of(status, &DEAD) || is_one_of(status, &LEFT) {
        Some(i32::MIN)
    } else {
        date(row, DEATH_DATE)
    }
}

/// What the registers say of a resident beyond their own row.
pub(crate) struct Member<'a> {
    pub(crate) key: &'a str,
    row: Cells<'a>,
    status: Option<&'static str>,
    died: Option<i32>,
}

impl<'a> Member<'a> {
    pub(crate) fn of(rows: &'a Rows, row: Cells<'a>) -> Self {
        let [dead, moved, ..] = &*SPELLINGS;
        let (key, stated) = (text(&row, 0).unwrap_or_default(), text(&row, STATUS));
        let cases: Vec<_> = rows.by_text("death_case", "resident_key", key).collect();
        let days =
            cases.iter().filter_map(|case| DIED_OR_CREMATED.iter().find_map(|at| date(case, *at)));
        let died = days.min().filter(|day| date(&row, DEATH_DATE).is_none_or(|own| *day < own));
        let status = if !cases.is_empty() || is_one_of(stated, dead) {
            (!is_one_of(stated, &DEAD)).then_some("deceased")
        } else {
            (is_one_of(stated, moved) && !is_one_of(stated, &LEFT)).then_some("moved")
        };
        Self { key, row, status, died }
    }

    /// Whether no register reports a death or a move, for whatever day.
    pub(crate) fn stays(&self) -> bool {
        self.status.is_none() && gone_since(&self.row).is_none()
    }

    /// `home` is how many people are registered in the home, and how many of them stay.
    pub(crate) fn correction(&self, rows: &Rows, home: (usize, usize)) -> Option<Vec<Cell>> {
        let is_alone = self.stays() && self.is_found_alone(rows, home);
        (is_alone || self.status.is_some() || self.died.is_some()).then(|| {
            let mut row = vec![Cell::Null; CORRECTION.columns.len()];
            row[0] = Cell::text(self.key);
            row[LIVING] = if is_alone { Cell::text("alone") } else { Cell::Null };
            row[STATUS] = self.status.map_or(Cell::Null, Cell::text);
            row[DEATH_DATE] = self.died.map_or(Cell::Null, Cell::Date);
            row
        })
    }

    /// A roster lists only the old, so the last one registered in a home is alone only if nothing points to others.
    fn is_found_alone(&self, rows: &Rows, (registered, staying): (usize, usize)) -> bool {
        let [_, _, alone, elders, couple] = &*SPELLINGS;
        let (own, household) = (text(&self.row, LIVING), text(&self.row, HOUSEHOLD));
        let stated =
            own.or_else(|| rows.text("household", household?, "type").filter(|it| !it.is_empty()));
        if is_one_of(stated, alone) {
            return own.is_none();
        }
        let size = || {
            let at = civil::table("household")?.position("size")?;
            rows.get("household", household?.as_bytes())?.get(at)?.as_number()
        };
        (registered > 1 && staying == 1)
            && (stated.is_none() || is_one_of(stated, elders))
            && (is_one_of(stated, couple) || size().is_none_or(|size| size <= registered as f64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_those_of_the_tables() {
        let name = |table, at: usize| civil::table(table).unwrap().columns[at].name;
        let own = [HOUSEHOLD, LIVING, STATUS, DEATH_DATE].map(|at| name("resident", at));
        assert_eq!(own, ["household_id", "living", "status", "death_date"]);
        assert_eq!(DIED_OR_CREMATED.map(|at| name("death_case", at)), ["died", "cremated"]);
        assert_eq!(name("death_case", CASE_AS_OF), "as_of");
    }
}
