//! Turns the bytes of a file into tables.

use crate::contacts::Heading;
use crate::kinds::{self, Kind, spellings};
use crate::values::looks_like;
use crate::words::{WORDS, key, unnumbered};
use crate::{Field, RejectedRow, SourceRow, SourceTable, Target, texts};
use formats::{RefusedRow, Sheet, SheetError, day_in};
use schema::Text;
use schema::calendar::Day;
use schema::site::Site;
use std::collections::BTreeSet;

pub const FILE_BYTES_MAX: usize = 200 << 20;
/// The rows of one file in memory.
const MEMORY_MAX: usize = 1_200 << 20;
const SHEETS_MAX: usize = 1_000;
/// Files that are read, or refused with advice. Any other is no table.
const ENDINGS: &str = "csv tsv tab txt dat gz xlsx xlsm xls et xlsb ods json geojson";
/// A cell that stands alone in its row is a remark from this length on.
const REMARK_LETTERS: usize = 8;

pub type ReadError = SheetError;

#[derive(Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Contents {
    pub tables: Vec<SourceTable>,
    /// One line for each file or sheet that is no table.
    pub skipped: Vec<Text>,
}

fn ending(file: &str) -> Option<String> {
    let ending = file.rsplit_once('.')?.1.to_lowercase();
    ending.starts_with(|letter: char| letter.is_ascii_alphabetic()).then_some(ending)
}

/// False for documents, pictures, hidden files and the lock files of open workbooks.
pub fn may_be_table(file: &str) -> bool {
    let name = file.rsplit('/').next().unwrap_or_default();
    !name.starts_with(['.', '~'])
        && ending(name).is_none_or(|ending| ENDINGS.split(' ').any(|known| known == ending))
}

pub fn read(file: &str, bytes: &[u8], site: &Site) -> Result<Contents, ReadError> {
    let too_large = |limit: String| SheetError::TooLarge {
        file: file.to_owned(),
        reason: format!("has more than {limit}: split it"),
    };
    if bytes.len() > FILE_BYTES_MAX {
        return Err(too_large(format!("{} MiB", FILE_BYTES_MAX >> 20)));
    }
    let mut contents = Contents::default();
    if !may_be_table(file) || ending(file).is_some_and(|ending| ending.ends_with("json")) {
        match outlines(file, bytes) {
            Some(table) => contents.tables.push(table),
            None if ending(file).as_deref() == Some("geojson") => {
                return Err(SheetError::NoGeoJson { file: file.to_owned() });
            }
            None => contents.skipped.push(texts::table_skipped(file, texts::no_table())),
        }
        return Ok(contents);
    }
    let (kinds, mut memory) = (kinds::all(site), MEMORY_MAX);
    Sheet::read_each(file, bytes, &|text| is_heading(&kinds, text), |name, sheet| {
        if contents.tables.len() + contents.skipped.len() >= SHEETS_MAX {
            return Err(too_large(format!("{SHEETS_MAX} sheets")));
        }
        let mut table = SourceTable {
            file: file.to_owned(),
            sheet: unnumbered(name).to_owned(),
            ..SourceTable::default()
        };
        match sheet.map_err(formats::Skipped::text).and_then(|it| with_headings(it, &kinds)) {
            Ok(sheet) => {
                fill(&mut table, sheet, &kinds, &mut memory)
                    .ok_or_else(|| too_large(format!("{} MiB of rows", MEMORY_MAX >> 20)))?;
                contents.tables.extend(upper_divisions(&table));
                contents.tables.push(table);
            }
            Err(why) => contents.skipped.push(texts::table_skipped(table.name(), why)),
        }
        Ok(())
    })?;
    Ok(contents)
}

fn outlines(file: &str, bytes: &[u8]) -> Option<SourceTable> {
    let features = schema::geo::outline_rows(std::str::from_utf8(bytes).ok()?)?;
    let rows = (1..).zip(features).map(|(line, cells)| SourceRow { line, cells: cells.into() });
    Some(SourceTable {
        file: file.to_owned(),
        day: day_in(file),
        headings: vec!["code12".to_owned(), "geojson".to_owned()],
        rows: rows.collect(),
        ..SourceTable::default()
    })
}

