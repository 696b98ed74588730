//! One table read as one kind of list: the target of each column, and how well that fits.

use crate::conversion::Conversion;
use crate::kinds::{BY_VALUES, Kind, Rank};
use crate::texts;
use crate::values::{Sample, is_digits};
use crate::words::WORDS;
use crate::{Constant, Field, ListKind, Target, contacts};
use schema::Text;

/// So many values, none of them a code, show that a heading means something else here.
const VALUES_TO_REFUTE: usize = 5;

#[derive(Debug)]
pub(crate) struct Candidate<'a> {
    pub(crate) kind: &'a Kind,
    samples: &'a [Sample<'a>],
    pub(crate) targets: Vec<Target>,
    /// None where an answer or a stored plan gave the target.
    ranks: Vec<Option<Rank>>,
    pub(crate) constants: Vec<Constant>,
    /// Targets that several headings fit equally well.
    pub(crate) ties: Vec<(Target, Vec<String>)>,
}

impl<'a> Candidate<'a> {
    pub(crate) fn new(kind: &'a Kind, samples: &'a [Sample<'a>], given: &[Option<Target>]) -> Self {
        let (contacts, constants) =
            if kind.has_contacts() { contacts::find(samples) } else { (Vec::new(), Vec::new()) };
        let columns = samples.iter().zip(given).enumerate().map(|(at, (sample, given))| {
            if let Some(target) = given.as_ref().filter(|it| !it.is_read() || kind.reads(it)) {
                return (target.clone(), None);
            }
            let (target, rank) = guess(kind, sample);
            match contacts.get(at) {
                Some(Some(contact)) if !matches!(target, Target::Site { .. }) => {
                    (contact.clone(), Some(0))
                }
                _ => (target, Some(rank)),
            }
        });
        let (targets, ranks) = columns.unzip();
        let mut candidate = Self { kind, samples, targets, ranks, constants, ties: Vec::new() };
        candidate.use_neighbours();
        candidate.keep_one_of_each();
        candidate
    }

    fn positions(&self, target: &Target) -> Vec<usize> {
        (0..self.targets.len()).filter(|at| self.targets[*at] == *target).collect()
    }

    pub(crate) fn has(&self, field: Field) -> bool {
        self.targets.contains(&Target::Field(field))
    }

    fn replace(&mut self, field: Field, by: Field) {
        for at in self.positions(&Target::Field(field)) {
            if self.ranks[at].is_some() {
                self.targets[at] = Target::Field(by);
            }
        }
    }

    /// Some headings mean one thing or another by what else the list has.
    fn use_neighbours(&mut self) {
        let number = Target::Field(Field::Number);
        for at in self.positions(&number).into_iter().filter(|at| *at > 0) {
            if self.ranks[at].is_some() && self.positions(&number).len() > 1 {
                match self.targets[at - 1] {
                    Target::Field(Field::HeadName) => {
                        self.targets[at] = Target::Field(Field::HeadNumber);
                    }
                    Target::Contact(..) => self.targets[at] = Target::Ignored,
                    _ => {}
                }
            }
        }
        if !self.has(Field::Name) {
            self.replace(Field::Wearer, Field::Name);
        }
        if !(self.has(Field::Name) || self.has(Field::Number) && self.has(Field::HeadNumber)) {
            self.replace(Field::HeadName, Field::Name);
            self.replace(Field::HeadNumber, Field::Number);
        }
        if ![Field::Address, Field::Building, Field::HouseNumber].iter().any(|it| self.has(*it)) {
            self.replace(Field::RegisteredAddress, Field::Address);
        }
    }

    fn keep_one_of_each(&mut self) {
        for target in self.targets.clone().into_iter().filter(Target::is_read) {
            let order = |at: usize| {
                let sample = &self.samples[at];
                let is_unlike = !sample.looks_like.contains(&target) && decides_identity(&target);
                self.ranks[at]
                    .map(|rank| (sample.values.is_empty(), rank == BY_VALUES, is_unlike, rank))
            };
            let mut rivals = self.positions(&target);
            rivals.sort_by_key(|at| order(*at));
            let Some((best, others)) = rivals.split_first() else { continue };
            let is_tied = |at: &&usize| {
                order(**at) == order(*best)
                    && self.samples[**at].values != self.samples[*best].values
            };
            let tied = [best].into_iter().chain(others.iter().filter(is_tied));
            let tied: Vec<String> = tied.map(|at| self.samples[*at].heading.to_owned()).collect();
            if tied.len() > 1 && decides_identity(&target) {
                self.ties.push((target.clone(), tied));
            }
            for at in others {
                let is_parent = !self.has(Field::ParentCode)
                    && self.ranks[*at] != Some(BY_VALUES)
                    && self.kind.list_kind() == ListKind::Divisions;
                self.targets[*at] = match target {
                    Target::Field(Field::RegionCode) if is_parent => {
                        Target::Field(Field::ParentCode)
                    }
                    Target::Field(Field::RegionCode | Field::RegionName) => Target::Ignored,
                    Target::Field(Field::Phone) if self.is_second_phone(*at) => {
                        Target::Field(Field::SecondPhone)
                    }
                    _ => Target::Unknown,
                };
            }
        }
    }

    /// A 电话 that follows 经办人 is the clerk's.
    fn is_second_phone(&self, at: usize) -> bool {
        !(self.has(Field::SecondPhone)
            || self.ranks[at] == Some(BY_VALUES)
            || self.samples[..at].last().is_some_and(Sample::is_about_others))
    }

    /// The first entry of the kind's needs that no column meets.
    pub(crate) fn missing(&self) -> Option<String> {
        let names: Vec<String> = self.targets.iter().map(Target::to_string).collect();
        let mut needs = self.kind.list.needs.iter();
        needs.find(|need| !names.iter().any(|name| need.has(name))).map(|need| need.0.join(" or "))
    }

    /// The percentage of rows with a value for this target whose code, if it has one, passes the test.
    fn share(&self, target: &Target, test: &dyn Fn(&str) -> bool) -> Option<usize> {
        let sample = &self.samples[*self.positions(target).first()?];
        let conversion = Conversion::of(sample.heading, target)?;
        let values = sample.values.iter().map(|value| conversion.apply(value));
        let count = values.filter(|value| test(target.code(value).unwrap_or(value))).count();
        (100 * count).checked_div(sample.rows)
    }

    fn filled(&self, target: &Target) -> Option<usize> {
        self.share(target, &|value| !["", "none", "0", "否"].contains(&value))
    }

    /// The percentage of rows with a mark of this kind; none without such a column.
    fn marked(&self) -> Option<usize> {
        self.kind.list.marks.iter().filter_map(|mark| self.filled(mark)).max()
    }

    /// Whether rows say that not everybody has died, or left. A roster reads that row by row.
    pub(crate) fn is_refuted(&self, roster: &Self) -> bool {
        let (status, other) = match self.kind.list_kind() {
            ListKind::Deaths => ("moved", Target::Field(Field::Departed)),
            ListKind::Departures => ("deceased", Target::column("resident", "death_date")),
            _ => return false,
        };
        let differs = |code: &str| ["", "living", status].contains(&code);
        roster.share(&Target::column("resident", "status"), &differs) > Some(0)
            || roster.filled(&other) > Some(0)
    }

    /// Whether the people in such a list have died, left or lost a benefit.
    fn ends_people(&self) -> bool {
        matches!(self.kind.list_kind(), ListKind::Deaths | ListKind::Departures | ListKind::Stops)
    }

    pub(crate) fn lacks_dates(&self) -> bool {
        self.ends_people()
            && !self.has(Field::State)
            && self.marked().is_some_and(|share| share < 50)
    }

    pub(crate) fn word_of_the_dead(&self) -> Option<&'static str> {
        self.samples.iter().find_map(|it| WORDS.of_the_dead.found_in(it.heading))
    }

