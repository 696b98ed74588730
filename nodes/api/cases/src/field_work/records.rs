//! Visits and assessments become rows of their registers, keyed by the sender's id.

use super::scales;
use authorization::Api;
use authorization::api::now;
use handlers::sent;
use proto::hearth::{FieldReceipt, RecordAssessmentRequest, RecordVisitRequest};
use schema::calendar::{DAY_US, MINUTE_US};
use schema::table::{Cell, Table, encode_row};
use schema::{civil, dictionary};
use state::{DeskStep, Reply};
use tonic::Status;

/// In `src_dept`, and before each key, so that no department's row is met.
const SOURCE: &str = "field_work";
const BEHIND_US_MAX: i64 = 90 * DAY_US;
/// Telephones' clocks differ.
const AHEAD_US_MAX: i64 = 5 * MINUTE_US;
const FINDING_BYTES_MAX: usize = 500;

fn invalid(why: impl Into<schema::Text>) -> Status {
    proto::status(tonic::Code::InvalidArgument, why)
}

struct Record {
    table: &'static Table,
    row: Vec<Cell>,
}

impl Record {
    fn new(
        api: &Api,
        table: &str,
        [id, resident]: [&str; 2],
        happened_us: i64,
    ) -> Result<Self, Status> {
        let now_us = now(api);
        if !(now_us - BEHIND_US_MAX..=now_us + AHEAD_US_MAX).contains(&happened_us) {
            return Err(invalid(crate::refusal_texts::time_out_of_range(BEHIND_US_MAX / DAY_US)));
        }
        let table = civil::table(table).ok_or_else(|| Status::internal("no such register"))?;
        let mut row = vec![Cell::Text(format!("{SOURCE}:{id}"))];
        row.resize(table.columns.len(), Cell::Null);
        let mut record = Self { table, row };
        record.set("resident_key", Cell::text(resident));
        record.set("src_dept", Cell::text(SOURCE));
        record.set("as_of", Cell::Time(happened_us));
        Ok(record)
    }

    fn set(&mut self, column: &str, value: Cell) {
        if let Some(cell) = self.table.position(column).and_then(|at| self.row.get_mut(at)) {
            *cell = value;
        }
    }

    async fn commit(self, api: &Api, resident: &str, note: String) -> Result<FieldReceipt, Status> {
        let row = encode_row(&self.row).map_err(|it| invalid(it.to_string()))?;
        let step = if note.is_empty() {
            DeskStep::AddRecord {
                table: self.table.name.to_owned(),
                resident: resident.to_owned(),
                row,
            }
        } else {
            DeskStep::AddVisit { resident: resident.to_owned(), row, note }
        };
        let (log_index, reply) = sent::commit(api, step).await?;
        let id = self.row.first().and_then(Cell::as_text).unwrap_or_default().to_owned();
        let is_repeat = reply == Reply::Upserted { rows: 0 };
        let (action, people) = (format!("record_{}", self.table.name), vec![resident.to_owned()]);
        api.audit.record_people((&action, &id), people).await?;
        Ok(FieldReceipt { id, is_repeat, log_index, ..FieldReceipt::default() })
    }
}

pub(super) async fn visit(api: &Api, request: &RecordVisitRequest) -> Result<FieldReceipt, Status> {
    let RecordVisitRequest { visit_id, resident_key, happened_us, finding, tier, actor, note } =
        request;
    let id = sent::id("visit_id", visit_id)?;
    let mut record = Record::new(api, "visit", [&id, resident_key], *happened_us)?;
    let finding = sent::text("finding", finding, FINDING_BYTES_MAX)?;
    if finding.is_empty() {
        return Err(invalid("give a finding: well, needs_help, not_at_home, or your own words"));
    }
    let code = |column, word| dictionary::code_of("visit", column, word).map_err(invalid);
    let finding = code("finding", &finding)?.unwrap_or(&finding);
    let note = sent::text("note", note, crate::tasks::NOTE_BYTES_MAX)?;
    if !note.is_empty() && finding != "needs_help" {
        return Err(invalid("a note goes with the finding needs_help"));
    }
    record.set("finding", Cell::text(finding));
    if !tier.is_empty() {
        let unknown = || invalid("tier is daily, weekly, monthly, quarterly or callout");
        record.set("tier", Cell::text(code("tier", tier)?.ok_or_else(unknown)?));
    }
    record.set("done_ts", Cell::Time(*happened_us));
    record.set("worker", Cell::Text(sent::actor(actor)?));
    record.commit(api, resident_key, note).await
}

pub(super) async fn assessment(
    api: &Api,
    request: &RecordAssessmentRequest,
) -> Result<FieldReceipt, Status> {
    let (resident, happened_us) = (&request.resident_key, request.happened_us);
    let id = sent::id("assessment_id", &request.assessment_id)?;
    let mut record = Record::new(api, "assessment", [&id, resident], happened_us)?;
    let scale = schema::scales::find(&format!("{:.64}", request.scale)).map_err(invalid)?;
    let mut answers = scale.answers();
    for (question, answer) in std::collections::BTreeMap::from_iter(&request.answers) {
        answers.give(&format!("{question:.64}"), answer).map_err(invalid)?;
    }
    record.set("date", Cell::Date(api.zone().day(happened_us) as i32));
    record.set("assessor", Cell::Text(sent::actor(&request.actor)?));
    record.row = answers.record(record.table, record.row).map_err(invalid)?;
    record.set("as_of", Cell::Time(happened_us));
    let outcome = answers.outcome();
    let (least, most) = outcome.points;
    Ok(FieldReceipt {
        total: (least == most).then_some(least.into()),
        band: outcome.bands.first().map(|band| scales::band(band)),
        ..record.commit(api, resident, String::new()).await?
    })
}
