//! A file of a feed's rows, whatever it is written as, as the lines that the doors take.

use super::event_file::to_replay;
use super::feed_headings::{Undeclared, apply_answers};
use super::feed_parquet::ParquetRows;
use crate::terminal::output::Failure;
use formats::{
    Around, Encoding, FeedColumns, FeedReading, FeedWords, LineError, Meaning, Opening, Sheet,
    TextLines, Told,
};
use recognition::Glossary;
use registers::FeedSpec;
use schema::table::{Mode, Table};
use std::path::Path;

/// How a file is read: what its feed says, and what whoever loads it adds.
#[derive(Debug)]
pub(crate) struct Options<'a> {
    pub(crate) spec: &'a FeedSpec,
    pub(crate) site: &'a schema::site::Site,
    pub(crate) reading: &'a FeedReading,
    pub(crate) answers: &'a Glossary,
    pub(crate) told: &'a Told,
    pub(crate) encoding: Option<Encoding>,
    pub(crate) sheet: Option<&'a str>,
}

type Row = Result<(u64, String), LineError>;

/// Rows one after the other.
pub(crate) struct Lines {
    rows: Rows,
    /// The feed's own, with this load's answers.
    pub(crate) reading: FeedReading,
    /// One that did not fit into the last part.
    kept: Option<(u64, String)>,
}

enum Rows {
    Table(Box<TableRows>),
    Other(Box<dyn Iterator<Item = Row>>),
}

/// Rows of a file with columns.
struct TableRows {
    source: Source,
    columns: FeedColumns,
    undeclared: Undeclared,
}

enum Source {
    Sheet(Box<Sheet>),
    Parquet(Box<ParquetRows>),
}

/// Rows for one request; nothing at all at the end of the file.
#[derive(Debug, Default)]
pub(crate) struct Part {
    pub(crate) rows: Vec<String>,
    /// The line of the file that each begins on.
    pub(crate) places: Vec<u64>,
    /// What cannot be read as a row.
    pub(crate) bad: Vec<LineError>,
}

impl Iterator for Rows {
    type Item = Row;

    fn next(&mut self) -> Option<Row> {
        match self {
            Self::Table(table) => table.next(),
            Self::Other(rows) => rows.next(),
        }
    }
}

impl Iterator for TableRows {
    type Item = Row;

    fn next(&mut self) -> Option<Row> {
        let row = match &mut self.source {
            Source::Sheet(sheet) => sheet.next()?,
            Source::Parquet(rows) => rows.next()?,
        };
        let (line, mut cells) = match row {
            Ok(row) => row,
            Err(error) => return Some(Err(error)),
        };
        // A database's export has these in columns of free text too.
        if matches!(&self.source, Source::Sheet(sheet) if !sheet.is_workbook()) {
            cells
                .iter_mut()
                .filter(|it| matches!(it.as_str(), "NULL" | "\\N"))
                .for_each(String::clear);
        }
        if let Err(reason) = self.undeclared.prepare(&mut cells) {
            return Some(Err(LineError::new(line, reason)));
        }
        let told = match &self.source {
            Source::Sheet(sheet) => self.columns.line(&cells, |text| sheet.number(text)),
            Source::Parquet(_) => self.columns.line(&cells, |_| None),
        };
        Some(told.map(|told| (line, told)).map_err(|reason| LineError::new(line, reason)))
    }
}

impl Lines {
    pub(crate) fn open(file: &Path, options: &Options<'_>) -> anyhow::Result<Self> {
        let table =
            formats::site::feed_table(options.site, options.spec).map_err(Failure::refused)?;
        let name = file.display().to_string().to_lowercase();
        let plain = name.strip_suffix(".gz").unwrap_or(&name);
        let mut reading = options.reading.clone();
        let rows = match plain.rsplit_once('.').map_or("", |(_, extension)| extension) {
            "ndjson" | "jsonl" | "json" => {
                apply_answers(&mut reading, table, &[], options.answers).map_err(Failure::usage)?;
                let is_filled =
                    |line: &Row| !matches!(line, Ok((_, line)) if line.trim().is_empty());
                let lines = TextLines::open(file, options.encoding)?;
                Rows::Other(Box::new(lines.filter(is_filled)))
            }
            "parquet" if plain != name => {
                return Err(Failure::usage(format!("{}: unpack it first", file.display())).into());
            }
            extension => {
                Rows::Table(Box::new(table_rows(file, extension, (table, &mut reading), options)?))
            }
        };
        Ok(Self { rows, reading, kept: None })
    }

