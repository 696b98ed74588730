//! From planned lists to the operations of an import. A plan has one feed for each register that it fills.

use super::absent::Snapshot;
use super::base::Base;
use super::commit::Progress;
use super::draft::{Draft, TEN_YEARS_H, batches, row_operations};
use super::note::{self, Note, NoteKind, RowRemark};
use super::receipt::source_name;
use super::{absent, applications, consequences, coverage, internal, invalid, review, texts};
use access::Area;
use authorization::write_scope::outside;
use authorization::write_scope::rows::check_row;
use proto::hearth::{ImportOptions, ImportQuestion};
use recognition::{ListKind, Plan, RejectedRow, SourceTable};
use registers::feeds::bit;
use registers::identities::SealedIdentity;
use registers::imports::{Kind, List, Operation, PLACES};
use registers::{FeedRow, FeedSpec, Rows, ToldRow};
use resolution::{Resolved, Row, TableRows};
use schema::Text;
use schema::table::{Table, decode_row, encode_row};
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Code, Status};

/// A monthly list is stale after 45 days. The other feeds of a plan change only now and then.
const MONTHLY_H: u32 = 45 * 24;
/// Of each table.
const REMARKS_SHOWN: usize = 20;
/// Of one import.
const NEW_WORDS_MAX: usize = 500;
/// Rejecting rows outside the sender's regions can uncover others that depend on them.
const ROUNDS_MAX: usize = 8;

pub(super) struct Planned<'a> {
    pub(super) table: &'a mut SourceTable,
    pub(super) plan: Plan,
    pub(super) time_us: i64,
    /// If so, the absent are counted even though the plan is no snapshot.
    pub(super) may_be_complete: bool,
}

pub(super) fn feed_name(plan: &Plan, table: &str) -> String {
    format!("{}.{table}", plan.name)
}

/// Whether the imports of a kept plan write this feed. Such feeds of one table share their sequence numbers.
pub(crate) fn is_feed_of_plan(registers: &registers::Registers, spec: &FeedSpec) -> bool {
    let plan = spec.feed.strip_suffix(&spec.table).and_then(|it| it.strip_suffix('.'));
    plan.is_some_and(|plan| registers.imports.plans.contains_key(plan))
}

/// `first` are operations that precede the rows.
pub(super) fn draft(
    base: &Base,
    (kind, first): (Kind, &[Operation]),
    mut lists: Vec<Planned<'_>>,
    options: &ImportOptions,
    progress: &Progress,
) -> Result<Draft, Status> {
    lists.sort_by_key(|list| (list.plan.kind, list.time_us));
    for _ in 0..ROUNDS_MAX {
        let pairs: Vec<_> = lists.iter().map(|list| (&*list.table, &list.plan)).collect();
        let total = lists.iter().map(|list| list.table.rows.len()).sum();
        let mut report = |done| progress.report("matching rows", done, total);
        let mut resolved = resolution::resolve(base, &pairs, &base.zone, &mut report);
        let mut draft = Draft::new(base, kind)?;
        draft.operations.extend_from_slice(first);
        draft.preview()?;
        let mut builder = Builder { base, draft, feeds: BTreeMap::new() };
        builder.add_identities(&mut resolved)?;
        let (mut is_inside, contacts) = (true, withdrawn_contacts(&resolved));
        for (list, resolved) in lists.iter_mut().zip(&mut resolved) {
            consequences::note_lines(base, &mut builder.draft, list.table, resolved);
            let strays = builder.add_rows(list, resolved)?;
            is_inside &= strays.is_empty();
            reject(list.table, &strays, &row_outside(base));
        }
        if is_inside {
            review::hold(base, &mut builder.draft, &lists, &mut resolved)?;
            builder.draft.operations.extend(contacts.into_iter().map(Operation::DropContacts));
            let shown = if options.remarks == 0 { REMARKS_SHOWN } else { options.remarks as usize };
            builder.report(&lists, &resolved, shown)?;
            builder.end_absent(&lists, &resolved, options.confirm)?;
            if kind == Kind::Files {
                builder.record_coverage(&lists, &resolved)?;
            }
            if base.is_check {
                consequences::add(base, &mut builder.draft)?;
            }
            return Ok(builder.draft);
        }
    }
    Err(proto::status(
        Code::PermissionDenied,
        texts::list_outside_area(
            outside(&base.caller, "much of this list"),
            base.caller.area.to_string(),
        ),
    ))
}

