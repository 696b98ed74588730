//! How raft-log writes our types.
//!
//! The log truncates a record that ends too early, which is right for a torn tail and wrong for a
//! damaged length. So the length of a payload carries its own checksum: only a real end of file
//! looks like one.
//!
//! A sealed payload is read as it lies there, and opened where somebody wants to know what is in it: the
//! log decodes its records without knowing a key.

use std::io::{Error, ErrorKind, Read, Result, Write};
use std::sync::Arc;

use bytes::Bytes;
use encryption::{FRAME_OVERHEAD_BYTES, FrameKey, Keyring, frame_key};
use openraft::vote::RaftLeaderId;
use raft_log::codeq::{Decode, Encode};
use tokio::sync::oneshot;

use super::Ticket;
use crate::batch::Batch;
use crate::config::ENTRY_MAX_BYTES;
use crate::types::{LeaderId, LogId, Payload, Types, Vote};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LogTypes;

impl raft_log::Types for LogTypes {
    type LogId = Key;
    type LogPayload = Body;
    type Vote = Ballot;
    type Callback = Flushed;
    type UserData = ();

    fn log_index(key: &Key) -> u64 {
        key.0.index
    }

    fn payload_size(body: &Body) -> u64 {
        match body {
            Body::Open(Payload::Normal(batch), _) => batch.len() as u64,
            // A guess is enough: it only steers the cache.
            Body::Open(Payload::Blank | Payload::Membership(_), _) => 256,
            Body::Sealed { frame, .. } => frame.len() as u64,
        }
    }
}

/// Told when a flush has reached the disk.
pub(super) enum Flushed {
    Entries(openraft::storage::IOFlushed<Types>, Ticket),
    Waiter(oneshot::Sender<Result<()>>, Ticket),
}

