//! A feed load as an import. Its rows come through `Feeds.AppendRows`.

use super::absent::{Snapshot, of_site_load};
use super::base::Base;
use super::commit::{Progress, propose, run, write};
use super::draft::{Draft, header, row_operations};
use super::{Imported, consequences, internal, invalid, load_coverage, reading, receipt};
use crate::IngestApi;
use access::Caller;
use authorization::caller::current;
use authorization::reading::catch_up;
use authorization::write_scope::rows::check_feed;
use proto::hearth::{
    AbsentRecord, BeginLoadRequest, FinishLoadRequest, ImportOptions, ImportReceipt,
};
use registers::imports::{Header, Import, Kind, List, Operation, Outcome, Phase, Step};
use registers::{FeedSpec, Registers};
use schema::table::Mode;
use tonic::Status;

/// The receipt's line for a load that the caller may begin.
fn new_list(registers: &Registers, request: &BeginLoadRequest) -> Result<List, Status> {
    let BeginLoadRequest { feed, source, snapshot } = request;
    let known = registers.feeds.get(feed);
    let spec = &known.ok_or_else(|| Status::not_found(format!("no feed {feed:.64}")))?.spec;
    check_feed(&current(), spec)?;
    let table = FeedSpec::register_of(registers.rows.site(), &spec.table);
    if *snapshot && table.is_none_or(|it| it.mode != Mode::Reference) {
        return Err(invalid(registers::feeds::NO_WAY_BACK));
    }
    let (plan, department) = (feed.clone(), spec.department.clone());
    Ok(List { source: receipt::source_name(source), plan, department, ..List::default() })
}

/// During an upgrade the id is 0, and the rows are loaded without one.
pub(super) async fn begin(
    api: &IngestApi,
    request: BeginLoadRequest,
) -> Result<ImportReceipt, Status> {
    catch_up(&api.replica).await?;
    let list = new_list(api.replica.machine().read().registers(), &request)?;
    let snapshot = request.snapshot;
    let header = Header { lists: vec![list], ..header(Kind::Load { snapshot }, &current()) };
    match propose(api, Step::Begin { header, generation: 0 }).await? {
        Outcome::Begun(id) => receipt::read(api, id).await,
        _ => Err(internal("the log did not begin the load")),
    }
}

/// A load that the current caller has begun.
async fn own(api: &IngestApi, id: u64) -> Result<(Import, List), Status> {
    catch_up(&api.replica).await?;
    let import = receipt::find(&api.replica.machine().read().registers().imports, id)?.clone();
    let is_own =
        matches!(import.header.kind, Kind::Load { .. }) && import.header.actor == current().name;
    let list = import.header.lists.first().filter(|_| is_own).cloned();
    Ok((import, list.ok_or_else(|| invalid(format!("import {id} is no load of yours")))?))
}

/// Refuses rows of a feed that this import does not load. Returns when the load began, unless the id is 0.
pub(crate) async fn check(api: &IngestApi, id: u64, feed: &str) -> Result<Option<i64>, Status> {
    if id == 0 {
        return Ok(None);
    }
    let (import, list) = own(api, id).await?;
    if list.plan != feed {
        return Err(invalid(format!("import {id} loads another feed")));
    }
    Ok(Some(import.started_us))
}