pub(super) fn row_outside(base: &Base) -> Text {
    texts::row_outside_area(outside(&base.caller, "this row"), base.caller.area.to_string())
}

fn withdrawn_contacts(resolved: &[Resolved]) -> Vec<Vec<[String; 2]>> {
    let relations =
        resolved.iter().flat_map(|it| &it.tables).filter(|it| it.table.name == "relation");
    let pairs = relations.flat_map(|it| &it.rows).filter(|row| row.deleted).filter_map(|row| {
        let cells = decode_row(&row.cells).ok()?;
        Some([cells.first()?.as_text()?, cells.get(1)?.as_text()?].map(str::to_owned))
    });
    batches(pairs.collect(), |pair| pair[0].len() + pair[1].len())
}

fn reject(table: &mut SourceTable, indexes: &BTreeSet<usize>, reason: &Text) {
    let mut places = 0..;
    let rows = table.rows.extract_if(.., |_| places.next().is_some_and(|at| indexes.contains(&at)));
    let rejected =
        rows.map(|row| RejectedRow { line: row.line, cells: row.cells, reason: reason.clone() });
    table.rejected.extend(rejected);
}

struct Builder<'a> {
    base: &'a Base,
    draft: Draft,
    /// The declaration and the last sequence number of each feed in use.
    feeds: BTreeMap<String, (FeedSpec, u64)>,
}

