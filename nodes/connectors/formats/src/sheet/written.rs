//! One table, written in every way that programs write it, reads the same.

use super::{Opening, Sheet};
use encoding_rs::GB18030;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::io::Write as _;

const HEADINGS: [&str; 4] = ["org_id", "as_of", "名称", "capacity"];
/// What stands between cells and quotes and in texts that people write.
const PIECES: [&str; 12] =
    ["柳桥", "养老院", "3幢", ",", ";", "\t", "|", "\"", "'", "\n", " ", "=\"1\""];

/// A small generator, so that each run writes the same tables.
struct Draws(u64);

impl Draws {
    fn below(&mut self, end: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    /// Rows whose texts begin and end with a letter, as no reader keeps the spaces around them.
    fn rows(&mut self) -> Vec<Vec<String>> {
        let row = |at: usize, draws: &mut Self| {
            let middle: String =
                (0..draws.below(5)).map(|_| PIECES[draws.below(PIECES.len())]).collect();
            let key = format!("00{at}{:012}", draws.below(1_000_000));
            let capacity = draws.below(90).to_string();
            vec![key, "2026-11-30".to_owned(), format!("湖滨{middle}家"), capacity]
        };
        (1..=6).map(|at| row(at, self)).collect()
    }
}

/// How one program writes a table.
#[derive(Clone, Copy, Debug)]
struct Way {
    encoding: &'static str,
    separator: char,
    end: &'static str,
    quotes_all: bool,
    guard: [&'static str; 2],
    is_packed: bool,
}

impl Way {
    fn write(self, rows: &[Vec<String>]) -> Vec<u8> {
        let mut text = String::new();
        let headings = HEADINGS.map(str::to_owned).to_vec();
        for (at, row) in std::iter::once(&headings).chain(rows).enumerate() {
            let [before, behind] = if at == 0 { ["", ""] } else { self.guard };
            let key = format!("{before}{}{behind}", row[0]);
            let cells: Vec<String> =
                std::iter::once(&key).chain(&row[1..]).map(|cell| self.cell(cell)).collect();
            text += &cells.join(&self.separator.to_string());
            text += self.end;
        }
        let wide = |text: &str, bytes: fn(u16) -> [u8; 2]| {
            text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>()
        };
        let marked = format!("\u{feff}{text}");
        let bytes = match self.encoding {
            "UTF-8" => text.into_bytes(),
            "UTF-8 with mark" => marked.into_bytes(),
            "UTF-16LE" => wide(&text, u16::to_le_bytes),
            "UTF-16LE with mark" => wide(&marked, u16::to_le_bytes),
            "UTF-16BE" => wide(&text, u16::to_be_bytes),
            "UTF-16BE with mark" => wide(&marked, u16::to_be_bytes),
            _ => GB18030.encode(&text).0.into_owned(),
        };
        if !self.is_packed {
            return bytes;
        }
        let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
        packer.write_all(&bytes).unwrap();
        packer.finish().unwrap()
    }

    fn cell(self, text: &str) -> String {
        let needs = text.contains([self.separator, '"', '\n']);
        if self.quotes_all || needs {
            format!("\"{}\"", text.replace('"', "\"\""))
        } else {
            text.to_owned()
        }
    }
}

#[test]
fn a_table_reads_the_same_however_it_was_written() {
    let is_heading = |text: &str| HEADINGS.contains(&text);
    let opening = Opening { encoding: None, sheet: None, is_heading: &is_heading };
    let encodings = [
        "UTF-8",
        "UTF-8 with mark",
        "UTF-16LE",
        "UTF-16LE with mark",
        "UTF-16BE",
        "UTF-16BE with mark",
        "GB18030",
    ];
    let mut draws = Draws(20_261_202);
    let mut ways = 0;
    for encoding in encodings {
        for separator in [',', ';', '\t', '|'] {
            for end in ["\n", "\r\n", "\r"] {
                for quotes_all in [false, true] {
                    for guard in [["", ""], ["=\"", "\""], ["'", ""], ["", "\t"]] {
                        ways += 1;
                        let is_packed = ways % 7 == 0;
                        let way = Way { encoding, separator, end, quotes_all, guard, is_packed };
                        let rows = draws.rows();
                        let mut sheet = Sheet::read("a", &way.write(&rows), &opening).unwrap();
                        assert_eq!(sheet.headings(), HEADINGS, "{way:?}");
                        let read: Result<Vec<_>, _> =
                            sheet.by_ref().map(|row| row.map(|(_, cells)| cells)).collect();
                        assert_eq!(read.as_ref(), Ok(&rows), "{way:?}");
                    }
                }
            }
        }
    }
}
