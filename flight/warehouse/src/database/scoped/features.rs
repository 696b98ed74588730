//! Calls of `features_at` for a caller who sees a part of the data, as steps before the statement.

use schema::Class;
use schema::sql::identifier;
use serde::{Deserialize, Serialize};

use super::{Step, copies::sees_entity};
use crate::{
    Error, Sight,
    point_in_time::Apart,
    restricted::{restricted_entities, without_keys},
};

const FEATURES: &str =
    "features_at: features are made of health, income and readings, which you do not see";

/// One call as SQL. The node writes it, since it has the feature views.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::database) struct FeatureTable {
    pub(super) table: String,
    pub(super) list: String,
    made_list: String,
    entity: String,
    sql: String,
}

impl FeatureTable {
    /// Features of the past are made of all that was recorded of those whom the caller sees.
    pub(in crate::database) fn of(call: &Apart, sight: &Sight) -> Self {
        let entity = call.entity.as_str();
        let seen = sight.regions.as_ref().map(|regions| sees_entity("entity", entity, regions));
        Self {
            table: call.table.clone(),
            list: call.list.clone(),
            made_list: call.made_list(),
            entity: entity.to_owned(),
            sql: call.features_sql(seen.as_deref().unwrap_or("true")),
        }
    }
}

/// `lists` are the calls' lists, rewritten to read the caller's copies.
pub(super) fn steps(
    sight: &Sight,
    calls: &[FeatureTable],
    lists: Vec<String>,
) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for (call, list) in calls.iter().zip(lists) {
        if sight.class < Class::Sensitive {
            return Err(Error::denied(FEATURES.to_owned()));
        }
        let list = match restricted_entities(&call.entity).filter(|_| sight.hides_restricted) {
            Some(keys) => without_keys(&format!("({list}\n)"), &keys),
            None => list,
        };
        let made = identifier(&call.made_list);
        steps.push(Step::Text(format!("CREATE TEMP TABLE {made} AS {list}")));
        steps.push(Step::Features(call.table.clone(), call.sql.clone()));
    }
    Ok(steps)
}
