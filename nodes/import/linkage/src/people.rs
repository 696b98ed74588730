//! Links people, and decides which matches need a review.

use crate::compare::Agreement::{self, Close, Different, Equal, Similar};
use crate::{Blocking, Field, Pair, compare, score};

const SURE: f64 = 0.99;
const DOUBTFUL: f64 = 0.1;
const CANDIDATES_MAX: usize = 5;
const NAME_CHARS_MAX: usize = 64;

/// What a list says of somebody. An empty field is unknown.
#[derive(Clone, Debug, Default)]
pub struct Person {
    pub name: String,
    /// True for women.
    pub sex: Option<bool>,
    /// `YYYYMMDD` or `YYYYMM`.
    pub birth: String,
    /// The citizen number as typed, or in 18 characters if it is valid.
    pub number: String,
    pub number_is_valid: bool,
    /// One spelling for each home, such as its key.
    pub address: String,
    pub community: String,
    pub phone: String,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// Counts through the known people, and then through the new ones.
    pub index: usize,
    pub probability: f64,
    /// Of name, birth, sex, number and home, where both have them.
    pub agreements: [Option<Agreement>; 5],
}

#[derive(Clone, Debug, PartialEq)]
pub enum Link {
    Sure(Candidate),
    /// The most probable first.
    Doubtful(Vec<Candidate>),
    None,
}

/// Whether two names may be spellings of one: equal, alike in sound, or with one wrong character.
pub fn names_agree(a: &str, b: &str) -> bool {
    compare::name(&normal_name(a), &normal_name(b)) != Different
}

/// A name without spaces and punctuation. A masked name is unknown.
fn normal_name(name: &str) -> String {
    let letters = name.chars().filter(|letter| letter.is_alphanumeric()).take(NAME_CHARS_MAX);
    if name.contains('*') { String::new() } else { letters.flat_map(char::to_lowercase).collect() }
}

/// A person's values as they are compared.
struct Record<'a> {
    person: &'a Person,
    name: String,
    sound: String,
    birth: &'a str,
    /// The citizen number without the day of birth, which would otherwise count twice.
    serial: String,
}

impl<'a> Record<'a> {
    fn of(person: &'a Person) -> Self {
        let (name, number) = (normal_name(&person.name), person.number.as_str());
        let is_citizen_number = number.is_ascii() && (17..=19).contains(&number.len());
        let (birth, serial) = match number.len().checked_sub(4).filter(|_| is_citizen_number) {
            // A lost or doubled digit shifts the end of the number, unless it is in the end itself.
            Some(end) => {
                let end = if number[6..14] == person.birth { 14 } else { end };
                (&number[6..14], [&number[..6], &number[end..]].concat().to_uppercase())
            }
            None if person.number_is_valid => ("", number.to_owned()),
            None => ("", String::new()),
        };
        let birth =
            if person.birth.is_empty() && !birth.contains('*') { birth } else { &person.birth };
        Self { person, sound: compare::sound(&name), name, birth, serial }
    }
}

fn compare_homes(a: &Person, b: &Person) -> Option<Agreement> {
    let same = |a: &str, b: &str| (!a.is_empty() && !b.is_empty()).then_some(a == b);
    match (same(&a.address, &b.address), same(&a.phone, &b.phone), same(&a.community, &b.community))
    {
        (Some(true), ..) | (_, Some(true), _) => Some(Equal),
        (None, _, Some(true)) => Some(Close),
        (_, _, Some(true)) => Some(Similar),
        (None, _, None) => None,
        _ => Some(Different),
    }
}

/// For each new person, who they are among the known people and the new ones before them.
pub fn link(known: &[Person], new: &[Person]) -> Vec<Link> {
    if new.is_empty() {
        return Vec::new();
    }
    let records: Vec<_> = known.iter().chain(new).map(Record::of).collect();
    let column = |value: for<'r> fn(&'r Record<'_>) -> &'r str| records.iter().map(value).collect();
    let fields = [
        Field::new(column(|it| &it.name), 1e-4, compare::name),
        Field::new(column(|it| it.birth), 1e-4, compare::date),
        Field::new(
            column(|it| it.person.sex.map_or("", |female| if female { "F" } else { "M" })),
            0.5,
            compare::exact,
        ),
        Field::new(column(|it| &it.serial), 2e-4, compare::code),
        Field::new(column(|it| &it.person.address), 2e-4, compare::exact)
            .compared_by(|a, b| compare_homes(records[a].person, records[b].person)),
    ];
    let pairs = score(&fields, blocking(&records, known.len()));
    let mut links = vec![Link::None; new.len()];
    // The first record of the person that each record surely is.
    let mut first: Vec<usize> = (0..records.len()).collect();
    for candidates in pairs.chunk_by(|a, b| a.record == b.record) {
        let record = candidates[0].record;
        let link = decide(candidates, &records, &first);
        if let Link::Sure(candidate) = &link {
            first[record] = candidate.index;
        }
        links[record - known.len()] = link;
    }
    links
}

