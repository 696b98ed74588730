//! How strictly a site keeps its doors.

use crate::check::{invalid, missing};
use crate::messages;
use crate::network::Network;
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const NETWORKS_MAX: usize = 32;
/// No wait after failed sign-ins is longer.
const DELAY_S_MAX: u32 = 1_800;
/// Whatever the settings say, a password is read whole up to here.
const PASSWORD_BYTES_MAX: usize = 1_024;
/// Fewer different letters are no password, however long it is.
const DIFFERENT_MIN: usize = 5;
/// What people try first, without its digits and signs.
const EXPECTED: &str = include_str!("expected.txt");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// A sign-in ends after so many minutes without a call,
    pub idle_min: u32,
    /// and after so many hours in any case.
    pub sign_in_h: u32,
    /// Letters that a password has at least.
    pub password_letters: u32,
    /// How many of small letters, capitals, digits and signs it has.
    pub password_kinds: u32,
    /// After so many days it has to be changed; 0: never.
    pub password_days: u32,
    /// From so many failed sign-ins on, whoever tries has to wait: first so long, then twice as long each time.
    pub tries: u32,
    pub first_delay_s: u32,
    /// People show something beside their password: a one-time code, a certificate, or what their provider vouches for.
    pub second_factor: bool,
    /// Who operates the machines, who administers accounts and who audits are different people.
    pub separate_duties: bool,
    /// What widens rights takes two who administer.
    pub four_eyes: bool,
    /// Where accounts are administered from; empty: from anywhere.
    pub admin_from: Vec<Network>,
    /// How long somebody's portrait stays open in an emergency.
    pub glass_min: u32,
}

impl Default for Settings {
    /// As NIST SP 800-63B-4 has it for the second level of assurance, where passwords stand alone.
    fn default() -> Self {
        Self {
            idle_min: 60,
            sign_in_h: 24,
            password_letters: 15,
            password_kinds: 0,
            password_days: 0,
            tries: 5,
            first_delay_s: 1,
            second_factor: false,
            separate_duties: false,
            four_eyes: false,
            admin_from: Vec::new(),
            glass_min: 60,
        }
    }
}

impl Settings {
    pub const PRESETS: [&str; 2] = ["nist", "dengbao-3"];

    pub fn of_preset(name: &str) -> Result<Self, Refusal> {
        match name {
            "nist" => Ok(Self::default()),
            // What inspections of GB/T 22239-2019, level 3, ask for.
            "dengbao-3" => Ok(Self {
                idle_min: 30,
                sign_in_h: 12,
                password_letters: 8,
                password_kinds: 4,
                password_days: 90,
                tries: 5,
                first_delay_s: DELAY_S_MAX,
                second_factor: true,
                separate_duties: true,
                ..Self::default()
            }),
            other => {
                missing(format!("no preset {other:?}: there are {}", Self::PRESETS.join(", ")))
            }
        }
    }

    pub(crate) fn check(&self) -> Result<(), Refusal> {
        for (what, value, least, most) in [
            ("idle_min", self.idle_min, 1, 1_440),
            ("sign_in_h", self.sign_in_h, 1, 720),
            ("password_letters", self.password_letters, 8, 64),
            ("password_kinds", self.password_kinds, 0, 4),
            ("password_days", self.password_days, 0, 3_650),
            ("tries", self.tries, 1, 100),
            ("first_delay_s", self.first_delay_s, 1, DELAY_S_MAX),
            ("glass_min", self.glass_min, 5, 1_440),
        ] {
            if !(least..=most).contains(&value) {
                return invalid(format!("{what} is {least} to {most}, not {value}"));
            }
        }
        if self.admin_from.len() > NETWORKS_MAX {
            return invalid(format!("admin_from has {NETWORKS_MAX} networks at most"));
        }
        self.admin_from.iter().try_for_each(Network::check)
    }

    /// How long somebody waits after so many failures in a row.
    pub(crate) fn delay_us(&self, failures: u32) -> Option<i64> {
        let beyond = failures.checked_sub(self.tries)?;
        Some((i64::from(self.first_delay_s) << beyond.min(16)).min(DELAY_S_MAX.into()) * 1_000_000)
    }

