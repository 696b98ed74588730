//! What says who somebody is: citizen numbers, other documents, names and telephones, and their masks.

mod free_text;
mod masks;
mod number;
mod provenance;
#[cfg(test)]
mod tests;

pub use free_text::{TextKind, has_common_surname, mask_text, possible_names};
pub use masks::{mask_column, mask_document, mask_name, mask_phone, mask_row, scrub};
pub use number::{
    CitizenNumber, Document, NumberError, check_digit, check_pseudonym, is_pseudonym_column,
};
pub use provenance::{IdentityField, ListSource, Provenance};

use serde::{Deserialize, Serialize};

/// Telephones of one person.
pub const PHONES_MAX: usize = 4;
/// The length of any field of an [`Identity`].
pub const FIELD_BYTES_MAX: usize = 200;

/// A person's identifiers in clear. Empty means unknown.
/// `Debug` shows nothing, so that no log can.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Identity {{ .. }}")]
pub struct Identity {
    pub name: String,
    /// [`Document::as_str`], or a mistyped number as it came.
    pub document: String,
    /// `YYYY-MM-DD`, or `YYYY-MM`.
    pub birth: String,
    /// As [`phone`] spells them, the preferred one first.
    pub phones: Vec<String>,
    pub bank_account: String,
    pub email: String,
    /// Where the account is held. The vault stores it behind the other fields, where older entries end.
    #[serde(skip)]
    pub bank: String,
    /// The name on the account, if it is somebody else's. It is stored behind `bank`.
    #[serde(skip)]
    pub account_holder: String,
    /// Accounts that a bank has reported closed, the newest last. They are stored behind `account_holder`.
    #[serde(skip)]
    pub closed_accounts: Vec<String>,
    /// It is stored last.
    #[serde(skip)]
    pub provenance: Provenance,
}

impl Identity {
    /// Takes the fields that `newer` knows, and keeps the others.
    pub fn update(&mut self, mut newer: Self) {
        // Lists go on naming an account long after it was closed.
        if self.closed_accounts.contains(&newer.bank_account) {
            newer.clear_account();
        }
        newer.closed_accounts.into_iter().for_each(|it| self.close_account(it));
        if !newer.bank_account.is_empty() {
            self.set_bank_account(newer.bank_account);
        }
        for (field, value) in [
            (&mut self.name, newer.name),
            (&mut self.document, newer.document),
            (&mut self.birth, newer.birth),
            (&mut self.bank, newer.bank),
            (&mut self.account_holder, newer.account_holder),
            (&mut self.email, newer.email),
        ] {
            if !value.is_empty() {
                *field = value;
            }
        }
        if !newer.phones.is_empty() {
            self.phones = newer.phones;
        }
        self.drop_own_holder();
    }

    /// One's own account has no separate holder, which would outlast a change of name.
    pub fn drop_own_holder(&mut self) {
        if self.account_holder == self.name {
            self.account_holder.clear();
        }
    }

    pub fn clear_account(&mut self) {
        [self.bank_account, self.bank, self.account_holder] = Default::default();
    }

    pub fn close_account(&mut self, account: String) {
        const CLOSED_MAX: usize = 8;
        self.closed_accounts.retain(|it| *it != account);
        self.closed_accounts.push(account);
        self.closed_accounts.drain(..self.closed_accounts.len().saturating_sub(CLOSED_MAX));
    }

    pub fn is_account_closed(&self) -> bool {
        self.closed_accounts.contains(&self.bank_account)
    }

    /// The name that the bank has for the account.
    pub fn account_name(&self) -> &str {
        if self.account_holder.is_empty() { &self.name } else { &self.account_holder }
    }

    /// The bank of a replaced account says nothing about the new one.
    pub fn set_bank_account(&mut self, account: String) {
        if !self.bank_account.is_empty() && self.bank_account != account {
            self.clear_account();
        }
        self.closed_accounts.retain(|it| *it != account);
        self.bank_account = account;
    }

    /// Whether it is within [`PHONES_MAX`] and [`FIELD_BYTES_MAX`].
    pub fn fits(&self) -> bool {
        let fields = [
            &self.name,
            &self.document,
            &self.birth,
            &self.bank_account,
            &self.bank,
            &self.email,
            &self.account_holder,
        ];
        self.phones.len() <= PHONES_MAX
            && fields.into_iter().chain(&self.phones).all(|text| text.len() <= FIELD_BYTES_MAX)
    }