/// The withdrawals with which a snapshot ends, and the absent. `registers` have all rows of the load.
fn end_absent(
    (registers, caller): (&Registers, &Caller),
    (import, list): (&Import, &mut List),
    confirm: bool,
) -> (Vec<Operation>, Vec<AbsentRecord>) {
    let find = || {
        let feed = registers.feeds.get(&list.plan)?;
        let table = FeedSpec::register_of(registers.rows.site(), &feed.spec.table)?;
        if let Some(site) = registers.rows.site().table(&feed.spec.table) {
            return of_site_load(registers, caller, (site, feed.number.into()), import);
        }
        let snapshot = Snapshot::of_load(table, feed.number.into(), import.newest_us);
        let absent = snapshot
            .find(registers, caller, &|row| table.key_of(row).is_ok_and(|key| import.lists(&key)));
        Some((snapshot.endings(registers, &absent).pop()?.1, absent))
    };
    let (mut shown, has_rejected) = (Vec::new(), list.rejected > 0);
    if matches!(import.header.kind, Kind::Load { snapshot: true })
        && let Some((endings, absent)) = find()
        && absent.report(list, &mut shown, has_rejected, confirm && !has_rejected)
    {
        return (row_operations(&list.plan, endings), shown);
    }
    (Vec::new(), shown)
}

pub(super) async fn finish(
    api: &IngestApi,
    request: FinishLoadRequest,
) -> Result<ImportReceipt, Status> {
    let FinishLoadRequest { id, rows, rejected, confirm } = request;
    let (import, list) = own(api, id).await?;
    if import.phase == Phase::Done {
        return receipt::read(api, id).await;
    }
    let mut list = List { rows, rejected, as_of_us: import.newest_us, ..list };
    let registers = api.replica.machine().read().registers().clone();
    let (caller, now_us) = (current(), api.replica.raft().now_us());
    let closing = tokio::task::spawn_blocking(move || {
        let (mut operations, absent) =
            end_absent((&registers, &caller), (&import, &mut list), confirm);
        operations.extend(load_coverage::of_finished(&registers, (id, &import), &list, now_us)?);
        operations.push(Operation::Finish(vec![list]));
        Ok::<_, Status>((operations, absent))
    });
    let (operations, absent) = closing.await.map_err(internal)??;
    Ok(ImportReceipt { absent, ..write(api, id, operations, &Progress::default()).await? })
}

/// What loading files of NDJSON into a feed would do. It applies them to a copy of the registers, like any check.
pub(super) async fn preview(
    api: &IngestApi,
    files: Vec<(String, Vec<u8>)>,
    options: ImportOptions,
    progress: &Progress,
) -> Result<Option<Imported>, Status> {
    if !options.check {
        return Err(invalid("a feed's rows are only checked here: send them to Feeds.AppendRows"));
    }
    let lines = files.iter().flat_map(|it| it.1.split(|byte| *byte == b'\n'));
    let lines: Vec<&[u8]> = lines.filter(|it| !it.is_empty()).collect();
    reading::check_lines(&lines)?;
    let feed = [options.feed.as_str(), &options.reading];
    let (rows, rejected) = crate::feeds::preview_lines(api, feed, &lines).await?;
    let (source, snapshot) = (files.first().map(|it| it.0.clone()), options.snapshot == Some(true));
    let request =
        BeginLoadRequest { feed: options.feed, source: source.unwrap_or_default(), snapshot };
    let list = new_list(api.replica.machine().read().registers(), &request)?;
    let mut list = List { rows: lines.len() as u64, rejected, ..list };
    let mut operations = row_operations(&list.plan, rows);
    let drafter = move |base: Base| {
        let mut draft = Draft::new(&base, Kind::Load { snapshot })?;
        draft.operations.append(&mut operations);
        let registers = draft.preview()?;
        let import = registers.imports.get(registers.imports.last_id());
        let import = import.ok_or_else(|| internal("the draft has no import"))?;
        let end = |list: &mut List, confirm| {
            end_absent((registers, &base.caller), (import, list), confirm)
        };
        let (mut endings, absent) = end(&mut list, options.confirm);
        // Whoever is asked to confirm has to see what follows from that.
        if list.needs_confirmation {
            endings = end(&mut list.clone(), true).0;
        }
        draft.operations.extend(endings);
        draft.result.receipt.absent = absent;
        draft.header.lists.push(list.clone());
        consequences::add(&base, &mut draft)?;
        Ok(Some(draft))
    };
    run(api, Box::new(drafter), true, progress).await
}
