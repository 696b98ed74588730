//! How a bank's answer is read: a table whose columns and words a mapping names.

use crate::check::NAME_BYTES_MAX;
use crate::csv::fen_of;
use crate::messages;
use crate::{BankLine, Word};
use schema::Text;
use schema::money::yuan;
use serde::{Deserialize, Serialize};

/// Lines among which the titles are looked for.
const TOP_LINES: usize = 10;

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
    /// The words with which a line of totals begins.
    #[serde(default = "totals_words")]
    pub totals: Vec<String>,
}

fn totals_words() -> Vec<String> {
    ["合计", "总计", "共计", "小计", "汇总", "总笔数", "总金额", "total"].map(str::to_owned).into()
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
            paid: words(&["成功", "已支付", "交易成功", "处理成功", "入账成功", "已入账", "paid"]),
            returned: words(&[
                "失败",
                "退票",
                "交易失败",
                "处理失败",
                "入账失败",
                "退回",
                "退汇",
                "returned",
            ]),
            waiting: words(&["处理中", "waiting"]),
            reason: "原因".to_owned(),
            totals: totals_words(),
        }
    }
}

/// The numbers in a cell such as `合计3笔 ¥1,250.00元`, without those that count something.
fn numbers(cell: &str) -> impl Iterator<Item = &str> {
    let runs = cell.split_inclusive(|it: char| !it.is_ascii_digit() && !matches!(it, '.' | ','));
    runs.filter(|it| !it.ends_with(['笔', '人', '条', '户']))
        .map(|it| it.trim_matches(|it: char| !it.is_ascii_digit()))
}

/// Where the columns stand.
struct Columns {
    reference: usize,
    amount: usize,
    state: usize,
    reason: Option<usize>,
}

impl AnswerForm {
    /// What the bank says of the lines of a batch, in rows with their line numbers. A total must be that of all lines
    /// or of the paid ones, so that a file which lost lines is noticed.
    pub fn read_rows(
        &self,
        batch: &str,
        mut rows: impl Iterator<Item = (usize, Vec<String>)>,
    ) -> Result<Vec<BankLine>, Text> {
        let mut top: Vec<_> = rows.by_ref().take(TOP_LINES).collect();
        let has =
            |cells: &[String], test: &dyn Fn(&str) -> bool| cells.iter().any(|it| test(it.trim()));
        let at = top.iter().position(|it| has(&it.1, &|cell| cell == self.reference));
        let (titles_line, titles) = at.map_or_default(|at| top.remove(at));
        let columns = self.columns(&titles)?;
        let (mut lines, mut totals, mut sums, prefix) =
            (Vec::new(), Vec::new(), [0_i64; 2], format!("{batch}-"));
        let mut count = 0_usize;
        for (line, cells) in top.into_iter().chain(rows) {
            let is_payment = has(&cells, &|cell| cell.starts_with(&prefix));
            let fault = |cause| messages::reply_line(line, cause);
            // Such as signatures below the totals. Another batch's line has an amount.
            let amount = cells.get(columns.amount).and_then(|it| self.fen(it));
            let is_footer =
                amount.is_none() && totals.last().is_some_and(|it: &(usize, _)| it.0 > titles_line);
            if !is_payment && cells.iter().any(|it| self.is_totals_word(it)) {
                totals.push((line, cells));
            } else if is_payment
                || line > titles_line && !is_footer && cells.iter().any(|it| !it.trim().is_empty())
            {
                let read = self.line(batch, &columns, &cells).map_err(fault)?;
                let fen = amount.unwrap_or(0);
                let paid = read.as_ref().filter(|it| it.word == Word::Paid).map_or(0, |it| it.fen);
                sums = [sums[0].saturating_add(fen), sums[1].saturating_add(paid)];
                count += 1;
                lines.extend(read);
            }
        }
        let count = count.to_string();
        let stated = || {
            let cells =
                totals.iter().flat_map(|(line, cells)| cells.iter().map(move |it| (*line, it)));
            let all = cells.flat_map(|(line, cell)| numbers(cell).map(move |it| (line, it)));
            all.filter_map(|(line, it)| {
                Some((line, self.fen(it).filter(|fen| it != count || sums.contains(fen))?))
            })
        };
        if let Some((line, _)) =
            stated().next().filter(|_| stated().all(|it| !sums.contains(&it.1)))
        {
            let cause = messages::reply_total_differs(yuan(sums[0]));
            return Err(messages::reply_line(line, cause));
        }
        Ok(lines)
    }

    pub fn is_totals_word(&self, cell: &str) -> bool {
        let plain = |text: &str| text.split_whitespace().collect::<String>().to_lowercase();
        self.totals.iter().any(|word| plain(cell).starts_with(&plain(word)))
    }

    /// An amount, also with commas between thousands.
    pub fn fen(&self, cell: &str) -> Option<i64> {
        let cell = cell.trim().trim_start_matches(['¥', '￥']);
        let is_grouped = cell.split(',').skip(1).all(|it| it.find('.').unwrap_or(it.len()) == 3);
        let digits = is_grouped.then(|| cell.replace(',', ""))?;
        if self.in_fen { digits.parse().ok() } else { fen_of(&digits) }
    }

    fn columns(&self, titles: &[String]) -> Result<Columns, Text> {
        let find = |title: &String| {
            let at = titles.iter().position(|each| each.trim() == title);
            at.ok_or_else(|| messages::bank_column_missing(title))
        };
        let reason = (!self.reason.is_empty()).then(|| find(&self.reason));
        let reason = reason.filter(|it| it.is_ok() || *self != Self::default()).transpose()?;
        let (reference, amount) = (find(&self.reference)?, find(&self.amount)?);
        Ok(Columns { reference, amount, state: find(&self.state)?, reason })
    }

    fn line(
        &self,
        batch: &str,
        columns: &Columns,
        cells: &[String],
    ) -> Result<Option<BankLine>, Text> {
        let cell = |at: usize| cells.get(at).map_or("", |cell| cell.trim());
        let (reference, state) = (cell(columns.reference), cell(columns.state));
        let number = reference.strip_prefix(batch).and_then(|rest| rest.strip_prefix('-'));
        let number = number.filter(|number| number.bytes().all(|byte| byte.is_ascii_digit()));
        let line = number.and_then(|number| number.parse::<u32>().ok());
        let line = line.ok_or_else(|| messages::reply_reference_unknown(reference, batch))?;
        let has = |words: &[String]| words.iter().any(|word| word == state);
        let word = match () {
            () if has(&self.waiting) => return Ok(None),
            () if has(&self.paid) => Word::Paid,
            () if has(&self.returned) => Word::Returned,
            () => return Err(messages::reply_state_unknown(state)),
        };
        let amount = cell(columns.amount);
        let fen = self.fen(amount).ok_or_else(|| messages::reply_amount_invalid(amount))?;
        let mut code = columns.reason.map_or("", cell).to_owned();
        while code.len() > NAME_BYTES_MAX {
            code.pop();
        }
        Ok(Some(BankLine { line, fen, word, code }))
    }
}
