//! The policies as texts that people read and `hearth policy check` checks. All of it follows from the one
//! list of policies: needs, amounts, and a case for each side of each threshold and for each word.

use super::calendar::{day_name, first_of};
use super::cells::{month_name, month_of};
use super::district::District;
use super::economy::Class;
use super::home::Living;
use super::life::Day;
use super::policy::{Facts, Need, POLICIES, Pays, Policy};
use schema::money::chinese_yuan;

/// Days between the document and the first month that it governs.
const KNOWN_BEFORE: Day = 20;
const CLASSES: [(Class, &str); 5] = [
    (Class::None, "无"),
    (Class::Dibao, "低保"),
    (Class::Tekun, "特困"),
    (Class::Edge, "低保边缘"),
    (Class::Rigid, "刚性支出困难"),
];
const LIVINGS: [(Living, &str); 5] = [
    (Living::Alone, "独居"),
    (Living::Couple, "夫妻同住"),
    (Living::PureElder, "与老人同住"),
    (Living::Grand, "隔代同住"),
    (Living::Other, "与子女同住"),
];
/// Of the certificate, the severest first.
const GRADES: [&str; 4] = ["一级", "二级", "三级", "四级"];
/// A department, and what follows the district's name in the numbers of its documents.
const OFFICES: [(&str, &str); 7] = [
    ("civil_affairs", "民"),
    ("medical_insurance", "医保"),
    ("disabled_persons", "残联"),
    ("health", "卫健"),
    ("housing", "住建"),
    ("urban_management", "综执"),
    ("emergency", "应急"),
];
/// What the dictionary of facts does not have.
const ILLNESSES: &str = "慢性病数";

impl District {
    /// Every policy: its id, and its text in the language of `docs/reference/policy-files.md`.
    pub fn policies(&self) -> impl Iterator<Item = (String, String)> {
        let (today, (name, _)) = (self.plan.today(), self.plan.name());
        let texts = POLICIES.iter().enumerate();
        texts.map(move |(at, policy)| (Policy::id(at), text(policy, at, today, &name)))
    }
}

/// The first day of the months that a policy governs.
pub(super) fn begins(today: Day) -> Day {
    first_of(month_of(today - 800))
}

fn text(policy: &Policy, at: usize, today: Day, district: &str) -> String {
    let (zh, en) = policy.name.split_once(" (").unwrap_or((policy.name, ""));
    let en = en.strip_suffix(')').unwrap_or(en);
    let (from, known) = (begins(today), begins(today) - KNOWN_BEFORE);
    let office = OFFICES.iter().find(|each| each.0 == policy.department).map_or("", |each| each.1);
    let (pays, note) = match policy.pays {
        Pays::Month => ("month", "按月发放。".to_owned()),
        Pays::Quarter => ("quarter", "金额按月计算，每季度末月合并发放。".to_owned()),
        Pays::Year(month) => ("year", format!("金额为全年标准，每年{month}月发放一次。")),
    };
    let facts = if policy.needs.iter().any(|need| need.fact() == ILLNESSES) {
        format!(
            "\n[facts]\n\"{ILLNESSES}\" = {{ type = \"number\", ask = [\"health_commission\"] }}\n"
        )
    } else {
        String::new()
    };
    let needs: String =
        (1..).zip(policy.needs).map(|(number, need)| need_line(*need, number)).collect();
    let year = month_name(month_of(known));
    let (year, number) = (year.split('-').next().unwrap_or_default(), at + 1);
    let cases: String = cases(policy, month_of(today)).concat();
    format!(
        "# 模拟辖区的政策，不是真实文件。{note}\n\
         id = \"{id}\"\n\
         name = {{ zh = \"{zh}\", en = \"{en}\" }}\n\
         for = \"person\"\n\
         engine = 1\n\
         life = {{ starts = \"month_met\", ends = \"month_after_event\", pays = \"{pays}\" }}\n\
         {facts}\n\
         [[version]]\n\
         from = {from}\n\
         known_from = {known}\n\
         basis = {{ document = \"{district}{office}〔{year}〕{number}号\" }}\n\
         need = [\n{needs}]\n\
         amount = {{ give = \"{amount}\", clause = \"3\" }}\n\
         {cases}",
        id = Policy::id(at),
        from = day_name(from),
        known = day_name(known),
        amount = chinese_yuan(policy.amount_fen),
    )
}

