//! Reads a bank's reply. Rows without hearth's reference are matched by account, or else by their number.

use crate::SubsidiesApi;
use crate::bank_sheet::{ROWS_MAX, ReadBankReply, Row, rows_of_text};
use crate::batch_review::{find, sealed_lines, sealed_payee};
use crate::list_answers::ListAnswers;
use crate::messages;
use crate::payouts::form;
use authorization::status::from_vault;
use payouts::messages::reply_line;
use payouts::{AnswerForm, BankLine};
use proto::hearth::{PayoutLine, StepPayoutRequest};
use recognition::{FILE_BYTES_MAX, Glossary, PaymentColumn as Column, PaymentList, Unread};
use replica::identities::unlock;
use schema::Text;
use schema::identity::{Identity, compact, name};
use std::collections::{BTreeMap, HashMap};
use tokio::task::block_in_place;
use tonic::{Code, Status};

/// Rows among which the headings are looked for.
const TOP_ROWS: usize = 10;
const REVERSALS: [&str; 3] = ["冲正", "撤销", "止付"];

fn invalid(error: impl Into<Text>) -> Status {
    proto::status(Code::InvalidArgument, error)
}

fn rows(
    form: &AnswerForm,
    glossary: &Glossary,
    text: &str,
    file: &[u8],
) -> Result<Vec<Row>, Status> {
    if !text.is_empty() && !file.is_empty() {
        return Err(invalid("give either a text or a file"));
    }
    let too_large = || {
        invalid(format!(
            "the answer has more than {} MiB or {ROWS_MAX} rows: split it",
            FILE_BYTES_MAX >> 20
        ))
    };
    if text.len() + file.len() > FILE_BYTES_MAX {
        return Err(too_large());
    }
    let rows = if file.is_empty() {
        rows_of_text(text, form.separator).map_err(invalid)?
    } else {
        ReadBankReply::read(form, glossary, file)?
    };
    if rows.len() > ROWS_MAX { Err(too_large()) } else { Ok(rows) }
}

/// A sealed line, with its payee if the vault still has the same account.
type Sent = (PayoutLine, Option<Identity>);

struct Reply<'a> {
    form: &'a AnswerForm,
    /// The headings, and all below them.
    rows: &'a mut [Row],
    columns: BTreeMap<Column, usize>,
    /// As the bank wrote them.
    headings: Vec<String>,
}

impl<'a> Reply<'a> {
    /// Finds the headings. Without a layout of the site's own, the usual words for them are understood too.
    fn new(form: &'a AnswerForm, glossary: &Glossary, rows: &'a mut [Row]) -> Option<Self> {
        let named = [
            (Column::Amount, &form.amount),
            (Column::State, &form.state),
            (Column::Reason, &form.reason),
        ];
        let (at, columns) = rows.iter().take(TOP_ROWS).enumerate().find_map(|(at, row)| {
            let headings = &row.1;
            let mut columns = PaymentList::Reply.columns(headings, glossary);
            for (column, title) in named {
                if columns.get(&column).is_some_and(|at| glossary.choice(&headings[*at]).is_some())
                {
                    continue;
                }
                if let Some(at) = headings
                    .iter()
                    .position(|it| it.trim() == title && glossary.choice(it).is_none())
                {
                    columns.insert(column, at);
                } else if *form != AnswerForm::default() {
                    columns.remove(&column);
                }
            }
            (columns.contains_key(&Column::Amount) && columns.contains_key(&Column::State))
                .then_some((at, columns))
        })?;
        let state = columns[&Column::State];
        let original = rows[at].1.clone();
        for cell in rows[at + 1..].iter_mut().filter_map(|it| it.1.get_mut(state)) {
            *cell = glossary.translate(&original[state], cell).to_owned();
        }
        let headings = &mut rows[at].1;
        headings
            .iter_mut()
            .filter(|it| named.iter().any(|named| named.1 == it.trim()))
            .for_each(String::clear);
        for (column, title) in named {
            if let Some(place) = columns.get(&column) {
                headings[*place].clone_from(title);
            }
        }
        Some(Self { form, rows: &mut rows[at..], columns, headings: original })
    }

    fn cell(&self, row: usize, column: Column) -> &str {
        let cell = self.columns.get(&column).and_then(|at| self.rows[row].1.get(*at));
        cell.map_or("", |it| it.trim())
    }