    /// The options that were given and that this kind of file has no use for.
    pub(crate) fn unused_options(&self, options: &Options<'_>) -> Vec<&'static str> {
        let source = match &self.rows {
            Rows::Table(table) => Some(&table.source),
            Rows::Other(_) => None,
        };
        let is_workbook = matches!(source, Some(Source::Sheet(sheet)) if sheet.is_workbook());
        let is_binary = is_workbook || matches!(source, Some(Source::Parquet(_)));
        let (is_json, Told { time, day, seq, deleted }) = (source.is_none(), options.told);
        let unused = [
            ("--sheet", options.sheet.is_some() && !is_workbook),
            ("--encoding", options.encoding.is_some() && is_binary),
            ("--time", time.is_some() && is_json),
            ("--day", day.is_some() && is_json),
            ("--seq", seq.is_some() && is_json),
            ("--deleted", deleted.is_some() && is_json),
        ];
        unused.iter().filter(|it| it.1).map(|it| it.0).collect()
    }

    /// Each heading of a table with what it becomes; nothing where a file has no headings of its own.
    pub(crate) fn columns(&self) -> Vec<(String, String)> {
        match &self.rows {
            Rows::Table(table) => table.columns.listed(),
            Rows::Other(_) => Vec::new(),
        }
    }

    /// What was passed over, a line each; whole after the last row.
    pub(crate) fn notes(&self) -> Vec<String> {
        match &self.rows {
            Rows::Table(table) => {
                let of_file = match &table.source {
                    Source::Sheet(sheet) => sheet.notes().iter().map(ToString::to_string).collect(),
                    Source::Parquet(rows) => rows.notes(),
                };
                table
                    .columns
                    .notes()
                    .iter()
                    .cloned()
                    .chain(table.undeclared.notes())
                    .chain(of_file)
                    .collect()
            }
            Rows::Other(_) => Vec::new(),
        }
    }

    /// How many there are, good and bad.
    pub(crate) fn count_rows(self) -> u64 {
        self.rows.count() as u64
    }

    /// The next rows, at most so many and so many bytes of them.
    pub(crate) fn take(&mut self, rows: usize, bytes: usize) -> Part {
        let (mut part, mut size) = (Part::default(), 0);
        while part.rows.len() + part.bad.len() < rows {
            let (place, row) = match self.kept.take().map(Ok).or_else(|| self.rows.next()) {
                None => break,
                Some(Err(error)) => {
                    part.bad.push(error);
                    continue;
                }
                Some(Ok(found)) => found,
            };
            if size + row.len() > bytes && !part.rows.is_empty() {
                self.kept = Some((place, row));
                break;
            }
            size += row.len();
            part.rows.push(row);
            part.places.push(place);
        }
        part
    }
}

/// The columns of a table, found among its headings.
fn table_rows(
    file: &Path,
    extension: &str,
    (table, reading): (&'static Table, &mut FeedReading),
    options: &Options<'_>,
) -> anyhow::Result<TableRows> {
    let (spec, told) = (options.spec, options.told);
    // A history row is known by its number only, and the next file's rows would have the same ones.
    if table.mode == Mode::History && told.seq.is_none() {
        let said = format!("rows of {} need numbers of their own", table.name);
        return Err(Failure::usage(format!("{said}: name the column with --seq")).into());
    }
    let words = FeedWords::new(table, reading);
    let named: Vec<&str> =
        [&told.time, &told.seq, &told.deleted].into_iter().filter_map(Option::as_deref).collect();
    let is_heading = |text: &str| {
        let is_named = named.contains(&text) || options.answers.choice(text).is_some();
        is_named || words.meaning(text) != Meaning::Unknown
    };
    let opening =
        Opening { encoding: options.encoding, sheet: options.sheet, is_heading: &is_heading };
    let (mut headings, above, mut source) = if extension == "parquet" {
        let rows = ParquetRows::open(file, table)?;
        (rows.headings(), Vec::new(), Source::Parquet(Box::new(rows)))
    } else {
        let sheet = Sheet::open(file, &opening)?;
        (sheet.headings().to_vec(), sheet.above().to_vec(), Source::Sheet(Box::new(sheet)))
    };
    apply_answers(reading, table, &headings, options.answers).map_err(Failure::usage)?;
    let undeclared = Undeclared::find(&mut headings, (table, spec, reading), &named);
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let takes = |at: usize| spec.takes(table, at);
    let around = Around { name: &name, above: &above };
    let columns = FeedColumns::find(&headings, (table, reading), takes, (told, around));
    let columns = columns.map_err(|said| {
        // A register of devices may have a column of times, too.
        let other = if table.name == "device" { None } else { to_replay(file) };
        Failure::usage(other.unwrap_or_else(|| format!("{}: {said}", file.display())))
    })?;
    let money = undeclared.check_money(reading, &columns.used(), &above);
    money.map_err(|said| Failure::refused(format!("{}: {said}", file.display())))?;
    if let Source::Sheet(sheet) = &mut source {
        sheet.set_used(columns.used());
    }
    Ok(TableRows { source, columns, undeclared })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// The rows of a file, what cannot be read of it, and what was passed over.
    fn read(
        (name, content): (&str, &[u8]),
        table: &str,
        told: &Told,
    ) -> anyhow::Result<(Vec<Value>, Vec<String>, String)> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(name);
        std::fs::write(&file, content).unwrap();
        let spec = format!("feed = \"f\"\nversion = 1\ndepartment = \"d\"\ntable = \"{table}\"");
        let spec: FeedSpec = toml::from_str(&spec).unwrap();
        let reading = FeedReading::default();
        let options = Options {
            spec: &spec,
            site: &schema::site::Site::default(),
            reading: &reading,
            answers: &Glossary::default(),
            told,
            encoding: None,
            sheet: None,
        };
        let mut lines = Lines::open(&file, &options)?;
        let (mut rows, mut bad) = (Vec::new(), Vec::new());
        loop {
            let part = lines.take(2, 40);
            if part.rows.is_empty() && part.bad.is_empty() {
                return Ok((rows, bad, lines.notes().join("\n")));
            }
            assert_eq!(part.rows.len(), part.places.len());
            rows.extend(part.rows.iter().map(|row| serde_json::from_str::<Value>(row).unwrap()));
            bad.extend(part.bad.iter().map(ToString::to_string));
        }
    }

    fn told(time: &str, seq: Option<&str>) -> Told {
        let seq = seq.map(str::to_owned);
        Told { time: Some(time.to_owned()), seq, ..Told::default() }
    }

    #[test]
    fn a_table_becomes_rows_and_what_nobody_knows_is_named() {
        let csv = "\u{feff}resident_key,living,when,n,remark\nr1,\"alone, mostly\",2026-01-01T00:00:00Z,9,\n\nr2,,2026-01-02T00:00:00Z,10,x\n";
        let file = ("A.CSV", csv.as_bytes());
        let (numbered, _, notes) = read(file, "resident", &told("when", Some("n"))).unwrap();
        let row = json!({ "resident_key": "r1", "living": "alone, mostly" });
        assert_eq!(numbered[0], json!({ "seq": 9, "time": "2026-01-01T00:00:00Z", "row": row }));
        assert!(notes.starts_with("left out: remark ("), "{notes}");
        // A number that the file does not have is none: the next file would have the same.
        let (rows, _, notes) = read(file, "resident", &told("when", None)).unwrap();
        assert_eq!(rows[1].get("seq"), None);
        assert_eq!(rows[1]["row"], json!({ "resident_key": "r2", "living": null }));
        assert!(notes.starts_with("left out: n, remark ("), "{notes}");
        let refused = |csv: &[u8], table: &str, told: &Told| {
            read(("a.csv", csv), table, told).unwrap_err().to_string()
        };
        let said = refused(b"resident_key,y\nr1,2\n", "resident", &Told::default());
        assert!(said.contains("--time") && said.contains("--day"), "{said}");
        let said = refused(b"when\n1\n", "supervision_event", &told("when", None));
        assert!(said.contains("--seq"), "{said}");
    }

    #[test]
    fn a_bad_row_is_told_and_the_others_are_read() {
        let csv = b"resident_key,when,gone\nr1,2026-01-01,1\nr2,2026-01-01,\nr3,x,perhaps\nr5,2026-01-01,True\n";
        let deleted = Some("gone".to_owned());
        let told = Told { deleted, ..told("when", None) };
        let (rows, bad, _) = read(("a.csv", csv), "resident", &told).unwrap();
        let gone: Vec<_> = rows.iter().map(|row| row["deleted"].as_bool().unwrap()).collect();
        assert_eq!(gone, [true, false, true]);
        assert_eq!(bad, ["line 4: \"perhaps\" is neither true nor false"]);
    }

    #[test]
    fn ndjson_is_passed_on() {
        let file = ("a.NDJSON", &b"1\n\n2\n\xff\n3"[..]);
        let (rows, bad, notes) = read(file, "resident", &Told::default()).unwrap();
        assert_eq!((rows, bad.len()), (vec![json!(1), json!(2), json!(3)], 1));
        assert_eq!(notes, "");
    }
}
