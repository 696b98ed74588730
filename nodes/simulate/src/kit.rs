//! The sensors of a home, and the habits and hazards that they will show.

use schema::table::Cell;

use super::cells::{Row, from, real, text, time_before, year};
use super::dice::{Dice, Realm};
use super::district::District;
use super::hazard::{Hazard, Traits, schedule};
use super::home::Living;
use super::places::{Building, dwelling_id};
use super::plan::{DAY_US, DAYS_MAX, Plan, SECOND_US};
use super::presence::Presence;

schema::words! {
    /// A sensor of the kit, or the box that speaks for it.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(super) enum Device: name {
        Door "door",
        Smoke "smoke",
        Gas "gas",
        Resp "resp",
        Motion "motion",
        Gateway "gateway",
    }
}

impl Device {
    /// Who looks after it and sends its rows.
    const fn department(self) -> &'static str {
        match self {
            Self::Smoke => "fire_rescue",
            Self::Gas => "urban_management",
            Self::Resp => "health",
            Self::Door | Self::Motion | Self::Gateway => "civil_affairs",
        }
    }

    const fn room(self) -> &'static str {
        match self {
            Self::Door => "门厅",
            Self::Gas => "厨房",
            Self::Resp => "卧室",
            Self::Smoke | Self::Motion | Self::Gateway => "客厅",
        }
    }

    /// Whether a battery drives it; the others hang on the mains.
    pub(super) const fn has_battery(self) -> bool {
        matches!(self, Self::Door | Self::Smoke | Self::Motion)
    }
}

/// A monitored home.
#[derive(Clone, Debug)]
pub(super) struct Home {
    /// Its place among the monitored ones.
    pub(super) number: u32,
    pub(super) household: u32,
    /// The person whom the sensors are about.
    pub(super) resident: u32,
    /// One person lives here on the day of the registers, or was the last who did.
    pub(super) alone: bool,
    pub(super) presence: Presence,
    /// Openings of the front door a day.
    pub(super) door_rate: f64,
    pub(super) motion_rate: f64,
    /// How much later than others this home does everything, in hours.
    pub(super) phase_h: f64,
    pub(super) sleep_h: f64,
    pub(super) wake_h: f64,
    /// Breaths a minute asleep.
    pub(super) breath: f64,
    /// Metres a second, long before a fall.
    pub(super) gait_speed: f64,
    /// The days of falls that the gait says beforehand, in order.
    pub(super) gait_falls_on: Vec<u32>,
    /// How wrong the clock of each device is.
    skew_us: [i64; 6],
    /// Days between two starts of each device, and how many had passed of them on the first day.
    boots: [(u32, u32); 6],
    pub(super) traits: Traits,
    pub(super) hazards: Vec<Hazard>,
}

impl Home {
    pub(super) fn new(district: &District, number: u32, household: u32) -> Self {
        let plan = &district.plan;
        let seed = plan.seed;
        let mut dice = Dice::new(seed, Realm::Home, u64::from(household), 0);
        // Whoever is left of the older ones, or was there first.
        let first = district.households[household as usize].first;
        let resident = district
            .members(household)
            .find(|(_, person)| person.lives())
            .map_or(first, |member| member.0);
        let health = district.health(resident);
        let alone = district.living(household, 0) == Living::Alone;
        let presence = Presence::new(district, household);
        let prone = dice.chance(0.05);
        let building = Building::new(district, district.ground.building_of(household));
        let pipe_age = f64::from((year(plan.today()) - building.gas_pipe_year).max(0));
        let forgets = health.illnesses.contains(&"F03");
        let traits = Traits { alone, prone, forgets, pipe_age };
        let falls = health.falls.days.iter().filter(|_| dice.chance(0.4));
        let gait_falls_on = falls.filter_map(|day| DAYS_MAX.checked_add_signed(*day)).collect();
        let company = if alone { 1.0 } else { 1.25 };
        Self {
            number,
            household,
            resident,
            alone,
            door_rate: dice.between(2.2, 3.7),
            motion_rate: dice.doubling(29.0, 111.0 / company) * company,
            phase_h: dice.between(-1.0, 1.0),
            sleep_h: 21.4 + 0.5 * dice.normal().clamp(-2.0, 2.0),
            wake_h: 5.6 + 0.5 * dice.normal().clamp(-2.0, 2.0),
            breath: 16.0 + 1.5 * dice.normal().clamp(-2.5, 2.5),
            gait_speed: health.gait_speed,
            gait_falls_on,
            skew_us: Device::ALL.map(|_| skew_us(&mut dice)),
            boots: Device::ALL.map(|_| {
                let every = dice.whole(20, 120) as u32;
                (every, dice.whole(0, i64::from(every)) as u32)
            }),
            hazards: schedule(plan, household, traits, &presence),
            traits,
            presence,
        }
    }

