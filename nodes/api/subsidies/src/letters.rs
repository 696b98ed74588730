//! Letters about decisions: one, or those of a month as a PDF.

use crate::claims::month_of;
use crate::messages;
use crate::papers::{office, person};
use crate::{Parts, SubsidiesApi, decisions};
use access::Seen;
use authorization::caller::{current, sees};
use authorization::status::{denied, from_vault};
use claims::{Assessor as _, Calendar, Letter, Office, Paper};
use handlers::stored_rows::benefit_entries;
use ledger::{BenefitRecord, Entry};
use policies::{Date, Policy};
use portrait::LetterFile;
use proto::hearth::{FilePart, GetPaperRequest, PrintLettersRequest};
use replica::identities::identity_of;
use schema::table::Cell;
use state::{Answers, State};
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Code, Status};

/// Letters in one file, of about 5 KiB each.
const LETTERS_MAX: usize = 10_000;
/// Decisions that one query reads.
const QUERY_ROWS: usize = 2_000;
const PART_BYTES: usize = 1 << 20;
const ADULT_AGE: i64 = 18;
const DAY_US: i64 = 86_400_000_000;

struct Writer<'a> {
    api: &'a SubsidiesApi,
    office: Office,
    calendar: Calendar,
    names: BTreeMap<String, String>,
    /// Policies by the digests of their texts.
    texts: BTreeMap<String, Option<Policy>>,
    full_names: bool,
    /// Whose names were read from the vault.
    revealed: BTreeSet<String>,
}

impl<'a> Writer<'a> {
    fn new(api: &'a SubsidiesApi, sender: [&str; 3], full_names: bool) -> Result<Self, Status> {
        if full_names {
            current().may_call("/hearth.v1.People/Reveal").map_err(denied)?;
        }
        let state = api.replica.machine().read();
        let mut texts: Vec<_> =
            state.subsidies().entitlements.texts().iter().filter(|it| it.was_in_force).collect();
        texts.sort_by_key(|it| it.seq);
        Ok(Self {
            api,
            office: office(&state, sender)?,
            calendar: Calendar::clone(&state.subsidies().settings.calendar()),
            names: texts.iter().map(|it| (it.policy_id.clone(), it.name.clone())).collect(),
            texts: BTreeMap::new(),
            full_names,
            revealed: BTreeSet::new(),
        })
    }

    fn name(&mut self, state: &State, key: &str) -> Result<String, Status> {
        if self.full_names && !state.is_restricted(key) {
            let identity = identity_of(&self.api.replica, state, key).map_err(from_vault)?;
            if let Some(identity) = identity.filter(|it| !it.name.is_empty()) {
                self.revealed.insert(key.to_owned());
                return Ok(identity.name);
            }
        }
        Ok(person(state, key))
    }

    /// `to` replaces the addressee, unless it is empty.
    fn letter(&mut self, entry: &Entry, to: &str) -> Result<Paper, Status> {
        let (record, state) = (decisions::record(entry)?, self.api.replica.machine().read());
        let (subsidies, decided) = (state.subsidies(), Date::at(entry.at_us, state.zone()));
        let claim = subsidies.claims.get(&record.claim_id);
        let claim = claim
            .ok_or_else(|| Status::not_found(format!("no application {:?}", record.claim_id)))?;
        let key = state.registers().imports.survivor(&record.entity);
        let (name, died) = (self.name(&state, key)?, death(&state, key));
        let is_minor = state.age(key).is_some_and(|age| age < ADULT_AGE);
        let addressee = match (to, died) {
            ("", Some(_)) => format!("{name}的家属"),
            ("", None) if is_minor => format!("{name}的监护人"),
            ("", None) => name.clone(),
            _ => to.to_owned(),
        };
        let parse =
            || Policy::parse(subsidies.entitlements.texts().text(&record.policy_sha256)?).ok();
        let policy = self.texts.entry(record.policy_sha256.clone()).or_insert_with(parse).as_ref();
        let title = policy.map(|it| &it.name.zh).or(self.names.get(&record.policy_id));
        let letter = Letter {
            to: &addressee,
            about: (died.is_some() || is_minor).then_some(name.as_str()),
            died,
            policy: title.unwrap_or(&record.policy_id),
            record: &BenefitRecord { actor: officer(&state, &record.actor), ..record.clone() },
            seq: entry.seq,
            decided,
            claim,
            recovered: subsidies.claims.recoveries(&claim.id),
            workings: &policy.and_then(|it| Answers::workings(it, record)).unwrap_or_default(),
            grounds: &policy.and_then(|it| Answers::grounds(it, record)).unwrap_or_default(),
            names: &self.names,
            office: &self.office,
        };
        Ok(letter.write(&self.calendar))
    }

