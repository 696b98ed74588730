//! Events over HTTP: NDJSON in the field names of the protocol, and CloudEvents 1.0 in structured,
//! batched and binary mode.

use super::alarms::Alarms;
use super::service::{Door, append_posted, note_unreadable, refuse_but_alarms, report};
use crate::IngestApi;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use formats::envelope::salvage;
use formats::events::{Parsed, cloud_event, cloud_event_of, cloud_events, event, lines, texts};
use handlers::http::refuse;
use handlers::limits::http_body::{HttpBody, too_large};
use proto::ErrorCode;
use proto::hearth::{AppendResponse, Rejection};
use registers::DeadLetter;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use tonic::Status;

/// Bad lines of one body that become dead letters; the sender is told of all of them.
const LETTERS_PER_BODY: usize = 16;

/// How a sender wants bad lines to be handled.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum BadLines {
    /// Nothing of the body is taken.
    #[default]
    Refuse,
    /// The others are taken, and the bad ones named in the answer.
    Skip,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Asked {
    #[serde(default)]
    bad_lines: BadLines,
}

/// `POST /v1/events`: NDJSON, or one or several CloudEvents, by the content type.
pub(crate) async fn events(
    State(api): State<Arc<IngestApi>>,
    asked: Result<Query<Asked>, QueryRejection>,
    posted: Result<HttpBody, Response>,
) -> Response {
    let posted = match posted {
        Ok(posted) => posted,
        Err(refusal) => return Box::pin(report_unread_body(&api, refusal)).await,
    };
    let (headers, body, most) = (&posted.headers, &posted.body, api.limits.events_per_request);
    let refusal = async |reason: String| {
        Box::pin(refuse_body(&api, headers, body, ErrorCode::InvalidEvent.status(reason))).await
    };
    let Query(asked) = match asked {
        Ok(asked) => asked,
        Err(error) => return refuse(&refusal(error.body_text()).await),
    };
    let alarms = Alarms::new(&api);
    let parsed = match parse_keeping_alarms(&alarms, headers, body, most) {
        Ok(parsed) => parsed,
        Err(reason) => return refuse(&refusal(reason).await),
    };
    if parsed.len() > most && parsed.iter().any(Result::is_ok) {
        drop(parsed);
        let reason =
            format!("a request may hold {most} events, this one has more: send it in parts");
        let status = refusal(reason).await;
        let is_taken = status.code() == tonic::Code::InvalidArgument;
        return if is_taken { too_large(status.message()) } else { refuse(&status) };
    }
    let (mut events, mut positions) = (Vec::with_capacity(parsed.len()), Vec::new());
    let (mut bad, mut unreadable) = (Vec::new(), Vec::new());
    for (position, outcome) in parsed.into_iter().enumerate() {
        match outcome {
            Ok(event) => {
                positions.push(position as u32);
                events.push(event);
            }
            Err((reason, text)) => {
                if bad.len() < LETTERS_PER_BODY {
                    api.dead_letters.push(DeadLetter::new("http", "", &reason, text.as_bytes()));
                }
                note_unreadable(&api, &alarms, &mut unreadable, text.as_bytes());
                bad.push(Rejection { position: position as u32, reason });
            }
        }
    }
    if let Some(first) = bad.first()
        && (matches!(asked.bad_lines, BadLines::Refuse) || events.is_empty())
    {
        return refuse(&refusal(first.reason.clone()).await);
    }
    let appended =
        append_posted(&api, events, handlers::trace_context::trace_parent(headers)).await;
    match report(&api, unreadable).await.and(appended) {
        Ok(answer) => axum::Json(accepted(answer, &positions, bad)).into_response(),
        Err(status) => refuse(&status),
    }
}

/// A body that is too large, or cannot be unpacked, is a fault of its sender. Returns the refusal.
async fn report_unread_body(api: &IngestApi, refusal: Response) -> Response {
    let mut unreadable = Vec::new();
    if matches!(refusal.status().as_u16(), 400 | 413 | 415) {
        note_unreadable(
            api,
            &Alarms::new(api),
            &mut unreadable,
            refusal.status().as_str().as_bytes(),
        );
    }
    report(api, unreadable).await.map_or_else(|status| refuse(&status), |()| refusal)
}