    /// A word that may turn a title into its opposite: a negation just before the word that names the kind, or an
    /// ending in a list that grants or pays.
    fn reversal_in(&self, title: &str) -> Option<&'static str> {
        let is_money = matches!(self.kind.list_kind(), ListKind::Assistance | ListKind::Disability)
            || self.kind.name == "subsidy";
        let negation = || {
            let before = &title[..title.find(self.kind.list.titles.found_in(title)?)?];
            let start = before.char_indices().rev().nth(2).map_or(0, |it| it.0);
            WORDS.standing.negations.found_in(&before[start..])
        };
        let ending = || WORDS.unread.ends.found_in(title).filter(|_| is_money);
        (is_money || self.ends_people()).then(negation).flatten().or_else(ending)
    }

    /// Why to ask, although this candidate is the best of all.
    pub(crate) fn doubt(&self, title: &str, all: &[Self]) -> Option<Text> {
        let has_status = self.targets.contains(&Target::column("resident", "status"));
        let removal = WORDS.removals.found_in(title).filter(|_| !has_status && !self.ends_people());
        if let Some(word) = self.kind.list.doubts.found_in(title).or(removal) {
            return Some(texts::title_says(word));
        }
        if let Some(word) = self.reversal_in(title) {
            return Some(texts::title_says(word));
        }
        let is_titled = |it: &Self| it.kind.list.titles.found_in(title).is_some();
        if self.ends_people() && !is_titled(self) && self.word_of_the_dead().is_none() {
            let mut samples = self.samples.iter();
            let other = samples.find(|it| it.is_about_others() && it.heading.ends_with("姓名"));
            if let Some(other) = other {
                return Some(texts::dates_of_other_person(other.heading));
            }
        }
        let mut columns = self.samples.iter().zip(&self.targets);
        if self.kind.list_kind() == ListKind::Roster
            && title.contains("发放")
            && columns.any(|(it, target)| *target == Target::Unknown && it.heading.contains("金额"))
        {
            return Some(texts::payment_columns_missing());
        }
        if self.kind.list_kind() != ListKind::Roster || is_titled(self) {
            return self.lacks_dates().then(texts::most_rows_undated);
        }
        if let Some(word) = self.word_of_the_dead().filter(|_| !has_status) {
            return Some(texts::heading_says(word));
        }
        let read = self.targets.iter().filter(|it| it.is_read()).count();
        if read <= 2 && self.targets.iter().filter(|it| **it == Target::Unknown).count() > read {
            return Some(texts::most_columns_unread());
        }
        // Without its one telling column, any list of people looks like a roster.
        let other = all.iter().find(|it| it.kind.has_contacts() && is_titled(it))?;
        Some(texts::kind_lacks_column(&other.kind.name, other.missing()?))
    }

    /// Two points for each column that is read, and more for the title and the marks. None if it does not fit.
    pub(crate) fn score(&self, title: &str, roster: &Self) -> Option<usize> {
        if self.missing().is_some() || self.is_refuted(roster) {
            return None;
        }
        // Lists of many kinds state amounts.
        let counts = |target: &&Target| target.is_read() && **target != Target::listed_amount();
        let read = |it: &Self| it.targets.iter().filter(counts).count();
        let is_titled = self.kind.list.titles.found_in(title).is_some();
        let titled = usize::from(is_titled);
        let bonus = match self.kind.list_kind() {
            ListKind::Table if self.kind.is_derived() => {
                return (read(self) > 1).then(|| read(self));
            }
            // A ledger of applications may describe its applicants as fully as a roster does.
            ListKind::Table
                if is_titled && !self.kind.list.marks.is_empty() && self.marked().is_some() =>
            {
                return Some(2 * read(self).max(read(roster)) + 16);
            }
            ListKind::Table => self.fits_table(is_titled, roster).then_some(14 * titled)?,
            ListKind::Roster => 1 + 6 * titled,
            ListKind::Devices => 4 + 10 * titled,
            ListKind::Divisions
            | ListKind::Outlines
            | ListKind::Organisations
            | ListKind::Coordinates => {
                let has_people = roster.has(Field::Number) && roster.has(Field::Name);
                (!has_people).then_some(2 * titled)?
            }
            _ => {
                // These are rosters too, of which more is known.
                let is_marked = self.marked() >= Some(95);
                let is_sparse = self.marked().is_some_and(|share| (1..50).contains(&share));
                let is_roster = roster.kind.list.titles.found_in(title).is_some();
                let ends = self.ends_people();
                let fits = if is_titled { !is_sparse || ends } else { is_marked && !is_roster };
                let bonus = 8 + 4 * titled + 2 * usize::from(is_marked) + 6 * usize::from(ends);
                return fits.then(|| 2 * read(self).max(read(roster)) + bonus);
            }
        };
        Some(2 * read(self) + bonus)
    }

    /// Whether enough columns are the table's own, and no part of a roster.
    fn fits_table(&self, is_titled: bool, roster: &Self) -> bool {
        let is_roster = roster.missing().is_none();
        let own = self.targets.iter().zip(&roster.targets).filter(|(target, in_roster)| {
            matches!(target, Target::Column { .. } | Target::Site { .. })
                && (is_titled || !(is_roster && in_roster.is_read()))
        });
        let (own, has_people) = (own.count(), self.kind.list.headings.has("person"));
        let columns = self.kind.list.template.0.len().saturating_sub(2 * usize::from(has_people));
        if self.kind.is_own {
            (is_titled && (has_people || own > 0)) || 2 * own > columns
        } else if has_people {
            own + usize::from(is_titled) >= 2
        } else {
            own >= 2 && (is_titled || 2 * own > self.targets.len())
        }
    }
}

