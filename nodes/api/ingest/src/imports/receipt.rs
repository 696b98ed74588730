//! Receipts as messages, and who may see them.

use super::correction::is_correction;
use super::draft::Draft;
use crate::IngestApi;
use access::{Area, Caller};
use authorization::caller::current;
use authorization::reading::catch_up;
use authorization::status::from_refusal;
use proto::hearth::{ImportReceipt, ImportedList, ImportedTable};
use registers::imports::{Counts, Import, Imports, Kind, List, Phase, unknown};
use tonic::Status;

/// Whoever sends all feeds of the district sees and undoes all imports. Others have their own, while they have the
/// same regions and still send those lists.
pub(super) fn is_visible(caller: &Caller, import: &Import) -> bool {
    let header = &import.header;
    (caller.area == Area::Whole && caller.may_send_any_feed())
        || (header.actor == caller.name
            && header.area == caller.area.to_string()
            && (is_correction(header)
                || header.lists.iter().all(|it| caller.may_send_feed(&it.plan, &it.department))))
}

pub(super) fn find(imports: &Imports, id: u64) -> Result<&Import, Status> {
    imports.get(id).filter(|it| is_visible(&current(), it)).ok_or_else(|| from_refusal(unknown(id)))
}

pub(super) async fn read(api: &IngestApi, id: u64) -> Result<ImportReceipt, Status> {
    catch_up(&api.replica).await?;
    let state = api.replica.machine().read();
    Ok(message(id, find(&state.registers().imports, id)?, state.clock_us()))
}

/// Gives a draft the receipt that writing it would give.
pub(super) fn add_checked(draft: &mut Draft) -> Result<(), Status> {
    let imports = &draft.preview()?.imports;
    let tables = imports.get(imports.last_id()).map_or_default(tables);
    let receipt = &mut draft.result.receipt;
    (receipt.kind, receipt.state, receipt.tables) = ("files".into(), "checked".into(), tables);
    receipt.lists = draft.header.lists.iter().map(list).collect();
    Ok(())
}

pub(super) fn message(id: u64, import: &Import, now_us: i64) -> ImportReceipt {
    let kind = match import.header.kind {
        Kind::Files => "files",
        Kind::Load { .. } if is_correction(&import.header) => "correction",
        Kind::Load { .. } => "load",
        Kind::Decision => "decision",
        Kind::Merge => "merge",
    };
    let state = match import.phase {
        Phase::Running if import.is_active(now_us) => "running",
        Phase::Running => "interrupted",
        Phase::Done => "done",
        Phase::Undoing => "undoing",
        Phase::Undone => "undone",
    };
    ImportReceipt {
        id,
        kind: kind.to_owned(),
        state: state.to_owned(),
        actor: import.header.actor.clone(),
        started_us: import.started_us,
        log_index: import.log_index,
        can_undo: import.can_undo(),
        lists: import.header.lists.iter().map(list).collect(),
        tables: tables(import),
        changed_since: import.changed_since,
        ..ImportReceipt::default()
    }
}

fn list(list: &List) -> ImportedList {
    let List { source, plan, as_of_us, rows, rejected, held, absent, needs_confirmation, .. } =
        list.clone();
    let department = list.shown_department().to_owned();
    let ended = if needs_confirmation { 0 } else { absent };
    ImportedList {
        source,
        plan,
        department,
        as_of_us,
        rows,
        rejected,
        held,
        absent,
        ended,
        needs_confirmation,
    }
}

fn tables(import: &Import) -> Vec<ImportedTable> {
    let message = |(table, counts): (&String, &Counts)| {
        let Counts { added, changed, unchanged, removed, superseded } = *counts;
        ImportedTable { table: table.clone(), added, changed, unchanged, removed, superseded }
    };
    import.tables.iter().filter(|it| it.0 != super::coverage::TABLE).map(message).collect()
}

/// A file's name as it is stored.
pub(super) fn source_name(name: &str) -> String {
    format!("{:.200}", schema::identity::scrub(name))
}
