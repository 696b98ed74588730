//! The district's 41 policies as data: what each asks of a person, what it gives, and when.

use serde_json::json;

use super::calendar::first_of;
use super::cells::month_of;
use super::economy::Class;
use super::home::Living;
use super::life::Day;

/// One thing that a policy asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// Years by the end of the month.
    AgeFrom(i32),
    AgeBelow(i32),
    /// One of these classes of help.
    Class(&'static [Class]),
    Living(&'static [Living]),
    /// An ability level of this or worse.
    LevelFrom(u8),
    /// A certificate of this grade or severer.
    Disability(i64),
    Bereaved,
    /// Fen a person and month.
    IncomeBelow(i64),
    IllnessesFrom(usize),
    Local,
}

/// What the needs are compared with, in a month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Facts {
    /// As [`month_of`] counts them.
    pub(super) month: i32,
    pub(super) born: Day,
    pub(super) class: Class,
    pub(super) living: Living,
    pub(super) level: u8,
    pub(super) disability: Option<i64>,
    pub(super) bereaved: bool,
    /// Whole yuan, in fen.
    pub(super) income_fen: i64,
    pub(super) illnesses: usize,
    pub(super) local: bool,
}

/// When a policy pays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pays {
    Month,
    /// Three months together, in the last of them.
    Quarter,
    /// Once a year, in this month of it.
    Year(i32),
}

/// The day of a month on which the bank pays.
const PAY_DAY: Day = 15;

#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    /// In Chinese, and in English behind it.
    pub(super) name: &'static str,
    /// Who grants it.
    pub(super) department: &'static str,
    /// What a month gives, in fen; of what is paid once a year, the year.
    pub(super) amount_fen: i64,
    pub(super) pays: Pays,
    pub(super) needs: &'static [Need],
}

impl Facts {
    pub(super) fn age(&self) -> i32 {
        age_in(self.month, self.born)
    }
}

/// Whoever has a birthday in a month is older for all of it.
fn age_in(month: i32, born: Day) -> i32 {
    (month - month_of(born)).div_euclid(12)
}

impl Need {
    fn holds(self, facts: &Facts) -> bool {
        match self {
            Self::AgeFrom(age) => facts.age() >= age,
            Self::AgeBelow(age) => facts.age() < age,
            Self::Class(classes) => classes.contains(&facts.class),
            Self::Living(kinds) => kinds.contains(&facts.living),
            Self::LevelFrom(level) => facts.level >= level,
            Self::Disability(grade) => facts.disability.is_some_and(|own| own <= grade),
            Self::Bereaved => facts.bereaved,
            Self::IncomeBelow(fen) => facts.income_fen < fen,
            Self::IllnessesFrom(count) => facts.illnesses >= count,
            Self::Local => facts.local,
        }
    }

    fn rule(self, district: u32) -> serde_json::Value {
        match self {
            Self::AgeFrom(age) => json!({"column": "resident.age", "at_least": age}),
            Self::AgeBelow(age) => json!({"column": "resident.age", "below": age}),
            Self::Class(classes) => {
                let names: Vec<_> = classes.iter().map(|each| each.name()).collect();
                json!({"column": "household.assist_class", "is": names})
            }
            Self::Living(kinds) => {
                let names: Vec<_> = kinds.iter().map(|each| each.name()).collect();
                json!({"column": "resident.living", "is": names})
            }
            Self::LevelFrom(level) => json!({"column": "assessment.level1_5", "at_least": level}),
            Self::Disability(grade) => json!({"column": "resident.disab_level", "at_most": grade}),
            Self::Bereaved => json!({"column": "resident.bereaved_only_child", "is": [true]}),
            Self::IncomeBelow(fen) => {
                json!({"column": "household.income_pc", "below": fen as f64 / 100.0})
            }
            Self::IllnessesFrom(count) => {
                json!({"column": "health_summary.chronic_codes", "count_at_least": count})
            }
            Self::Local => {
                json!({"column": "resident.hukou_code12", "within": district.to_string()})
            }
        }
    }
}

impl Pays {
    /// How many of its amounts are due in a year.
    pub(super) const fn amounts(self) -> i64 {
        match self {
            Self::Month | Self::Quarter => 12,
            Self::Year(_) => 1,
        }
    }

    /// The day of the last payment before a day.
    pub(super) fn last_before(self, day: Day) -> Day {
        let pays_in = |month: i32| match self {
            Self::Month => true,
            Self::Quarter => month % 3 == 2,
            Self::Year(due) => month % 12 == due - 1,
        };
        let mut month = month_of(day);
        loop {
            let pay_day = first_of(month) + PAY_DAY - 1;
            if pays_in(month) && pay_day < day {
                return pay_day;
            }
            month -= 1;
        }
    }
}

impl Policy {
    pub(super) fn id(index: usize) -> String {
        format!("p{:02}", index + 1)
    }