/// Takes the alarms of a body that is refused, whatever its layout, and reports what may be one but cannot be read.
/// Returns the refusal.
pub async fn refuse_body(
    api: &IngestApi,
    headers: &HeaderMap,
    body: &[u8],
    refusal: Status,
) -> Status {
    /// A shorter text cannot name a kind or hold an alarm's word, so only the first such is looked at.
    const TEXT_BYTES_MIN: usize = 12;
    let alarms = Alarms::new(api);
    let (mut taken, mut unreadable) = (Vec::new(), Vec::new());
    for (position, text) in texts(body).enumerate() {
        if text.len() < TEXT_BYTES_MIN && position > 0 {
            continue;
        }
        let salvaged = salvage(text, |name| cloud_attribute(headers, name));
        match salvaged.filter(|event| alarms.rescue(event.clone(), 0).is_some()) {
            Some(alarm) if taken.len() < api.limits.events_per_request => taken.push(alarm),
            Some(_) => break,
            None if std::str::from_utf8(text).is_ok_and(is_packet) => {}
            None => note_unreadable(api, &alarms, &mut unreadable, text),
        }
    }
    let refusal = refuse_but_alarms(api, taken, Door::Http, refusal).await;
    report(api, unreadable).await.err().unwrap_or(refusal)
}

/// Whether a text is an event with samples, which is too long to be salvaged.
fn is_packet(text: &str) -> bool {
    text.contains("\"values\"") && event(text).is_ok()
}

fn accepted(answer: AppendResponse, positions: &[u32], bad: Vec<Rejection>) -> Value {
    let rejected = answer.rejected.into_iter().map(|each| Rejection {
        position: positions.get(each.position as usize).copied().unwrap_or(each.position),
        ..each
    });
    let mut rejected: Vec<Rejection> = rejected.chain(bad).collect();
    rejected.sort_by_key(|each| each.position);
    let mut said = json!({
        "log_index": answer.log_index, "accepted": answer.accepted, "duplicates": answer.duplicates,
        "rejected": rejected.iter()
            .map(|each| json!({ "position": each.position, "reason": each.reason }))
            .collect::<Vec<_>>(),
    });
    let counts = [
        ("too_old", answer.too_old),
        ("id_conflicts", answer.id_conflicts),
        ("doubtful", answer.doubtful),
    ];
    for (name, count) in counts {
        if count > 0 {
            said[name] = json!(count);
        }
    }
    if !answer.note.is_empty() {
        said["note"] = json!(answer.note);
    }
    said
}

fn cloud_attribute(headers: &HeaderMap, name: &str) -> Option<String> {
    unescaped(headers.get(format!("ce-{name}"))?.as_bytes())
}

/// As [`parse`], and an alarm is read even if it is flawed.
fn parse_keeping_alarms(
    alarms: &Alarms,
    headers: &HeaderMap,
    body: &[u8],
    most: usize,
) -> Result<Vec<Parsed>, String> {
    let alarm = |text: &[u8]| {
        let salvaged = salvage(text, |name| cloud_attribute(headers, name));
        salvaged.filter(|event| alarms.rescue(event.clone(), 0).is_some())
    };
    let again = |outcome: Parsed| outcome.or_else(|bad| alarm(bad.1.as_bytes()).ok_or(bad));
    match parse(headers, body, most) {
        Ok(parsed) => Ok(parsed.into_iter().map(again).collect()),
        Err(reason) => Ok(vec![Ok(alarm(body).ok_or(reason)?)]),
    }
}

/// The events of a request body, each for itself, up to one more than `most`; the error is one line about all of it.
fn parse(headers: &HeaderMap, body: &[u8], most: usize) -> Result<Vec<Parsed>, String> {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let content_type = content_type.unwrap_or_default().to_ascii_lowercase();
    if content_type.starts_with("application/cloudevents-batch+json") {
        return cloud_events(body, most);
    }
    if content_type.starts_with("application/cloudevents+json") {
        return Ok(vec![Ok(cloud_event(body)?)]);
    }
    if headers.keys().any(|name| name.as_str().starts_with("ce-")) {
        let attribute = |name: &str| {
            let Some(value) = headers.get(name) else { return Ok(None) };
            let text = unescaped(value.as_bytes());
            text.map(Some).ok_or_else(|| format!("{name} {value:?} is not percent-encoded UTF-8"))
        };
        let needed = |name: &str| {
            attribute(name)?.ok_or_else(|| format!("a binary CloudEvent needs {name}"))
        };
        let (id, source) = (needed("ce-id")?, needed("ce-source")?);
        return Ok(vec![Ok(cloud_event_of((id, source, attribute("ce-time")?), body)?)]);
    }
    Ok(lines(body).take(most + 1).collect())
}

