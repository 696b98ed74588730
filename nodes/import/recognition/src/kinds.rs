//! Everything that a table can be: a kind of list, a register, or a table of the site's own.

use crate::words::{List, WORDS, WordList, key, split_brackets, unnumbered};
use crate::{ContactField, Conversion, ListKind, PaymentColumn, PaymentList, Target};
use schema::site::{self, Site, SiteTable};
use schema::table::{Mode, Table};
use schema::{civil, dictionary};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Registers that the kinds of list fill. A file is one of these only if it has their keys.
const DERIVED: &str = "region grid building dwelling household resident relation device \
    death_case organisation address organisation_place region_outline";
/// Columns that the import fills itself.
const PROVENANCE: [&str; 2] = ["src_dept", "as_of"];
/// Keys that follow from a person or an address, and the targets that lead to them.
const RESOLVED: [(&str, &str); 4] = [
    ("resident_key", "name number disability_number"),
    ("household_id", "name number address"),
    ("dwelling_id", "name number address building house_number"),
    ("building_id", "address building"),
];

/// Of two headings for one target, the lower rank wins. A word of `words.toml` has its position.
pub(crate) type Rank = usize;
const DICTIONARY: Rank = 100;
const FLAG: Rank = 200;
pub(crate) const BY_VALUES: Rank = 1_000;

#[derive(Debug)]
pub(crate) struct Kind {
    /// Of the list or the table.
    pub(crate) name: String,
    pub(crate) list: List,
    /// The site declared the table.
    pub(crate) is_own: bool,
    targets: BTreeMap<String, (Target, Rank)>,
}

/// The roster comes first.
pub(crate) fn all(site: &Site) -> Vec<Kind> {
    let registers = civil::TABLES.iter().filter(|table| {
        table.mode == Mode::Reference
            && table.name != site::DECLARATIONS
            && !site::REGISTERS.contains(&table.name)
    });
    let own = site.tables.iter().filter(|table| table.is_own());
    let lists = WORDS.list.iter().map(|list| Kind::of_list(list, site));
    lists
        .chain(registers.map(|it| Kind::of_register(it, site)))
        .chain(own.map(Kind::of_own))
        .collect()
}

/// The position of the column of a register that a heading means in an import, and how its values are converted.
pub fn register_column(table: &'static Table, heading: &str) -> Option<(usize, Conversion)> {
    static KINDS: LazyLock<Vec<Kind>> = LazyLock::new(|| all(&Site::default()));
    let list = KINDS.iter().find(|it| it.list.tables.has(table.name));
    let (register, spellings) = (KINDS.iter().find(|it| it.name == table.name), spellings(heading));
    list.into_iter().chain(register).find_map(|kind| match &kind.target(&spellings)?.0 {
        target @ Target::Column { table: name, column } if name == table.name => {
            // A "no" under 是否低保 would empty the column, whatever other class it holds.
            let conversion =
                Conversion::of(heading, target).filter(|it| !matches!(it, Conversion::Flag(_)));
            table.position(column).zip(conversion)
        }
        _ => None,
    })
}

