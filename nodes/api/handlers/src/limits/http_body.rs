//! The body of a request that brings events or rows: plain or compressed, within its limits of size and time.

use super::Limits;
use super::byte_budget::SMALL_BYTES;
use crate::http::{refuse, refuse_as};
use axum::body::{Body, BodyDataStream, Bytes};
use axum::extract::{FromRequest, Request};
use axum::http::header::CONTENT_ENCODING;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::BytesMut;
use flate2::read::{MultiGzDecoder, ZlibDecoder};
use formats::lines::without_mark;
use futures::StreamExt as _;
use std::io::Read as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};
use tonic::Status;

/// How long a sender may take to send a body.
const BODY_WITHIN: Duration = Duration::from_secs(30);
/// A body that has a place keeps others out: so much of it has to come within such a time, and again.
const PIECE_BYTES: usize = 64 << 10;
const PIECE_WITHIN: Duration = Duration::from_secs(5);
/// How long a body is listened to whose sender is turned away.
const TURNED_AWAY_WITHIN: Duration = Duration::from_secs(5);
/// So many times the limit is read of a body that is too large.
const THROWN_AWAY: usize = 4;

/// Paths of bulk senders. Their large bodies have other places than those of all other calls.
const UPLOADS: [&str; 6] =
    ["/v1/events", "/v1/feeds/", "/v1/sources/", "/v1/rpc/Events/", "/v1/rpc/Feeds/", "/v2/"];

/// A whole body. A large one keeps its place among those that are read at once until it is worked off. A small one
/// needs none, so that no upload can keep an SOS or a step on a case out.
#[derive(Debug)]
pub struct HttpBody {
    pub headers: HeaderMap,
    pub body: Bytes,
    _place: Option<OwnedSemaphorePermit>,
}

impl<S: Sync> FromRequest<S> for HttpBody {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        Self::read(request, None).await
    }
}

impl HttpBody {
    /// A body of a sender who is not authenticated yet must not take one of the node's places: give it `own_places`.
    pub async fn read(
        request: Request,
        own_places: Option<&Arc<Semaphore>>,
    ) -> Result<Self, Response> {
        let (parts, body) = request.into_parts();
        let limits = parts.extensions.get::<Arc<Limits>>();
        let limits = limits.ok_or_else(|| refuse(&Status::internal("the route has no limits")))?;
        let is_upload = UPLOADS.iter().any(|path| parts.uri.path().starts_with(path));
        let places =
            own_places.unwrap_or(if is_upload { &limits.bodies } else { &limits.call_bodies });
        let (body, place) = whole(limits.request_bytes, places, &parts.headers, body).await?;
        let body = body.slice_ref(without_mark(&body));
        Ok(Self { headers: parts.headers, body, _place: place })
    }
}

/// The whole body of at most so many bytes, unpacked, and its place; an answer where there is none.
async fn whole(
    most: usize,
    places: &Arc<Semaphore>,
    headers: &HeaderMap,
    body: Body,
) -> Result<(Bytes, Option<OwnedSemaphorePermit>), Response> {
    let over = || too_large(&format!("a body may have {most} bytes, unpacked: send it in parts"));
    let read = read(body, most, places);
    let (body, place) = match timeout(BODY_WITHIN, read).await {
        Ok(Ok(Came::Whole(body, place))) => (body, place),
        Ok(Ok(Came::TooLarge)) => return Err(over()),
        Ok(Ok(Came::NoPlace)) => return Err(busy()),
        Ok(Ok(Came::Slowly)) => {
            let (bytes, seconds) = (PIECE_BYTES >> 10, PIECE_WITHIN.as_secs());
            return Err(late(&format!("the body came slower than {bytes} KiB in {seconds} s")));
        }
        Ok(Err(error)) => return Err(refuse(&Status::invalid_argument(error.to_string()))),
        Err(_) => {
            return Err(late(&format!("the body did not come within {} s", BODY_WITHIN.as_secs())));
        }
    };
    let encoding = headers.get(CONTENT_ENCODING).map_or("", |name| name.to_str().unwrap_or("?"));
    match encoding.to_ascii_lowercase().as_str() {
        "" | "identity" => Ok((body, place)),
        name @ ("gzip" | "deflate") => {
            let mut plain = Vec::new();
            // One byte over the limit tells a larger body from one that fits.
            let limit = most as u64 + 1;
            let unpacked = if name == "gzip" {
                MultiGzDecoder::new(&*body).take(limit).read_to_end(&mut plain)
            } else {
                ZlibDecoder::new(&*body).take(limit).read_to_end(&mut plain)
            };
            match unpacked {
                Ok(_) if plain.len() > most => Err(over()),
                Ok(_) if place.is_none() && plain.len() > SMALL_BYTES => {
                    let place = Arc::clone(places).try_acquire_owned().map_err(|_| busy())?;
                    Ok((plain.into(), Some(place)))
                }
                Ok(_) => Ok((plain.into(), place)),
                Err(error) => Err(refuse(&Status::invalid_argument(format!(
                    "the body is not {name}: {error}"
                )))),
            }
        }
        _ => {
            let said =
                format!("content-encoding {encoding:?}: send the body plain or as gzip or deflate");
            Err(refuse_as(StatusCode::UNSUPPORTED_MEDIA_TYPE, &Status::invalid_argument(said)))
        }
    }
}