fn blocking(records: &[Record<'_>], known: usize) -> Blocking {
    let mut blocking = Blocking::new(known..records.len());
    let keys: [for<'r> fn(&'r Record<'_>) -> [&'r str; 2]; 8] = [
        |it| [&it.sound, it.birth.get(..4).unwrap_or_default()],
        |it| [&it.sound, it.birth.get(4..).unwrap_or_default()],
        |it| [&it.sound, &it.person.community],
        |it| [it.birth, it.sound.get(..3).unwrap_or_default()],
        |it| [it.birth, &it.serial],
        |it| [it.birth, &it.person.community],
        |it| ["home", &it.person.address],
        |it| ["telephone", &it.person.phone],
    ];
    for key in keys {
        blocking.add(|at| key(&records[at]));
    }
    blocking.add(|at| [records[at].name.as_str(), &records[at].serial]);
    // A record with little more than a name can be compared only with its namesakes.
    let mut namesakes = Blocking::new(known..records.len());
    namesakes.add(|at| [records[at].name.as_str()]);
    blocking.pairs.extend(
        namesakes.pairs.into_iter().filter(|(new, _)| records[*new as usize].birth.is_empty()),
    );
    // Relatives share a home, and the model would learn to find households. So names or numbers must be alike.
    blocking.pairs.retain(|&(a, b)| {
        let (a, b) = (&records[a as usize], &records[b as usize]);
        let is_typo =
            !a.serial.is_empty() && compare::code(&a.person.number, &b.person.number) <= Close;
        if have_other_numbers(a.person, b.person) {
            return a.sound == b.sound
                && a.birth == b.birth
                && compare_homes(a.person, b.person) == Some(Equal);
        }
        is_typo
            || compare::name(&a.name, &b.name)
                <= if a.birth == b.birth || a.birth.is_empty() { Similar } else { Close }
    });
    blocking
}

fn have_other_numbers(a: &Person, b: &Person) -> bool {
    a.number_is_valid && b.number_is_valid && a.number != b.number
}

fn decide(pairs: &[Pair<5>], records: &[Record<'_>], first: &[usize]) -> Link {
    let mut pairs = pairs.to_vec();
    // Several records of one person do not compete with each other.
    pairs.sort_by(|a, b| first[a.earlier].cmp(&first[b.earlier]).then(b.odds.total_cmp(&a.odds)));
    pairs.dedup_by_key(|pair| first[pair.earlier]);
    pairs.sort_by(|a, b| b.odds.total_cmp(&a.odds));
    let total = 1.0 + pairs.iter().map(|pair| pair.odds).sum::<f64>();
    let candidate = |pair: &Pair<5>| Candidate {
        index: first[pair.earlier],
        probability: pair.odds / total,
        agreements: pair.agreements,
    };
    let best = &pairs[0];
    let contradicts =
        |other: usize| have_other_numbers(records[best.record].person, records[other].person);
    if best.odds / total >= SURE
        && is_conclusive(best)
        && !contradicts(best.earlier)
        && !contradicts(first[best.earlier])
    {
        Link::Sure(candidate(best))
    } else if 1.0 - 1.0 / total >= DOUBTFUL {
        let plausible =
            pairs.iter().take(CANDIDATES_MAX).filter(|pair| pair.odds >= best.odds / 1_000.0);
        Link::Doubtful(plausible.map(candidate).collect())
    } else {
        Link::None
    }
}

/// Whether a pair cannot be twins, spouses or namesakes, who agree more often than independent fields predict.
fn is_conclusive(pair: &Pair<5>) -> bool {
    let [name, birth, sex, number, home] = pair.agreements;
    match (name, birth, number) {
        (Some(Equal | Close | Similar), Some(Equal | Close), Some(Equal | Close))
        | (Some(Equal | Close), _, Some(Equal)) => true,
        _ if sex == Some(Different) => false,
        (Some(Equal | Close), Some(Equal | Close) | None, _) if home == Some(Equal) => true,
        (Some(Equal | Close), Some(Equal), None | Some(Similar)) => home != Some(Different),
        _ => false,
    }
}
