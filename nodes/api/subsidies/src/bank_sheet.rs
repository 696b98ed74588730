//! The rows of a bank's reply: of a text, or of a file that a child process reads.

use crate::messages;
use payouts::AnswerForm;
use payouts::messages::reply_line;
use recognition::{Glossary, PaymentList};
use schema::Text;
use serde::{Deserialize, Serialize};
use std::io::Read as _;
use tonic::Status;

/// With the line on which it begins.
pub(super) type Row = (usize, Vec<String>);
pub(super) const ROWS_MAX: usize = 4_000_000;
/// A last record of its own. It is missing if a quote does not end, which the reader would accept.
const END: &str = "\nend";

/// Up to one row more than [`ROWS_MAX`].
pub(super) fn rows_of_text(text: &str, separator: char) -> Result<Vec<Row>, Text> {
    let delimiter = u8::try_from(separator).ok().filter(u8::is_ascii);
    let delimiter = delimiter.ok_or("the separator must be an ASCII character")?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .from_reader(text.as_bytes().chain(END.as_bytes()));
    let mut rows = Vec::new();
    for record in reader.records().take(ROWS_MAX + 2) {
        let record = record.map_err(|error| error.to_string())?;
        // A record's position is before the empty lines and the line feed that precede it.
        let (line, byte) = record.position().map_or((0, 0), |it| (it.line(), it.byte()));
        let breaks = text.bytes().skip(byte as usize).take_while(|it| b"\r\n".contains(it));
        let line = line as usize + breaks.filter(|it| *it == b'\n').count();
        rows.push((line, record.iter().map(str::to_owned).collect::<Vec<_>>()));
    }
    match rows.pop() {
        Some((line, cells)) if cells.last().is_some_and(|it| it.ends_with(END)) => {
            Err(reply_line(line, messages::reply_quote_open()))
        }
        _ => Ok(rows),
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadBankReply {
    /// Those that the site's form names.
    headings: [String; 3],
    glossary: Glossary,
}

impl ReadBankReply {
    pub(super) fn read(
        form: &AnswerForm,
        glossary: &Glossary,
        file: &[u8],
    ) -> Result<Vec<Row>, Status> {
        let headings = [&form.reference, &form.amount, &form.state].map(String::clone);
        handlers::office_files::read(&Self { headings, glossary: glossary.clone() }, &[file])
    }
}

impl jobs::Job for ReadBankReply {
    const NAME: &'static str = "read-bank-reply";
    type Output = Result<Vec<Row>, Text>;

    fn run(self, mut files: Vec<Vec<u8>>) -> Self::Output {
        let is_heading = &|cell: &str| {
            self.headings.iter().any(|it| it == cell)
                || PaymentList::Reply.column(cell).is_some()
                || self.glossary.choice(cell).is_some()
        };
        let opening = formats::Opening { encoding: None, sheet: None, is_heading };
        let sheet = formats::Sheet::read("the answer", &files.pop().unwrap_or_default(), &opening);
        let mut sheet = sheet.map_err(|it| it.text())?;
        // Otherwise the line of totals is left out.
        sheet.keep_verbatim(vec![0]);
        let above = sheet.above().iter().map(|it| it.split('\t').map(str::to_owned).collect());
        let mut rows: Vec<_> = (1..).zip(above.chain([sheet.headings().to_vec()])).collect();
        for row in std::iter::from_fn(|| sheet.next_record()).take(ROWS_MAX) {
            let (line, cells) = row.map_err(|it| reply_line(it.line, it.reason))?;
            rows.push((line as usize, cells));
        }
        Ok(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_keep_their_lines_and_an_open_quote_is_refused() {
        let text = "\u{feff}a;b\r\n\r\n\"c;\"\"\nd\";\r\ne";
        let rows = rows_of_text(text, ';').unwrap();
        let cells = |cells: &[&str]| cells.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>();
        assert_eq!(
            rows,
            [(1, cells(&["a", "b"])), (3, cells(&["c;\"\nd", ""])), (5, cells(&["e"]))]
        );
        assert_eq!(rows_of_text("a\nb,\"c\nd\n", ',').unwrap_err(), "line 2: a quote does not end");
        assert!(rows_of_text("a，b", '，').is_err());
    }

    #[test]
    fn an_answer_is_read_or_refused() {
        fn answer(input: &[u8]) -> fuzz::Said {
            let rows =
                rows_of_text(fuzz::text(input)?, ',').map_err(|it| fuzz::at_the_door(&it))?;
            let count = rows.len();
            let lines = AnswerForm::default().read_rows("m3", rows.into_iter());
            assert!(lines.map_err(|it| fuzz::at_the_door(&it))?.len() < count);
            Ok(())
        }
        let text = "回盘\n流水号,金额,状态,原因\nm3-000001,\"1,200.00\",成功,\nm3-000002,50,退票,销户\n合计,1250,,";
        fuzz::Target::new("a bank's answer", answer).taking([text.to_owned()]).run();
    }
}
