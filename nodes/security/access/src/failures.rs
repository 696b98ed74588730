//! Failed sign-ins, by whom and where they were tried from. Also of names that nobody has: who tries names learns
//! nothing of which there are.

use crate::network::place;
use crate::settings::Settings;
use core::net::IpAddr;
use imbl::{OrdMap, OrdSet};
use schema::calendar::SetBack;
use serde::{Deserialize, Serialize};

/// Past this the oldest are forgotten.
const KEPT: usize = 65_536;
const FORGOTTEN_AFTER_US: i64 = 24 * 3_600 * 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Failed {
    times: u32,
    last_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Failures {
    known: OrdMap<(String, IpAddr), Failed>,
    by_time: OrdSet<(i64, String, IpAddr)>,
}

impl Failures {
    /// How often this failed, and until when who tries has to wait.
    pub(crate) fn wait(&self, settings: &Settings, name: &str, from: IpAddr) -> Option<(u32, i64)> {
        let failed = self.known.get(&(name.to_owned(), place(from)))?;
        Some((failed.times, failed.last_us.saturating_add(settings.delay_us(failed.times)?)))
    }

    pub(crate) fn add(&mut self, name: &str, from: IpAddr, at_us: i64) {
        while let Some((last_us, name, from)) = self.by_time.get_min().cloned() {
            if self.known.len() < KEPT && at_us.saturating_sub(last_us) < FORGOTTEN_AFTER_US {
                break;
            }
            self.forget(&(name, from));
        }
        let key = (name.to_owned(), place(from));
        let times = self.known.get(&key).map_or(0, |failed| failed.times).saturating_add(1);
        self.forget(&key);
        self.by_time.insert((at_us, key.0.clone(), key.1));
        self.known.insert(key, Failed { times, last_us: at_us });
    }

    /// A sign-in has come through.
    pub(crate) fn clear(&mut self, name: &str, from: IpAddr) {
        self.forget(&(name.to_owned(), place(from)));
    }

    /// Wherever they came from.
    pub(crate) fn clear_all(&mut self, name: &str) {
        let first = (name.to_owned(), IpAddr::from([0, 0, 0, 0]));
        let own = self.known.range(first..).map(|(key, _)| key).take_while(|(of, _)| of == name);
        for key in own.cloned().collect::<Vec<_>>() {
            self.forget(&key);
        }
    }

    pub(crate) fn set_back(&mut self, back: SetBack) {
        for (mut at_us, name, from) in std::mem::take(&mut self.by_time) {
            back.shift(&mut at_us);
            if let Some(failed) = self.known.get_mut(&(name.clone(), from)) {
                failed.last_us = at_us;
            }
            self.by_time.insert((at_us, name, from));
        }
    }

    fn forget(&mut self, key: &(String, IpAddr)) {
        if let Some(failed) = self.known.remove(key) {
            self.by_time.remove(&(failed.last_us, key.0.clone(), key.1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000;

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn the_wait_doubles_from_the_fifth_try_up_to_half_an_hour() {
        let (mut failures, settings) = (Failures::default(), Settings::default());
        let from = address("10.0.0.7");
        let mut waits = Vec::new();
        for _ in 0..18 {
            failures.add("wang", from, 0);
            waits.push(
                failures.wait(&settings, "wang", from).map_or(0, |(_, until_us)| until_us / SECOND),
            );
        }
        assert_eq!(waits[..8], [0, 0, 0, 0, 1, 2, 4, 8]);
        assert_eq!(waits[14..], [1_024, 1_800, 1_800, 1_800]);
        assert_eq!(failures.wait(&settings, "wang", address("10.0.0.8")), None, "another address");
        assert_eq!(failures.wait(&settings, "li", from), None, "another account");
        let strict = Settings::of_preset("dengbao-3").unwrap();
        assert_eq!(failures.wait(&strict, "wang", from), Some((18, 1_800 * SECOND)));
        failures.clear_all("wang");
        assert_eq!(failures, Failures::default());
    }

    #[test]
    fn a_wait_keeps_its_length_when_the_log_is_set_back() {
        let (mut failures, from, ahead_us) =
            (Failures::default(), address("10.0.0.7"), 86_400 * SECOND);
        (0..7).for_each(|_| failures.add("wang", from, ahead_us));
        failures.set_back(SetBack { from_us: ahead_us + SECOND, to_us: 10 * SECOND });
        assert_eq!(failures.wait(&Settings::default(), "wang", from), Some((7, 13 * SECOND)));
        failures.clear("wang", from);
        assert_eq!(failures, Failures::default());
    }

    #[test]
    fn who_tries_many_names_fills_nothing() {
        let mut failures = Failures::default();
        for at in 0..KEPT as i64 + 10 {
            failures.add(&format!("name-{at}"), address("10.0.0.7"), at);
        }
        assert_eq!((failures.known.len(), failures.by_time.len()), (KEPT, KEPT));
        failures.add("late", address("::1"), 2 * FORGOTTEN_AFTER_US);
        assert_eq!((failures.known.len(), failures.by_time.len()), (1, 1));
    }
}
