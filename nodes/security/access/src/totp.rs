//! Time-based one-time passwords (RFC 6238) as a second factor, with the parameters that every authenticator app
//! supports: HMAC-SHA-1, six digits and 30 seconds.
//!
//! Codes are checked when the log is applied, so each works once and wrong ones are counted across all nodes.

use crate::account::Account;
use crate::by::{By, Via};
use crate::check::{invalid, refuse};
use crate::pass::Pass;
use crate::room::{Access, Done};
use ring::hmac;
use schema::calendar::DAY_US;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};

const DIGITS: usize = 6;
const PERIOD_US: i64 = 30_000_000;
const INVITATION_US: i64 = 7 * DAY_US;

/// The key that an account shares with an authenticator app.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("TotpSecret(..)")]
pub struct TotpSecret(pub [u8; 20]);

impl TotpSecret {
    pub fn code_at(&self, time_us: i64) -> TotpCode {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &self.0);
        let tag = hmac::sign(&key, &(time_us / PERIOD_US).to_be_bytes());
        let tag = tag.as_ref();
        let at = usize::from(tag[tag.len() - 1] & 0xf);
        let number = u32::from_be_bytes([tag[at] & 0x7f, tag[at + 1], tag[at + 2], tag[at + 3]]);
        TotpCode(number % 1_000_000)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotpCode(u32);

impl TotpCode {
    /// Apps show a space in the middle, which is ignored.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let digits: String = text.split_whitespace().collect();
        match Self::split_off(&digits) {
            Some(("", code)) => Ok(code),
            _ => invalid("a one-time code has six digits"),
        }
    }

