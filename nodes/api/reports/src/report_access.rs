//! Decides how a report runs for a caller, from the columns that its SQL needs. Rendering and listing both ask here.

use crate::library::Named;
use crate::messages;
use crate::names::SavedNames;
use crate::rendering::sight_of;
use access::{Caller, Right};
use authorization::Api;
use authorization::api::now;
use parking_lot::Mutex;
use reports::{Audience, Fewest, OwnRights, Report};
use schema::Class;
use std::collections::BTreeMap;
use warehouse::{Error, Lineage, Sight, as_analysis, for_columns, write_out};

/// Callers of `metrics(...)` can make any number of statements.
const LINEAGES_MAX: usize = 1024;

#[derive(Debug)]
pub struct Plan {
    pub audience: Audience,
    /// What the report's SQL reads.
    pub(super) sight: Sight,
    /// Columns of its result that read "not shown".
    pub(super) withheld: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    Render,
    Select,
}

/// Refuses a report that the caller cannot use in this way.
pub(super) async fn check_use(
    api: &Api,
    caller: &Caller,
    named: &Named<'_>,
    way: Use,
) -> Result<(), Error> {
    let report = &named.report;
    if !named.authors.is_empty() {
        let sight = sight_of(api, caller);
        report
            .inputs
            .keys()
            .try_for_each(|table| sight.check_table(&api.replica.warehouse().site(), table))?;
    }
    if way == Use::Render || !caller.free_sql || named.is_generated {
        return plan(api, caller, named).await.map(drop);
    }
    lineage(api, report, Audience::All, caller.class).await?.check(caller.class)
}

pub async fn plan(api: &Api, caller: &Caller, named: &Named<'_>) -> Result<Plan, Error> {
    caller.may(Right::SeeFigures).map_err(Error::denied)?;
    let mut sight = Sight { free_sql: true, ..sight_of(api, caller) };
    sight.hides_restricted &= !includes_restricted(&named.report);
    match named.authors.iter().min_by_key(|author| sql_class(api, caller, author)) {
        Some(author) => custom(api, caller, &named.report, author, sight).await,
        // Its parameter `region` limits a shipped report.
        None => shipped(api, caller, named, Sight { regions: None, ..sight }).await,
    }
}

pub(super) fn includes_restricted(report: &Report) -> bool {
    !report.is_custom && report.own_rights.as_ref().is_some_and(|it| it.includes_restricted)
}

/// At a city, a report about one district or a part of it reads only that district, as it does there. A column that a
/// district does not publish is withheld, or the report is refused: figures from it would count that district as zero.
pub(super) async fn within_published(
    api: &Api,
    named: &Named<'_>,
    mut plan: Plan,
    region: Option<&String>,
) -> Result<Plan, Error> {
    let Some(city) = api.replica.warehouse().city() else { return Ok(plan) };
    let snapshot = city.snapshot();
    if plan.sight.regions.is_none() {
        plan.sight.regions = region.and_then(|it| snapshot.district_of(it)).map(|it| vec![it]);
    }
    // That table has a row for each district that publishes too little.
    if !named.report.is_custom && named.report.inputs.contains_key(warehouse::city::PAID_TWICE) {
        return Ok(plan);
    }
    let regions = plan.sight.regions.as_deref();
    let needs = lineage(api, &named.report, plan.audience, snapshot.ceiling(regions)).await?;
    let can_withhold =
        plan.audience == Audience::All && !named.is_generated && needs.rows.is_empty();
    if !(can_withhold || needs.all().is_empty()) {
        return Err(snapshot.unpublished(regions, &named.report.id, &needs.all()));
    }
    plan.withheld.extend(needs.columns.into_iter().map(|(column, _)| column));
    Ok(plan)
}

/// The class up to which an author has free SQL in the caller's regions.
fn sql_class(api: &Api, caller: &Caller, author: &str) -> Option<Class> {
    let now_us = now(api);
    api.replica.machine().read().access().sql_class(author, &caller.area, now_us)
}

