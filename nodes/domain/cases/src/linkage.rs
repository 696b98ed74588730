//! The three-level linkage as configuration: who is told at once, and how long each step may take,
//! by kind, severity and time band.
//!
//! No norm gives these times; the defaults are proposals, and every one is a district's to decide.

use super::moment::{LocalTime, Minute};
use crate::triage::DEVICES;
use crate::{CheckInPolicy, Work, linkage_texts as texts};
use schema::Zone;
use schema::{Deadlines, OUTAGE, Severity, Text};
use serde::{Deserialize, Serialize};

/// Levels there are: 1 family and neighbours, 2 the community's grid, 3 the district centre.
pub(super) const LEVELS: u32 = 3;
const BANDS_MAX: usize = 32;
const POLICIES_MAX: usize = 256;
/// Words in one list of a policy.
const WORDS_MAX: usize = 64;
pub(super) const NAME_BYTES_MAX: usize = 128;
/// The longest deadline: what takes longer than a month has none.
const SECONDS_MAX: u32 = 31 * 86_400;
const ATTEMPTS_MAX: u32 = 100;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LinkageError(pub Text);

/// A part of the week with a name, in local time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Band {
    pub name: String,
    pub from: Minute,
    /// May be before `from`: then it goes over midnight.
    pub until: Minute,
    /// 1 Monday to 7 Sunday, of the day it begins on; empty for all.
    #[serde(default)]
    pub days: Vec<u8>,
}

/// Seconds that a step may take, by the level whose turn it is: first 1, then 2, then 3.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepDeadlines {
    pub ack_s: [u32; 3],
    /// From the acknowledgement; past it the acknowledgement counts no longer.
    pub dispatch_s: [u32; 3],
    pub arrive_s: [u32; 3],
    pub feedback_s: [u32; 3],
    pub verify_s: [u32; 3],
}

/// What holds for some alerts; of several that fit the first one counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Policy {
    /// Empty for every kind.
    #[serde(default)]
    pub kinds: Vec<String>,
    #[serde(default)]
    pub severities: Vec<Severity>,
    /// Names of time bands; empty for always.
    #[serde(default)]
    pub bands: Vec<String>,
    /// Levels that are told when the alert is raised.
    #[serde(default = "level_one")]
    pub tell_at_once: Vec<u32>,
    /// Where it is silent, those of the alert rules count.
    #[serde(default)]
    pub deadlines: Option<StepDeadlines>,
}

/// How long notices are tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Delivering {
    /// A notice that failed so often is dead. The usual number sets no limit: see
    /// [`Delivering::ends_by_age`].
    pub attempts_max: u32,
    /// The pause after the first failure; it doubles with each...
    pub pause_s: u32,
    /// ...up to this.
    pub pause_max_s: u32,
    /// A notice that is this old is dead, however often it was tried.
    pub give_up_s: u32,
}

impl Default for Delivering {
    fn default() -> Self {
        Self { attempts_max: 20, pause_s: 1, pause_max_s: 300, give_up_s: 86_400 }
    }
}

impl Delivering {
    /// Whether `give_up_s` alone ends the attempts. The usual number of them is over within an hour, so
    /// whoever stores it has promised a day all the same.
    pub fn ends_by_age(&self) -> bool {
        self.attempts_max == Self::default().attempts_max
    }

    /// The pause after so many failures in a row.
    pub fn pause_after_us(&self, failures: u32) -> i64 {
        let doublings = failures.saturating_sub(1).min(31);
        let pause_s = (u64::from(self.pause_s) << doublings).min(u64::from(self.pause_max_s));
        pause_s as i64 * 1_000_000
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Linkage {
    /// A later one replaces an earlier one; 0 is the built-in one.
    pub version: u32,
    /// A fixed local time in minutes east of UTC. The default, 480, stands for the cluster's zone.
    pub utc_offset_min: i32,
    /// The cluster's, which is stored with its settings.
    #[serde(skip)]
    pub zone: Zone,
    pub bands: Vec<Band>,
    pub policies: Vec<Policy>,
    /// How long verifying and closing may take where no policy says.
    pub verify_s: u32,
    /// The same hazard at the same place within this time of closing reopens the case; 0 for never.
    pub reopen_within_s: u32,
    /// Once the highest level was told, it is reminded this often at the most.
    pub reminder_s: u32,
    /// How long a silence lasts that does not say, and how long one may last.
    pub silence_s: u32,
    pub silence_max_s: u32,
    /// Kinds that are one hazard at one dwelling: the second is added to the case of the first.
    pub same_hazard: Vec<Vec<String>>,
    /// Who is told of a level where nobody is on duty: first level 1, then 2, then 3.
    pub fallback: [String; 3],
    /// Those who were told also hear that it is over.
    pub tell_closed: bool,
    pub delivering: Delivering,
    #[serde(
        serialize_with = "schema::added::serialize",
        deserialize_with = "read_check_in",
        skip_serializing_if = "CheckInPolicy::is_default"
    )]
    pub check_in: CheckInPolicy,
}

