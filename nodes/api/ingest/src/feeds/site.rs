//! Declares and lists the site's own columns and tables.

use authorization::Api;
use authorization::caller::current;
use authorization::reading::catch_up;
use authorization::status::{from_raft, from_refusal};
use proto::hearth::{ChangeSiteRequest, DeclareColumnsRequest, SiteDeclarations};
use schema::site::{
    COLUMNS_MAX, Change, Site, SiteColumn, SiteTable, ValueType, parse_word, word_of,
};
use schema::{civil, dictionary};
use state::Command;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

const RECORDED_WITHIN: Duration = Duration::from_secs(3);
/// Beginnings of the names of hearth's and DuckDB's own tables.
const RESERVED: [&str; 9] =
    ["v_", "hearth", "duckdb_", "pg_", "sqlite_", "pragma_", "portrait", "sensor_event", "site_"];

schema::messages! {
    site_columns_wrong(most):
        "give up to {most} columns to declare, all with one actor",
        zh: "请给出至多 {most} 个要声明的列，且操作人须相同";
}

/// As this node knows it.
pub(super) fn current_site(api: &Api) -> Arc<Site> {
    Arc::clone(api.replica.machine().read().rows().site())
}

pub async fn latest_site(api: &Api) -> Result<Arc<Site>, Status> {
    catch_up(&api.replica).await?;
    Ok(current_site(api))
}

pub(super) async fn list(api: &Api) -> Result<SiteDeclarations, Status> {
    let tables = latest_site(api).await?.tables.iter().map(SiteTable::declaration).collect();
    Ok(SiteDeclarations { tables })
}

pub(super) async fn change(
    api: &Api,
    request: ChangeSiteRequest,
) -> Result<SiteDeclarations, Status> {
    let (site, actor) = (latest_site(api).await?, current().acts_as(&request.actor));
    commit(api, vec![permitted(api, &site, request)?], &actor).await?;
    list(api).await
}

/// A refused column is found before any is declared.
pub(super) async fn declare_columns(
    api: &Api,
    DeclareColumnsRequest { columns }: DeclareColumnsRequest,
) -> Result<SiteDeclarations, Status> {
    let wrong = || proto::status(tonic::Code::InvalidArgument, site_columns_wrong(COLUMNS_MAX));
    let actor = columns.first().map_or_default(|it| it.actor.clone());
    if columns.len() > COLUMNS_MAX || columns.iter().any(|it| it.actor != actor) {
        return Err(wrong());
    }
    let mut site = Arc::unwrap_or_clone(latest_site(api).await?);
    let mut changes = Vec::new();
    for request in columns {
        let change = permitted(api, &site, request)?;
        if !matches!(change, Change::Column { .. }) {
            return Err(wrong());
        }
        let differs = api.replica.machine().read().registers().try_site_change(&mut site, &change);
        if differs.map_err(from_refusal)? {
            changes.push(change);
        }
        tokio::task::yield_now().await;
    }
    let actor = current().acts_as(&actor);
    commit(api, changes, &actor).await?;
    list(api).await
}

/// Returns when SQL on this node knows the changes.
pub async fn commit(api: &Api, changes: Vec<Change>, actor: &str) -> Result<(), Status> {
    let is_vector = |it: &Change| matches!(it, Change::Column { column, .. } if matches!(column.kind, ValueType::Vector(_)));
    if changes.iter().any(is_vector) {
        api.replica.until_upgraded().await.map_err(|error| from_raft(&error))?;
    }
    let mut index = 0;
    for change in changes {
        let command = Command::ChangeSite { change: Box::new(change), actor: actor.to_owned() };
        index = api.commit(&command).await?.0;
    }
    api.replica.recorded(index, RECORDED_WITHIN).await;
    Ok(())
}

