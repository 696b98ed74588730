//! Whether a cell of a column that nobody reads could change somebody's life, entitlement or payment.

use crate::words::{WORDS, WordList, key};
use crate::{Field, ListKind, PaymentColumn, PaymentList, Standing, texts};
use schema::Text;
use schema::calendar::Day;
use serde::Deserialize;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnreadWords {
    unrelated: WordList,
    states: WordList,
    remarks: WordList,
    pub(crate) ends: WordList,
    clerical_dates: WordList,
    incomes: WordList,
    amounts: WordList,
    counts: WordList,
}

/// A column that is neither read nor left out by somebody's choice.
#[derive(Clone, Debug)]
pub struct Unread {
    heading: String,
    is_unrelated: bool,
    /// The heading itself speaks of a death or a move.
    names_loss: bool,
}

fn is_loss(standing: Standing) -> bool {
    matches!(standing, Standing::Dead | Standing::Moved)
}

fn is_date(cell: &str) -> bool {
    cell.starts_with("20")
        && (formats::day_in(cell).is_some() || formats::month_end_in(cell).is_some())
}

/// A number of the size of money, and no telephone, account or month.
fn is_amount(cell: &str) -> bool {
    let number =
        cell.trim_start_matches(['¥', '￥']).trim_end_matches("/月").trim_end_matches('元');
    number.replace(',', "").parse::<f64>().is_ok_and(|it| it.abs() < 200_000.0)
}

impl Unread {
    pub fn new(heading: &str) -> Self {
        let heading = key(heading);
        Self {
            is_unrelated: WORDS.unread.unrelated.found_in(&heading).is_some()
                || WORDS.ignored.has(&heading),
            names_loss: Standing::mentioned(&heading).into_iter().any(is_loss),
            heading,
        }
    }

    /// Why a row is held back, with the answers that release it.
    pub fn question(heading: &str, targets: &str) -> Text {
        texts::unread_column_matters(heading, targets)
    }