    pub(super) fn holds(&self, facts: &Facts) -> bool {
        self.needs.iter().all(|need| need.holds(facts))
    }

    /// Whether somebody has the age for it in a month.
    pub(super) fn fits_age(&self, month: i32, born: Day) -> bool {
        let age = age_in(month, born);
        self.needs.iter().all(|need| match need {
            Need::AgeFrom(from) => age >= *from,
            Need::AgeBelow(below) => age < *below,
            _ => true,
        })
    }

    /// What it gives somebody in a year.
    pub(super) const fn yearly_fen(&self) -> i64 {
        self.amount_fen * self.pays.amounts()
    }

    /// The needs as JSON, all of which must hold, and the papers that prove them.
    pub(super) fn rule_json(&self, district: u32) -> String {
        let all: Vec<_> = self.needs.iter().map(|need| need.rule(district)).collect();
        json!({"all": all, "papers": PAPERS}).to_string()
    }
}

/// What an application may lack.
pub(super) const PAPERS: [&str; 4] =
    ["identity_copy", "bank_card", "income_statement", "medical_report"];

const POOR: &[Class] = &[Class::Dibao, Class::Tekun];
const NEAR: &[Class] = &[Class::Dibao, Class::Tekun, Class::Edge];
const ANY: &[Class] = &[Class::Dibao, Class::Tekun, Class::Edge, Class::Rigid];
const DIBAO: &[Class] = &[Class::Dibao];
const EDGE: &[Class] = &[Class::Edge];
const RIGID: &[Class] = &[Class::Rigid];
const TEKUN: &[Class] = &[Class::Tekun];
const ALONE: &[Living] = &[Living::Alone];
const FAMILY: &[Living] = &[Living::Couple, Living::Grand, Living::Other];
const ELDERS: &[Living] = &[Living::Alone, Living::Couple, Living::PureElder];

macro_rules! policies {
    ($($name:literal $department:ident $fen:literal $pays:expr => [$($need:expr),*])*) => {
        /// Every policy; its number is its place.
        pub(super) const POLICIES: [Policy; 41] = {
            use Need::*;
            use Pays::*;
            [$(Policy {
                name: $name,
                department: stringify!($department),
                amount_fen: $fen,
                pays: $pays,
                needs: &[$($need),*],
            }),*]
        };
    };
}

