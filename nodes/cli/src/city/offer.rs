//! `hearth city offer`.

use super::handover::{Actor, Ending};
use super::{call, patiently};
use crate::analytics::pack;
use crate::args::Remote;
use crate::models::shipped;
use crate::terminal::output::{print_table, time_text};
use anyhow::Context as _;
use clap::{Args, Subcommand};
use client::{Client, city_client, reports_client, subsidies_client};
use models::Package;
use proto::hearth::{
    CityOffer, InstallPackRequest, ListOffersRequest, PushOfferRequest, PushPolicyRequest,
    ReadOfferRequest, StepOfferRequest,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const CHUNK_BYTES: usize = 1 << 20;
const SENT_WITHIN: Duration = Duration::from_mins(15);

type Pack = (String, BTreeMap<String, String>);

#[derive(Debug, Subcommand)]
pub(crate) enum OfferCommand {
    /// At the city: offers a model package, given as its folder
    Model(Source),
    /// At the city: offers the file of a policy
    Policy(Source),
    /// At the city: offers a pack of reports and definitions, given as for `hearth pack install`
    Pack(Source),
    /// Lists the offers, with where this district stands, or at the city where each does
    List,
    /// Writes what is offered to a new folder, to be read or tried before it is taken
    Fetch {
        id: String,
        #[arg(long)]
        out: PathBuf,
    },
    /// Pushes the model or policy, which somebody else then has to approve, or installs the pack
    Take {
        id: String,
        #[command(flatten)]
        by: Actor,
    },
    /// Tells the city that this district does not take it
    Decline(Ending),
    /// At the city: removes an offer. Districts keep what they have taken
    Withdraw { id: String },
}

#[derive(Debug, Args)]
pub(crate) struct Source {
    path: PathBuf,
    /// For the districts, such as the number of the notice
    #[arg(long, default_value = "")]
    note: String,
    #[command(flatten)]
    by: Actor,
}

pub(super) async fn run(command: OfferCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let step = |action: &str, id, reason, actor| {
        let request = StepOfferRequest { id, action: action.to_owned(), reason, actor };
        call(remote, request, |mut city, it| async move { city.step_offer(it).await })
    };
    let offers = match command {
        OfferCommand::Model(source) => {
            let content = Package::read_dir(&source.path)?.to_bytes();
            vec![push(&client, "model", source, &content).await?]
        }
        OfferCommand::Policy(source) => {
            let content =
                std::fs::read(&source.path).with_context(|| source.path.display().to_string())?;
            vec![push(&client, "policy", source, &content).await?]
        }
        OfferCommand::Pack(source) => {
            let request = InstallPackRequest { check_only: true, ..pack::read(&source.path)? };
            install(&client, &request).await?;
            let pack: Pack = (request.name, request.files.into_iter().collect());
            vec![push(&client, "pack", source, &serde_json::to_vec(&pack)?).await?]
        }
        OfferCommand::List => list(remote, String::new()).await?,
        OfferCommand::Fetch { id, out } => {
            let (offer, content) = fetch(remote, &id).await?;
            save(&offer, content, &out).with_context(|| out.display().to_string())?;
            vec![offer]
        }
        OfferCommand::Take { id, by } => {
            let (offer, content) = fetch(remote, &id).await?;
            take(&client, &offer, content, &by.actor).await?;
            vec![step("take", id, String::new(), by.actor).await?]
        }
        OfferCommand::Decline(Ending { id, reason, by }) => {
            vec![step("decline", id, reason, by.actor).await?]
        }
        OfferCommand::Withdraw { id } => {
            vec![step("withdraw", id, String::new(), String::new()).await?]
        }
    };
    print(remote, &offers);
    Ok(())
}

async fn list(remote: &Remote, id: String) -> anyhow::Result<Vec<CityOffer>> {
    let request = ListOffersRequest { id };
    Ok(call(remote, request, |mut city, it| async move { city.list_offers(it).await })
        .await?
        .offers)
}

async fn push(
    client: &Client,
    kind: &str,
    source: Source,
    content: &[u8],
) -> anyhow::Result<CityOffer> {
    let head = PushOfferRequest {
        kind: kind.to_owned(),
        note: source.note,
        author: source.by.actor,
        chunk: Vec::new(),
    };
    let chunks = content
        .chunks(CHUNK_BYTES)
        .map(|it| PushOfferRequest { chunk: it.to_vec(), ..PushOfferRequest::default() });
    let parts: Vec<_> = std::iter::once(head).chain(chunks).collect();
    let sent = client.call_within(SENT_WITHIN, |channel| {
        let parts = tokio_stream::iter(parts.clone());
        async move { city_client(channel).push_offer(parts).await }
    });
    Ok(patiently("offering", sent).await?.into_inner())
}

async fn fetch(remote: &Remote, id: &str) -> anyhow::Result<(CityOffer, Vec<u8>)> {
    let client = remote.client()?;
    let read = client.call_within(SENT_WITHIN, |channel| async move {
        let request = ReadOfferRequest { id: id.to_owned() };
        let (mut parts, mut content) =
            (city_client(channel).read_offer(request).await?.into_inner(), Vec::new());
        while let Some(part) = parts.message().await? {
            content.extend(part.chunk);
        }
        Ok(content)
    });
    let content = patiently("fetching", read).await?;
    Ok((list(remote, id.to_owned()).await?.pop().context("the offer was withdrawn")?, content))
}

async fn install(client: &Client, request: &InstallPackRequest) -> anyhow::Result<()> {
    let call = client
        .call(|channel| async move { reports_client(channel).install_pack(request.clone()).await });
    crate::analytics::catalogue::warn(&call.await?.into_inner().warnings);
    Ok(())
}

/// Makes the calls of `hearth model push`, `hearth policy push` or `hearth pack install`.
async fn take(
    client: &Client,
    offer: &CityOffer,
    content: Vec<u8>,
    author: &str,
) -> anyhow::Result<()> {
    match offer.kind.as_str() {
        "model" => drop(shipped::push(client, &Package::from_bytes(&content)?, author).await?),
        "policy" => {
            let request =
                &PushPolicyRequest { text: String::from_utf8(content)?, author: author.to_owned() };
            let call = client.call(|channel| async move {
                subsidies_client(channel).push_policy(request.clone()).await
            });
            crate::analytics::catalogue::warn(&call.await?.into_inner().warnings);
        }
        _ => {
            let (name, files): Pack = serde_json::from_slice(&content)?;
            let files = files.into_iter().collect();
            return install(
                client,
                &InstallPackRequest { name, files, ..InstallPackRequest::default() },
            )
            .await;
        }
    }
    eprintln!("Somebody else approves it with `hearth {} approve`.", offer.kind);
    Ok(())
}

fn save(offer: &CityOffer, content: Vec<u8>, folder: &Path) -> anyhow::Result<()> {
    std::fs::create_dir(folder)?;
    match offer.kind.as_str() {
        "model" => Package::from_bytes(&content)?.write_dir(folder)?,
        "policy" => std::fs::write(folder.join("policy.toml"), content)?,
        _ => {
            for (name, text) in serde_json::from_slice::<Pack>(&content)?.1 {
                let file = name.strip_prefix("reports/").unwrap_or(&name);
                anyhow::ensure!(
                    Path::new(file).file_name() == Some(file.as_ref()),
                    "{name:?} is no file of a pack"
                );
                std::fs::create_dir_all(folder.join(&name).parent().unwrap_or(folder))?;
                std::fs::write(folder.join(name), text)?;
            }
        }
    }
    Ok(())
}

fn print(remote: &Remote, offers: &[CityOffer]) {
    let answers = offers.iter().flat_map(|it| it.districts.iter().map(move |own| (it, own)));
    print_table!(remote.format, for (it, own) in answers => {
        id: it.id, kind: it.kind, name: it.name,
        // A policy's version is its hash.
        version: if it.version == it.sha256 { "" } else { &it.version },
        district: own.district, state: own.state, reason: own.reason,
        author: it.author, offered: time_text(it.offered_us), note: it.note, sha256: it.sha256,
    });
}
