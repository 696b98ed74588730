//! Claims with their ledger, policies and batches, and a calendar that a test turns.

use crate::policy_book::PolicyBook;
use claims::{Amount, Application, Books, Claim, ClaimStep, Claims, Grant, Review, Said};
use ledger::Ledger;
use policies::{Date, Month};
use schema::{At, Changes, Refusal};
use std::collections::BTreeMap;

/// 100 yuan from 80 on, 200 from 90 on.
pub(crate) const OLD_AGE: &str = r#"
id = "old_age"
name = { zh = "高龄津贴" }
for = "person"
engine = 1
life = { arrears_months = 3 }

[[version]]
from = 2020-01-01
known_from = 2019-12-01
basis = { document = "区民〔2019〕12号" }
need = [
  { if = "户籍区 == 本区", clause = "2", say = "户籍在本区" },
  { if = "年龄 >= 80", clause = "2", say = "年满80周岁" },
]
amount = { by = "年龄", rows = [[80, 89, "100元"], [90, "200元"]], clause = "3" }
"#;

#[derive(Default)]
pub(crate) struct District {
    pub(crate) claims: Claims,
    pub(crate) ledger: Ledger,
    pub(crate) changes: Changes,
    pub(crate) book: PolicyBook,
    pub(crate) at: At,
    pub(crate) batches: BTreeMap<Month, Vec<Amount>>,
}

pub(crate) fn month(text: &str) -> Month {
    Month::parse(text).unwrap()
}

pub(crate) fn said(by: &str, reason: &str) -> Said {
    Said { claim: "c1".to_owned(), by: by.to_owned(), reason: reason.to_owned() }
}

impl District {
    /// With one resident `r1` of the district, born on this day.
    pub(crate) fn with(born: &str, policy: &str) -> Self {
        let mut district = Self::default();
        district.claims.begin_dating(month("2000-01"));
        district.book.push(policy);
        district.book.learn("r1", "2000-01-01", "出生", born);
        district.book.learn("r1", "2000-01-01", "户籍区", "本区");
        district
    }

    pub(crate) fn on(&mut self, day: &str) -> &mut Self {
        let days = i64::from(Date::parse(day).unwrap().days());
        self.at.time_us = days * 86_400_000_000;
        self
    }

    pub(crate) fn today(&self) -> Date {
        Date::at(self.at.time_us, &schema::Zone::DEFAULT)
    }

    pub(crate) fn step(&mut self, step: &ClaimStep) -> Result<Claim, Refusal> {
        self.at.index += 1;
        let mut books = Books { ledger: &mut self.ledger, changes: &mut self.changes };
        self.claims.step(self.at, step, &self.book, &mut books)
    }

    pub(crate) fn refusal(&mut self, step: &ClaimStep) -> String {
        let before = self.claims.clone();
        let said = self.step(step).unwrap_err().to_string();
        assert!(self.claims == before && !said.contains('\n'), "{said}");
        said
    }

    pub(crate) fn application(claim: &str) -> ClaimStep {
        let text = str::to_owned;
        ClaimStep::Open(Application {
            claim: text(claim),
            resident: text("r1"),
            policy: text(if claim.starts_with("care") { "care" } else { "old_age" }),
            channel: text("counter"),
            by: text("chen"),
            ..Application::default()
        })
    }

    /// `c1` is opened and granted on a day.
    pub(crate) fn granted(&mut self, day: &str) -> Claim {
        self.on(day).step(&Self::application("c1")).unwrap();
        self.step(&ClaimStep::Grant(said("wang", "条件符合"), Grant::default())).unwrap()
    }

    /// Computes every claim anew, as after a change of the registers or for a batch.
    pub(crate) fn review(&mut self, batch: Option<Month>) {
        let mut books = Books { ledger: &mut self.ledger, changes: &mut self.changes };
        let ids: Vec<String> = self.claims.all().map(|claim| claim.id.clone()).collect();
        for id in &ids {
            Review::new(self.at).claim((&mut self.claims, id), batch, &self.book, &mut books);
        }
    }

    /// Pays a batch in every month up to this one, on the 15th unless that is past.
    pub(crate) fn pay_through(&mut self, last: &str) {
        let first = self.claims.drawn().unwrap().plus(1).max(self.today().month());
        for batch in first.up_to(month(last)) {
            let day = Date::parse(&format!("{batch}-15")).unwrap().max(self.today());
            self.on(&day.to_string()).review(Some(batch));
            for claim in self.claims.all() {
                let of = (&self.claims, claim.id.as_str());
                for line in Review::new(self.at).lines(of, Some(batch), &self.book) {
                    self.book.pay(&line);
                    self.batches.entry(batch).or_default().push(line);
                }
            }
        }
    }

    pub(crate) fn lines(&self, batch: &str) -> impl Iterator<Item = &Amount> {
        self.batches.get(&month(batch)).into_iter().flatten()
    }

    /// A batch's lines, as `2026-03 10000`.
    pub(crate) fn paid(&self, batch: &str) -> Vec<String> {
        self.lines(batch).map(|line| format!("{} {}", line.month, line.fen)).collect()
    }

    /// What can be demanded back of a claim, in the same form.
    pub(crate) fn overpaid(&self, claim: &str) -> Vec<String> {
        let claim = self.claims.get(claim).unwrap();
        let months = self.claims.recoverable(claim, self.today(), &self.book);
        months.iter().map(|(month, _, fen)| format!("{month} {fen}")).collect()
    }

    /// The same district in another future.
    pub(crate) fn fork(&self) -> Self {
        let (claims, ledger, book) = (self.claims.clone(), self.ledger.clone(), self.book.clone());
        Self { claims, ledger, book, at: self.at, ..Self::default() }
    }
}
