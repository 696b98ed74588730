//! What one line says, before anybody is looked up.

use crate::batch::Record;
use crate::homes::{Homes, address_of};
use crate::list::{Line, code};
use crate::states::{self, Effect};
use crate::texts;
use crate::{World, regions};
use address::Address;
use recognition::{Field, ListKind};
use schema::Text;
use schema::calendar::Day;
use schema::identity::{self, CitizenNumber, Document, Identity};
use schema::table::Cell;

/// Who somebody is, by a list or by the cluster.
#[derive(Clone, Default)]
pub(crate) struct Description {
    pub(crate) identity: Identity,
    pub(crate) is_female: Option<bool>,
    pub(crate) has_valid_number: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Pending,
    Person(usize),
    /// Rejected, or held for a review.
    Dropped,
}

pub(crate) struct Entry<'a> {
    pub(crate) line: Line<'a>,
    pub(crate) described: Description,
    pub(crate) records: Vec<Record>,
    pub(crate) home: Option<usize>,
    /// An address that is not, or not yet, one known home.
    pub(crate) unsettled: Option<Box<Address>>,
    pub(crate) outcome: Outcome,
    /// Why the line cannot be taken. It is identified all the same, so that its person is not absent.
    pub(crate) error: Option<Text>,
    /// Another line of the list has the same person.
    pub(crate) is_repeat: bool,
    /// A later roster has the person, so this one only fills gaps.
    pub(crate) is_outdated: bool,
    /// Staff have recorded a move or a handover since the list last said this, so the line places nothing.
    pub(crate) keeps_place: bool,
    pub(crate) effect: Effect,
}

impl<'a> Entry<'a> {
    pub(crate) fn read(world: &World<'_>, line: Line<'a>, warnings: &mut Vec<Text>) -> Self {
        let mut entry = Self {
            line,
            described: if line.list.names_people() {
                describe(line, warnings)
            } else {
                Description::default()
            },
            records: Vec::new(),
            home: None,
            unsettled: None,
            outcome: Outcome::Pending,
            error: None,
            is_repeat: false,
            is_outdated: false,
            keeps_place: false,
            effect: Effect::AsListed,
        };
        entry.error = entry.read_values(world, warnings).err();
        entry
    }

    fn read_values(&mut self, world: &World<'_>, warnings: &mut Vec<Text>) -> Result<(), Text> {
        let line = self.line;
        if line.kind() != ListKind::Organisations {
            self.unsettled = address_of(line, &world.regions.gazetteer)?.map(Box::new);
        }
        self.records = line.records(warnings)?;
        let identity = &self.described.identity;
        if !identity.fits() {
            return Err(texts::identifier_too_long(identity::FIELD_BYTES_MAX));
        }
        if identity.name.contains(|it: char| it.is_ascii_digit())
            && !self.described.has_valid_number
            && line.kind() != ListKind::Devices
        {
            return Err(texts::name_has_digits());
        }
        crate::rows::site_records(world, line, &|_| "unknown".to_owned())?;
        if line.list.has(Field::Longitude) || line.list.has(Field::Coordinates) {
            regions::locate(line, &mut Record::new("building", &[]))?;
        }
        self.read_certificate(warnings)?;
        if states::stays_in_district(world, line) {
            return Err(texts::destination_in_district());
        }
        states::read(self, world.cluster.local_day())?;
        self.read_days(world.cluster.local_day())
    }

    fn read_certificate(&mut self, warnings: &mut Vec<Text>) -> Result<(), Text> {
        let certificate = self.line.field(Field::DisabilityNumber);
        let Some((kind, level)) = CitizenNumber::disability(certificate) else { return Ok(()) };
        if CitizenNumber::parse(certificate)
            .is_ok_and(|it| it.as_str() != self.described.identity.document)
        {
            return Err(texts::certificate_of_other_person());
        }
        let kind = code("resident", "disab_type", &kind.to_string()).unwrap_or_default();
        let resident = Record::among(&mut self.records, "resident");
        for (column, cell) in
            [("disab_type", Cell::text(kind)), ("disab_level", Cell::Int(level.into()))]
        {
            if resident.get(column).is_some_and(|it| *it != cell) {
                warnings.push(texts::certificate_differs(column));
            }
            resident.fill(column, cell);
        }
        Ok(())
    }

    fn read_days(&mut self, today: i64) -> Result<(), Text> {
        let line = self.line;
        let departed = line.day(Field::Departed).map(|day| day.map_or(Cell::Null, Cell::Date));
        let departed = departed.map_err(|_| texts::departure_day_invalid())?;
        let born = Day::of_text(&self.described.identity.birth).map(Day::days);
        for (what, day) in [
            ("death", self.value("died").or(self.value("death_date"))),
            ("departure", Some(&departed)),
        ] {
            let Some(&Cell::Date(day)) = day else { continue };
            if i64::from(day) > today {
                return Err(texts::row_day_in_future(what));
            }
            if born.is_some_and(|born| i64::from(day) < born) {
                return Err(texts::row_day_before_birth(what));
            }
        }
        if departed != Cell::Null || line.kind() == ListKind::Departures {
            Record::among(&mut self.records, "resident").fill("status", Cell::text("moved"));
        }
        Ok(())
    }

