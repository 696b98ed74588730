//! Enums whose values people write as words, and the two that everybody shares.

use serde::{Deserialize, Serialize};

/// An enum with one word for each value; `Serialize` and `Deserialize` are the caller's imports.
#[macro_export]
macro_rules! words {
    ($(#[$meta:meta])* $name:ident { $($variant:ident $text:literal),* $(,)? }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum $name { $($variant),* }
        impl $name {
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $text),* }
            }
            pub fn parse(text: &str) -> Option<Self> {
                match text { $($text => Some(Self::$variant),)* _ => None }
            }
            pub const WORDS: &'static [&'static str] = &[$($text),*];
        }
    };
}

words! { Severity { Critical "critical", Major "major", Minor "minor" } }
words! { Condition { Pending "pending", Firing "firing", Clearing "clearing", Cleared "cleared" } }

/// The kind of the one alert that explains many.
pub const OUTAGE: &str = "outage";
