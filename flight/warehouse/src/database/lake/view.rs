//! The SQL that makes one table of files and rows.

use std::{collections::BTreeMap, path::Path};

use schema::lake::{LakeFile, Month, SEALED_TABLE};
use schema::sql::literal;

use super::{far, slices::within, stored_time, with_times};
use crate::database::layout::remarks_of_view;
use crate::database::paths::pattern;

/// What the table is called once its name is that of the view.
pub(crate) const OPEN_TABLE: &str = "sensor_event_open";
/// A macro of two log indexes: at least the readings of `after < log_index <= through`. It fetches no file of others,
/// and holds each against its hash: what it gives goes to peers and into backups.
pub(crate) const EVENTS_OF: &str = "hearth.internal.events_of";
/// The readings that are still rows, each with `recorded`, which grows in the order of their recording.
pub(crate) const IN_ORDER: &str = "hearth.internal.event_in_order";
/// Entries in which somebody moves house or hands a device on between two readings. A file has its own order, so their
/// readings are read from the table even where a file has them, too.
pub(crate) const MIXED: &str = "SELECT DISTINCT log_index FROM hearth.civil.register_history \
                                WHERE register IN ('resident', 'household', 'attribution_row') AND events_before > 0";

/// A file whose rows are read from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Moved {
    pub(super) file: LakeFile,
    /// Rows of it that are of [`MIXED`] entries.
    pub(super) kept: u64,
    pub(super) is_near: bool,
}

/// Whether a name without its schema is another one for readings.
pub(in crate::database) fn has_readings(name: &str) -> bool {
    name == OPEN_TABLE || IN_ORDER.rsplit('.').next() == Some(name)
}

pub(in crate::database) fn open_table(has_lake: bool) -> String {
    format!("hearth.civil.{}", if has_lake { OPEN_TABLE } else { SEALED_TABLE })
}

/// Makes [`IN_ORDER`].
pub(crate) fn in_order(has_lake: bool) -> String {
    format!(
        "CREATE OR REPLACE VIEW {IN_ORDER} AS SELECT *, rowid AS recorded FROM {};",
        open_table(has_lake)
    )
}

/// Of the files, only rows that meet `visible` are shown.
pub(super) fn sql(dir: &Path, id: u64, moved: &BTreeMap<String, Moved>, visible: &str) -> String {
    let mut months: BTreeMap<(Month, bool), Vec<&Moved>> = BTreeMap::new();
    let files = || moved.values().filter(|each| !each.file.is_tombstone());
    for each in files() {
        months.entry((each.file.month(), each.is_near)).or_default().push(each);
    }
    let has_lake = !moved.is_empty();
    let all = |bounds: &str, is_checked: bool| {
        let months = months.iter().map(|((_, is_near), files)| {
            let source =
                if *is_near && !is_checked { near(dir, files) } else { far(id, files, bounds) };
            format!("SELECT * FROM {source} WHERE {} AND {visible} UNION ALL ", test(files))
        });
        format!("{}SELECT * FROM {}", months.collect::<Vec<_>>().concat(), open_table(has_lake))
    };
    let of_entries = all("since, through", true);
    let far_until =
        files().filter(|each| !each.is_near).map(|each| each.file.month().span().end).max();
    let near_since = far_until.unwrap_or(0);
    let mut sql = vec![
        format!(
            "CREATE OR REPLACE MACRO hearth.civil.near_since() AS make_timestamp({near_since});"
        ),
        in_order(has_lake),
        format!("CREATE OR REPLACE MACRO {EVENTS_OF}(since, through) AS TABLE {of_entries};"),
    ];
    if has_lake {
        let all = all(&format!("0, {}", i64::MAX), false);
        sql.push(format!("CREATE OR REPLACE VIEW hearth.civil.{SEALED_TABLE} AS {all};"));
        sql.push(remarks_of_view(SEALED_TABLE));
    }
    sql.concat()
}

fn near(dir: &Path, files: &[&Moved]) -> String {
    let path = |each: &&Moved| literal(&pattern(&dir.join(each.file.path())));
    // Files are cast to the types of the first, so a file of late readings should not lead.
    let mut files = files.to_vec();
    files.sort_by_key(|each| each.file.slice.first_index);
    let paths: Vec<String> = files.iter().map(path).collect();
    let columns = with_times(stored_time);
    format!(
        "(SELECT {columns} FROM read_parquet([{}], hive_partitioning = false))",
        paths.join(", ")
    )
}

pub(super) fn far(id: u64, files: &[&Moved], bounds: &str) -> String {
    let paths: Vec<String> = files.iter().map(|each| each.file.path()).collect();
    format!("{}({id}, {}, {bounds})", far::FUNCTION, literal(&paths.join(" ")))
}

/// What holds for every row of the files. By it DuckDB leaves out a month that a statement's own bounds contradict,
/// without opening a file.
fn test(files: &[&Moved]) -> String {
    let slices = || files.iter().map(|each| each.file.slice);
    let times = slices().map(|it| it.from_us).min().unwrap_or(0)
        ..slices().map(|it| it.until_us).max().unwrap_or(0);
    let first = slices().map(|it| it.first_index).min().unwrap_or(0);
    let test = within(&times, first, slices().map(|it| it.last_index).max().unwrap_or(0));
    if files.iter().all(|each| each.kept == 0) {
        test
    } else {
        format!("{test} AND log_index NOT IN ({MIXED})")
    }
}
