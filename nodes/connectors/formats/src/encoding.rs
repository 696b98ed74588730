//! Text files in whatever encoding a department's programs write, as UTF-8 and a block at a time.

use encoding_rs::{Decoder, DecoderResult, UTF_8};
use flate2::read::MultiGzDecoder;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::str::FromStr;

mod detect;

const BLOCK_BYTES: usize = 64 << 10;
/// Of a text that is read whole.
const TEXT_BYTES_MAX: u64 = 256 << 20;
/// Stands for bytes that mean nothing in their encoding. UTF-8 never has it, so whoever reads the line
/// sees that it is damaged.
const NO_LETTER: u8 = 0xff;
/// How archives begin, as workbooks are, and the workbooks of an old Excel.
const NO_TEXT: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"];

/// What a file is written in, by the names that browsers know.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Default for Encoding {
    fn default() -> Self {
        Self(UTF_8)
    }
}

impl FromStr for Encoding {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = encoding_rs::Encoding::for_label_no_replacement(name.as_bytes());
        found.map(Self).ok_or_else(|| "give gb18030, gbk, big5, utf-16le or utf-8".to_owned())
    }
}

impl Encoding {
    pub fn name(self) -> &'static str {
        self.0.name()
    }
}

/// A text file as UTF-8, unpacked while it is read if its name ends in `.gz`. A damaged line is not valid UTF-8.
pub fn open_text(
    file: &Path,
    encoding: Option<Encoding>,
) -> Result<Box<dyn BufRead + Send>, TextError> {
    open_detected(file, encoding).map(|(text, _)| text)
}

/// The same, with the encoding that it is read in.
pub(crate) fn open_detected(
    file: &Path,
    given: Option<Encoding>,
) -> Result<(Box<dyn BufRead + Send>, Encoding), TextError> {
    let mut input = plain(file)?;
    let first = input.fill_buf();
    let first = first.map_err(|source| TextError::Unreadable { file: file.to_owned(), source })?;
    if NO_TEXT.iter().any(|begins| first.starts_with(begins)) {
        return Err(TextError::NoText { file: file.to_owned() });
    }
    let encoding = if file.is_file() {
        Encoding::detect(plain(file)?, given)
    } else {
        Encoding::detect_at_start(first, given)
    };
    Ok((Box::new(Decoded::new(input, encoding)), encoding))
}

/// A whole text file. A damaged one is refused with its line.
pub fn read_text(file: &Path, given: Option<Encoding>) -> Result<String, TextError> {
    let ((input, encoding), mut bytes) = (open_detected(file, given)?, Vec::new());
    let file = file.to_owned();
    match input.take(TEXT_BYTES_MAX + 1).read_to_end(&mut bytes) {
        Ok(read) if read as u64 > TEXT_BYTES_MAX => Err(TextError::TooLarge { file }),
        Ok(_) => whole(bytes).map_err(|line| TextError::Damaged { file, line, encoding }),
        Err(source) => Err(TextError::Unreadable { file, source }),
    }
}

/// What [`Decoded`] gave as a text, or else the number of its first damaged line.
pub(crate) fn whole(bytes: Vec<u8>) -> Result<String, usize> {
    String::from_utf8(bytes).map_err(|error| {
        error.as_bytes()[..error.utf8_error().valid_up_to()].split(|byte| *byte == b'\n').count()
    })
}

fn plain(file: &Path) -> Result<BufReader<Box<dyn Read + Send>>, TextError> {
    let unreadable = |source| TextError::Unreadable { file: file.to_owned(), source };
    let open = File::open(file).map_err(unreadable)?;
    let is_packed = file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("gz"));
    let plain: Box<dyn Read + Send> =
        if is_packed { Box::new(MultiGzDecoder::new(open)) } else { Box::new(open) };
    Ok(BufReader::with_capacity(BLOCK_BYTES, plain))
}

/// Why nothing of a file of text is read.
#[derive(Debug, thiserror::Error)]
pub enum TextError {
    #[error("{}: {source}", file.display())]
    Unreadable { file: PathBuf, source: io::Error },
    #[error("{} line {line}: the line is not {}", file.display(), encoding.name())]
    Damaged { file: PathBuf, line: usize, encoding: Encoding },
    #[error("{} has more than {} MiB of text", file.display(), TEXT_BYTES_MAX >> 20)]
    TooLarge { file: PathBuf },
    #[error("{} is a workbook or an archive: save its table as CSV UTF-8", file.display())]
    NoText { file: PathBuf },
}

