//! What the site's own columns and tables say of a resident, their household and their home.

use crate::gather::cut;
use crate::row::Row;
use proto::hearth::PersonSiteValue;
use registers::Rows;
use schema::calendar::DAY_US;
use schema::site::{FIELD, ITEM, SiteColumn, SiteTable};
use schema::{CellRef, Zone, civil, utc};
use warehouse::{Portrait, SiteValues};

/// Of a table with several rows for one subject.
const VALUES_MAX: usize = 20;

pub(crate) fn gather(rows: &Rows, head: &Portrait, zone: &Zone) -> Vec<SiteValues> {
    let of_table = |table: &SiteTable| {
        let subject = match table.about.as_str() {
            "resident" => &head.resident,
            "household" => head.household.as_ref()?,
            "dwelling" => head.dwelling.as_ref()?,
            "building" => head.building.as_ref()?,
            _ => return None,
        };
        let stored = rows.with_first_key(
            civil::table(table.register())?,
            subject.first()?.as_text()?,
            usize::MAX,
        );
        let listed = (table.is_own() && !table.has_own_key).then(|| SiteValues {
            field: table.name.clone(),
            title: table.title.clone(),
            class: table.class,
            values: of_field(&stored, &table.name).map(|_| true.to_string()).collect(),
            is_hidden: false,
        });
        let columns = table.columns.iter().map(|column| values(table, column, &stored, zone));
        Some(listed.into_iter().chain(columns).collect::<Vec<_>>())
    };
    rows.site()
        .tables
        .iter()
        .filter(|it| it.role.is_none())
        .filter_map(of_table)
        .flatten()
        .collect()
}

fn of_field<'a>(stored: &'a [Row], field: &'a str) -> impl Iterator<Item = &'a Row> {
    stored.iter().filter(move |row| row[FIELD].as_text() == Some(field))
}

fn values(table: &SiteTable, column: &SiteColumn, stored: &[Row], zone: &Zone) -> SiteValues {
    let (field, key) = (table.field(column), table.own_key().filter(|key| *key != column));
    let labelled = |row: &Row| {
        let Some(key) = key else { return text(column, row, zone) };
        let key_field = table.field(key);
        let label = of_field(stored, &key_field).find(|it| it[ITEM] == row[ITEM])?;
        Some(format!("{}: {}", text(key, label, zone)?, text(column, row, zone)?))
    };
    let mut values: Vec<String> = of_field(stored, &field).filter_map(labelled).collect();
    values.sort_unstable_by(|one, other| other.cmp(one));
    let more = cut(&mut values, VALUES_MAX);
    values.extend((more > 0).then(|| format!("… (+{more})")));
    let title = if table.is_own() {
        format!("{} · {}", table.title, column.title)
    } else {
        column.title.clone()
    };
    let class = key.map_or(column.class, |key| key.class.max(column.class));
    SiteValues { field, title, class, values, is_hidden: false }
}

fn text(column: &SiteColumn, row: &Row, zone: &Zone) -> Option<String> {
    Some(match column.kind.typed(row.get(column.kind.position())?.into()) {
        CellRef::Text(_) if matches!(column.kind, schema::site::ValueType::Vector(_)) => {
            return None;
        }
        CellRef::Text(text) => text.to_owned(),
        CellRef::Bool(truth) => truth.to_string(),
        CellRef::Date(day) => {
            utc::text(i64::from(day).saturating_mul(DAY_US)).split('T').next()?.to_owned()
        }
        CellRef::Time(at_us) => zone.text(at_us),
        other => other.as_number()?.to_string(),
    })
}

pub(crate) fn message(each: &SiteValues) -> PersonSiteValue {
    let SiteValues { field, title, values, is_hidden, .. } = each.clone();
    PersonSiteValue { field, title, values, above_class: is_hidden }
}
