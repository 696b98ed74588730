//! The tables of a web page, which many office systems export under the name `.xls`.

use super::SheetError;
use super::layout::{Flaws, Row, Table};
use super::markup::Markup;
use super::source::Source;
use super::workbook::{BYTES_MAX, COLUMNS_MAX};
use crate::encoding::{Decoded, Encoding, whole};
use quick_xml::escape::unescape;
use std::io::Read as _;

/// None if the page has no cells, like one that keeps its sheets in other files.
pub(super) fn open(source: &Source) -> Result<Option<Table>, SheetError> {
    let encoding = Encoding::detect(source.start()?, None);
    let (mut input, mut bytes) =
        (Decoded::new(source.start()?, encoding).take(BYTES_MAX), Vec::new());
    input.read_to_end(&mut bytes).map_err(|error| source.unreadable(error))?;
    let mut grid = Grid { bytes_left: BYTES_MAX as usize, ..Grid::default() };
    let damaged = |line| SheetError::Damaged {
        file: source.name.clone(),
        reason: format!("line {line} is not {}", encoding.name()),
    };
    if input.limit() == 0 || grid.read(&whole(bytes).map_err(damaged)?).is_none() {
        let reason =
            format!("has more than {} MiB or {COLUMNS_MAX} columns: split it", BYTES_MAX >> 20);
        return Err(SheetError::TooLarge { file: source.name.clone(), reason });
    }
    if grid.rows.is_empty() {
        return Ok(None);
    }
    if !grid.is_closed {
        let reason = "it ends within its table".to_owned();
        return Err(SheetError::Damaged { file: source.name.clone(), reason });
    }
    let rows = (1..).zip(grid.rows).map(|(line, cells)| Ok(Row { line, cells, is_unended: false }));
    Ok(Some(Table {
        rows: Box::new(rows),
        notes: Vec::new(),
        separator: None,
        flaws: Flaws::new(),
        markup: Markup::default(),
    }))
}

/// A cell that spans columns or rows has its text in each, as a workbook's merged cell has.
#[derive(Default)]
struct Grid {
    rows: Vec<Vec<String>>,
    /// By column: the latest text, and how many rows it still fills.
    columns: Vec<(String, usize)>,
    /// The first column that may be free in this row.
    next: usize,
    bytes_left: usize,
    is_closed: bool,
}

impl Grid {
    /// None if a limit is exceeded.
    fn read(&mut self, mut page: &str) -> Option<()> {
        let (mut cell, mut text) = (None::<String>, String::new());
        while let Some((before, rest)) = page.split_once('<') {
            text.push_str(before);
            page = rest;
            if !rest.starts_with(|it: char| it.is_ascii_alphabetic() || "/!?".contains(it)) {
                text.push('<');
                continue;
            }
            let end = if rest.starts_with("!--") { "-->" } else { ">" };
            let (tag, after) = rest.split_once(end).unwrap_or_default();
            let tag = tag.to_ascii_lowercase();
            page = after;
            let name = tag.split_whitespace().next().unwrap_or_default().trim_end_matches('/');
            match name.trim_start_matches('/') {
                "br" | "p" | "div" => text.push(' '),
                "script" if name == "script" => {
                    page = page.split_once("</script").map_or("", |it| it.1);
                }
                part @ ("td" | "th" | "caption" | "tr" | "table") => {
                    if let Some(start) = cell.take() {
                        self.put(&start, &text)?;
                    }
                    if !matches!(part, "td" | "th") && self.next > 0 {
                        self.end_row()?;
                    }
                    text.clear();
                    self.is_closed = name == "/table";
                    cell = matches!(name, "td" | "th" | "caption").then(|| tag.clone());
                }
                _ => {}
            }
        }
        Some(())
    }

    fn put(&mut self, tag: &str, text: &str) -> Option<()> {
        let text = text.replace("&nbsp;", " ").replace("&middot;", "·");
        let text = unescape(&text).unwrap_or(text.as_str().into());
        for _ in 0..span(tag, "colspan") {
            self.bytes_left = self.bytes_left.checked_sub(text.len())?;
            self.next += self.columns[self.next..].iter().take_while(|it| it.1 > 0).count();
            if self.next == self.columns.len() && self.next < COLUMNS_MAX {
                self.columns.push((String::new(), 0));
            }
            *self.columns.get_mut(self.next)? = (text.trim().to_owned(), span(tag, "rowspan"));
            self.next += 1;
        }
        Some(())
    }

    fn end_row(&mut self) -> Option<()> {
        let mut cells = Vec::with_capacity(self.columns.len());
        for (text, rows) in &mut self.columns {
            *rows = rows.saturating_sub(1);
            cells.push(if *rows == 0 { std::mem::take(text) } else { text.clone() });
            self.bytes_left = self.bytes_left.checked_sub(size_of::<String>() + text.len())?;
        }
        self.rows.push(cells);
        self.next = 0;
        Some(())
    }
}

fn span(tag: &str, attribute: &str) -> usize {
    let value = tag.split_once(&format!("{attribute}=")).map_or("", |it| it.1);
    let digits =
        value.trim_start_matches(['"', '\'']).split(|it: char| !it.is_ascii_digit()).next();
    digits.and_then(|it| it.parse().ok()).unwrap_or(1).max(1)
}