fn need_line(need: Need, number: usize) -> String {
    let (holds, say) = (need.expression(), need.sentence());
    format!("  {{ if = \"{holds}\", clause = \"2.{number}\", say = \"{say}\" }},\n")
}

/// Somebody who fulfils all, then each need from both sides, then each fact left out: it is asked for.
fn cases(policy: &Policy, month: i32) -> Vec<String> {
    let mut fits = Facts {
        month,
        born: youngest(month, 70),
        class: Class::None,
        living: Living::Couple,
        level: 1,
        disability: None,
        bereaved: false,
        income_fen: 300_000,
        illnesses: 0,
        local: false,
    };
    for need in policy.needs {
        need.fulfil(&mut fits);
    }
    let mut cases = vec![case(policy, &fits, None)];
    let around = policy.needs.iter().flat_map(|need| need.around(&fits));
    let around = around.map(|facts| case(policy, &facts, None));
    let unknown = policy.needs.iter().map(|need| case(policy, &fits, Some(need.fact())));
    for case in around.chain(unknown) {
        if !cases.contains(&case) {
            cases.push(case);
        }
    }
    cases
}

/// `unknown` is the fact that nobody has told.
fn case(policy: &Policy, facts: &Facts, unknown: Option<&str>) -> String {
    let mut given: Vec<String> = Vec::new();
    for need in policy.needs.iter().filter(|need| Some(need.fact()) != unknown) {
        let told = format!("\"{}\" = {}", need.fact(), need.value(facts));
        if !given.contains(&told) {
            given.push(told);
        }
    }
    let said = match unknown {
        Some(fact) => format!("missing = [\"{fact}\"]"),
        None if policy.holds(facts) => format!("gives = \"{}\"", chinese_yuan(policy.amount_fen)),
        None => "gives = \"0元\"".to_owned(),
    };
    let (on, given) = (month_name(facts.month), given.join(", "));
    format!("\n[[case]]\non = \"{on}\"\ngiven = {{ {given} }}\n{said}\n")
}

/// The last day on which somebody is born who has an age at the end of a month.
fn youngest(month: i32, age: i32) -> Day {
    first_of(month - 12 * age + 1) - 1
}

