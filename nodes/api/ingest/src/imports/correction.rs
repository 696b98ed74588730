//! Corrections of a resident's record by hand. Each is a load of a few rows, so it has a receipt, its values have a
//! provenance, and it can be undone. A list replaces a corrected value only when its own line changes.

use super::commit::{Progress, propose};
use super::draft::{header, internal_feed, row_operations};
use super::{commit, internal, invalid, receipt};
use crate::IngestApi;
use crate::feeds::code_titles;
use authorization::api::now;
use authorization::caller::{check_does_casework, check_sees, current, region_of};
use authorization::enforcement::require_column;
use authorization::protection::Consent;
use authorization::reading::catch_up;
use authorization::residents::open;
use handlers::query::cell;
use proto::hearth::{CorrectRequest, ImportReceipt, RecordField, ResidentRecord};
use registers::feeds::bit;
use registers::imports::{CORRECTION, Header, Kind, List, Operation, Outcome, Step};
use registers::{FeedRow, ToldRow};
use replica::masking::Masker;
use schema::identity::TextKind;
use schema::personal::ROW_TEXTS;
use schema::table::{Cell, ColumnType, Table, encode_row};
use schema::{Class, civil, dictionary};
use serde_json::Value;
use state::State;
use tonic::{Code, Status};

pub(super) const REASON_CHARS_MAX: usize = 200;
const VALUE_BYTES_MAX: usize = 300;
/// Keys, links between rows and means-test values are left to the departments.
const FIELDS: [(&str, &[&str]); 4] = [
    (
        "resident",
        &[
            "sex",
            "birth_ym",
            "living",
            "marital",
            "edu",
            "status",
            "death_date",
            "disab_type",
            "disab_level",
        ],
    ),
    ("household", &["size", "type"]),
    ("dwelling", &["unit_no", "room_no", "floor", "adapted_flag"]),
    ("address", &["text"]),
];

pub(super) fn is_correction(header: &Header) -> bool {
    matches!(header.kind, Kind::Load { .. }) && header.lists.iter().any(|it| it.plan == CORRECTION)
}

/// The tables in which a resident has a row, each with that row's key and the columns that can be corrected.
fn rows_of<'a>(
    state: &'a State,
    resident: &'a str,
) -> impl Iterator<Item = (&'static Table, &'a str, &'static [&'static str])> {
    let home = state.homes().dwelling_of_resident(resident);
    let keys =
        [Some(resident), state.rows().text("resident", resident, "household_id"), home, home];
    let both = FIELDS.into_iter().zip(keys);
    both.filter_map(|((table, columns), key)| Some((civil::table(table)?, key?, columns)))
}

fn field(state: &State, (table, key): (&Table, &str), column: &str, class: Class) -> RecordField {
    let described = dictionary::column(table.name, column);
    let above_class = dictionary::class(table.name, column) > class;
    let kind = match table.position(column).map(|at| table.columns[at].kind) {
        Some(ColumnType::Int) => "integer",
        Some(ColumnType::Real) => "number",
        Some(ColumnType::Bool) => "boolean",
        Some(ColumnType::Date) => "date",
        _ if described.is_some_and(|it| it.month) => "month",
        _ => "text",
    };
    let value = match formats::cell_json(&cell(state, table.name, key, column)) {
        _ if column == "status" && !above_class && !state.population().is_alive(key) => {
            "deceased".to_owned()
        }
        Value::String(text) if !above_class => text,
        other if !above_class && !other.is_null() => other.to_string(),
        _ => String::new(),
    };
    RecordField {
        field: format!("{}.{column}", table.name),
        title: described.map_or_default(|it| it.words.en.clone()),
        title_zh: described.map_or_default(|it| it.words.zh.clone()),
        r#type: kind.to_owned(),
        value,
        choices: described.map_or_default(code_titles),
        above_class,
    }
}

fn record(state: &State, resident: &str, class: Class) -> ResidentRecord {
    let fields = rows_of(state, resident).flat_map(|(table, key, columns)| {
        columns.iter().map(move |column| field(state, (table, key), column, class))
    });
    ResidentRecord { resident_key: resident.to_owned(), fields: fields.collect(), correction_id: 0 }
}

pub async fn get(api: &IngestApi, resident: &str) -> Result<ResidentRecord, Status> {
    catch_up(&api.replica).await?;
    let (region, is_known) = {
        let state = api.replica.machine().read();
        let is_known = state.rows().has("resident", resident.as_bytes());
        (region_of(&state, resident).map(str::to_owned), is_known)
    };
    open(api, resident, region.as_deref(), is_known).await?;
    // Emergency access shows more of the portrait, but lets nobody change more.
    Ok(record(&api.replica.machine().read(), resident, current().class))
}