/// A header's value as the HTTP binding of CloudEvents has it read: out of its quotes, where it has some,
/// and then %XX as the byte that it stands for. UTF-8 as it is is taken, too.
fn unescaped(value: &[u8]) -> Option<String> {
    let quoted = value.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\""));
    let mut bytes = Vec::with_capacity(value.len());
    let mut rest = quoted.unwrap_or(value).iter();
    while let Some(first) = rest.next() {
        bytes.push(match first {
            b'\\' if quoted.is_some() => *rest.next()?,
            b'%' => {
                let mut digit = || char::from(*rest.next()?).to_digit(16);
                (digit()? << 4 | digit()?) as u8
            }
            other => *other,
        });
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    fn parse(headers: &HeaderMap, body: &[u8]) -> Result<Vec<Parsed>, String> {
        super::parse(headers, body, 10)
    }

    #[test]
    fn reading_stops_behind_the_limit() {
        let mut headers = HeaderMap::new();
        assert_eq!(parse(&headers, "1\n".repeat(1_000).as_bytes()).unwrap().len(), 11);
        headers.insert(CONTENT_TYPE, "application/cloudevents-batch+json".parse().unwrap());
        assert_eq!(parse(&headers, format!("{:?}", [1; 1_000]).as_bytes()).unwrap().len(), 11);
    }

    #[test]
    fn lines_and_clouds_are_the_same_event() {
        let line = br#"{"event_id":"1","device_id":"d","kind":"gas","event_time_us":1767225600000000,"value":5,"source":"g"}"#;
        let cloud = br#"{"specversion":"1.0","type":"reading","id":"1","source":"g","time":"2026-01-01T00:00:00Z","data":{"device_id":"d","kind":"gas","value":5}}"#;
        let mut headers = HeaderMap::new();
        let plain = parse(&headers, line).unwrap();
        headers
            .insert(CONTENT_TYPE, "application/cloudevents+json; charset=utf-8".parse().unwrap());
        assert_eq!(parse(&headers, cloud).unwrap(), plain);
        assert!(plain.iter().all(Result::is_ok));
    }

    #[test]
    fn a_binary_cloud_event_names_itself_in_headers() {
        let body = br#"{"device_id":"d","kind":"gas","value":5}"#;
        let mut headers = HeaderMap::new();
        headers.insert("ce-specversion", "1.0".parse().unwrap());
        headers.insert("ce-id", "e%201".parse().unwrap());
        let said = parse(&headers, body).unwrap_err();
        assert_eq!(said, "a binary CloudEvent needs ce-source");
        headers.insert("ce-source", "/street/%E6%B0%91".parse().unwrap());
        let event = parse(&headers, body).unwrap().pop().unwrap().unwrap();
        assert_eq!((event.event_id.as_str(), event.source.as_str()), ("e 1", "/street/民"));
        headers.insert("ce-time", "2026-12-18T10%3A00%3A00Z".parse().unwrap());
        headers.insert("ce-id", r#""a \"b\" %31""#.parse().unwrap());
        headers.insert("ce-source", HeaderValue::from_bytes("民".as_bytes()).unwrap());
        let event = parse(&headers, body).unwrap().pop().unwrap().unwrap();
        assert_eq!((event.event_id.as_str(), event.source.as_str()), (r#"a "b" 1"#, "民"));
        assert_eq!(event.event_time_us, 1_797_588_000_000_000);
        for wrong in ["%E6", "%zz", "a%2", "%+f"] {
            headers.insert("ce-source", wrong.parse().unwrap());
            assert!(parse(&headers, body).unwrap_err().contains("percent-encoded"), "{wrong}");
        }
    }

    #[test]
    fn one_bad_cloud_event_of_a_batch_leaves_the_others() {
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, "application/cloudevents-batch+json".parse().unwrap());
        let parsed = parse(&headers, br#"[{"id":"1","source":"g"},{"source":"g"}]"#).unwrap();
        assert!(parsed[0].is_ok());
        let (reason, text) = parsed[1].as_ref().unwrap_err();
        assert!(reason.starts_with("event 2: ") && text.contains("source"), "{reason}");
    }

    #[test]
    fn a_line_that_is_not_utf8_costs_no_other() {
        let good = br#"{"event_id":"1","device_id":"d","kind":"gas","value":5,"source":"g"}"#;
        let body = [&good[..], b"\r\n{\"event_id\":\"\xcd\xf5\"}\n", good].concat();
        let parsed = parse(&HeaderMap::new(), &body).unwrap();
        assert_eq!(parsed.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
        assert_eq!(parsed[1].as_ref().unwrap_err().0, "line 2: the line is not UTF-8");
    }

    #[test]
    fn a_misspelt_question_is_told_the_right_one() {
        let asked = |uri: &str| Query::<Asked>::try_from_uri(&uri.parse().unwrap());
        assert!(asked("/v1/events?bad_lines=skip").is_ok() && asked("/v1/events").is_ok());
        let said = asked("/v1/events?badlines=skip").unwrap_err().body_text();
        assert!(said.contains("bad_lines"), "{said}");
    }
}
