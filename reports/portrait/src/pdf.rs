//! Sheets or letters on A4 pages.

use crate::sheet::{Line, Part, Sheet};
use reports::Language;
use reports::drawing::{
    A4, Colour, Drawing, FontError, Fonts, INK, MUTED, Point, RED, Style, TINT, pdf, width, wrap,
};

/// In points, as all lengths here.
const WIDTH: f64 = A4.0;
const HEIGHT: f64 = A4.1;
const MARGIN: f64 = 30.0;
const GAP: f64 = 14.0;
const SIZE: f64 = 8.5;
const LEADING: f64 = 12.0;
const TITLE_SIZE: f64 = 15.0;
/// The word at the margin takes at most so much of a column.
const WORD_SHARE: f64 = 0.34;

/// A page that is written on from the top. Heights count from its lower edge.
struct Page {
    drawing: Drawing,
    colour: Colour,
    /// Lines of parts that fitted.
    written: usize,
}

impl Page {
    fn new() -> Self {
        Self { drawing: Drawing::new(A4), colour: INK, written: 0 }
    }

    fn write(&mut self, text: &str, (x, y): Point, size: f64) {
        self.drawing.text((x, HEIGHT - y), text, Style::new(size, self.colour));
    }

    /// Writes wrapped text and gives the height below it.
    fn flow(&mut self, text: &str, (x, mut y): Point, room: f64) -> f64 {
        for line in wrap(text, room, SIZE) {
            self.write(&line, (x, y), SIZE);
            y -= LEADING;
        }
        y
    }

    /// Writes as much of a part as there is room for above the foot.
    fn part(&mut self, part: &Part, (x, mut y): Point, room: f64) -> f64 {
        if y < MARGIN + 4.0 * LEADING {
            return y;
        }
        self.drawing.rect((x, HEIGHT - y + 3.0), (x + room, HEIGHT - y + 3.0 - LEADING), TINT);
        self.colour = INK;
        self.write(&part.heading, (x + 3.0, y), SIZE);
        y -= LEADING + 1.0;
        let widest = part.lines.iter().map(|line| width(&line.word, SIZE)).fold(0.0, f64::max);
        let beside = if widest == 0.0 { 0.0 } else { widest.min(room * WORD_SHARE) + 6.0 };
        for Line { word, text, is_urgent } in &part.lines {
            let lines = wrap(text, room - beside - 3.0, SIZE).len() as f64;
            if y - lines * LEADING < MARGIN + LEADING {
                break;
            }
            self.written += 1;
            self.colour = MUTED;
            let below = self.flow(word, (x + 3.0, y), beside.max(1.0));
            self.colour = if *is_urgent { RED } else { INK };
            let beside = if word.is_empty() { 0.0 } else { beside };
            y = self.flow(text, (x + 3.0 + beside, y), room - beside - 3.0).min(below);
        }
        y - 4.0
    }
}

impl Sheet {
    pub fn pdf(&self) -> Result<Vec<u8>, FontError> {
        Self::pdf_of(&self.title, std::slice::from_ref(self))
    }

    /// One file with a page for each sheet, and its font embedded once.
    pub fn pdf_of(title: &str, sheets: &[Self]) -> Result<Vec<u8>, FontError> {
        pdf(title, sheets.iter().map(Self::page).collect(), Fonts::installed()?)
    }

    fn page(&self) -> Drawing {
        let mut page = Page::new();
        let room = WIDTH - 2.0 * MARGIN;
        let mut top = HEIGHT - MARGIN - TITLE_SIZE;
        page.write(&self.title, (MARGIN, top), TITLE_SIZE);
        top -= TITLE_SIZE;
        for line in &self.lead {
            top = page.flow(line, (MARGIN, top), room);
        }
        let half = (room - GAP) / 2.0;
        for (column, x) in self.columns.iter().zip([MARGIN, MARGIN + half + GAP]) {
            let mut y = top - 4.0;
            for part in column {
                y = page.part(part, (x, y), half);
            }
        }
        page.colour = MUTED;
        let lines: usize = self.columns.iter().flatten().map(|part| part.lines.len()).sum();
        if let more @ 1.. = lines - page.written {
            let note = match self.language {
                Language::Zh => format!("另有 {more} 行未能排入本页，见 HTML 版"),
                Language::En => format!("{more} more lines do not fit: see the HTML sheet"),
            };
            page.write(&note, (MARGIN, MARGIN + 2.0), SIZE);
        }
        page.write(&self.foot, (MARGIN, MARGIN - 8.0), SIZE - 1.0);
        page.drawing
    }
}

