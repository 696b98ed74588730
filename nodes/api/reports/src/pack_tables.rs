//! A pack's `tables.toml`, which has the options of `hearth site table`, `column` and `limit`.

use authorization::Api;
use authorization::caller::current;
use authorization::status::from_refusal;
use ingest_api::feeds::site::permitted;
use proto::hearth::{ChangeSiteRequest, SiteLimits};
use schema::site::{Change, Site, SiteTable};
use schema::sql::identifier;
use serde::Deserialize;
use tonic::Status;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Tables {
    table: Vec<Table>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Table {
    name: String,
    title: String,
    about: String,
    class: String,
    key: String,
    role: String,
    region: String,
    columns: Vec<Column>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Column {
    name: String,
    title: String,
    r#type: String,
    /// The table's by default.
    class: Option<String>,
    headings: Vec<String>,
}

impl Table {
    fn requests(self) -> Vec<ChangeSiteRequest> {
        let Self { name, title, about, class, key, role, region, columns } = self;
        let named = |name: &str| ChangeSiteRequest {
            name: name.to_owned(),
            ..ChangeSiteRequest::default()
        };
        let mut all = Vec::new();
        // Without these keys, the columns are added to an existing table.
        if columns.is_empty() || [&title, &about, &key].iter().any(|it| !it.is_empty()) {
            all.push(ChangeSiteRequest { title, about, key, class: class.clone(), ..named(&name) });
        }
        // The role comes before the columns, so that an interrupted installation leaves nothing open to fill.
        if !role.is_empty() {
            let limits = SiteLimits { role: role.clone(), region: String::new() };
            all.push(ChangeSiteRequest { limits: Some(limits), ..named(&name) });
        }
        all.extend(columns.into_iter().map(|column| ChangeSiteRequest {
            title: column.title,
            value_type: column.r#type,
            class: column.class.unwrap_or_else(|| class.clone()),
            headings: column.headings,
            ..named(&format!("{name}.{}", column.name))
        }));
        if !region.is_empty() {
            all.push(ChangeSiteRequest {
                limits: Some(SiteLimits { role, region }),
                ..named(&name)
            });
        }
        all
    }
}

/// The declarations after installing a file, and the changes that lead there.
pub(super) fn plan(api: &Api, before: &Site, text: &str) -> Result<(Site, Vec<Change>), Status> {
    let tables: Tables = schema::text::from_toml(text)
        .map_err(|why| proto::status(tonic::Code::InvalidArgument, why))?;
    let (mut site, mut changes) = (before.clone(), Vec::new());
    for mut request in tables.table.into_iter().flat_map(Table::requests) {
        let name = request.name.clone();
        // A limit that the site has added stays.
        if let (Some(limits), Some(table)) = (&mut request.limits, site.table(&name)) {
            for (new, old) in [(&mut limits.role, &table.role), (&mut limits.region, &table.region)]
            {
                if new.is_empty() {
                    *new = old.clone().unwrap_or_default();
                }
            }
        }
        let change = permitted(api, &site, request)
            .map_err(|why| Status::new(why.code(), format!("{name:.128}: {}", why.message())))?;
        let differs = api.replica.machine().read().registers().try_site_change(&mut site, &change);
        if differs.map_err(from_refusal)? {
            current().may_call("/hearth.v1.Feeds/ChangeSite").map_err(from_refusal)?;
            changes.push(change);
        }
    }
    Ok((site, changes))
}

/// A WITH clause that gives new and changed tables their future columns.
pub(super) fn stand_ins(before: &Site, after: &Site) -> String {
    let stand_in = |table: &SiteTable| {
        let column =
            |(name, kind)| format!("NULL::{} AS {}", warehouse::sql_type(kind), identifier(name));
        let columns: Vec<String> = table.layout().into_iter().map(column).collect();
        format!("{} AS (SELECT {})", identifier(&table.name), columns.join(", "))
    };
    let changed = after.tables.iter().filter(|table| before.table(&table.name) != Some(table));
    let all: Vec<String> = changed.map(stand_in).collect();
    if all.is_empty() { String::new() } else { format!("WITH {}\n", all.join(", ")) }
}