/// What became of a body on its way.
enum Came {
    Whole(Bytes, Option<OwnedSemaphorePermit>),
    TooLarge,
    /// As many bodies as may be are in memory: the sender keeps this one.
    NoPlace,
    /// It had a place, and kept it from others.
    Slowly,
}

/// A body of at most so many bytes. It needs a place once it is no small one any more: those come in any number, as
/// small messages do, and a slow one keeps nobody out.
async fn read(body: Body, most: usize, places: &Arc<Semaphore>) -> Result<Came, axum::Error> {
    let mut parts = body.into_data_stream();
    let (mut whole, mut size) = (BytesMut::new(), 0);
    let (mut place, mut piece, mut until) = (None, 0, Instant::now());
    loop {
        let next = parts.next();
        let next = if place.is_some() { timeout_at(until, next).await } else { Ok(next.await) };
        let Ok(next) = next else { return Ok(Came::Slowly) };
        let is_whole = next.is_none();
        let part = next.transpose()?.unwrap_or_default();
        size += part.len();
        if size > most {
            drop(place);
            // A sender that is cut off while it writes does not hear why.
            throw_away(parts, most * THROWN_AWAY).await;
            return Ok(Came::TooLarge);
        }
        whole.extend_from_slice(&part);
        piece += part.len();
        if place.is_none() && size > SMALL_BYTES {
            let Ok(taken) = Arc::clone(places).try_acquire_owned() else {
                drop(timeout(TURNED_AWAY_WITHIN, throw_away(parts, most)).await);
                return Ok(Came::NoPlace);
            };
            (place, piece, until) = (Some(taken), 0, Instant::now() + PIECE_WITHIN);
        }
        if piece >= PIECE_BYTES {
            (piece, until) = (0, Instant::now() + PIECE_WITHIN);
        }
        if is_whole {
            return Ok(Came::Whole(whole.freeze(), place));
        }
    }
}

/// Reads at most so many bytes, for nothing.
async fn throw_away(mut parts: BodyDataStream, most: usize) {
    let mut size = 0;
    while let Some(Ok(part)) = parts.next().await {
        size += part.len();
        if size > most {
            return;
        }
    }
}

pub fn too_large(said: &str) -> Response {
    refuse_as(StatusCode::PAYLOAD_TOO_LARGE, &proto::error_code::over_size_limit(said))
}

fn late(said: &str) -> Response {
    refuse_as(StatusCode::REQUEST_TIMEOUT, &Status::deadline_exceeded(said))
}

fn busy() -> Response {
    let said = "too many requests are being read: send it again in a second";
    refuse(&Status::unavailable(said))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(parts: Vec<Vec<u8>>, ends: bool) -> Body {
        let parts = futures::stream::iter(parts.into_iter().map(Ok::<_, std::io::Error>));
        let rest = futures::stream::iter((!ends).then_some(())).then(|()| std::future::pending());
        Body::from_stream(parts.chain(rest))
    }

    async fn came(
        body: Body,
        places: &Arc<Semaphore>,
    ) -> Result<Came, tokio::time::error::Elapsed> {
        let read = read(body, 4 * PIECE_BYTES, places);
        Ok(timeout(Duration::from_millis(100), read).await?.unwrap())
    }

    #[tokio::test]
    async fn a_slow_small_body_keeps_nobody_out() {
        let places = Arc::new(Semaphore::new(1));
        let slow = came(body(vec![b"{".to_vec()], false), &places);
        let (slow, quick) = tokio::join!(slow, came(body(vec![b"{}".to_vec()], true), &places));
        assert!(slow.is_err(), "it is still waited for");
        assert!(matches!(&quick, Ok(Came::Whole(body, _)) if body == "{}"));
        drop(quick);
        let large = vec![vec![0; PIECE_BYTES]; 3];
        let held = came(body(large.clone(), true), &places).await;
        assert!(matches!(&held, Ok(Came::Whole(body, _)) if body.len() == 3 * PIECE_BYTES));
        assert!(matches!(came(body(large, true), &places).await, Ok(Came::NoPlace)));
        let small = came(body(vec![vec![0; SMALL_BYTES]], true), &places).await;
        assert!(matches!(small, Ok(Came::Whole(_, None))), "it needs no place");
        drop(held);
        let larger = body(vec![vec![0; PIECE_BYTES]; 9], true);
        assert!(matches!(came(larger, &places).await, Ok(Came::TooLarge)));
        assert_eq!(places.available_permits(), 1);
    }
}
