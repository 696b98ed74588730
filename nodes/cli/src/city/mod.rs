//! `hearth city`.

mod handover;
mod offer;

use crate::args::Remote;
use crate::terminal::output::{Format, print_table, time_text};
use crate::terminal::progress::Progress;
use clap::Subcommand;
use client::{Channel, ClientError, city_client};
use proto::hearth::city_client::CityClient;
use proto::hearth::{GetCityStatusRequest, PublishRequest};
use std::time::{Duration, Instant};
use tonic::{Response, Status};

/// The node gives up a little earlier, and says why.
const PUBLISHED_WITHIN: Duration = Duration::from_mins(61);

#[derive(Debug, Subcommand)]
pub(crate) enum CityCommand {
    /// Publishes this district now, and returns once the publication has everything acknowledged so far
    Publish,
    /// Shows a district's last publication, or at the city that of each district
    Status,
    /// Hands a resident over to another district, or takes one over
    #[command(subcommand)]
    Handover(handover::HandoverCommand),
    /// Offers a model, a policy or a pack of reports to all districts, or answers such an offer
    #[command(subcommand)]
    Offer(offer::OfferCommand),
}

async fn call<R: Clone, T, F: Future<Output = Result<Response<T>, Status>>>(
    remote: &Remote,
    request: R,
    method: impl Fn(CityClient<Channel>, R) -> F,
) -> anyhow::Result<T> {
    let client = remote.client()?;
    Ok(client.call(|channel| method(city_client(channel), request.clone())).await?.into_inner())
}

/// Waits for a long call, and says now and then that it still does.
async fn patiently<T>(
    what: &str,
    call: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    let (mut call, mut progress, begun) = (Box::pin(call), Progress::start(), Instant::now());
    loop {
        if let Ok(outcome) = tokio::time::timeout(Duration::from_secs(1), &mut call).await {
            return outcome;
        }
        if progress.is_due() {
            progress.say(&format!("{what}, {} s so far", begun.elapsed().as_secs()), (0, 0));
        }
    }
}

pub(crate) async fn run(command: CityCommand, remote: &Remote) -> anyhow::Result<()> {
    let status = match command {
        CityCommand::Handover(command) => return handover::run(command, remote).await,
        CityCommand::Offer(command) => return offer::run(command, remote).await,
        CityCommand::Status => {
            call(remote, GetCityStatusRequest {}, |mut city, it| async move {
                city.get_status(it).await
            })
            .await?
        }
        CityCommand::Publish => {
            let client = remote.client()?;
            let published = client.call_within(PUBLISHED_WITHIN, |channel| async move {
                city_client(channel).publish(PublishRequest {}).await
            });
            patiently("publishing", published).await?.into_inner()
        }
    };
    print_table!(remote.format, for it in status.districts.iter() => {
        district, state, log_index,
        published: it.published_us.map(time_text),
        new_files, new_bytes, problem,
    });
    for warning in &status.warnings {
        eprintln!("warning: {}", Format::Table.cell(warning));
    }
    Ok(())
}
