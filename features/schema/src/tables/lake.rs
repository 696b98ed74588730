//! Closed months of readings as Parquet files: what the log says of each, and up to where a month is sealed.
//!
//! A file is a function of the log, so any node can make it anew from its own rows and compare the hash.

use std::{collections::BTreeMap, fmt, ops::Range};

use serde::{Deserialize, Serialize};

use crate::calendar::{DAY_US, Day, HOUR_US};
use crate::table::Cell;
use crate::{At, Changes, Refusal, hex};

/// The table whose months are sealed.
pub const SEALED_TABLE: &str = "sensor_event";
/// Files in one seal; a larger month takes several.
pub const SEAL_FILES_MAX: usize = 1_024;

/// Files are cut at UTC+8 in every cluster, so that sealed ones stay valid when its time zone changes.
pub const MONTH_OFFSET_US: i64 = 8 * HOUR_US;

/// A month at [`MONTH_OFFSET_US`], of the years 1970 to 9999.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Month(u32);

impl Month {
    const FIRST_YEAR: i64 = 1970;
    const LAST: Self = Self((10_000 - Self::FIRST_YEAR as u32) * 12 - 1);

    /// The month of a time, or the nearest that there is.
    pub fn of_time(at_us: i64) -> Self {
        let day = Day::of_time(at_us.saturating_add(MONTH_OFFSET_US));
        Self(Self::count(day).clamp(0, Self::LAST.0.into()) as u32)
    }

    /// The month that `YYYY-MM` names.
    pub fn of_text(text: &str) -> Option<Self> {
        let day = Day::of_text(text).filter(|_| text.len() == "2026-03".len())?;
        Self::count(day).try_into().ok().map(Self)
    }

    fn count(day: Day) -> i64 {
        (day.year() - Self::FIRST_YEAR) * 12 + i64::from(day.month()) - 1
    }

    fn first_day(self) -> Day {
        Day::new(Self::FIRST_YEAR + i64::from(self.0 / 12), (self.0 % 12) as u8 + 1, 1)
    }

    /// So many months later.
    #[must_use]
    pub fn plus(self, months: u32) -> Self {
        Self(self.0.saturating_add(months).min(Self::LAST.0 + 1))
    }

    /// Its times, in UTC's microseconds since 1970.
    pub fn span(self) -> Range<i64> {
        let begins = |month: Self| month.first_day().days() * DAY_US - MONTH_OFFSET_US;
        begins(self.plus(0))..begins(self.plus(1))
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let day = self.first_day();
        write!(f, "{}-{:02}", day.year(), day.month())
    }
}

/// The readings of `from_us <= ts < until_us` that came with the entries `first_index..=last_index`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slice {
    pub from_us: i64,
    pub until_us: i64,
    pub first_index: u64,
    pub last_index: u64,
    pub rows: u64,
}

impl Slice {
    /// Whether both are the same but for the readings that erasures have taken out.
    pub fn has_range_of(&self, other: &Self) -> bool {
        *self == Self { rows: self.rows, ..*other }
    }
}

/// A slice as a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LakeFile {
    pub slice: Slice,
    pub bytes: u64,
    pub sha256: [u8; 32],
}

impl LakeFile {
    /// What takes the place of a slice's file once all its readings are past retention. No such file exists.
    pub fn tombstone(slice: Slice) -> Self {
        Self { slice: Slice { rows: 0, ..slice }, bytes: 0, sha256: [0; 32] }
    }

    pub fn is_tombstone(&self) -> bool {
        self.bytes == 0
    }

    pub fn month(&self) -> Month {
        Month::of_time(self.slice.from_us)
    }

    /// Where it lies in a folder or a bucket. The month stands in the path alone: engines refuse a column that
    /// is in both.
    pub fn path(&self) -> String {
        // Files that erasures have emptied all have the same hash.
        let name = match self.slice {
            Slice { from_us, first_index, .. } if self.is_tombstone() => {
                format!("deleted-{from_us}-{first_index}")
            }
            Slice { rows: 0, from_us, first_index, .. } => format!("empty-{from_us}-{first_index}"),
            _ => hex::encode(&self.sha256[..8]),
        };
        format!("{SEALED_TABLE}/month={}/part-{name}.parquet", self.month())
    }

    /// Its row of `lake_file`.
    pub fn to_row(&self, at: At) -> Vec<Cell> {
        let (slice, number) = (self.slice, |number: u64| Cell::Int(number as i64));
        vec![
            Cell::text(self.path()),
            Cell::text(self.month().to_string()),
            Cell::Time(slice.from_us),
            Cell::Time(slice.until_us),
            number(slice.first_index),
            number(slice.last_index),
            number(slice.rows),
            number(self.bytes),
            Cell::text(hex::encode(&self.sha256)),
            Cell::Time(at.time_us),
            number(at.index),
        ]
    }
}

