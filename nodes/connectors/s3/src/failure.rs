//! Why a request to the bucket failed, in the server's own words where it gave any.

use http::StatusCode;
use warehouse::FileFault;

const ELEMENT_CHARS_MAX: usize = 300;

/// Each text continues "the bucket NAME".
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("has no usable key: {0}")]
    Credential(String),
    #[error("does not answer: {0}")]
    Transport(String),
    #[error("truncates its listing, and pages neither by token nor by marker")]
    TruncatedListing,
    #[error("gives an unreadable {0}")]
    Unreadable(&'static str),
    #[error("answered {status} {code}{}{message}", separator(.message))]
    Response { status: u16, code: String, message: String },
}

fn separator(message: &str) -> &'static str {
    if message.is_empty() { "" } else { ": " }
}

impl Failure {
    /// Takes only the code and the message: other elements may repeat the signature or the session token.
    pub(super) fn of_response(status: StatusCode, body: &[u8]) -> Self {
        let body = String::from_utf8_lossy(body);
        let reason = || status.canonical_reason().unwrap_or_default().to_owned();
        Self::Response {
            status: status.as_u16(),
            code: element(&body, "<Code>").unwrap_or_else(reason),
            message: element(&body, "<Message>").unwrap_or_default(),
        }
    }

    pub(super) fn fault(&self) -> FileFault {
        match self {
            Self::Response { status: 404, .. } => FileFault::Absent,
            // Asking again does not implement a call.
            Self::Response { status: 501, .. } => FileFault::Forbidden,
            Self::Response { status, code, .. }
                if matches!(status, 408 | 429 | 500..) || code == "RequestTimeout" =>
            {
                FileFault::Unreachable
            }
            // A wrong region and an expired token come as 301 or 400.
            Self::Response { .. }
            | Self::Credential(_)
            | Self::TruncatedListing
            | Self::Unreadable(_) => FileFault::Forbidden,
            Self::Transport(_) => FileFault::Unreachable,
        }
    }
}

/// The text after an XML tag.
pub(super) fn text(body: &str, tag: &str) -> Option<String> {
    const ENTITIES: [(&str, &str); 7] = [
        ("&apos;", "'"),
        ("&#39;", "'"),
        ("&quot;", "\""),
        ("&#34;", "\""),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&amp;", "&"),
    ];
    let text = body.split_once(tag)?.1.split_once('<')?.0.to_owned();
    Some(ENTITIES.into_iter().fold(text, |text, (entity, plain)| text.replace(entity, plain)))
}

/// The same, shortened and on one line.
fn element(body: &str, tag: &str) -> Option<String> {
    let text = text(body, tag)?;
    let chars = text.trim().chars().take(ELEMENT_CHARS_MAX);
    Some(chars.map(|c| if c.is_control() { ' ' } else { c }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_servers_message_is_kept_and_the_token_is_not() {
        let body =
            b"<Code>ExpiredToken</Code><Message>It&apos;s\nold</Message><Token-0>t</Token-0>";
        let failure = Failure::of_response(StatusCode::BAD_REQUEST, body);
        assert_eq!(failure.to_string(), "answered 400 ExpiredToken: It's old");
        assert_eq!(failure.fault(), FileFault::Forbidden);
        let failure = Failure::of_response(StatusCode::BAD_GATEWAY, b"\xff<Code>");
        assert_eq!(failure.to_string(), "answered 502 Bad Gateway");
        assert_eq!(failure.fault(), FileFault::Unreachable);
    }
}
