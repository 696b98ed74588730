//! What changes once all nodes have agreed on level 10. Until then older programs apply the same log, so every step
//! must end as it does there, down to the words of a refusal.

use crate::account::{Grant, rights_of};
use crate::feeds::EVERY_FEED;
use crate::right::Right;
use crate::room::Access;
use crate::step::AccessStep;
use schema::{Zone, calendar::Day};
use std::sync::Arc;

/// The digits of 1000-01-01. As a number of days it lies beyond the year 9999, where no correct end does.
const DIGITS_MIN: i64 = 10_000_101;

impl Access {
    /// Switches to the roles and rules of level 10; a second call does nothing. Existing departments keep every feed.
    pub fn upgrade(&mut self) {
        if std::mem::replace(&mut self.roles.is_upgraded, true) {
            return;
        }
        self.migrate_end_dates();
        for (name, account) in &self.accounts {
            let rights = rights_of(account.grants.iter(), &self.roles);
            if rights.has(Right::SendRows) && !rights.has(Right::RunFeeds) {
                self.feeds.insert(name.clone(), vec![EVERY_FEED.to_owned()]);
            }
        }
    }

    /// Gives the site the roles that came with level 17.
    pub fn add_editable_roles(&mut self) {
        self.roles.add_editable();
    }

    pub(crate) fn is_upgraded(&self) -> bool {
        self.roles.is_upgraded
    }

    /// Release 5e8836c took the digits of a date, such as 20261202, for a number of days since 1970, so temporary
    /// roles ended some 55,000 years late. This gives them the end date that was typed.
    fn migrate_end_dates(&mut self) {
        for (name, mut account) in self.accounts.clone() {
            correct(&mut Arc::make_mut(&mut account).grants);
            self.accounts.insert(name, account);
        }
        for (number, mut proposal) in self.proposals.waiting.clone() {
            if let AccessStep::SetAccount(_, wanted) = &mut Arc::make_mut(&mut proposal).step {
                correct(&mut wanted.grants);
            }
            self.proposals.waiting.insert(number, proposal);
        }
    }
}

fn correct(grants: &mut [Grant]) {
    for ends_us in grants.iter_mut().filter_map(|grant| grant.ends_us.as_mut()) {
        let digits = Zone::DEFAULT.day(*ends_us);
        if digits >= DIGITS_MIN {
            let day = Day::new(digits / 10_000, (digits / 100 % 100) as u8, (digits % 100) as u8);
            *ends_us = Zone::DEFAULT.day_start_us(day.days());
        }
    }
}
