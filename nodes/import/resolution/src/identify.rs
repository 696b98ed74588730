//! Decides whom each line describes: by its number, by an earlier answer, or by record linkage.

use crate::batch::Batch;
use crate::entry::{Description, Entry, Outcome};
use crate::numbers::{self, Lookalikes, corrections};
use crate::texts;
use crate::{Candidate, Decision, Review, World, evidence};
use linkage::Link;
use recognition::ListKind;
use schema::Text;
use schema::calendar::Day;
use schema::identity::{CitizenNumber, Document, Identity, ListSource, mask_document, mask_name};
use std::collections::{HashMap, HashSet};

pub(crate) fn names_agree(a: &str, b: &str) -> bool {
    if a.is_empty() || b.is_empty() || a == b {
        return true;
    }
    if a.contains('*') || b.contains('*') {
        return a.starts_with('*') || b.starts_with('*') || a.chars().next() == b.chars().next();
    }
    linkage::names_agree(a, b)
}

struct Matcher<'m, 'c, 'a> {
    world: &'m mut World<'c>,
    batch: &'m mut Batch<'a>,
    entries: &'m mut [Entry<'a>],
    /// By person: the first entry that was taken.
    firsts: HashMap<usize, usize>,
    /// By entry: whom a line that was not taken may mean.
    doubts: HashMap<usize, Vec<Candidate>>,
    lookalikes: Lookalikes,
}

/// Leaves no entry pending. Lines with valid numbers go first, so the order of lines does not decide a key.
pub(crate) fn identify<'a>(
    world: &mut World<'_>,
    entries: &mut [Entry<'a>],
    batch: &mut Batch<'a>,
) {
    let (numbered, others): (Vec<_>, Vec<_>) =
        (0..entries.len()).partition(|it| entries[*it].described.has_valid_number);
    let (firsts, doubts) = Default::default();
    let lookalikes = Lookalikes::of(&world.people);
    let mut matcher = Matcher { world, batch, entries, firsts, doubts, lookalikes };
    let traits = matcher.traits_of_known();
    let mut open = Vec::new();
    for at in numbered {
        match matcher.holder(at) {
            Some(person) if matcher.has_name_of(at, person) => matcher.take(at, person),
            None if matcher.entries[at].may_add_person(matcher.world.awaits_roster)
                && !matcher.resembles(at, &traits) =>
            {
                matcher.add(at);
            }
            _ => open.push(at),
        }
    }
    open.extend(others);
    open.retain(|at| !matcher.recall(*at));
    if !open.is_empty() {
        matcher.link(&open);
    }
}

