//! Doubtful matches, their decisions, and merges.

use super::base::{Base, sees};
use super::commit::Progress;
use super::draft::{Draft, batches};
use super::lists::Planned;
use super::note::Note;
use super::receipt::source_name;
use super::{internal, invalid, lists, texts};
use access::{Area, Caller};
use proto::hearth::{
    DecideMatchRequest, DoubtfulMatch, ImportOptions, MatchCandidate, MergePeopleRequest,
};
use recognition::{Field, Plan, SourceRow, SourceTable};
use registers::Registers;
use registers::imports::{Decision, HeldRow, Kind, List, Operation, REVIEWS_MAX, Review};
use resolution::{Remark, Resolved};
use schema::Text;
use schema::identity::scrub;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tonic::{Code, Status};

/// The held rows of one review.
const HELD_BYTES_MAX: usize = 128 << 10;

/// All that is needed to resolve a row again. It is stored encrypted, as JSON.
#[derive(Serialize, Deserialize)]
struct Held {
    plan: Plan,
    time_us: i64,
    /// File, sheet and title, which may name the rows' street.
    origin: [String; 3],
    day: Option<String>,
    cells: Vec<String>,
}

fn held_bytes(review: &Review) -> usize {
    review.rows.iter().map(|row| row.sealed.len()).sum()
}

fn seal(base: &Base, id: &str, list: &Planned<'_>, row: &SourceRow) -> Result<HeldRow, Status> {
    let (table, mut plan) = (&list.table, Plan { snapshot: false, ..list.plan.clone() });
    let read = plan.columns.iter().zip(&row.cells).filter(|it| it.0.target.is_read());
    let cells: Vec<String> = read.map(|it| it.1.clone()).collect();
    plan.columns.retain(|column| column.target.is_read());
    let digest = base.vault.pseudonym(&plan.name, &cells.join("\0"));
    let origin = [table.file.clone(), table.sheet.clone(), table.title.clone()];
    let held = Held { plan, time_us: list.time_us, origin, day: table.day.clone(), cells };
    let sealed =
        base.vault.encrypt(id, serde_json::to_vec(&held).map_err(internal)?).map_err(internal)?;
    Ok(HeldRow { source: source_name(&table.name()), line: row.line, digest, sealed })
}