    pub(super) fn device_id(&self, device: Device) -> String {
        format!("d{:07}-{}", self.household + 1, device.name())
    }

    pub(super) fn dwelling_id(&self) -> String {
        dwelling_id(self.household)
    }

    /// How far the device's clock is ahead.
    pub(super) fn skew_us(&self, device: Device) -> i64 {
        self.skew_us[device as usize]
    }

    /// Which start of the device a day belongs to, from 1.
    pub(super) fn boot(&self, device: Device, day: u32) -> u32 {
        let (every, passed) = self.boots[device as usize];
        1 + (day + passed) / every
    }

    /// What is left in the battery, in percent; it is changed when little is left.
    pub(super) fn battery(&self, plan: &Plan, device: Device, day: u32) -> f64 {
        let mut dice = Dice::new(plan.seed, Realm::Kit, u64::from(self.household), device as u64);
        let (used, a_day) = (dice.between(0.0, 92.0), dice.between(0.06, 0.25));
        100.0 - (used + a_day * f64::from(day)) % 92.0
    }
}

/// Most clocks are right, some are minutes off, a few are far ahead (but less than an hour, so that
/// their events are still taken).
fn skew_us(dice: &mut Dice) -> i64 {
    let seconds = match dice.weighted(&[0.965, 0.032, 0.003]) {
        0 => 0.0,
        1 => dice.between(-240.0, 240.0),
        _ => dice.between(600.0, 3_000.0),
    };
    (seconds * SECOND_US as f64) as i64
}

pub(super) fn devices(district: &District, index: u32, rows: &mut Vec<Row>) {
    let home = &district.homes[index as usize];
    let plan = &district.plan;
    let mut dice = Dice::new(plan.seed, Realm::Kit, u64::from(home.household), 9);
    // Before the first event that any plan has.
    let installed = f64::from(DAYS_MAX) + dice.between(0.0, 1_100.0);
    let left = home.presence.is_left();
    let left_days = i64::from(DAYS_MAX) - home.presence.left_us / DAY_US;
    for device in Device::ALL {
        let battery = home.battery(plan, device, DAYS_MAX);
        let health = if left {
            "removed"
        } else if device.has_battery() && battery < 12.0 {
            "weak"
        } else {
            "ok"
        };
        let row = vec![
            text(home.device_id(device)),
            text(home.dwelling_id()),
            text(device.name()),
            text(format!("H{}-{}", device as u8 + 1, dice.whole(1, 4))),
            time_before(plan, installed),
            time_before(plan, dice.between(0.0, 0.04) + if left { left_days as f64 } else { 0.0 }),
            if device.has_battery() { real(battery, 0) } else { Cell::Null },
            text(health),
        ];
        let mut row = from(row, device.department(), plan);
        let sleeper = if device == Device::Resp {
            text(district.people[home.resident as usize].key_text())
        } else {
            Cell::Null
        };
        row.extend([sleeper, text(device.room()), Cell::Null, Cell::Null]);
        rows.push(row);
    }
}