/// Letters for the printer, each beginning on a new page.
#[derive(Debug, Default)]
pub struct LetterFile {
    pages: Vec<Drawing>,
}

impl LetterFile {
    const MARGIN: f64 = 56.0;

    /// The first line of `text` is the title, the second the document number, and a line after an empty one a
    /// heading. Every page repeats the number, so that no sheet ends up in another's envelope.
    pub fn add(&mut self, text: &str) {
        let (mut full, mut page, mut y) = (Vec::new(), Page::new(), HEIGHT - Self::MARGIN);
        let mut is_heading = false;
        for (at, paragraph) in text.lines().enumerate() {
            let (size, leading) = match at {
                0 => (20.0, 24.0),
                1 => (11.0, 24.0),
                2 => (12.0, 26.0),
                _ if paragraph.is_empty() => (12.0, 5.0),
                _ if is_heading => (14.0, 18.0),
                _ => (12.0, 16.5),
            };
            for line in wrap(paragraph, WIDTH - 2.0 * Self::MARGIN, size) {
                if y - leading * if is_heading { 2.0 } else { 1.0 } < Self::MARGIN {
                    full.push(std::mem::replace(&mut page, Page::new()));
                    y = HEIGHT - Self::MARGIN;
                }
                y -= leading;
                let x = if at < 2 { (WIDTH - width(&line, size)) / 2.0 } else { Self::MARGIN };
                page.write(&line, (x, y), size);
            }
            is_heading = paragraph.is_empty();
        }
        full.push(page);
        let (number, count) = (text.lines().nth(1).unwrap_or_default(), full.len());
        for (at, mut page) in (1..).zip(full) {
            page.write(&format!("第{at}页，共{count}页  {number}"), (Self::MARGIN, MARGIN), SIZE);
            self.pages.push(page.drawing);
        }
    }

    pub fn finish(self, title: &str) -> Result<Vec<u8>, FontError> {
        pdf(title, self.pages, Fonts::installed()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// However much there is, it stays on one page and above its foot.
    #[test]
    fn the_page_is_one() {
        let line = Line { word: "词".repeat(30), text: "字".repeat(400), is_urgent: false };
        let part = Part { heading: "部分".to_owned(), lines: vec![line; 40] };
        let sheet = Sheet {
            language: Language::Zh,
            title: "朱**".to_owned(),
            lead: vec!["行".to_owned(); 2],
            columns: [vec![part.clone(); 5], vec![part; 5]],
            foot: "脚注".to_owned(),
        };
        let pdf = sheet.pdf().unwrap();
        assert!(pdf.starts_with(b"%PDF-1."));
        let text = String::from_utf8_lossy(&pdf);
        assert!(text.contains("/Count 1"));
        let lowest = text.lines().filter_map(|line| line.strip_suffix(" Tm"));
        let lowest = lowest.filter_map(|at| at.rsplit(' ').next()?.parse::<f64>().ok());
        assert!((HEIGHT - MARGIN..HEIGHT - 10.0).contains(&lowest.fold(0.0, f64::max)));
        let many = Sheet::pdf_of("名单", &vec![sheet.clone(); 100]).unwrap();
        assert!(String::from_utf8_lossy(&many).contains("/Count 100"));
        assert!(many.len() < pdf.len() + 100 * 3_000, "{} bytes", many.len());
        let english = Sheet { language: Language::En, ..sheet }.pdf().unwrap();
        assert!(String::from_utf8_lossy(&english).contains("more lines do not fit"));
    }
}