/// A wrong choice among such columns would give one person's data to another.
fn decides_identity(target: &Target) -> bool {
    matches!(target, Target::Field(Field::Name | Field::Number | Field::Address))
}

fn guess(kind: &Kind, sample: &Sample<'_>) -> (Target, Rank) {
    let by_heading = kind.target(&sample.spellings).filter(|(target, _)| fits(target, sample));
    let by_values = || {
        let ends_with = |word: &str| sample.spellings.iter().any(|it| it.ends_with(word));
        let by_ending = WORDS.endings.iter().filter(|(_, words)| words.iter().any(ends_with));
        let mut targets = sample.looks_like.iter().chain(by_ending.map(|(target, _)| target));
        let target = targets.find(|it| kind.reads(it) && !sample.is_about_others());
        target.map(|target| (target.clone(), BY_VALUES))
    };
    // 房间 and 安装位置 mean a room of the home, the flat's number or the whole address.
    let room = Target::column("device", "room");
    match by_heading.cloned().or_else(by_values) {
        Some((Target::Field(Field::Room | Field::Address), rank))
            if sample.has_rooms() && kind.reads(&room) =>
        {
            (room, rank)
        }
        Some((target, rank)) if target == room && kind.list_kind() == ListKind::Devices => {
            let is_number = |value: &&str| value.starts_with(|it: char| it.is_ascii_digit());
            if sample.is(Field::Address) {
                (Target::Field(Field::Address), BY_VALUES)
            } else if !sample.values.is_empty()
                && !sample.has_rooms()
                && sample.values.iter().all(is_number)
            {
                (Target::Field(Field::Room), rank)
            } else {
                (room, rank)
            }
        }
        Some((Target::Field(Field::Number), rank)) if sample.is(Field::DisabilityNumber) => {
            (Target::Field(Field::DisabilityNumber), rank)
        }
        found => found.unwrap_or((Target::Unknown, BY_VALUES)),
    }
}

/// Whether the values allow what the heading suggests.
fn fits(target: &Target, sample: &Sample<'_>) -> bool {
    let values = &sample.values;
    if *target == Target::Field(Field::RegionCode) {
        let is_code = |value: &&str| is_digits(value.trim_end_matches(".0"), &[2, 4, 6, 9, 12]);
        return values.is_empty() || values.iter().any(is_code);
    }
    let Some(conversion) = Conversion::of(sample.heading, target) else { return false };
    let is_coded = target.described().is_some_and(|it| !it.codes.is_empty() && !it.open);
    !is_coded
        || conversion != Conversion::Unchanged
        || values.len() < VALUES_TO_REFUTE
        || values.iter().any(|value| target.code(value).is_some())
}
