//! What people get on paper: the letter about a decision, and a household's year.

use crate::SubsidiesApi;
use crate::messages;
use authorization::caller::check_sees;
use claims::{Could, Member, Office, Paid, Rhythm, statement};
use entitlements::Matched;
use policies::Month;
use proto::hearth::{GetPaperRequest, Paper};
use state::State;
use tonic::{Code, Status};

/// The longest name of an office or an authority, and the longest telephone number.
const SENDER_BYTES_MAX: usize = 256;

/// With it the residents whom it is about.
pub(super) async fn write(
    api: &SubsidiesApi,
    request: GetPaperRequest,
) -> Result<(Paper, Vec<String>), Status> {
    let (paper, people) = if request.decision_id.is_empty() {
        if request.full_names || !request.authority.is_empty() {
            return Err(Status::invalid_argument(
                "`full_names` and `authority` are for letters only",
            ));
        }
        let state = api.replica.machine().read();
        let office = office(&state, [&request.office, &request.telephone, ""])?;
        household(&state, &request.household_id, request.year, &office)?
    } else {
        super::letters::one(api, &request).await?
    };
    Ok((Paper { text: paper.text(), html: paper.html() }, people))
}

/// By default the district's government reviews its bureau: Administrative Reconsideration Law (2023), article 24.
pub(super) fn office(state: &State, sender: [&str; 3]) -> Result<Office, Status> {
    if sender.iter().any(|text| text.len() > SENDER_BYTES_MAX) {
        let message =
            format!("office, telephone and authority have at most {SENDER_BYTES_MAX} bytes each");
        return Err(Status::invalid_argument(message));
    }
    let code = format!("{:0<12}", state.subsidies().entitlements.district().unwrap_or_default());
    let district = state.rows().text("region", &code, "name").unwrap_or("本区");
    let or_district = |text: &str, body| {
        if text.is_empty() { format!("{district}{body}") } else { text.to_owned() }
    };
    let [name, telephone, authority] = sender;
    Ok(Office {
        name: or_district(name, "民政局"),
        telephone: telephone.to_owned(),
        authority: or_district(authority, "人民政府"),
    })
}

pub(super) fn name_of(state: &State, policy: &str) -> String {
    let known = state.subsidies().entitlements.policy(policy);
    known.map_or_else(|| policy.to_owned(), |policy| policy.name.zh.clone())
}

/// The register has the name with its middle hidden; whoever prints the letter may know the whole one.
pub(super) fn person(state: &State, resident: &str) -> String {
    state.rows().text("resident", resident, "name_mask").unwrap_or(resident).to_owned()
}

/// What the bank paid somebody for the months of a year.
fn paid(state: &State, year: i32, resident: &str) -> Vec<Paid> {
    let mut found = Vec::new();
    for (policy, runs) in state.subsidies().payouts.paid_to(resident) {
        for run in runs {
            let months = (0..run.months).map(|later| run.from.plus(later).to_string());
            let months = months.filter_map(|month| Month::parse(&month));
            found.extend(months.filter(|month| month.year() == year).map(|month| Paid {
                policy: name_of(state, policy),
                month,
                fen: run.fen,
            }));
        }
    }
    found
}

fn household(
    state: &State,
    household: &str,
    year: i32,
    office: &Office,
) -> Result<(claims::Paper, Vec<String>), Status> {
    let residents = state.homes().residents_of_household(household);
    check_sees(state, residents.first().map_or("", |first| first))?;
    if residents.is_empty() {
        return Err(proto::status(Code::NotFound, messages::household_empty(household)));
    }
    let claims = &state.subsidies().claims;
    let people = residents.iter().map(|resident| (*resident).to_owned()).collect();
    let mut offered = std::collections::BTreeSet::new();
    let members = residents.iter().map(|resident| {
        // A household's benefit is offered once, unless a member has it.
        let mut is_open = |policy: &str| {
            let has =
                |key: &&str| claims.of(key).any(|claim| claim.policy == policy && claim.is_live());
            let subject = state.subsidies().entitlements.policy(policy).map(|it| it.subject);
            if subject == Some(policies::Subject::Household) {
                !residents.iter().any(has) && offered.insert(policy.to_owned())
            } else {
                !has(resident)
            }
        };
        let due = state.answers().of(resident).unwrap_or_default().into_iter();
        let could = due.filter(|due| due.matched == Matched::Full && is_open(&due.policy));
        let could = could.map(|due| {
            let policy = state.subsidies().entitlements.policy(&due.policy);
            let rhythm = policy.map_or(Rhythm::Month, |it| it.life.pays.into());
            Could { policy: due.name, rhythm, fen: due.amount_fen }
        });
        Member {
            name: person(state, resident),
            paid: paid(state, year, resident),
            could: could.collect(),
        }
    });
    Ok((statement(household, year, &members.collect::<Vec<_>>(), office), people))
}
