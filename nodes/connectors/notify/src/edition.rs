//! Sends an edition of a scheduled report through a channel.

use crate::Notifier;

/// Mail servers commonly refuse more than 20 MB, and base64 adds a third.
const ATTACHMENT_BYTES_MAX: usize = 14 << 20;

#[derive(Debug)]
pub struct Edition {
    /// The same at every attempt, so that a receiver can recognise a repeat.
    pub file_name: String,
    pub title: String,
    pub content_type: &'static str,
    pub bytes: Vec<u8>,
    /// Mailboxes, for an e-mail channel.
    pub to: Vec<String>,
}

impl Notifier {
    /// One blocking attempt. Returns the recipients who did not get it, where others did.
    pub fn send_edition(&self, channel: &str, edition: &Edition) -> Result<Vec<String>, String> {
        if edition.bytes.len() > ATTACHMENT_BYTES_MAX {
            return Err(format!(
                "a channel takes files of up to {ATTACHMENT_BYTES_MAX} bytes: use a folder or a bucket"
            ));
        }
        let found = self.channels.named(channel);
        let found = found.ok_or_else(|| format!("there is no channel {channel:?}"))?;
        let sent = found.transport.send_edition(edition, self.replica.raft().now_us());
        sent.map_err(|failure| failure.said.to_string())
    }
}
