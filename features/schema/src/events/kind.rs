//! What an event can be about.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::device_alarm::DEVICE_ALARMS;
use crate::nearest::nearest;

/// The codes below are kept for built-in kinds.
const FIRST_DECLARED: u16 = 64;
const FIRST_ALARM: u16 = 40;
/// Version 1.1 stored codes in a byte and gave the upper half other meanings, so no kind has those.
const RESERVED: std::ops::Range<u16> = 128..256;

/// The code of a declared kind or a selection, by its position.
const fn declared_code(at: u16) -> u16 {
    let code = FIRST_DECLARED + at;
    if code < RESERVED.start { code } else { code + (RESERVED.end - RESERVED.start) }
}

macro_rules! kinds {
    ($($name:ident $text:literal),* $(,)?) => {
        /// What an event is about. A kind is stored as its place in this list: new ones go last.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Kind {
            $(#[serde(rename = $text)] $name,)*
            /// A kind that the site has declared, by its position in [`crate::Kinds`].
            Declared(u16),
            /// A [`crate::DeviceAlarm`], by its position.
            Alarm(u8),
        }

        /// Numbers the built-in kinds.
        enum Code { $($name),* }

        impl Kind {
            /// Every built-in kind that views can name, in stored order.
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// The name of a built-in kind. [`crate::Kinds::name`] knows the declared ones too.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)*
                    Self::Declared(_) => "declared",
                    Self::Alarm(at) => DEVICE_ALARMS[at as usize].name,
                }
            }

            /// The stored form, below [`Kind::CODES`].
            #[inline]
            pub const fn code(self) -> u16 {
                match self {
                    $(Self::$name => Code::$name as u16,)*
                    Self::Declared(at) => declared_code(at),
                    Self::Alarm(at) => FIRST_ALARM + at as u16,
                }
            }

            pub(crate) fn named(text: &str) -> Option<Self> {
                match text {
                    $($text => Some(Self::$name),)*
                    _ => Self::device_alarms().find(|(_, it)| it.name == text).map(|(kind, _)| kind),
                }
            }
        }
    };
}

kinds! {
    Door "door", Motion "motion", Smoke "smoke", Gas "gas", Co "co", Respiration "respiration",
    HeartRate "heart_rate", Bed "bed", Water "water", Heartbeat "heartbeat", Battery "battery", Sos "sos",
    Meal "meal", Temperature "temperature", Humidity "humidity", Light "light", Contact "contact",
    Pressure "pressure", GaitSpeed "gait_speed", Steps "steps", Fall "fall", Help "help", Offline "offline",
    Tamper "tamper", Acceleration "acceleration",
}

crate::words! {
    /// What a reading describes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Subject: as_str {
        /// One person: the wearer of the device, or the sleeper in the bed.
        Body "body",
        /// The dwelling or its equipment, and so everybody who lives there.
        Place "place",
    }
}

impl Kind {
    /// How many kinds a site can declare.
    pub const DECLARED_MAX: usize = 4_096;
    /// How many selections of records the views can read. Their positions follow those of the declared kinds.
    pub const SELECTIONS_MAX: usize = 2_048;
    /// Every code is less.
    pub const CODES: usize = declared_code(Self::POSITIONS) as usize;
    /// The size of a table that is indexed by built-in kind.
    pub const BUILT_IN_CODES: usize = FIRST_DECLARED as usize;
    const POSITIONS: u16 = (Self::DECLARED_MAX + Self::SELECTIONS_MAX) as u16;

    /// [`Kind::code`] as an index.
    #[inline]
    pub const fn index(self) -> usize {
        self.code() as usize
    }

    /// What a built-in kind describes. [`crate::Kinds::subject`] knows the declared ones too.
    #[inline]
    pub const fn subject(self) -> Subject {
        match self {
            Self::Respiration
            | Self::HeartRate
            | Self::Bed
            | Self::GaitSpeed
            | Self::Steps
            | Self::Fall
            | Self::Sos
            | Self::Help
            | Self::Acceleration => Subject::Body,
            Self::Alarm(at) => DEVICE_ALARMS[at as usize].measures.subject(),
            _ => Subject::Place,
        }
    }

    /// [`Self::ALL`] and the device alarms.
    pub fn built_in() -> impl Iterator<Item = Self> {
        Self::ALL.iter().copied().chain(Self::device_alarms().map(|(kind, _)| kind))
    }

    pub fn from_code(code: u16) -> Option<Self> {
        if code < FIRST_ALARM {
            Self::ALL.get(usize::from(code)).copied()
        } else if code < FIRST_DECLARED {
            Some(Self::Alarm((code - FIRST_ALARM) as u8)).filter(|it| it.device_alarm().is_some())
        } else if code < RESERVED.start {
            Some(Self::Declared(code - FIRST_DECLARED))
        } else {
            let at = code.checked_sub(RESERVED.end)? + (RESERVED.start - FIRST_DECLARED);
            (at < Self::POSITIONS).then_some(Self::Declared(at))
        }
    }
}

/// Some kinds, or all that there are and will be.
#[derive(Clone, Debug, Default)]
pub struct KindSet {
    is_all: bool,
    by_code: Vec<bool>,
}

impl KindSet {
    /// `None` is every kind.
    pub fn insert(&mut self, kind: Option<Kind>) {
        let Some(kind) = kind else {
            self.is_all = true;
            return;
        };
        self.by_code.resize(self.by_code.len().max(kind.index() + 1), false);
        self.by_code[kind.index()] = true;
    }

    /// Takes a [`Kind::code`].
    #[inline]
    pub fn contains(&self, code: u16) -> bool {
        self.is_all || self.by_code.get(usize::from(code)).is_some_and(|it| *it)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.as_str())
    }
}

/// A kind that nobody here knows, with the known one it is nearest to.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("kind {kind:?} is unknown: the nearest known kind is {nearest:?}")]
pub struct UnknownKind {
    pub kind: String,
    pub nearest: String,
}

impl UnknownKind {
    #[cold]
    pub(crate) fn among<'a>(text: &str, declared: impl IntoIterator<Item = &'a str>) -> Self {
        // An error must stay one short line, whatever was sent.
        let kind: String = text.chars().take(64).collect();
        let builtin = Kind::built_in().map(|known| -> &'a str { known.as_str() });
        let nearest = nearest(&kind, builtin.chain(declared)).to_owned();
        Self { kind, nearest }
    }
}

impl FromStr for Kind {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Self, UnknownKind> {
        Self::named(text).ok_or_else(|| UnknownKind::among(text, []))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_codes_lead_back() {
        assert_eq!(Kind::ALL.len(), 25);
        for (code, kind) in Kind::ALL.iter().enumerate() {
            assert_eq!(kind.as_str().parse(), Ok(*kind));
            assert_eq!(Kind::from_code(code as u16), Some(*kind));
            assert_eq!(usize::from(kind.code()), code);
        }
        for kind in (0..Kind::POSITIONS).map(Kind::Declared) {
            assert_eq!(Kind::from_code(kind.code()), Some(kind));
        }
        assert_eq!([0, 63, 64].map(|at| Kind::Declared(at).code()), [64, 127, 256]);
        assert_eq!([128, 255, Kind::CODES as u16, u16::MAX].map(Kind::from_code), [None; 4]);
    }

    #[test]
    fn an_unknown_kind_names_its_neighbour() {
        let said = "heartrate".parse::<Kind>().unwrap_err();
        assert_eq!(said.nearest, "heart_rate");
        let long = "x".repeat(5000).parse::<Kind>().unwrap_err().to_string();
        assert!(long.len() < 200, "{long}");
    }
}
