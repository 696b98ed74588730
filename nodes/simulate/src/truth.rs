//! What no model may see: the tables that models are measured against.

use schema::table::{Cell, Column, ColumnType, Mode, Table};

use super::cells::{Row, int, real, text};
use super::district::{District, Maker, everybody, homes, households, people};
use super::hazard::Hazard;
use super::money::{eligible, wrong_grants};
use super::offers::{claim, organisation, provider, vitality};
use super::places::household_id;
use super::plan::{DAY_US, DAYS_MAX, Plan};
use super::{contributions, entitled};

macro_rules! columns {
    ($($name:ident $kind:ident),*) => {
        &[$(Column { name: stringify!($name), kind: ColumnType::$kind }),*]
    };
}

/// The true probability of a fall in the year from the day of the registers, and what then happens;
/// `first_fall_day` counts from 1.
const FALL: Table = Table {
    name: "fall_true_p",
    mode: Mode::History,
    key: 1,
    columns: columns!(resident_key Text, p Real, falls_12m Int, first_fall_day Int),
};

/// Hazards that begin within the plan's days; those that are not `real` only look like one.
const HAZARD: Table = Table {
    name: "hazard_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(hazard_id Text, dwelling_id Text, resident_key Text, kind Text, start Time,
        end Time, cause Text, real Bool),
};

/// Times a year that each kind of hazard is to be expected in a home with sensors.
const HAZARD_RATE: Table = Table {
    name: "hazard_rate_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(dwelling_id Text, gas Real, smoke Real, inactivity Real, apnoea Real,
        co Real, wandering Real),
};

/// Who is entitled to what by the facts, whatever the register says; `state` is that of their grant, empty where
/// there is none.
const ELIGIBLE: Table = Table {
    name: "eligible_true",
    mode: Mode::History,
    key: 2,
    columns: columns!(resident_key Text, policy_id Text, amount_fen Int, state Text),
};

/// How hard life is for a household, 0 to 1, and since when it has less than the line of the minimum
/// living allowance left after what it must spend.
const HARDSHIP: Table = Table {
    name: "hardship_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(household_id Text, idx Real, in_need_since Date),
};

/// Grants to people who are not entitled to them; `planted` are those that somebody is to blame for.
const WRONG_GRANT: Table = Table {
    name: "wrong_grant_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(grant_id Text, resident_key Text, cause Text, planted Bool, policy_id Text,
        amount_fen Int),
};

/// How people of 60 and more truly are, for shares by group: registers are late and sometimes wrong.
const RESIDENT: Table = Table {
    name: "resident_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(resident_key Text, age Int, living Text, assist_class Text, level1_5 Int,
        income_pc_fen Int, died Date),
};

/// Devices that do not work, of those whose fault begins within the plan's days.
const DEVICE_FAULT: Table = Table {
    name: "device_fault_true",
    mode: Mode::History,
    key: 2,
    columns: columns!(device_id Text, start Time, end Time, fault Text),
};

/// How alive social organisations are, and from when on they do nothing or are no more.
const ORGANISATION: Table = Table {
    name: "org_true",
    mode: Mode::History,
    key: 2,
    columns: columns!(org_id Text, ym Text, vitality Real, asleep_since Date, closed Date),
};

/// How good those are whom people give marks, and by how much a star raises the logit of an answer.
const PROVIDER: Table = Table {
    name: "provider_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(org_id Text, quality Real, answer_bias Real),
};

/// What is wrong with the records of a contribution, in whose book, and by how many fen that book is too high.
const PAYMENT_FAULT: Table = Table {
    name: "payment_fault_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(txn_id Text, payer_key Text, period Text, party Text, fault Text, diff_fen Int),
};

/// Meals whose subsidy nobody should have got; `offline`: the terminal could ask nobody.
const MEAL_FAULT: Table = Table {
    name: "meal_fault_true",
    mode: Mode::History,
    key: 1,
    columns: columns!(meal_id Text, fault Text, offline Bool),
};

/// Days on which a canteen's terminal was offline, and when it sent them.
const TERMINAL: Table = Table {
    name: "terminal_true",
    mode: Mode::History,
    key: 2,
    columns: columns!(canteen_id Text, day Date, sent Time),
};

