//! Gives an error its code as it leaves the node.
//!
//! A declared [`ErrorCode`] comes first, then the code of its message, and last a general one for its status.

use crate::short::short;
use crate::sql_error;
use proto::error_code::{self, CODE_HEADER, ErrorCode, RETRY_HEADER, TEXT_HEADER};
use schema::Text;
use schema::text::Language;
use serde::Serialize;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// Clients limit all headers of a response to 8 KiB, and the text is among them.
const ARGUMENTS_BYTES_MAX: usize = 1_024;

/// The message `Error` of `http.proto`.
#[derive(Clone, Debug, Serialize)]
pub struct CodedError {
    pub(crate) error: String,
    pub error_code: &'static str,
    arguments: Vec<String>,
    pub(crate) retry: bool,
    #[serde(skip)]
    text: Text,
}

impl CodedError {
    pub fn of(status: &Status) -> Self {
        let (error, text) = (short(status.message()), proto::text_of(status));
        let retry = error_code::is_retryable(status);
        if let Some(code) = ErrorCode::of(status) {
            let is_engine_error = code == ErrorCode::InvalidSql && text.name().is_none();
            let text = if is_engine_error { sql_error::translated(&text) } else { text };
            return Self { error, error_code: code.name(), arguments: Vec::new(), retry, text };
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
        let fields = text.code().map_or(&[][..], |_| text.fields());
        let arguments = fields.iter().map(|it| short(it)).collect();
        Self { error, error_code: text.code().unwrap_or(general), arguments, retry, text }
    }

    #[must_use]
    pub fn in_language(self, language: Language) -> Self {
        Self { error: short(&self.text.render(language)), ..self }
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
        response.headers_mut().remove(TEXT_HEADER);
        response.headers_mut().extend(metadata.into_headers());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    schema::messages! {
        sample_missing(key): "there is no {key:?}", zh: "没有 {key}";
    }

    #[test]
    fn an_error_has_the_code_and_the_bare_fields_of_its_message() {
        let key = r#"a "b" may have 1 bytes"#;
        let coded = CodedError::of(&proto::status(Code::NotFound, sample_missing(key)));
        assert_eq!((coded.error_code, &coded.arguments), ("sample_missing", &vec![key.to_owned()]));
        assert_eq!(coded.in_language(Language::Chinese).error, format!("没有 {key}"));
    }

    #[test]
    fn a_sentence_that_reads_like_a_message_has_a_general_code() {
        let coded = CodedError::of(&Status::not_found(sample_missing("a").as_str()));
        assert_eq!((coded.error_code, coded.arguments.len()), ("not_found", 0));
    }
}
