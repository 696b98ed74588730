//! The error codes that programs can act on. Each is declared where its error arises, with its gRPC status and with
//! whether to retry.

use schema::Text;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// The response header with an error's code.
pub const CODE_HEADER: &str = "hearth-error-code";
/// The response header that says whether the same request can succeed later: `true` or `false`.
pub const RETRY_HEADER: &str = "hearth-retry";

/// The header in which an error's [`Text`] travels until the error leaves the node.
pub const TEXT_HEADER: &str = "hearth-error-text-bin";
/// Clients limit all headers of a response to 8 KiB, and the trailers of a stream still have this one.
const TEXT_BYTES_MAX: usize = 3_072;

/// An error that keeps the code and the fields of its message.
pub fn status(code: Code, text: impl Into<Text>) -> Status {
    let text = text.into();
    let (mut status, encoded) = (Status::new(code, text.as_str()), text.encode());
    if text.name().is_some() && encoded.len() <= TEXT_BYTES_MAX {
        status
            .metadata_mut()
            .insert_bin(TEXT_HEADER, MetadataValue::from_bytes(encoded.as_bytes()));
    }
    status
}

/// What [`status`] was given, or else the error's sentence.
pub fn text_of(status: &Status) -> Text {
    let bytes = status.metadata().get_bin(TEXT_HEADER).and_then(|it| it.to_bytes().ok());
    let encoded = bytes.and_then(|it| String::from_utf8(it.into()).ok());
    encoded.map_or_else(|| status.message().into(), Text::decode)
}

macro_rules! error_codes {
    ($($variant:ident = $name:literal, $status:ident, retry: $retry:literal;)*) => {
        /// `docs/reference/errors.md` says what each means.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ErrorCode {
            $($variant),*
        }

        impl ErrorCode {
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            const fn declaration(self) -> (&'static str, Code, bool) {
                match self {
                    $(Self::$variant => ($name, Code::$status, $retry)),*
                }
            }
        }
    };
}

error_codes! {
    ModelNotFound = "model_not_found", NotFound, retry: false;
    VersionNotFound = "version_not_found", NotFound, retry: false;
    EntityNotFound = "entity_not_found", NotFound, retry: false;
    ViewNotFound = "view_not_found", NotFound, retry: false;
    FeatureNotFound = "feature_not_found", NotFound, retry: false;
    DecisionNotFound = "decision_not_found", NotFound, retry: false;
    ModelNotServing = "model_not_serving", Unavailable, retry: false;
    ModelNotReady = "model_not_ready", Unavailable, retry: true;
    ModelValidating = "model_validating", FailedPrecondition, retry: true;
    ModelStepRefused = "model_step_refused", FailedPrecondition, retry: false;
    ModelNotApplicable = "model_not_applicable", FailedPrecondition, retry: false;
    ModelFailed = "model_failed", Internal, retry: false;
    FeaturesMissing = "features_missing", FailedPrecondition, retry: false;
    ScoreNotKept = "score_not_kept", FailedPrecondition, retry: false;
    InvalidInput = "invalid_input", InvalidArgument, retry: false;
    InvalidModel = "invalid_model", InvalidArgument, retry: false;
    InvalidView = "invalid_view", InvalidArgument, retry: false;
    InvalidEvent = "invalid_event", InvalidArgument, retry: false;
    InvalidSubscription = "invalid_subscription", InvalidArgument, retry: false;
    InvalidSql = "invalid_sql", InvalidArgument, retry: false;
    ViewBackfilling = "view_backfilling", Unavailable, retry: true;
    ViewOverBudget = "view_over_budget", FailedPrecondition, retry: false;
    RequestTooLarge = "request_too_large", InvalidArgument, retry: false;
    SubscriberTooSlow = "subscriber_too_slow", ResourceExhausted, retry: true;
    Overloaded = "overloaded", ResourceExhausted, retry: true;
    WouldUncover = "would_uncover", FailedPrecondition, retry: false;
    StorageFull = "storage_full", ResourceExhausted, retry: false;
}

