//! Connections between a node and a service, in both directions, without a port or a file.
//!
//! The two share one socket. A call makes a new pair of sockets, and passes one end over the shared one.

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

const CONTROL_BYTES: usize = rustix::cmsg_space!(ScmRights(1));
#[cfg(target_os = "linux")]
const RECEIVE: RecvFlags = RecvFlags::CMSG_CLOEXEC;
#[cfg(not(target_os = "linux"))]
const RECEIVE: RecvFlags = RecvFlags::empty();

#[derive(Debug)]
pub struct Channel(pub(crate) OwnedFd);

pub(crate) enum Incoming {
    Call(UnixStream),
    Heartbeat,
}

impl Channel {
    /// It never blocks, also if the other process is frozen.
    pub fn connect(&self) -> io::Result<UnixStream> {
        let (ours, theirs) = UnixStream::pair()?;
        self.send(&[theirs.as_fd()]).map(|()| ours)
    }

    /// Without a descriptor it is a heartbeat.
    pub(crate) fn send(&self, descriptors: &[BorrowedFd<'_>]) -> io::Result<()> {
        let mut space = [MaybeUninit::uninit(); CONTROL_BYTES];
        let mut control = SendAncillaryBuffer::new(&mut space);
        if !descriptors.is_empty() {
            control.push(SendAncillaryMessage::ScmRights(descriptors));
        }
        sendmsg(&self.0, &[IoSlice::new(&[0])], &mut control, SendFlags::DONTWAIT)?;
        Ok(())
    }

    /// Blocks. `None` once the other process has ended.
    pub(crate) fn accept(&self) -> Option<Incoming> {
        let (mut space, mut byte) = ([MaybeUninit::uninit(); CONTROL_BYTES], [0]);
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let receive = || recvmsg(&self.0, &mut [IoSliceMut::new(&mut byte)], &mut control, RECEIVE);
        rustix::io::retry_on_intr(receive).ok().filter(|received| received.bytes > 0)?;
        let descriptor = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
            _ => None,
        });
        Some(descriptor.map_or(Incoming::Heartbeat, |it| Incoming::Call(it.into())))
    }
}
