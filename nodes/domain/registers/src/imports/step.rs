//! The commands of an import.

use super::journal::{Chunk, Edit, Editor, Map};
use super::restated::Reverted;
use super::{Decision, Header, Import, Imports, Kind, List, Phase, Recorder, Review};
use super::{JOURNAL_BYTES_MAX, PLAN_BYTES_MAX, PLANS_MAX};
use crate::identities::SealedIdentity;
use crate::{DeadLetter, Fed, FeedSpec, ToldRow, Writer};
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Step {
    /// `generation` is that of the state against which the import was prepared.
    Begin {
        header: Header,
        generation: u64,
    },
    Write {
        id: u64,
        operation: Operation,
    },
    /// Reverts the latest write that is left.
    Undo {
        id: u64,
    },
    /// Precedes [`Self::Undo`]: entries of the vault without the import's statements, each with the digest of the
    /// entry that it was made from.
    UndoIdentities {
        id: u64,
        entries: Vec<(u64, SealedIdentity)>,
    },
}

impl Step {
    /// The import that it reverts a part of.
    pub fn undoes(&self) -> Option<u64> {
        if let Self::Undo { id } = self { Some(*id) } else { None }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Operation {
    Declare(FeedSpec),
    KeepPlan {
        name: String,
        toml: String,
    },
    Identities(Vec<SealedIdentity>),
    Rows {
        feed: String,
        rows: Vec<ToldRow>,
        rejected: u32,
        letters: Vec<DeadLetter>,
    },
    Hold(Vec<(String, Review)>),
    Decide {
        review: String,
        decision: Decision,
    },
    Merge {
        duplicate: String,
        survivor: String,
    },
    /// The resident and the contact of each relation that was withdrawn.
    DropContacts(Vec<[String; 2]>),
    Finish(Vec<List>),
    /// Entries whose provenance names the import as `source`. One that only confirms an entry has that one's digest,
    /// and is left out if staff have changed it meanwhile.
    ListedIdentities {
        source: u64,
        entries: Vec<(Option<u64>, SealedIdentity)>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Done,
    Begun(u64),
    Fed(Fed),
    /// Another import is running, or has run since this one was prepared.
    Conflict,
    /// The undo needs more steps.
    Unfinished,
}

pub fn apply(writer: &mut Writer<'_>, step: &Step) -> Result<Outcome, Refusal> {
    match step {
        Step::Begin { header, generation } => {
            Ok(writer.registers.imports.begin(writer.at, header, *generation))
        }
        Step::Write { id, operation } => Editor::new(*id, writer).write(operation),
        Step::Undo { id } => Editor::new(*id, writer).undo(),
        Step::UndoIdentities { id, entries } => Editor::new(*id, writer).undo_identities(entries),
    }
}

impl Imports {
    fn begin(&mut self, at: At, header: &Header, generation: u64) -> Outcome {
        let id = self.last_id().max(self.id_floor) + 1;
        if !matches!(header.kind, Kind::Load { .. }) {
            if generation != self.generation || self.holder(at.time_us).is_some() {
                return Outcome::Conflict;
            }
            self.holder = id;
        }
        let import = Import {
            header: header.clone(),
            started_us: at.time_us,
            active_us: at.time_us,
            first_index: at.index,
            log_index: at.index,
            ..Import::default()
        };
        self.by_id.insert(id, import);
        self.prune(JOURNAL_BYTES_MAX);
        Outcome::Begun(id)
    }

    /// Takes over what earlier undos could not revert while this import was in force.
    fn begin_undo(&mut self, id: u64) -> Result<(), Refusal> {
        let since = self.get_mut(id)?.first_index;
        let is_waiting = |it: &Import| it.log_index >= since && !it.covered.is_empty();
        let others: Vec<u64> =
            self.newest_first().filter(|it| is_waiting(it.1)).map(|it| it.0).collect();
        let mut chunks = Vec::new();
        for other in others {
            chunks.extend(std::mem::take(&mut self.get_mut(other)?.covered));
        }
        let import = self.get_mut(id)?;
        chunks.extend(std::mem::take(&mut import.journal));
        chunks.sort_by_key(|chunk| chunk.log_index);
        (import.journal, import.phase) = (chunks.into(), Phase::Undoing);
        import.listed.clear();
        Ok(())
    }
}

impl<'a, 'w> Editor<'a, 'w> {
    fn new(id: u64, writer: &'a mut Writer<'w>) -> Self {
        Self { id, writer, recorder: Recorder::default(), owner: id, reverted: Reverted::default() }
    }

    fn digest(&self, entry: &SealedIdentity) -> Option<u64> {
        self.writer.registers.identities.get(entry.key()).map(SealedIdentity::digest)
    }

    fn list_identity(&mut self, source: u64, confirmed: Option<u64>, entry: &SealedIdentity) {
        let (key, stored) = (entry.key(), self.digest(entry));
        if confirmed.is_some() && confirmed != stored {
            return;
        }
        if stored.is_some() {
            self.writer.set_identity(key, Some(entry));
        } else {
            self.put(Map::Identities, key, entry);
        }
        let is_change = confirmed.is_none();
        self.recorder.edits.push(Edit::Listed { key: key.to_owned(), source, is_change });
    }

    fn write(mut self, operation: &Operation) -> Result<Outcome, Refusal> {
        let (id, at, imports) = (self.id, self.writer.at, &mut self.writer.registers.imports);
        let is_holder = imports.holder == id;
        let import = imports.get_mut(id)?;
        if import.phase != Phase::Running
            || !(is_holder || matches!(import.header.kind, Kind::Load { .. }))
        {
            return Err(Refusal::precondition(format!("import {id} is no longer running")));
        }
        (import.active_us, import.log_index) = (at.time_us, at.index);
        (self.recorder.kind, self.recorder.tables) = (import.header.kind, import.tables.clone());
        imports.generation += u64::from(is_holder);
        let outcome = self.run(operation);
        let imports = &mut self.writer.registers.imports;
        let import = imports.get_mut(id)?;
        let Recorder { edits, tables, listed, has_history_rows, .. } = self.recorder;
        import.tables = tables;
        import.listed.extend(listed);
        import.is_permanent |= has_history_rows;
        if outcome.is_err() {
            // Its sender gives up, so nobody has to wait for the lease.
            import.active_us = 0;
        }
        imports.append(id, at.index, &edits);
        outcome
    }

    fn run(&mut self, operation: &Operation) -> Result<Outcome, Refusal> {
        let id = self.id;
        match operation {
            Operation::Declare(spec) => self.writer.declare_feed(spec)?,
            Operation::KeepPlan { name, toml } => {
                let plans = &self.writer.registers.imports.plans;
                if toml.len() > PLAN_BYTES_MAX
                    || (plans.len() >= PLANS_MAX && !plans.contains_key(name))
                {
                    return Err(Refusal::invalid(format!(
                        "a cluster keeps at most {PLANS_MAX} plans of {PLAN_BYTES_MAX} bytes each"
                    )));
                }
                self.put(Map::Plans, name, &(id, toml));
            }
            Operation::Identities(entries) => {
                for entry in entries {
                    self.put(Map::Identities, entry.key(), entry);
                }
            }
            Operation::ListedIdentities { source, entries } => {
                for (confirmed, entry) in entries {
                    self.list_identity(*source, *confirmed, entry);
                }
            }
            Operation::Rows { feed, rows, rejected, letters } => {
                return self.ingest(feed, rows, (*rejected, letters)).map(Outcome::Fed);
            }
            Operation::Hold(reviews) => {
                for (key, review) in reviews {
                    if !review
                        .candidates
                        .iter()
                        .any(|it| self.writer.registers.forgotten.has(&it.0))
                    {
                        self.put(Map::Reviews, key, &Review { import: id, ..review.clone() });
                    }
                }
            }
            Operation::Decide { review, decision } => {
                self.set(Map::Reviews, review, None);
                self.put(Map::Decisions, review, decision);
            }
            Operation::Merge { duplicate, survivor } => self.merge(duplicate, survivor)?,
            Operation::DropContacts(pairs) => self.drop_contacts(pairs),
            Operation::Finish(lists) => {
                let import = self.writer.registers.imports.get_mut(id)?;
                import.header.lists.clone_from(lists);
                import.phase = Phase::Done;
                import.listed.clear();
            }
        }
        Ok(Outcome::Done)
    }

    /// Gives the import's turn to its undo. Returns the outcome of a step that cannot go on.
    fn take_turn(&mut self) -> Result<Option<Outcome>, Refusal> {
        let (id, at, imports) = (self.id, self.writer.at, &mut self.writer.registers.imports);
        let Import { phase, is_permanent, .. } = *imports.get_mut(id)?;
        if phase == Phase::Undone {
            return Ok(Some(Outcome::Done));
        }
        if is_permanent {
            return Err(Refusal::precondition(format!(
                "import {id} cannot be undone: it added to a history table, or newer imports have filled the {} MiB \
                 kept for undoing",
                JOURNAL_BYTES_MAX >> 20
            )));
        }
        if imports.holder(at.time_us).is_some_and(|holder| holder != id) {
            return Ok(Some(Outcome::Conflict));
        }
        (imports.holder, imports.generation) = (id, imports.generation + 1);
        if phase != Phase::Undoing {
            imports.begin_undo(id)?;
        }
        let import = imports.get_mut(id)?;
        (import.active_us, import.log_index) = (at.time_us, at.index);
        Ok(None)
    }

    fn undo_identities(mut self, entries: &[(u64, SealedIdentity)]) -> Result<Outcome, Refusal> {
        if let Some(outcome) = self.take_turn()? {
            return Ok(outcome);
        }
        if entries.iter().any(|(digest, entry)| self.digest(entry) != Some(*digest)) {
            return Ok(Outcome::Conflict);
        }
        for (_, entry) in entries {
            self.writer.set_identity(entry.key(), Some(entry));
        }
        Ok(Outcome::Unfinished)
    }

    fn undo(mut self) -> Result<Outcome, Refusal> {
        if let Some(outcome) = self.take_turn()? {
            return Ok(outcome);
        }
        let (id, imports) = (self.id, &mut self.writer.registers.imports);
        let import = imports.get_mut(id)?;
        let Some(chunk) = import.journal.pop_back() else {
            import.phase = Phase::Undone;
            return Ok(Outcome::Done);
        };
        imports.journal_bytes -= chunk.bytes();
        self.owner = chunk.import;
        let mut edits = chunk.edits();
        edits.reverse();
        edits.retain_mut(|edit| !self.revert(edit));
        edits.reverse();
        if !edits.is_empty() {
            let covered = Chunk::new(chunk.import, chunk.log_index, &edits);
            let imports = &mut self.writer.registers.imports;
            imports.journal_bytes += covered.bytes();
            let import = imports.get_mut(id)?;
            import.covered.push_front(covered);
            if chunk.import == id {
                import.changed_since += edits.iter().filter(|it| it.is_data()).count() as u64;
            }
        }
        self.merge_restated();
        Ok(Outcome::Unfinished)
    }
}
