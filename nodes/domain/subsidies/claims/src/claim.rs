//! An application, the grant that came of it, and what is due for each month by what each list knew.
//!
//! Once a month the list of all that is due is drawn up. A decision is never changed: later ones are laid over
//! it, each from the first list that knows of it on. So every list stays what it was, and what a later
//! decision says of earlier months is the difference.

use crate::stored;
use policies::{Date, Month, Pays};
use schema::words;
use serde::{Deserialize, Serialize};

words! { State {
    Waiting "waiting", Granted "granted", Refused "refused", Stopped "stopped", Ended "ended",
} }

words! { Effect {
    Grant "grant", Refuse "refuse", Raise "raise", Change "change", Hold "hold", Resume "resume",
    Stop "stop", Annul "annul", Uphold "uphold", Overturn "overturn", Recover "recover", Death "death",
} }

words! { Rhythm { Month "month", Quarter "quarter", Year "year" } }

/// An amount from a month on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rate {
    #[serde(with = "stored::month")]
    pub from: Month,
    pub fen: i64,
}

/// What a decision, or a death, does to the months of a grant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Act {
    /// Empty for a death, which nobody decides.
    pub decision: String,
    pub effect: Effect,
    /// In order of their months; none for an end.
    pub rates: Vec<Rate>,
    /// Nothing is due after this month.
    #[serde(with = "stored::some_month")]
    pub last: Option<Month>,
    /// The first list that knows of it.
    #[serde(with = "stored::month")]
    pub listed: Month,
    /// The first list by which it was never made.
    #[serde(with = "stored::some_month")]
    pub annulled: Option<Month>,
}

/// Lists in which nothing is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    #[serde(with = "stored::month")]
    pub from: Month,
    #[serde(with = "stored::month")]
    pub until: Month,
    /// The first list that pays again before the end.
    #[serde(with = "stored::some_month")]
    pub resumed: Option<Month>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Objection {
    /// The decision that it is against.
    pub decision: String,
    pub reason: String,
    #[serde(with = "stored::date")]
    pub on: Date,
    /// Whether it was right, once somebody has answered it.
    pub is_right: Option<bool>,
}

/// Why a person should look at a grant: the policy now gives less, or another amount than a person had set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Look {
    #[serde(with = "stored::month")]
    pub since: Month,
    /// What the policy gives; 0 where it gives nothing any more.
    pub gives_fen: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub id: String,
    pub resident: String,
    pub policy: String,
    pub channel: String,
    #[serde(with = "stored::date")]
    pub applied: Date,
    pub state: State,
    /// Who wrote it and added to it.
    pub written_by: Vec<String>,
    pub facts: Vec<(String, String)>,
    pub papers: Vec<String>,
    /// How often it is paid.
    pub rhythm: Rhythm,
    /// In the order in which they were made.
    pub acts: Vec<Act>,
    pub holds: Vec<Hold>,
    pub objections: Vec<Objection>,
    pub look: Option<Look>,
    /// What the policy gave when a person set another amount. While it gives the same, nobody is asked again.
    pub overruled_fen: Option<i64>,
    pub recovered_fen: i64,
    /// The newest decision, who made it on which day, and when it reached whom it is about.
    pub decision: String,
    pub decided_by: String,
    #[serde(with = "stored::some_date")]
    pub decided: Option<Date>,
    #[serde(with = "stored::some_date")]
    pub delivered: Option<Date>,
    /// How many decisions and steps there were.
    pub decisions: u32,
    pub steps: u32,
}

impl Claim {
    /// What is due for a month by all that a list knows.
    pub fn entitled(&self, month: Month, list: Month) -> i64 {
        let is_known =
            |act: &&Act| act.listed <= list && act.annulled.is_none_or(|annulled| list < annulled);
        let known = || self.acts.iter().rev().filter(is_known);
        if known().any(|act| act.last.is_some_and(|last| last < month)) {
            return 0;
        }
        let begun =
            |act: &Act| act.rates.iter().rev().find(|rate| rate.from <= month).map(|rate| rate.fen);
        known().find_map(begun).unwrap_or(0)
    }

    /// The last month for which something is due, by all that a list knows.
    pub fn last_month(&self, list: Month) -> Option<Month> {
        let known = self.acts.iter().filter(|act| {
            act.listed <= list && act.annulled.is_none_or(|annulled| list < annulled)
        });
        known.filter_map(|act| act.last).min()
    }

    /// The first month of the grant.
    pub fn first_month(&self) -> Option<Month> {
        self.acts.iter().find_map(|act| act.rates.first()).map(|rate| rate.from)
    }

    pub fn is_held(&self, list: Month) -> bool {
        self.holds.iter().any(|hold| {
            (hold.from..=hold.until).contains(&list)
                && hold.resumed.is_none_or(|resumed| list < resumed)
        })
    }

    /// The state as people know it, where a list is the next.
    pub fn word(&self, list: Month) -> &'static str {
        if self.state == State::Granted && self.is_held(list) {
            "held"
        } else {
            self.state.as_str()
        }
    }

    pub fn is_live(&self) -> bool {
        matches!(self.state, State::Waiting | State::Granted)
    }

    pub fn open_objection(&self) -> Option<&Objection> {
        self.objections.iter().find(|objection| objection.is_right.is_none())
    }

    /// The list in which a month is paid as a rule; none where a year is paid by another month.
    pub(crate) fn list_of(&self, month: Month) -> Option<Month> {
        match self.rhythm {
            Rhythm::Month => Some(month),
            Rhythm::Quarter => Some(month.plus((3 - month.number() % 3) % 3)),
            Rhythm::Year => {
                let first = self.first_month()?;
                (month.number() == first.number()).then_some(month)
            }
        }
    }

    /// What all lists up to one have paid for a month. None of them takes anything back.
    pub fn paid(&self, month: Month, list: Month) -> i64 {
        let Some(first) = self.list_of(month) else { return 0 };
        let lists = first.up_to(list).filter(|list| !self.is_held(*list));
        lists.map(|list| self.entitled(month, list)).max().unwrap_or(0)
    }

    /// The newest month for which the lists up to one have paid something.
    pub(crate) fn last_paid(&self, list: Month) -> Option<Month> {
        self.first_month()?.up_to(list).filter(|month| self.paid(*month, list) > 0).last()
    }

    /// The first month of which a list can know something new.
    pub(crate) fn news(&self, list: Month) -> Month {
        let mut since = list;
        while self.is_held(since.plus(-1)) {
            since = since.plus(-1);
        }
        let is_new = |of: Month| (since..=list).contains(&of);
        let acts =
            self.acts.iter().filter(|act| is_new(act.listed) || act.annulled.is_some_and(is_new));
        let first = acts.filter_map(|act| {
            let rate = act.rates.first().map(|rate| rate.from);
            rate.into_iter().chain(act.last.map(|last| last.plus(1))).min()
        });
        first.min().map_or(since, |first| first.min(since))
    }
}

impl From<Pays> for Rhythm {
    fn from(pays: Pays) -> Self {
        match pays {
            Pays::Month => Self::Month,
            Pays::Quarter => Self::Quarter,
            Pays::Year => Self::Year,
        }
    }
}
