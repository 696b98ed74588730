//! `hearth forget`.

use crate::analytics::report::read_list;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::Failure;
use clap::Args;
use client::rpc;
use proto::hearth::ForgetRequest;
use registers::FORGET_AT_ONCE_MAX;
use std::path::Path;

#[derive(Debug, Args)]
pub(crate) struct ForgetArgs {
    /// Keys of residents or relatives; @FILE for a file with a key a line
    #[arg(required = true)]
    keys: Vec<String>,
    /// The reason, such as the request's number. It is stored, so do not include a name
    #[arg(long)]
    reason: String,
    /// Who orders the erasure
    #[arg(long, actor_or_user = "")]
    actor: String,
    /// Also accepts keys that are in no register
    #[arg(long)]
    even_unknown: bool,
    /// Confirms the erasure, which cannot be undone.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    remote: Remote,
}

pub(crate) async fn run(args: ForgetArgs) -> anyhow::Result<()> {
    let ForgetArgs { keys: given, reason, actor, even_unknown, yes, remote } = args;
    let mut keys = Vec::new();
    for each in given {
        match each.strip_prefix('@') {
            Some(file) => {
                let list = read_list(Path::new(file))?;
                keys.extend(
                    list.trim_start_matches('\u{feff}').split_whitespace().map(str::to_owned),
                );
            }
            None => keys.push(each),
        }
    }
    if !yes {
        return Err(Failure::usage(format!(
            "this takes the name, the ID number and the telephone numbers of {} out of the registers and their past, \
             for good; say --yes",
            people(keys.len())
        ))
        .into());
    }
    let (client, mut forgotten) = (remote.client()?, 0);
    for part in keys.chunks(FORGET_AT_ONCE_MAX) {
        let request = ForgetRequest {
            keys: part.to_vec(),
            reason: reason.clone(),
            actor: actor.clone(),
            even_unknown,
        };
        let answer = rpc!(client, people_client.forget(request));
        let before = || format!("after {} had been forgotten", people(forgotten));
        let answer = answer.await.map_err(anyhow::Error::from);
        let answer =
            answer.map_err(|error| if forgotten == 0 { error } else { error.context(before()) })?;
        forgotten += answer.forgotten as usize;
    }
    println!("forgot {}; {} had been forgotten before", people(forgotten), keys.len() - forgotten);
    Ok(())
}

fn people(count: usize) -> String {
    if count == 1 { "1 person".to_owned() } else { format!("{count} people") }
}
