//! `hearth site`: columns and tables of the site's own.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_rows;
use clap::{Args, Subcommand};
use client::feeds_client;
use proto::hearth::{ChangeSiteRequest, GetSiteRequest, SiteLimits};
use schema::site::{Site, SiteTable};
use serde_json::{Value, json};

#[derive(Debug, Subcommand)]
pub(crate) enum SiteCommand {
    /// Adds a column to a built-in or a declared table, or changes it
    Column {
        /// Such as resident.veteran
        #[arg(value_name = "TABLE.COLUMN")]
        name: String,
        /// text, integer, number, boolean, date, timestamp or vector(LENGTH)
        #[arg(long = "type", value_name = "TYPE")]
        value_type: String,
        /// What else files call it; may be repeated
        #[arg(long = "heading")]
        headings: Vec<String>,
        #[command(flatten)]
        common: Common,
    },
    /// Adds a table, or changes it; `hearth site column` then adds its columns
    Table {
        /// Such as veterans
        name: String,
        /// What a row is about: resident, household, dwelling, building, device, organisation or nothing
        #[arg(long, default_value = "resident")]
        about: String,
        /// A column that tells rows apart; without it there is one row for each subject
        #[arg(long)]
        key: Option<String>,
        #[command(flatten)]
        common: Common,
    },
    /// Sets who reads a declared table; an option that is left out is lifted
    Limit {
        /// The table
        name: String,
        /// The only role that reads it, beside owners
        #[arg(long)]
        role: Option<String>,
        /// The column with each row's region code, in a table about nothing
        #[arg(long, value_name = "COLUMN")]
        region: Option<String>,
    },
    /// Removes a table or a column that has no values
    Drop {
        /// TABLE or TABLE.COLUMN
        name: String,
    },
    /// Lists what is declared
    List,
}

#[derive(Debug, Args)]
pub(crate) struct Common {
    /// Who may read it: open, internal, personal or sensitive
    #[arg(long)]
    class: String,
    /// What files, policies and portraits call it, such as 是否退役军人
    #[arg(long)]
    title: Option<String>,
    /// Who declares it
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

impl Common {
    fn request(self, name: String) -> ChangeSiteRequest {
        let Self { class, title, actor } = self;
        ChangeSiteRequest {
            name,
            class,
            title: title.unwrap_or_default(),
            actor,
            ..ChangeSiteRequest::default()
        }
    }
}

pub(crate) async fn run(command: SiteCommand, remote: &Remote) -> anyhow::Result<()> {
    let change = match command {
        SiteCommand::Column { name, value_type, headings, common } => {
            Some(ChangeSiteRequest { value_type, headings, ..common.request(name) })
        }
        SiteCommand::Table { name, about, key, common } => {
            Some(ChangeSiteRequest { about, key: key.unwrap_or_default(), ..common.request(name) })
        }
        SiteCommand::Drop { name } => {
            Some(ChangeSiteRequest { name, drop: true, ..ChangeSiteRequest::default() })
        }
        SiteCommand::Limit { name, role, region } => {
            let limits = Some(SiteLimits {
                role: role.unwrap_or_default(),
                region: region.unwrap_or_default(),
            });
            Some(ChangeSiteRequest { name, limits, ..ChangeSiteRequest::default() })
        }
        SiteCommand::List => None,
    };
    let client = remote.client()?;
    let declared = client.call(|channel| {
        let (change, mut feeds) = (change.clone(), feeds_client(channel));
        async move {
            let response = match change {
                Some(change) => feeds.change_site(change).await?,
                None => feeds.get_site(GetSiteRequest {}).await?,
            };
            Ok(response.into_inner())
        }
    });
    let rows: Vec<_> = Site::of(declared.await?.tables).tables.iter().flat_map(rows_of).collect();
    print_rows(remote.format, &["name", "type", "class", "title", "headings"], &rows);
    Ok(())
}

fn rows_of(table: &SiteTable) -> Vec<Vec<Value>> {
    let key: Vec<&str> = table.layout().iter().take(table.key_width()).map(|it| it.0).collect();
    let mut kind = format!("table by {}", key.join(", "));
    kind.extend(table.role.iter().map(|role| format!("; for the role {role}")));
    kind.extend(table.region.iter().map(|column| format!("; region in {column}")));
    let own = table.is_own().then(|| {
        vec![json!(table.name), json!(kind), json!(table.class), json!(table.title), json!("")]
    });
    let columns = table.columns.iter().map(|it| {
        vec![
            json!(table.field(it)),
            json!(schema::site::word_of(&it.kind)),
            json!(it.class),
            json!(it.title),
            json!(it.headings.join(", ")),
        ]
    });
    own.into_iter().chain(columns).collect()
}