/// The change that a request asks for, if its name is free and the caller's class and roles allow it.
pub fn permitted(api: &Api, site: &Site, request: ChangeSiteRequest) -> Result<Change, Status> {
    let (before, field) = (site.field(&request.name).map(|it| it.2), request.name.clone());
    let change = parse(site, request).map_err(Status::invalid_argument)?;
    if before.is_none() {
        check_name(api, &change).map_err(Status::invalid_argument)?;
    }
    // Otherwise a caller could lower the class, or drop and declare again, and then read the values.
    if let Some(class) = before.filter(|class| *class > current().class) {
        return Err(Status::permission_denied(format!(
            "{field} is {}, above your class",
            word_of(&class)
        )));
    }
    if let Some(table) = site.table(change.table())
        && matches!(&change, Change::Limit { role, .. } if *role != table.role)
        && current().closed_tables(site).contains(&table.name)
    {
        return Err(Status::permission_denied(format!(
            "only who reads {field} can change its role"
        )));
    }
    Ok(change)
}

fn parse(site: &Site, request: ChangeSiteRequest) -> Result<Change, String> {
    if let Some(limits) = request.limits.clone() {
        let rest = ChangeSiteRequest {
            name: String::new(),
            actor: String::new(),
            limits: None,
            ..request
        };
        if rest != ChangeSiteRequest::default() {
            return Err("limits are set by a request of their own".to_owned());
        }
        let [role, region] =
            [limits.role, limits.region].map(|it| Some(it).filter(|it| !it.is_empty()));
        return Ok(Change::Limit { table: request.name, role, region });
    }
    let ChangeSiteRequest { name, drop, title, class, value_type, headings, about, key, .. } =
        request;
    let (table, column) = match name.split_once('.') {
        Some((table, column)) => (table.to_owned(), Some(column.to_owned())),
        None => (name.clone(), None),
    };
    if drop {
        return Ok(Change::Drop { table, column });
    }
    let class = parse_word(&class).map_err(|why| format!("class: {why}"))?;
    let known =
        site.column(&name).map(|it| &it.1.title).or_else(|| Some(&site.table(&name)?.title));
    let title =
        if title.is_empty() { known.or(column.as_ref()).unwrap_or(&table).clone() } else { title };
    match column {
        Some(name) if about.is_empty() && key.is_empty() => {
            let kind = value_type.parse::<ValueType>().map_err(|why| format!("type: {why}"))?;
            Ok(Change::Column { table, column: SiteColumn { name, title, kind, class, headings } })
        }
        None if value_type.is_empty() && headings.is_empty() => Ok(Change::Table {
            name,
            title,
            about,
            class,
            key: Some(key).filter(|key| !key.is_empty()),
        }),
        _ => Err(
            "a column is written TABLE.COLUMN and has a type; only a table has a subject and a key"
                .to_owned(),
        ),
    }
}

/// Refuses a new name that built-in tables, views or reports use.
fn check_name(api: &Api, change: &Change) -> Result<(), String> {
    let (name, user) = match change {
        Change::Drop { .. } | Change::Limit { .. } => return Ok(()),
        Change::Table { name, .. } => {
            let is_taken = RESERVED.iter().any(|start| name.starts_with(start))
                || api.replica.warehouse().relations().iter().any(|it| it.name == *name);
            (name, is_taken.then(|| "a built-in table".to_owned()))
        }
        Change::Column { table, column } => {
            let Some(built_in) = civil::table(table) else { return Ok(()) };
            // Declarations that were valid before a table gained columns stay valid.
            let mut taken = column.names().filter_map(|it| dictionary::column_of(built_in, it));
            if let Some(at) = taken.find(|at| *at < built_in.original_width()) {
                return Err(format!(
                    "{table}.{} already has this name or heading",
                    built_in.columns[at].name
                ));
            }
            let report = reports::catalogue()
                .iter()
                .find(|it| warehouse::would_capture(&it.sql, table, &column.name));
            let view =
                warehouse::captured_view(table, &column.name).map(|it| format!("the view {it}"));
            (&column.name, report.map(|it| format!("the report {}", it.id)).or(view))
        }
    };
    user.map_or(Ok(()), |user| {
        Err(format!("{user} uses the name {name}: take another, such as own_{name}"))
    })
}