/// Adds the doubtful rows to the review list, and rejects those that cannot wait there.
pub(super) fn hold(
    base: &Base,
    draft: &mut Draft,
    lists: &[Planned<'_>],
    resolved: &mut [Resolved],
) -> Result<(), Status> {
    let (imports, mut held) = (&base.registers.imports, BTreeMap::<String, Review>::new());
    for (list, resolved) in lists.iter().zip(resolved) {
        for doubt in std::mem::take(&mut resolved.reviews) {
            let Some(row) = list.table.rows.get(doubt.source) else { continue };
            let known = held.get(&doubt.id).or_else(|| imports.reviews.get(&doubt.id));
            let is_full = known.is_none() && imports.reviews.len() + held.len() >= REVIEWS_MAX;
            let (mut review, sealed) =
                (known.cloned().unwrap_or_default(), seal(base, &doubt.id, list, row)?);
            review.rows.retain(|it| it.digest != sealed.digest);
            review.rows.push(sealed);
            let refusal = if imports.decisions.get(&doubt.id) == Some(&Decision::Dropped) {
                Some(texts::row_dropped_by_reviewer())
            } else if doubt.candidates.iter().any(|it| base.is_hidden(&it.key)) {
                Some(lists::row_outside(base))
            } else {
                let has_no_room = is_full || held_bytes(&review) > HELD_BYTES_MAX;
                has_no_room.then(texts::review_list_full)
            };
            if let Some(reason) = refusal {
                resolved.rejected.push(Remark { source: doubt.source, reason });
                continue;
            }
            let shown = [Field::Sex, Field::Community, Field::Address].into_iter();
            let shown: Vec<&str> = shown
                .filter_map(|it| Some(row.cells.get(list.plan.field(it)?)?.as_str()))
                .collect();
            let person = scrub(&format!("{} {:.200}", doubt.subject, shown.join(" ")));
            review.summary = texts::doubtful_row(person, &doubt.reason);
            review.candidates = doubt
                .candidates
                .iter()
                .map(|it| (it.key.clone(), it.probability, it.evidence.clone()))
                .collect();
            held.insert(doubt.id.clone(), review);
            resolved.reviews.push(doubt);
        }
    }
    let batches = batches(held.into_iter().collect(), |it: &(String, Review)| held_bytes(&it.1));
    draft.operations.extend(batches.into_iter().map(Operation::Hold));
    Ok(())
}

/// A regional reviewer sees the rows that came from their regions, about people who live there.
pub(super) fn is_visible(registers: &Registers, caller: &Caller, review: &Review) -> bool {
    caller.area == Area::Whole
        || (registers
            .imports
            .get(review.import)
            .is_some_and(|it| it.header.area == caller.area.to_string())
            && review.candidates.iter().all(|it| sees(registers, caller, &it.0)))
}

pub(super) fn message(registers: &Registers, id: &str, review: &Review) -> DoubtfulMatch {
    let homes = registers.homes();
    let candidates = review.candidates.iter().map(|(key, probability, evidence)| {
        let key = registers.imports.survivor(key);
        let address = homes.dwelling_of_resident(key).and_then(|it| homes.address_of(it));
        let fact = |column| {
            let value = registers.rows.text("resident", key, column)?;
            Some(if column == "sex" {
                Text::label("resident", column, value)
            } else {
                value.into()
            })
        };
        let facts = ["name_mask", "id_mask", "sex", "birth_ym"].into_iter().filter_map(fact);
        let parts = |agrees: bool| {
            let parts = resolution::evidence_parts(evidence).iter();
            parts.filter(|it| resolution::is_agreement(it) == agrees).map(Text::encode).collect()
        };
        MatchCandidate {
            resident_key: key.to_owned(),
            summary: Text::join(facts.chain(address.as_deref().map(Text::from)), " ").encode(),
            probability: *probability,
            evidence: evidence.encode(),
            agreements: parts(true),
            differences: parts(false),
            hidden: Vec::new(),
        }
    });
    let (source, line) = review.rows.last().map_or_default(|it| (it.source.clone(), it.line));
    DoubtfulMatch {
        id: id.to_owned(),
        import_id: review.import,
        source,
        line,
        summary: review.summary.encode(),
        candidates: candidates.collect(),
        hidden: Vec::new(),
    }
}

fn check_resident(base: &Base, key: &str) -> Result<(), Status> {
    if base.registers.rows.has("resident", key.as_bytes()) && !base.is_hidden(key) {
        return Ok(());
    }
    Err(proto::status(Code::NotFound, schema::text::shared::no_resident(&scrub(key))))
}

fn decision(
    base: &Base,
    review: &Review,
    request: &DecideMatchRequest,
) -> Result<Decision, Status> {
    let key = match (
        request.action.as_str(),
        request.resident_key.as_str(),
        review.candidates.as_slice(),
    ) {
        ("reject", "", _) => return Ok(Decision::Different),
        ("drop", "", _) => return Ok(Decision::Dropped),
        ("accept", "", [only]) => base.registers.imports.survivor(&only.0),
        ("accept", "", _) => return Err(invalid("name the resident whom the row describes")),
        ("accept", key, _) => key,
        _ => {
            return Err(invalid("the action is accept, which may name a resident, reject or drop"));
        }
    };
    check_resident(base, key).map(|()| Decision::Same(key.to_owned()))
}

pub(super) fn decide(mut base: Base, request: &DecideMatchRequest) -> Result<Draft, Status> {
    let id = &request.id;
    let review = base
        .registers
        .imports
        .reviews
        .remove(id)
        .filter(|it| is_visible(&base.registers, &base.caller, it));
    let review = review.ok_or_else(|| {
        proto::status(Code::NotFound, texts::match_not_waiting(format!("{id:.64}")))
    })?;
    let decision = decision(&base, &review, request)?;
    base.registers.imports.decisions.insert(id.clone(), decision.clone());
    let mut opened = Vec::new();
    for row in &review.rows {
        let bytes = base.vault.decrypt(id, &row.sealed).map_err(internal)?;
        let Held { plan, time_us, origin: [file, sheet, title], day, cells } =
            serde_json::from_slice(&bytes).map_err(|_| internal("a held row cannot be read"))?;
        let headings = plan.columns.iter().map(|it| it.heading.clone()).collect();
        let mut table = SourceTable { file, sheet, title, day, headings, ..SourceTable::default() };
        if decision != Decision::Dropped {
            table.rows.push(SourceRow { line: row.line, cells });
        }
        opened.push((table, plan, time_us));
    }
    let planned = opened.iter_mut().map(|it| Planned {
        table: &mut it.0,
        plan: it.1.clone(),
        time_us: it.2,
        may_be_complete: false,
    });
    let first = [Operation::Decide { review: id.clone(), decision }];
    let draft = lists::draft(
        &base,
        (Kind::Decision, &first),
        planned.collect(),
        &ImportOptions::default(),
        &Progress::default(),
    )?;
    if request.action == "accept" && draft.header.lists.iter().all(|it| it.rejected > 0) {
        let notes = draft.result.notes.iter().map(Note::sentence);
        return Err(proto::status(Code::FailedPrecondition, Text::join(notes, "; ")));
    }
    Ok(draft)
}

pub(super) fn merge(base: &Base, request: &MergePeopleRequest) -> Result<Draft, Status> {
    let MergePeopleRequest { duplicate, survivor } = request.clone();
    check_resident(base, &duplicate)?;
    check_resident(base, &survivor)?;
    let mut draft = Draft::new(base, Kind::Merge)?;
    let identity = |key| base.vault.get(&base.registers.identities, key).map_err(internal);
    if let Some(other) = identity(&duplicate)? {
        let mut joined = identity(&survivor)?.unwrap_or_default();
        let import = resolution::Cluster::import_number(base);
        joined.take_listed(&other, schema::identity::ListSource { import, plan: 1 }, |_| false);
        for account in other.closed_accounts {
            joined.close_account(account);
        }
        if joined.email.is_empty() {
            joined.email = other.email;
        }
        let entry = base.vault.seal(&survivor, &joined).map_err(|it| invalid(it.to_string()))?;
        draft.operations.extend(base.identity_writes(vec![(None, entry)]));
    }
    let source = format!("{duplicate} into {survivor}");
    draft.header.lists.push(List { source, as_of_us: base.now_us, ..List::default() });
    draft.operations.push(Operation::Merge { duplicate, survivor });
    draft.preview()?;
    Ok(draft)
}