    /// Audits the names from the vault. No letter may leave before.
    async fn finish(self) -> Result<(), Status> {
        if !self.revealed.is_empty() {
            let (caller, rows) = (current(), self.revealed.len() as u64);
            let (people, detail) = (self.revealed.into_iter().collect(), "name".to_owned());
            let seen = Seen { rows, people, detail, ..caller.saw("reveal", "letters") };
            self.api.audit.record(&caller, seen).await?;
        }
        Ok(())
    }
}

/// An account's name is in Latin letters, so a letter has its title. `hearth` stands for an automatic raise.
fn officer(state: &State, actor: &str) -> String {
    let account =
        state.access().account(actor).filter(|it| !it.title.is_empty() && it.title != "hearth");
    account.map_or(actor, |it| &it.title).to_owned()
}

fn death(state: &State, resident: &str) -> Option<Date> {
    match state.answers().circumstances().map(|known| known.whereabouts(resident)) {
        Some(claims::Whereabouts::Dead(day)) => Some(day),
        Some(_) => None,
        None => state.population().died(resident).and_then(Date::of_days),
    }
}

/// With the resident whom it is about.
pub(super) async fn one(
    api: &SubsidiesApi,
    request: &GetPaperRequest,
) -> Result<(Paper, Vec<String>), Status> {
    let entry = decisions::find(api, &request.decision_id).await?;
    let mut writer = Writer::new(
        api,
        [&request.office, &request.telephone, &request.authority],
        request.full_names,
    )?;
    let paper = writer.letter(&entry, &request.to)?;
    writer.finish().await?;
    Ok((paper, vec![entry.entity().to_owned()]))
}

/// The decisions of a month that the caller sees, in their order, and the number of those after the page.
async fn decided_in(
    api: &SubsidiesApi,
    request: &PrintLettersRequest,
) -> Result<(Vec<Entry>, u64), Status> {
    let month = month_of(&request.month)?;
    let rest = format!(
        "WHERE seq > ? AND recorded_ts BETWEEN ? AND ? AND ? IN ('', policy_id) ORDER BY seq LIMIT {QUERY_ROWS}"
    );
    // Wide enough for any time zone.
    let [from, to] =
        [month.first().days() - 1, month.last().days() + 2].map(|day| i64::from(day) * DAY_US);
    let limit = handlers::paging::size(request.limit, LETTERS_MAX, LETTERS_MAX);
    let (mut page, mut after, mut count, caller) =
        (handlers::paging::Page::empty(), 0, 0, current());
    loop {
        let params = vec![
            Cell::Int(after),
            Cell::Time(from),
            Cell::Time(to),
            Cell::text(&request.policy_id),
        ];
        let entries = benefit_entries(api, &rest, params).await?;
        let next = entries.get(QUERY_ROWS - 1).map(|last| last.seq as i64);
        let state = api.replica.machine().read();
        for entry in entries {
            if Date::at(entry.at_us, state.zone()).month() == month
                && sees(&state, &caller, entry.entity())
            {
                count += 1;
                page.fill((count > request.skip).then_some(entry), limit);
            }
        }
        match next {
            Some(seq) => after = seq,
            None => return Ok((page.items, page.left_out)),
        }
    }
}

/// The PDF, and the residents whom it is about.
pub(super) async fn print(
    api: &SubsidiesApi,
    request: &PrintLettersRequest,
) -> Result<(Parts<FilePart>, Vec<String>), Status> {
    let mut writer = Writer::new(
        api,
        [&request.office, &request.telephone, &request.authority],
        request.full_names,
    )?;
    let (entries, mut left_out) = decided_in(api, request).await?;
    if entries.is_empty() {
        return Err(proto::status(Code::NotFound, messages::no_decisions(&request.month)));
    }
    let (mut file, mut people) = (LetterFile::default(), BTreeSet::new());
    for entry in entries {
        file.add(&writer.letter(&entry, "")?.text());
        people.insert(entry.entity().to_owned());
        tokio::task::yield_now().await;
    }
    writer.finish().await?;
    let title = format!("{} 决定书", request.month);
    let parts = tokio::task::spawn_blocking(move || {
        let part = |data: &[u8]| {
            Ok(FilePart { data: data.to_vec(), left_out: std::mem::take(&mut left_out) })
        };
        file.finish(&title).map(|bytes| bytes.chunks(PART_BYTES).map(part).collect::<Vec<_>>())
    });
    let parts = parts.await.map_err(|error| Status::internal(error.to_string()))?;
    let parts = parts.map_err(|error| Status::internal(error.to_string()))?;
    Ok((Box::pin(tokio_stream::iter(parts)), people.into_iter().collect()))
}
