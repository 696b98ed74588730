//! 41 policies for everybody of a district, beside a plain loop in Rust that holds the same conditions
//! against the same people. Both have to find the same help.
#![allow(clippy::expect_used, clippy::panic, reason = "a bench may stop at once")]

use benches::rng;
use criterion::{Criterion, Throughput};
use policies::{Date, Given, InForce, Month, People, Policy, Trial, Verdict};
use rand::Rng as _;
use std::hint::black_box;

const RESIDENTS: usize = 416_000;

/// What is known of a person, by the names that policies have for it.
const FACTS: [(&str, &str); 9] = [
    ("出生", ""),
    ("户籍区", ""),
    ("救助类别", ""),
    ("居住状况", ""),
    ("能力等级", ""),
    ("残疾等级", ""),
    ("失独", ""),
    ("人均月收入", ""),
    ("慢性病数", "\"慢性病数\" = { type = \"number\" }"),
];
// Their places.
const BORN: usize = 0;
const DISTRICT: usize = 1;
const CLASS: usize = 2;
const LIVING: usize = 3;
const LEVEL: usize = 4;
const DISABILITY: usize = 5;
const BEREAVED: usize = 6;
const INCOME: usize = 7;
const ILLNESSES: usize = 8;

type Person = [i64; FACTS.len()];

#[derive(Clone, Copy)]
enum Need {
    AgeFrom(i64),
    AgeBelow(i64),
    /// A fact that is one of these words, by their places.
    OneOf(usize, &'static [i64]),
    AtLeast(usize, i64),
    /// Yuan a month.
    IncomeBelow(i64),
}

use Need::{AgeBelow, AgeFrom, AtLeast, IncomeBelow, OneOf};

const LOCAL: Need = OneOf(DISTRICT, &[0]);
const LOST_CHILD: Need = OneOf(BEREAVED, &[1]);
const ALONE: Need = OneOf(LIVING, &[0]);
const FAMILY: Need = OneOf(LIVING, &[1, 3, 4]);
const ELDERS: Need = OneOf(LIVING, &[0, 1, 2]);
const POOR: Need = OneOf(CLASS, &[1, 2]);
const NEAR: Need = OneOf(CLASS, &[1, 2, 3]);
const ANY: Need = OneOf(CLASS, &[1, 2, 3, 4]);

const fn class(word: i64) -> Need {
    OneOf(
        CLASS,
        match word {
            1 => &[1],
            2 => &[2],
            3 => &[3],
            _ => &[4],
        },
    )
}

const fn disability(grade: i64) -> Need {
    OneOf(
        DISABILITY,
        match grade {
            1 => &[1],
            2 => &[1, 2],
            _ => &[1, 2, 3, 4],
        },
    )
}

const fn level(level: i64) -> Need {
    AtLeast(LEVEL, level)
}

/// Yuan a month and the needs of each.
const POLICIES: [(i64, &[Need]); 41] = [
    (50, &[AgeFrom(80), AgeBelow(90), LOCAL]),
    (100, &[AgeFrom(90), AgeBelow(100), LOCAL]),
    (500, &[AgeFrom(100), LOCAL]),
    (1_160, &[class(1)]),
    (1_740, &[class(2)]),
    (600, &[class(2), level(3)]),
    (1_200, &[class(2), level(4)]),
    (200, &[class(3)]),
    (400, &[class(4)]),
    (300, &[NEAR, level(3)]),
    (500, &[NEAR, level(4)]),
    (800, &[level(5)]),
    (310, &[POOR, disability(4)]),
    (250, &[disability(2)]),
    (125, &[NEAR, disability(1)]),
    (980, &[LOST_CHILD]),
    (300, &[LOST_CHILD, AgeFrom(70)]),
    (180, &[AgeFrom(80), ALONE]),
    (240, &[NEAR]),
    (150, &[level(3), ELDERS]),
    (360, &[ALONE, level(2), AgeFrom(75)]),
    (480, &[POOR, AgeFrom(70)]),
    (720, &[level(4)]),
    (60, &[AgeFrom(80), ALONE]),
    (60, &[ANY, ELDERS]),
    (250, &[NEAR, level(2)]),
    (250, &[disability(2), AgeFrom(60)]),
    (30, &[ANY]),
    (300, &[ANY, AtLeast(ILLNESSES, 3)]),
    (42, &[NEAR]),
    (42, &[disability(2)]),
    (10, &[AgeFrom(80)]),
    (80, &[POOR, AgeFrom(70)]),
    (40, &[NEAR]),
    (350, &[POOR, IncomeBelow(1_000)]),
    (90, &[AgeFrom(85), ALONE]),
    (70, &[level(3), IncomeBelow(4_000)]),
    (200, &[level(4), FAMILY]),
    (600, &[NEAR, level(4)]),
    (200, &[IncomeBelow(2_000), AtLeast(ILLNESSES, 4)]),
    (15, &[AgeFrom(75), LOCAL]),
];

const WORDS: [(usize, &[&str]); 4] = [
    (DISTRICT, &["本区", "外区"]),
    (CLASS, &["无", "低保", "特困", "低保边缘", "刚性支出困难"]),
    (LIVING, &["独居", "夫妻同住", "与老人同住", "隔代同住", "与子女同住"]),
    (DISABILITY, &["无", "一级", "二级", "三级", "四级"]),
];

impl Need {
    /// As an officer writes it.
    fn text(self) -> String {
        match self {
            AgeFrom(age) => format!("年龄 >= {age}"),
            AgeBelow(age) => format!("年龄 < {age}"),
            OneOf(BEREAVED, _) => "失独".to_owned(),
            OneOf(fact, places) => {
                let (_, words) = WORDS.iter().find(|(of, _)| *of == fact).expect("words");
                let is = |place: &i64| format!("{} == {}", FACTS[fact].0, words[*place as usize]);
                places.iter().map(is).collect::<Vec<_>>().join(" 或 ")
            }
            AtLeast(fact, number) => format!("{} >= {number}", FACTS[fact].0),
            IncomeBelow(yuan) => format!("人均月收入 < {yuan}元/月"),
        }
    }

