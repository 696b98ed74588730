//! Appends to one other node, without waiting for each answer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::RPCTypes;
use openraft::base::BoxStream;
use openraft::errors::{NetworkError, RPCError};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, StreamAppendResult};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::channel::Lane;
use super::frame::{Kind, pack, unpack};
use super::link::{Link, broken};
use super::proto::Frame;
use crate::types::Types;

/// A transfer without progress for so long is given up.
pub(super) const STALL: Duration = Duration::from_secs(30);

/// Unanswered requests to one follower: the next one is there when it has flushed. Further entries wait and then
/// share a request and a flush.
const APPENDS_IN_FLIGHT: usize = 2;

type Answer = Result<AppendResult<Types>, RPCError<Types>>;

/// Answers that are outstanding on one stream.
struct Outstanding {
    link: LinkFacts,
    replies: Streaming<Frame>,
    sent: Arc<Sent>,
    /// Lets the next request go.
    answered: Arc<Semaphore>,
    received: u64,
    over: bool,
    /// Ends the requests when the answers are dropped: the connection holds them for a while
    /// longer, and would draw what is meant for the stream after this one.
    _alive: oneshot::Sender<()>,
}

/// What has gone out on one stream.
#[derive(Default)]
struct Sent {
    requests: AtomicU64,
    /// No more will come. The core begins no other stream until the peer has ended this one, too.
    is_last: AtomicBool,
}

struct LinkFacts {
    timed_out: openraft::errors::Timeout<Types>,
    stall: Duration,
}

pub(super) async fn append_stream<S>(
    link: &Link,
    mut input: S,
) -> Result<BoxStream<'_, Answer>, RPCError<Types>>
where
    S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
{
    let mut client = link.client(Lane::Append)?;
    // The core pauses after a failure where its requests are drawn: without this, it would dial a
    // dead peer again and again without a pause.
    let Some(first) = input.next().await else {
        return Ok(Box::pin(futures::stream::empty()));
    };
    // The core dates an answer by the earliest request that ends at the same entry, so no answer
    // makes a follower's word look newer than it is. The first request has gone without a permit.
    let answered = Arc::new(Semaphore::new(APPENDS_IN_FLIGHT - 1));
    let next = futures::stream::unfold((input, answered.clone()), |(mut input, answered)| async {
        answered.acquire().await.ok()?.forget();
        let request = input.next().await?;
        Some((request, (input, answered)))
    });
    let leader = first.vote;
    let input = futures::stream::once(futures::future::ready(first)).chain(next);
    let sent = Arc::new(Sent::default());
    let (counter, ending) = (sent.clone(), sent.clone());
    let input = input.chain(futures::stream::poll_fn(move |_| {
        ending.is_last.store(true, Ordering::Relaxed);
        Poll::Ready(None)
    }));
    let (alive, gone) = oneshot::channel();
    let frames = input.take_until(gone).filter_map(move |request| {
        counter.requests.fetch_add(1, Ordering::Relaxed);
        // A request that cannot be written ends in a stall, and then in a new stream.
        futures::future::ready(pack(Kind::Append, &request).ok())
    });
    let stall = link.append_timeout;
    let timed_out = link.timed_out(RPCTypes::AppendEntries, stall);
    let opened = timeout(stall, client.append_stream(frames)).await;
    let replies = match opened {
        Ok(Ok(reply)) => reply.into_inner(),
        Ok(Err(status)) => return Err(broken(&status)),
        Err(_) => {
            link.forget(Lane::Append);
            return Err(timed_out.into());
        }
    };
    let state = Outstanding {
        link: LinkFacts { timed_out, stall },
        replies,
        sent,
        answered,
        received: 0,
        over: false,
        _alive: alive,
    };
    let answers = futures::stream::unfold(state, move |mut state| async move {
        if state.over {
            return None;
        }
        let mut answer = next_answer(&mut state).await?;
        match &answer {
            Ok(Ok(last)) => link.receipts.note(link.target, leader, *last),
            Ok(Err(AppendError::Conflict { log_id: lacks, .. })) => {
                if let Err(lost) = link.receipts.check(link.target, leader, *lacks) {
                    answer = Err(lost);
                }
            }
            Ok(Err(AppendError::HigherVote(_))) | Err(_) => {}
        }
        if let Err(RPCError::Timeout(_)) = &answer {
            link.forget(Lane::Append);
        }
        state.over = !matches!(&answer, Ok(Ok(_)));
        Some((answer, state))
    });
    Ok(Box::pin(answers))
}

/// Waits without end while nothing is outstanding; otherwise an answer, or the end of them, has to come in time.
async fn next_answer(state: &mut Outstanding) -> Option<Answer> {
    let mut was_waiting = false;
    loop {
        match timeout(state.link.stall, state.replies.message()).await {
            Ok(Ok(Some(frame))) => {
                state.received += 1;
                state.answered.add_permits(1);
                let reply = unpack::<StreamAppendResult<Types>>(Kind::AppendStreamReply, frame);
                return Some(reply.map(|it| it.map_err(Into::into)).map_err(|s| broken(&s)));
            }
            Ok(Ok(None)) if state.sent.requests.load(Ordering::Relaxed) > state.received => {
                return Some(Err(
                    NetworkError::from_string("a stream ended without answers").into()
                ));
            }
            Ok(Ok(None)) => return None,
            Ok(Err(status)) => return Some(Err(broken(&status))),
            Err(_) => {
                let waiting = state.sent.requests.load(Ordering::Relaxed) > state.received
                    || state.sent.is_last.load(Ordering::Relaxed);
                // Twice in a row: the question may have been sent just now.
                if waiting && was_waiting {
                    return Some(Err(state.link.timed_out.clone().into()));
                }
                was_waiting = waiting;
            }
        }
    }
}

/// A stream of pieces has to go on within a given time.
pub(super) async fn next_piece(frames: &mut Streaming<Frame>) -> Result<Option<Frame>, Status> {
    timeout(STALL, frames.message())
        .await
        .map_err(|_| Status::deadline_exceeded("a transfer made no progress"))?
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use tonic::codec::EncodeBody;
    use tonic_prost::{ProstDecoder, ProstEncoder};

    use super::*;

    /// One flipped bit makes the frame that ends a stream one of an unknown type, which HTTP/2 passes over.
    #[tokio::test]
    async fn a_stream_whose_end_is_lost_is_given_up() {
        let stall = Duration::from_millis(5);
        let timed_out = openraft::errors::Timeout {
            action: RPCTypes::AppendEntries,
            id: 1,
            target: 2,
            timeout: stall,
        };
        let silence = futures::stream::pending::<Result<Frame, Status>>();
        let body = EncodeBody::new_client(ProstEncoder::default(), silence, None, None);
        let mut state = Outstanding {
            link: LinkFacts { timed_out, stall },
            replies: Streaming::new_request(ProstDecoder::<Frame>::default(), body, None, None),
            sent: Arc::default(),
            answered: Arc::new(Semaphore::new(0)),
            received: 0,
            over: false,
            _alive: oneshot::channel().0,
        };
        assert!(timeout(10 * stall, next_answer(&mut state)).await.is_err(), "an idle one stays");
        state.sent.is_last.store(true, Ordering::Relaxed);
        let answer = timeout(STALL, next_answer(&mut state)).await;
        assert!(matches!(answer, Ok(Some(Err(RPCError::Timeout(_))))), "{answer:?}");
    }
}
