//! What opens the doors: sign-ins of people and service tokens. Both are texts that only their bearer has; what is
//! kept is their SHA-256.

use crate::account::Grant;
use crate::check::{self, invalid};
use crate::network::Network;
use crate::right::Rights;
use core::net::IpAddr;
use imbl::{OrdMap, OrdSet};
use schema::Refusal;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;

/// The SHA-256 of a text that is a secret.
pub type Digest = [u8; 32];

const TOKEN: &str = "hrt";
const SIGN_IN: &str = "hrs";
/// Letters at the end of a text that follow from those before them.
const CHECK_LETTERS: usize = 6;
const NETWORKS_MAX: usize = 32;
const ID_LETTERS: std::ops::RangeInclusive<usize> = 6..=16;

/// Of the whole text of a token or another secret.
pub fn digest(text: &str) -> Digest {
    Sha256::digest(text).into()
}

/// A service token: `hrt_<id>_<secret>`. The random numbers are the caller's.
pub fn token_text(id: &str, random: &[u8; 20]) -> String {
    checked(format!("{TOKEN}_{id}_{}", schema::hex::encode(random)))
}

/// What a person bears after signing in: `hrs_<secret>`.
pub fn sign_in_text(random: &[u8; 20]) -> String {
    checked(format!("{SIGN_IN}_{}", schema::hex::encode(random)))
}

/// Whether a text is whole: a typing error or a cut end is told without looking it up.
pub fn is_whole(text: &str) -> bool {
    let end = text.len().checked_sub(CHECK_LETTERS).filter(|at| text.is_char_boundary(*at));
    let known = text.starts_with(TOKEN) || text.starts_with(SIGN_IN);
    known && end.is_some_and(|end| checked(text[..end].to_owned()) == text)
}

fn checked(mut text: String) -> String {
    let check = schema::hex::encode(&digest(&text));
    text.push_str(&check[..CHECK_LETTERS]);
    text
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    pub from: Option<IpAddr>,
    /// Otherwise an identity provider said who it is.
    pub with_password: bool,
    pub second_factor: bool,
    /// Roles that an identity provider vouches for, as long as this sign-in lasts.
    pub grants: Vec<Grant>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    pub label: String,
    /// Of what the account may, this much.
    pub scope: Rights,
    /// Empty: from anywhere.
    pub networks: Vec<Network>,
    pub ends_us: i64,
    pub made_by: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum What {
    SignIn(SignIn),
    Token(Token),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pass {
    pub id: String,
    pub account: String,
    /// Empty where each call says its own.
    pub purpose: String,
    pub made_us: i64,
    /// As far as it was noted: [`crate::Caller::use_to_note`].
    pub used_us: i64,
    pub what: What,
}

impl Pass {
    pub fn token(&self) -> Option<&Token> {
        if let What::Token(token) = &self.what { Some(token) } else { None }
    }

    pub(crate) fn is_by_password_alone(&self) -> bool {
        matches!(&self.what, What::SignIn(shown) if shown.with_password && !shown.second_factor)
    }

    pub(crate) fn grants(&self) -> &[Grant] {
        if let What::SignIn(sign_in) = &self.what { &sign_in.grants } else { &[] }
    }
}

/// A service token that is wanted. The account is who will bear it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedToken {
    pub account: String,
    /// 6 to 16 small letters and digits; it stands in the token's text.
    pub id: String,
    pub token: Digest,
    pub label: String,
    pub scope: Rights,
    /// Empty: that of the account's first role.
    pub purpose: String,
    pub networks: Vec<Network>,
    pub ends_us: i64,
}

impl WantedToken {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        if !ID_LETTERS.contains(&self.id.len()) || !self.id.bytes().all(plain) {
            return invalid(format!(
                "token {:?}: an id has 6 to 16 small letters and digits",
                self.id
            ));
        }
        check::word("the label of a token", &self.label)?;
        check::line("the purpose", &self.purpose, check::TEXT_BYTES_MAX)?;
        if self.scope.is_empty() {
            return invalid("a token is for something: give it at least one right");
        }
        if self.networks.len() > NETWORKS_MAX {
            return invalid(format!("a token has {NETWORKS_MAX} networks at most"));
        }
        self.networks.iter().try_for_each(Network::check)
    }
}

/// All that open a door, found by their digest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Passes {
    known: OrdMap<Digest, Arc<Pass>>,
    by_id: OrdMap<String, Digest>,
    /// Account and id.
    of_account: OrdSet<(String, String)>,
    /// Sign-ins that there ever were.
    pub(crate) count: u64,
}

impl Passes {
    pub(crate) fn len(&self) -> usize {
        self.known.len()
    }

    pub(crate) fn get(&self, digest: &Digest) -> Option<&Arc<Pass>> {
        self.known.get(digest)
    }

    pub(crate) fn by_id(&self, id: &str) -> Option<&Arc<Pass>> {
        self.known.get(self.by_id.get(id)?)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<Pass>> {
        self.known.values()
    }

    pub(crate) fn of(&self, account: &str) -> impl Iterator<Item = &Arc<Pass>> {
        let first = (account.to_owned(), String::new());
        let own = self.of_account.range(first..).take_while(move |(of, _)| of == account);
        own.filter_map(|(_, id)| self.by_id(id))
    }

    /// The id of the next sign-in. No token has such a one.
    pub(crate) fn next_id(&mut self) -> String {
        self.count += 1;
        format!("s-{}", self.count)
    }

    pub(crate) fn add(&mut self, digest: Digest, pass: Pass) {
        self.by_id.insert(pass.id.clone(), digest);
        self.of_account.insert((pass.account.clone(), pass.id.clone()));
        self.known.insert(digest, Arc::new(pass));
    }

    pub(crate) fn end(&mut self, id: &str) {
        let Some(digest) = self.by_id.remove(id) else { return };
        if let Some(pass) = self.known.remove(&digest) {
            self.of_account.remove(&(pass.account.clone(), pass.id.clone()));
        }
    }

    /// Ends those of an account that are meant.
    pub(crate) fn end_of(&mut self, account: &str, is_meant: impl Fn(&Pass) -> bool) {
        let meant = self.of(account).filter(|pass| is_meant(pass)).map(|pass| pass.id.clone());
        for id in meant.collect::<Vec<_>>() {
            self.end(&id);
        }
    }

    pub(crate) fn note_second_factor(&mut self, id: &str) {
        let pass = self.by_id.get(id).and_then(|digest| self.known.get_mut(digest));
        if let Some(Pass { what: What::SignIn(shown), .. }) = pass.map(Arc::make_mut) {
            shown.second_factor = true;
        }
    }

    /// The account that used it, where this is news.
    pub(crate) fn note_use(&mut self, id: &str, at_us: i64) -> Option<String> {
        let digest = *self.by_id.get(id)?;
        let mut pass =
            self.known.get(&digest).filter(|pass| pass.used_us < at_us)?.as_ref().clone();
        pass.used_us = at_us;
        let account = pass.account.clone();
        self.known.insert(digest, Arc::new(pass));
        Some(account)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Programs have these texts in their configurations for a year.
    #[test]
    fn the_texts_of_tokens_are_fixed() {
        let token = token_text("ab12cd", &[7; 20]);
        assert_eq!(token, "hrt_ab12cd_070707070707070707070707070707070707070781e1db");
        assert!(is_whole(&token) && is_whole(&sign_in_text(&[0; 20])));
        for wrong in [
            "",
            "hrt_",
            &token[1..],
            &token[..token.len() - 1],
            &token.replace("07", "08"),
            "字字字",
        ] {
            assert!(!is_whole(wrong), "{wrong}");
        }
    }
}
