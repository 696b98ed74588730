//! What a heading says about the values below it: their unit, or that they are yes and no.

use crate::kinds::spellings;
use crate::words::{WORDS, key, split_brackets};
use crate::{PlannedColumn, Target};
use formats::Factor;
use std::borrow::Cow;

const FEN: &str = "0.01 CNY";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conversion {
    Unchanged,
    Unit(Factor),
    /// A yearly amount for a monthly column.
    Twelfth,
    /// A yes stands for this code, and a no for none.
    Flag(&'static str),
}

/// The unit of money that a heading names.
pub fn money_unit(heading: &str) -> Option<&'static str> {
    let is_fen = split_brackets(heading).1.split([':', '/']).any(|it| it == "分");
    ["万元", "千元", "元"].into_iter().find(|it| heading.contains(it)).or(is_fen.then_some("分"))
}

impl PlannedColumn {
    pub fn conversion(&self) -> Conversion {
        Conversion::of(&self.heading, &self.target).unwrap_or(Conversion::Unchanged)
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
        if heading.contains('年') && *target == Target::column("household", "income_pc") {
            return (!heading.contains(['月', '万', '半'])).then_some(Self::Twelfth);
        }
        let factor = stated.split([':', '/']).find_map(|it| Factor::between(it, wanted).ok());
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
            Self::Twelfth => {
                let yearly = cell.trim_end_matches('元').parse::<f64>();
                yearly.map_or(cell.into(), |it| format!("{:.2}", it / 12.0).into())
            }
            Self::Flag(code) => {
                schema::dictionary::truth(cell).map_or(cell, |it| if it { code } else { "" }).into()
            }
            Self::Unit(_) | Self::Unchanged => cell.into(),
        }
    }
}