    pub(crate) fn value(&self, column: &str) -> Option<&Cell> {
        self.records.iter().find_map(|it| it.get(column))
    }

    pub(crate) fn person(&self) -> Option<usize> {
        if let Outcome::Person(person) = self.outcome { Some(person) } else { None }
    }

    pub(crate) fn address<'s>(&'s self, homes: &'s Homes) -> Option<&'s Address> {
        self.home.map(|it| homes.index.address(it)).or(self.unsettled.as_deref())
    }

    /// Lists of benefits have people who are too young for a roster, but add them only by a valid number.
    /// Deaths that come first are added even by a mistyped one, or the roster would bring them in alive.
    pub(crate) fn may_add_person(&self, awaits_roster: bool) -> bool {
        match self.line.kind() {
            ListKind::Roster => true,
            ListKind::Assistance | ListKind::Disability => {
                self.described.has_valid_number && self.effect == Effect::AsListed
            }
            ListKind::Deaths => awaits_roster && !self.described.identity.document.is_empty(),
            _ => false,
        }
    }
}

/// A name without its remark, as in 徐金秀(户主).
pub(crate) fn bare_name(text: &str) -> String {
    identity::name(text).split('(').next().unwrap_or_default().to_owned()
}

fn describe(line: Line<'_>, warnings: &mut Vec<Text>) -> Description {
    let mut identity = Identity {
        name: bare_name(line.first_of(&[Field::Name, Field::Wearer])),
        birth: birth(line),
        phones: identity::phones(
            &[Field::Phone, Field::SecondPhone].map(|it| line.field(it)).join(","),
        ),
        bank: line.field(Field::Bank).to_owned(),
        bank_account: identity::bank_account(line.field(Field::BankAccount)).unwrap_or_default(),
        ..Identity::default()
    };
    if !identity.bank_account.is_empty() {
        identity.account_holder =
            bare_name(line.field(Field::AccountHolder)).replace("本人", &identity.name);
    }
    // Offices disagree on what 0 and 1 mean.
    let sex = Some(line.field(Field::Sex)).filter(|it| !["", "0", "1"].contains(it));
    let mut is_female = sex
        .and_then(|it| code("resident", "sex", it))
        .filter(|it| !it.is_empty())
        .map(|it| it == "F");
    let (typed, kind) =
        (line.first_of(&[Field::Number, Field::DisabilityNumber]), line.field(Field::DocumentType));
    let document = Document::parse(typed)
        .ok()
        .or_else(|| Document::parse(line.field(Field::DisabilityNumber)).ok());
    let document = document.or_else(|| {
        Document::other(typed).filter(|_| !kind.is_empty() && !kind.contains("身份证"))
    });
    identity.document =
        document.as_ref().map_or_else(|| mistyped(typed), |it| it.as_str().to_owned());
    if let Some(Document::Citizen(number)) = &document {
        let born = number.birth_text();
        if !born.starts_with(&identity.birth) || is_female == Some(!number.is_female()) {
            warnings.push(texts::number_overrules_row());
        }
        (identity.birth, is_female) = (born, Some(number.is_female()));
    }
    for (field, is_missing) in [
        (Field::Sex, is_female.is_none()),
        (Field::Birth, identity.birth.is_empty()),
        (Field::Phone, identity.phones.is_empty()),
        (Field::SecondPhone, identity.phones.is_empty()),
        (Field::BankAccount, identity.bank_account.is_empty()),
    ] {
        if is_missing && !line.field(field).is_empty() {
            warnings.push(texts::field_unreadable(field.name()));
        }
    }
    Description { identity, is_female, has_valid_number: document.is_some() }
}

/// An invalid citizen number, if enough of it is left to compare.
fn mistyped(typed: &str) -> String {
    let mut number = identity::compact(typed);
    if !number.is_ascii() || number.len() < 14 || number.contains(['+', '.']) {
        return String::new();
    }
    if CitizenNumber::disability(&number).is_some() {
        number.truncate(18);
    }
    number
}

/// `YYYY-MM-DD`, `YYYY-MM` or empty.
fn birth(line: Line<'_>) -> String {
    let text = line.field(Field::Birth);
    let Ok(Cell::Text(month)) = line.convert("resident", "birth_ym", text) else {
        return String::new();
    };
    let numbers: Vec<&str> =
        text.split(|it: char| !it.is_ascii_digit()).filter(|it| !it.is_empty()).collect();
    match numbers[..] {
        [digits, ..] if digits.len() == 8 => format!("{month}-{}", &digits[6..]),
        [year, _, day, ..] if year.len() == 4 => format!("{month}-{day:0>2}"),
        _ => month,
    }
}
