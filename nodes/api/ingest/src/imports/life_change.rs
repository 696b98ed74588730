//! A stay in hospital, a return, a move and a death, each as one step. The first two are absences, and the others
//! corrections. Tasks and visits follow from those.

use super::correction::{REASON_CHARS_MAX, parse, row_writes, store};
use super::invalid;
use super::relocation::{self, Destination, Relocation};
use crate::IngestApi;
use crate::change_texts;
use authorization::api::now;
use authorization::caller::{check_does_casework, check_sees, current};
use authorization::reading::catch_up;
use handlers::stored_rows::table;
use handlers::{query, sent};
use proto::hearth::{ChangedDevice, LifeChange, RecordChangeRequest};
use registers::AbsenceStep;
use registers::imports::{MOVED, Operation};
use schema::calendar::Day;
use schema::table::Cell;
use schema::words;
use serde::{Deserialize, Serialize};
use state::{DeskStep, State};
use std::collections::BTreeSet;
use tonic::{Code, Status};

const DEVICES_MAX: usize = 200;

words! { Change { Hospital "hospital", Return "return", Move "move", Leave "leave", Death "death" } }

impl Change {
    fn of(request: &RecordChangeRequest) -> Result<Self, Status> {
        let change = Self::parse(&request.change)
            .ok_or_else(|| sent::unknown_word("change", &request.change, Self::WORDS))?;
        let is = |changes: &[Self]| changes.contains(&change);
        let fields = [
            ("housemates", request.housemates.is_empty() || !is(&[Self::Death])),
            ("devices", request.devices.is_empty() || is(&[Self::Move])),
            ("rest_stays", !request.rest_stays || is(&[Self::Move, Self::Leave])),
            ("address", request.address.is_empty() || is(&[Self::Move])),
            ("living", request.living.is_empty() || is(&[Self::Move])),
            ("day", request.day.is_empty() || is(&[Self::Hospital, Self::Death])),
            ("note", request.note.is_empty() || !is(&[Self::Hospital, Self::Return])),
        ];
        if let Some((field, _)) = fields.into_iter().find(|it| !it.1) {
            return Err(invalid(format!("{} takes no {field}: leave it out", change.as_str())));
        }
        if request.note.chars().count() > REASON_CHARS_MAX {
            return Err(invalid(format!("a note has at most {REASON_CHARS_MAX} characters")));
        }
        Ok(change)
    }
}

/// What a change writes, and what it answers.
#[derive(Default)]
struct Plan {
    people: Vec<String>,
    operations: Vec<Operation>,
    absences: Vec<(String, AbsenceStep)>,
    answer: LifeChange,
}

/// Whom a change concerns, and who else lives in their home.
struct Home<'a> {
    dwelling: Option<&'a str>,
    people: Vec<&'a str>,
    staying: Vec<&'a str>,
}

impl<'a> Home<'a> {
    fn of(state: &'a State, request: &'a RecordChangeRequest) -> Result<Self, Status> {
        let resident = request.resident_key.as_str();
        check_sees(state, resident)?;
        check_does_casework(state, &current())?;
        if !state.rows().has("resident", resident.as_bytes()) {
            return Err(proto::status(Code::NotFound, schema::text::shared::no_resident(resident)));
        }
        let dwelling = state.homes().dwelling_of_resident(resident);
        let mut all = dwelling.map_or_default(|it| state.homes().residents_of_dwelling(it));
        all.retain(|it| *it != resident);
        let named: BTreeSet<&str> = request.housemates.iter().map(String::as_str).collect();
        if let Some(stranger) = named.iter().find(|it| !all.contains(it)) {
            return Err(invalid(format!("\"{stranger:.64}\" is no housemate of this resident")));
        }
        // Somebody who comes back to the district leaves nothing behind in it.
        let dwelling = dwelling.filter(|_| state.lives_here(resident) || request.change != "move");
        all.retain(|it| dwelling.is_some() && !named.contains(it) && state.lives_here(it));
        Ok(Self { dwelling, people: [resident].into_iter().chain(named).collect(), staying: all })
    }

