//! Citizen numbers that were mistyped, or that the police have replaced.

use crate::entry::Entry;
use crate::people::People;
use crate::texts;
use crate::{Candidate, evidence};
use recognition::Field;
use schema::Text;
use schema::identity::{CitizenNumber, Document, Identity};
use std::collections::HashMap;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// What is wrong with a line's number, in brackets; empty if nothing is.
pub(crate) fn fault(entry: &Entry<'_>) -> Text {
    match entry.line.first_of(&[Field::Number, Field::DisabilityNumber]) {
        typed if typed.is_empty() || entry.described.has_valid_number => Text::default(),
        typed if formats::is_rounded(typed) => texts::number_fault(texts::number_rounded()),
        typed => Document::parse(typed).err().map_or_default(texts::number_fault),
    }
}

/// The valid numbers that differ from a mistyped one in one character, or by two swapped neighbours.
pub(crate) fn corrections(typed: &str) -> impl Iterator<Item = CitizenNumber> {
    let places = (0..18).filter(move |_| typed.len() == 18 && typed.is_ascii());
    let variants = places.flat_map(move |at| {
        let replaced = "0123456789X"
            .chars()
            .map(move |it| format!("{}{it}{}", &typed[..at], &typed[at + 1..]));
        let swapped = typed
            .get(at + 1..at + 2)
            .map(|next| [&typed[..at], next, &typed[at..=at], &typed[at + 2..]].concat());
        replaced.chain(swapped)
    });
    variants
        .filter(|it| it.ends_with(schema::identity::check_digit(it)))
        .filter_map(|it| CitizenNumber::parse(&it).ok())
}

/// People by their name together with their home, and together with their account.
#[derive(Default)]
pub(crate) struct Lookalikes(HashMap<u64, usize>);

fn hashes(identity: &Identity, home: Option<usize>) -> impl Iterator<Item = u64> {
    let account = Some(identity.bank_account.as_bytes()).filter(|it| !it.is_empty()).map(xxh3_64);
    let seeds = account.into_iter().chain(home.map(|it| it as u64));
    let is_named = !identity.name.is_empty() && !identity.name.contains('*');
    seeds.filter(move |_| is_named).map(|seed| xxh3_64_with_seed(identity.name.as_bytes(), seed))
}

impl Lookalikes {
    pub(crate) fn of(people: &People) -> Self {
        let mut all = Self::default();
        for (at, person) in people.all.iter().enumerate() {
            all.add(at, &person.described.identity, people.home_of(at));
        }
        all
    }

    pub(crate) fn add(&mut self, person: usize, identity: &Identity, home: Option<usize>) {
        self.0.extend(hashes(identity, home).map(|hash| (hash, person)));
    }

    /// Whom a line with a new valid number may describe.
    pub(crate) fn find(&self, people: &People, entry: &Entry<'_>) -> Option<Candidate> {
        let known = hashes(&entry.described.identity, entry.home).find_map(|it| self.0.get(&it))?;
        let parts =
            [evidence::same_name, evidence::same_home_or_account, evidence::different_number];
        entry.described.has_valid_number.then(|| Candidate {
            key: people.all[*known].key.clone(),
            probability: 0.5,
            evidence: Text::join(parts.map(|part| part()), ", "),
        })
    }
}
