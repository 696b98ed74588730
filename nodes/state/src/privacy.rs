//! Restriction and erasure of a person, across all parts of the state.

use crate::migrate::old;
use crate::{Command, State};
use registers::check_request;
use schema::lake::{LakeFile, Seal};
use schema::personal::{ErasedTexts, Erasure};
use schema::retention::DataKind;
use schema::{At, EntityKind, Refusal};
use std::collections::BTreeSet;

/// Keeps out results that were computed before a restriction or an erasure and arrive after it, and whatever a
/// legal hold forbids.
pub(crate) fn withhold(state: &State, command: &mut Command) -> Result<(), Refusal> {
    crate::legal_holds::enforce(state, command)?;
    let is_erased = |key: &str| state.erasures().get(key).is_some();
    let entity = match command {
        Command::StoreScores(batch) => {
            let kind = batch.entity_kind;
            batch.scores.retain(|score| !state.is_withheld(kind, &score.entity));
            return Ok(());
        }
        Command::StoreScoresWithBases(batch, bases) => {
            let kind = batch.entity_kind;
            let pairs = std::mem::take(&mut batch.scores).into_iter().zip(std::mem::take(bases));
            (batch.scores, *bases) =
                pairs.filter(|(score, _)| !state.is_withheld(kind, &score.entity)).unzip();
            return Ok(());
        }
        Command::RecordServed(scores) => {
            scores.retain(|score| !is_erased(&score.entity));
            return Ok(());
        }
        Command::RecordDecision(record) => &record.entity,
        Command::RecordReview(review) => &review.entity,
        Command::RecordOutcome { observed, .. } | Command::RecordNamedOutcome { observed, .. } => {
            &observed.entity
        }
        _ => return Ok(()),
    };
    if is_erased(entity) {
        return Err(Refusal::Precondition(format!("{entity} is erased")));
    }
    Ok(())
}

pub(crate) fn erase(state: &mut State, at: At, mut erasure: Erasure) -> Result<(), Refusal> {
    check_request(&erasure.key, &erasure.reason)?;
    complete(state, at, &mut erasure);
    let (key, homes) = (erasure.key.as_str(), state.homes());
    let dwellings: Vec<String> =
        erasure.open_stays().into_iter().map(|stay| stay.dwelling).collect();
    if dwellings
        .iter()
        .flat_map(|it| homes.residents_of_dwelling(it))
        .any(|it| it != key && state.lives_here(it))
    {
        return Err(Refusal::Precondition(format!(
            "somebody has just moved in with {key}: ask again"
        )));
    }
    let devices = dwellings.iter().flat_map(|it| homes.devices_of_dwelling(it));
    let devices: Vec<String> = devices.map(str::to_owned).collect();
    let worn = homes.devices_naming(key).into_iter().map(str::to_owned);
    let measuring: Vec<String> = devices.iter().cloned().chain(worn).collect();
    let claims = state.subsidies.claims.of(key).map(|claim| claim.id.as_str());
    let applications = homes.subsidies_of(key).chain(claims);
    let mut entities: Vec<_> = applications.map(|id| ("subsidy", id.to_owned())).collect();
    entities.extend(["resident", "health_summary"].map(|table| (table, key.to_owned())));
    entities.extend(dwellings.iter().map(|it| ("dwelling", it.clone())));
    entities.extend(measuring.iter().map(|it| ("device", it.clone())));
    let texts = state.erased_texts();
    if texts >= ErasedTexts::OfRecords {
        crate::free_text::erase(state, key);
    }
    // Before the wearer goes, or the history would get a version with the texts that no longer leads to the person.
    if texts >= ErasedTexts::OfDevices {
        state.write_registers(at, |it| it.erase_device_texts(&measuring));
    }
    entities.extend(state.write_registers(at, |it| it.erase(&erasure, &measuring)));
    erase_entities(state, &entities);
    if !old::ERASURE_KEEPS_MENTIONS.applies(state.level) {
        state.write_registers(at, |it| it.blank_mentions(key));
    }
    state.subsidies.claims.dossiers.erase(|it| it == key);

    for (case, _) in crate::positions::of_resident(state, key) {
        state.desk.positions.remove(&case);
    }
    let relatives = state.registers.take_withdrawn_consents();
    let places = [dwellings.as_slice(), &devices].concat();
    state.write_cases(|cases| {
        cases.settle_consents(at, &relatives);
        cases::erase(cases, at, key, &places);
    });
    state.changes.cases.retain(|row| !row.iter().any(|cell| cell.as_text() == Some(key)));
    state.once.erase(key, &places);
    state.desk.handovers.erase(key);
    state.desk.evacuations.erase(key);
    state.city.transfers.erase(key);
    let slot = |kind, key: &String| state.features.find(kind, key).map(|slot| slot as u32);
    let slots: Vec<u32> = devices.iter().filter_map(|it| slot(EntityKind::Device, it)).collect();
    for dwelling in &dwellings {
        let Some(home) = slot(EntityKind::Dwelling, dwelling) else { continue };
        let has_open_case = state.cases.alerts.open_of(dwelling).next().is_some();
        rules::erase_home(&mut state.monitor.conditions, home, &slots, has_open_case);
    }
    state.recent.erase(&measuring);
    // The row of a home or of a declared table may have the person's values too.
    state.captures = scores::Captures::default();
    if let Some(resident) = slot(EntityKind::Resident, &erasure.key) {
        rules::body_sensors::erase_wearer(&mut state.monitor.conditions, resident);
    }
    for key in state.registers.imports.duplicates_of(key) {
        let (actor, reason) = (erasure.actor.clone(), erasure.reason.clone());
        erase(state, at, Erasure { key, actor, reason, ..Erasure::default() })?;
    }
    state.changes.erase(erasure, texts);
    Ok(())
}