/// A form that switches check-ins off sends null.
fn read_check_in<'de, D: serde::Deserializer<'de>>(from: D) -> Result<CheckInPolicy, D::Error> {
    schema::added::deserialize(from).map(Option::unwrap_or_default)
}

fn level_one() -> Vec<u32> {
    vec![1]
}

impl Default for Linkage {
    fn default() -> Self {
        let told = |kinds: &[&str], levels: &[u32]| Policy {
            kinds: kinds.iter().map(|kind| (*kind).to_owned()).collect(),
            tell_at_once: levels.to_vec(),
            ..Policy::default()
        };
        let centre = || "centre".to_owned();
        Self {
            version: 0,
            utc_offset_min: 480,
            zone: Zone::DEFAULT,
            bands: Vec::new(),
            policies: vec![
                told(&["smoke", "gas_leak", "carbon_monoxide", "sos", "no_breath"], &[1, 3]),
                // Devices are not the family's to mend.
                told(&DEVICES, &[2]),
                told(&[OUTAGE], &[3]),
            ],
            verify_s: 86_400,
            reopen_within_s: 900,
            reminder_s: 3_600,
            silence_s: 3_600,
            silence_max_s: 7 * 86_400,
            // Nobody moves, and the door stays shut: one silence. A leak begins as a trace: one leak.
            same_hazard: [["inactivity", "door_not_opened"], ["gas_leak", "gas_trace"]]
                .map(|group| group.map(str::to_owned).to_vec())
                .to_vec(),
            fallback: [centre(), centre(), centre()],
            tell_closed: true,
            delivering: Delivering::default(),
            check_in: CheckInPolicy::default(),
        }
    }
}

impl Linkage {
    /// The policy of an alert at a time.
    pub fn policy(&self, kind: &str, severity: Severity, at_us: i64) -> Option<&Policy> {
        self.policies.iter().find(|policy| {
            (policy.kinds.is_empty() || policy.kinds.iter().any(|each| each == kind))
                && (policy.severities.is_empty() || policy.severities.contains(&severity))
                && self.is_on(&policy.bands, &[], at_us)
        })
    }

    fn local(&self, at_us: i64) -> LocalTime {
        let zone = self.zone.unless_overridden(self.utc_offset_min);
        LocalTime::of(at_us, zone.offset_min(at_us))
    }

    /// Whether a time lies between two times of day.
    pub(super) fn is_between(&self, [from, until]: [Minute; 2], at_us: i64) -> bool {
        self.local(at_us).began_on(from, until).next().is_some()
    }

    /// Whether a time lies in one of these bands, or there are none, on one of these days, or on any. A
    /// band's day is the one on which it began: a night of Thursday ends on Friday.
    pub(super) fn is_on(&self, names: &[String], days: &[u8], at_us: i64) -> bool {
        let local = self.local(at_us);
        let is_of = |days: &[u8], day: u8| days.is_empty() || days.contains(&day);
        if names.is_empty() {
            return is_of(days, local.day);
        }
        let named = |name: &String| self.bands.iter().find(|band| band.name == *name);
        names.iter().filter_map(named).any(|band| {
            let mut began = local.began_on(band.from, band.until);
            began.any(|day| is_of(&band.days, day) && is_of(days, day))
        })
    }

    /// Levels told at once, in order and each once; `level` is the one that the rule names.
    pub fn told_at_once(&self, kind: &str, severity: Severity, level: u32, at_us: i64) -> Vec<u32> {
        let policy = self.policy(kind, severity, at_us);
        let mut levels = policy.map_or_else(level_one, |policy| policy.tell_at_once.clone());
        if level > 1 || levels.is_empty() {
            levels.push(level.clamp(1, LEVELS));
        }
        levels.sort_unstable();
        levels.dedup();
        levels
    }

