//! What follows a death: one case of five steps, by a funeral firm and a cemetery.

use schema::table::Cell;

use super::Stream;
use super::organisation::{Kind, id, near, of_kind};
use super::provider::Provider;
use super::satisfaction::Experience;
use crate::calendar::moment;
use crate::cells::{Row, from, int, text};
use crate::dice::Dice;
use crate::district::District;
use crate::life::Day;
use crate::places::grid_id;

struct Step {
    name: &'static str,
    /// Days after the step before, at least, and how many more on average.
    after: Day,
    more: f64,
    /// Days after the death by which it is due.
    due: Day,
    by_cemetery: bool,
}

/// The five steps of the "five hearts" funeral (Xiaoshan). Their days are assumptions, but for the
/// memorial, which custom holds after seven times seven days.
const STEPS: [Step; 5] = [
    Step { name: "consultation", after: 0, more: 0.5, due: 1, by_cemetery: false },
    Step { name: "ceremony", after: 2, more: 0.8, due: 5, by_cemetery: false },
    Step { name: "tomb_choice", after: 1, more: 6.0, due: 20, by_cemetery: true },
    Step { name: "navigation", after: 1, more: 8.0, due: 40, by_cemetery: true },
    Step { name: "memorial", after: 1, more: 3.0, due: 60, by_cemetery: false },
];
const CEREMONY: usize = 1;
const MEMORIAL: usize = 4;
const MEMORIAL_DAYS: Day = 49;
/// Forms of burial; their shares are assumptions.
const FORMS: [(&str, f64); 4] = [("grave", 0.6), ("niche", 0.25), ("tree", 0.13), ("sea", 0.02)];
/// How many choose a cemetery in their own street; an assumption.
const STAYS_NEAR: f64 = 0.6;
/// Steps are taken from 8:30 to 16:30.
const OFFICE: (i64, i64) = (510, 990);

struct Funeral {
    died: Day,
    firm: Provider,
    cemetery: u32,
    form: &'static str,
    /// Day and minute of each step, those to come too.
    steps: [(Day, i64); 5],
    mark: Cell,
}

impl Funeral {
    /// That of somebody who died within the history.
    fn new(district: &District, index: u32) -> Option<Self> {
        let died = district.life(index).died?;
        let plan = &district.plan;
        let person = &district.people[index as usize];
        let mut dice = Stream::Funeral.dice(plan, index);
        let any = |kind: Kind, is_near: bool, dice: &mut Dice| {
            let among = if is_near {
                near(district, kind, person.household)
            } else {
                of_kind(district, kind)
            };
            dice.whole(among.start.into(), among.end.into()) as u32
        };
        let firm = Provider::new(plan, any(Kind::Funeral, false, &mut dice));
        let is_near = dice.chance(STAYS_NEAR);
        let cemetery = any(Kind::Cemetery, is_near, &mut dice);
        let form = FORMS[dice.weighted(&FORMS.map(|form| form.1))].0;
        // A good firm is also a quick one.
        let slowness = (-0.25 * firm.quality).exp();
        let mut day = died;
        let mut waiting = 0.0;
        let mut steps = [(died, 0); 5];
        for (at, step) in STEPS.iter().enumerate() {
            let more = dice.exponential(1.0) * slowness;
            waiting += more / STEPS.len() as f64;
            day += step.after + (more * step.more) as Day;
            if at == MEMORIAL {
                day = day.max(died + MEMORIAL_DAYS);
            }
            steps[at] = (day, dice.whole(OFFICE.0, OFFICE.1));
        }
        // The family is asked once, when all is done.
        let (mood, age) = (dice.normal(), 60.0);
        let mark = Experience { provider: &firm, waiting, mood, age }.mark(&mut dice);
        let mark = if day < plan.today() { mark } else { Cell::Null };
        Some(Self { died, firm, cemetery, form, steps, mark })
    }
}

fn case_id(index: u32) -> String {
    format!("f{:07}", index + 1)
}

pub(crate) fn case(district: &District, index: u32, rows: &mut Vec<Row>) {
    let Some(funeral) = Funeral::new(district, index) else { return };
    let plan = &district.plan;
    let is_over = |step: &&(Day, i64)| step.0 < plan.today();
    let ceremony = Some(&funeral.steps[CEREMONY]).filter(is_over);
    let row = vec![
        text(case_id(index)),
        text(district.people[index as usize].key_text()),
        Cell::Date(funeral.died),
        ceremony.map_or(Cell::Null, |step| Cell::Date(step.0)),
        text(funeral.form),
        text(id(funeral.cemetery)),
        int(funeral.steps.iter().filter(is_over).count() as i64),
        funeral.mark,
    ];
    rows.push(from(row, "civil_affairs", plan));
}

pub(crate) fn steps(district: &District, index: u32, rows: &mut Vec<Row>) {
    let Some(funeral) = Funeral::new(district, index) else { return };
    let plan = &district.plan;
    let grid = district.ground.grid_of(district.people[index as usize].household);
    for (at, (step, (day, minute))) in STEPS.iter().zip(funeral.steps).enumerate() {
        if day >= plan.today() {
            return;
        }
        let unit = id(if step.by_cemetery { funeral.cemetery } else { funeral.firm.index });
        let row = vec![
            text(case_id(index)),
            int(at as i64 + 1),
            text(step.name),
            moment(plan, day, minute),
            text(grid_id(grid)),
            text(unit.as_str()),
            text(format!("{unit}-{}", index % 5 + 1)),
            text("funeral"),
            moment(plan, funeral.died + step.due + 1, 0),
        ];
        rows.push(from(row, "civil_affairs", plan));
    }
}
