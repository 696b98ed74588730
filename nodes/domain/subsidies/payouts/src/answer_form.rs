//! How a bank's answer is read: a table whose columns and words a mapping names.

use crate::check::NAME_BYTES_MAX;
use crate::csv::{Records, fen_of};
use crate::{BankLine, Word};
use serde::{Deserialize, Serialize};

/// Largest answer that is read at once.
pub const ANSWER_BYTES_MAX: usize = 64 << 20;

/// The titles of an answer's columns, and what its words mean.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AnswerForm {
    pub separator: char,
    /// The column with the reference that the file gave each line.
    pub reference: String,
    pub amount: String,
    /// The amount is in whole fen; else in yuan.
    pub in_fen: bool,
    pub state: String,
    /// Words of the state's column. A word that stands nowhere here is refused and never guessed.
    pub paid: Vec<String>,
    pub returned: Vec<String>,
    /// Such as "in progress": it says nothing yet.
    pub waiting: Vec<String>,
    /// The column with the bank's reason. Empty where it has none.
    pub reason: String,
}

impl Default for AnswerForm {
    fn default() -> Self {
        let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        Self {
            separator: ',',
            reference: "流水号".to_owned(),
            amount: "金额".to_owned(),
            in_fen: false,
            state: "状态".to_owned(),
            paid: words(&["成功", "已支付", "paid"]),
            returned: words(&["失败", "退票", "returned"]),
            waiting: words(&["处理中", "waiting"]),
            reason: "原因".to_owned(),
        }
    }
}

/// Why an answer is not read. Nothing of it is taken.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnswerFault {
    #[error("an answer has up to {ANSWER_BYTES_MAX} bytes, this one has {0}")]
    TooLarge(usize),
    #[error("the first line has no column {0:?}")]
    NoColumn(String),
    #[error("line {line}: {cause}")]
    Line { line: usize, cause: String },
}

/// Where the columns stand.
struct Columns {
    reference: usize,
    amount: usize,
    state: usize,
    reason: Option<usize>,
}

impl AnswerForm {
    /// What the bank says of the lines of a batch, as chunks of a step's size can be made of it.
    pub fn read(&self, batch: &str, text: &str) -> Result<Vec<BankLine>, AnswerFault> {
        if text.len() > ANSWER_BYTES_MAX {
            return Err(AnswerFault::TooLarge(text.len()));
        }
        let mut records = Records::new(text, self.separator);
        let titles = records.next().and_then(|(_, cells)| cells).unwrap_or_default();
        let columns = self.columns(&titles)?;
        let mut lines = Vec::new();
        for (line, cells) in records {
            let fault = |cause: String| AnswerFault::Line { line, cause };
            let cells = cells.ok_or_else(|| fault("a quote does not end".to_owned()))?;
            if cells.iter().all(|cell| cell.trim().is_empty()) {
                continue;
            }
            lines.extend(self.line(batch, &columns, &cells).map_err(fault)?);
        }
        Ok(lines)
    }

    fn columns(&self, titles: &[String]) -> Result<Columns, AnswerFault> {
        let find = |title: &String| {
            let at = titles.iter().position(|each| each.trim() == title);
            at.ok_or_else(|| AnswerFault::NoColumn(title.clone()))
        };
        let reason = (!self.reason.is_empty()).then(|| find(&self.reason)).transpose()?;
        let (reference, amount) = (find(&self.reference)?, find(&self.amount)?);
        Ok(Columns { reference, amount, state: find(&self.state)?, reason })
    }

    fn line(
        &self,
        batch: &str,
        columns: &Columns,
        cells: &[String],
    ) -> Result<Option<BankLine>, String> {
        let cell = |at: usize| cells.get(at).map_or("", |cell| cell.trim());
        let (reference, state) = (cell(columns.reference), cell(columns.state));
        let number = reference.strip_prefix(batch).and_then(|rest| rest.strip_prefix('-'));
        let number = number.filter(|number| number.bytes().all(|byte| byte.is_ascii_digit()));
        let line = number.and_then(|number| number.parse::<u32>().ok());
        let line = line.ok_or_else(|| format!("{reference:?} is no line of batch {batch}"))?;
        let has = |words: &[String]| words.iter().any(|word| word == state);
        let word = match () {
            () if has(&self.waiting) => return Ok(None),
            () if has(&self.paid) => Word::Paid,
            () if has(&self.returned) => Word::Returned,
            () => return Err(format!("the mapping has no state {state:?}")),
        };
        let amount = cell(columns.amount);
        let fen = if self.in_fen { amount.parse().ok() } else { fen_of(amount) };
        let fen = fen.ok_or_else(|| format!("{amount:?} is no amount"))?;
        let mut code = columns.reason.map_or("", cell).to_owned();
        while code.len() > NAME_BYTES_MAX {
            code.pop();
        }
        Ok(Some(BankLine { line, fen, word, code }))
    }
}
