//! What a supervisor needs before calling on a provider or a social organisation.

use handlers::query::cell;
use proto::hearth::{OrganisationMonth, OrganisationPage, RatedService};
use schema::table::Cell;
use scores::{NewestScore, Purpose};
use state::State;
use tonic::Status;

const MONTHS: usize = 12;
const SERVICE_DAYS: u16 = 365;

fn text(state: &State, table: &str, key: &str, column: &str) -> String {
    state.rows().text(table, key, column).unwrap_or_default().to_owned()
}

pub(super) fn service(state: &State, id: &str) -> RatedService {
    let cell = |column| cell(state, "service_record", id, column);
    let resident_key = text(state, "service_record", id, "resident_key");
    RatedService {
        name: text(state, "resident", &resident_key, "name_mask"),
        resident_key,
        at_us: if let Cell::Time(at_us) = cell("ts") { at_us } else { 0 },
        stars: cell("score1_5").as_number(),
        wait_minutes: cell("wait_minutes").as_number(),
        comment: text(state, "service_record", id, "comment"),
    }
}

pub(super) fn page(state: &State, id: &str) -> Result<OrganisationPage, Status> {
    let services = state::tasks::newest_services(state, id, SERVICE_DAYS);
    if services.is_empty() && !state.rows().has("organisation", id.as_bytes()) {
        return Err(proto::status(
            tonic::Code::NotFound,
            crate::refusal_texts::organisation_not_found(),
        ));
    }
    let reports =
        state.rows().with_first_key(handlers::stored_rows::table("org_month")?, id, usize::MAX);
    let months = reports.iter().rev().take(MONTHS).filter_map(|row| {
        let [_, month, events, people, ..] = row.as_slice() else { return None };
        Some(OrganisationMonth {
            month: month.as_text()?.to_owned(),
            events: events.as_number(),
            people: people.as_number(),
        })
    });
    let (scoring, own) = (state.scoring(), |column| text(state, "organisation", id, column));
    let score = scoring.scores.latest(id, scoring.assigned(Purpose::Activity));
    let services = services.into_iter().map(|it| service(state, it));
    Ok(OrganisationPage {
        org_id: id.to_owned(),
        name: own("name"),
        kind: own("kind"),
        status: own("status"),
        street: text(state, "region", &own("street"), "name"),
        address: text(state, "organisation_place", id, "address"),
        activity: score.as_ref().map(NewestScore::score),
        activity_band: score.as_ref().map_or("", NewestScore::band).to_owned(),
        months: months.collect(),
        services: services
            .filter(|it| !it.resident_key.is_empty() && !state.is_restricted(&it.resident_key))
            .collect(),
        hidden: Vec::new(),
    })
}