/// The tables of `truth/`.
pub const TRUTH: [&Table; 13] = [
    &FALL,
    &HAZARD,
    &ELIGIBLE,
    &DEVICE_FAULT,
    &HARDSHIP,
    &WRONG_GRANT,
    &HAZARD_RATE,
    &ORGANISATION,
    &PROVIDER,
    &RESIDENT,
    &PAYMENT_FAULT,
    &MEAL_FAULT,
    &TERMINAL,
];

const MAKERS: [Maker; 13] = [
    Maker { entities: people, rows: falls },
    Maker { entities: homes, rows: hazards },
    Maker { entities: people, rows: eligible },
    Maker { entities: homes, rows: device_faults },
    Maker { entities: households, rows: hardship },
    Maker { entities: people, rows: wrong_grants },
    Maker { entities: homes, rows: hazard_rates },
    Maker { entities: organisation::count, rows: vitality::truth },
    Maker { entities: organisation::count, rows: provider::truth },
    Maker { entities: people, rows: entitled::residents },
    Maker { entities: everybody, rows: contributions::faults },
    Maker { entities: people, rows: claim::wrong_meals },
    Maker { entities: organisation::count, rows: claim::offline_days },
];

impl District {
    /// All rows of a table of [`TRUTH`]; nothing for another name.
    pub fn truth(&self, table: &str) -> Option<Vec<Row>> {
        let maker = Self::truth_maker(table)?;
        Some(self.make(maker, 0..(maker.entities)(self)))
    }

    pub(super) fn truth_maker(table: &str) -> Option<&'static Maker> {
        let at = TRUTH.iter().position(|each| each.name == table)?;
        MAKERS.get(at)
    }
}

fn falls(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    if !person.lives() {
        return;
    }
    let falls = district.health(index).falls;
    rows.push(vec![
        text(person.key_text()),
        real(falls.chance, 6),
        int(falls.ahead().count() as i64),
        falls.ahead().next().map_or(Cell::Null, |day| int(day + 1)),
    ]);
}

fn hazards(district: &District, index: u32, rows: &mut Vec<Row>) {
    let plan = &district.plan;
    let home = &district.homes[index as usize];
    let resident = &district.people[home.resident as usize];
    let within = home.hazards.iter().filter(|each| begins_within(plan, each));
    for (number, hazard) in within.filter(|each| each.trouble.fault().is_none()).enumerate() {
        rows.push(vec![
            text(format!("z{:07}-{}", home.household + 1, number + 1)),
            text(home.dwelling_id()),
            text(resident.key_text()),
            text(hazard.trouble.name()),
            Cell::Time(plan.zero_us() + hazard.start_us),
            Cell::Time(plan.zero_us() + hazard.end_us),
            text(hazard.cause),
            Cell::Bool(hazard.trouble.is_real()),
        ]);
    }
}

fn device_faults(district: &District, index: u32, rows: &mut Vec<Row>) {
    let plan = &district.plan;
    let home = &district.homes[index as usize];
    for hazard in home.hazards.iter().filter(|each| begins_within(plan, each)) {
        if let Some(device) = hazard.trouble.fault() {
            rows.push(vec![
                text(home.device_id(device)),
                Cell::Time(plan.zero_us() + hazard.start_us),
                Cell::Time(plan.zero_us() + hazard.end_us),
                text(hazard.trouble.name()),
            ]);
        }
    }
}

pub(super) fn begins_within(plan: &Plan, hazard: &Hazard) -> bool {
    (plan.lead_us()..i64::from(DAYS_MAX) * DAY_US).contains(&hazard.start_us)
}

fn hazard_rates(district: &District, index: u32, rows: &mut Vec<Row>) {
    let home = &district.homes[index as usize];
    let rates = home.traits.rates().map(|rate| real(rate * district.plan.hazard_rate, 6));
    rows.push([text(home.dwelling_id())].into_iter().chain(rates).collect());
}

fn hardship(district: &District, index: u32, rows: &mut Vec<Row>) {
    let days = (district.plan.first_day(), district.plan.today());
    let family = district.family(index);
    if family.size(days.1) > 0 {
        rows.push(vec![
            text(household_id(index)),
            real(family.economy(days.1).hardship(), 4),
            family.in_need_since(days).map_or(Cell::Null, Cell::Date),
        ]);
    }
}