    fn holds(self, person: &Person, today: i64) -> bool {
        let age = || (today - person[BORN]) / 10_000;
        match self {
            AgeFrom(from) => age() >= from,
            AgeBelow(below) => age() < below,
            OneOf(fact, places) => places.contains(&person[fact]),
            AtLeast(fact, number) => person[fact] >= number,
            IncomeBelow(yuan) => person[INCOME] < yuan * 100,
        }
    }
}

fn text(at: usize, yuan: i64, needs: &[Need]) -> String {
    let declared = needs.iter().any(|need| matches!(need, AtLeast(ILLNESSES, _)));
    let facts = if declared { FACTS[ILLNESSES].1 } else { "" };
    let needs: Vec<String> = needs
        .iter()
        .map(|need| format!("{{ if = \"{}\", clause = \"1\", say = \"s\" }}, ", need.text()))
        .collect();
    let needs = needs.concat();
    format!(
        "id = \"p{at}\"\nname = {{ zh = \"{at}\" }}\nfor = \"person\"\nengine = 1\n[facts]\n{facts}\n\
         [[version]]\nfrom = 2026-01-01\nknown_from = 2026-01-01\nbasis = {{ document = \"d\" }}\n\
         need = [{needs}]\namount = {{ give = \"{yuan}元\", clause = \"2\" }}\n"
    )
}

/// People of 60 years and more, of whom few are poor, dependent or disabled.
fn people() -> Vec<Person> {
    let mut rng = rng(1);
    let mut one_of = |shares: &[u32]| {
        let all: u32 = shares.iter().sum();
        let mut drawn = rng.random_range(0..all);
        let place = shares.iter().position(|share| {
            let is_in = drawn < *share;
            drawn = drawn.saturating_sub(*share);
            is_in
        });
        place.expect("a share") as i64
    };
    let mut person = || {
        let decade = one_of(&[55, 30, 13, 2]);
        let year = 1966 - decade * 10 - one_of(&[1; 10]);
        let born = year * 10_000 + (one_of(&[1; 12]) + 1) * 100 + one_of(&[1; 28]) + 1;
        let income = one_of(&[1; 60]) * 10_000 + one_of(&[1; 100]) * 100;
        [
            born,
            one_of(&[9, 1]),
            one_of(&[960, 18, 4, 10, 8]),
            one_of(&[15, 50, 5, 5, 25]),
            one_of(&[80, 10, 5, 3, 2]) + 1,
            one_of(&[930, 10, 15, 20, 25]),
            one_of(&[995, 5]),
            income,
            one_of(&[40, 25, 18, 10, 5, 2]),
        ]
    };
    (0..RESIDENTS).map(|_| person()).collect()
}

/// A policy, and where its facts stand among those of a person.
struct Asked<'a> {
    asked: InForce<'a>,
    places: Vec<usize>,
}

