//! Gives an error its code as it leaves the node.
//!
//! A declared [`ErrorCode`] comes first. The offices' refusals are stored as text in the replicated state, so their
//! codes and arguments are found from the text, in `messages.json`.

use crate::short::short;
use proto::error_code::{self, CODE_HEADER, ErrorCode, RETRY_HEADER};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// Clients limit all headers of a response to 8 KiB, and the text is among them.
const ARGUMENTS_BYTES_MAX: usize = 1_024;

#[derive(Default, Deserialize)]
struct Catalogue {
    subjects: BTreeMap<String, Vec<Message>>,
}

#[derive(Deserialize)]
struct Message {
    code: Option<String>,
    text: String,
    zh: String,
}

impl Message {
    fn parts(&self) -> Vec<String> {
        self.text.split(['{', '}']).step_by(2).map(str::to_owned).collect()
    }
}

static CATALOGUE: LazyLock<Catalogue> =
    LazyLock::new(|| serde_json::from_str(include_str!("../messages.json")).unwrap_or_default());

/// A message of one subject in Chinese, if the catalogue has it.
pub fn in_chinese(subject: &str, text: &str) -> Option<String> {
    let mut all = CATALOGUE
        .subjects
        .get(subject)?
        .iter()
        .filter(|it| text.starts_with(it.text.split('{').next().unwrap_or_default()));
    let (message, mut found) = all.find_map(|it| Some((it, arguments(&it.parts(), text)?)))?;
    for (argument, kind) in found.iter_mut().zip(message.text.split(['{', '}']).skip(1).step_by(2))
    {
        if let Some(inner) = (kind == "*").then(|| in_chinese(subject, argument)).flatten() {
            *argument = inner;
        }
    }
    let mut parts = message.zh.split('$');
    let start = parts.next()?.to_owned();
    parts.try_fold(start, |all, part| {
        let (number, rest) = part.split_at_checked(1)?;
        Some(all + found.get(number.parse::<usize>().ok()?.checked_sub(1)?)?.as_str() + rest)
    })
}

struct Template {
    code: String,
    /// The fixed parts of the text. An argument stands between two parts.
    parts: Vec<String>,
    /// Without the advice at the end.
    argument_count: usize,
}

static TEMPLATES: LazyLock<Vec<Template>> = LazyLock::new(|| {
    let template = |it: &Message| {
        Some(Template {
            code: it.code.clone()?,
            parts: it.parts(),
            argument_count: it.text.trim_end_matches("{advice}").matches('{').count(),
        })
    };
    let mut all: Vec<_> = CATALOGUE.subjects.values().flatten().filter_map(template).collect();
    // A text that begins with an argument could match what another error quotes of its request.
    all.sort_by_key(|it| it.parts[0].is_empty());
    all
});

fn arguments(parts: &[String], text: &str) -> Option<Vec<String>> {
    let [first, between @ .., last] = parts else { return (parts == [text]).then(Vec::new) };
    let (mut rest, mut found) = (text.strip_prefix(first)?.strip_suffix(last)?, Vec::new());
    for part in between {
        let argument;
        (argument, rest) = rest.split_once(part)?;
        found.push(argument.to_owned());
    }
    found.push(rest.to_owned());
    Some(found)
}

/// The message `Error` of `http.proto`.
#[derive(Clone, Debug, Serialize)]
pub struct CodedError {
    pub(crate) error: String,
    pub error_code: &'static str,
    arguments: Vec<String>,
    pub(crate) retry: bool,
}

impl CodedError {
    pub fn of(status: &Status) -> Self {
        let error = short(status.message());
        let retry = error_code::is_retryable(status);
        if let Some(code) = ErrorCode::of(status) {
            return Self { error, error_code: code.name(), arguments: Vec::new(), retry };
        }
        let general = match status.code() {
            Code::InvalidArgument
            | Code::OutOfRange
            | Code::FailedPrecondition
            | Code::AlreadyExists => "refused",
            Code::NotFound => "not_found",
            Code::PermissionDenied => "permission_denied",
            Code::Unauthenticated => "unauthenticated",
            Code::ResourceExhausted => "limit_exceeded",
            Code::Unimplemented => "unimplemented",
            Code::Unavailable | Code::DeadlineExceeded => "unavailable",
            _ => "internal",
        };
        let known = TEMPLATES.iter().find_map(|it| {
            let mut found = arguments(&it.parts, &error)?;
            found.truncate(it.argument_count);
            Some((it.code.as_str(), found))
        });
        let (error_code, arguments) = known.unwrap_or((general, Vec::new()));
        Self { error, error_code, arguments, retry }
    }
}

/// Adds the code and the arguments to the headers of a failed gRPC call.
pub fn with_error_code<B>(mut response: http::Response<B>) -> http::Response<B> {
    if let Some(status) =
        Status::from_header_map(response.headers()).filter(|it| it.code() != Code::Ok)
    {
        let (coded, mut metadata) = (CodedError::of(&status), MetadataMap::new());
        metadata.insert(CODE_HEADER, MetadataValue::from_static(coded.error_code));
        metadata.insert(RETRY_HEADER, error_code::retry_value(coded.retry));
        let json = serde_json::to_vec(&coded.arguments).unwrap_or_default();
        if json.len() <= ARGUMENTS_BYTES_MAX {
            metadata.insert_bin("hearth-error-arguments-bin", MetadataValue::from_bytes(&json));
        }
        response.headers_mut().extend(metadata.into_headers());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_template_hides_another() {
        assert!(TEMPLATES.len() > 90);
        for Template { code, parts, argument_count } in TEMPLATES.iter() {
            let coded = CodedError::of(&Status::internal(parts.join("王")));
            assert_eq!(coded.error_code, code);
            assert_eq!(coded.arguments, vec!["王"; *argument_count]);
        }
    }

    #[test]
    fn an_argument_is_the_bare_value_whatever_it_says() {
        let key = "a may have 1 bytes, it has 2";
        for text in
            [format!("no resident {key:?} is registered"), format!("there is no resident {key}")]
        {
            let coded = CodedError::of(&Status::not_found(text));
            assert_eq!(
                (coded.error_code, coded.arguments),
                ("resident_not_found", vec![key.to_owned()])
            );
        }
    }

    #[test]
    fn any_other_error_has_a_general_code_of_the_catalogue() {
        let catalogue: serde_json::Value =
            serde_json::from_str(include_str!("../messages.json")).unwrap();
        for code in 1..=16 {
            let coded = CodedError::of(&Status::new(code.into(), "something else"));
            assert!(catalogue["general"][coded.error_code]["zh"].is_string(), "{coded:?}");
        }
    }
}
