//! A resident's current and planned absences.

use crate::row::Row;
use proto::hearth::PersonAbsence;
use registers::Absence;
use state::State;

pub(crate) fn gather(state: &State, resident: &str) -> Vec<Row> {
    let all = state.homes().absences_of(resident).into_iter();
    all.filter(|it| !it.is_over(state.clock_us())).map(Absence::into_row).collect()
}

pub(crate) fn messages(rows: &[Row]) -> Vec<PersonAbsence> {
    rows.iter().cloned().filter_map(Absence::of_row).map(|it| absence(&it)).collect()
}

pub fn absence(absence: &Absence) -> PersonAbsence {
    let [absence_id, resident_key, reason, actor] =
        ["absence_id", "resident_key", "reason", "actor"].map(|it| absence.text(it).to_owned());
    let (from_us, until_us) = (absence.from_us, absence.until_us);
    PersonAbsence { absence_id, resident_key, reason, from_us, until_us, actor }
}