    /// Whether somebody may have this password. Asked by the door that makes a hash of it.
    pub fn takes_password(&self, account: &str, password: &str) -> Result<(), Refusal> {
        let letters = password.chars().count();
        if password.len() > PASSWORD_BYTES_MAX {
            return invalid(format!("a password has {PASSWORD_BYTES_MAX} bytes at most"));
        }
        if letters < self.password_letters as usize {
            let least = self.password_letters;
            return invalid(messages::password_too_short(least, letters));
        }
        let kinds = kinds(password);
        if kinds < self.password_kinds {
            let wanted = self.password_kinds;
            return invalid(messages::password_too_simple(wanted, kinds));
        }
        if is_expected(account, password) {
            return invalid(messages::password_too_common());
        }
        Ok(())
    }
}

fn kinds(password: &str) -> u32 {
    let has = |is: fn(char) -> bool| u32::from(password.chars().any(is));
    has(char::is_lowercase)
        + has(char::is_uppercase)
        + has(char::is_numeric)
        + has(|letter| !letter.is_alphanumeric())
}

/// Whether little is left of it beside the account's name or a word that everybody thinks of.
fn is_expected(account: &str, password: &str) -> bool {
    let bare = |text: &str| -> String {
        text.chars().filter(|letter| letter.is_alphabetic()).flat_map(char::to_lowercase).collect()
    };
    let different: BTreeSet<char> = password.chars().collect();
    let word = bare(password);
    let is_name = !word.is_empty() && word == bare(account);
    different.len() < DIFFERENT_MIN || is_name || EXPECTED.lines().any(|known| known == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(settings: &Settings, password: &str) -> String {
        settings
            .takes_password("wang.li", password)
            .map_or_else(|no| no.to_string(), |()| "yes".to_owned())
    }

    #[test]
    fn presets_are_as_their_sources_say() {
        let nist = Settings::of_preset("nist").unwrap();
        assert_eq!((nist.idle_min, nist.sign_in_h, nist.password_letters), (60, 24, 15));
        assert_eq!((nist.password_kinds, nist.password_days), (0, 0));
        let strict = Settings::of_preset("dengbao-3").unwrap();
        assert_eq!((strict.idle_min, strict.tries, strict.first_delay_s), (30, 5, 1_800));
        assert_eq!(
            (strict.password_letters, strict.password_kinds, strict.password_days),
            (8, 4, 90)
        );
        assert!(strict.second_factor && strict.separate_duties);
        for name in Settings::PRESETS {
            Settings::of_preset(name).unwrap().check().unwrap();
        }
        let refused = Settings::of_preset("dengbao").unwrap_err().to_string();
        assert_eq!(refused, "no preset \"dengbao\": there are nist, dengbao-3");
    }

    #[test]
    fn settings_have_limits() {
        let wrong = Settings { idle_min: 0, ..Settings::default() };
        assert_eq!(wrong.check().unwrap_err().to_string(), "idle_min is 1 to 1440, not 0");
        let wrong = Settings { glass_min: 1_441, ..Settings::default() };
        assert!(wrong.check().is_err());
    }

    #[test]
    fn a_password_is_long_or_mixed_and_no_word_that_everybody_tries() {
        let nist = Settings::default();
        assert_eq!(said(&nist, "three old men play chess"), "yes");
        assert_eq!(said(&nist, "三位老人每天下午在公园里下象棋"), "yes");
        assert!(said(&nist, "Xk7$pq").contains("15 letters or more, this one has 6"));
        assert!(said(&nist, "Wang-Li-2026-12-21").contains("first that others try"));
        assert!(said(&nist, "password1234567890").contains("first that others try"));
        assert!(said(&nist, "12121212121212121212").contains("first that others try"));
        let strict = Settings::of_preset("dengbao-3").unwrap();
        assert_eq!(said(&strict, "Xk7$pq!w"), "yes");
        assert!(said(&strict, "xk7$pq!w").contains("this one has 3"));
        assert!(
            said(&strict, "P@ssw0rd").contains("first that others try"),
            "{}",
            said(&strict, "P@ssw0rd")
        );
    }
}
