//! The declared messages of all crates, and the languages in which they are written.

use crate::dictionary;
use std::collections::BTreeMap;
use std::sync::LazyLock;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    /// What programs, tables and the command line get.
    #[default]
    English,
    /// English for a screen, without advice on commands and options.
    ScreenEnglish,
    Chinese,
}

impl Language {
    pub(super) fn punctuate(self, separator: &str) -> String {
        match (self, separator) {
            (Self::Chinese, ", ") => "，",
            (Self::Chinese, "; ") => "；",
            (Self::Chinese, ": ") => "：",
            (Self::Chinese, " and ") => "和",
            (Self::Chinese, " or ") => "或",
            _ => separator,
        }
        .to_owned()
    }

    pub(super) fn label<'a>(self, table: &str, column: &str, value: &'a str) -> &'a str {
        let described =
            (self == Self::Chinese).then(|| dictionary::column(table, column)).flatten();
        let code = described.and_then(|it| it.codes.iter().find(|code| code.value == value));
        code.map_or(value, |it| &it.words.zh)
    }
}

/// One line of [`messages!`](crate::messages).
#[derive(Debug)]
pub struct Message {
    /// What is stored. No two messages have the same.
    pub name: &'static str,
    /// The name, unless this is a second wording of another error.
    pub code: &'static str,
    /// Returns `None` for another number of fields than it has.
    pub render: fn(Language, &[String]) -> Option<String>,
}

inventory::collect!(Message);

impl Message {
    pub(super) fn find(name: &str) -> Option<&'static Self> {
        static BY_NAME: LazyLock<BTreeMap<&str, &Message>> =
            LazyLock::new(|| inventory::iter::<Message>().map(|it| (it.name, it)).collect());
        BY_NAME.get(name).copied()
    }
}

/// Declares messages. Each becomes a function of its fields that returns a [`Text`](crate::Text).
///
/// ```text
/// schema::messages! {
///     source_exists(name): "source {name} exists", zh: "已有名为 {name} 的数据源";
///     home_differs(): "this is another home: use `hearth move`", zh: "这是另一处住址", screen: "This is another home.";
///     resident_unknown(key) as resident_not_found: "no resident {key:?}", zh: "没有居民 {key}";
///     waited(seconds): "after {seconds} s", zh: ("{}后", duration(seconds));
/// }
/// ```
///
/// A template is the string of a `format!`, or all its arguments in parentheses. There each field is a `&String` that
/// is in the same language already. A stored message keeps its name and its fields for ever; its wording may change.
#[macro_export]
macro_rules! messages {
    (@format ($($arguments:tt)*)) => { format!($($arguments)*) };
    (@format $template:literal) => { format!($template) };
    (@code $name:ident) => { stringify!($name) };
    (@code $name:ident $code:ident) => { stringify!($code) };
    ($(
        $(#[$doc:meta])* $name:ident($($field:ident),* $(,)?) $(as $code:ident)?:
            $english:tt, zh: $chinese:tt $(, screen: $screen:tt)?;
    )*) => {$(
        $(#[$doc])*
        #[allow(unreachable_pub, clippy::too_many_arguments, reason = "one declaration for every crate")]
        pub fn $name($($field: impl Into<$crate::Text>),*) -> $crate::Text {
            $crate::Text::message(stringify!($name), vec![$($field.into()),*])
        }

        $crate::text::submit!($crate::text::Message {
            name: stringify!($name),
            code: $crate::messages!(@code $name $($code)?),
            render: |language, fields| {
                let [$($field),*] = fields else { return None };
                Some(match language {
                    $crate::text::Language::Chinese => $crate::messages!(@format $chinese),
                    $($crate::text::Language::ScreenEnglish => $crate::messages!(@format $screen),)?
                    _ => $crate::messages!(@format $english),
                })
            },
        });
    )*};
}