impl ErrorCode {
    pub const fn name(self) -> &'static str {
        self.declaration().0
    }

    /// Whether the same request can succeed later without anybody's action.
    pub const fn is_retryable(self) -> bool {
        self.declaration().2
    }

    /// An error with this code.
    pub fn status(self, message: impl Into<Text>) -> Status {
        let (name, code, is_retryable) = self.declaration();
        let mut status = status(code, message);
        let metadata = status.metadata_mut();
        metadata.insert(CODE_HEADER, MetadataValue::from_static(name));
        metadata.insert(RETRY_HEADER, retry_value(is_retryable));
        if code == Code::Unavailable && !is_retryable {
            metadata.insert(crate::FINAL, MetadataValue::from_static("true"));
        }
        status
    }

    /// The declared code of an error, if it has one.
    pub fn of(status: &Status) -> Option<Self> {
        let name = status.metadata().get(CODE_HEADER)?;
        Self::ALL.iter().copied().find(|code| name == code.name())
    }

    /// Gives this code to an error that has this code's gRPC status and no code yet.
    pub fn by_default(self, status: Status) -> Status {
        if status.code() == self.declaration().1 && Self::of(&status).is_none() {
            return self.status(text_of(&status));
        }
        status
    }
}

/// Whether to retry any error. Without a declared code, the gRPC status decides.
pub fn is_retryable(status: &Status) -> bool {
    let by_status = || {
        matches!(
            status.code(),
            Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted
        ) && !status.metadata().contains_key(crate::FINAL)
    };
    ErrorCode::of(status).map_or_else(by_status, ErrorCode::is_retryable)
}

/// A message or a body is over its limit, which no retry changes.
pub fn over_size_limit(message: impl Into<Text>) -> Status {
    let mut status = status(Code::ResourceExhausted, message);
    status.metadata_mut().insert(crate::FINAL, MetadataValue::from_static("true"));
    status
}

/// The same error, with a remark behind its message.
pub fn with_remark(status: &Status, remark: impl Into<Text>) -> Status {
    let text = self::status(status.code(), Text::join([text_of(status), remark.into()], "; "));
    let mut headers = status.metadata().clone().into_headers();
    headers.remove(TEXT_HEADER);
    headers.extend(text.metadata().clone().into_headers());
    let (details, metadata) =
        (status.details().to_vec().into(), MetadataMap::from_headers(headers));
    Status::with_details_and_metadata(status.code(), text.message(), details, metadata)
}

pub fn retry_value(is_retryable: bool) -> MetadataValue<tonic::metadata::Ascii> {
    MetadataValue::from_static(if is_retryable { "true" } else { "false" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_code_as_it_is_declared() {
        let manual =
            include_str!("../../../../docs/reference/errors.md").replace('_', "").to_lowercase();
        for code in ErrorCode::ALL {
            let (name, status, is_retryable) = code.declaration();
            let retry = if is_retryable { "yes" } else { "no" };
            let row = format!("| `{}` | {status:?} | {retry} |", name.replace('_', ""));
            assert!(manual.contains(&row.to_lowercase()), "{row}");
        }
    }

    #[test]
    fn a_full_queue_is_retried_and_a_message_over_the_limit_is_not() {
        assert!(
            is_retryable(&Status::resource_exhausted("x")) && !is_retryable(&over_size_limit("x"))
        );
    }

    #[test]
    fn a_default_replaces_neither_a_code_nor_a_status() {
        let default = |status| ErrorCode::of(&ErrorCode::InvalidModel.by_default(status));
        assert_eq!(default(Status::invalid_argument("x")), Some(ErrorCode::InvalidModel));
        assert_eq!(default(ErrorCode::InvalidView.status("x")), Some(ErrorCode::InvalidView));
        assert_eq!(default(Status::unavailable("x")), None);
    }
}