/// Documents say who somebody is, so they go when the person is forgotten.
pub(crate) fn forget_documents(state: &mut State, keys: &[String]) {
    let duplicates = keys.iter().flat_map(|key| state.registers.imports.duplicates_of(key));
    let all: BTreeSet<String> = duplicates.chain(keys.iter().cloned()).collect();
    state.subsidies.claims.dossiers.erase(|it| all.contains(it));
    for key in &all {
        state.city.transfers.erase(key);
    }
}

/// Dates an erasure and adds the previous one, which a node that was down may have missed.
fn complete(state: &State, at: At, erasure: &mut Erasure) {
    (erasure.log_index, erasure.time_us) = (at.index, at.time_us.max(erasure.time_us));
    let Erasure { key, own, .. } = erasure;
    for stay in &mut own.stays {
        stay.last_index = stay.last_index.min(at.index);
    }
    if let Some(previous) = state.erasures().get(key) {
        own.stays.extend_from_slice(&previous.own.stays);
        own.households.extend_from_slice(&previous.own.households);
    }
    own.stays.sort();
    own.stays.dedup();
    own.households
        .retain(|it| state.homes().residents_of_household(it).iter().all(|member| member == key));
}

/// Drops the features, scores and decisions of entities, given by table and key.
fn erase_entities(state: &mut State, entities: &[(&str, String)]) {
    for (table, key) in entities {
        state.desk.tasks.signs.erase(key);
        for kind in EntityKind::ALL.into_iter().filter(|kind| kind.table_name() == *table) {
            state.features.erase(kind, key);
            if let Some(scores) = &mut state.scoring.scores.all {
                scores.erase(kind, key);
            }
        }
    }
    let keys: BTreeSet<&str> = entities.iter().map(|(_, key)| key.as_str()).collect();
    state
        .ledger
        .evict(!old::ERASURE_KEEPS_RECORDS.applies(state.level), |entity| keys.contains(entity));
    // The leader may have read the erased readings already.
    state.views_changed |= state.features.cancel_backfill();
}

pub(crate) fn seal_month(state: &mut State, at: At, seal: &Seal) -> Result<(), Refusal> {
    state.seals.seal(at, seal, &mut state.changes)?;
    // Its files may have been written before an erasure or a deletion.
    let deleted = state.retention.last_index(&[DataKind::Readings]);
    if state.erasures().last_index.max(deleted) >= seal.through.max(1) {
        state.registers.forgotten.erasures.lake_due = at.index;
    }
    Ok(())
}

pub(crate) fn rewrite_lake(
    state: &mut State,
    at: At,
    due: u64,
    file: Option<LakeFile>,
) -> Result<(), Refusal> {
    let erasures = &mut state.registers.forgotten.erasures;
    if due != erasures.lake_due {
        return Err(Refusal::Precondition("more readings were erased meanwhile".to_owned()));
    }
    erasures.lake_changed = at.index;
    match file {
        Some(file) => state.changes.append("lake_file", file.to_row(at)),
        None => erasures.lake_done = due,
    }
    if let Some(LakeFile { slice, .. }) = file.filter(LakeFile::is_tombstone)
        && state.retention.removed_files.insert((slice.from_us, slice.first_index))
    {
        state.seals.remove_file();
    }
    Ok(())
}
