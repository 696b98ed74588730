//! Workbooks of Excel: the cells of a sheet as rows of text.

use super::cell_format::CellFormat;
use super::layout::{Flaw, Flaws, Row};
use super::markup::Markup;
use super::source::{SAVE_AS, Source};
use super::{SheetError, is_nothing};
use calamine::{DataRef, Dimensions, Xlsx, XlsxError};
use std::io::{self, Cursor, Read as _};
use std::sync::Arc;

const MIB: u64 = 1 << 20;
/// The file itself, and everything in it unpacked.
pub(super) const PACKED_BYTES_MAX: u64 = 200 * MIB;
pub(super) const BYTES_MAX: u64 = 600 * MIB;
/// As in a table of text. Excel has 1,048,576 rows at most.
pub(super) const COLUMNS_MAX: usize = 1_024;
/// Cells that merged ones may stand for.
const MERGED_MAX: u64 = 10_000_000;
/// The rows in memory. A text stands in a workbook once, however many cells show it, and so does an area of them.
pub(super) const MEMORY_MAX: u64 = 2 * BYTES_MAX;

pub(super) type Book = Xlsx<Cursor<Arc<[u8]>>>;

/// Why a sheet is read no further.
#[derive(Debug, thiserror::Error)]
pub(super) enum Stop {
    #[error(transparent)]
    Damaged(#[from] XlsxError),
    #[error("its rows take more than {} MB of memory", MEMORY_MAX / MIB)]
    TooLarge,
}

/// What the rows of a sheet may still take.
#[derive(Debug)]
pub(super) struct Memory(pub(super) u64);

impl Memory {
    /// For so many cells with a text of so many bytes each.
    fn take(&mut self, cells: usize, bytes: usize) -> Result<(), Stop> {
        let cell = (size_of::<String>() + bytes) as u64;
        let rest = self.0.checked_sub(cell.saturating_mul(cells as u64));
        self.0 = rest.ok_or(Stop::TooLarge)?;
        Ok(())
    }
}

pub(super) fn too_large(source: &Source, limit: u64) -> SheetError {
    let reason = format!(
        "has more than {} MB: save the sheet as CSV UTF-8, which may be of any length",
        limit / MIB
    );
    SheetError::TooLarge { file: source.name.clone(), reason }
}

/// What is in the archive, unpacked once and counted: what it says of its own sizes may be wrong.
pub(super) fn weigh(source: &Source, bytes: Vec<u8>, limit: u64) -> Result<Vec<u8>, SheetError> {
    let archive = zip::ZipArchive::new(Cursor::new(bytes));
    let mut archive = archive
        .map_err(|_| source.other("damaged or cut off", "copy it again from where it came from"))?;
    let names: Vec<String> =
        archive.file_names().flatten().map(|name| name.to_lowercase()).collect();
    let holds = |begins: &str| names.iter().any(|name| name.starts_with(begins));
    if !holds("xl/") || holds("xl/workbook.bin") {
        let (what, instead) = if holds("xl/") {
            ("a binary workbook (.xlsb)", SAVE_AS)
        } else if holds("word/") {
            ("a Word file", "copy its table into a spreadsheet and save that as .xlsx")
        } else if holds("content.xml") {
            ("an OpenDocument file", SAVE_AS)
        } else {
            ("an archive", "unpack it and give the table in it")
        };
        return Err(source.other(what, instead));
    }
    let mut left = limit;
    for at in 0..archive.len() {
        // What cannot be unpacked is told by whoever reads it, if anybody does.
        let Ok(entry) = archive.by_index(at) else { continue };
        left -= io::copy(&mut entry.take(left), &mut io::sink()).unwrap_or(0);
        if left == 0 {
            return Err(too_large(source, limit));
        }
    }
    Ok(archive.into_inner().into_inner())
}

/// The first rows of a sheet, with merged cells filled. And the cells whose text does not count.
pub(super) fn rows(
    book: &mut Book,
    sheet: &str,
    most: usize,
    merged: &[Dimensions],
    memory: Memory,
) -> Result<(Vec<Row>, Flaws), Stop> {
    let is_1904 = book.has_1904_epoch();
    let mut reader = book.worksheet_cells_reader(sheet)?;
    let general = CellFormat::default();
    let formats: Vec<CellFormat> = reader.styles().iter().map(CellFormat::of).collect();
    let mut cells = std::iter::from_fn(|| {
        Some(reader.next_cell_with_style_id().transpose()?.map(|(cell, style)| {
            let format = formats.get(style).unwrap_or(&general);
            (cell.get_position(), format.text(cell.get_value(), is_1904), format.is_struck)
        }))
    });
    collect(&mut cells, most, merged, memory)
}

/// Row and column, text, and whether it is struck through.
type TextCell = ((u32, u32), String, bool);

pub(super) fn collect(
    cells: &mut dyn Iterator<Item = Result<TextCell, XlsxError>>,
    most: usize,
    merged: &[Dimensions],
    mut memory: Memory,
) -> Result<(Vec<Row>, Flaws), Stop> {
    let (mut rows, mut flaws) = (Vec::<Row>::new(), Flaws::new());
    for cell in cells {
        let ((row, column), text, is_struck) = cell?;
        // Cells without a value have a colour or a frame only, or a formula that nobody reckoned.
        if text.is_empty() {
            continue;
        }
        let line = u64::from(row) + 1;
        if rows.last().is_none_or(|last| last.line != line) {
            if rows.len() == most {
                break;
            }
            rows.push(Row { line, cells: Vec::new(), is_unended: false });
        }
        let Some(last) = rows.last_mut() else { break };
        let column = column as usize;
        // One more than may be is refused by whoever reads the sheet.
        if last.cells.len() <= column {
            let cells = (column + 1).min(COLUMNS_MAX + 1);
            memory.take(cells.saturating_sub(last.cells.len()), 0)?;
            last.cells.resize(cells, String::new());
        }
        memory.take(1, text.len())?;
        if is_struck {
            memory.take(1, 0)?;
            flaws.insert((line, column), Flaw::Struck);
        }
        if let Some(place) = last.cells.get_mut(column) {
            *place = text;
        }
    }
    fill(&mut rows, merged, &mut flaws, &mut memory)?;
    Ok((rows, flaws))
}

/// The first formula of a sheet where none has a result. Formulas without a result become flaws.
pub(super) fn not_reckoned(
    book: &mut Book,
    sheet: &str,
    markup: &Markup,
    flaws: &mut Flaws,
) -> Result<Option<String>, XlsxError> {
    let mut cells = book.worksheet_cells_reader(sheet)?;
    let (mut formulas, mut has_result) = (Vec::new(), false);
    while let Some(cell) = cells.next_cell_with_formula_metadata()? {
        if cell.formula.is_none() {
            continue;
        }
        let (line, column) = (u64::from(cell.pos.0) + 1, cell.pos.1);
        formulas.push((line, column as usize));
        // A result may be an empty text. Some libraries write 0 for every formula, and ask for a calculation.
        match cell.value {
            DataRef::Empty => {
                flaws.insert((line, column as usize), Flaw::NoResult);
            }
            DataRef::Float(number) => has_result |= number != 0.0 || !markup.wants_calculation,
            DataRef::DateTime(time) => {
                has_result |= time.as_f64() != 0.0 || !markup.wants_calculation;
            }
            _ => has_result = true,
        }
    }
    if has_result {
        return Ok(None);
    }
    flaws.extend(formulas.iter().map(|cell| (*cell, Flaw::NoResult)));
    Ok(formulas.first().map(|(line, column)| format!("{}{line}", letters(*column as u32))))
}

/// A column as spreadsheets call it: A to Z, then AA.
pub(super) fn letters(column: u32) -> String {
    let last = char::from(b'A' + (column % 26) as u8);
    let before = if column < 26 { String::new() } else { letters(column / 26 - 1) };
    format!("{before}{last}")
}

/// A merged cell counts for each that it covers: a street over three rows is the street of all three.
fn fill(
    rows: &mut [Row],
    merged: &[Dimensions],
    flaws: &mut Flaws,
    memory: &mut Memory,
) -> Result<(), Stop> {
    let mut left = MERGED_MAX;
    for area in merged {
        let before = |line: u64| rows.partition_point(|row| row.line < line);
        let (from, to) = (before(u64::from(area.start.0) + 1), before(u64::from(area.end.0) + 2));
        let (first, last) = (area.start.1 as usize, (area.end.1 as usize).min(COLUMNS_MAX - 1));
        let top = rows.get(from).filter(|row| row.line == u64::from(area.start.0) + 1);
        let Some(text) = top.and_then(|row| row.cells.get(first)).cloned() else { continue };
        let flaw = flaws.get(&(u64::from(area.start.0) + 1, first)).copied();
        for row in rows.get_mut(from..to).unwrap_or_default() {
            let cells = 1 + last.saturating_sub(first);
            let Some(rest) = left.checked_sub(cells as u64) else { return Ok(()) };
            left = rest;
            memory.take(cells, text.len())?;
            let line = row.line;
            flaws.extend(flaw.map(|flaw| ((line, first), flaw)));
            if !is_nothing(&text) {
                flaws.extend((first + 1..=last).map(|column| ((line, column), Flaw::Merged)));
            }
            if row.cells.len() <= last {
                row.cells.resize(last + 1, String::new());
            }
            for cell in row.cells.iter_mut().take(last + 1).skip(first) {
                cell.clone_from(&text);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sheet::{Opening, Sheet, is_rounded};
    use calamine::Reader as _;
    use rust_xlsxwriter::{Format, Formula, Workbook};

    fn is_heading(text: &str) -> bool {
        ["street", "name", "day", "beds", "code"].contains(&text)
    }

    fn opening(sheet: Option<&str>) -> Opening<'_> {
        Opening { encoding: None, sheet, is_heading: &is_heading }
    }

    /// A cover, a table under a merged title, and another with the same headings.
    fn workbook() -> Vec<u8> {
        let mut book = Workbook::new();
        let (day, code) =
            (Format::new().set_num_format("yyyy/m/d h:mm"), Format::new().set_num_format("000000"));
        book.add_worksheet().set_name("封面").unwrap().write_string(0, 0, "2026").unwrap();
        for name in ["湖滨", "小营"] {
            let sheet = book.add_worksheet().set_name(name).unwrap();
            sheet.merge_range(0, 0, 0, 4, "上城区养老机构一览表", &Format::new()).unwrap();
            for (at, heading) in (0..).zip(["street", "name", "day", "beds", "code"]) {
                sheet.write_string(2, at, heading).unwrap();
            }
            sheet.merge_range(3, 0, 5, 0, name, &Format::new()).unwrap();
            for row in 3..6 {
                sheet.write_string(row, 1, " 柳桥 ").unwrap();
                let days = 46_358.0 + f64::from(row - 3) * 0.336_805_555_555;
                sheet.write_number_with_format(row, 2, days, &day).unwrap();
                sheet.write_number_with_format(row, 4, row, &code).unwrap();
            }
            sheet.write_number(3, 3, 60.0).unwrap();
            sheet
                .write_formula(4, 3, Formula::new("=0.1+0.2").set_result("0.30000000000000004"))
                .unwrap();
            sheet.write_number(5, 3, 990_101_194_503_120_011.0).unwrap();
            sheet.merge_range(6, 0, 6, 2, "合计", &Format::new()).unwrap();
            sheet.write_number(6, 3, 100.0).unwrap();
        }
        book.save_to_buffer().unwrap()
    }

    #[test]
    fn a_workbook_is_read_as_its_table_looks() {
        let bytes = workbook();
        // Whatever its name says.
        let mut sheet = Sheet::read("homes.csv", &bytes, &opening(None)).unwrap();
        assert_eq!(sheet.headings(), ["street", "name", "day", "beds", "code"]);
        let rows: Vec<String> = sheet
            .by_ref()
            .map(|row| row.map(|(line, cells)| format!("{line} {}", cells.join("|"))).unwrap())
            .collect();
        assert_eq!(rows[0], "4 湖滨|柳桥|2026-12-02|60|000003");
        assert_eq!(rows[1], "5 湖滨|柳桥|2026-12-02 08:05:00|0.3|000004");
        assert_eq!(rows.len(), 3, "{rows:?}");
        assert!(is_rounded(rows[2].split('|').nth(3).unwrap()), "{rows:?}");
        let notes = sheet.notes();
        assert!(notes[0].contains("sheet 湖滨 is read") && notes[0].contains("小营"), "{notes:?}");
        assert!(notes[1].ends_with("line 1") && notes[2].ends_with("line 7"), "{notes:?}");
    }

    #[test]
    fn a_sheet_is_taken_by_its_name_or_refused_with_the_known_ones() {
        let bytes = workbook();
        let mut sheet = Sheet::read("a.xlsx", &bytes, &opening(Some(" 小营"))).unwrap();
        assert_eq!(sheet.next().unwrap().unwrap().1[0], "小营");
        let said = Sheet::read("a.xlsx", &bytes, &opening(Some("x"))).unwrap_err().to_string();
        assert_eq!(said, "a.xlsx has no sheet x; it has 封面, 湖滨, 小营");
        let cut = Sheet::read("a.xlsx", &bytes[..bytes.len() / 2], &opening(None)).unwrap_err();
        assert!(cut.to_string().contains("damaged or cut off"), "{cut}");
    }

    #[test]
    fn formats_of_cells_and_rows_count() {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet();
        sheet.write_row(0, 0, ["name", "beds", "remark"]).unwrap();
        sheet.write_column(1, 0, ["a", "b", "c", "d"]).unwrap();
        let struck = Format::new().set_font_strikethrough();
        for (row, number, code) in [(1, 0.85, "0%"), (2, 1940.1, "0.00"), (3, 85.0, "0\"%\"")] {
            let format = Format::new().set_num_format(code);
            sheet.write_number_with_format(row, 1, number, &format).unwrap();
        }
        sheet.write_string_with_format(1, 2, "not read", &struck).unwrap();
        sheet.write_number_with_format(4, 1, 7, &struck).unwrap();
        sheet.merge_range(5, 0, 5, 1, "moved away", &Format::new()).unwrap();
        sheet.set_row_hidden(2).unwrap().set_column_hidden(1).unwrap();
        let bytes = book.save_to_buffer().unwrap();
        let mut sheet = Sheet::read("a.xlsx", &bytes, &opening(None)).unwrap();
        let rows: Vec<String> = sheet
            .by_ref()
            .map(|row| {
                row.map_or_else(|error| error.reason.to_string(), |(_, cells)| cells[1].clone())
            })
            .collect();
        assert_eq!(rows[..3], ["85%", "1940.10", "85"]);
        assert!(rows[3].contains("\"B5\" (beds) is struck through"), "{rows:?}");
        assert!(rows[4].contains("\"B6\" (beds) is merged"), "{rows:?}");
        assert_eq!(sheet.number("85%").as_deref(), Some("0.85"));
        let notes = sheet.notes();
        assert!(notes[0].ends_with("line 3") && notes[1].ends_with("beds"), "{notes:?}");
    }

    #[test]
    fn the_zero_of_a_formula_that_was_never_calculated_is_no_result() {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet();
        sheet.write_string(0, 0, "beds").unwrap().write_formula(1, 0, "=40+20").unwrap();
        let read = Sheet::read("a.xlsx", &book.save_to_buffer().unwrap(), &opening(None));
        assert!(matches!(read, Err(SheetError::NotReckoned { .. })));
    }

    /// As libraries write it that reckon nothing.
    fn without_results(bytes: Vec<u8>) -> Vec<u8> {
        let mut from = zip::ZipArchive::new(Cursor::new(bytes)).unwrap();
        let mut to = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let names: Vec<String> = from.file_names().map(|name| name.unwrap().into_owned()).collect();
        for (at, name) in names.iter().enumerate() {
            let mut text = String::new();
            from.by_index(at).unwrap().read_to_string(&mut text).unwrap();
            to.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
            let text = text.replace("</f><v>0.30000000000000004</v>", "</f><v />");
            io::copy(&mut text.as_bytes(), &mut to).unwrap();
        }
        to.finish().unwrap().into_inner()
    }

    #[test]
    fn formulas_without_results_are_refused_and_not_read_as_empty() {
        let bytes = without_results(workbook());
        let said = Sheet::read("a.xlsx", &bytes, &opening(None)).unwrap_err().to_string();
        assert!(said.starts_with("a.xlsx: formulas have no results, the first in D5:"), "{said}");
        assert_eq!([0, 25, 26, 701, 702].map(letters), ["A", "Z", "AA", "ZZ", "AAA"]);
    }

    /// A kilobyte that asks for gigabytes: one long text in every cell, or a row that has its last cell only.
    #[test]
    fn what_a_few_bytes_show_in_many_cells_counts_as_often() {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet();
        sheet.merge_range(0, 0, 19, 19, &"长".repeat(10_000), &Format::new()).unwrap();
        for row in 0..100 {
            sheet.write_string(row, 1_000, "x").unwrap();
        }
        let bytes = book.save_to_buffer().unwrap();
        assert!(bytes.len() < 20_000, "{}", bytes.len());
        let read = |memory: u64| {
            let mut book = Book::new(Cursor::new(bytes.as_slice().into())).unwrap();
            let merged = book.merge_cells_by_sheet_name("Sheet1").unwrap();
            rows(&mut book, "Sheet1", usize::MAX, &merged, Memory(memory))
        };
        for memory in [MIB, 10 * MIB] {
            assert!(matches!(read(memory), Err(Stop::TooLarge)), "{memory}");
        }
        assert_eq!(read(20 * MIB).unwrap().0[19].cells[19].len(), 30_000);
    }

    #[test]
    fn what_unpacks_to_more_than_its_limit_is_refused() {
        let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let packed = zip::write::SimpleFileOptions::default().compression_level(Some(1));
        writer.start_file("xl/sharedStrings.xml", packed).unwrap();
        io::copy(&mut io::repeat(b' ').take(2 * MIB), &mut writer).unwrap();
        let bytes = writer.finish().unwrap().into_inner();
        let source = Source::bytes("a.xlsx", &bytes);
        assert!(weigh(&source, bytes.clone(), 2 * MIB + 1).is_ok());
        let said = weigh(&source, bytes, MIB).unwrap_err().to_string();
        assert!(said.contains("has more than 1 MB: save the sheet as CSV"), "{said}");
    }
}
