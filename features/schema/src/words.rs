//! Enums whose values people write as words, and the two that everybody shares.

use serde::{Deserialize, Serialize};

/// An enum with one word for each value.
///
/// The long form takes an enum with its own derives, and after a colon the name of the method that gives the word.
/// The short form is public and is stored by serde; `Serialize` and `Deserialize` are the caller's imports.
#[macro_export]
macro_rules! words {
    ($(#[$meta:meta])* $name:ident { $($variant:ident $text:literal),* $(,)? }) => {
        $crate::words! {
            $(#[$meta])*
            #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
            #[serde(rename_all = "snake_case")]
            pub enum $name: as_str { $($variant $text,)* }
        }
    };
    ($(#[$meta:meta])* $vis:vis enum $name:ident: $word:ident {
        $($(#[$variant_meta:meta])* $variant:ident $text:literal,)*
    }) => {
        $(#[$meta])*
        $vis enum $name { $($(#[$variant_meta])* $variant),* }
        impl $name {
            $vis const ALL: [Self; Self::WORDS.len()] = [$(Self::$variant),*];
            $vis const WORDS: &'static [&'static str] = &[$($text),*];
            $vis const fn $word(self) -> &'static str {
                match self { $(Self::$variant => $text),* }
            }
            $vis fn parse(text: &str) -> Option<Self> {
                match text { $($text => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

words! { Severity { Critical "critical", Major "major", Minor "minor" } }
words! { Condition { Pending "pending", Firing "firing", Clearing "clearing", Cleared "cleared" } }

/// The kind of the one alert that explains many.
pub const OUTAGE: &str = "outage";

/// The level of a finding that only asks the resident. It opens no case where nobody can be asked.
pub const RESIDENT_ONLY: u32 = 0;
