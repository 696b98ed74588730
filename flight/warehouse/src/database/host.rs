//! What SQL functions ask of the node: live tables, models, temporary tables and the lake's bucket. So the state and
//! the bucket's keys stay in the node, and the SQL process gets only results.

use std::{
    collections::BTreeMap,
    io,
    os::unix::net::UnixStream,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use jobs::{Channel, frames};
use parking_lot::RwLock;
use schema::lake::LakeFile;
use serde::{Serialize, de::DeserializeOwned};

use super::{Bucket, held::Held, live_lists, live_tables, predict_function, wire::Encoded};
use crate::{Error, FileFault, Live};

static HOSTS: Held<u64, Host> = Held::new();
static NEXT_ID: AtomicU64 = AtomicU64::new(1);
/// Set in the SQL process.
pub(super) static NODE: OnceLock<Arc<Channel>> = OnceLock::new();

/// What the node has attached to one database. The views of `schema/views.sql` pass its number.
pub(super) struct Host {
    pub(super) id: u64,
    pub(super) live: RwLock<Option<Weak<dyn Live>>>,
    pub(super) bucket: OnceLock<Arc<dyn Bucket>>,
}

impl Host {
    pub(super) fn new() -> Arc<Self> {
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let host = Arc::new(Self { id, live: RwLock::default(), bucket: OnceLock::new() });
        HOSTS.hold(id, &host);
        host
    }
}

pub(super) fn live_of(id: u64) -> Result<Arc<dyn Live>, Error> {
    let live = HOSTS.find(&id).and_then(|host| host.live.read().as_ref().and_then(Weak::upgrade));
    live.ok_or_else(|| Error::Invalid("this warehouse is not attached to a running node".into()))
}

fn download(id: u64, file: &LakeFile) -> Result<Bytes, Error> {
    let bucket = HOSTS.find(&id).and_then(|host| host.bucket.get().cloned()).ok_or_else(|| {
        let (path, advice) = (file.path(), "copy it from another node, or ask that one");
        FileFault::Damaged
            .with(format!("{path} is missing or damaged in this node's lake; {advice}"))
    })?;
    Ok(bucket.get_checked(file)?.into())
}

fn ask<T: DeserializeOwned>(node: &Channel, call: &impl Serialize) -> Result<T, Error> {
    let reply = node.connect().and_then(|mut socket| {
        frames::send(&socket, call)?;
        frames::receive(&mut socket)
    });
    reply.map_err(|error| Error::Unavailable(format!("the node did not answer: {error}")))?
}

/// Each body runs in the node, wherever its function is called.
macro_rules! callbacks {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) -> $output:ty $body:block)*) => {
        $(pub(super) fn $name($($argument: $kind),*) -> Result<$output, Error> {
            let Some(node) = NODE.get() else { return $body };
            ask(node, &(stringify!($name), ($($argument,)*)))
        })*

        /// The node's side of a callback.
        pub(super) fn answer(mut socket: &UnixStream) -> io::Result<()> {
            let frame = frames::read(&mut socket)?;
            let (name, arguments): (String, _) = frames::decode(&frame)?;
            match name.as_str() {
                $(stringify!($name) => {
                    let (($($argument,)*), _) = frames::decode(arguments)?;
                    frames::send(socket, &$name($($argument),*))
                })*
                _ => Err(io::ErrorKind::InvalidInput.into()),
            }
        }
    };
}

callbacks! {
    fn page(request: live_tables::PageRequest) -> live_tables::Page {
        request.answer()
    }

    fn portraits(id: u64, handle: String, keys: Vec<String>) -> Encoded {
        super::portrait_function::answer(id, &handle, &keys)
    }

    fn special_days(id: u64) -> BTreeMap<i32, bool> {
        live_of(id).map(|live| live.special_days())
    }

    fn predict(input: Encoded) -> Encoded {
        predict_function::answer(&input)
    }

    fn list(handle: String, wants_rows: bool) -> Encoded {
        let list = live_lists::find(&handle)?;
        Ok(Encoded::new(&list.schema, if wants_rows { &list.batches } else { &[] })?)
    }

    fn lake_file(id: u64, file: LakeFile) -> Bytes {
        download(id, &file)
    }
}