impl Builder<'_> {
    fn add_identities(&mut self, resolved: &mut [Resolved]) -> Result<(), Status> {
        let (base, mut sealed) = (self.base, BTreeMap::new());
        for list in resolved {
            let changed = std::mem::take(&mut list.identities).into_iter().map(|it| (it, false));
            let confirmed = std::mem::take(&mut list.confirmed).into_iter().map(|it| (it, true));
            for ((key, identity), is_confirmed) in changed.chain(confirmed) {
                if !base.is_hidden(&key) && !base.registers.forgotten.has(&key) {
                    let stored = base.registers.identities.get(&key).filter(|_| is_confirmed);
                    let entry =
                        base.vault.seal(&key, &identity).map_err(|it| invalid(it.to_string()))?;
                    sealed.insert(key, (stored.map(SealedIdentity::digest), entry));
                }
            }
        }
        self.draft.operations.extend(base.identity_writes(sealed.into_values().collect()));
        Ok(())
    }

    /// Returns the source rows that lie outside the sender's regions.
    fn add_rows(
        &mut self,
        list: &Planned<'_>,
        resolved: &mut Resolved,
    ) -> Result<BTreeSet<usize>, Status> {
        let (base, mut strays) = (self.base, BTreeSet::new());
        super::unchanged::keep_corrections(base, &list.plan.name, resolved);
        // An undo runs backwards, and keeps a place that a row still refers to.
        resolved
            .tables
            .sort_by_key(|it| !(it.table.name == "region" || PLACES.contains(&it.table.name)));
        for TableRows { table, mut rows } in std::mem::take(&mut resolved.tables) {
            if base.caller.area != Area::Whole {
                let stored = &self.draft.preview()?.rows;
                for row in &rows {
                    let columns = if row.deleted { 0 } else { row.columns };
                    if check_row(stored, &base.caller, table.name, &row.cells, |_| columns).is_err()
                    {
                        strays.insert(row.source);
                    }
                }
            }
            if list.plan.kind == ListKind::Roster && table.name == "resident" {
                absent::bring_back(base, table, &mut rows);
            }
            if table.name == "subsidy" {
                let stored = if base.outlook.has_policies() {
                    self.draft.preview()?
                } else {
                    &base.registers
                };
                for note in applications::fill(base, &stored.rows, table, &mut rows)? {
                    self.draft.note(Note::of_list(&source_name(&list.table.name()), note));
                }
            }
            let mut fed = Vec::with_capacity(rows.len());
            for row in rows {
                // A stop comes after a list of recipients that has the same date.
                let mut time_us = list.time_us + i64::from(list.plan.kind == ListKind::Stops);
                if let Some(day) = row.since {
                    time_us = base.zone.day_start_us(day.into()).max(schema::event::TIME_MIN_US);
                    // The list states the same for its own day.
                    if time_us >= list.time_us {
                        continue;
                    }
                }
                if row.overrides {
                    let newest_us = newest_time(&self.draft.preview()?.rows, table, &row);
                    time_us = newest_us.map_or(time_us, |it| time_us.max(it + 1));
                }
                let (said, gone) = (row.columns, row.deleted);
                fed.push(ToldRow { row: FeedRow { seq: 0, time_us, row: row.cells }, said, gone });
            }
            if table.name == "relation" || list.plan.table.is_some() {
                self.withdraw_from_peers(&list.plan, table, &fed)?;
            }
            self.deliver(&list.plan, table, fed)?;
        }
        Ok(strays)
    }

    /// A feed withdraws only its own rows, and the department's earlier list may have had another plan.
    fn withdraw_from_peers(
        &mut self,
        plan: &Plan,
        table: &Table,
        rows: &[ToldRow],
    ) -> Result<(), Status> {
        let base = self.base;
        for peer in &base.plans {
            if (peer.kind == ListKind::Roster || peer.table.is_some() && peer.table == plan.table)
                && peer.name != plan.name
                && peer.department == plan.department
                && base.caller.may_send_feed(&peer.name, &peer.department)
                && base.registers.feeds.get(&feed_name(peer, table.name)).is_some()
            {
                self.deliver(peer, table, rows.iter().filter(|it| it.gone).cloned().collect())?;
            }
        }
        Ok(())
    }

    /// Gives the rows their table's next sequence number, so that the later of two files of one day wins.
    fn deliver(
        &mut self,
        plan: &Plan,
        table: &Table,
        mut rows: Vec<ToldRow>,
    ) -> Result<(), Status> {
        if rows.is_empty() {
            return Ok(());
        }
        let (base, feed) = (self.base, feed_name(plan, table.name));
        let kept =
            base.registers.feeds.iter().filter(|it| is_feed_of_plan(&base.registers, &it.spec));
        let last_seq = (kept.map(|it| (&*it.spec, it.status.seen.last())))
            .chain(self.feeds.values().map(|(spec, seq)| (spec, *seq)))
            .filter_map(|(spec, seq)| (spec.table == table.name).then_some(seq))
            .fold(0, u64::max);
        let (spec, seq) = self.feeds.entry(feed.clone()).or_insert_with(|| {
            let known = base.registers.feeds.get(&feed);
            known.map_or_else(
                || (new_feed(plan, table), 0),
                |it| ((*it.spec).clone(), it.status.seen.last()),
            )
        });
        let owned = if spec.version == 0 { 0 } else { spec.owned(table) };
        let wanted = rows.iter().filter(|it| !it.gone).fold(owned, |all, it| all | it.said)
            & new_feed(plan, table).owned(table);
        if spec.version == 0 || wanted != owned || spec.department != plan.department {
            let columns = table.columns.iter().enumerate().filter(|(at, _)| wanted & bit(*at) != 0);
            spec.columns = columns.map(|(_, column)| column.name.to_owned()).collect();
            spec.department.clone_from(&plan.department);
            spec.version += 1;
            spec.check().map_err(invalid)?;
            self.draft.operations.push(Operation::Declare(spec.clone()));
        }
        *seq = last_seq.max(*seq).saturating_add(1);
        for row in &mut rows {
            row.row.seq = *seq;
        }
        self.draft.operations.extend(row_operations(&feed, rows));
        Ok(())
    }

    fn record_coverage(
        &mut self,
        lists: &[Planned<'_>],
        resolved: &[Resolved],
    ) -> Result<(), Status> {
        let (base, Some(table)) = (self.base, schema::civil::table(coverage::TABLE)) else {
            return Ok(());
        };
        for (at, list) in lists.iter().zip(resolved).enumerate() {
            let line = &self.draft.header.lists[at];
            let has_ended_absent = line.absent > 0 && !line.needs_confirmation;
            if list.0.plan.is_part_of_month && coverage::is_dated(&list.0.plan) {
                let note = texts::month_stays_partial();
                self.draft.note(Note::of_list(&source_name(&list.0.table.name()), note));
            }
            // A declared street may come with this import.
            let stored = if list.0.plan.covers.is_empty() {
                &base.registers
            } else {
                self.draft.preview()?
            };
            let rows = coverage::rows(base, (&stored.rows, table), list, has_ended_absent)?;
            let rows = rows.into_iter().map(|row| {
                let row = encode_row(&row).map_err(internal)?;
                Ok(ToldRow::whole(FeedRow { seq: 0, time_us: base.now_us, row }))
            });
            self.deliver(&list.0.plan, table, rows.collect::<Result<_, Status>>()?)?;
        }
        Ok(())
    }

    /// Adds the receipt's lines, the notes and the workbook of rejected rows.
    fn report(
        &mut self,
        lists: &[Planned<'_>],
        resolved: &[Resolved],
        shown: usize,
    ) -> Result<(), Status> {
        let mut returned = Vec::new();
        for (Planned { table, plan, time_us, .. }, resolved) in lists.iter().zip(resolved) {
            let (source, mut rejected) = (source_name(&table.name()), table.rejected.clone());
            rejected.extend(resolved.rejected.iter().filter_map(|remark| {
                let row = table.rows.get(remark.source)?.clone();
                Some(RejectedRow {
                    line: row.line,
                    cells: row.cells,
                    reason: remark.reason.clone(),
                })
            }));
            rejected.sort_by_key(|row| row.line);
            for note in &table.notes {
                self.draft.note(Note::of_list(&source, note.clone()));
            }
            let words = resolved.new_words.iter().map(|((heading, word), meanings)| {
                let subject = format!("{}:{heading}:{word}", table.name());
                let choices = meanings.iter().copied().map(str::to_owned).collect();
                note::question(subject, &texts::which_meaning(word, heading), choices)
            });
            let known = &mut self.draft.result.receipt.new_words;
            let words = words.chain(registration_question(table, plan));
            known.extend(words.take(NEW_WORDS_MAX.saturating_sub(known.len())));
            let warnings = resolved.warnings.iter().filter_map(|it| {
                Some(RowRemark { line: table.rows.get(it.source)?.line, reason: &it.reason })
            });
            let reasons = rejected.iter().map(|it| RowRemark { line: it.line, reason: &it.reason });
            for (kind, remarks) in [
                (NoteKind::Rejected, reasons.collect::<Vec<_>>()),
                (NoteKind::Warning, warnings.collect()),
            ] {
                for note in note::grouped(&source, kind, &remarks, shown) {
                    self.draft.note(note);
                }
            }
            self.draft.header.lists.push(List {
                source,
                plan: plan.name.clone(),
                department: plan.department.clone(),
                as_of_us: *time_us,
                rows: (table.rows.len() + table.rejected.len()) as u64,
                rejected: rejected.len() as u64,
                held: resolved.reviews.len() as u64,
                ..List::default()
            });
            if !rejected.is_empty() {
                // The workbook goes back to whoever wrote the list.
                if !table.headings.iter().all(|it| it.is_ascii()) {
                    for row in &mut rejected {
                        row.reason = note::bilingual(&row.reason);
                    }
                }
                returned.push(SourceTable { rejected, ..without_rows(table) });
            }
        }
        if !returned.is_empty() {
            self.draft.result.rejected_workbook =
                recognition::rejected_workbook(&returned).map_err(internal)?;
        }
        Ok(())
    }

    /// All tables of one plan are one snapshot, which is reported with the last of them.
    fn end_absent(
        &mut self,
        lists: &[Planned<'_>],
        resolved: &[Resolved],
        confirm: bool,
    ) -> Result<(), Status> {
        let complete = lists.iter().enumerate().filter(|(_, list)| list.may_be_complete);
        let last: BTreeMap<&str, usize> =
            complete.map(|(at, list)| (list.plan.name.as_str(), at)).collect();
        for (name, at) in last {
            let Planned { plan, time_us, .. } = &lists[at];
            let Some(snapshot) = Snapshot::of_plan(self.base, plan, *time_us) else { continue };
            let parts: Vec<_> =
                lists.iter().zip(resolved).filter(|it| it.0.plan.name == name).collect();
            let mentioned = parts.iter().flat_map(|it| it.1.mentioned.values()).flatten();
            let rejected = parts.iter().flat_map(|(list, resolved)| {
                let rows = resolved.rejected.iter().filter_map(|it| list.table.rows.get(it.source));
                rows.map(|it| &it.cells).chain(list.table.rejected.iter().map(|it| &it.cells))
            });
            let mentioned: BTreeSet<String> =
                mentioned.cloned().chain(rejected.flat_map(|it| self.base.keys_in(it))).collect();
            let registers = self.draft.preview()?;
            let absent = snapshot.find(registers, &self.base.caller, &|row| {
                row.first().and_then(|key| key.as_text()).is_some_and(|key| mentioned.contains(key))
            });
            if !plan.snapshot {
                if let Some(hint) = absent.hint() {
                    self.draft.note(Note::of_list(name, hint));
                }
                continue;
            }
            let endings = snapshot.endings(registers, &absent);
            let has_unread = parts.iter().any(|it| !it.0.table.rejected.is_empty());
            let (line, receipt) =
                (&mut self.draft.header.lists[at], &mut self.draft.result.receipt);
            if absent.report(line, &mut receipt.absent, has_unread, confirm) {
                for (table, rows) in endings {
                    self.deliver(plan, table, rows)?;
                }
            }
            if absent.elsewhere > 0 {
                let note = texts::absent_elsewhere_stay(absent.elsewhere);
                self.draft.note(Note::of_list(name, note));
            }
        }
        Ok(())
    }
}

/// The import does not wait for this answer. Without it, the place of registration stays unknown.
fn registration_question(table: &SourceTable, plan: &Plan) -> Option<ImportQuestion> {
    let is_asked = plan.is_registration_open
        && plan.may_give_registration(&format!("{} {}", table.title, table.file));
    let choices = vec!["community".to_owned(), "unknown".to_owned()];
    let subject = format!("{}:registration", table.name());
    is_asked.then(|| note::question(subject, &texts::which_registration(), choices))
}

pub(super) fn without_rows(table: &SourceTable) -> SourceTable {
    SourceTable {
        file: table.file.clone(),
        sheet: table.sheet.clone(),
        title: table.title.clone(),
        day: table.day.clone(),
        department: table.department.clone(),
        unit: table.unit.clone(),
        headings: table.headings.clone(),
        ..SourceTable::default()
    }
}

fn new_feed(plan: &Plan, table: &Table) -> FeedSpec {
    let is_monthly = plan.kind > ListKind::Organisations
        && plan.kind != ListKind::Coordinates
        && absent::main_table(plan) == table.name;
    FeedSpec {
        feed: feed_name(plan, table.name),
        version: 0,
        department: plan.department.clone(),
        table: table.name.to_owned(),
        columns: Vec::new(),
        lateness_h: MONTHLY_H,
        stale_after_h: if is_monthly { MONTHLY_H } else { TEN_YEARS_H },
    }
}

/// The time of the newest stored value among the row's columns.
fn newest_time(stored: &Rows, table: &Table, row: &Row) -> Option<i64> {
    let stamps = stored.standing(table, &table.key_of(&decode_row(&row.cells).ok()?).ok()?)?.stamps;
    stamps
        .iter()
        .filter(|it| row.deleted || it.columns & row.columns != 0)
        .map(|it| it.version.time_us)
        .max()
}
