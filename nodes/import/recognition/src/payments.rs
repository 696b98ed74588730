//! The headings of lists about money: another system's recipients, and a bank's reply.

use crate::kinds::spellings;
use crate::plan::named;
use crate::texts;
use crate::words::WORDS;
use crate::{Field, Glossary, PlanError, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

named! {
    PaymentList {
        Recipients "recipients",
        Reply "reply",
    }
}

named! {
    PaymentColumn {
        Key "key",
        Number "number",
        Name "name",
        Amount "amount",
        From "from",
        Until "until",
        State "state",
        Ignore "ignore",
        Line "line",
        Account "account",
        Reason "reason",
    }
}

/// Columns that are headed as in any other list, the preferred source first.
const SHARED: [(PaymentColumn, &str, Field); 8] = [
    (PaymentColumn::Number, "person", Field::Number),
    (PaymentColumn::Number, "person", Field::DisabilityNumber),
    (PaymentColumn::Number, "person", Field::HeadNumber),
    (PaymentColumn::Name, "person", Field::Name),
    (PaymentColumn::Name, "person", Field::HeadName),
    (PaymentColumn::State, "benefit", Field::State),
    (PaymentColumn::State, "check", Field::State),
    (PaymentColumn::Account, "resident", Field::BankAccount),
];

impl PaymentList {
    /// What a heading means, with its rank: of two headings for one column, the lower wins.
    pub fn column(self, heading: &str) -> Option<(PaymentColumn, usize)> {
        let own = WORDS.payments[&self].iter().map(|(column, words)| (*column, words));
        let shared = SHARED.iter().map(|(column, group, field)| {
            (*column, &WORDS.headings[*group][&Target::Field(*field)])
        });
        let all = own.chain(shared);
        spellings(heading).iter().find_map(|spelling| {
            let words =
                all.clone().flat_map(|(column, words)| words.iter().map(move |it| (column, it)));
            let bare = spelling.trim_end_matches("元月").trim_end_matches('元');
            let ((column, _), rank) = words.zip(0..).find(|it| it.0.1 == bare)?;
            // An amount in another unit than yuan, or for another period than a month, is left to a person.
            (column != PaymentColumn::Amount || !heading.contains(['万', '分', '年', '季', '人']))
                .then_some((column, rank))
        })
    }

    /// The position of each column among the headings. An answer outweighs the vocabulary.
    pub fn columns(
        self,
        headings: &[String],
        glossary: &Glossary,
    ) -> BTreeMap<PaymentColumn, usize> {
        let meaning = |heading: &str| match glossary.choice(heading) {
            Some(choice) => Some((PaymentColumn::parse(choice)?, None)),
            None => self.column(heading).map(|(column, rank)| (column, Some(rank))),
        };
        let mut found: Vec<_> =
            headings.iter().zip(0..).filter_map(|(it, at)| Some((meaning(it)?, at))).collect();
        found.sort_unstable();
        found.into_iter().rev().map(|((column, _), at)| (column, at)).collect()
    }

    /// Refuses a new answer that would have no effect on a list with these headings.
    pub fn check_answers(self, headings: &[String], glossary: &Glossary) -> Result<(), PlanError> {
        let choices = match self {
            Self::Recipients => "amount, state, from, until, key, number, name, ignore",
            Self::Reply => "amount, state, reason, account, line, name, ignore",
        };
        for (heading, word, choice) in glossary.given(headings)? {
            if choice == "amount" && crate::money_unit(heading).is_some_and(|it| it != "元") {
                return Err(PlanError::Answer(texts::amount_not_in_yuan(heading)));
            }
            if word.is_some()
                && self == Self::Recipients
                && choice != Glossary::FORGET
                && crate::Standing::of(heading, choice).is_none()
            {
                return Err(PlanError::Answer(texts::payment_state_unknown(choice)));
            }
            let is_valid = match word {
                None => choices.split(", ").any(|it| it == choice),
                Some(_) => self
                    .columns(&[heading.to_owned()], glossary)
                    .contains_key(&PaymentColumn::State),
            };
            if !is_valid && choice != Glossary::FORGET {
                return Err(PlanError::Answer(texts::answer_invalid(choices)));
            }
        }
        Ok(())
    }
}

/// Whether a bank's reason for a return says that the account will never take money again.
pub fn means_closed_account(reason: &str) -> bool {
    WORDS.closed_account.found_in(&reason.to_lowercase()).is_some()
}