fn titles(table: &str, column: &'static str) -> Vec<&'static str> {
    let described = dictionary::column(table, column).into_iter();
    let titles = described.flat_map(|it| [&it.words.zh, &it.words.en].into_iter().chain(&it.also));
    titles.map(String::as_str).chain([column]).collect()
}

impl Kind {
    /// With those of three contacts, if it has any.
    pub(crate) fn all_targets(&self) -> Vec<Target> {
        let fields = [ContactField::Name, ContactField::Relation, ContactField::Phone];
        let contacts = (1..=3).flat_map(|nth| fields.map(|field| Target::Contact(nth, field)));
        let own = self.targets.values().map(|(target, _)| target.clone());
        let mut all: Vec<Target> = own.chain(contacts.filter(|_| self.has_contacts())).collect();
        all.sort();
        all.dedup();
        all
    }

    fn new(name: &str, list: List) -> Self {
        Self { name: name.to_owned(), list, is_own: false, targets: BTreeMap::new() }
    }

    fn of_list(list: &List, site: &Site) -> Self {
        let mut kind = Self::new(list.kind.map_or("", ListKind::name), list.clone());
        let has_homes = list.headings.has("home");
        let subjects = ["resident", "household", "dwelling", "building"];
        for table in list.tables.iter().chain(subjects.into_iter().filter(|_| has_homes)) {
            kind.add_declared(site.table(table));
        }
        kind.add_groups();
        for table in list.tables.iter().filter_map(civil::table) {
            let is_resolved = |name: &str| RESOLVED.iter().any(|(key, _)| *key == name);
            for column in table.columns.iter().filter(|column| !is_resolved(column.name)) {
                kind.add_column(table.name, column.name);
            }
        }
        if matches!(list.kind, Some(ListKind::Assistance | ListKind::Disability)) {
            let amounts = &WORDS.payments[&PaymentList::Recipients][&PaymentColumn::Amount];
            for (rank, word) in amounts.iter().enumerate() {
                kind.add(word, &Target::listed_amount(), rank);
            }
        }
        for flag in &WORDS.flag {
            if kind.reads(&flag.target) {
                flag.headings.iter().for_each(|word| kind.add(word, &flag.target, FLAG));
            }
        }
        kind
    }

    fn of_table(name: &str, title: &str) -> Self {
        let titles =
            WordList([key(title), key(name)].into_iter().filter(|it| !it.is_empty()).collect());
        let department = WORDS.list[0].department.clone();
        Self::new(name, List { title: title.to_owned(), titles, department, ..List::default() })
    }

    fn of_register(table: &'static Table, site: &Site) -> Self {
        let title = dictionary::table(table.name).map_or(table.name, |words| words.zh.as_str());
        let mut kind = Self::of_table(table.name, title);
        kind.add_declared(site.table(table.name));
        for (at, column) in table.columns.iter().enumerate() {
            kind.add_column(table.name, column.name);
            if kind.is_derived() && at < table.key {
                kind.list.needs.push(format!("{}.{}", table.name, column.name).into());
            }
            let is_resolved = !kind.is_derived() && kind.resolve(column.name);
            if !is_resolved && !PROVENANCE.contains(&column.name) {
                let unit = if column.name.ends_with("_fen") { "（元）" } else { "" };
                kind.list.template.0.push(format!("{}{unit}", titles(table.name, column.name)[0]));
            }
        }
        if let Some(more) = WORDS.register.get(table.name) {
            kind.list.titles.0.extend_from_slice(&more.titles.0);
            kind.list.headings.0.splice(0..0, more.headings.0.clone());
            kind.list.marks.clone_from(&more.marks);
            kind.list.key.clone_from(&more.key);
        }
        kind.add_groups();
        kind
    }

    fn of_own(table: &SiteTable) -> Self {
        let mut kind = Self { is_own: true, ..Self::of_table(&table.name, &table.title) };
        kind.add_declared(Some(table));
        if let Some(subject) = table.subject() {
            let column = subject.columns[0].name;
            let target = Target::Site { table: table.name.clone(), column: column.to_owned() };
            let titles = titles(subject.name, column);
            for title in &titles {
                kind.add(title, &target, DICTIONARY);
            }
            if !kind.resolve(column) {
                kind.list.needs.push(target.to_string().into());
                kind.list.template.0.push(titles[0].to_owned());
            }
        }
        kind.list.template.0.extend(table.columns.iter().map(|column| column.title.clone()));
        kind.add_groups();
        kind
    }

    /// Lets a person or an address stand for this column, if it is such a key.
    fn resolve(&mut self, column: &str) -> bool {
        let Some((_, targets)) = RESOLVED.iter().find(|(key, _)| *key == column) else {
            return false;
        };
        self.list.needs.push(format!("{targets} {}.{column}", self.name).into());
        self.list.headings = "person place home".to_owned().into();
        let headings = if targets.contains("building") { "住址" } else { "姓名 身份证号" };
        self.list.template.0.extend(headings.split(' ').map(str::to_owned));
        true
    }

    fn add(&mut self, word: &str, target: &Target, rank: Rank) {
        self.targets.entry(key(word)).or_insert_with(|| (target.clone(), rank));
    }

    fn add_groups(&mut self) {
        for word in WORDS.ignored.iter() {
            self.add(word, &Target::Ignored, 0);
        }
        let groups = self.list.headings.clone();
        for (target, words) in groups.iter().filter_map(|it| WORDS.headings.get(it)).flatten() {
            words.iter().enumerate().for_each(|(rank, word)| self.add(word, target, rank));
        }
        if self.name == "subsidy" {
            let amounts = WORDS.payments[&PaymentList::Recipients][&PaymentColumn::Amount].iter();
            for word in amounts.filter(|it| !it.ends_with("标准")) {
                self.add(word, &Target::column("subsidy", "amount_fen"), DICTIONARY);
            }
        }
    }

    fn add_column(&mut self, table: &str, column: &'static str) {
        let is_read = !PROVENANCE.contains(&column);
        let target = if is_read { Target::column(table, column) } else { Target::Ignored };
        for title in titles(table, column).into_iter().filter(|title| !WORDS.ignored.has(title)) {
            self.add(title, &target, DICTIONARY);
        }
    }

    fn add_declared(&mut self, table: Option<&SiteTable>) {
        let Some(table) = table else { return };
        for column in &table.columns {
            let target = Target::Site { table: table.name.clone(), column: column.name.clone() };
            column.names().for_each(|name| self.add(name, &target, 0));
            if !table.is_own() && self.list.tables.iter().next() == Some(table.name.as_str()) {
                self.list.template.0.push(column.title.clone());
            }
        }
    }

    pub(crate) fn list_kind(&self) -> ListKind {
        self.list.kind.unwrap_or(ListKind::Table)
    }

    pub(crate) fn is_derived(&self) -> bool {
        DERIVED.split(' ').any(|name| name == self.name)
    }

    pub(crate) fn has_contacts(&self) -> bool {
        self.list.tables.has("resident") || self.list.kind == Some(ListKind::Devices)
    }

    pub(crate) fn reads(&self, target: &Target) -> bool {
        match target {
            Target::Contact(..) => self.has_contacts(),
            _ => self.targets.values().any(|(known, _)| known == target),
        }
    }

    /// What a heading means in this kind of list.
    pub(crate) fn target(&self, spellings: &[String]) -> Option<&(Target, Rank)> {
        spellings.iter().find_map(|spelling| self.targets.get(spelling))
    }
}

/// A heading as it is written, and then with less and less of what surrounds its main word.
pub(crate) fn spellings(heading: &str) -> Vec<String> {
    let (outside, inside) = split_brackets(heading);
    let is_plain = |text: &str| WORDS.others.found_in(text).is_none();
    let mut all = vec![key(unnumbered(heading)), key(&format!("{inside}{outside}"))];
    if is_plain(&inside) {
        all.push(key(&outside));
        if let Some((group, last)) = outside.rsplit_once('/') {
            all.push(key(&(WORDS.contacts.fillers.removed_from(group) + last)));
            all.extend(is_plain(group).then(|| key(last)));
        }
    }
    all.dedup();
    for word in all.clone() {
        all.extend(WORDS.prefixes.iter().filter_map(|it| word.strip_prefix(it)).map(str::to_owned));
    }
    for word in all.clone() {
        all.extend(WORDS.suffixes.iter().filter_map(|it| word.strip_suffix(it)).map(str::to_owned));
    }
    for word in all.clone() {
        let synonyms = WORDS.synonyms.pairs().filter(|it| word.contains(it.0));
        let mut usual =
            synonyms.fold(word.clone(), |text, (rare, usual)| text.replace(rare, usual));
        if usual.ends_with('日') && usual.chars().count() > 2 {
            usual.push('期');
        }
        all.extend((usual != word).then_some(usual));
    }
    all.retain(|word| !word.is_empty());
    all
}
