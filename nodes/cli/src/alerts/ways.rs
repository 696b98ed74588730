//! Whether notices reach people at all, said wherever somebody might believe so; and their release after a
//! restore.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::{Format, print_table};
use crate::terminal::zone;
use clap::Args;
use client::{Client, cluster_client};
use proto::hearth::{GetNoticesHoldRequest, NoticesHold, ReleaseNoticesRequest};

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// Skips pending notifications and sends only new ones
    #[arg(long)]
    only_new: bool,
    /// Says what would go out, and releases nothing
    #[arg(long, conflicts_with = "only_new")]
    dry_run: bool,
    /// Who releases them
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

/// What to say of where notices go; nothing where they go out.
fn warning(notices_go: &str) -> Option<&'static str> {
    match notices_go {
        "nowhere" => {
            Some("notices go nowhere, nobody is reached: set outbox.webhook or outbox.channels")
        }
        "held" => {
            Some("notices are held since the restore: hearth cluster release-notices sends them")
        }
        _ => None,
    }
}

pub(crate) fn print(notices_go: &str) {
    if let Some(said) = warning(notices_go) {
        println!("{said}");
    }
}

/// Says it beside a list for people; who cannot be asked is not waited for.
pub(crate) async fn note(client: &Client, remote: &Remote) {
    if remote.format != Format::Table {
        return;
    }
    if let Ok(status) = client.status().await
        && let Some(said) = warning(&status.notices_go)
    {
        eprintln!("{said}");
    }
}

pub(crate) async fn release(args: ReleaseArgs, remote: &Remote) -> anyhow::Result<()> {
    let ReleaseArgs { only_new, dry_run, actor } = args;
    let client = remote.client()?;
    let word = client
        .call(|channel| {
            let request = ReleaseNoticesRequest { actor: actor.clone(), only_new, known: None };
            async move {
                let mut cluster = cluster_client(channel);
                if dry_run {
                    let request = GetNoticesHoldRequest { count: true };
                    return Ok(cluster.get_notices_hold(request).await?.into_inner());
                }
                Ok(cluster.release_notices(request).await?.into_inner())
            }
        })
        .await?;
    if remote.format == Format::Table {
        println!("{}", said(&word));
        print(if word.released_us > 0 { &word.notices_go } else { "" });
        return Ok(());
    }
    print_table!(remote.format, word => {
        notices_go, released_us, released_by, waiting, sending, people, cases,
    });
    Ok(())
}

fn said(word: &NoticesHold) -> String {
    if word.restored_us == 0 {
        return "nothing holds the notices: this cluster was not restored".to_owned();
    }
    let NoticesHold { waiting, sending, people, cases, .. } = word;
    let what = format!("{sending} of {waiting} that wait (people: {people}, cases: {cases})");
    if word.released_us == 0 {
        return format!("held since the restore; a release sends {what}");
    }
    let at = zone::text(word.released_us);
    let rest = waiting - sending.min(waiting);
    format!(
        "released by {} at {at}: sending {what}; {rest} are out of date and stay unsent",
        word.released_by
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_reads_it_knows_what_goes_out_and_what_to_do() {
        assert_eq!(warning("out"), None);
        assert!(warning("nowhere").unwrap().contains("outbox.webhook"));
        assert!(warning("held").unwrap().contains("release-notices"));
        let held = NoticesHold {
            restored_us: 1,
            waiting: 9,
            sending: 2,
            people: 2,
            cases: 1,
            ..NoticesHold::default()
        };
        assert!(said(&held).contains("sends 2 of 9 that wait (people: 2, cases: 1)"));
        let released = NoticesHold { released_us: 2, released_by: "li".to_owned(), ..held };
        assert!(
            said(&released).contains("released by li") && said(&released).contains("7 are out")
        );
        assert!(said(&NoticesHold::default()).contains("not restored"));
    }
}
