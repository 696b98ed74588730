//! What a household has and must spend, and which class of help that makes it.

use super::dice::{Dice, Realm};
use super::home::Living;

/// The local line of the minimum living allowance, yuan a person and month.
pub(super) const LINE: f64 = 1_160.0;
/// The band above the line, as a multiple of it.
const EDGE: f64 = 1.5;
/// Below this income, yuan a person and month, heavy spending counts.
const RIGID_INCOME: f64 = 5_500.0;
/// From this share of a year's income on, spending that cannot be avoided is heavy.
const RIGID_SHARE: f64 = 0.6;
/// How far incomes lie apart, as the deviation of their logarithm; solved for the published share of
/// people with the minimum living allowance.
const INCOME_SPREAD: f64 = 0.78;
/// What somebody alone whom nobody supports has of an income; solved for the published share of
/// people in special hardship.
const UNSUPPORTED: f64 = 0.4;
/// What a day in hospital costs a household itself, in yuan.
const HOSPITAL_DAY: f64 = 300.0;
/// A month's income a person after unavoidable spending, as a multiple of the line: above it a
/// household feels no hardship.
const AT_EASE: f64 = 3.0;

schema::words! {
    /// The classes of help.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Class: name {
        None "none",
        Edge "edge",
        Dibao "dibao",
        Tekun "tekun",
        Rigid "rigid",
    }
}

/// What the year has left of a household.
#[derive(Clone, Copy, Debug)]
pub(super) struct State {
    pub(super) size: usize,
    /// Its size when the history began.
    pub(super) was: usize,
    /// The share of its first income that still comes in.
    pub(super) earned: f64,
    pub(super) hospital_days: i32,
}

/// How a household stands in the register of help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    /// As it is entitled to.
    Right,
    /// Not at all: it never asked.
    Missing,
    /// As near the line, though it is entitled to nothing.
    Mistaken,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Economy {
    /// Yuan a person and month.
    pub(super) income_pc: f64,
    /// Yuan of the household in twelve months.
    pub(super) rigid_exp_12m: f64,
    /// Above what the rules allow.
    pub(super) assets: bool,
    /// The class that the facts make.
    pub(super) true_class: Class,
    /// The class in the register: somebody who never asked is not in it, some clerks err.
    pub(super) class: Class,
    size: usize,
    unsupported: bool,
    entry: Entry,
}

impl Economy {
    pub(super) fn new(seed: u64, household: u32, living: Living, state: &State) -> Self {
        let mut dice = Dice::new(seed, Realm::Economy, u64::from(household), 0);
        let unsupported = living == Living::Alone && dice.chance(0.25);
        let support = if unsupported { UNSUPPORTED } else { 1.0 };
        let first_pc = 4_000.0 * support * (INCOME_SPREAD * dice.normal()).exp();
        let first = first_pc * 12.0 * state.was as f64;
        let share = 0.12 * (0.75 * dice.normal()).exp();
        let hospital = f64::from(state.hospital_days) * HOSPITAL_DAY;
        let assets = dice.chance(0.35);
        let people = state.size.max(1) as f64;
        let economy = Self {
            income_pc: 0.0,
            rigid_exp_12m: first * share * people / state.was as f64 + hospital,
            assets,
            true_class: Class::None,
            class: Class::None,
            size: state.size,
            unsupported,
            entry: [Entry::Right, Entry::Missing, Entry::Mistaken]
                [dice.weighted(&[0.848, 0.15, 0.002])],
        };
        economy.with_income(first * state.earned / 12.0 / people)
    }

    /// The same household with another income a person and month.
    pub(super) fn with_income(self, income_pc: f64) -> Self {
        let income_pc = income_pc.max(150.0);
        let yearly = income_pc * 12.0 * self.size as f64;
        let true_class = if self.assets || self.size == 0 {
            Class::None
        } else if income_pc < LINE && self.unsupported {
            Class::Tekun
        } else if income_pc < LINE {
            Class::Dibao
        } else if income_pc < EDGE * LINE {
            Class::Edge
        } else if income_pc < RIGID_INCOME && self.rigid_exp_12m >= RIGID_SHARE * yearly {
            Class::Rigid
        } else {
            Class::None
        };
        let class = match self.entry {
            Entry::Missing => Class::None,
            Entry::Mistaken if true_class == Class::None && self.size > 0 => Class::Edge,
            Entry::Right | Entry::Mistaken => true_class,
        };
        Self { income_pc, true_class, class, ..self }
    }

    /// 0 at ease to 1 with nothing left: how little a month leaves after what must be spent.
    pub(super) fn hardship(&self) -> f64 {
        if self.size == 0 {
            return 0.0;
        }
        let left = self.income_pc - self.rigid_exp_12m / 12.0 / self.size as f64;
        (1.0 - left / (AT_EASE * LINE)).clamp(0.0, 1.0)
    }

    /// Whether less than the line of the minimum living allowance is left.
    pub(super) fn is_in_need(&self) -> bool {
        self.hardship() > 1.0 - 1.0 / AT_EASE
    }
}
