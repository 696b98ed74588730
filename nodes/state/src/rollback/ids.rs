//! Every number that the cluster gives out as an id goes on after a restore, since people and papers still name it.

use crate::State;
use crate::migrate::old;
use ledger::{ENTRY_TABLES, IDS_SKIPPED, entry_of};
use schema::Change;

/// The last ids of cases, silences, tasks, legal holds, postings, sign-ins, proposals and emergency accesses.
fn counters(state: &mut State) -> impl Iterator<Item = &mut u64> {
    let State { cases, desk, retention, subsidies, access, .. } = state;
    let own = [
        &mut cases.alerts_total,
        &mut cases.casework.silences.total,
        &mut desk.tasks.created,
        &mut retention.last_hold,
        payouts::posting_counter(&mut subsidies.payouts),
    ];
    own.into_iter().chain(access::id_counters(access))
}

/// Goes on behind the ids that the log archive has used after the entry `index`.
pub(super) fn carry_over(restored: &mut State, later: &mut State, index: u64) {
    for (own, later) in counters(restored).zip(counters(later)) {
        *own = *later;
    }
    restored.registers.imports.list_as_undone(&later.registers.imports, index);
}

/// The ledger is numbered without a gap, so the entries that are undone keep their places in its chain.
pub(super) fn keep_ledger_digests(restored: &mut State, undone: &[Change]) {
    let mut entries = Vec::new();
    for change in undone {
        if let Change::Append { table, rows } = change
            && ENTRY_TABLES.contains(&table.name)
        {
            entries.extend(rows.decoded().filter_map(|row| entry_of(table.name, &row).ok()));
        }
    }
    entries.sort_by_key(|it| it.seq);
    for entry in &entries {
        restored.ledger.keep_digest(entry, restored.applied, &mut restored.changes);
    }
}

/// Leaves out the ids that may have been given in a part of the log that is lost. A telephone that was offline may
/// still send a step for one of them, and a letter may have gone out.
pub fn skip_ids(state: &mut State) {
    for counter in counters(state) {
        *counter += u64::from(IDS_SKIPPED);
    }
    if !old::RESTORES_REUSE_NUMBERS.applies(state.level) {
        let floor = &mut state.ledger.restores.number_floor;
        *floor = floor.saturating_add(IDS_SKIPPED);
        let imports = &mut state.registers.imports;
        imports.id_floor = imports.last_id().max(imports.id_floor) + u64::from(IDS_SKIPPED);
    }
}