/// All readings of a month that came with the entries `after < index <= through`, in the order of their times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seal {
    pub month: Month,
    pub after: u64,
    pub through: u64,
    pub files: Vec<LakeFile>,
}

impl Seal {
    /// Whether no reading can be in two of its files, or in one of another seal.
    fn is_apart(&self) -> bool {
        let Range { start: mut free_from, end } = self.month.span();
        self.files.iter().all(|LakeFile { slice, .. }| {
            let follows = std::mem::replace(&mut free_from, slice.until_us) <= slice.from_us;
            follows
                && slice.from_us < slice.until_us
                && slice.until_us <= end
                && self.after < slice.first_index
                && slice.first_index <= slice.last_index
                && slice.last_index <= self.through
        })
    }
}

/// Up to which entry each month is sealed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seals {
    through: BTreeMap<Month, u64>,
    files: u64,
}

impl Seals {
    /// 0 for a month that was never sealed.
    pub fn through(&self, month: Month) -> u64 {
        self.through.get(&month).copied().unwrap_or(0)
    }

    /// How many files there are.
    pub fn files(&self) -> u64 {
        self.files
    }

    /// Notes that retention has removed a file.
    pub fn remove_file(&mut self) {
        self.files = self.files.saturating_sub(1);
    }

    /// Takes a seal that goes on where the month's last one ended: of two that were made at once, the first.
    pub fn seal(&mut self, at: At, seal: &Seal, changes: &mut Changes) -> Result<(), Refusal> {
        let month = seal.month;
        if month.span().end > at.time_us {
            return Err(Refusal::precondition(format!("{month} is not over yet")));
        }
        if seal.after != self.through(month) {
            return Err(Refusal::precondition(format!(
                "{month} was sealed by another node meanwhile"
            )));
        }
        if !(1..=SEAL_FILES_MAX).contains(&seal.files.len())
            || seal.through >= at.index
            || !seal.is_apart()
        {
            return Err(Refusal::invalid(format!(
                "a seal has 1 to {SEAL_FILES_MAX} files of its own month and of earlier entries, one after the other"
            )));
        }
        self.through.insert(month, seal.through);
        self.files += seal.files.len() as u64;
        for file in &seal.files {
            changes.append("lake_file", file.to_row(at));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::utc;

    fn month(text: &str) -> Month {
        Month::of_text(text).unwrap()
    }

    #[test]
    fn a_month_begins_at_the_districts_midnight() {
        let span = month("2028-02").span();
        assert!(
            utc::text(span.start).starts_with("2028-01-31") && span.end - span.start == 29 * DAY_US
        );
        let around = [span.start - 1, span.start, span.end - 1, span.end];
        assert_eq!(
            around.map(|at| Month::of_time(at).to_string()),
            ["2028-01", "2028-02", "2028-02", "2028-03"]
        );
        assert_eq!(
            [i64::MIN, i64::MAX].map(|at| Month::of_time(at).to_string()),
            ["1970-01", "9999-12"]
        );
        assert_eq!(["1969-12", "2026-13", "2026-03-01", "March"].map(Month::of_text), [None; 4]);
    }

    #[test]
    fn no_reading_is_sealed_twice() {
        let (march, mut seals) = (month("2026-03"), Seals::default());
        let Range { start, end } = march.span();
        let file = |from_us, until_us, first_index, last_index| LakeFile {
            slice: Slice { from_us, until_us, first_index, last_index, rows: 1 },
            bytes: 1,
            sha256: [7; 32],
        };
        let mut seal = |time_us, after, through, files: &[LakeFile]| {
            let seal = Seal { month: march, after, through, files: files.to_vec() };
            let at = At { index: 100, term: 1, time_us };
            seals.seal(at, &seal, &mut Changes::default()).map_err(|refusal| refusal.to_string())
        };
        let halves = [file(start, start + 5, 1, 9), file(start + 5, end, 2, 10)];
        assert!(seal(end - 1, 0, 10, &halves).unwrap_err().contains("not over"));
        assert!(seal(end, 0, 10, &[halves[0], halves[0]]).is_err());
        assert!(seal(end, 0, 10, &[file(start, end + 1, 1, 9)]).is_err());
        assert!(seal(end, 0, 100, &halves).is_err());
        seal(end, 0, 10, &halves).unwrap();
        assert!(seal(end, 0, 10, &halves).unwrap_err().contains("meanwhile"));
        assert!(seal(end, 10, 20, &[file(start, end, 10, 20)]).is_err());
        seal(end, 10, 20, &[file(start, end, 11, 20)]).unwrap();
        assert_eq!((seals.through(march), seals.files()), (20, 3));
    }
}
