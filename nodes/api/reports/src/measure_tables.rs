//! The columns of the tables `metrics.FAMILY`. The warehouse turns a SELECT of one into a call of `metrics()`.

use crate::library::Library;
use crate::listed::{column_remark, declared_type, remark};
use crate::names::{by, find};
use authorization::Api;
use reports::semantic::Model;
use saved::By;
use schema::table::ColumnType;
use warehouse::{ColumnRole, METRICS, MeasureColumn};

/// Each level with its Chinese name.
const LEVELS: [(&str, &str); 3] = [("district", "区县"), ("street", "街道"), ("community", "社区")];

/// Each table with its remark.
pub(super) fn names(library: &Library) -> impl Iterator<Item = (String, String)> {
    let families = library.metrics().model().families().iter();
    families.map(|(name, it)| (format!("{METRICS}.{name}"), remark(&it.title.zh, &it.title.en)))
}

/// Nothing can be saved in their schema, unless the site uses it already. So no new view passes for such a table.
pub(super) fn is_reserved(api: &Api, name: &str) -> bool {
    let is_inside = |name: &str| matches!(name.split_once('.'), Some((METRICS, _)));
    let (state, anybody) = (api.replica.machine().read(), By { keeps_all: true, ..by() });
    is_inside(name) && !state.saved().seen_by(&anybody).any(|(name, _)| is_inside(name))
}

/// A view that had the name first keeps it.
pub(super) fn columns(api: &Api, library: &Library, family: &str) -> Option<Vec<MeasureColumn>> {
    let is_free = find(api, &format!("{METRICS}.{family}")).is_none();
    is_free.then(|| of_family(library.metrics().model(), family)).flatten()
}

fn of_family(model: &Model, family: &str) -> Option<Vec<MeasureColumn>> {
    let family = model.families().get(family)?;
    let own = model.family_columns(family).into_iter().filter_map(|column| {
        let (role, kind) = (role(model, &column.name)?, declared_type(&column));
        Some(MeasureColumn { remark: column_remark(&column), name: column.name, kind, role })
    });
    let own: Vec<_> = own.collect();
    let mut columns = vec![MeasureColumn {
        name: "period".to_owned(),
        kind: ColumnType::Date,
        remark: remark("日期", "Local day"),
        role: ColumnRole::Period,
    }];
    let text = |name, remark, role| MeasureColumn { name, kind: ColumnType::Text, remark, role };
    if model.has_region(family) {
        for (level, zh) in LEVELS {
            let code = remark(&format!("{zh}代码"), &format!("Code of the {level}"));
            let name = remark(zh, &format!("Name of the {level}"));
            columns.push(text(level.to_owned(), code, ColumnRole::Region(level)));
            columns.push(text(format!("{level}_name"), name, ColumnRole::RegionName(level)));
        }
    }
    // A site's dimension may be called like a level.
    columns.retain(|column| own.iter().all(|it| it.name != column.name));
    columns.extend(own);
    Some(columns)
}

fn role(model: &Model, name: &str) -> Option<ColumnRole> {
    if model.dimensions().contains_key(name) {
        Some(ColumnRole::Dimension)
    } else if model.measures().contains_key(name) {
        let is_ratio = model.additivity(name) == "ratio";
        Some(ColumnRole::Measure { is_flow: model.has_flow(name), is_ratio })
    } else {
        name.ends_with("_status").then_some(ColumnRole::Status)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_has_its_familys_measures_and_dimensions() {
        let model = reports::Metrics::shipped().unwrap().model();
        for (name, family) in model.families() {
            let columns = of_family(model, name).unwrap();
            let statuses = family.measures.iter().map(|it| format!("{it}_status"));
            for wanted in family.measures.iter().chain(&family.by).cloned().chain(statuses) {
                let found = columns.iter().filter(|it| it.name == wanted);
                assert_eq!(found.count(), 1, "{name}.{wanted}");
            }
        }
    }
}
