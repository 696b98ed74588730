//! `hearth model tag` and `hearth model alias`.

use crate::ignored_options::ActorOption as _;
use client::{Client, rpc};
use proto::hearth::{ModelVersion, SetModelAliasRequest, SetModelTagsRequest};

#[derive(Debug, clap::Args)]
pub(crate) struct TagArgs {
    name: String,
    version: String,
    /// KEY=VALUE sets a tag, and KEY= removes it
    #[arg(required = true, value_name = "KEY=VALUE", value_parser = parse_tag)]
    tags: Vec<(String, String)>,
    /// Who acts
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct AliasArgs {
    name: String,
    alias: String,
    #[arg(required_unless_present = "remove")]
    version: Option<String>,
    /// Removes the alias
    #[arg(long, conflicts_with = "version")]
    remove: bool,
    /// Who acts
    #[arg(long, actor_or_user = "operator")]
    actor: String,
    /// The reason, which is recorded in the history.
    #[arg(long, default_value = "")]
    reason: String,
}

pub(super) fn parse_tag(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

pub(super) async fn tag(client: &Client, args: TagArgs) -> anyhow::Result<ModelVersion> {
    let TagArgs { name, version, tags, actor } = args;
    let request = SetModelTagsRequest { name, version, tags: tags.into_iter().collect(), actor };
    Ok(rpc!(client, models_client.set_tags(request)).await?)
}

pub(super) async fn alias(client: &Client, args: AliasArgs) -> anyhow::Result<ModelVersion> {
    let AliasArgs { name, alias, version, remove, actor, reason } = args;
    let version = version.filter(|_| !remove).unwrap_or_default();
    let request = SetModelAliasRequest { name, alias, version, actor, reason };
    Ok(rpc!(client, models_client.set_alias(request)).await?)
}