    /// The targets that a cell may be meant for, if it could change what its row stores.
    /// `list` is the kind and the register of the list, and `has` says whether it has a column or field.
    pub fn doubt(
        &self,
        list: (ListKind, Option<&str>),
        has: &dyn Fn(&str) -> bool,
        cell: &str,
        today: i64,
    ) -> Option<&'static str> {
        let event = |standing, has_date: bool, date| {
            let is_date = !has_date && self.is_event_date(cell);
            if self.could_deny_event(cell, standing) {
                Some("state")
            } else {
                is_date.then_some(date)
            }
        };
        match list {
            (ListKind::Roster, _) => self
                .could_end_residence(cell)
                .then_some("resident.status, resident.death_date, departed"),
            (ListKind::Assistance, _) if !has("income_pc") && self.is_income(cell) => {
                Some("household.income_pc")
            }
            (ListKind::Assistance, _) if self.starts_after(cell, today) => Some("state"),
            (ListKind::Assistance | ListKind::Disability, _) => {
                self.could_end_benefit(cell).then_some("state, ended")
            }
            (ListKind::Deaths, _) => event(Standing::Dead, has("died"), "death_case.died"),
            (ListKind::Departures, _) => {
                event(Standing::Moved, has(Field::Departed.name()), "departed")
            }
            (ListKind::Stops, _) if self.could_end_residence(cell) => {
                (!has(Field::Reason.name())).then_some("reason")
            }
            (ListKind::Stops, _) => event(Standing::Ended, has(Field::Ended.name()), "ended"),
            (_, Some("subsidy")) if !has("amount_fen") && self.is_payment(cell) => {
                Some("subsidy.amount_fen")
            }
            (_, Some("subsidy")) if !has("state") => {
                self.could_end_benefit(cell).then_some("subsidy.state")
            }
            (_, Some("service_record")) if !has("state") => {
                let is_denied = Standing::of(&self.heading, cell).is_some_and(|it| !it.goes_on());
                (!self.is_unrelated && is_denied).then_some("state")
            }
            _ => None,
        }
    }

    fn says(&self, words: &WordList) -> bool {
        !self.is_unrelated && words.found_in(&self.heading).is_some()
    }

    fn standings(&self, cell: &str) -> Vec<Standing> {
        if self.is_unrelated || formats::is_nothing(cell) {
            return Vec::new();
        }
        Standing::of(&self.heading, cell).map_or_else(|| Standing::mentioned(cell), |it| vec![it])
    }

    fn is_unknown_state(&self, cell: &str) -> bool {
        self.says(&WORDS.unread.states)
            && !formats::is_nothing(cell)
            && Standing::of(&self.heading, cell).is_none()
    }

    /// Whether it could say that a listed resident has died or left.
    pub fn could_end_residence(&self, cell: &str) -> bool {
        let standings = self.standings(cell);
        let is_marked =
            self.names_loss && !self.is_unrelated && !formats::is_nothing(cell) && cell != "0";
        (is_marked && standings.is_empty()) || standings.into_iter().any(is_loss)
    }

    pub fn could_end_benefit(&self, cell: &str) -> bool {
        self.could_end_residence(cell)
            || self.standings(cell).iter().any(|it| !it.goes_on())
            || self.is_unknown_state(cell)
            || self.is_event_date(cell)
    }

    /// Whether it could say that somebody in a list of deaths, departures or stops does not belong there.
    fn could_deny_event(&self, cell: &str, event: Standing) -> bool {
        // A cause of death, a destination or a reason may say anything.
        let is_other = |it: &Standing| ![event, Standing::Ended, Standing::Confirmed].contains(it);
        let is_remark = self.says(&WORDS.unread.remarks)
            && !self.heading.contains('人')
            && !cell.is_ascii()
            && !is_date(cell);
        if is_remark
            && event == Standing::Dead
            && !formats::is_nothing(cell)
            && self.standings(cell).is_empty()
        {
            return true;
        }
        !self.heading.ends_with(['因', '点', '址'])
            && (self.standings(cell).iter().any(is_other) || self.is_unknown_state(cell))
    }

    /// A date, and not merely of the paperwork or of a benefit's start.
    fn is_event_date(&self, cell: &str) -> bool {
        !self.is_unrelated
            && is_date(cell)
            && (self.says(&WORDS.unread.ends) || !self.says(&WORDS.unread.clerical_dates))
    }

    /// Whether it is a start that lies in a later month than a day, counted from 1970.
    fn starts_after(&self, cell: &str, today: i64) -> bool {
        let start =
            || Day::of_text(&formats::day_in(cell).or_else(|| formats::month_end_in(cell))?);
        let month = |day: Day| (day.year(), day.month());
        self.heading.contains(['起', '始'])
            && start().is_some_and(|it| month(it) > month(Day::of_days(today)))
    }

    /// Whether it could be what a list pays. Beside a column that is read as that, only an amount's usual heading can.
    pub fn could_be_paid(&self, cell: &str, has_amount: bool) -> bool {
        let is_usual = || {
            PaymentList::Recipients
                .column(&self.heading)
                .is_some_and(|it| it.0 == PaymentColumn::Amount)
        };
        let is_money = self.says(&WORDS.unread.amounts) && !self.heading.ends_with("标准");
        self.is_payment(cell) && if has_amount { is_usual() } else { is_money }
    }

    pub fn is_income(&self, cell: &str) -> bool {
        self.says(&WORDS.unread.incomes) && is_amount(cell)
    }

    /// An amount that is no income. A number under any heading may be one, unless it counts or names something.
    pub fn is_payment(&self, cell: &str) -> bool {
        let words = &WORDS.unread;
        let is_number = !self.is_unrelated && !self.says(&words.counts) && cell.len() > 1;
        is_amount(cell) && !self.says(&words.incomes) && (self.says(&words.amounts) || is_number)
    }
}
