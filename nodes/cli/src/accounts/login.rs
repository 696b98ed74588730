//! `hearth login` and `hearth logout`.

use crate::args::Remote;
use crate::operations::found::Line;
use crate::operations::key_rotation::keys_of;
use crate::terminal::output::Failure;
use anyhow::Context as _;
use clap::Args;
use client::login::{Kept, Login};
use client::rpc;
use client::{Client, ClientError, access_client};
use proto::error_code::CODE_HEADER;
use proto::hearth::{GetMyselfRequest, Myself, SignInRequest, StepAccountRequest};
use std::io::{BufRead as _, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(crate) struct LoginArgs {
    /// hearth1.<hash>@<address>, as `hearth new` has printed it; or an address beside --ca
    cluster: Option<String>,
    /// Your account name
    #[arg(long, env = "USER")]
    name: String,
    /// The purpose of this session, if you have roles for several purposes
    #[arg(long, default_value = "")]
    purpose: String,
    /// A file with the password; otherwise it is prompted for, or read from a pipe.
    #[arg(long)]
    password_file: Option<PathBuf>,
    /// The one-time code of your authenticator; it is prompted for if your account needs one.
    #[arg(long)]
    code: Option<String>,
    #[command(flatten)]
    remote: Remote,
}

pub(crate) async fn run(args: LoginArgs) -> anyhow::Result<()> {
    let LoginArgs { cluster, name, purpose, password_file, code, remote } = args;
    let file = remote.login_file().context("say where the sign-in is kept: --login FILE")?;
    let (client, authority) = match cluster.as_deref().filter(|text| text.contains('@')) {
        Some(text) => {
            let line = Line::parse(text)?;
            let (host, port) = line.address.rsplit_once(':').unwrap_or((&line.address, "7400"));
            let port = port.parse().context("the line ends with host:port")?;
            let authority = tls::fetch_authority(host, port, line.fingerprint).await?;
            let login = Login::new(Some(authority.as_bytes()), "")?;
            (Client::by(&login, &line.address)?, authority)
        }
        None => remote.without_login(cluster)?,
    };
    let password = match password_file {
        Some(file) => std::fs::read_to_string(&file).with_context(|| file.display().to_string())?,
        None => ask("password: ")?,
    };
    let mut request = SignInRequest {
        name,
        password: password.trim_end_matches(['\r', '\n']).to_owned(),
        purpose,
        code: code.unwrap_or_default(),
    };
    let mut signed_in = sign_in((&client, authority.clone()), request.clone(), &file).await;
    if signed_in.as_ref().is_err_and(lacks_code) {
        request.code = ask("one-time code: ")?;
        if !request.code.trim().is_empty() {
            signed_in = sign_in((&client, authority), request, &file).await;
        }
    }
    let myself = signed_in?;
    if myself.must_change_password {
        eprintln!(
            "this password only allows choosing another: run `hearth account password`, then sign in again"
        );
    }
    if myself.roles.is_empty() {
        println!("signed in as {}, with no role in effect", myself.name);
        return Ok(());
    }
    println!("signed in as {} ({}) in {}", myself.name, myself.roles.join(", "), myself.area);
    Ok(())
}

fn lacks_code(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(ClientError::Refused(status))
        if status.metadata().get(CODE_HEADER).is_some_and(|code| code == "one_time_code_required"))
}

/// Signs in and keeps it in a file.
pub(crate) async fn sign_in(
    (client, mut authority): (&Client, String),
    request: SignInRequest,
    file: &Path,
) -> anyhow::Result<Myself> {
    let name = request.name.clone();
    let token = rpc!(client, access_client.sign_in(request)).await?.token;
    let signed_in =
        Client::by(&Login::new(Some(authority.as_bytes()), &token)?, &client.addresses())?;
    let myself = myself(&signed_in).await?;
    // Asking without the right would leave a refusal in the audit log.
    let may_look =
        !myself.must_change_password && myself.rights.iter().any(|right| right == "look");
    let members = if may_look { signed_in.members().await.unwrap_or_default() } else { Vec::new() };
    // The site's certificate may lack the members' addresses; the cluster's own has them.
    if may_look && let Ok(keys) = keys_of(&signed_in, false).await {
        // Only the issuing authority: an older one may have been stolen.
        let issuing = keys.certificates.split_inclusive("-----END CERTIFICATE-----\n").next();
        if let Some(unknown) = issuing.filter(|block| !authority.contains(block.trim())) {
            authority = format!("{}\n{unknown}", authority.trim_end());
        }
    }
    let mut addresses: Vec<String> = members.into_iter().map(|member| member.grpc).collect();
    addresses.extend(client.addresses().split(',').map(str::to_owned));
    let mut seen = std::collections::BTreeSet::new();
    addresses.retain(|address| seen.insert(address.clone()));
    Kept { addresses, name, token, authority }.write(file)?;
    Ok(myself)
}

/// Changes the password of the sign-in that is kept in a file, which ends that sign-in.
pub(crate) async fn set_password(file: &Path, password: &str) -> anyhow::Result<()> {
    let kept = Kept::read(file)?.context("nobody is signed in")?;
    let client = Client::by(&kept.login()?, &kept.addresses.join(","))?;
    let (action, password) = ("password".to_owned(), password.to_owned());
    let request = StepAccountRequest { action, password, ..StepAccountRequest::default() };
    rpc!(client, access_client.step_account(request)).await?;
    Ok(())
}

pub(super) async fn myself(client: &Client) -> anyhow::Result<Myself> {
    let myself = rpc!(client, access_client.get_myself(GetMyselfRequest {})).await?;
    Ok(myself)
}

pub(crate) async fn end(remote: &Remote) -> anyhow::Result<()> {
    let file = remote.login_file().context("say where the sign-in is kept: --login FILE")?;
    let ended = remote
        .client()?
        .call(|channel| async move {
            let request =
                StepAccountRequest { action: "end".to_owned(), ..StepAccountRequest::default() };
            access_client(channel).step_account(request).await.map(drop)
        })
        .await;
    // One that has ended by itself is as good.
    drop(ended);
    match std::fs::remove_file(&file) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Failure::refused(format!("{}: {error}", file.display())).into())
        }
        _ => Ok(()),
    }
}

/// A line that is not shown while it is typed.
pub(crate) fn ask(what: &str) -> anyhow::Result<String> {
    let stdin = std::io::stdin();
    let mut typed = String::new();
    if !stdin.is_terminal() {
        stdin.lock().read_line(&mut typed)?;
        return Ok(typed);
    }
    eprint!("{what}");
    std::io::stderr().flush()?;
    let shown = rustix::termios::tcgetattr(&stdin)?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(rustix::termios::LocalModes::ECHO);
    rustix::termios::tcsetattr(&stdin, rustix::termios::OptionalActions::Now, &hidden)?;
    let read = stdin.lock().read_line(&mut typed);
    rustix::termios::tcsetattr(&stdin, rustix::termios::OptionalActions::Now, &shown)?;
    eprintln!();
    read?;
    Ok(typed)
}
