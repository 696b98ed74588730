//! The one file in which a district says to another how their handovers stand.
//!
//! The file is encrypted with the districts' shared key. A resident's records in it are encrypted again, by an X25519
//! agreement with a key that the receiver's leader makes for this handover and holds only in memory. So no other
//! district can read them, and nobody can once they have arrived.

use crate::hashes::cipher;
use crate::{Error, Result};
use replica::identities::Vault;
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::rand::SystemRandom;
use schema::regions::region_prefix;
use serde::{Deserialize, Serialize};
use state::city::Stage;
use warehouse::city::Manifest;

const FORMAT: u8 = 1;

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mail {
    /// Every open handover of which the writer is the source.
    pub(crate) offers: Vec<Offer>,
    /// The writer's side of each of the reader's offers.
    pub(crate) answers: Vec<Answer>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Offer {
    pub(crate) id: String,
    pub(crate) stage: Stage,
    pub(crate) who: String,
    pub(crate) note: String,
    pub(crate) grants: Vec<String>,
    pub(crate) parcel: Option<Parcel>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answer {
    pub(crate) id: String,
    pub(crate) stage: Stage,
    pub(crate) reason: String,
    pub(crate) at_us: i64,
    /// While it is accepted: what the records are to be encrypted for.
    pub(crate) public_key: Option<Vec<u8>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Parcel {
    pub(crate) receiver_key: Vec<u8>,
    source_key: Vec<u8>,
    content: Vec<u8>,
}

/// It opens or seals one parcel.
pub(crate) struct KeyPair {
    private: EphemeralPrivateKey,
    pub(crate) public: Vec<u8>,
}

fn no_key(_: ring::error::Unspecified) -> Error {
    Error::Refused("no key could be agreed on".to_owned())
}

impl KeyPair {
    pub(crate) fn generate() -> Result<Self> {
        let private =
            EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).map_err(no_key)?;
        let public = private.compute_public_key().map_err(no_key)?.as_ref().to_vec();
        Ok(Self { private, public })
    }

    fn agree(self, other: &[u8]) -> Result<Vault> {
        agree_ephemeral(self.private, &UnparsedPublicKey::new(&X25519, other), cipher)
            .map_err(no_key)?
    }

    pub(crate) fn open(self, id: &str, parcel: &Parcel) -> Result<Vec<u8>> {
        Ok(self.agree(&parcel.source_key)?.decrypt(id, &parcel.content)?)
    }
}

impl Parcel {
    pub(crate) fn seal(id: &str, receiver_key: &[u8], content: Vec<u8>) -> Result<Self> {
        let own = KeyPair::generate()?;
        let source_key = own.public.clone();
        let content = own.agree(receiver_key)?.encrypt(id, content)?;
        Ok(Self { receiver_key: receiver_key.to_vec(), source_key, content })
    }
}

impl Mail {
    pub(crate) fn path(from: &str, to: &str) -> String {
        Manifest::path(from, &format!("to/{}", region_prefix(to)))
    }

    /// It opens only at the same path.
    pub(crate) fn seal(&self, key: &Vault, path: &str) -> Result<Vec<u8>> {
        Ok(key.encrypt(path, postcard::serialize_with_flavor(self, vec![FORMAT])?)?)
    }

    pub(crate) fn open(key: &Vault, path: &str, content: &[u8]) -> Result<Self> {
        let content = key.decrypt(path, content).map_err(|_| {
            Error::Refused(format!("{path} does not open: the two districts' key files differ"))
        })?;
        match content.split_first() {
            Some((&FORMAT, rest)) => Ok(postcard::from_bytes(rest)?),
            _ => Err(Error::Refused(format!("{path} is of a newer program: update this cluster"))),
        }
    }
}
