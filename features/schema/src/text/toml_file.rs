//! Reads the TOML that people write, and says in one line what is wrong with it.

use super::Text;
use serde::de::DeserializeOwned;

/// The parser's message quotes the file, whose words may have any length.
const CAUSE_CHARS_MAX: usize = 600;

crate::messages! {
    toml_line(line, cause): "line {line}: {cause}", zh: "第 {line} 行：{cause}";
    toml_syntax(why): "{why}", zh: "写法有误。每行应为 名称 = 值；文字和中文名称须加半角引号，括号须成对，名称不能重复";
    toml_unknown_key(why, key, known): "{why}", zh: "没有“{key}”这一项。可用的有：{known}";
    toml_unknown_value(why, value, known): "{why}", zh: "不能填“{value}”。可填的有：{known}";
    toml_missing_key(why, key): "{why}", zh: "缺少“{key}”这一项";
    toml_wrong_type(why): "{why}", zh: "值的类型或范围不对：文字须加引号，数字不加，多个值写在 [ ] 中";
}

/// An error names its line.
pub fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, Text> {
    toml::from_str(text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let why: String = error.message().chars().take(CAUSE_CHARS_MAX).collect();
        let cause = toml_cause(text, &why.replace(char::is_control, " "));
        toml_line(before.split('\n').count(), cause)
    })
}

/// The parser's message about `text`, with its Chinese. Serde's errors have no kind, so its wording stands for one.
pub fn toml_cause(text: &str, why: &str) -> Text {
    if text.parse::<toml::Table>().is_err() {
        return toml_syntax(why);
    }
    let mut quoted = why.split('`').skip(1).step_by(2);
    let (word, known) = (quoted.next().unwrap_or_default(), quoted.collect::<Vec<_>>().join("、"));
    let mut words = why.split([' ', ':']);
    match (words.next(), words.next()) {
        (Some("unknown"), Some("field")) => toml_unknown_key(why, word, known),
        (Some("unknown"), Some("variant")) => toml_unknown_value(why, word, known),
        (Some("missing"), Some("field")) => toml_missing_key(why, word),
        (Some("invalid"), Some("type" | "value" | "length")) => toml_wrong_type(why),
        _ => why.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::Language;

    #[derive(Debug, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct File {
        days: u8,
        class: Option<crate::Class>,
    }

    #[test]
    fn each_kind_of_mistake_has_its_line_in_both_languages() {
        let read: File = from_toml("days = 3").unwrap();
        assert_eq!((read.days, read.class), (3, None));
        for (text, english, chinese) in [
            ("\ndays = ", "line 2: ", "第 2 行：写法有误"),
            (
                "\n\ndyas = 1",
                "line 3: unknown field `dyas`",
                "第 3 行：没有“dyas”这一项。可用的有：days、class",
            ),
            (
                "days = 1\nclass = 'x'",
                "line 2: unknown variant `x`",
                "第 2 行：不能填“x”。可填的有：open、",
            ),
            ("", "line 1: missing field `days`", "第 1 行：缺少“days”这一项"),
            ("days = '1'", "line 1: invalid type", "第 1 行：值的类型或范围不对"),
            ("days = 256", "line 1: invalid value", "第 1 行：值的类型或范围不对"),
        ] {
            let error = from_toml::<File>(text).unwrap_err();
            assert!(error.starts_with(english), "{error}");
            assert!(error.render(Language::Chinese).starts_with(chinese), "{error}");
        }
    }
}
