//! `hearth serve`: one node until it is told to stop.

use crate::node::{Node, NodeError};
use crate::rebuild::{self, Damage};
use cli::{Failure, PARENT_PIPE, Serve, exit, told_to_stop};
use config::Config;
use metrics::in_flight;
use server::Invitation;
use std::io::IsTerminal as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

/// Runs the node and returns the exit status.
pub(crate) async fn run(args: Serve) -> anyhow::Result<i32> {
    Box::pin(serve(&args.config, args.rebuild, args.invite)).await.map_err(|error| {
        match error.downcast_ref::<NodeError>().map(NodeError::exit_code) {
            Some(code) => Failure { said: cli::one_line(&error), code }.into(),
            None => error,
        }
    })
}

async fn serve(file: &Path, rebuilds: bool, invites: bool) -> anyhow::Result<i32> {
    let config = Config::read(file)?;
    crate::logging::start(config.telemetry.json_logs);
    if config.node.insecure && !config.security.is_closed() {
        tracing::warn!(
            "INSECURE: this node listens without TLS and without tokens, by node.insecure = true"
        );
    }
    let node = Box::pin(start(config, rebuilds)).await?;
    crate::logging::support::keep_in(&node.config().node.dir);
    for (running, _) in in_flight::interrupted() {
        tracing::warn!(running, "the last process of this node died while this was running");
    }
    // Whoever hears from a port may stop the node at once, and expects it to hand over.
    let told = told_to_stop();
    let servers = server::server::start(&node.doors).await.map_err(NodeError::from)?;
    tracing::info!(node = node.replica.id(), grpc = %node.config().listen.grpc, "serving");
    if invites {
        tokio::spawn(invite(Arc::clone(&node)));
    }
    let mut has_damage = false;
    let code = tokio::select! {
        why = node.replica.raft().failed() => {
            tracing::error!(why, "the consensus core died; the process ends so that it is started again");
            exit::CORE_DIED
        }
        // Started again by whoever watches over it, the node begins anew.
        () = node.out_of_service(), if rebuilds => exit::DAMAGED,
        error = node.given_up() => {
            if rebuilds && matches!(error, NodeError::Lost(_)) {
                let error = restart(file, true);
                tracing::warn!(%error, "this process cannot restart itself");
            }
            let (said, code) = (error.to_string(), error.exit_code());
            return Err(Failure { said, code }.into());
        }
        () = Box::pin(rebuild::warehouse_to_rebuild(&node.replica)) => {
            has_damage = true;
            exit::DONE
        }
        () = told => exit::DONE,
        () = parent_gone() => exit::DONE,
    };
    in_flight::close();
    if code == exit::DONE {
        node.replica.leave().await;
        servers.stop().await;
        Arc::clone(&node).close().await;
    }
    if has_damage {
        rebuild::begin(node.config(), Damage::Warehouse).await?;
        tracing::warn!(
            "the damaged warehouse was moved aside; the node restarts to copy it from its peers"
        );
        let error = restart(file, rebuilds);
        tracing::warn!(%error, "this process cannot restart itself");
        return Ok(exit::DAMAGED);
    }
    Ok(code)
}

/// Replaces this process by a new start, which finds what is lost at once. Returns only if that fails.
fn restart(file: &Path, rebuilds: bool) -> std::io::Error {
    let option = rebuilds.then_some("--rebuild");
    match std::env::current_exe() {
        Ok(program) => {
            Command::new(program).args(["serve", "--config"]).arg(file).args(option).exec()
        }
        Err(error) => error,
    }
}

/// What stands on the terminal of whoever has founded a cluster.
async fn invite(node: Arc<Node>) {
    let invitation = match node.doors.invite().await {
        Ok(invitation) => invitation,
        Err(error) => {
            tracing::error!(%error, "nobody can be invited yet: hearth account invite");
            return;
        }
    };
    let Invitation { join, login, owner, password, cockpit } = invitation;
    println!("this cluster is up, encrypted, and for those who sign in\n");
    println!("  sign in        hearth login {login} --name {owner}");
    // A terminal is read by whoever sits at it; a log by many.
    if std::io::stdout().is_terminal() {
        println!(
            "  the password   {}",
            std::fs::read_to_string(&password).unwrap_or_default().trim()
        );
    }
    println!("  it stands in   {}", password.display());
    println!("  more machines  hearth join {join} ITS-ADDRESS");
    println!("  the cockpit    https://{cockpit}/");
}

async fn start(config: Config, rebuilds: bool) -> anyhow::Result<Arc<Node>> {
    let error = match Box::pin(Node::start(config.clone())).await {
        Err(error) if rebuilds => error,
        outcome => return Ok(outcome?),
    };
    let Some(damage) = Damage::of(&error) else { return Err(error.into()) };
    tracing::error!(%error, "this node cannot start from its data");
    rebuild::begin(&config, damage).await?;
    Ok(Box::pin(Node::start(config)).await?)
}

#[expect(clippy::disallowed_methods, reason = "a word from dev to its children, read once")]
async fn parent_gone() {
    if std::env::var_os(PARENT_PIPE).is_none() {
        return std::future::pending().await;
    }
    let mut nothing = [0; 64];
    let mut stdin = tokio::io::stdin();
    while matches!(tokio::io::AsyncReadExt::read(&mut stdin, &mut nothing).await, Ok(read) if read > 0)
    {
    }
}
