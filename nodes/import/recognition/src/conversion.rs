//! What a heading says about the values below it: their unit, or that they are yes and no.

use crate::kinds::spellings;
use crate::words::{WORDS, key, split_brackets};
use crate::{PlannedColumn, Target};
use formats::Factor;
use std::borrow::Cow;

const FEN: &str = "0.01 CNY";
/// Each stands before those that it contains. Some have no [`Factor`], and are refused.
const MONEY_UNITS: [&str; 14] = [
    "万美元",
    "美元",
    "港元",
    "欧元",
    "日元",
    "亿元",
    "千万元",
    "百万元",
    "十万元",
    "万元",
    "千元",
    "百元",
    "十元",
    "元",
];
/// Units that count only as a word of their own.
const SHORT_UNITS: [(&str, &str); 5] =
    [("分", "分"), ("角", "角"), ("千", "千元"), ("万", "万元"), ("亿", "亿元")];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conversion {
    Unchanged,
    Unit(Factor),
    /// Money in a unit that cannot be converted.
    OtherUnit(&'static str),
    /// An income in units of so many yuan, for so many months.
    Income {
        yuan: u32,
        months: u8,
    },
    /// A yes stands for this code, and a no for none.
    Flag(&'static str),
}

/// The unit of money that a heading names.
pub fn money_unit(heading: &str) -> Option<&'static str> {
    let short = split_brackets(heading).1.split([':', '/']).find_map(short_unit);
    MONEY_UNITS.into_iter().find(|it| heading.contains(it)).or(short)
}

fn short_unit(word: &str) -> Option<&'static str> {
    SHORT_UNITS.into_iter().find(|it| it.0 == word).map(|it| it.1)
}

/// The unit of money in a remark like `单位：万元、人` or `金额单位：元/年`.
pub fn stated_unit(text: &str) -> Option<String> {
    let values = text.split("单位:").skip(1).filter_map(|it| it.split('\t').next());
    let mut words = values.flat_map(|it| it.split(['、', ',', '，', ' ', ')', '）', ';', '；']));
    words.find(|it| is_money_unit(it)).map(str::to_owned)
}

pub(crate) fn is_money_unit(text: &str) -> bool {
    let word = text.split('/').next().unwrap_or_default();
    MONEY_UNITS.contains(&word) || short_unit(word).is_some()
}

fn is_income(target: &Target) -> bool {
    *target == Target::column("household", "income_pc")
}

impl PlannedColumn {
    pub fn conversion(&self) -> Conversion {
        let (heading, target) = (&self.heading, &self.target);
        let is_money = is_income(target)
            || target.described().is_some_and(|it| it.unit.as_deref() == Some(FEN));
        let unit = self.unit.as_deref().filter(|_| {
            is_money && money_unit(heading).is_none() && !key(heading).ends_with("fen")
        });
        let heading = match unit {
            Some(unit) if heading.contains(['月', '年']) => {
                format!("{heading}（{}）", money_unit(unit).unwrap_or(unit))
            }
            Some(unit) => format!("{heading}（{unit}）"),
            None => heading.clone(),
        };
        Conversion::of(&heading, target).unwrap_or(Conversion::Unchanged)
    }
}

impl Conversion {
    /// None if the heading leaves the period of an income in doubt.
    pub(crate) fn of(heading: &str, target: &Target) -> Option<Self> {
        let mut flags = WORDS.flag.iter().filter(|flag| flag.target == *target);
        let flag = flags.find(|flag| spellings(heading).iter().any(|it| flag.headings.has(it)));
        if let Some(flag) = flag {
            return Some(Self::Flag(&flag.value));
        }
        let Some(wanted) = target.described().and_then(|column| column.unit.as_deref()) else {
            return Some(Self::Unchanged);
        };
        let (_, stated) = split_brackets(heading);
        let is_other_period = |per: &str| !per.contains(['月', '年']) && per != "人";
        if is_income(target) && stated.split('/').skip(1).any(is_other_period) {
            return None;
        }
        let unit = money_unit(heading).filter(|_| wanted == FEN || is_income(target));
        if let Some(unit) = unit.filter(|it| Factor::between(it, FEN).is_err()) {
            return Some(Self::OtherUnit(unit));
        }
        if is_income(target) && heading.contains(['年', '万', '千']) {
            let unit = unit.or_else(|| heading.matches(['万', '千']).find_map(short_unit));
            let unit = unit.unwrap_or("元");
            let yuan = Factor::between(unit, "元").ok().and_then(|it| it.apply("1")?.parse().ok());
            let Some(yuan) = yuan else { return Some(Self::OtherUnit(unit)) };
            let months = if heading.contains('年') { 12 } else { 1 };
            let is_clear = months == 1 || !heading.contains(['月', '半']);
            return is_clear.then_some(Self::Income { yuan, months });
        }
        let mut units = stated.split([':', '/']).chain(unit.filter(|_| wanted == FEN));
        let factor = units.find_map(|it| Factor::between(it, wanted).ok());
        // Offices write money in yuan.
        let is_yuan = wanted == FEN && !key(heading).ends_with("fen");
        let factor = factor.or_else(|| Factor::between("元", FEN).ok().filter(|_| is_yuan));
        Some(factor.map_or(Self::Unchanged, Self::Unit))
    }

    /// If the cell is a no: the code that it denies, and the one that replaces it.
    pub fn denial(self, cell: &str) -> Option<[&'static str; 2]> {
        let Self::Flag(code) = self else { return None };
        let otherwise = WORDS.flag.iter().find(|it| it.value == code)?.otherwise.as_deref()?;
        (!cell.is_empty() && self.apply(cell).is_empty()).then_some([code, otherwise])
    }

    /// What cannot be converted becomes a text that its column refuses.
    pub fn apply(self, cell: &str) -> Cow<'_, str> {
        match self {
            Self::Unit(factor) if !formats::is_nothing(cell) => {
                let number = schema::dictionary::plain(cell);
                let converted = factor.apply(number.trim_start_matches(['¥', '￥']));
                converted.unwrap_or_else(|| format!("{cell} (no plain number)")).into()
            }
            Self::Income { yuan, months } => {
                let (number, yuan) = cell.strip_suffix('元').map_or((cell, yuan), |it| (it, 1));
                let monthly =
                    number.parse().map(|it: f64| it * f64::from(yuan) / f64::from(months));
                monthly.map_or(cell.into(), |it| format!("{it:.2}").into())
            }
            Self::Flag(code) => {
                schema::dictionary::truth(cell).map_or(cell, |it| if it { code } else { "" }).into()
            }
            Self::OtherUnit(unit) if !formats::is_nothing(cell) => {
                format!("{cell} (in {unit}, which cannot be converted)").into()
            }
            Self::Unit(_) | Self::OtherUnit(_) | Self::Unchanged => cell.into(),
        }
    }
}