/// The words of a list of pairs whose first part is among `some`.
fn words<T: PartialEq>(all: &[(T, &'static str)], some: &[T]) -> Vec<&'static str> {
    all.iter().filter(|each| some.contains(&each.0)).map(|each| each.1).collect()
}

fn one_of(fact: &str, words: &[&str]) -> String {
    let all: Vec<_> = words.iter().map(|word| format!("{fact} == {word}")).collect();
    all.join(" 或 ")
}

impl Need {
    /// By the name that the dictionary of facts has for it.
    const fn fact(self) -> &'static str {
        match self {
            Self::AgeFrom(_) | Self::AgeBelow(_) => "出生",
            Self::Class(_) => "救助类别",
            Self::Living(_) => "居住状况",
            Self::LevelFrom(_) => "能力等级",
            Self::Disability(_) => "残疾等级",
            Self::Bereaved => "失独",
            Self::IncomeBelow(_) => "人均月收入",
            Self::IllnessesFrom(_) => ILLNESSES,
            Self::Local => "户籍区",
        }
    }

    fn expression(self) -> String {
        let fact = self.fact();
        match self {
            Self::AgeFrom(age) => format!("年龄 >= {age}"),
            Self::AgeBelow(age) => format!("年龄 < {age}"),
            Self::Class(some) => one_of(fact, &words(&CLASSES, some)),
            Self::Living(some) => one_of(fact, &words(&LIVINGS, some)),
            Self::LevelFrom(level) => format!("{fact} >= {level}"),
            Self::Disability(grade) => one_of(fact, &GRADES[..grade as usize]),
            Self::Bereaved => fact.to_owned(),
            Self::IncomeBelow(fen) => format!("{fact} < {}/月", chinese_yuan(fen)),
            Self::IllnessesFrom(count) => format!("{fact} >= {count}"),
            Self::Local => format!("{fact} == 本区"),
        }
    }

    fn sentence(self) -> String {
        match self {
            Self::AgeFrom(age) => format!("年满{age}周岁"),
            Self::AgeBelow(age) => format!("未满{age}周岁"),
            Self::Class(some) => format!("已认定为{}对象", words(&CLASSES, some).join("、")),
            Self::Living(some) => format!("居住状况为{}", words(&LIVINGS, some).join("、")),
            Self::LevelFrom(5) => "能力评估为5级（完全失能）".to_owned(),
            Self::LevelFrom(level) => format!("能力评估为{level}级或更重"),
            Self::Disability(1) => "持有一级残疾人证".to_owned(),
            Self::Disability(grade) => {
                format!("持有{}残疾人证", GRADES[..grade as usize].join("、"))
            }
            Self::Bereaved => "独生子女已故且未再生育".to_owned(),
            Self::IncomeBelow(fen) => format!("家庭人均月收入低于{}", chinese_yuan(fen)),
            Self::IllnessesFrom(count) => format!("患有{count}种及以上慢性病"),
            Self::Local => "户籍在本区".to_owned(),
        }
    }

    /// What somebody's fact is, as TOML.
    fn value(self, facts: &Facts) -> String {
        let word = |word: &str| format!("\"{word}\"");
        match self {
            Self::AgeFrom(_) | Self::AgeBelow(_) => day_name(facts.born),
            Self::Class(_) => word(&words(&CLASSES, &[facts.class]).concat()),
            Self::Living(_) => word(&words(&LIVINGS, &[facts.living]).concat()),
            Self::LevelFrom(_) => facts.level.to_string(),
            Self::Disability(_) => {
                word(facts.disability.map_or("无", |grade| GRADES[grade as usize - 1]))
            }
            Self::Bereaved => facts.bereaved.to_string(),
            Self::IncomeBelow(_) => word(&chinese_yuan(facts.income_fen)),
            Self::IllnessesFrom(_) => facts.illnesses.to_string(),
            Self::Local => word(if facts.local { "本区" } else { "外区" }),
        }
    }

    /// Makes somebody fulfil it, just so.
    fn fulfil(self, facts: &mut Facts) {
        match self {
            Self::AgeFrom(age) => facts.born = youngest(facts.month, age),
            // Whoever is old enough for such a policy is not yet too old.
            Self::AgeBelow(_) => {}
            Self::Class(some) => facts.class = some.first().copied().unwrap_or(facts.class),
            Self::Living(some) => facts.living = some.first().copied().unwrap_or(facts.living),
            Self::LevelFrom(level) => facts.level = level,
            Self::Disability(grade) => facts.disability = Some(grade),
            Self::Bereaved => facts.bereaved = true,
            Self::IncomeBelow(fen) => facts.income_fen = fen - 1,
            Self::IllnessesFrom(count) => facts.illnesses = count,
            Self::Local => facts.local = true,
        }
    }

    /// The same person one less, exactly at and one more than the threshold, or with every word.
    fn around(self, fits: &Facts) -> Vec<Facts> {
        let fits = *fits;
        match self {
            Self::AgeFrom(age) | Self::AgeBelow(age) => {
                let born = youngest(fits.month, age);
                [born + 1, born, born - 1].map(|born| Facts { born, ..fits }).into()
            }
            Self::Class(_) => CLASSES.map(|(class, _)| Facts { class, ..fits }).into(),
            Self::Living(_) => LIVINGS.map(|(living, _)| Facts { living, ..fits }).into(),
            Self::LevelFrom(level) => {
                (level - 1..=(level + 1).min(5)).map(|level| Facts { level, ..fits }).collect()
            }
            Self::Disability(_) => {
                let grades = [None, Some(1), Some(2), Some(3), Some(4)];
                grades.map(|disability| Facts { disability, ..fits }).into()
            }
            Self::Bereaved => [true, false].map(|bereaved| Facts { bereaved, ..fits }).into(),
            Self::IncomeBelow(fen) => {
                [fen - 1, fen, fen + 1].map(|income_fen| Facts { income_fen, ..fits }).into()
            }
            Self::IllnessesFrom(count) => {
                (count - 1..=count + 1).map(|illnesses| Facts { illnesses, ..fits }).collect()
            }
            Self::Local => [true, false].map(|local| Facts { local, ..fits }).into(),
        }
    }
}
