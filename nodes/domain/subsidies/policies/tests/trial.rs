//! What a proposal would change for many people.

use policies::{Change, Cliff, Cost, Month, Policy, Told, Trial};

/// A supplement for people below an income line.
fn policy(line: u32, yuan: u32) -> Policy {
    let text = format!(
        "id = \"x\"\nname = {{ zh = \"x\" }}\nfor = \"person\"\nengine = 1\n[[version]]\n\
         from = 2027-01-01\nknown_from = 2027-01-01\nbasis = {{ document = \"d\" }}\n\
         need = [{{ if = \"人均月收入 < {line}元/月\", clause = \"1\", say = \"s\" }},\n\
         {{ if = \"失独\", clause = \"2\", say = \"s\" }}]\n\
         amount = {{ give = \"{yuan}元\", clause = \"3\" }}\n"
    );
    Policy::parse(&text).unwrap_or_else(|faults| panic!("{faults:#?}"))
}

fn told(policy: &Policy, income: &str, bereaved: &str) -> Told {
    let mut told = policy.nobody();
    policy.tell(&mut told, "人均月收入", income).unwrap();
    policy.tell(&mut told, "失独", bereaved).unwrap();
    told
}

fn month() -> Month {
    Month::parse("2027-03").unwrap()
}

#[test]
fn a_trial_adds_up_costs_gains_losses_and_cliffs() {
    let (old, new) = (policy(1_000, 100), policy(900, 120));
    let mut trial = Trial::new(Some(&old), &new, month());
    let people = [
        ("899.50元", "yes"),
        ("100元", "yes"),
        ("950元", "yes"),
        ("2000元", "yes"),
        ("100元", "unknown"),
    ];
    for (income, bereaved) in people {
        let told = told(&old, income, bereaved);
        trial.take(&told.people(), &told.people(), &[]);
    }
    let result = trial.result();
    assert_eq!((result.people, result.open), (5, 1));
    assert_eq!(result.now, Cost { least: 30_000, most: 40_000, endless: 0 });
    assert_eq!(result.then, Cost { least: 24_000, most: 36_000, endless: 0 });
    assert_eq!(result.gain, Change { people: 2, fen: 4_000 });
    assert_eq!(result.lose, Change { people: 1, fen: 10_000 });
    // One more yuan of income takes 120 from the first person.
    let cliffs = result.cliffs.unwrap();
    assert_eq!((cliffs.people, cliffs.deepest), (1, vec![Cliff { at: 0, fen: 12_000 }]));
}

#[test]
fn what_is_missing_leaves_an_interval() {
    let text = r#"
id = "x"
name = { zh = "x" }
for = "household"
engine = 1
[[version]]
from = 2027-01-01
known_from = 2027-01-01
basis = { document = "d" }
wins = "sum"
amount = [
  { give = "max(0元/月, 1000元/月 - 人均月收入)", clause = "1" },
  { by = "救助类别", rows = [["无", 0], ["低保", "50元"], ["特困", "70元"], ["低保边缘", 0], ["刚性支出困难", 0]], clause = "2" },
]
"#;
    let policy = Policy::parse(text).unwrap();
    let mut trial = Trial::new(None, &policy, month());
    let mut known = policy.nobody();
    policy.tell(&mut known, "人均月收入", "400元").unwrap();
    trial.take(&known.people(), &known.people(), &[]);
    assert_eq!(trial.result().then, Cost { least: 60_000, most: 67_000, endless: 0 });
    let nobody = policy.nobody();
    trial.take(&nobody.people(), &nobody.people(), &[]);
    let result = trial.result();
    assert_eq!(result.then, Cost { least: 60_000, most: 174_000, endless: 0 });
    assert_eq!((result.now, result.open), (Cost::default(), 2));
}

#[test]
fn groups_of_fewer_than_ten_are_not_told_nor_found_by_subtraction() {
    let (old, new) = (policy(1_000, 100), policy(1_000, 120));
    let mut trial = Trial::new(Some(&old), &new, month());
    let told = told(&old, "100元", "yes");
    // Streets of 30, 9, 12 and 20 people; all of one sex.
    for (street, count) in [30, 9, 12, 20].into_iter().enumerate() {
        for _ in 0..count {
            trial.take(&told.people(), &told.people(), &[street as u16, 1]);
        }
    }
    let result = trial.result();
    let people: Vec<_> = result.groups[0].iter().map(|group| group.people).collect();
    assert_eq!(people, [Some(30), None, None, Some(20)]);
    let gain = |at: usize| result.groups[0][at].gain;
    assert_eq!((gain(0), gain(1)), (Some(Change { people: 30, fen: 60_000 }), None));
    let sexes: Vec<_> = result.groups[1].iter().map(|group| group.people).collect();
    assert_eq!(sexes, [Some(0), Some(71)]);
}
