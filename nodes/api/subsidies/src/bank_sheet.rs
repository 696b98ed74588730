//! Reads the rows of a bank's reply file in a child process.

use payouts::AnswerForm;
use recognition::{Glossary, PaymentList};
use serde::{Deserialize, Serialize};
use tonic::Status;

/// With its line in the file; `None` if a quote does not end.
pub(super) type Row = (usize, Option<Vec<String>>);
pub(super) const ROWS_MAX: usize = 4_000_000;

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
    type Output = Result<Vec<Row>, String>;

    fn run(self, mut files: Vec<Vec<u8>>) -> Self::Output {
        let is_heading = &|cell: &str| {
            self.headings.iter().any(|it| it == cell)
                || PaymentList::Reply.column(cell).is_some()
                || self.glossary.choice(cell).is_some()
        };
        let opening = formats::Opening { encoding: None, sheet: None, is_heading };
        let sheet = formats::Sheet::read("the answer", &files.pop().unwrap_or_default(), &opening);
        let mut sheet = sheet.map_err(|it| it.to_string())?;
        // Otherwise the line of totals is left out.
        sheet.keep_verbatim(vec![0]);
        let above = sheet.above().iter().map(|it| it.split('\t').map(str::to_owned).collect());
        let mut rows: Vec<_> =
            (1..).zip(above.chain([sheet.headings().to_vec()]).map(Some)).collect();
        for row in sheet.take(ROWS_MAX) {
            let (line, cells) = row.map_err(|it| it.to_string())?;
            rows.push((line as usize, Some(cells)));
        }
        Ok(rows)
    }
}