fn asked(policy: &Policy, month: Month) -> Asked<'_> {
    let place = |name: &str| FACTS.iter().position(|(fact, _)| *fact == name).expect("a fact");
    let places = policy.facts().own.iter().map(|fact| place(&fact.name)).collect();
    Asked { asked: policy.in_force(month, Date::LAST).expect("a version"), places }
}

/// Asks each policy about a person.
fn each(policies: &[Asked<'_>], person: &Person, mut ask: impl FnMut(&Asked<'_>, &People<'_>)) {
    let mut own = [Given::Value(0); FACTS.len()];
    for policy in policies {
        for (to, from) in own.iter_mut().zip(&policy.places) {
            *to = Given::Value(person[*from]);
        }
        ask(policy, &People { own: &own[..policy.places.len()], ..People::default() });
    }
}

fn benches(criterion: &mut Criterion) {
    let texts = POLICIES.iter().enumerate().map(|(at, (yuan, needs))| text(at, *yuan, needs));
    let policies: Vec<Policy> = texts.map(|text| Policy::parse(&text).expect("a policy")).collect();
    let month = Month::parse("2027-03").expect("a month");
    let today = month.last().number();
    let asked: Vec<Asked<'_>> = policies.iter().map(|policy| asked(policy, month)).collect();
    let people = people();
    let verdicts = || {
        let mut given = 0_u64;
        for person in &people {
            each(&asked, person, |policy, people| {
                given += u64::from(matches!(policy.asked.verdict(people), Verdict::Full(_)));
            });
        }
        given
    };
    let plain = || {
        let mut given = 0_u64;
        for person in &people {
            for (yuan, needs) in black_box(&POLICIES) {
                let holds = needs.iter().all(|need| need.holds(person, today));
                given += u64::from(holds && *yuan > 0);
            }
        }
        given
    };
    assert_eq!(verdicts(), plain());
    let mut group = criterion.benchmark_group("district");
    group.sample_size(10).throughput(Throughput::Elements((RESIDENTS * POLICIES.len()) as u64));
    group.bench_function("verdict", |bencher| bencher.iter(verdicts));
    group.bench_function("plain", |bencher| bencher.iter(plain));
    group.bench_function("next_date", |bencher| {
        bencher.iter(|| {
            let mut dates = 0_u64;
            for person in &people {
                each(&asked, person, |policy, people| {
                    dates += u64::from(policy.asked.next_date(people).is_some());
                });
            }
            dates
        });
    });
    group.throughput(Throughput::Elements(RESIDENTS as u64));
    let rent =
        |yuan, line| Policy::parse(&text(0, yuan, &[ANY, IncomeBelow(line)])).expect("a policy");
    let (old, new) = (rent(350, 1_000), rent(300, 4_000));
    let (now, then) = (self::asked(&old, month), self::asked(&new, month));
    group.bench_function("trial", |bencher| {
        bencher.iter(|| {
            let mut trial = Trial::new(Some(&old), &new, month);
            for person in &people {
                let groups = [BORN, CLASS, LIVING, DISTRICT].map(|fact| match fact {
                    BORN => (person[BORN] / 100_000) as u16,
                    _ => person[fact] as u16,
                });
                each(std::slice::from_ref(&now), person, |_, old| {
                    each(std::slice::from_ref(&then), person, |_, new| {
                        trial.take(old, new, &groups);
                    });
                });
            }
            trial.result()
        });
    });
    group.finish();
}

pub(crate) fn main() {
    benches(&mut Criterion::default().configure_from_args());
}