    /// Whether a cell that is not read speaks against the state of its row.
    fn contradicts(&self, row: usize, (heading, is_state): (&str, bool), cell: &str) -> bool {
        let (form, state) = (self.form, self.cell(row, Column::State));
        let class = |word: &str| {
            [&form.paid, &form.returned, &form.waiting]
                .iter()
                .position(|all| all.iter().any(|it| it == word))
        };
        if is_state && class(cell).is_some() {
            return class(cell) != class(state);
        }
        let names_return = |text: &str| {
            form.returned
                .iter()
                .map(String::as_str)
                .chain(REVERSALS)
                .any(|it| !it.is_ascii() && text.contains(it))
        };
        let is_denied = || {
            formats::is_nothing(cell)
                || cell.starts_with(['未', '无'])
                || cell == "正常"
                || form.fen(cell) == Some(0)
                || schema::dictionary::truth(cell) == Some(false)
        };
        let is_less = heading.starts_with('实')
            && form.fen(cell).is_some_and(|it| Some(it) < form.fen(self.cell(row, Column::Amount)));
        class(state) == Some(0)
            && (is_less || (names_return(heading) || names_return(cell)) && !is_denied())
    }

    /// Refuses a reply until somebody has said what such a column, like 退票日期, is.
    fn check_unread(&self, glossary: &Glossary) -> Result<(), Text> {
        let unread = self.headings.iter().enumerate().filter(|(at, heading)| {
            glossary.choice(heading) != Some("ignore") && self.columns.values().all(|it| it != at)
        });
        // A site's own layout has chosen among several columns of states.
        let is_chosen = *self.form != AnswerForm::default()
            && self.headings[self.columns[&Column::State]] == self.form.state;
        for (at, heading) in unread {
            let is_state = !is_chosen
                && (*heading == self.form.state
                    || PaymentList::Reply
                        .columns(std::slice::from_ref(heading), glossary)
                        .contains_key(&Column::State));
            let cell = |row: usize| {
                glossary.translate(heading, self.rows[row].1.get(at).map_or("", |it| it.trim()))
            };
            if let Some(row) = (1..self.rows.len())
                .find(|row| self.contradicts(*row, (heading, is_state), cell(*row)))
            {
                return Err(reply_line(
                    self.rows[row].0,
                    Unread::question(heading, "state, amount"),
                ));
            }
        }
        Ok(())
    }

    /// The column with hearth's references, also if they are another batch's.
    fn references(&self, is_batch: impl Fn(&str) -> bool) -> Option<usize> {
        let is_reference = |cell: &String| {
            cell.trim().rsplit_once('-').is_some_and(|(batch, line)| {
                line.len() >= 6 && line.parse::<u32>().is_ok() && is_batch(batch)
            })
        };
        self.rows.iter().take(TOP_ROWS).find_map(|row| row.1.iter().position(is_reference))
    }

    /// Makes a column the one from which the form reads references.
    fn use_as_references(&mut self, column: usize) {
        let headings = &mut self.rows[0].1;
        headings.iter_mut().filter(|it| it.trim() == self.form.reference).for_each(String::clear);
        headings.resize(headings.len().max(column + 1), String::new());
        headings[column].clone_from(&self.form.reference);
    }

    /// Whether a row's amount, account and name allow a line. Banks mask accounts and names with stars.
    fn fits(&self, row: usize, (line, payee): &Sent) -> bool {
        let agrees =
            |listed: &str, known: &str| match listed.split_once('*').zip(listed.rsplit_once('*')) {
                Some(((start, _), (_, end))) => known.starts_with(start) && known.ends_with(end),
                None => listed.is_empty() || listed == known,
            };
        let (account, holder) =
            (compact(self.cell(row, Column::Account)), name(self.cell(row, Column::Name)));
        self.form.fen(self.cell(row, Column::Amount)) == Some(line.fen)
            && payee.as_ref().is_none_or(|it| {
                agrees(&account, &it.bank_account) && agrees(&holder, it.account_name())
            })
    }

