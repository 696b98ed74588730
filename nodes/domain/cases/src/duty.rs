//! Who is told of an alert at each level, and in words how they were found.

use super::linkage::LEVELS;
use crate::{Alert, Writer, messages};
use registers::Rows;
use schema::table::Cell;
use schema::{Text, civil};

/// People told at one level.
const PEOPLE_MAX: usize = 16;
/// Relations read of one resident.
const RELATIONS_MAX: usize = 64;

/// Somebody to tell. Where they can be reached is the notifier's to know, not ours.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    pub key: String,
    /// What they are to the case: child, neighbour, grid_worker, centre, fallback.
    pub role: String,
}

/// Those to tell at one level.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Duty {
    pub people: Vec<Person>,
    /// For the audit line: where they stand in for others, or nobody is on duty.
    pub said: Vec<Text>,
}

impl Person {
    /// As a line of a history names them.
    pub(crate) fn text(&self) -> Text {
        messages::person_in_role(&self.key, &self.role)
    }

    /// The same, with a remark if their notice had no room.
    pub(crate) fn told_text(&self, is_coming: bool) -> Text {
        if is_coming { self.text() } else { messages::person_not_told(self.text()) }
    }
}

impl Duty {
    fn add(&mut self, key: &str, role: &str) {
        let is_known = self.people.iter().any(|person| person.key == key);
        if !is_known && !key.is_empty() && self.people.len() < PEOPLE_MAX {
            self.people.push(Person { key: key.to_owned(), role: role.to_owned() });
        }
    }
}

impl Writer<'_> {
    /// Who is to be told at a level, now. Never nobody: the fall-back recipient is there for that.
    pub fn duty(&self, alert: &Alert, level: u32) -> Duty {
        let mut duty = Duty::default();
        match level {
            1 => {
                self.add_relatives(alert, &mut duty);
                self.add_rostered(alert, level, "volunteer", &mut duty);
            }
            2 => {
                self.add_rostered(alert, level, "grid_worker", &mut duty);
                if duty.people.is_empty()
                    && let Some(leader) = grid_leader(self.rows, &alert.dwelling_id)
                {
                    duty.add(&leader, "grid_worker");
                }
            }
            _ => self.add_rostered(alert, level, "centre", &mut duty),
        }
        if duty.people.is_empty() {
            let at = level.clamp(1, LEVELS) as usize - 1;
            let recipient = self.casework.linkage.fallback[at].clone();
            duty.said.push(messages::nobody_on_duty(&recipient));
            duty.add(&recipient, "fallback");
        }
        duty
    }

    /// Relatives and neighbours of those whom it is about, as far as these consent.
    pub(super) fn add_relatives(&self, alert: &Alert, duty: &mut Duty) {
        self.each_kin(alert, |other, kind, consents| {
            if consents && self.rows.agreed_population().is_none_or(|it| it.is_alive(other)) {
                duty.add(other, kind);
            }
        });
    }

    /// Every relative and neighbour of those whom a case is about, and what they are, whether they may know
    /// or not.
    pub(super) fn kin_of_case(&self, alert: &Alert) -> Vec<(String, String)> {
        let mut kin = Vec::new();
        self.each_kin(alert, |other, kind, _| kin.push((other.to_owned(), kind.to_owned())));
        kin
    }

    fn each_kin(&self, alert: &Alert, mut see: impl FnMut(&str, &str, bool)) {
        let Some(table) = civil::table("relation") else { return };
        let position = |name: &str| table.position(name).unwrap_or_default();
        let (other, kind) = (position("other_key"), position("kind"));
        let consent = position("consent");
        for resident in self.residents_of_case(alert) {
            for row in self.rows.with_first_key(table, resident, RELATIONS_MAX) {
                let text = |at: usize| row.get(at).and_then(Cell::as_text).unwrap_or_default();
                // The grid worker is of level 2.
                let code = schema::dictionary::code_of(table.name, "kind", text(kind));
                let code = code.ok().flatten().filter(|_| !self.old_rules.ignores_relation_words);
                if code.unwrap_or(text(kind)) != "grid_worker" {
                    see(text(other), text(kind), row.get(consent) == Some(&Cell::Bool(true)));
                }
            }
        }
    }

    /// Whether cases of the region are somebody's work: they stand on a roster, lead the grid, or are told
    /// where nobody is on duty.
    pub(super) fn is_staff(&self, alert: &Alert, person: &str) -> bool {
        let casework = &self.casework;
        let mut rosters = (1..=LEVELS)
            .flat_map(|level| casework.rosters.up_from(level, &alert.region, self.rows.regions()));
        rosters.any(|roster| roster.names(person))
            || casework.linkage.fallback.iter().any(|each| each == person)
            || grid_leader(self.rows, &alert.dwelling_id).is_some_and(|leader| leader == person)
    }

    /// The nearest roster on the way up from the alert's region that has somebody on duty.
    fn add_rostered(&self, alert: &Alert, level: u32, role: &str, duty: &mut Duty) {
        let linkage = &self.casework.linkage;
        for roster in self.casework.rosters.up_from(level, &alert.region, self.rows.regions()) {
            let found = roster.on_duty(linkage, self.clock_us);
            duty.said.extend(found.said);
            if found.people.is_empty() {
                let place = if roster.region.is_empty() { "everywhere" } else { &roster.region };
                duty.said.push(messages::roster_empty(place));
                continue;
            }
            for person in &found.people {
                duty.add(person, role);
            }
            return;
        }
    }
}

/// The leader of a dwelling's grid, as the register says.
fn grid_leader(rows: &Rows, dwelling: &str) -> Option<String> {
    let grid = rows.homes().grid_of(dwelling)?;
    rows.text("grid", grid, "leader_key").map(str::to_owned)
}