    /// The password and the code of a text that ends in six digits.
    pub fn split_off(text: &str) -> Option<(&str, Self)> {
        let (password, digits) = text.split_at_checked(text.len().checked_sub(DIGITS)?)?;
        let code = digits.parse().ok().filter(|_| !digits.starts_with('+'))?;
        Some((password, Self(code)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authenticator {
    secret: TotpSecret,
    /// The period of the last accepted code; `None` until the enrolment is confirmed.
    used_period: Option<i64>,
    /// Wrong codes in a row, from any address. Only somebody who knows the password can add to them.
    failures: u32,
    failed_us: i64,
}

impl Access {
    /// Whether the account has a confirmed authenticator.
    pub fn has_totp(&self, name: &str) -> bool {
        self.authenticators.get(name).is_some_and(|it| it.used_period.is_some())
    }

    /// Uses up a right code, or counts a wrong one and returns false.
    pub(crate) fn use_code(
        &mut self,
        name: &str,
        code: TotpCode,
        now_us: i64,
    ) -> Result<bool, Refusal> {
        let Some(known) = self.authenticators.get_mut(name) else {
            return refuse(format!("{name} has no authenticator: hearth account totp enrol"));
        };
        let delay_us = self.settings.delay_us(known.failures);
        let left_us = delay_us.map_or(0, |delay_us| known.failed_us + delay_us - now_us);
        if left_us > 0 {
            let (times, left_s) = (known.failures, (left_us + 999_999) / 1_000_000);
            return refuse(format!("{times} codes of {name} were wrong: try again in {left_s} s"));
        }
        // One period either way allows for typing and for the phone's clock.
        let now = now_us / PERIOD_US;
        let mut unused = (now - 1..=now + 1).filter(|period| Some(*period) > known.used_period);
        let period = unused.rfind(|period| known.secret.code_at(period * PERIOD_US) == code);
        if period.is_some() {
            (known.used_period, known.failures) = (period, 0);
        } else {
            (known.failures, known.failed_us) = (known.failures.saturating_add(1), now_us);
        }
        Ok(period.is_some())
    }

    /// Waits after wrong passwords and codes, and emergency access, keep the time that was left of them.
    pub fn set_back(&mut self, back: schema::calendar::SetBack) {
        self.failures.set_back(back);
        self.emergencies.set_back(back);
        for (name, mut known) in std::mem::take(&mut self.authenticators) {
            back.shift(&mut known.failed_us);
            known.used_period = known.used_period.map(|it| it.min(back.to_us / PERIOD_US));
            self.authenticators.insert(name, known);
        }
    }

    pub(crate) fn forget_wrong_codes(&mut self, name: &str) {
        if let Some(known) = self.authenticators.get_mut(name) {
            known.failures = 0;
        }
    }

    /// A session alone cannot replace a confirmed authenticator, since it may have been left open at a desk.
    pub(crate) fn may_enrol(&self, account: &Account) -> Result<(), Refusal> {
        let name = &account.name;
        if account.password.is_none() {
            return refuse(format!(
                "{name} has no password here: set up a second factor at the identity provider"
            ));
        }
        if self.has_totp(name) {
            return refuse(format!(
                "{name} has an authenticator already: an administrator removes it with hearth account totp reset {name}"
            ));
        }
        Ok(())
    }

    pub(crate) fn enrol_totp(&mut self, name: &str, secret: &TotpSecret) -> Done {
        let new =
            Authenticator { secret: secret.clone(), used_period: None, failures: 0, failed_us: 0 };
        self.authenticators.insert(name.to_owned(), new);
        Done::to(name, "")
    }

    /// The confirming session has now shown both factors. Those that showed only a password end.
    pub(crate) fn confirm_totp(&mut self, by: &By) -> Done {
        if let Via::Pass(id) = &by.via {
            self.passes.note_second_factor(id);
        }
        self.invited_until_us.remove(&by.name);
        self.passes.end_of(&by.name, Pass::is_by_password_alone);
        Done::to(&by.name, "")
    }

    pub(crate) fn reset_totp(&mut self, at: At, name: &str) -> Result<Done, Refusal> {
        if self.known(name)?.password.is_none() {
            return refuse(format!("{name} has no password, and so no authenticator"));
        }
        self.authenticators.remove(name);
        self.failures.clear_all(name);
        self.passes.end_of(name, |pass| pass.token().is_none());
        self.invite_to_enrol(at, name);
        Ok(Done::to(name, ""))
    }

    /// Where a second factor is required, lets a password alone open a session that is good only for enrolling.
    pub(crate) fn invite_to_enrol(&mut self, at: At, name: &str) {
        if self.is_upgraded() && self.settings.second_factor && !self.has_totp(name) {
            self.invited_until_us.insert(name.to_owned(), at.time_us + INVITATION_US);
        }
    }

    pub(crate) fn must_enrol(&self, pass: &Pass) -> bool {
        self.settings.second_factor
            && pass.is_by_password_alone()
            && self.invited_until_us.contains_key(&pass.account)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Appendix B lists eight digits, of which a code has the last six.
    #[test]
    fn codes_are_those_of_rfc_6238() {
        let secret = TotpSecret(*b"12345678901234567890");
        for (time_s, expected) in [
            (59, "94287082"),
            (1_111_111_109, "07081804"),
            (1_111_111_111, "14050471"),
            (1_234_567_890, "89005924"),
            (2_000_000_000, "69279037"),
            (20_000_000_000, "65353130"),
        ] {
            assert_eq!(Ok(secret.code_at(time_s * 1_000_000)), TotpCode::parse(&expected[2..]));
        }
        assert_eq!(format!("{secret:?}"), "TotpSecret(..)");
    }

    #[test]
    fn a_code_has_exactly_six_digits() {
        assert_eq!(TotpCode::parse("005 924\n"), Ok(TotpCode(5_924)));
        assert_eq!(TotpCode::split_off("象棋7005924"), Some(("象棋7", TotpCode(5_924))));
        for wrong in ["", "5924", "+05924", "0005924", "象棋5924"] {
            assert!(TotpCode::parse(wrong).is_err(), "{wrong}");
        }
    }
}