pub(crate) fn parse(
    state: &State,
    table: &'static Table,
    at: usize,
    text: &str,
) -> Result<Cell, Status> {
    let column = table.columns[at].name;
    require_column("this correction", (table.name, column))?;
    if text.len() > VALUE_BYTES_MAX {
        return Err(invalid(format!("{column} may have {VALUE_BYTES_MAX} bytes")));
    }
    let value = if text.trim().is_empty() { Value::Null } else { text.trim().into() };
    let new = formats::cell::cell_of(table, at, &value, state.zone()).map_err(invalid)?;
    let (zone, now_us) = (state.zone(), state.clock_us());
    let is_future = match &new {
        Cell::Date(day) => i64::from(*day) > zone.day(now_us),
        Cell::Text(month) if column == "birth_ym" => *month > zone.text(now_us),
        _ => false,
    };
    if is_future {
        return Err(invalid(format!("{column} lies in the future")));
    }
    if column == "size" && new.as_number().is_some_and(|size| size < 1.0) {
        return Err(invalid("a household has at least one person"));
    }
    Ok(new)
}

/// The writes that set some columns of one row. Further columns of its key are among the values.
pub(super) fn row_writes(
    state: &State,
    (table, key): (&Table, &str),
    values: Vec<(&str, Cell)>,
    now_us: i64,
) -> Result<Vec<Operation>, Status> {
    // The newest value stands, and a list may be dated at the end of today.
    let time_us = match cell(state, table.name, key, "as_of") {
        Cell::Time(as_of_us) => now_us.max(as_of_us + 1),
        _ => now_us,
    };
    feed_writes("correction", (table, key), values, time_us)
}

pub(super) fn feed_writes(
    feed: &str,
    (table, key): (&Table, &str),
    values: Vec<(&str, Cell)>,
    time_us: i64,
) -> Result<Vec<Operation>, Status> {
    let (mut cells, mut said, mut operations) = (vec![Cell::text(key)], 0, Vec::new());
    cells.resize(table.columns.len(), Cell::Null);
    for (at, new) in values.into_iter().filter_map(|it| Some((table.position(it.0)?, it.1))) {
        (cells[at], said) = (new, said | bit(at));
    }
    if said == 0 {
        return Ok(operations);
    }
    let row =
        FeedRow { seq: 0, time_us, row: encode_row(&cells).map_err(|it| invalid(it.to_string()))? };
    let feed = format!("{feed}.{}", table.name);
    operations.push(internal_feed(&feed, CORRECTION, table));
    operations.extend(row_operations(&feed, vec![ToldRow { row, said, gone: false }]));
    Ok(operations)
}

/// Withdraws a resident's rows of `death_case`, each through the feed that sent it.
fn withdraw_deaths(state: &State, resident: &str) -> Result<Vec<Operation>, Status> {
    let (table, mut operations) = (handlers::stored_rows::table("death_case")?, Vec::new());
    for mut cells in state.rows().having(table, "resident_key", resident) {
        let key = table.key_of(&cells).map_err(internal)?;
        let stamps = state.rows().standing(table, &key).map_or_default(|it| it.stamps);
        if stamps.is_empty() {
            return Err(Status::failed_precondition(
                "the death came by no feed or import: delete its row of death_case",
            ));
        }
        cells[table.key..].fill(Cell::Null);
        for feed in state.registers().feeds.iter() {
            let own = stamps
                .iter()
                .map(|it| it.version)
                .filter(|it| it.feed_number() == usize::from(feed.number));
            let Some(newest) = own.max() else { continue };
            let row = FeedRow {
                seq: newest.seq,
                time_us: newest.time_us,
                row: encode_row(&cells).map_err(|it| invalid(it.to_string()))?,
            };
            operations.extend(row_operations(
                &feed.spec.feed,
                vec![ToldRow { row, said: u64::MAX, gone: true }],
            ));
        }
    }
    Ok(operations)
}