/// Text as UTF-8. A mark at the beginning, as UTF-16 has it, counts more than what was said.
pub(crate) struct Decoded<R> {
    input: R,
    decoder: Decoder,
    /// Room for a block and a `NO_LETTER` behind it.
    text: Vec<u8>,
    /// What of it is there and was not taken yet.
    at: usize,
    end: usize,
    has_ended: bool,
}

impl<R: BufRead> Decoded<R> {
    pub(crate) fn new(input: R, encoding: Encoding) -> Self {
        let text = vec![0; BLOCK_BYTES + 1];
        Self { input, decoder: encoding.0.new_decoder(), text, at: 0, end: 0, has_ended: false }
    }

    fn decode(&mut self) -> io::Result<()> {
        let block = self.input.fill_buf()?;
        let is_last = block.is_empty();
        let room = &mut self.text[..BLOCK_BYTES];
        let (outcome, read, written) =
            self.decoder.decode_to_utf8_without_replacement(block, room, is_last);
        self.input.consume(read);
        (self.at, self.end) = (0, written);
        match outcome {
            DecoderResult::InputEmpty => self.has_ended = is_last,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => {
                self.text[written] = NO_LETTER;
                self.end += 1;
            }
        }
        Ok(())
    }
}

impl<R: BufRead> BufRead for Decoded<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.at == self.end && !self.has_ended {
            self.decode()?;
        }
        Ok(&self.text[self.at..self.end])
    }

    fn consume(&mut self, amount: usize) {
        self.at += amount;
    }
}

impl<R: BufRead> Read for Decoded<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut there = self.fill_buf()?;
        let read = there.read(into)?;
        self.consume(read);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use encoding_rs::{BIG5, GB18030};

    const TEXT: &str = "姓名,住址\r\n王秀英,\"上城区, 3幢\"\n€ a\n";

    #[test]
    fn text_is_the_same_whatever_it_was_written_in() {
        let utf16 = |letters: &str| -> Vec<u8> {
            letters.encode_utf16().flat_map(u16::to_le_bytes).collect()
        };
        let marked = format!("\u{feff}{TEXT}");
        let long = TEXT.repeat(5_000);
        for (name, bytes, text) in [
            ("gb18030", GB18030.encode(TEXT).0.into_owned(), TEXT),
            ("GBK", GB18030.encode(&long).0.into_owned(), long.as_str()),
            ("big5", BIG5.encode("王, 3\n").0.into_owned(), "王, 3\n"),
            ("utf-8", utf16(&marked), TEXT),
            ("utf-8", marked.clone().into_bytes(), TEXT),
            ("utf-16le", utf16(TEXT), TEXT),
        ] {
            for block in [1, 3, 100_000] {
                let input = BufReader::with_capacity(block, bytes.as_slice());
                let mut read = String::new();
                Decoded::new(input, name.parse().unwrap()).read_to_string(&mut read).unwrap();
                assert!(read == text, "{name} in blocks of {block}: {read:.60}");
            }
        }
        assert!("gb".parse::<Encoding>().unwrap_err().contains("gb18030"));
    }

    #[test]
    fn a_file_needs_no_option_and_a_damaged_one_names_its_line() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("rows.csv");
        let text = format!("{}{TEXT}", "a,b\n".repeat(50_000));
        std::fs::write(&file, GB18030.encode(&text).0).unwrap();
        let workbook = folder.path().join("rows.xlsx");
        std::fs::write(&workbook, b"PK\x03\x04\x14\0").unwrap();
        let said = open_text(&workbook, "gb18030".parse().ok()).err().unwrap().to_string();
        assert!(
            said.ends_with("rows.xlsx is a workbook or an archive: save its table as CSV UTF-8")
        );
        assert_eq!(read_text(&file, None).unwrap(), text);
        for bytes in [text.as_bytes(), &GB18030.encode(&text).0] {
            std::fs::write(&file, [bytes, b"\xff\n"].concat()).unwrap();
            let said = read_text(&file, None).unwrap_err().to_string();
            assert!(said.contains("rows.csv line 50004: the line is not "), "{said}");
        }
    }
}