async fn shipped(
    api: &Api,
    caller: &Caller,
    named: &Named<'_>,
    sight: Sight,
) -> Result<Plan, Error> {
    let report = &*named.report;
    if caller.area.prefixes().is_some() && report.parameter("region").is_none() {
        return Err(Error::denied(messages::report_district_wide(
            &report.id,
            caller.area.to_string(),
        )));
    }
    let needs = lineage(api, report, Audience::All, caller.class).await?;
    let dependent = needs.columns.iter().map(|(column, _)| column.clone());
    let raised = Sight { class: Class::Sensitive, ..sight.clone() };
    let applies = |own: &&OwnRights| {
        caller.class >= own.class
            && Right::named(&own.right).is_some_and(|right| caller.may(right).is_ok())
    };
    if let Some(own) = report.own_rights.as_ref().filter(applies) {
        let withheld = dependent.filter(|column| !own.discloses(column)).collect();
        return Ok(Plan { audience: Audience::All, sight: raised, withheld });
    }
    // A measure above the caller's class is of more use protected than withheld.
    let is_exact = if named.is_generated { needs.all().is_empty() } else { needs.rows.is_empty() };
    if caller.class >= Class::Personal && is_exact {
        return Ok(Plan { audience: Audience::All, sight, withheld: dependent.collect() });
    }
    figures(caller, report, raised, &needs)
}

/// For a reader without SQL, a saved report reads nothing that its author could not.
async fn custom(
    api: &Api,
    caller: &Caller,
    report: &Report,
    author: &str,
    sight: Sight,
) -> Result<Plan, Error> {
    let ceiling = if caller.free_sql { Some(caller.class) } else { sql_class(api, caller, author) };
    let ceiling = ceiling.ok_or_else(|| {
        Error::denied(format!(
            "{} runs with the rights of its author {author}, who has no free_sql for {}",
            report.id, caller.area
        ))
    })?;
    let is_exact = caller.free_sql || caller.class >= Class::Personal;
    let (audience, class) = if is_exact {
        (Audience::All, ceiling.min(caller.class))
    } else {
        (Audience::Figures(Fewest::default()), ceiling)
    };
    let needs = lineage(api, report, audience, class).await?;
    if !needs.all().is_empty() {
        let (id, names) = (&report.id, needs.all().names());
        return Err(if class == caller.class {
            needs.all().refusal(id, class)
        } else {
            Error::denied(format!("{id} needs {names}, above the class of its author {author}"))
        });
    }
    let sight = Sight { class, ..sight };
    if is_exact {
        Ok(Plan { audience, sight, withheld: Vec::new() })
    } else {
        figures(caller, report, sight, &needs)
    }
}

/// Aggregates with small cells hidden, if the report declares any.
fn figures(caller: &Caller, report: &Report, sight: Sight, needs: &Lineage) -> Result<Plan, Error> {
    let audience = Audience::Figures(Fewest::default());
    match report.check_audience(audience) {
        Ok(()) => Ok(Plan { audience, sight, withheld: Vec::new() }),
        Err(why) if needs.all().is_empty() => Err(Error::denied(why.to_string())),
        Err(_) => Err(needs.all().refusal(&report.id, caller.class)),
    }
}

pub(super) async fn lineage(
    api: &Api,
    report: &Report,
    audience: Audience,
    class: Class,
) -> Result<Lineage, Error> {
    /// Shipped reports never change, and a list needs all of them.
    static SHIPPED: Mutex<BTreeMap<(String, Class), Lineage>> = Mutex::new(BTreeMap::new());
    if class == Class::Sensitive {
        return Ok(Lineage::default());
    }
    let key = (as_analysis(&report.id, report.sql_for(audience)), class);
    if let Some(known) = SHIPPED.lock().get(&key) {
        return Ok(known.clone());
    }
    let sql = for_columns(write_out(&key.0, &SavedNames(api), "")).await?;
    let lineage = api.replica.warehouse().analytics().lineage(&sql, class).await?;
    if !report.is_custom {
        let mut known = SHIPPED.lock();
        if known.len() >= LINEAGES_MAX {
            known.clear();
        }
        known.insert(key, lineage.clone());
    }
    Ok(lineage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_rights_name_rights_and_columns_that_exist() {
        for report in reports::catalogue() {
            let Some(own) = &report.own_rights else { continue };
            assert!(Right::named(&own.right).is_some(), "{}", report.id);
            for shown in &own.shows {
                assert!(
                    report.columns.iter().chain(&report.facts).any(|it| it.name == *shown),
                    "{}: {shown}",
                    report.id
                );
            }
        }
    }
}
