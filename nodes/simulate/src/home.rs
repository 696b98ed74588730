//! Households, and who of them live in a home with sensors.

use super::dice::{Dice, Realm};

schema::words! {
    /// Who lives together.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Living: name {
        Alone "alone",
        Couple "couple",
        /// Two old people who are not a couple.
        PureElder "pure_elder",
        /// With grandchildren.
        Grand "grand",
        /// With grown children or others.
        Other "other",
    }
}

impl Living {
    /// The same home when so many are left in it.
    pub(super) const fn with(self, people: usize) -> Self {
        if people == 1 { Self::Alone } else { self }
    }
}

/// How many households of 10,000 are of each kind when the history begins. With the sizes below,
/// and with those whose partner dies, 13 of 100 old people live alone at its end; a test asks for it.
const KINDS: [(Living, f64); 5] = [
    (Living::Alone, 1_863.0),
    (Living::Couple, 3_375.0),
    (Living::PureElder, 317.0),
    (Living::Grand, 1_587.0),
    (Living::Other, 2_858.0),
];
/// The share of [`Living::Alone`] among households.
const ALONE_SHARE: f64 = 0.1863;
/// How much likelier somebody alone gets sensors.
const ALONE_WEIGHT: f64 = 2.0;

/// A household with somebody of 60 or more, as it is when the history begins.
#[derive(Clone, Copy, Debug)]
pub(super) struct Household {
    /// Its first person; the others of 60 and more follow.
    pub(super) first: u32,
    /// Persons of 60 and more.
    pub(super) elders: u8,
    /// The first of the younger ones; the others follow.
    pub(super) first_young: u32,
    /// Everybody.
    pub(super) size: u8,
    pub(super) living: Living,
    pub(super) monitored: bool,
}

impl Household {
    /// Household `index`, which has room for `room` persons of 60 and more; `firsts` are its first
    /// one and the first of its younger ones.
    pub(super) fn new(seed: u64, index: u32, firsts: (u32, u32), room: u32, homes: f64) -> Self {
        let mut dice = Dice::new(seed, Realm::Household, u64::from(index), 0);
        let weights = KINDS.map(|kind| kind.1);
        let mut living = KINDS[dice.weighted(&weights)].0;
        if index == 0 {
            living = Living::Alone;
        }
        let mut elders = match living {
            Living::Alone => 1,
            Living::Couple | Living::PureElder => 2,
            Living::Grand => 1 + u8::from(dice.chance(0.6)),
            Living::Other => 1 + u8::from(dice.chance(0.5)),
        };
        let others = match living {
            Living::Alone | Living::Couple | Living::PureElder => 0,
            Living::Grand => dice.whole(1, 5) as u8,
            Living::Other => dice.whole(1, 4) as u8,
        };
        if u32::from(elders) > room {
            // The last place of the district goes to somebody who lives with others.
            elders = 1;
            if others == 0 {
                living = Living::Other;
            }
        }
        let size = elders + if living == Living::Other { others.max(1) } else { others };
        let alone = (homes * ALONE_WEIGHT).min(1.0);
        let share = if living == Living::Alone {
            alone
        } else {
            (homes - alone * ALONE_SHARE) / (1.0 - ALONE_SHARE)
        };
        let monitored = dice.chance(share) || (index == 0 && homes > 0.0);
        let (first, first_young) = firsts;
        Self { first, elders, first_young, size, living, monitored }
    }

    /// Whether its two old people are married to each other.
    pub(super) const fn has_couple(&self) -> bool {
        self.elders == 2 && !matches!(self.living, Living::PureElder)
    }

    /// Whose children those of an old person are: a couple's are those of its first one.
    pub(super) const fn parent(&self, elder: u32) -> u32 {
        if self.has_couple() { self.first } else { elder }
    }

    /// Persons younger than 60.
    pub(super) const fn young(&self) -> u8 {
        self.size - self.elders
    }

    /// How many of the younger ones are grown up; they come first. One or two grandchildren live
    /// with their grandparents only, more of them have their parents there.
    pub(super) const fn grown(&self) -> u8 {
        match self.living {
            Living::Grand if self.young() > 2 => 2,
            Living::Grand => 0,
            _ => self.young(),
        }
    }
}