impl Matcher<'_, '_, '_> {
    /// What a line with a new valid number must share with a known person to be worth comparing.
    fn traits_of_known(&self) -> HashSet<(String, Option<usize>)> {
        let (people, mut traits) = (&self.world.people, HashSet::new());
        for (at, person) in people.all.iter().enumerate() {
            let (identity, home) = (&person.described.identity, people.home_of(at));
            if person.described.has_valid_number {
                traits.insert((identity.birth.clone(), home));
            } else if !identity.name.is_empty() {
                traits.extend([
                    (identity.birth.clone(), None),
                    (identity.name.clone(), None),
                    (String::new(), home),
                ]);
            }
        }
        traits
    }

    fn resembles(&self, at: usize, traits: &HashSet<(String, Option<usize>)>) -> bool {
        let (identity, home) = (&self.entries[at].described.identity, self.entries[at].home);
        let own = [
            (identity.birth.as_str(), home),
            (&identity.birth, None),
            (&identity.name, None),
            ("", home),
        ];
        !traits.is_empty()
            && own.iter().any(|(text, home)| traits.contains(&((*text).to_owned(), *home)))
    }

    /// The same for equal descriptions. It is also the key of a new person without a valid number.
    fn review_id(&self, at: usize) -> String {
        let entry = &self.entries[at];
        let identity = &entry.described.identity;
        let mut parts = vec![identity.name.as_str(), &identity.document, &identity.birth];
        if identity.document.is_empty() || identity.document.contains('*') {
            parts.push(entry.described.is_female.map_or("", |it| if it { "F" } else { "M" }));
            if let Some(home) = entry.home {
                parts.push(&self.world.homes.all[home].key);
            } else {
                // Little tells namesakes apart here, so everything that the line says counts.
                let cells = entry.line.cells().iter().zip(&entry.line.list.plan.columns);
                parts.extend(cells.filter(|it| it.1.target.is_read()).map(|it| it.0.as_str()));
            }
        }
        self.world.cluster.pseudonym("p", &parts.join("|"))
    }

    fn new_key(&self, at: usize) -> String {
        let document = Document::from_stored(&self.entries[at].described.identity.document);
        document.map_or_else(|| self.review_id(at), |it| self.world.cluster.key_of(&it))
    }

    /// Who has the line's valid number.
    fn holder(&self, at: usize) -> Option<usize> {
        self.world.people.with_number(&self.entries[at].described.identity.document)
    }

    fn has_name_of(&self, at: usize, person: usize) -> bool {
        names_agree(
            &self.entries[at].described.identity.name,
            &self.world.people.all[person].described.identity.name,
        )
    }

    fn is_erased(&self, key: &str) -> bool {
        let cluster = self.world.cluster;
        cluster.is_erased(key) || cluster.merged_into(key).is_some_and(|it| cluster.is_erased(&it))
    }

    /// Settles a line by an earlier review or import, if one has met it.
    fn recall(&mut self, at: usize) -> bool {
        let (cluster, key) = (self.world.cluster, self.new_key(at));
        let decision = cluster.decision(&self.review_id(at));
        let chosen = if let Some(Decision::Same(key)) = &decision { Some(key) } else { None };
        let holder = self.holder(at).or_else(|| self.world.people.find(cluster, &key));
        if self.is_erased(chosen.unwrap_or(&key)) {
            self.reject(at, texts::row_of_erased_person());
        } else if let Some(person) = chosen.and_then(|it| self.world.people.find(cluster, it)) {
            self.world.people.allow_new_number(person, &self.entries[at]);
            self.take(at, person);
        } else if let Some(person) = holder {
            self.meet_holder(at, person);
        } else if decision == Some(Decision::Different) {
            self.add(at);
        } else {
            return false;
        }
        true
    }

    fn meet_holder(&mut self, at: usize, person: usize) {
        if self.has_name_of(at, person) || !self.entries[at].described.has_valid_number {
            return self.take(at, person);
        }
        self.mention_namesakes(at);
        if let Some(&first) = self.firsts.get(&person) {
            let reason =
                self.batch.contradiction(self.entries[first].line, self.entries[at].line, "name");
            self.reject(at, reason);
        } else if self.world.cluster.decision(&self.review_id(at)) == Some(Decision::Different) {
            self.reject(at, texts::number_of_other_person());
        } else {
            let key = self.world.people.all[person].key.clone();
            let candidate = Candidate {
                key,
                probability: 0.5,
                evidence: Text::join([evidence::same_number(), evidence::different_name()], ", "),
            };
            self.hold(at, texts::number_under_other_name(), vec![candidate]);
        }
    }

    fn linkable(
        &self,
        described: &Description,
        home: Option<usize>,
        entry: Option<&Entry<'_>>,
    ) -> linkage::Person {
        let (homes, identity) = (&self.world.homes, &described.identity);
        let home = entry.and_then(|it| it.home).or(home);
        let address =
            home.map(|it| homes.index.address(it)).or(entry.and_then(|it| it.address(homes)));
        linkage::Person {
            name: identity.name.clone(),
            sex: described.is_female,
            birth: identity.birth.replace('-', ""),
            number: identity.document.clone(),
            number_is_valid: described.has_valid_number,
            address: home.filter(|it| homes.is_located(*it)).map_or_default(|it| it.to_string()),
            community: address.map_or_default(|it| it.area.community.clone()),
            phone: identity.phones.first().cloned().unwrap_or_default(),
        }
    }

    fn link(&mut self, open: &[usize]) {
        let people = &self.world.people;
        let known = people.all.iter().enumerate().map(|(at, person)| {
            self.linkable(
                &person.described,
                people.home_of(at),
                self.firsts.get(&at).map(|it| &self.entries[*it]),
            )
        });
        let new = open
            .iter()
            .map(|at| self.linkable(&self.entries[*at].described, None, Some(&self.entries[*at])));
        let links = linkage::link(&known.collect::<Vec<_>>(), &new.collect::<Vec<_>>());
        let known = people.all.len();
        for (&at, link) in open.iter().zip(links) {
            // An earlier line may have added the person meanwhile.
            if self.recall(at) {
                continue;
            }
            let (is_sure, found) = match link {
                Link::Sure(candidate) => (true, vec![candidate]),
                Link::Doubtful(candidates) => (false, candidates),
                Link::None => (false, Vec::new()),
            };
            let (mut candidates, mut sure) = (Vec::new(), None);
            for linkage::Candidate { index, probability, agreements } in found {
                let earlier = index.checked_sub(known).map(|it| open[it]);
                if let Some(person) = earlier.map_or(Some(index), |it| self.entries[it].person()) {
                    let other = &self.world.people.all[person];
                    let numbers_differ = other.described.has_valid_number
                        && self.entries[at].described.has_valid_number;
                    sure = (is_sure && !numbers_differ).then_some(person);
                    if sure.is_none() {
                        let evidence = evidence::of(agreements);
                        candidates.push(Candidate {
                            key: other.key.clone(),
                            probability,
                            evidence,
                        });
                    }
                } else {
                    candidates.extend(
                        earlier.and_then(|it| self.doubts.get(&it)).into_iter().flatten().cloned(),
                    );
                }
            }
            match sure {
                Some(person) => {
                    self.take(at, person);
                    self.batch.of(self.entries[at].line).linked +=
                        usize::from(self.entries[at].person().is_some());
                }
                None if candidates.is_empty() => self.add(at),
                None => self.hold(at, texts::row_resembles_person(), candidates),
            }
        }
    }

    fn add(&mut self, at: usize) {
        let key = self.new_key(at);
        if self.world.people.find(self.world.cluster, &key).is_some() && self.recall(at) {
            return;
        }
        if let Some(known) = self.lookalikes.find(&self.world.people, &self.entries[at])
            && self.world.cluster.decision(&self.review_id(at)) != Some(Decision::Different)
        {
            if !self.recall(at) {
                self.hold(at, texts::row_resembles_person(), vec![known]);
            }
            return;
        }
        let Entry { home, described, .. } = &self.entries[at];
        let place = home.map_or("", |it| &self.world.homes.all[it].key);
        let resembles_erased = self.world.cluster.resembles_erased(&described.identity, place);
        if resembles_erased && !self.is_erased(&key) && self.meet_forgotten(at) {
            return;
        }
        if let Some(reason) = self.obstacle(at, &key) {
            self.mention_namesakes(at);
            return self.reject(at, reason);
        }
        let (line, mut described) = (self.entries[at].line, self.entries[at].described.clone());
        if resembles_erased {
            if !described.has_valid_number {
                return self
                    .reject(at, texts::namesake_needs_number(texts::row_of_erased_person()));
            }
            self.batch.warn(line, texts::row_like_erased_person());
        }
        if !described.has_valid_number {
            self.batch.warn(line, texts::added_without_number(numbers::fault(&self.entries[at])));
            let identity = &mut described.identity;
            if identity.birth.is_empty() && identity.document.len() == 18 {
                let born = [6..10, 10..12, 12..14].map(|it| &identity.document[it]).join("-");
                if Day::of_text(&born).is_some() && ("19".."21").contains(&born.as_str()) {
                    identity.birth = born;
                }
            }
        } else if line.kind() != ListKind::Roster {
            self.batch.warn(line, texts::added_without_roster());
        }
        let listed = std::mem::take(&mut described.identity);
        described.identity = Identity { email: listed.email.clone(), ..Identity::default() };
        described.identity.take_listed(&listed, self.source(at), |_| true);
        let person = self.world.people.add(&key, described);
        self.lookalikes.add(person, &self.entries[at].described.identity, self.entries[at].home);
        self.world.people.all[person].is_changed = true;
        self.world.people.all[person].changed_by = Some(self.world.lists_done + line.list.position);
        self.firsts.insert(person, at);
        self.entries[at].outcome = Outcome::Person(person);
    }

    /// Nothing links a line to a forgotten person whose key does not follow from it, so a clerk decides.
    fn meet_forgotten(&mut self, at: usize) -> bool {
        let (cluster, people, entry) = (self.world.cluster, &self.world.people, &self.entries[at]);
        let month = entry.described.identity.birth.get(..7);
        let found = people.all.iter().enumerate().filter(|(person, it)| {
            let is_alike = month.map_or_else(
                || people.home_of(*person) == entry.home,
                |month| it.described.identity.birth.starts_with(month),
            );
            is_alike && cluster.is_forgotten(&it.key)
        });
        let candidates: Vec<_> = found
            .map(|(_, it)| Candidate {
                key: it.key.clone(),
                probability: 0.5,
                evidence: evidence::like_forgotten_person(),
            })
            .collect();
        let is_open = !candidates.is_empty() && cluster.decision(&self.review_id(at)).is_none();
        if is_open {
            self.hold(at, texts::row_resembles_person(), candidates);
        }
        is_open
    }

    /// Why a line that matches nobody adds nobody.
    fn obstacle(&self, at: usize, key: &str) -> Option<Text> {
        let entry = &self.entries[at];
        let (identity, is_valid) = (&entry.described.identity, entry.described.has_valid_number);
        let is_erased =
            |number| self.is_erased(&self.world.cluster.key_of(&Document::Citizen(number)));
        if self.is_erased(key) || (!is_valid && corrections(&identity.document).any(is_erased)) {
            return Some(texts::row_of_erased_person());
        }
        let fault = numbers::fault(&self.entries[at]);
        let has_no_trace =
            identity.document.is_empty() && entry.home.is_none() && identity.phones.is_empty();
        let is_garbled = !fault.is_empty()
            && CitizenNumber::parse(&identity.document).err()
                != Some(schema::identity::NumberError::CheckDigit);
        if !entry.may_add_person(self.world.awaits_roster) {
            Some(texts::row_matches_nobody(fault))
        } else if !is_valid && (identity.name.is_empty() || identity.name.contains('*')) {
            Some(texts::new_person_needs_name(fault))
        } else if !is_valid && identity.birth.is_empty() && (has_no_trace || is_garbled) {
            Some(texts::new_person_needs_birth(fault))
        } else {
            entry.error.clone()
        }
    }

    fn take(&mut self, at: usize, person: usize) {
        let line = self.entries[at].line;
        if let Some(reason) = self.entries[at].error.take() {
            self.world.mention(person, line, self.batch);
            return self.reject(at, reason);
        }
        let first = *self.firsts.entry(person).or_insert(at);
        if first != at && line.kind() != ListKind::Table {
            if let Some(what) = self.difference(first, at) {
                let reason = self.batch.contradiction(self.entries[first].line, line, what);
                return self.reject(at, reason);
            }
            self.batch
                .warn(line, texts::row_repeats_person(self.entries[first].line.name_for(line)));
            self.entries[at].is_repeat = true;
            if self.entries[first].home.is_none() {
                self.entries[first].home = self.entries[at].home;
            }
        }
        self.entries[at].outcome = Outcome::Person(person);
        let day = line.list.day().filter(|_| line.kind() == ListKind::Roster);
        if day.is_some() && day < self.world.cluster.roster_day(&self.world.people.all[person].key)
        {
            self.entries[at].is_outdated = true;
            if !self.world.people.all[person].described.identity.bank_account.is_empty() {
                self.entries[at].described.identity.clear_account();
            }
            self.batch.warn(line, texts::later_roster_has_person());
        }
        let (listed, known) =
            (&self.entries[at].described, &self.world.people.all[person].described.identity);
        let names = [&listed.identity.name, &known.name];
        if names[0] != names[1] && names.iter().all(|it| !it.is_empty() && !it.contains('*')) {
            self.batch.warn(line, texts::name_respelled());
        }
        let (account, former) = (&listed.identity.bank_account, known.bank_account.clone());
        let is_closed = known.closed_accounts.contains(account);
        let corrects =
            first == at && line.kind() == ListKind::Roster && !self.entries[at].is_outdated;
        let (list, source) = (self.world.lists_done + line.list.position, self.source(at));
        self.world.people.learn(person, listed, corrects, list, source);
        let now = &self.world.people.all[person].described.identity.bank_account;
        if is_closed {
            self.batch.warn(line, texts::closed_account_left_out());
        } else if !account.is_empty() && account != now {
            self.batch.warn(line, texts::recorded_account_stays());
        } else if !former.is_empty() && former != *now {
            self.batch.warn(line, texts::row_replaces_account());
        }
    }

    fn source(&self, at: usize) -> ListSource {
        let plan = xxhash_rust::xxh3::xxh3_64(self.entries[at].line.list.plan.name.as_bytes());
        ListSource { import: self.world.cluster.import_number(), plan: plan as u32 }
    }

    /// In what two lines about one person contradict each other.
    fn difference(&self, first: usize, second: usize) -> Option<&'static str> {
        let (a, b, homes) = (&self.entries[first], &self.entries[second], &self.world.homes);
        let accounts = [a, b].map(|it| it.described.identity.bank_account.as_str());
        if a.address(homes).zip(b.address(homes)).is_some_and(|(a, b)| !a.agrees_with(b)) {
            Some("address")
        } else if !accounts.contains(&"") && accounts[0] != accounts[1] {
            Some("bank account")
        } else {
            let mut own = a.records.iter().filter(|it| it.table != "relation");
            own.find_map(|a| b.records.iter().find_map(|b| a.difference(b)))
        }
    }

    fn hold(&mut self, at: usize, reason: Text, mut candidates: Vec<Candidate>) {
        let (line, mut keys) = (self.entries[at].line, HashSet::new());
        candidates.retain(|it| keys.insert(it.key.clone()));
        for person in
            candidates.iter().filter_map(|it| self.world.people.find(self.world.cluster, &it.key))
        {
            self.world.mention(person, line, self.batch);
        }
        self.doubts.insert(at, candidates.clone());
        if let Some(reason) = self.entries[at].error.take() {
            return self.reject(at, reason);
        }
        let identity = &self.entries[at].described.identity;
        let subject =
            format!("{} {}", mask_name(&identity.name), mask_document(&identity.document))
                .trim()
                .to_owned();
        let review =
            Review { id: self.review_id(at), source: line.at, subject, reason, candidates };
        self.batch.of(line).reviews.push(review);
        self.entries[at].outcome = Outcome::Dropped;
    }

    /// A line with a wrong number may still stand for somebody of its name, who is then not absent.
    fn mention_namesakes(&mut self, at: usize) {
        let entry = &self.entries[at];
        if entry.line.list.plan.snapshot {
            for person in self.world.namesakes(entry) {
                self.world.mention(person, entry.line, self.batch);
            }
        }
    }

    fn reject(&mut self, at: usize, reason: Text) {
        self.batch.reject(self.entries[at].line, reason);
        self.entries[at].outcome = Outcome::Dropped;
    }
}