    /// The first telephone that can receive a text message.
    pub fn mobile(&self) -> Option<&str> {
        self.phones.iter().map(String::as_str).find(|it| is_mobile(it) || it.starts_with('+'))
    }
}

/// Somebody who lives in a home, as cases, notices and portraits name them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Occupant {
    pub resident_key: String,
    /// Masked.
    pub name: String,
    pub age: Option<i64>,
}

/// Turns a full-width form into ASCII.
fn narrow(sign: char) -> char {
    match sign {
        '！'..='～' => char::from_u32(u32::from(sign) - 0xfee0).unwrap_or(sign),
        _ => sign,
    }
}

fn is_blank(sign: char) -> bool {
    sign.is_whitespace()
        || sign.is_control()
        || matches!(sign, '\u{200b}'..='\u{202e}' | '\u{feff}')
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_mobile(text: &str) -> bool {
    text.len() == 11 && is_digits(text) && matches!(text.as_bytes(), [b'1', b'3'..=b'9', ..])
}

/// A number in upper-case ASCII, without the separators and quotes that people and spreadsheets add.
pub fn compact(text: &str) -> String {
    let signs = text.chars().map(narrow).filter(|it| !is_blank(*it) && !"-'\"`=()".contains(*it));
    signs.map(|it| if "×ⅩⅹΧχХх".contains(it) { 'X' } else { it.to_ascii_uppercase() }).collect()
}

/// One spelling of a name: no padding between Chinese characters, and one kind of middle dot.
pub fn name(text: &str) -> String {
    let is_latin = text.chars().any(|sign| narrow(sign).is_ascii_alphabetic());
    let dotted = |sign| if !is_latin && ".•・‧∙".contains(sign) { '·' } else { sign };
    let text: String = text.chars().map(narrow).map(dotted).collect();
    let words = text.split(|sign| is_blank(sign) && sign != '’').filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(if is_latin { " " } else { "" })
}

/// One spelling of a mobile or fixed number: its digits, with `+` and a country code only if it is abroad.
pub fn phone(text: &str) -> Option<String> {
    let text = compact(text);
    let text = text.strip_suffix(".0").unwrap_or(&text);
    let international = text.strip_prefix('+').or_else(|| text.strip_prefix("00"));
    let digits = international.unwrap_or(text);
    if !is_digits(digits) || digits.bytes().all(|digit| digits.as_bytes().first() == Some(&digit)) {
        return None;
    }
    let national = digits.strip_prefix("86");
    if let Some(mobile) = national.filter(|it| is_mobile(it)) {
        return Some(mobile.to_owned());
    }
    match (international.and(national), digits.len()) {
        (Some(fixed), 11..=14) => Some(format!("0{}", fixed.trim_start_matches('0'))),
        (None, 8..=15) if international.is_some() => Some(format!("+{digits}")),
        (None, 7 | 8) if !digits.starts_with(['0', '1']) => Some(digits.to_owned()),
        (None, 10..=12) if is_mobile(digits) || digits.starts_with('0') => Some(digits.to_owned()),
        _ => None,
    }
}

/// The first [`PHONES_MAX`] telephones in a cell, which may also have words.
pub fn phones(text: &str) -> Vec<String> {
    let text: String = text.chars().map(narrow).collect();
    let mut found = Vec::new();
    for part in text.split(|it: char| !(it.is_ascii_digit() || "+-() —–".contains(it))) {
        let each = || part.split([' ', '(', ')']).filter_map(phone).collect();
        for number in phone(part).map_or_else(each, |whole| vec![whole]) {
            if found.len() < PHONES_MAX && !found.contains(&number) {
                found.push(number);
            }
        }
    }
    found
}

/// The digits of a card or an account. Passbooks have no check digit, so none is required.
pub fn bank_account(text: &str) -> Option<String> {
    Some(compact(text)).filter(|digits| (9..=32).contains(&digits.len()) && is_digits(digits))
}

fn is_of_email(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || "._+-".contains(sign)
}

pub fn email(text: &str) -> Option<String> {
    let (local, domain) = text.trim().split_once('@')?;
    let is_plain = |part: &str| !part.is_empty() && part.chars().all(is_of_email);
    (is_plain(local) && domain.contains('.') && domain.split('.').all(is_plain))
        .then(|| format!("{local}@{}", domain.to_ascii_lowercase()))
}