policies! {
    "高龄津贴（80岁） (Old-age allowance 80)" civil_affairs 5_000 Quarter => [AgeFrom(80), AgeBelow(90), Local]
    "高龄津贴（90岁） (Old-age allowance 90)" civil_affairs 10_000 Quarter => [AgeFrom(90), AgeBelow(100), Local]
    "百岁老人津贴 (Old-age allowance 100)" civil_affairs 50_000 Quarter => [AgeFrom(100), Local]
    "最低生活保障金 (Minimum living allowance)" civil_affairs 116_000 Month => [Class(DIBAO)]
    "特困人员基本生活供养 (Support for people in special hardship)" civil_affairs 174_000 Month => [Class(TEKUN)]
    "特困人员半护理照料 (Care of people in special hardship, partly dependent)" civil_affairs 60_000 Month => [Class(TEKUN), LevelFrom(3)]
    "特困人员全护理照料 (Care of people in special hardship, dependent)" civil_affairs 120_000 Month => [Class(TEKUN), LevelFrom(4)]
    "低保边缘家庭生活补助 (Edge households: living supplement)" civil_affairs 20_000 Month => [Class(EDGE)]
    "支出型困难家庭救助 (Heavy spending relief)" civil_affairs 40_000 Month => [Class(RIGID)]
    "养老服务补贴（中度失能） (Care allowance, moderate)" civil_affairs 30_000 Month => [Class(NEAR), LevelFrom(3)]
    "养老服务补贴（重度失能） (Care allowance, severe)" civil_affairs 50_000 Month => [Class(NEAR), LevelFrom(4)]
    "养老服务补贴（完全失能） (Care allowance, complete)" medical_insurance 80_000 Month => [LevelFrom(5)]
    "困难残疾人生活补贴 (Disability living allowance)" disabled_persons 31_000 Month => [Class(POOR), Disability(4)]
    "重度残疾人护理补贴 (Severe disability care allowance)" disabled_persons 25_000 Month => [Disability(2)]
    "一级残疾补充补助 (Severe disability supplement)" disabled_persons 12_500 Month => [Class(NEAR), Disability(1)]
    "失独父母特别扶助金 (Bereaved parents' allowance)" health 98_000 Month => [Bereaved]
    "失独老人照料补助 (Bereaved parents' care supplement)" health 30_000 Month => [Bereaved, AgeFrom(70)]
    "高龄独居老人助餐 (Meal help, 80 and alone)" civil_affairs 18_000 Month => [AgeFrom(80), Living(ALONE)]
    "困难老人助餐 (Meal help, in need)" civil_affairs 24_000 Month => [Class(NEAR)]
    "失能老人送餐 (Meal delivery for the dependent)" civil_affairs 15_000 Month => [LevelFrom(3), Living(ELDERS)]
    "独居老人居家服务时长 (Home care hours, alone)" civil_affairs 36_000 Month => [Living(ALONE), LevelFrom(2), AgeFrom(75)]
    "困难老人居家服务时长 (Home care hours, in need)" civil_affairs 48_000 Month => [Class(POOR), AgeFrom(70)]
    "失能老人居家服务时长 (Home care hours, dependent)" civil_affairs 72_000 Month => [LevelFrom(4)]
    "高龄独居安居守护 (Safe home kit, alone at 80)" civil_affairs 6_000 Month => [AgeFrom(80), Living(ALONE)]
    "困难老人安居守护 (Safe home kit, in need)" civil_affairs 6_000 Month => [Class(ANY), Living(ELDERS)]
    "困难老人适老化改造 (Home adaptation, in need)" housing 300_000 Year(5) => [Class(NEAR), LevelFrom(2)]
    "残疾人家庭无障碍改造 (Home adaptation, disabled)" disabled_persons 300_000 Year(5) => [Disability(2), AgeFrom(60)]
    "燃气报警器和软管更换 (Gas alarm and hose)" urban_management 36_000 Year(9) => [Class(ANY)]
    "医疗救助 (Medical cost relief)" medical_insurance 30_000 Month => [Class(ANY), IllnessesFrom(3)]
    "困难人员参保资助 (Insurance premium paid, in need)" medical_insurance 50_400 Year(12) => [Class(NEAR)]
    "重度残疾人参保资助 (Insurance premium paid, disabled)" medical_insurance 50_400 Year(12) => [Disability(2)]
    "高龄老人意外险 (Accident cover 80)" emergency 12_000 Year(10) => [AgeFrom(80)]
    "冬季取暖补助 (Winter heating help)" civil_affairs 96_000 Year(11) => [Class(POOR), AgeFrom(70)]
    "水电费减免 (Water and power relief)" civil_affairs 4_000 Month => [Class(NEAR)]
    "公租房租金减免 (Rent relief)" housing 35_000 Month => [Class(POOR), IncomeBelow(100_000)]
    "高龄独居探访陪伴 (Visits and company, alone at 85)" civil_affairs 9_000 Month => [AgeFrom(85), Living(ALONE)]
    "轮椅和辅具补贴 (Wheelchair and aids)" disabled_persons 84_000 Year(5) => [LevelFrom(3), IncomeBelow(400_000)]
    "家庭喘息服务 (Respite stays for families)" civil_affairs 20_000 Month => [LevelFrom(4), Living(FAMILY)]
    "养老机构入住补贴 (Care home fee relief)" civil_affairs 60_000 Month => [Class(NEAR), LevelFrom(4)]
    "低收入大病补助 (Illness relief, low income)" medical_insurance 20_000 Month => [IncomeBelow(200_000), IllnessesFrom(4)]
    "老年人年度体检 (Yearly health check 75)" health 18_000 Year(5) => [AgeFrom(75), Local]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::calendar::day_name;

    #[test]
    fn a_policy_needs_everything_it_asks() {
        let month = 2_026 * 12;
        let mut facts = Facts {
            month,
            born: first_of(month - 80 * 12 + 1) - 1,
            class: Class::None,
            living: Living::Alone,
            level: 1,
            disability: None,
            bereaved: false,
            income_fen: 400_000,
            illnesses: 0,
            local: true,
        };
        assert!(POLICIES[0].holds(&facts) && POLICIES[17].holds(&facts));
        assert!(!POLICIES[0].holds(&Facts { born: facts.born + 1, ..facts }));
        facts.local = false;
        assert!(!POLICIES[0].holds(&facts));
        facts = Facts { month: month + 10 * 12, local: true, ..facts };
        assert!(!POLICIES[0].holds(&facts) && POLICIES[1].holds(&facts));
        let rule: serde_json::Value =
            serde_json::from_str(&POLICIES[0].rule_json(990_101)).unwrap();
        assert_eq!(rule["all"][0]["at_least"], 80);
        assert_eq!(rule["all"][2]["within"], "990101");
    }

    #[test]
    fn the_bank_pays_on_the_fifteenth_of_the_month_the_quarter_or_the_year() {
        // 2026-01-15 and the day after it.
        let day = first_of(2_026 * 12) + 14;
        let last = |pays: Pays| [day, day + 1].map(|day| day_name(pays.last_before(day)));
        assert_eq!(last(Pays::Month), ["2025-12-15", "2026-01-15"]);
        assert_eq!(last(Pays::Quarter), ["2025-12-15"; 2]);
        assert_eq!(last(Pays::Year(1)), ["2025-01-15", "2026-01-15"]);
    }
}