    /// The rows with payments, grouped by the lines that they may be about.
    fn candidates(&self, sent: &[Sent]) -> Result<BTreeMap<Vec<usize>, Vec<usize>>, Text> {
        let last_digits = |text: &str| compact(text).chars().rev().take(4).collect::<String>();
        let mut by_account: HashMap<String, Vec<usize>> = HashMap::new();
        for (at, (line, _)) in sent.iter().enumerate().filter(|it| !it.1.0.account_mask.is_empty())
        {
            by_account.entry(last_digits(&line.account_mask)).or_default().push(at);
        }
        let is_payment = |row: &usize| {
            self.form.fen(self.cell(*row, Column::Amount)).is_some()
                && !self.rows[*row].1.iter().any(|it| self.form.is_totals_word(it))
        };
        let rows: Vec<usize> = (1..self.rows.len()).filter(is_payment).collect();
        let has_accounts = self.columns.contains_key(&Column::Account) && !by_account.is_empty();
        // A bank numbers a partial reply anew.
        if !has_accounts && rows.len() != sent.len() {
            return Err(messages::reply_incomplete(sent.len()));
        }
        let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for row in rows {
            let mut lines = if has_accounts {
                by_account
                    .get(&last_digits(self.cell(row, Column::Account)))
                    .cloned()
                    .unwrap_or_default()
            } else {
                Vec::from_iter(
                    self.cell(row, Column::Line)
                        .parse::<usize>()
                        .ok()
                        .and_then(|it| it.checked_sub(1)),
                )
            };
            lines.retain(|at| sent.get(*at).is_some_and(|it| self.fits(row, it)));
            groups.entry(lines).or_default().push(row);
        }
        Ok(groups)
    }

    fn add_references(&mut self, batch: &str, sent: &[Sent]) -> Result<(), Text> {
        let column = self.rows[0].1.len();
        for (lines, mut rows) in self.candidates(sent)? {
            // Equal lines are paid from the first and returned from the last, however a later reply is sorted.
            let rank = |row: &usize| {
                let has =
                    |words: &[String]| words.iter().any(|it| it == self.cell(*row, Column::State));
                (!has(&self.form.paid), has(&self.form.returned))
            };
            rows.sort_by_key(rank);
            let is_decided = rows.first().map(rank) == rows.last().map(rank)
                || lines.iter().all(|at| sent[*at].0.resident == sent[lines[0]].0.resident);
            if lines.len() != rows.len() || !is_decided {
                let (line, count) = (self.rows[rows[0]].0, lines.len());
                return Err(messages::reply_line_ambiguous(line, count, rows.len()));
            }
            for (row, at) in rows.into_iter().zip(lines) {
                let cells = &mut self.rows[row].1;
                cells.resize(column, String::new());
                cells.push(format!("{batch}-{:06}", sent[at].0.line));
            }
        }
        self.use_as_references(column);
        Ok(())
    }
}

/// What a text or a file says of the lines of the request's batch.
#[macros::boxed]
pub(super) async fn lines(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
    text: &str,
    file: &[u8],
) -> Result<Vec<BankLine>, Status> {
    let (form, batch): (AnswerForm, _) = (form("answer", &request.form)?, &request.batch_id);
    let given = if request.action == "answer" { request.answers.as_slice() } else { &[] };
    let mut answers = ListAnswers::load(api, "reply".to_owned(), given)?;
    let glossary = &answers.glossary.clone();
    let (mut rows, (payouts, _)) =
        (block_in_place(|| rows(&form, glossary, text, file))?, find(api, batch)?);
    let top: Vec<String> = rows.iter().take(TOP_ROWS).flat_map(|it| it.1.clone()).collect();
    PaymentList::Reply.check_answers(&top, glossary).map_err(invalid)?;
    // A withdrawal may well leave this reply unreadable.
    if glossary.only_withdraws() {
        answers.save(api).await?;
    }
    if let Some(mut reply) = Reply::new(&form, glossary, &mut rows) {
        block_in_place(|| reply.check_unread(glossary)).map_err(invalid)?;
        if let Some(column) = reply.references(|id| payouts.batch(id).is_some()) {
            reply.use_as_references(column);
        } else if [Column::Account, Column::Line].iter().any(|it| reply.columns.contains_key(it)) {
            let lines = sealed_lines(api, &payouts, batch).await?;
            let vault = unlock(&api.replica, &api.replica.machine().read()).map_err(from_vault)?;
            let with_payee = |line: PayoutLine| {
                let payee = vault
                    .as_ref()
                    .and_then(|it| sealed_payee(&api.replica.machine().read(), it, &line));
                (line, payee)
            };
            let sent = lines.into_iter().map(with_payee);
            block_in_place(|| reply.add_references(batch, &sent.collect::<Vec<_>>()))
                .map_err(invalid)?;
        }
    }
    let lines = block_in_place(|| form.read_rows(batch, rows.into_iter())).map_err(invalid)?;
    let is_returned =
        |it: &BankLine| form.returned.iter().any(|word| it.code.strip_prefix('已') == Some(word));
    match lines.iter().find(|it| it.word == payouts::Word::Paid && is_returned(it)) {
        Some(it) => Err(invalid(messages::reply_reason_contradicts(it.line, &it.code))),
        None => answers.save(api).await.map(|()| lines),
    }
}