    fn devices(&self, state: &State, change: Change, named: &[String]) -> Vec<ChangedDevice> {
        let (homes, today) = (state.homes(), state.today());
        let worn = self.people.iter().flat_map(|it| homes.devices_naming(it));
        let worn = worn.filter(|it| homes.named_wearer(it, today).is_some());
        let fixed = self.dwelling.into_iter().flat_map(|it| homes.devices_of_dwelling(it));
        let ids: BTreeSet<&str> = worn.chain(fixed).collect();
        let devices = ids.into_iter().take(DEVICES_MAX).map(|id| {
            let text = |column| state.rows().text("device", id, column).unwrap_or_default();
            let wearer = homes.wearer(id, today).filter(|_| homes.is_wearable(id));
            let wearer = wearer.or_else(|| homes.named_wearer(id, today));
            let is_theirs = wearer.is_some_and(|it| self.people.contains(&it));
            let is_worn = is_theirs && homes.is_wearable(id);
            let is_optional = !is_worn && (is_theirs || wearer.is_none());
            let fate = match change {
                Change::Hospital | Change::Return => "stays",
                Change::Move if is_worn || (is_optional && named.iter().any(|it| it == id)) => {
                    "moves"
                }
                _ if is_theirs || (wearer.is_none() && self.staying.is_empty()) => "unused",
                _ => "stays",
            };
            ChangedDevice {
                device_id: id.to_owned(),
                kind: text("kind").to_owned(),
                room: text("room").to_owned(),
                wearer_key: wearer.unwrap_or_default().to_owned(),
                fate: fate.to_owned(),
                is_optional,
            }
        });
        devices.collect()
    }

    /// Refuses a move that leaves somebody or something behind without saying so.
    fn check_rest(
        &self,
        request: &RecordChangeRequest,
        devices: &[ChangedDevice],
    ) -> Result<(), Status> {
        let is_moved =
            |id: &String| devices.iter().any(|it| it.device_id == *id && it.fate == "moves");
        if let Some(id) = request.devices.iter().find(|it| !is_moved(it)) {
            return Err(proto::status(
                Code::InvalidArgument,
                change_texts::move_takes_other_device(format!("{id:.64}")),
            ));
        }
        let is_left = |it: &&ChangedDevice| it.is_optional && it.fate != "moves";
        let left = devices.iter().filter(is_left).filter(|_| !request.address.is_empty()).count();
        if !request.check && !request.rest_stays && self.staying.len() + left > 0 {
            return Err(proto::status(
                Code::FailedPrecondition,
                change_texts::move_leaves_rest(self.staying.len(), left),
            ));
        }
        Ok(())
    }
}

fn death(
    state: &State,
    request: &RecordChangeRequest,
) -> Result<Vec<(&'static str, Cell)>, Status> {
    let (residents, resident) = (table("resident")?, &request.resident_key);
    let value = |column, text| {
        parse(state, residents, residents.position(column).unwrap_or_default(), text)
    };
    let day = match value("death_date", &request.day)? {
        Cell::Date(day) => day,
        _ => state.today(),
    };
    let born = query::cell(state, "resident", resident, "birth_ym");
    let born = born.as_text().and_then(|it| Day::of_text(&format!("{it}-01")));
    if born.is_some_and(|it| i64::from(day) < it.days()) {
        return Err(proto::status(Code::InvalidArgument, change_texts::death_day_before_birth()));
    }
    if state.population().is_alive(resident) {
        Ok(vec![("status", value("status", "deceased")?), ("death_date", Cell::Date(day))])
    } else if request.day.is_empty() || state.population().died(resident) == Some(day) {
        Ok(Vec::new())
    } else {
        Err(proto::status(Code::FailedPrecondition, change_texts::other_death_day()))
    }
}

fn hospital(state: &State, day: &str) -> Result<AbsenceStep, Status> {
    let until_us = match Day::of_text(day) {
        Some(last) => Some(state.zone().day_start_us(last.days() + 1)),
        None if day.is_empty() => None,
        None => return Err(invalid("write the last day as 2026-11-22")),
    };
    Ok(AbsenceStep::Record { from_us: state.clock_us(), until_us, reason: "hospital".to_owned() })
}

/// Who had a key, and how to get in, would mislead rescuers at the new home.
fn forget_old_door(state: &State, person: &str, now_us: i64) -> Result<Vec<Operation>, Status> {
    let noted = ["key_holder", "advice"]
        .into_iter()
        .filter(|it| state.rows().text("rescue_note", person, it).is_some());
    row_writes(
        state,
        (table("rescue_note")?, person),
        noted.map(|it| (it, Cell::Null)).collect(),
        now_us,
    )
}

