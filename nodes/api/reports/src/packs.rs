//! Installs, removes and lists packs. Everything is validated before the first change is proposed.

use crate::catalogue::{LISTS, duplicates};
use crate::library::{Library, ON_TRIAL, REPORTS_FOLDER, TABLES_FILE, pack_of};
use crate::names::SavedNames;
use crate::names::{by, check_own_rights, inputs_sql};
use crate::pack_tables;
use crate::rendering::{Given, sight_of};
use authorization::Api;
use authorization::api::carry_out;
use authorization::caller::current;
use authorization::status::from_refusal;
use ingest_api::feeds::site;
use proto::hearth::{InstallPackRequest, PackEntry, PackList};
use saved::PackStep;
use state::Command;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;
use warehouse::{Error, Sight, as_analysis, for_columns, write_out};

pub(super) fn list(api: &Api, library: &Library) -> PackList {
    let entries = library.entries(api);
    let packs = library.packs.installed.iter().map(|(name, pack)| PackEntry {
        name: name.clone(),
        version: pack.version,
        owner: pack.owner.clone(),
        installed_us: pack.installed_us,
        reports: entries.iter().filter(|it| it.file.as_deref().map(pack_of) == Some(name)).count()
            as u32,
    });
    let warnings = library.broken.iter().map(|(name, why)| format!("{name} is not loaded: {why}"));
    PackList { packs: packs.collect(), warnings: warnings.collect() }
}

pub(super) async fn install(api: &Api, request: InstallPackRequest) -> Result<PackList, Status> {
    let InstallPackRequest { name, files, check_only } = request;
    sight_of(api, &current()).check_free_sql()?;
    let files: BTreeMap<_, _> = files.into_iter().map(normalized).collect::<Result<_, _>>()?;
    let (declared, tables) = (site::latest_site(api).await?, files.get(TABLES_FILE).cloned());
    let (step, library) = trial(api, &name, Some(files))?;
    let (site, changes) =
        pack_tables::plan(api, &declared, &tables.unwrap_or_default()).map_err(|why| {
            Status::new(why.code(), format!("{name}/{TABLES_FILE}: {}", why.message()))
        })?;
    let (library, stand_ins) = (Arc::new(library), pack_tables::stand_ins(&declared, &site));
    ON_TRIAL.scope(Arc::clone(&library), check_sql(api, (&library, &name), &stand_ins)).await?;
    if !check_only {
        let has_changes = !changes.is_empty();
        let interrupted = |why: Status| {
            let advice = "some of its tables may be declared: install it again to finish";
            if has_changes {
                Status::new(why.code(), format!("{}; {advice}", why.message()))
            } else {
                why
            }
        };
        let actor = current().acts_as(&format!("pack {name}"));
        site::commit(api, changes, &actor).await.map_err(interrupted)?;
        carry_out(api, &Command::StepPack(Box::new(step))).await.map_err(interrupted)?;
    }
    let mut listed = list(api, &library);
    listed.packs.retain(|pack| pack.name == name);
    let same = duplicates(api, &library).into_iter();
    listed
        .warnings
        .extend(same.map(|it| format!("duplicate {}: {}", it.kind, it.names.join(", "))));
    Ok(listed)
}

pub(super) async fn remove(api: &Api, name: &str) -> Result<PackList, Status> {
    sight_of(api, &current()).check_free_sql()?;
    site::latest_site(api).await?;
    let (step, library) = trial(api, name, None)?;
    carry_out(api, &Command::StepPack(Box::new(step))).await?;
    Ok(list(api, &library))
}

/// A file without the byte order mark and the line ends of Windows.
fn normalized((path, text): (String, String)) -> Result<(String, String), Status> {
    let stem = path.strip_prefix(REPORTS_FOLDER).unwrap_or(&path).strip_suffix(".toml");
    if path.len() > 128 || stem.is_none_or(|it| it.contains('/') || it.contains(char::is_control)) {
        return Err(Status::invalid_argument(format!(
            "{:.128}: a pack's files are NAME.toml and {REPORTS_FOLDER}NAME.toml, with paths of up to 128 bytes",
            path.escape_debug().to_string()
        )));
    }
    Ok((path, text.trim_start_matches('\u{feff}').replace("\r\n", "\n")))
}

/// The step and the library after it, unless it would break this pack or another.
fn trial(
    api: &Api,
    name: &str,
    files: Option<BTreeMap<String, String>>,
) -> Result<(PackStep, Library), Status> {
    let before = Library::of(api)?;
    let mut packs = before.packs.clone();
    let step = PackStep { name: name.to_owned(), files, revision: packs.revision, by: by() };
    let now = schema::At { index: 0, term: 0, time_us: replica::clock::now_us() };
    packs.step(now, step.clone()).map_err(from_refusal)?;
    let after = Library::new(packs)?;
    if let Some(why) = after.broken.get(name) {
        return Err(Status::invalid_argument(why));
    }
    if let Some((other, why)) = after.broken.iter().find(|it| !before.broken.contains_key(it.0)) {
        return Err(Status::failed_precondition(format!(
            "the pack {other} depends on {name}: {why}"
        )));
    }
    let is_reserved = |id: &str| id == "warnings" || LISTS.contains(&id);
    if let Some(entry) = after.entries(api).iter().find(|it| is_reserved(&it.id)) {
        return Err(Status::invalid_argument(format!("no report can be called {}", entry.id)));
    }
    Ok((step, after))
}

/// Has the database bind the pack's SQL with the installer's class. `stand_ins` defines the tables to come.
async fn check_sql(
    api: &Api,
    (library, name): (&Library, &str),
    stand_ins: &str,
) -> Result<(), Status> {
    let mut statements = Vec::new();
    for path in library.packs.installed.get(name).iter().flat_map(|pack| pack.files.keys()) {
        let file = format!("{name}/{path}");
        let probes = library.metrics().probes(&file).into_iter();
        statements.extend(probes.map(|(what, sql)| (format!("{file}, {what}"), sql)));
    }
    for (file, report) in library.written().filter(|(file, _)| pack_of(file) == name) {
        check_own_rights(report)?;
        statements.push((file.clone(), report.sql.clone()));
        statements.extend(inputs_sql(report).map(|sql| (format!("{file}, inputs"), sql)));
        match report.as_table(&Given::new(), replica::clock::now_us(), &api.zone()) {
            Ok(sql) => statements.push((file.clone(), sql)),
            Err(reports::Error::MissingParameter { .. }) => {}
            Err(why) => return Err(Status::invalid_argument(format!("{file}: {why}"))),
        }
    }
    // No row is read, and the role of a table applies to each reader later.
    let sight = Sight { closed_tables: Vec::new(), ..sight_of(api, &current()) };
    let reader = api.replica.warehouse().reader().seen_by(&sight);
    for (what, sql) in statements {
        let described = for_columns(async {
            let sql = write_out(&as_analysis(name, &sql), &SavedNames(api), "").await?;
            reader.describe(&format!("{stand_ins}{sql}")).await
        });
        described.await.map_err(|error: Error| {
            let status = Status::from(error);
            Status::new(status.code(), format!("{what}: {}", status.message()))
        })?;
    }
    Ok(())
}
