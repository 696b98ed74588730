//! The operations of an import before they are written, and the registers as they would leave them.

use super::Imported;
use super::base::Base;
use super::consequences::Affected;
use super::note::{Note, NoteKind};
use super::texts;
use access::Caller;
use authorization::status::from_refusal;
use registers::imports::{Header, Kind, Operation, Step, apply};
use registers::{FeedSpec, Registers, ToldRow};
use schema::table::Table;
use schema::{At, Changes};
use tonic::Status;

/// Events and scores wait while a command is applied or undone, so it should take about a millisecond.
const ITEMS_PER_COMMAND: usize = 200;
const BYTES_PER_COMMAND: usize = 512 << 10;
const NOTES_MAX: usize = 100_000;
pub(super) const TEN_YEARS_H: u32 = 10 * 365 * 24;

pub(super) struct Draft {
    pub(super) header: Header,
    pub(super) generation: u64,
    pub(super) operations: Vec<Operation>,
    pub(super) result: Imported,
    /// With the first `previewed` operations applied.
    registers: Registers,
    previewed: usize,
    pub(super) affected: Affected,
    /// In a check, by resident: the sheet and line that first name them.
    pub(super) lines: std::collections::BTreeMap<String, (String, u64)>,
    today: i32,
}

pub(super) fn header(kind: Kind, caller: &Caller) -> Header {
    Header { kind, actor: caller.name.clone(), area: caller.area.to_string(), lists: Vec::new() }
}

/// Cuts items into the contents of commands.
pub(super) fn batches<T>(items: Vec<T>, size: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut batches, mut bytes) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        bytes += size(&item);
        match batches.last_mut() {
            Some(last) if last.len() < ITEMS_PER_COMMAND && bytes <= BYTES_PER_COMMAND => {
                last.push(item);
            }
            _ => {
                bytes = size(&item);
                batches.push(vec![item]);
            }
        }
    }
    batches
}

/// Declares a feed that hearth itself writes. Nobody expects its rows, so it is never stale.
pub(super) fn internal_feed(feed: &str, department: &str, table: &Table) -> Operation {
    Operation::Declare(FeedSpec {
        feed: feed.to_owned(),
        version: 1,
        department: department.to_owned(),
        table: table.name.to_owned(),
        columns: Vec::new(),
        lateness_h: TEN_YEARS_H,
        stale_after_h: TEN_YEARS_H,
    })
}

pub(super) fn row_operations(feed: &str, rows: Vec<ToldRow>) -> Vec<Operation> {
    let operation =
        |rows| Operation::Rows { feed: feed.to_owned(), rows, rejected: 0, letters: Vec::new() };
    batches(rows, |it| it.row.row.len()).into_iter().map(operation).collect()
}

impl Draft {
    pub(super) fn new(base: &Base, kind: Kind) -> Result<Self, Status> {
        let (registers, header) = (&base.registers, header(kind, &base.caller));
        let generation = registers.imports.generation;
        let begin = Step::Begin { header: header.clone(), generation };
        let (operations, result) = (Vec::new(), Imported::default());
        let mut draft = Self {
            header,
            generation,
            operations,
            result,
            registers: registers.clone(),
            previewed: 0,
            lines: std::collections::BTreeMap::new(),
            affected: Affected(base.is_check.then(Default::default)),
            today: base.today(),
        };
        draft.apply(&begin)?;
        Ok(draft)
    }

    fn apply(&mut self, step: &Step) -> Result<(), Status> {
        // At this time every other import's lease has ended.
        let at = At { index: 0, term: 0, time_us: i64::MAX / 2 };
        let mut changes = Changes::default();
        let mut writer = self.registers.writer(at, &mut changes, &mut self.affected);
        apply(&mut writer, step).map_err(from_refusal)?;
        registers::derive_population_and_regions(&mut writer, self.today);
        Ok(())
    }

    /// The registers after all operations so far, without the new identities. It costs as much as applying them.
    pub(super) fn preview(&mut self) -> Result<&Registers, Status> {
        let id = self.registers.imports.last_id();
        while let Some(operation) = self.operations.get(self.previewed) {
            if !matches!(operation, Operation::Identities(_) | Operation::ListedIdentities { .. }) {
                let step = Step::Write { id, operation: operation.clone() };
                self.apply(&step)?;
            }
            self.previewed += 1;
        }
        Ok(&self.registers)
    }

    pub(super) fn note(&mut self, note: Note) {
        let notes = &mut self.result.notes;
        if notes.len() < NOTES_MAX {
            notes.push(note.scrubbed());
        } else if notes.len() == NOTES_MAX {
            notes.push(Note::of_import(NoteKind::Plain, texts::further_notes_left_out()));
        }
    }
}
