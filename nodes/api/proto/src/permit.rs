//! The generated servers run a handler only with a [`Permit`], and pass all that it returns through the permit's
//! [`Policy`]. The build script wraps every method in [`Guarded`].

use crate::reflect::{Output, Value};
use futures::stream::{self, BoxStream, Stream};
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use schema::text::Language;
use std::sync::Arc;
use tonic::codegen::BoxFuture;
use tonic::codegen::http::{HeaderMap, HeaderValue};
use tonic::server::{
    ClientStreamingService, ServerStreamingService, StreamingService, UnaryService,
};
use tonic::{Extensions, Request, Response, Status, Streaming};

/// Messages of a stream that are ready at once share one audit entry, up to this size.
const BATCH_BYTES: usize = 64 << 10;

/// What one caller may get from one call.
pub trait Policy: std::fmt::Debug + Send + Sync {
    /// Removes what the caller may not see of a message, or a list of messages, of this name. The result may be
    /// sent once the future has succeeded.
    fn apply(&self, name: &'static str, value: &mut dyn Value) -> BoxFuture<(), Status>;
}

/// The request extension that shows that a call was admitted.
#[derive(Clone, Debug)]
pub struct Permit {
    /// `None` where the server has no sign-in.
    policy: Option<Arc<dyn Policy>>,
    language: Language,
}

/// The language that a request asks for in the header `hearth-language`.
pub fn language(headers: &HeaderMap) -> Language {
    match headers.get("hearth-language").map(HeaderValue::as_bytes) {
        Some([b'z', b'h'] | [b'z', b'h', b'-', ..]) => Language::Chinese,
        Some([b'e', b'n'] | [b'e', b'n', b'-', ..]) => Language::ScreenEnglish,
        _ => Language::English,
    }
}

impl Permit {
    pub fn new(policy: Option<Arc<dyn Policy>>, headers: &HeaderMap) -> Self {
        Self { policy, language: language(headers) }
    }

    pub fn language(&self) -> Language {
        self.language
    }

    fn of(extensions: &Extensions) -> Result<Self, Status> {
        extensions
            .get()
            .cloned()
            .ok_or_else(|| Status::internal("this call has not passed access control"))
    }

    /// Renders the texts of a message and applies the policy to it. It may be sent once this has succeeded.
    pub async fn release<M: Output>(&self, message: &mut M) -> Result<(), Status> {
        self.apply(M::NAME, message).await
    }

    /// The same for a list, from which the policy may drop items.
    pub async fn release_all<M: Output>(&self, messages: &mut Vec<M>) -> Result<(), Status> {
        self.apply(M::NAME, messages).await
    }

    async fn apply(&self, name: &'static str, value: &mut dyn Value) -> Result<(), Status> {
        value.render(self.language);
        match &self.policy {
            None => Ok(()),
            Some(policy) => policy.apply(name, value).await,
        }
    }

    /// The same for a stream, which ends with the first refusal.
    pub fn release_stream<M: Output>(self, messages: Outputs<M>) -> Outputs<M> {
        if self.policy.is_none() {
            let render = move |mut message: M| {
                message.render(self.language);
                message
            };
            return messages.map_ok(render).boxed();
        }
        let batches =
            stream::unfold((messages.fuse(), self), |(mut messages, permit)| async move {
                let (mut batch, mut bytes, mut error) = (Vec::new(), 0, None);
                let mut next = Some(messages.next().await?);
                while let Some(message) =
                    next.take().and_then(|it| it.map_err(|end| error = Some(end)).ok())
                {
                    bytes += 1 + message.encoded_len();
                    batch.push(message);
                    if bytes < BATCH_BYTES {
                        next = messages.next().now_or_never().flatten();
                    }
                }
                if !batch.is_empty()
                    && let Err(refusal) = permit.release_all(&mut batch).await
                {
                    (batch, error) = (Vec::new(), Some(refusal));
                    messages = stream::empty().boxed().fuse();
                }
                Some((
                    stream::iter(batch.into_iter().map(Ok).chain(error.map(Err))),
                    (messages, permit),
                ))
            });
        batches.flatten().boxed()
    }
}

type Outputs<M> = BoxStream<'static, Result<M, Status>>;

/// A method of a generated server.
pub(crate) struct Guarded<S>(pub(crate) S);

/// `reply` does nothing until it is polled.
fn guard_stream<M: Output, S: Stream<Item = Result<M, Status>> + Send + 'static>(
    permit: Result<Permit, Status>,
    reply: BoxFuture<Response<S>, Status>,
) -> BoxFuture<Response<Outputs<M>>, Status> {
    Box::pin(async move {
        let permit = permit?;
        Ok(reply.await?.map(|messages| permit.release_stream(messages.boxed())))
    })
}

macro_rules! guard_streaming {
    ($service:ident, $request:ty) => {
        impl<R, M, T, S> $service<R> for Guarded<S>
        where
            M: Output,
            T: Stream<Item = Result<M, Status>> + Send + 'static,
            S: $service<
                    R,
                    Response = M,
                    ResponseStream = T,
                    Future = BoxFuture<Response<T>, Status>,
                >,
        {
            type Response = M;
            type ResponseStream = Outputs<M>;
            type Future = BoxFuture<Response<Outputs<M>>, Status>;

            fn call(&mut self, request: Request<$request>) -> Self::Future {
                guard_stream(Permit::of(request.extensions()), self.0.call(request))
            }
        }
    };
}

guard_streaming!(ServerStreamingService, R);
guard_streaming!(StreamingService, Streaming<R>);

impl<R, M: Output, S> ClientStreamingService<R> for Guarded<S>
where
    S: ClientStreamingService<R, Response = M, Future = BoxFuture<Response<M>, Status>>,
{
    type Response = M;
    type Future = BoxFuture<Response<M>, Status>;

    fn call(&mut self, request: Request<Streaming<R>>) -> Self::Future {
        guard_single(Permit::of(request.extensions()), self.0.call(request))
    }
}

impl<R, M: Output, S> UnaryService<R> for Guarded<S>
where
    S: UnaryService<R, Response = M, Future = BoxFuture<Response<M>, Status>>,
{
    type Response = M;
    type Future = BoxFuture<Response<M>, Status>;

    fn call(&mut self, request: Request<R>) -> Self::Future {
        guard_single(Permit::of(request.extensions()), self.0.call(request))
    }
}

fn guard_single<M: Output>(
    permit: Result<Permit, Status>,
    reply: BoxFuture<Response<M>, Status>,
) -> BoxFuture<Response<M>, Status> {
    Box::pin(async move {
        let (permit, mut response) = (permit?, reply.await?);
        permit.apply(M::NAME, response.get_mut()).await?;
        Ok(response)
    })
}
