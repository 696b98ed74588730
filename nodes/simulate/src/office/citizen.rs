//! Each older resident's true name, number and address.

use crate::calendar::day_name;
use crate::dice::{Dice, Realm};
use crate::places::{Building, estate_and_number, street_in_chinese};
use crate::{District, names};
use serde::Serialize;
use std::collections::HashSet;

/// Characters of given names, the commonest first.
const MEN: &str =
    "国明华建永德志金文林生荣根水兴海福祥忠平伟庆春宝良学成贵正云龙光强军民富炳松茂泉顺";
const WOMEN: &str =
    "英秀兰珍玉芳桂凤美花华云素淑梅娟芬丽荣金香爱月仙琴娥萍珠惠菊莲彩翠红霞文春雅招杏";
/// The first lists are this many days older than the next month's.
pub(super) const MONTH_DAYS: i32 = 30;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Address {
    #[serde(skip)]
    pub(super) district: String,
    pub street: String,
    pub community: String,
    pub community_code: String,
    /// The estate, the building, the unit and the room.
    pub parts: [String; 4],
}

impl Address {
    fn of(district: &District, household: u32) -> Self {
        let ground = &district.ground;
        let (grid, building) = (ground.grid_of(household), ground.building_of(household));
        let (community, door) = (ground.community_of_grid(grid), ground.door_of(household));
        let floor = Building::new(district, building).floor(district, household);
        let (estate, number) = estate_and_number(district, building);
        Self {
            district: district.plan.name().0,
            street: street_in_chinese(ground.street_of_community(community)),
            community: community_name(community),
            community_code: ground.community_code(community),
            parts: [
                estate,
                number.to_string(),
                (door / 4 + 1).to_string(),
                format!("{floor}{:02}", door % 4 + 1),
            ],
        }
    }

    /// One of three usual spellings.
    pub fn spelled(&self, spelling: u32) -> String {
        let Self { district, street, community, parts: [estate, building, unit, room], .. } = self;
        match spelling % 3 {
            _ if estate.is_empty() => String::new(),
            0 => format!("{district}区{street}{community}{estate}{building}幢{unit}单元{room}室"),
            1 => format!("{community}{estate}{building}-{unit}-{room}"),
            _ => {
                format!(
                    "虚构省虚构市{district}区{street}{community}{estate}{building}栋{unit}单元{room}"
                )
            }
        }
    }
}

pub(super) fn community_name(community: u32) -> String {
    format!("{}社区", names::place_in_chinese(community))
}

/// Somebody of 60 or more. Dates are `YYYY-MM-DD`.
#[derive(Clone, Debug, Serialize)]
pub struct Citizen {
    #[serde(skip)]
    pub(super) index: u32,
    pub name: String,
    pub female: bool,
    pub born: String,
    pub number: String,
    pub phone: String,
    pub address: Address,
    pub contact: String,
    pub contact_phone: String,
    pub died: Option<String>,
    /// Between the two months, this person left the district or moved within it.
    pub moved_away: bool,
    pub moved_to: Option<Address>,
}

/// The older residents, in the order of their households.
pub fn citizens(district: &District) -> Vec<Citizen> {
    let (plan, mut numbers) = (&district.plan, HashSet::new());
    // Each district has its own million of telephone numbers, and another for contacts.
    let phones = plan.ordinal() / 10 * 20_000_000 + plan.ordinal() % 10 * 1_000_000;
    let citizen = |index: u32| {
        let person = &district.people[index as usize];
        let mut dice = Dice::new(plan.seed, Realm::Office, u64::from(index), 0);
        let born = day_name(plan.today() - person.age_days);
        let number = loop {
            let serial = 2 * dice.whole(1, 500) + i64::from(!person.female);
            let body = format!("{}{}{serial:03}", plan.district, born.replace('-', ""));
            if numbers.insert(body.clone()) {
                break format!("{body}{}", schema::identity::check_digit(&body));
            }
        };
        let family = names::family(district.register(index).name_draw);
        let moves = if person.lives() { dice.weighted(&[0.98, 0.01, 0.01]) } else { 0 };
        let elsewhere = dice.whole(0, district.households.len() as i64) as u32;
        Citizen {
            index,
            name: format!("{family}{}", given_name(&mut dice, person.female)),
            female: person.female,
            born,
            number,
            phone: format!("19{:09}", phones + index),
            address: Address::of(district, person.household),
            contact: format!("{family}{}", given_name(&mut dice, index.is_multiple_of(2))),
            contact_phone: format!("19{:09}", phones + 10_000_000 + index),
            died: person.died_days.map(|days| day_name(plan.today() - days)),
            moved_away: moves == 1,
            moved_to: (moves == 2).then(|| Address::of(district, elsewhere)),
        }
    };
    (0..plan.people).map(citizen).collect()
}

pub(super) fn given_name(dice: &mut Dice, female: bool) -> String {
    let characters: Vec<char> = if female { WOMEN } else { MEN }.chars().collect();
    let length = if dice.chance(0.15) { 1 } else { 2 };
    (0..length)
        .map(|_| characters[(dice.unit().powi(2) * characters.len() as f64) as usize])
        .collect()
}
