//! What a column holds, judged by a sample of its values.

use crate::kinds::spellings;
use crate::words::{WORDS, key};
use crate::{Field, SourceTable, Target};
use schema::identity::{self, CitizenNumber};

const SAMPLE_ROWS: usize = 200;
/// Columns whose codes are unlike those of any other.
const CODED: [(&str, &str); 4] = [
    ("resident", "living"),
    ("resident", "disab_type"),
    ("household", "assist_class"),
    ("device", "kind"),
];

#[derive(Debug)]
pub(crate) struct Sample<'a> {
    pub(crate) heading: &'a str,
    pub(crate) spellings: Vec<String>,
    /// The filled cells of `rows` rows from all parts of the table.
    pub(crate) values: Vec<&'a str>,
    pub(crate) rows: usize,
    /// What most values could be, the likeliest first.
    pub(crate) looks_like: Vec<Target>,
}

pub(crate) fn samples(table: &SourceTable) -> Vec<Sample<'_>> {
    let rows = table.rows.iter().step_by(table.rows.len().div_ceil(SAMPLE_ROWS).max(1));
    let columns = table.headings.iter().enumerate().map(|(at, heading)| {
        let cells = rows.clone().filter_map(|row| row.cells.get(at)).map(String::as_str);
        let values: Vec<&str> = cells.filter(|cell| !formats::is_nothing(cell)).collect();
        let looks_like = looks_like(&values);
        Sample { heading, spellings: spellings(heading), values, rows: rows.len(), looks_like }
    });
    columns.collect()
}

impl Sample<'_> {
    pub(crate) fn is(&self, field: Field) -> bool {
        self.looks_like.contains(&Target::Field(field))
    }

    /// Whether most values are rooms within a home, such as 卧室.
    pub(crate) fn has_rooms(&self) -> bool {
        let is_room =
            |value: &&&str| !is_address(value) && WORDS.rooms.found_in(&key(value)).is_some();
        2 * self.values.iter().filter(is_room).count() > self.values.len()
    }

    pub(crate) fn is_about_others(&self) -> bool {
        WORDS.others.found_in(&key(self.heading)).is_some()
    }
}

pub(crate) fn looks_like(values: &[&str]) -> Vec<Target> {
    type Test = fn(&str) -> bool;
    let fields: [(Field, Test); 10] = [
        (Field::DisabilityNumber, |it| is_citizen(it) && CitizenNumber::disability(it).is_some()),
        (Field::Number, is_citizen),
        (Field::Phone, |it| identity::phone(it).is_some_and(|phone| phone.len() > 10)),
        (Field::Sex, |it| ["男", "女", "男性", "女性"].contains(&it)),
        (Field::Address, is_address),
        (Field::Street, |it| ends_with(it, &["街道", "镇", "乡", "办事处"])),
        (Field::Community, |it| ends_with(it, &["社区", "村", "委会", "委员会"])),
        (Field::RegionName, |it| ends_with(it, &["街道", "镇", "乡", "区", "县", "村", "委会"])),
        (Field::RegionCode, |it| is_digits(it, &[6, 9, 12])),
        (Field::Name, is_name),
    ];
    let mostly = |test: &dyn Fn(&str) -> bool| {
        5 * values.iter().filter(|value| test(value)).count() > 3 * values.len()
    };
    let fields = fields.into_iter().filter(|(_, test)| mostly(test));
    let mut all: Vec<Target> = fields.map(|(field, _)| Target::Field(field)).collect();
    if mostly(&|it| is_digits(it, &[15]) && !is_citizen(it)) {
        all.push(Target::column("device", "device_id"));
    }
    all.extend(CODED.iter().map(|(table, column)| Target::column(table, column)).filter(
        |target| {
            mostly(&|it| {
                !it.is_ascii() && !matches!(target.code(it), None | Some("" | "none" | "other"))
            })
        },
    ));
    all
}

/// An IMEI of a Chinese make begins with 86, which is no province.
fn is_citizen(text: &str) -> bool {
    !text.starts_with("86") && CitizenNumber::parse(text).is_ok()
}

pub(crate) fn is_digits(text: &str, lengths: &[usize]) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn ends_with(text: &str, endings: &[&str]) -> bool {
    text.chars().count() > 2 && endings.iter().any(|ending| text.ends_with(ending))
}

fn is_address(text: &str) -> bool {
    let mut pairs = text.chars().zip(text.chars().skip(1));
    text.chars().filter(|letter| !letter.is_ascii()).count() >= 4
        && pairs.any(|(digit, next)| digit.is_numeric() && "幢栋室组号弄单-".contains(next))
}

fn is_name(text: &str) -> bool {
    let name = identity::name(text);
    (2..=4).contains(&name.chars().count())
        && name.starts_with(|letter: char| WORDS.surnames.contains(letter))
}
