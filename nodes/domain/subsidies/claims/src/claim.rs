//! An application and the grant that came of it. A decision is never changed: later ones are laid over it.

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
    Departure "departure",
} }

words! { Rhythm {
    Month "month", Quarter "quarter", Year "year", Once "once", QuarterInAdvance "quarter_in_advance",
} }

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
    /// The numbers of its last decision and step.
    pub decisions: u32,
    pub steps: u32,
}

impl Act {
    /// A death or a departure that stands.
    pub(crate) fn is_loss(&self) -> bool {
        matches!(self.effect, Effect::Death | Effect::Departure) && self.annulled.is_none()
    }
}

impl Claim {
    /// What all decisions so far give for a month.
    pub fn awarded(&self, month: Month) -> i64 {
        self.entitled(month, Date::LAST.month())
    }

    /// The same, as if the grant had not ended.
    pub(crate) fn rate(&self, month: Month) -> i64 {
        let mut rates = self.acts.iter().flat_map(|act| &act.rates);
        rates.rfind(|rate| rate.from <= month).map_or(0, |rate| rate.fen)
    }

    pub(crate) fn is_yearly(&self) -> bool {
        self.rhythm == Rhythm::Year
    }

    pub fn end_month(&self) -> Option<Month> {
        self.last_month(Date::LAST.month())
    }

    /// Adds amounts, which may begin before the grant did.
    pub(crate) fn award(&mut self, act: Act) {
        let earlier = act.rates.first().filter(|rate| Some(rate.from) < self.first_month());
        let grant = self.acts.iter_mut().find(|it| !it.rates.is_empty());
        if let Some((rate, grant)) = earlier.zip(grant) {
            grant.rates.insert(0, Rate { from: rate.from, fen: 0 });
        }
        self.acts.push(act);
    }

    /// The last month that a batch can pay.
    pub fn paid_through(&self, batch: Month) -> Month {
        let rest = (3 - batch.number() % 3) % 3;
        batch.plus(if self.rhythm == Rhythm::QuarterInAdvance { rest } else { 0 })
    }

    /// Whether a month has fallen due by a batch, and no hold keeps it back.
    pub fn is_payable(&self, month: Month, batch: Month, now: Month) -> bool {
        self.list_of(month).is_some_and(|usual| usual <= batch)
            && !self.holds.iter().any(|hold| hold.resumed.is_none() && batch.max(now) <= hold.until)
    }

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
    pub fn list_of(&self, month: Month) -> Option<Month> {
        match self.rhythm {
            Rhythm::Month | Rhythm::Once => Some(month),
            Rhythm::QuarterInAdvance => Some(month.plus(-((month.number() - 1) % 3))),
            Rhythm::Quarter => Some(month.plus((3 - month.number() % 3) % 3)),
            Rhythm::Year => {
                let first = self.first_month()?;
                (month.number() == first.number()).then_some(month)
            }
        }
    }
}

impl From<Pays> for Rhythm {
    fn from(pays: Pays) -> Self {
        match pays {
            Pays::Month => Self::Month,
            Pays::Quarter => Self::Quarter,
            Pays::Year => Self::Year,
            Pays::Once => Self::Once,
            Pays::QuarterInAdvance => Self::QuarterInAdvance,
        }
    }
}
