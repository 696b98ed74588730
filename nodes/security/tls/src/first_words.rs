//! Whoever connects has to say something: a place of a port is not for those who stay silent.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Sleep, sleep};

/// How long the head of the first request may take, or HTTP/2's greeting. Both end in an empty line.
pub(crate) const FIRST_WORDS_WITHIN: Duration = Duration::from_secs(30);

/// What a new connection has said so far. Whoever has once made a request may pause as long as they like.
#[derive(Debug)]
pub(crate) struct FirstWords {
    /// None once they are there.
    until: Option<Pin<Box<Sleep>>>,
    /// The line that is being read has nothing in it yet.
    is_new_line: bool,
    /// How many bytes of HTTP/2's greeting came, beyond all where something else did: it has an empty line in its
    /// middle.
    greeting: usize,
}

/// What HTTP/2 begins with, before the empty line that ends it.
const GREETING: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n";

impl FirstWords {
    pub(crate) fn within(time: Duration) -> Self {
        Self { until: Some(Box::pin(sleep(time))), is_new_line: false, greeting: 0 }
    }

    pub(crate) fn hear(&mut self, said: &[u8]) {
        if self.until.is_none() {
            return;
        }
        for byte in said {
            if GREETING.get(self.greeting) == Some(byte) {
                self.greeting += 1;
                self.is_new_line = *byte == b'\n';
                continue;
            }
            self.greeting = usize::MAX;
            match byte {
                b'\n' if self.is_new_line => self.until = None,
                b'\r' => {}
                byte => self.is_new_line = *byte == b'\n',
            }
        }
    }

    /// Whether they should have been there by now. The task is woken when that is so.
    pub(crate) fn are_late(&mut self, context: &mut Context<'_>) -> bool {
        let until = self.until.as_mut();
        until.is_some_and(|until| matches!(until.as_mut().poll(context), Poll::Ready(())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;

    #[tokio::test]
    async fn an_empty_line_ends_them_however_it_comes() {
        for (said, is_whole) in [
            ("", false),
            ("GET / HTTP/1.1\r\nhost: x\r\n", false),
            ("GET / HTTP/1.1\r\nhost: x\r\n\r\n", true),
            ("GET / HTTP/1.1\nhost: x\n\n{}", true),
            ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", true),
            ("PRI * HT", false),
            ("PRI * HTTP/2.0\r\n\r\nSM\r\n", false),
            ("PUT / HTTP/1.1\r\n\r\n", true),
            ("POST / HTTP/1.1\r\nx: PRI * HTTP/2.0\r\n\r\n", true),
        ] {
            let mut words = FirstWords::within(Duration::from_millis(1));
            for byte in said.bytes() {
                words.hear(&[byte]);
            }
            sleep(Duration::from_millis(5)).await;
            let are_late = poll_fn(|context| Poll::Ready(words.are_late(context))).await;
            assert_eq!(are_late, !is_whole, "{said:?}");
        }
    }
}