fn is_heading(kinds: &[Kind], text: &str) -> bool {
    const BYTES_MAX: usize = 300;
    if text.len() > BYTES_MAX || text.ends_with([':', '：']) {
        return false;
    }
    let spellings = spellings(text);
    kinds.iter().any(|kind| kind.target(&spellings).is_some())
        || Heading::parse(text).is_some_and(|heading| !heading.could_be_value())
}

/// Headings are stored with the plan, so a first record must never pass for them.
fn with_headings(sheet: Sheet, kinds: &[Kind]) -> Result<Sheet, Text> {
    let is_value = |text: &String| {
        let mut numbers = text.split(|letter: char| !letter.is_numeric());
        numbers.any(|number| number.len() > 10)
            || looks_like(&[text]).contains(&Target::Field(Field::Address))
    };
    let (known, unknown): (Vec<_>, Vec<_>) =
        sheet.headings().iter().partition(|text| is_heading(kinds, text));
    if known.is_empty() && unknown.len() < 2 {
        Err(texts::no_table())
    } else if known.len() < 3 && unknown.into_iter().any(is_value) {
        Err(texts::no_headings())
    } else {
        Ok(sheet)
    }
}

/// None if the rows take more memory than is left.
fn fill(
    table: &mut SourceTable,
    mut sheet: Sheet,
    kinds: &[Kind],
    memory: &mut usize,
) -> Option<()> {
    table.headings = sheet.headings().to_vec();
    read_title(table, sheet.above());
    let is_ignored: Vec<bool> =
        table.headings.iter().map(|it| WORDS.ignored.has(&key(it))).collect();
    let is_used = |at: &usize| !is_ignored[*at] && is_heading(kinds, &table.headings[*at]);
    sheet.set_used((0..is_ignored.len()).filter(is_used).collect());
    let mut remarks = Vec::new();
    while let Some(row) = sheet.next_record() {
        let (line, mut cells, reason) = match row {
            Ok((line, cells)) => (line, cells, None),
            Err(RefusedRow { line, cells, reason }) => (line, cells, Some(reason)),
        };
        let bytes = crate::table::row_bytes(cells.iter()) + reason.as_deref().map_or(0, str::len);
        *memory = memory.checked_sub(bytes)?;
        if is_no_record(&cells, &is_ignored) {
            remarks.push(line);
        } else if let Some(reason) = reason {
            table.rejected.push(RejectedRow { line, cells, reason });
        } else {
            for cell in cells.iter_mut().filter(|cell| cell.contains([',', '.'])) {
                // Without a comma only points between thousands go: 1932.10 may be a month.
                if let Some(number) = sheet.number(cell)
                    && (cell.contains(',') || number == cell.replace('.', ""))
                {
                    *cell = number;
                }
            }
            table.rows.push(SourceRow { line, cells });
        }
    }
    table.notes.extend(sheet.notes());
    if let Some(first) = remarks.first() {
        table.notes.push(texts::rows_without_record(remarks.len(), *first));
    }
    Some(())
}

/// An example, the numbers of the columns, a numbered empty row, a subheading or a remark.
fn is_no_record(cells: &[String], is_ignored: &[bool]) -> bool {
    let Some(first) = cells.first() else { return false };
    let is_counted = |(number, cell): (usize, &String)| {
        cell.trim_matches(['(', ')', '（', '）']).parse() == Ok(number)
    };
    if ["例", "示例", "样例", "例如", "栏次"].contains(&first.trim_end_matches([':', '：']))
        || (cells.len() > 3 && (1..).zip(cells).all(is_counted))
    {
        return true;
    }
    let read = cells.iter().enumerate().filter(|(at, _)| is_ignored.get(*at) != Some(&true));
    let mut filled = read.map(|(_, cell)| cell).filter(|cell| !cell.is_empty());
    let Some(only) = filled.next() else { return true };
    if cells.len() < 3 || only != first || filled.any(|cell| cell != only) {
        return false;
    }
    let is_merged = cells[1] == *only;
    let is_sentence = only.chars().filter(|letter| !letter.is_ascii()).count() >= REMARK_LETTERS;
    (is_merged || is_sentence) && schema::identity::scrub(only) == *only
}

