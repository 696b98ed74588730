//! What a list is, and what each of its columns becomes.

use crate::words::{WORDS, WordList, key};
use schema::Text;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    #[error("{0:?} is no target: write ignore, TABLE.COLUMN, contact1.phone, or one of {all}", all = Field::WORDS.join(", "))]
    Target(String),
    #[error("{0}")]
    Answer(Text),
    #[error("the plan cannot be read: {0}")]
    Toml(#[from] toml::de::Error),
}

impl From<PlanError> for Text {
    fn from(error: PlanError) -> Self {
        if let PlanError::Answer(text) = error { text } else { error.to_string().into() }
    }
}

/// An enum whose variants are written as the given names.
macro_rules! named {
    ($(#[$doc:meta])* $type:ident { $($(#[$note:meta])* $variant:ident $name:literal,)* }) => {
        schema::words! {
            $(#[$doc])*
            #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
            pub enum $type: name { $($(#[$note])* #[serde(rename = $name)] $variant $name,)* }
        }
    };
}
pub(crate) use named;

named! {
    /// Ordered so that a list comes after those that it refers to.
    ListKind {
        Divisions "divisions",
        Outlines "outlines",
        Organisations "organisations",
        Roster "roster",
        /// 低保, 特困: a row is a member of an assisted household, or only its head.
        Assistance "assistance",
        Disability "disability",
        /// The register or site table that [`Plan::table`] names.
        Table "table",
        /// Longitudes and latitudes of known buildings.
        Coordinates "coordinates",
        Devices "devices",
        /// 停发, 停保: people whose benefit has ended, and why.
        Stops "stops",
        Departures "departures",
        Deaths "deaths",
    }
}

named! {
    /// A value that is resolved to a person, home or region before anything is stored.
    Field {
        Name "name",
        /// A citizen number, or the number of the document that `DocumentType` names.
        Number "number",
        DocumentType "document_type",
        /// 残疾证号: a citizen number, a category and a level.
        DisabilityNumber "disability_number",
        Sex "sex",
        Birth "birth",
        Phone "phone",
        SecondPhone "phone2",
        BankAccount "bank_account",
        Bank "bank",
        /// 开户人.
        AccountHolder "account_holder",
        /// 保障状态, 核查结果: whether what the title says holds for this row.
        State "state",
        /// 停保日期, 停发月份: the first day without the benefit.
        Ended "ended",
        /// 停发原因.
        Reason "reason",
        /// The name of the organisation that a record belongs to.
        Organisation "organisation",
        /// 佩戴人, where a list of devices also names a customer.
        Wearer "wearer",
        HeadName "head_name",
        HeadNumber "head_number",
        /// 与户主关系.
        HeadRelation "head_relation",
        /// 户号, 低保证号: equal for the members of a household.
        HouseholdNumber "household_number",
        /// Free text.
        Address "address",
        /// 户籍地址, where the list also says where people live.
        RegisteredAddress "registered_address",
        /// A name or a code, like `Street` and `Community`.
        District "district",
        Street "street",
        Community "community",
        Grid "grid",
        Estate "estate",
        Building "building",
        Unit "unit",
        Room "room",
        VillageGroup "village_group",
        HouseNumber "house_number",
        /// 迁出日期.
        Departed "departed",
        /// As published: 2, 4, 6, 9 or 12 digits.
        RegionCode "region_code",
        RegionName "region_name",
        ParentCode "parent_code",
        Longitude "longitude",
        Latitude "latitude",
        /// `120.26,30.18`.
        Coordinates "coordinates",
        Datum "datum",
        /// A GeoJSON geometry.
        Outline "outline",
    }
}

named! {
    ContactField {
        Name "name",
        Relation "relation",
        Phone "phone",
    }
}

/// What a column becomes. No two columns of a plan have the same target, except `Ignored` and `Unknown`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Target {
    Field(Field),
    /// Of the person's first, second or later contact, counted from 1.
    Contact(u8, ContactField),
    /// A column of a register, in the row of this person, household, home, device or record.
    Column {
        table: String,
        column: String,
    },
    /// A column that the site declared, of a register or of its own table.
    Site {
        table: String,
        column: String,
    },
    /// Left out on purpose, like 序号.
    Ignored,
    Unknown,
}

impl Target {
    pub fn column(table: &str, column: &str) -> Self {
        Self::Column { table: table.to_owned(), column: column.to_owned() }
    }

    /// The dictionary's entry for a register's column.
    pub(crate) fn described(&self) -> Option<&'static schema::dictionary::Described> {
        let Self::Column { table, column } = self else { return None };
        schema::dictionary::column(table, column)
    }

    /// The code that a word stands for in a register's column.
    pub(crate) fn code(&self, word: &str) -> Option<&'static str> {
        let Self::Column { table, column } = self else { return None };
        let code =
            |word: &str| schema::dictionary::input_code_of(table, column, word).ok().flatten();
        code(word).or_else(|| code(self.keyword_in(word)?))
    }

    /// The value of this column that a text stands for although it is no code. Only a device's name may say more,
    /// like 独立式烟感.
    pub fn keyword_in(&self, text: &str) -> Option<&'static str> {
        let text = key(text);
        let same = WORDS.values.get(self).and_then(|words| words.pairs().find(|it| it.0 == text));
        if let Some((_, value)) = same {
            return Some(value);
        }
        let all = WORDS.keywords.values().flat_map(WordList::pairs);
        let rest = || all.fold(text.replace("残疾", ""), |text, it| text.replace(it.0, ""));
        let mut values = WORDS.keywords.get(self)?.pairs().filter(|it| text.contains(it.0));
        let first = values.next().filter(|_| WORDS.negations.found_in(&text).is_none())?.1;
        let is_whole = *self == Self::column("device", "kind") || rest().is_empty();
        (is_whole && values.all(|it| it.1 == first)).then_some(first)
    }

    /// The closed list of what a column's words can mean. It is empty where any text is a value.
    pub fn meanings(&self) -> Vec<&'static str> {
        let Some(column) = self.described() else { return Vec::new() };
        let is_closed = !column.open || WORDS.closed.has(&self.to_string());
        let is_level =
            column.codes.iter().all(|it| it.value.parse::<u8>().is_ok() && it.value.len() == 1);
        let codes =
            column.codes.iter().filter(|it| !it.value.is_empty() && (is_closed || is_level));
        codes.map(|it| it.words.zh.as_str()).collect()
    }

    /// The monthly amount in a list of assistance or disability.
    pub fn listed_amount() -> Self {
        Self::column("listed_amount", "amount_fen")
    }

    pub fn is_read(&self) -> bool {
        !matches!(self, Self::Ignored | Self::Unknown)
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Field(field) => f.write_str(field.name()),
            Self::Contact(number, field) => write!(f, "contact{number}.{}", field.name()),
            Self::Column { table, column } | Self::Site { table, column } => {
                write!(f, "{table}.{column}")
            }
            Self::Ignored => f.write_str("ignore"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

impl FromStr for Target {
    type Err = PlanError;

    fn from_str(text: &str) -> Result<Self, PlanError> {
        let invalid = || PlanError::Target(text.to_owned());
        let Some((table, column)) = text.split_once('.') else {
            return match text {
                "ignore" => Ok(Self::Ignored),
                "unknown" => Ok(Self::Unknown),
                _ => Field::parse(text).map(Self::Field).ok_or_else(invalid),
            };
        };
        if let Some(Ok(number @ 1..)) = table.strip_prefix("contact").map(str::parse::<u8>) {
            return Ok(Self::Contact(number, ContactField::parse(column).ok_or_else(invalid)?));
        }
        Ok(match schema::civil::table(table).and_then(|table| table.position(column)) {
            Some(_) => Self::column(table, column),
            None => Self::Site { table: table.to_owned(), column: column.to_owned() },
        })
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}

impl TryFrom<String> for Target {
    type Error = PlanError;

    fn try_from(text: String) -> Result<Self, PlanError> {
        text.parse()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedColumn {
    pub heading: String,
    pub target: Target,
    /// Somebody chose the target, so it also holds for this heading in other lists.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub answered: bool,
    /// The site's own words, each with the word that it stands for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub words: BTreeMap<String, String>,
    /// The unit of money that is stated for the whole table. One in the heading goes first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
}

impl PlannedColumn {
    pub fn new(heading: &str, target: Target) -> Self {
        let (heading, words) = (heading.to_owned(), BTreeMap::new());
        Self { heading, target, answered: false, words, unit: None }
    }
}

/// A value that holds for every row whose own cell is absent or empty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Constant {
    pub target: Target,
    pub value: String,
}

/// The layout of a kind of list: how it is read. It is stored as TOML, and holds no cell of the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The name of its feed: `roster`, `roster-2`.
    pub name: String,
    /// Counts from 1 how often what it says has changed.
    #[serde(default = "first_version")]
    pub version: u32,
    pub kind: ListKind,
    /// For [`ListKind::Table`].
    pub table: Option<String>,
    /// The list's title without its dates, by which it is known again.
    #[serde(default)]
    pub title: String,
    pub department: String,
    /// The list is complete: whoever is absent has left it.
    pub snapshot: bool,
    /// Of its coordinates, as `schema::geo::Datum` parses it.
    pub datum: Option<String>,
    /// The columns of its register that identify a row, so that a later row corrects it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key: Vec<String>,
    /// The unit of money of lists that state none, if it is not yuan.
    pub unit: Option<String>,
    /// The streets that the list covers even where it has no row, or `all`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub covers: Vec<String>,
    /// The months that this one list is about, as `2026-11`. They are not kept.
    #[serde(skip)]
    pub months: Vec<String>,
    /// Its title names some days of a month, and nobody has said that the month is complete with it.
    #[serde(skip)]
    pub is_part_of_month: bool,
    /// Nobody has said yet whether a roster's community is the place of registration, so it does not count as that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_registration_open: bool,
    /// One for each heading of the table, in its order.
    pub columns: Vec<PlannedColumn>,
    /// What the title or a heading says of all rows: 特困 for `household.assist_class`.
    #[serde(default)]
    pub constants: Vec<Constant>,
}

fn first_version() -> u32 {
    1
}

impl Plan {
    /// The version that it gets in place of an earlier plan of its name.
    pub fn version_after(&self, earlier: Option<&Self>) -> u32 {
        let Some(earlier) = earlier else { return first_version() };
        let (version, title) = (earlier.version, earlier.title.clone());
        let lasting = Self { months: Vec::new(), is_part_of_month: false, ..self.clone() };
        let is_same = Self { version, title, ..lasting } == *earlier;
        version.saturating_add((!is_same).into())
    }

    /// The index of the cell with this target.
    pub fn position(&self, target: &Target) -> Option<usize> {
        self.columns.iter().position(|column| column.target == *target)
    }

    pub fn field(&self, field: Field) -> Option<usize> {
        self.position(&Target::Field(field))
    }

    /// Whether it is a roster whose column of communities could stand for where people are registered (户籍).
    pub fn may_give_registration(&self, caption: &str) -> bool {
        const OTHERS: [&str; 7] =
            ["常住", "流动", "外来", "非户籍", "户籍类", "是否本", "是否户籍"];
        let has = |target: Target| {
            self.position(&target).is_some() || self.constants.iter().any(|it| it.target == target)
        };
        let mut texts = self.columns.iter().map(|it| it.heading.as_str()).chain([caption]);
        self.kind == ListKind::Roster
            && has(Target::Field(Field::Community))
            && !has(Target::Field(Field::RegisteredAddress))
            && !has(Target::column("resident", "hukou_code12"))
            && !texts.any(|text| OTHERS.iter().any(|it| text.contains(it)))
    }

    pub fn to_toml(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }

    pub fn from_toml(text: &str) -> Result<Self, PlanError> {
        Ok(toml::from_str(text)?)
    }
}