impl Plan {
    /// Adds what the change means for one person, apart from a new home.
    fn add_person(
        &mut self,
        state: &State,
        (change, request): (Change, &RecordChangeRequest),
        person: &str,
        now_us: i64,
    ) -> Result<(), Status> {
        let (homes, clock_us) = (state.homes(), state.clock_us());
        if change != Change::Death && !state.population().is_alive(person) {
            return Err(proto::status(Code::FailedPrecondition, change_texts::person_is_dead()));
        }
        let steps = match change {
            Change::Hospital | Change::Return if !state.lives_here(person) => {
                return Err(proto::status(
                    Code::FailedPrecondition,
                    change_texts::person_has_left(),
                ));
            }
            Change::Hospital => vec![hospital(state, &request.day)?],
            Change::Return if !homes.is_away(person, clock_us) => {
                return Err(proto::status(
                    Code::FailedPrecondition,
                    change_texts::person_not_away(),
                ));
            }
            Change::Return => vec![AbsenceStep::End { id: String::new() }],
            Change::Move => Vec::new(),
            Change::Leave | Change::Death => {
                let values = match change {
                    Change::Death => death(state, request)?,
                    _ if state.lives_here(person) => vec![("status", Cell::text(MOVED))],
                    _ => Vec::new(),
                };
                let row = (table("resident")?, person);
                self.operations.extend(row_writes(state, row, values, now_us)?);
                let open = homes.absences_of(person).into_iter().filter(|it| !it.is_over(clock_us));
                open.map(|it| AbsenceStep::End { id: it.text("absence_id").to_owned() }).collect()
            }
        };
        self.absences.extend(steps.into_iter().map(|it| (person.to_owned(), it)));
        Ok(())
    }
}

fn plan(
    state: &State,
    (change, request): (Change, &RecordChangeRequest),
    to: Option<&Destination>,
    now_us: i64,
) -> Result<Plan, Status> {
    let home = Home::of(state, request)?;
    // A repeat changes nothing.
    let is_there = |to: &Destination| home.dwelling == Some(&to.home.dwelling);
    let moved = if to.is_some_and(is_there) { Change::Return } else { change };
    let devices = home.devices(state, moved, &request.devices);
    let mut plan = Plan::default();
    for person in &home.people {
        plan.add_person(state, (change, request), person, now_us)?;
        plan.answer.tasks += state::tasks::of_resident(state, person).len() as u32;
    }
    if matches!(change, Change::Move | Change::Leave) && !to.is_some_and(is_there) {
        home.check_rest(request, &devices)?;
    }
    if let Some(to) = to {
        if is_there(to) {
            let living = state.population().living(&request.resident_key);
            if !request.living.is_empty() && living != Some(&request.living) {
                return Err(proto::status(
                    Code::FailedPrecondition,
                    change_texts::move_to_own_home(),
                ));
            }
        } else {
            let devices = devices.iter().filter(|it| it.is_optional || it.fate == "moves");
            let relocation = Relocation {
                movers: &home.people,
                staying: &home.staying,
                devices: devices.map(|it| (it.device_id.as_str(), it.fate == "moves")).collect(),
                to,
                living: &request.living,
            };
            plan.operations = relocation.operations(state, now_us)?;
            for person in &home.people {
                plan.operations.extend(forget_old_door(state, person, now_us)?);
            }
        }
        plan.answer.address.clone_from(&to.home.address);
    }
    let staying = home.staying.iter().filter(|it| !state.is_restricted(it));
    plan.answer.staying =
        staying.filter_map(|it| Some(portrait::person(&portrait::head(state, it)?))).collect();
    plan.answer.devices = devices;
    plan.people = home.people.iter().map(|it| (*it).to_owned()).collect();
    Ok(plan)
}

pub async fn record(api: &IngestApi, request: &RecordChangeRequest) -> Result<LifeChange, Status> {
    let (change, resident) = (Change::of(request)?, request.resident_key.as_str());
    catch_up(&api.replica).await?;
    check_sees(&api.replica.machine().read(), resident)?;
    let to = match request.address.trim() {
        "" if change == Change::Move && !request.check => {
            return Err(invalid("a move needs the new address"));
        }
        "" => None,
        address => Some(relocation::destination(api, resident, address, request.check).await?),
    };
    let now_us = now(api);
    let Plan { people, operations, absences, mut answer } =
        plan(&api.replica.machine().read(), (change, request), to.as_ref(), now_us)?;
    let action = if request.check { "check_change" } else { "record_change" };
    api.audit.record_people((action, change.as_str()), people).await?;
    if request.check {
        return Ok(answer);
    }
    if let Some(to) = to.filter(|it| !it.home.rows.is_empty()) {
        let rows = to.operations(&api.replica.machine().read(), now_us)?;
        store(api, rows, ["", "新住址 (new home)"], now_us).await?;
    }
    if !operations.is_empty() {
        let title = match change {
            Change::Death => "去世 (death)",
            Change::Leave => "迁出 (left the district)",
            _ => "搬家 (move)",
        };
        let reason = format!("{title} {}", request.note.trim());
        answer.correction_id = store(api, operations, [resident, reason.trim()], now_us).await?;
    }
    for (resident, step) in absences {
        sent::commit(api, DeskStep::Absence { resident, actor: sent::actor("")?, step }).await?;
    }
    catch_up(&api.replica).await?;
    Ok(answer)
}
