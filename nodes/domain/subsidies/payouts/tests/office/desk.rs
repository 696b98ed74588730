//! An office with a log: its steps are carried out one after another, as a replica does.

use payouts::{
    Account, Answered, BankLine, Batch, Done, Due, Form, Month, Part, PayoutStep, Payouts, Tally,
    Word,
};
use schema::{At, Change, Changes, Refusal};

pub(crate) struct Desk {
    pub(crate) payouts: Payouts,
    pub(crate) changes: Changes,
    pub(crate) index: u64,
}

impl Default for Desk {
    fn default() -> Self {
        let mut payouts = Payouts::default();
        payouts.upgrade();
        Self { payouts, changes: Changes::default(), index: 0 }
    }
}

/// Another leader, with the state out of its own snapshot.
pub(crate) fn restored(payouts: &Payouts) -> Payouts {
    let back: Payouts = rmp_serde::from_slice(&rmp_serde::to_vec_named(payouts).unwrap()).unwrap();
    assert_eq!(&back, payouts);
    back
}

pub(crate) fn month(text: &str) -> Month {
    text.parse().unwrap()
}

pub(crate) fn due(resident: &str, month: Month, fen: i64) -> Due {
    let (policy, resident) = ("old_age".to_owned(), resident.to_owned());
    Due { policy, resident, month, part: Part::Regular, fen, claim: "d1".to_owned() }
}

pub(crate) fn paid(line: u32, fen: i64) -> BankLine {
    BankLine { line, fen, word: Word::Paid, code: String::new() }
}

pub(crate) fn returned(line: u32, fen: i64) -> BankLine {
    BankLine { line, fen, word: Word::Returned, code: "account closed".to_owned() }
}

impl Desk {
    /// With a budget for 2027.
    pub(crate) fn funded(fen: i64) -> Self {
        let mut desk = Self::default();
        desk.fund("old_age", 2027, fen);
        desk
    }

    pub(crate) fn fund(&mut self, policy: &str, year: u16, fen: i64) {
        self.step(PayoutStep::Fund {
            policy: policy.to_owned(),
            year,
            from_fen: 0,
            to_fen: fen,
            actor: "chen".to_owned(),
            reason: "budget of the year".to_owned(),
        })
        .unwrap();
    }

    pub(crate) fn at(&mut self) -> At {
        self.index += 1;
        At { index: self.index, term: 1, time_us: 1_800_000_000_000_000 + self.index as i64 }
    }

    pub(crate) fn step(&mut self, step: PayoutStep) -> Result<Done, Refusal> {
        let at = self.at();
        self.payouts.step(at, step, &mut std::iter::empty(), &mut self.changes)
    }

    pub(crate) fn draft(
        &mut self,
        batch: &str,
        month: Month,
        due: impl IntoIterator<Item = Due>,
    ) -> Result<Batch, Refusal> {
        let (batch, actor, at) = (batch.to_owned(), "wang".to_owned(), self.at());
        let step = PayoutStep::Draft { batch, month, actor };
        let done = self.payouts.step(at, step, &mut due.into_iter(), &mut self.changes)?;
        let Done::Batch(batch) = done else { panic!("{done:?}") };
        Ok(*batch)
    }

    pub(crate) fn approve(&mut self, batch: &str) -> Result<Done, Refusal> {
        let (batch, actor) = (batch.to_owned(), "li".to_owned());
        self.step(PayoutStep::Approve { batch, actor, over_budget: String::new() })
    }

    pub(crate) fn seal(&mut self, batch: &str) -> Result<Done, Refusal> {
        let (batch, actor) = (batch.to_owned(), "hearth".to_owned());
        self.step(PayoutStep::Seal { batch, actor, form: Form::default() })
    }

    pub(crate) fn send(&mut self, batch: &str) -> Result<Done, Refusal> {
        self.step(PayoutStep::Send { batch: batch.to_owned(), actor: "hearth".to_owned() })
    }

    pub(crate) fn answer(
        &mut self,
        batch: &str,
        lines: Vec<BankLine>,
    ) -> Result<Answered, Refusal> {
        let done = self.step(PayoutStep::Answer { batch: batch.to_owned(), lines })?;
        let Done::Answered(answered) = done else { panic!("{done:?}") };
        Ok(answered)
    }

    /// Both other books say the same.
    pub(crate) fn reconcile(&mut self, batch: &str, others: Tally) -> Result<Done, Refusal> {
        self.step(PayoutStep::Reconcile {
            batch: batch.to_owned(),
            actor: "hearth".to_owned(),
            release: others,
            statement: others,
            differences: Vec::new(),
        })
    }

    pub(crate) fn close(&mut self, batch: &str) -> Result<Done, Refusal> {
        self.step(PayoutStep::Close { batch: batch.to_owned(), actor: "hearth".to_owned() })
    }

    /// Through all steps up to the bank.
    pub(crate) fn sent(
        &mut self,
        batch: &str,
        month: Month,
        due: impl IntoIterator<Item = Due>,
    ) -> Batch {
        let drafted = self.draft(batch, month, due).unwrap();
        self.approve(batch).unwrap();
        self.seal(batch).unwrap();
        self.send(batch).unwrap();
        drafted
    }

    pub(crate) fn balance(&self, account: &Account) -> i64 {
        self.payouts.accounts().balance(account)
    }

    pub(crate) fn budget(&self) -> i64 {
        self.balance(&self.payouts.budget("old_age", 2027).unwrap())
    }

    /// The rows of a table that came since the last look.
    pub(crate) fn rows(&mut self, name: &str) -> Vec<Vec<schema::table::Cell>> {
        let rows = self.changes.take().into_iter().flat_map(|change| match change {
            Change::Append { table, rows } if table.name == name => rows.decoded().collect(),
            _ => Vec::new(),
        });
        rows.collect()
    }

    pub(crate) fn adds_up(&self) {
        let sum: i64 = self.payouts.accounts().balances().map(|(_, fen)| fen).sum();
        assert_eq!(sum, 0);
    }
}