/// Takes the title, the department and the day from the lines above the headings.
fn read_title(table: &mut SourceTable, above: &[String]) {
    let cells = above.iter().flat_map(|line| line.split('\t')).map(str::trim);
    let mut cells: Vec<&str> = cells.filter(|cell| !cell.is_empty()).collect();
    cells.dedup();
    let text = cells.join("\t").replace('：', ":").replace(":\t", ":");
    let titles = text.split(['\t', '\n']).filter_map(|cell| match cell.split_once(':') {
        Some((label, title)) if label.starts_with(['附', '表']) => Some(title),
        Some((label, _)) => {
            label.split_once(['（', '(', ' ']).map(|it| it.0).filter(|it| it.chars().count() > 4)
        }
        None => Some(cell),
    });
    table.title = schema::identity::scrub(titles.collect::<Vec<_>>().join(" ").trim());
    table.department = WORDS.department_labels.iter().find_map(|label| {
        let value = text.split_once(label)?.1.split('\t').next()?.split_once(':')?.1;
        let value = value.split_whitespace().next()?.split(['（', '(']).next()?;
        (!value.is_empty() && !value.contains(':')).then(|| value.to_owned())
    });
    let labelled = WORDS.day_labels.iter().find_map(|label| {
        let mut behind = text.split_once(label)?.1.split(['\t', ':']).take(2);
        behind.find_map(day_in)
    });
    let in_name = day_in(&table.file);
    let in_title = labelled.or_else(|| day_in(&table.title)).or_else(|| day_in(&table.sheet));
    if let Some((day, other)) = in_title.as_ref().zip(in_name.as_ref()).filter(|(a, b)| a != b) {
        table.notes.push(texts::own_day_counts(day, other));
    }
    let day = in_title.or(in_name).or_else(|| day_in(&text));
    // September's list may be printed again in December.
    let is_reprint = |end: &String| {
        let [day, end] = [day.as_ref(), Some(end)].map(|it| Some(Day::of_text(it?)?.days()));
        day.zip(end).is_none_or(|(day, end)| {
            day - end > 31 && !text.contains('截') && !table.is_correction()
        })
    };
    table.day = table.month_ends().pop().filter(is_reprint).or(day);
    table.unit = crate::conversion::stated_unit(&text);
}

/// A list of communities may give the code and name of their streets and district beside them.
fn upper_divisions(table: &SourceTable) -> Option<SourceTable> {
    let keys: Vec<String> = table.headings.iter().map(|heading| key(heading)).collect();
    let codes = WORDS.headings.get("region")?.get(&Target::Field(Field::RegionCode))?;
    let pairs = codes.iter().filter_map(|code| {
        let name = code.replace("代码", "名称").replace("code", "name");
        let position = |word: &str| keys.iter().position(|key| key == word);
        (name != code).then_some([position(code)?, position(&name)?])
    });
    let pairs: Vec<[usize; 2]> = pairs.collect();
    if pairs.len() < 2 || 2 * pairs.len() + 2 < keys.len() {
        return None;
    }
    let mut seen = BTreeSet::new();
    let rows = table.rows.iter().flat_map(|row| {
        let cells = pairs[1..].iter().rev().map(|pair| pair.map(|at| row.cells[at].clone()));
        cells.map(|cells| SourceRow { line: row.line, cells: cells.into() })
    });
    Some(SourceTable {
        file: table.file.clone(),
        sheet: "上级区划".to_owned(),
        day: table.day.clone(),
        headings: vec!["区划代码".to_owned(), "区划名称".to_owned()],
        rows: rows
            .filter(|row| !row.cells[0].is_empty() && seen.insert(row.cells.clone()))
            .collect(),
        ..SourceTable::default()
    })
}
