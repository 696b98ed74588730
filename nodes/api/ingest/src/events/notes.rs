//! What a sender should know about events that were accepted.

use crate::IngestApi;
use proto::hearth::AppendResponse;
use schema::EventRef;
use schema::calendar::HOUR_US;
use schema::samples::{AXES, Samples};

/// Notes on samples as they were sent: each names the first device that it applies to.
pub(super) fn on_samples(api: &IngestApi, events: &[EventRef<'_>]) -> Vec<String> {
    let mut notes = Vec::new();
    let packets: Vec<_> = events.iter().filter(|event| event.samples.is_some()).collect();
    if packets.is_empty() {
        return notes;
    }
    let in_g = packets
        .iter()
        .find(|it| it.unit.is_empty() && it.samples.as_deref().is_some_and(looks_like_g));
    if let Some(event) = in_g {
        notes.push(format!(
            "samples without a unit are read as m/s2, but those of {:.128} look like g: send unit \"g\"",
            event.device_id
        ));
    }
    let state = api.replica.machine().read();
    let unknown =
        packets.iter().find(|it| state.homes().dwelling_of_device(it.device_id).is_none());
    if let Some(event) = unknown {
        notes.push(format!(
            "device {:.128} is registered in no dwelling, so its samples count for no resident: add it to the table device",
            event.device_id
        ));
    }
    notes
}

/// Gravity alone has the magnitude 9.8 in m/s2, and 1 in g.
fn looks_like_g(samples: &Samples) -> bool {
    let (all, _) = samples.values.as_chunks::<AXES>();
    let near_one = all.iter().filter(|[x, y, z]| (0.25..4.0).contains(&(x * x + y * y + z * z)));
    2 * near_one.count() > all.len()
}

/// The note of an answer: what its counts mean, then the `others`.
pub(super) fn of(answer: &AppendResponse, paging_age_us: i64, others: Vec<String>) -> String {
    let AppendResponse { too_old, id_conflicts, doubtful, .. } = *answer;
    if answer.accepted + answer.duplicates == 0 && !answer.rejected.is_empty() {
        return "no event was taken: rejected says why".to_owned();
    }
    let mut notes = Vec::new();
    if too_old > 0 {
        let hours = paging_age_us as f64 / HOUR_US as f64;
        notes.push(format!(
            "events older than {hours} h raise no alert, and {too_old} of these are: is event_time_us the time of now?"
        ));
    }
    if id_conflicts > 0 {
        notes.push(format!(
            "{id_conflicts} events have a known id and other content, and were taken as new: send a retry \
             unchanged, and never use an id again"
        ));
    }
    if doubtful > 0 {
        notes.push(format!(
            "{doubtful} alarms were taken as doubtful: the column doubt of alarm_result says why"
        ));
    }
    notes.extend(others);
    notes.join("; ")
}
