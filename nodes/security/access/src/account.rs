//! Somebody or something that is known here.

use crate::area::Area;
use crate::check::{self, invalid};
use crate::right::Rights;
use crate::role::{Role, Roles};
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Argon2id with the strength that OWASP names makes about a hundred bytes.
const PHC_BYTES_MAX: usize = 256;

schema::words! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Kind: as_str {
        #[default]
        Person "person",
        /// A service, a gateway, a department's system: it has tokens and no password.
        Program "program",
    }
}

/// What is kept of a password: a hash as a PHC string, made by the door that was told the password.
/// Neither a log nor a panic shows it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Phc(..)")]
pub struct Phc(String);

impl Phc {
    pub fn new(text: impl Into<String>) -> Result<Self, Refusal> {
        let phc = Self(text.into());
        phc.check()?;
        Ok(phc)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// So that no password is ever stored as it was typed.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let parts = self.0.split('$').count();
        if self.0.starts_with("$argon2id$v=") && parts == 6 && self.0.len() <= PHC_BYTES_MAX {
            return Ok(());
        }
        invalid("a password is stored as a hash of Argon2id in the form of PHC strings")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Password {
    pub phc: Phc,
    pub set_us: i64,
    /// Somebody else has set it and may know it: it is good for setting another one, and for nothing else.
    pub is_temporary: bool,
}

/// A role that somebody has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub role: String,
    pub area: Area,
    /// Empty in a step: what the role is for.
    pub purpose: String,
    pub ends_us: Option<i64>,
}

impl Grant {
    pub(crate) fn holds_at(&self, now_us: i64) -> bool {
        self.ends_us.is_none_or(|ends_us| now_us < ends_us)
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {} for {}", self.role, self.area, self.purpose)?;
        self.ends_us.map_or(Ok(()), |us| write!(f, " until {}", schema::utc::text(us)))
    }
}

/// What all of these grants allow together.
pub(crate) fn rights_of<'a>(grants: impl Iterator<Item = &'a Grant>, roles: &Roles) -> Rights {
    let roles = grants.filter_map(|grant| roles.get(&grant.role));
    roles.fold(Rights::default(), |sum, role: &Role| sum.or(role.rights))
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    pub by: String,
    pub at_us: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Given once and for ever: what was done under it stays theirs.
    pub name: String,
    pub kind: Kind,
    /// What people call them.
    pub title: String,
    pub grants: Vec<Grant>,
    /// Issuer and subject where an identity provider knows this person; empty where a password does.
    pub subject: String,
    pub password: Option<Password>,
    pub locked: Option<Lock>,
    /// Failed sign-ins in a row, wherever they came from.
    pub failures: u32,
    pub made_us: i64,
    pub made_by: String,
    /// 0: never.
    pub used_us: i64,
}

impl Account {
    pub(crate) fn has_temporary_password(&self) -> bool {
        self.password.as_ref().is_some_and(|known| known.is_temporary)
    }

    /// Whether this person can administer accounts for as long as nobody changes it: by a password, a role without
    /// an end, and no lock.
    pub(crate) fn keeps(&self, roles: &Roles) -> bool {
        let lasting = self.grants.iter().filter(|grant| grant.ends_us.is_none());
        self.kind == Kind::Person
            && self.locked.is_none()
            && self.password.is_some()
            && rights_of(lasting, roles).has(crate::Right::Administer)
    }
}

/// An account as an administrator wants it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    pub name: String,
    pub kind: Kind,
    pub title: String,
    pub grants: Vec<Grant>,
    pub subject: String,
}

impl Wanted {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        check::name("account", &self.name)?;
        check::line("the title", &self.title, check::TEXT_BYTES_MAX)?;
        check::line("the subject", &self.subject, 2 * check::TEXT_BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_password_is_stored_as_it_was_typed() {
        let phc = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNo";
        let kept = Phc::new(phc).unwrap();
        assert_eq!((kept.as_str(), format!("{kept:?}").as_str()), (phc, "Phc(..)"));
        let long = format!("{phc}{}", "x".repeat(PHC_BYTES_MAX));
        for wrong in ["", "secret", "$2b$10$abc", "$argon2id$v=19$secret", &long] {
            assert!(Phc::new(wrong).is_err(), "{wrong}");
        }
    }
}