/// The writes for the values that differ from the registers'.
fn operations(
    state: &State,
    request: &CorrectRequest,
    now_us: i64,
) -> Result<Vec<Operation>, Status> {
    let resident = request.resident_key.as_str();
    check_sees(state, resident)?;
    check_does_casework(state, &current())?;
    if !state.rows().has("resident", resident.as_bytes()) {
        return Err(proto::status(Code::NotFound, schema::text::shared::no_resident(resident)));
    }
    let (mut operations, mut unused) = (Vec::new(), request.values.clone());
    for (table, key, columns) in rows_of(state, resident) {
        let (mut changed, mut refuted) = (Vec::new(), Vec::new());
        for column in columns {
            let given = unused.remove(&format!("{}.{column}", table.name));
            let Some((text, at)) = given.zip(table.position(column)) else { continue };
            let new = parse(state, table, at, &text)?;
            if *column == "status"
                && new.as_text() == Some("living")
                && !state.population().is_alive(key)
            {
                operations.extend(withdraw_deaths(state, key)?);
                changed.push(("death_date", Cell::Null));
                let deaths = handlers::stored_rows::table("death_case")?;
                let mut cases = state.rows().having(deaths, "resident_key", key).into_iter();
                let day = cases.find_map(|case| super::unchanged::day_of_death(&case).cloned());
                refuted.extend(day.map(|day| ("death_date", day)));
            }
            if new != cell(state, table.name, key, column) {
                changed.push((*column, new));
            }
        }
        operations.extend(row_writes(state, (table, key), changed, now_us)?);
        // As an older value it never stands, but tells a list that repeats this death from one with another.
        operations.extend(feed_writes("refuted", (table, key), refuted, now_us - 1)?);
    }
    match unused.keys().min() {
        Some(name) => Err(invalid(format!("this record has no field \"{name:.64}\" to correct"))),
        None => Ok(operations),
    }
}

/// Commits the writes with a receipt, and returns its id: 0 if there are none. `resident` may be empty.
pub(super) async fn store(
    api: &IngestApi,
    mut operations: Vec<Operation>,
    [resident, reason]: [&str; 2],
    now_us: i64,
) -> Result<u64, Status> {
    let mut correction_id = 0;
    if !operations.is_empty() {
        let links = !resident.is_empty();
        let lists = vec![List {
            // A receipt outlasts an erasure, so it must not say whom it is about.
            source: receipt::source_name(&if resident.is_empty() {
                reason.to_owned()
            } else {
                reason.replace(resident, "…")
            }),
            plan: CORRECTION.to_owned(),
            department: if links {
                format!("{CORRECTION} {resident}")
            } else {
                CORRECTION.to_owned()
            },
            as_of_us: now_us,
            rows: 1,
            ..List::default()
        }];
        operations.push(Operation::Finish(lists.clone()));
        let header = Header { lists, ..header(Kind::Load { snapshot: false }, &current()) };
        let Outcome::Begun(id) = propose(api, Step::Begin { header, generation: 0 }).await? else {
            return Err(internal("the log did not begin the correction"));
        };
        correction_id = commit::write(api, id, operations, &Progress::default()).await?.id;
    }
    let object = format!("import {correction_id}");
    api.audit
        .record_people(
            ("correct", &object),
            Vec::from_iter((!resident.is_empty()).then(|| resident.to_owned())),
        )
        .await?;
    Ok(correction_id)
}

/// Sets columns of one row as a correction. The caller has checked the values and the regions. `about` is the
/// resident and the reason.
pub async fn set_row(
    api: &IngestApi,
    [table, key]: [&str; 2],
    mut values: Vec<(&str, Cell)>,
    about: [&str; 2],
) -> Result<(), Status> {
    for (column, cell) in &mut values {
        if let Cell::Text(text) = cell
            && ROW_TEXTS.contains(&(table, *column))
        {
            *text = Masker::new(&api.replica).text(TextKind::Prose, text);
        }
    }
    let (table, now_us) = (handlers::stored_rows::table(table)?, now(api));
    let operations = row_writes(&api.replica.machine().read(), (table, key), values, now_us)?;
    store(api, operations, about, now_us).await?;
    catch_up(&api.replica).await
}

pub async fn correct(api: &IngestApi, request: &CorrectRequest) -> Result<ResidentRecord, Status> {
    let (caller, resident, reason) = (current(), &request.resident_key, request.reason.trim());
    if !(1..=REASON_CHARS_MAX).contains(&reason.chars().count()) || request.values.is_empty() {
        return Err(invalid(format!(
            "give a value, and a reason of 1 to {REASON_CHARS_MAX} characters"
        )));
    }
    catch_up(&api.replica).await?;
    let now_us = now(api);
    // This also checks that the caller may correct the record at all.
    operations(&api.replica.machine().read(), request, now_us)?;
    if let Some(text) = request.values.get("address.text").filter(|it| !it.trim().is_empty()) {
        super::relocation::check_is_no_move(api, resident, text.trim()).await?;
    }
    let completed = super::relocation::with_one_door(api, request).await?;
    let operations = operations(&api.replica.machine().read(), &completed, now_us)?;
    let correction_id = store(api, operations, [resident, reason], now_us).await?;
    let record = record(&api.replica.machine().read(), resident, caller.class);
    Ok(ResidentRecord { correction_id, ..record })
}

pub async fn undo(api: &IngestApi, id: u64, consent: Consent) -> Result<ImportReceipt, Status> {
    if receipt::read(api, id).await?.kind != "correction" {
        return Err(invalid(format!("import {id} is no correction")));
    }
    super::undo::run(api, id, consent).await
}
