//! Who does something, and how that is known.

use crate::check;
use core::net::IpAddr;
use schema::Refusal;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Via {
    /// They say so. Enough for signing in, and where there is no account yet.
    #[default]
    Word,
    /// A sign-in or a service token, by its id.
    Pass(String),
    /// They can read the data folder of a node.
    Folder,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct By {
    /// The name of an account; at a data folder, who it is by the machine's word: `root@node-1`.
    pub name: String,
    pub from: Option<IpAddr>,
    pub via: Via,
}

impl By {
    /// Somebody who has shown no sign-in, as where they are about to make one.
    pub fn word(name: impl Into<String>, from: Option<IpAddr>) -> Self {
        Self { name: name.into(), from, via: Via::Word }
    }

    pub fn folder(name: impl Into<String>) -> Self {
        Self { name: name.into(), from: None, via: Via::Folder }
    }

    pub(crate) fn is_at_home(&self) -> bool {
        self.from.is_some_and(|from| from.to_canonical().is_loopback())
    }

    pub(crate) fn place(&self) -> String {
        match (&self.via, self.from) {
            (Via::Folder, _) => "data folder".to_owned(),
            (_, Some(from)) => from.to_canonical().to_string(),
            _ => String::new(),
        }
    }

    pub(crate) fn check(&self) -> Result<(), Refusal> {
        check::word("the name of who does it", &self.name)
    }
}