    /// Seconds until the step after this one is due; none once the case is closed.
    pub fn wait_s(&self, usual: Deadlines, alert: &crate::Alert, at_us: i64) -> Option<u32> {
        let policy = self.policy(&alert.kind, alert.severity, at_us);
        let deadlines = policy.and_then(|policy| policy.deadlines).unwrap_or(StepDeadlines {
            ack_s: [usual.ack_s; 3],
            dispatch_s: [usual.dispatch_s; 3],
            arrive_s: [usual.arrive_s; 3],
            feedback_s: [usual.feedback_s; 3],
            verify_s: [self.verify_s; 3],
        });
        let by_level = match alert.work {
            Work::New | Work::L1Notified => deadlines.ack_s,
            Work::L1Ack => deadlines.dispatch_s,
            Work::Dispatched | Work::EnRoute => deadlines.arrive_s,
            Work::OnSite => deadlines.feedback_s,
            Work::Feedback | Work::Verified => deadlines.verify_s,
            Work::Closed => return None,
        };
        let level = alert.turn.clamp(1, LEVELS) as usize - 1;
        // At least a second, so that a deadline of 0 cannot fire for ever at one instant.
        Some(by_level[level].clamp(1, SECONDS_MAX))
    }

    /// The kinds that are the same hazard as this one, itself left out.
    pub fn same_hazard_as<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a str> {
        let groups =
            self.same_hazard.iter().filter(move |group| group.iter().any(|each| each == kind));
        groups.flatten().map(String::as_str).filter(move |each| *each != kind)
    }

    /// Refuses what could not be followed; says what to write instead.
    pub fn check(&self) -> Result<(), LinkageError> {
        let fail = |said: Text| Err(LinkageError(said));
        // The smallest number of all has no opposite and passes: what the log takes stays as released.
        if self.utc_offset_min.wrapping_abs() > 14 * 60 {
            return fail(texts::linkage_utc_offset(self.utc_offset_min));
        }
        for (what, count, limit) in [
            ("bands", self.bands.len(), BANDS_MAX),
            ("policies", self.policies.len(), POLICIES_MAX),
            ("same_hazard", self.same_hazard.len(), WORDS_MAX),
        ] {
            if count > limit {
                return fail(texts::linkage_too_many(what, limit, count));
            }
        }
        for band in &self.bands {
            check_name("a band's name", &band.name)?;
            check_days(&band.days)?;
            if self.bands.iter().filter(|other| other.name == band.name).count() > 1 {
                return fail(texts::linkage_bands_same(&band.name));
            }
        }
        for (at, policy) in self.policies.iter().enumerate() {
            self.check_policy(policy)
                .map_err(|error| LinkageError(texts::linkage_policy_refused(at + 1, error.0)))?;
        }
        for each in self.same_hazard.iter().flatten() {
            check_name("a kind", each)?;
        }
        for each in &self.fallback {
            check_name("a fallback recipient", each)?;
        }
        let delivering = &self.delivering;
        if !(1..=ATTEMPTS_MAX).contains(&delivering.attempts_max) {
            return fail(texts::linkage_attempts(ATTEMPTS_MAX));
        }
        if delivering.pause_s == 0
            || delivering.pause_max_s < delivering.pause_s
            || !(1..=SECONDS_MAX).contains(&delivering.give_up_s)
        {
            return fail(texts::linkage_pauses());
        }
        if self.reminder_s < 60 {
            return fail(texts::linkage_reminder());
        }
        self.check_in.check()
    }

    fn check_policy(&self, policy: &Policy) -> Result<(), LinkageError> {
        if policy.kinds.len().max(policy.bands.len()).max(policy.tell_at_once.len()) > WORDS_MAX {
            return Err(LinkageError(texts::linkage_list_too_long(WORDS_MAX)));
        }
        for kind in &policy.kinds {
            check_name("a kind", kind)?;
        }
        self.check_bands(&policy.bands)?;
        if let Some(level) = policy.tell_at_once.iter().find(|level| !(1..=LEVELS).contains(level))
        {
            return Err(LinkageError(texts::linkage_level_unknown(*level)));
        }
        let Some(deadlines) = &policy.deadlines else { return Ok(()) };
        for (name, seconds) in [
            ("ack_s", deadlines.ack_s),
            ("dispatch_s", deadlines.dispatch_s),
            ("arrive_s", deadlines.arrive_s),
            ("feedback_s", deadlines.feedback_s),
            ("verify_s", deadlines.verify_s),
        ] {
            if seconds.iter().any(|each| !(1..=SECONDS_MAX).contains(each)) {
                return Err(LinkageError(texts::linkage_deadline(name)));
            }
        }
        Ok(())
    }

