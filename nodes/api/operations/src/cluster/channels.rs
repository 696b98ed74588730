//! Sets up a notice channel for all nodes.

use crate::OperationsApi;
use authorization::protection::{Consent, Reviewed};
use authorization::status::from_raft;
use proto::hearth::{ListChannelsResponse, SetChannelRequest};
use replica::identities::unlock_or_create;
use state::{Command, DeskStep};
use tonic::Status;

pub(super) async fn set(
    api: &OperationsApi,
    request: SetChannelRequest,
) -> Result<ListChannelsResponse, Status> {
    let name = request.name.clone();
    let consent = Consent::new(request.ask_first, request.accept_uncovered);
    let sealed = if request.settings.is_empty() {
        if !api.replica.machine().read().desk().channels.contains_key(&name) {
            return Err(Status::not_found("no channel of this name was set up here"));
        }
        None
    } else {
        let vault = unlock_or_create(&api.replica).await.map_err(|error| from_raft(&error))?;
        Some(
            notify::seal_channel(&api.notifier, &vault, request)
                .map_err(|why| proto::status(tonic::Code::InvalidArgument, why))?,
        )
    };
    let step = DeskStep::SetChannel { name: name.clone(), sealed };
    let change = Reviewed::new(api, Command::StepDesk(Box::new(step)), consent)?;
    if !change.must_ask() {
        api.audit.record_people(("set_channel", &name), Vec::new()).await?;
        change.commit(api).await?;
    }
    let listed = notify::list_channels(&api.notifier, schema::Text::encode);
    Ok(ListChannelsResponse { uncovered: change.uncovered(), ..listed })
}