impl raft_log::Callback for Flushed {
    fn send(self, result: Result<()>) {
        match self {
            Self::Entries(callback, _ticket) => callback.io_completed(result),
            Self::Waiter(waiter, _ticket) => drop(waiter.send(result)),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(pub(super) LogId);

impl Encode for Key {
    fn encode<W: Write>(&self, mut to: W) -> Result<usize> {
        to.write_all(&self.0.leader_id.term.to_be_bytes())?;
        to.write_all(&self.0.leader_id.node_id.to_be_bytes())?;
        to.write_all(&self.0.index.to_be_bytes())?;
        Ok(24)
    }
}

impl Decode for Key {
    fn decode<R: Read>(mut from: R) -> Result<Self> {
        let term = read_u64(&mut from)?;
        let node_id = read_u64(&mut from)?;
        let index = read_u64(&mut from)?;
        Ok(Self(LogId::new(LeaderId::new(term, node_id), index)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd)]
pub(super) struct Ballot(pub(super) Vote);

impl Encode for Ballot {
    fn encode<W: Write>(&self, mut to: W) -> Result<usize> {
        to.write_all(&self.0.leader_id.term.to_be_bytes())?;
        to.write_all(&self.0.leader_id.node_id.to_be_bytes())?;
        to.write_all(&[u8::from(self.0.committed)])?;
        Ok(17)
    }
}

impl Decode for Ballot {
    fn decode<R: Read>(mut from: R) -> Result<Self> {
        let term = read_u64(&mut from)?;
        let node_id = read_u64(&mut from)?;
        match read::<1>(&mut from)? {
            [0] => Ok(Self(Vote::new(term, node_id))),
            [1] => Ok(Self(Vote::new_committed(term, node_id))),
            _ => Err(invalid("a vote is neither committed nor not")),
        }
    }
}

const BLANK: u8 = 0;
const NORMAL: u8 = 1;
const MEMBERSHIP: u8 = 2;
/// Versions of a payload: as it is, and as a frame.
const OPEN: u8 = 1;
const SEALED: u8 = 2;

/// `[version u8][tag u8][length u32][crc32 of these u32][bytes]`, big endian.
#[derive(Debug, Clone)]
pub(super) enum Body {
    /// Sealed when it is written, where there is a seal.
    Open(Payload, Option<Seal>),
    /// As it was found on the disk.
    Sealed { tag: u8, frame: Bytes },
}

/// What an entry is sealed with.
#[derive(Debug, Clone)]
pub(super) struct Seal {
    pub(super) key: Arc<FrameKey>,
    pub(super) place: LogId,
}

/// A frame opens only as the entry, and the kind of entry, that it was written as.
fn place(id: &LogId, tag: u8) -> [u8; 28] {
    let mut place = [0; 28];
    place[..3].copy_from_slice(b"log");
    place[3] = tag;
    place[4..12].copy_from_slice(&id.leader_id.term.to_be_bytes());
    place[12..20].copy_from_slice(&id.leader_id.node_id.to_be_bytes());
    place[20..].copy_from_slice(&id.index.to_be_bytes());
    place
}

fn pack(payload: &Payload) -> Result<(u8, Bytes)> {
    Ok(match payload {
        Payload::Blank => (BLANK, Bytes::new()),
        Payload::Normal(batch) => (NORMAL, batch.as_bytes().clone()),
        Payload::Membership(membership) => {
            let bytes = postcard::to_vec(membership).map_err(Error::other)?;
            (MEMBERSHIP, bytes.into())
        }
    })
}

fn unpack(tag: u8, bytes: Vec<u8>) -> Result<Payload> {
    Ok(match tag {
        BLANK => Payload::Blank,
        NORMAL => Payload::Normal(Batch::from_bytes(bytes.into())),
        MEMBERSHIP => Payload::Membership(
            postcard::from_bytes(&bytes)
                .map_err(|_| invalid("a membership entry cannot be read"))?,
        ),
        _ => return Err(invalid("an entry has an unknown kind")),
    })
}

impl Body {
    /// What the entry `id` holds.
    pub(super) fn open(self, id: &LogId, keyring: Option<&Keyring>) -> Result<Payload> {
        let (tag, frame) = match self {
            Self::Open(payload, _) => return Ok(payload),
            Self::Sealed { tag, frame } => (tag, frame),
        };
        let opened = match keyring {
            Some(keyring) => keyring.open_frame(&place(id, tag), &frame),
            None => Err(encryption::Error::Locked(frame_key(&frame).unwrap_or_default())),
        };
        match opened {
            Ok(bytes) => unpack(tag, bytes),
            Err(error @ encryption::Error::Damaged { .. }) => {
                Err(invalid(&format!("entry {}: {error}", id.index)))
            }
            // Nothing is damaged where a key is missing.
            Err(error) => {
                let said = format!("entry {} of the log is {error}", id.index);
                Err(Error::other(crate::error::Error::Refused(said)))
            }
        }
    }

    /// The data key that it hangs on.
    pub(super) fn key(&self) -> Option<u32> {
        match self {
            Self::Open(..) => None,
            Self::Sealed { frame, .. } => frame_key(frame),
        }
    }

    /// Bytes on the disk, without the record around them.
    pub(super) fn len(&self) -> u64 {
        match self {
            Self::Open(Payload::Normal(batch), _) => batch.len() as u64,
            Self::Open(..) => 0,
            Self::Sealed { frame, .. } => frame.len() as u64,
        }
    }
}

impl Encode for Body {
    fn encode<W: Write>(&self, mut to: W) -> Result<usize> {
        let (version, tag, bytes) = match self {
            Self::Sealed { tag, frame } => (SEALED, *tag, frame.clone()),
            Self::Open(payload, seal) => {
                let (tag, bytes) = pack(payload)?;
                if bytes.len() > ENTRY_MAX_BYTES {
                    return Err(invalid("an entry is larger than the limit"));
                }
                match seal {
                    Some(seal) if !bytes.is_empty() => {
                        let frame = seal.key.seal(&place(&seal.place, tag), &bytes)?;
                        (SEALED, tag, frame.into())
                    }
                    _ => (OPEN, tag, bytes),
                }
            }
        };
        let mut head = [0; 10];
        head[0] = version;
        head[1] = tag;
        head[2..6].copy_from_slice(&(bytes.len() as u32).to_be_bytes());
        let crc = crc32fast::hash(&head[..6]);
        head[6..].copy_from_slice(&crc.to_be_bytes());
        to.write_all(&head)?;
        to.write_all(&bytes)?;
        Ok(head.len() + bytes.len())
    }
}

impl Decode for Body {
    fn decode<R: Read>(mut from: R) -> Result<Self> {
        let head = read::<10>(&mut from)?;
        let mut crc = [0; 4];
        crc.copy_from_slice(&head[6..]);
        if u32::from_be_bytes(crc) != crc32fast::hash(&head[..6]) {
            return Err(invalid("the head of an entry does not match its checksum"));
        }
        let limit = match head[0] {
            OPEN => ENTRY_MAX_BYTES,
            SEALED => ENTRY_MAX_BYTES + FRAME_OVERHEAD_BYTES,
            _ => return Err(invalid("an entry has a version this program does not know")),
        };
        let mut length = [0; 4];
        length.copy_from_slice(&head[2..6]);
        let length = u32::from_be_bytes(length) as usize;
        if length > limit {
            return Err(invalid("an entry is larger than the limit"));
        }
        let mut bytes = vec![0; length];
        from.read_exact(&mut bytes)?;
        if head[0] == SEALED {
            return Ok(Self::Sealed { tag: head[1], frame: bytes.into() });
        }
        unpack(head[1], bytes).map(|payload| Self::Open(payload, None))
    }
}

fn read<const N: usize>(from: &mut impl Read) -> Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn read_u64(from: &mut impl Read) -> Result<u64> {
    Ok(u64::from_be_bytes(read(from)?))
}

fn invalid(what: &str) -> Error {
    Error::new(ErrorKind::InvalidData, what)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded() -> Vec<u8> {
        let batch = Batch::new(7, [Bytes::from_static(b"command")].iter());
        let mut bytes = Vec::new();
        Body::Open(Payload::Normal(batch), None).encode(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn a_cut_is_an_early_end_and_a_flip_in_the_head_is_not() {
        let whole = encoded();
        for cut in 0..whole.len() {
            let error = Body::decode(&whole[..cut]).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::UnexpectedEof, "cut at {cut}");
        }
        for bit in 0..80 {
            let mut flipped = whole.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            let error = Body::decode(&flipped[..]).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidData, "bit {bit}");
        }
    }

    #[test]
    fn keys_and_votes_come_back() {
        let key = Key(LogId::new(LeaderId::new(3, 9), 77));
        let mut bytes = Vec::new();
        assert_eq!(key.encode(&mut bytes).unwrap(), bytes.len());
        assert_eq!(Key::decode(&bytes[..]).unwrap(), key);
        for vote in [Vote::new(4, 2), Vote::new_committed(4, 2)] {
            let mut bytes = Vec::new();
            assert_eq!(Ballot(vote).encode(&mut bytes).unwrap(), bytes.len());
            assert_eq!(Ballot::decode(&bytes[..]).unwrap(), Ballot(vote));
        }
    }
}