    pub(super) fn check_bands(&self, names: &[String]) -> Result<(), LinkageError> {
        let unknown = names.iter().find(|name| self.bands.iter().all(|band| band.name != **name));
        unknown.map_or(Ok(()), |name| Err(LinkageError(texts::linkage_band_unknown(name))))
    }
}

pub(super) fn check_name(what: &str, name: &str) -> Result<(), LinkageError> {
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
        let said = texts::linkage_name(what, NAME_BYTES_MAX, name);
        return Err(LinkageError(said));
    }
    Ok(())
}

pub(super) fn check_days(days: &[u8]) -> Result<(), LinkageError> {
    if days.len() > 7 || days.iter().any(|day| !(1..=7).contains(day)) {
        return Err(LinkageError(texts::linkage_days()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"
version = 3
reopen_within_s = 600

[[bands]]
name = "night"
from = "22:00"
until = "06:00"

[[policies]]
kinds = ["fall"]
bands = ["night"]
tell_at_once = [1, 2]
[policies.deadlines]
ack_s = [60, 180, 300]
dispatch_s = [180, 180, 180]
arrive_s = [900, 900, 900]
feedback_s = [3600, 3600, 3600]
verify_s = [86400, 86400, 86400]

[[policies]]
severities = ["critical"]
tell_at_once = [1, 3]
"#;
    /// 2026-01-31T12:00:00+08:00.
    const NOON_US: i64 = 1_769_832_000_000_000;
    const HALF_DAY_US: i64 = 43_200_000_000;

    #[test]
    fn a_policy_is_found_by_kind_severity_and_band() {
        let linkage: Linkage = toml::from_str(TEXT).unwrap();
        linkage.check().unwrap();
        let told =
            |kind, severity, level, at_us| linkage.told_at_once(kind, severity, level, at_us);
        assert_eq!(told("fall", Severity::Major, 1, NOON_US), [1]);
        assert_eq!(told("fall", Severity::Major, 1, NOON_US + HALF_DAY_US), [1, 2]);
        assert_eq!(told("smoke", Severity::Critical, 1, NOON_US), [1, 3]);
        assert_eq!(told("water_leak", Severity::Minor, 1, NOON_US), [1]);
        assert_eq!(told("water_leak", Severity::Minor, 3, NOON_US), [1, 3]);
        let own = Linkage::default();
        assert_eq!(own.told_at_once("sos", Severity::Critical, 1, NOON_US), [1, 3]);
        assert_eq!(own.told_at_once("battery_low", Severity::Minor, 1, NOON_US), [2]);
        assert_eq!(own.told_at_once("fall", Severity::Major, 1, NOON_US), [1]);
    }

    #[test]
    fn what_cannot_be_followed_is_refused() {
        let refused = |from: &str, to: &str| {
            let linkage: Linkage = toml::from_str(&TEXT.replace(from, to)).unwrap();
            linkage.check().unwrap_err().to_string()
        };
        assert!(refused("bands = [\"night\"]", "bands = [\"noon\"]").contains("noon"));
        assert!(refused("tell_at_once = [1, 3]", "tell_at_once = [4]").contains("level 4"));
        assert!(refused("ack_s = [60,", "ack_s = [0,").contains("policy 1: ack_s"));
        assert!(refused("version = 3", "reminder_s = 1").contains("reminder_s"));
        assert!(toml::from_str::<Linkage>("verison = 1").is_err());
        Linkage::default().check().unwrap();
    }

    #[test]
    fn the_same_hazard_is_a_matter_of_configuration() {
        let group = vec!["sos".to_owned(), "fall".to_owned()];
        let linkage = Linkage { same_hazard: vec![group], ..Linkage::default() };
        assert_eq!(linkage.same_hazard_as("sos").collect::<Vec<_>>(), ["fall"]);
        assert_eq!(linkage.same_hazard_as("gas_leak").count(), 0);
        let own = Linkage::default();
        assert_eq!(own.same_hazard_as("gas_trace").collect::<Vec<_>>(), ["gas_leak"]);
    }
}
