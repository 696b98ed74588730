//! `hearth account`.

use super::login::{ask, myself};
use crate::args::Remote;
use crate::terminal::output::{Failure, Format, print_table, time_text};
use crate::terminal::zone;
use clap::{Args, Subcommand};
use client::login::Login;
use client::rpc;
use client::{Client, ClientError};
use config::Config;
use config::keys::Keys;
use proto::hearth::{
    BreakGlassRequest, IssueJoinLineRequest, IssueTokenRequest, ListAccountsRequest,
    ListAccountsResponse, StepAccountRequest, StepAccountResponse,
};
use qrcode::QrCode;
use qrcode::render::unicode::Dense1x2;
use std::io::IsTerminal as _;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum AccountCommand {
    /// Lists accounts, pending proposals and emergency accesses that await review.
    List {
        /// Lists the roles and their rights instead
        #[arg(long)]
        roles: bool,
    },
    /// Creates an account or changes its roles.
    Set(SetArgs),
    /// Creates or replaces a role of the site's own.
    Role(RoleArgs),
    /// Removes a role of the site's own that nobody holds.
    DropRole { name: String },
    /// Changes your password, or sets a temporary one for another account
    Password {
        name: Option<String>,
        /// A file with the new password
        #[arg(long)]
        password_file: Option<PathBuf>,
    },
    /// Resets a lost password; run it on a node's machine as a user who can read its data.
    Reset {
        name: String,
        /// The configuration of the node on this machine
        #[arg(long)]
        config: PathBuf,
        /// A file with the new password
        #[arg(long)]
        password_file: Option<PathBuf>,
    },
    /// Manages one-time codes (TOTP) as a second factor.
    #[command(subcommand)]
    Totp(TotpCommand),
    /// Ends all sessions of an account and blocks new ones.
    Lock { name: String },
    /// Allows an account to sign in again.
    Unlock { name: String },
    /// Removes an account permanently; its name is never reused.
    Remove { name: String },
    /// Lists sessions and service tokens with their ids; your own, unless you administer or audit.
    Tokens {
        /// Only those of this account
        name: Option<String>,
    },
    /// Revokes a session or a token by its id.
    End { id: String },
    /// Issues a service token, which is shown only once.
    Token(TokenArgs),
    /// Approves a change that another administrator has proposed.
    Agree { number: u64 },
    /// Rejects a proposed change.
    Decline { number: u64 },
    /// Records the review of an emergency access.
    Review { number: u64, found: String },
    /// Sets the password and session policy: nist or dengbao-3.
    Settings { preset: String },
    /// Opens somebody's portrait in an emergency; an auditor looks at it afterwards
    BreakGlass { resident: String, reason: String },
    /// Prints a join token that is valid for three machines and one hour.
    Invite,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TotpCommand {
    /// Prints a new secret for your authenticator app; it counts once you confirm it.
    Enrol,
    /// Confirms your authenticator with the code that it shows.
    Confirm { code: String },
    /// Removes an account's authenticator, ends its sessions and lets it enrol another.
    Reset { name: String },
}

#[derive(Debug, Args)]
pub(crate) struct SetArgs {
    name: String,
    /// A role, such as caseworker, caseworker@110105001,110105002 or "planner@all until 2027-01-31"
    #[arg(long = "role")]
    roles: Vec<String>,
    /// The display name.
    #[arg(long, default_value = "")]
    title: String,
    /// Makes it a service account, which has tokens and no password.
    #[arg(long)]
    program: bool,
    /// A feed that it may send besides its own: '*' is all, '' is none. Without this option its feeds stay.
    #[arg(long = "feed")]
    feeds: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct RoleArgs {
    name: String,
    /// The Chinese title.
    #[arg(long, default_value = "")]
    title: String,
    /// What it may do: `hearth account list --roles` names the rights
    #[arg(long = "right", required = true)]
    rights: Vec<String>,
    /// The highest class of columns that it reads: open, internal, personal or sensitive
    #[arg(long)]
    class: String,
    /// Allows SQL.
    #[arg(long)]
    free_sql: bool,
    /// Roles with the same purpose add up; by default its name
    #[arg(long, default_value = "")]
    purpose: String,
}

#[derive(Debug, Args)]
pub(crate) struct TokenArgs {
    /// The account that owns the token.
    name: String,
    /// A label that describes the token's use
    #[arg(long)]
    label: String,
    /// What it may do: `hearth account list --roles` names the rights
    #[arg(long = "right", required = true)]
    rights: Vec<String>,
    /// Days until the token expires
    #[arg(long, default_value_t = 90)]
    days: u32,
    /// A network from which it may be used, such as 10.0.9.0/24.
    #[arg(long = "from")]
    networks: Vec<String>,
}

pub(crate) async fn run(command: AccountCommand, remote: &Remote) -> anyhow::Result<()> {
    let step = |action: &str| StepAccountRequest {
        action: action.to_owned(),
        ..StepAccountRequest::default()
    };
    let of = |action: &str, name: String| StepAccountRequest { name, ..step(action) };
    let with =
        |action: &str, number: u64| StepAccountRequest { id: number.to_string(), ..step(action) };
    let request = match command {
        AccountCommand::List { roles } => return list(roles, remote).await,
        AccountCommand::Token(args) => return token(args, remote).await,
        AccountCommand::Tokens { name } => return tokens(name.unwrap_or_default(), remote).await,
        AccountCommand::Invite => return invite(remote).await,
        AccountCommand::BreakGlass { resident, reason } => {
            return glass(resident, reason, remote).await;
        }
        AccountCommand::Reset { name, config, password_file } => {
            return reset(name, &config, password_file).await;
        }
        AccountCommand::Set(SetArgs { name, roles, title, program, feeds }) => {
            if roles.is_empty() {
                eprintln!(
                    "note: set replaces the roles of {name}, and without --role there are none"
                );
            }
            let kind = if program { "program" } else { "person" }.to_owned();
            StepAccountRequest { kind, title, grants: roles, feeds, ..of("set", name) }
        }
        AccountCommand::Password { name, password_file } => {
            let password = typed(password_file)?;
            StepAccountRequest { password, ..of("password", name.unwrap_or_default()) }
        }
        AccountCommand::Totp(TotpCommand::Enrol) => {
            return show_secret(&send(&remote.client()?, step("totp_enrol")).await?, remote.format);
        }
        AccountCommand::Totp(TotpCommand::Confirm { code }) => {
            StepAccountRequest { code, ..step("totp_confirm") }
        }
        AccountCommand::Totp(TotpCommand::Reset { name }) => of("totp_reset", name),
        AccountCommand::Role(RoleArgs { name, title, rights, class, free_sql, purpose }) => {
            StepAccountRequest { title, rights, class, free_sql, purpose, ..of("set_role", name) }
        }
        AccountCommand::DropRole { name } => of("drop_role", name),
        AccountCommand::Lock { name } => of("lock", name),
        AccountCommand::Unlock { name } => of("unlock", name),
        AccountCommand::Remove { name } => of("remove", name),
        AccountCommand::End { id } => StepAccountRequest { id, ..step("end") },
        AccountCommand::Agree { number } => with("agree", number),
        AccountCommand::Decline { number } => with("decline", number),
        AccountCommand::Review { number, found } => {
            StepAccountRequest { note: found, ..with("review", number) }
        }
        AccountCommand::Settings { preset } => StepAccountRequest { preset, ..step("settings") },
    };
    take(&remote.client()?, request).await
}

fn typed(file: Option<PathBuf>) -> anyhow::Result<String> {
    let text = match file {
        Some(file) => std::fs::read_to_string(file)?,
        None => ask("new password: ")?,
    };
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

async fn take(client: &Client, request: StepAccountRequest) -> anyhow::Result<()> {
    say(&send(client, request).await?);
    Ok(())
}

async fn send(client: &Client, request: StepAccountRequest) -> anyhow::Result<StepAccountResponse> {
    let stepped = rpc!(client, access_client.step_account(request)).await?;
    Ok(stepped)
}

fn show_secret(enrolled: &StepAccountResponse, format: Format) -> anyhow::Result<()> {
    if std::io::stderr().is_terminal() {
        let picture = QrCode::new(&enrolled.totp_uri)?.render::<Dense1x2>().build();
        for line in picture.lines() {
            // Black on white, whatever the terminal's colours are.
            eprintln!("\x1b[30;107m{line}\x1b[0m");
        }
    }
    print_table!(format, enrolled => { secret: enrolled.totp_secret, uri: enrolled.totp_uri, });
    eprintln!("add it to your authenticator app, then run: hearth account totp confirm CODE");
    Ok(())
}

fn say(stepped: &StepAccountResponse) {
    match (stepped.waits, stepped.emergency) {
        (0, 0) => println!("done"),
        (0, number) => println!("done; it waits as emergency {number} for somebody who audits"),
        (number, _) => {
            println!("somebody else who administers has to agree: hearth account agree {number}");
        }
    }
}

async fn reset(
    name: String,
    config: &std::path::Path,
    file: Option<PathBuf>,
) -> anyhow::Result<()> {
    let config = Config::read(config)?;
    // Whoever reads the cluster's keys can show the certificate of this node.
    let way = Keys::open(&config)?.way(&config.node.cluster_id, config.node.id)?;
    let client = Client::by(&Login::of_way(way), &config.listen.local_grpc())?;
    let password = typed(file)?;
    let request = StepAccountRequest {
        action: "reset".to_owned(),
        name,
        password,
        ..StepAccountRequest::default()
    };
    take(&client, request).await
}

async fn token(args: TokenArgs, remote: &Remote) -> anyhow::Result<()> {
    let TokenArgs { name, label, rights, days, networks } = args;
    if days == 0 {
        crate::ignored_options::warn("days", "0 gives the default lifetime");
    }
    let request =
        IssueTokenRequest { name, label, rights, days, networks, ..IssueTokenRequest::default() };
    let issued = rpc!(remote.client()?, access_client.issue_token(request)).await?;
    println!("{}", issued.token);
    eprintln!("it is good until {} and is not shown again", zone::text(issued.ends_us));
    Ok(())
}

async fn glass(resident_key: String, reason: String, remote: &Remote) -> anyhow::Result<()> {
    let request = BreakGlassRequest { resident_key, reason };
    let stepped = rpc!(remote.client()?, access_client.break_glass(request)).await?;
    say(&stepped);
    Ok(())
}

async fn invite(remote: &Remote) -> anyhow::Result<()> {
    let line =
        rpc!(remote.client()?, access_client.issue_join_line(IssueJoinLineRequest {})).await?.line;
    println!("hearth join {line} ITS-ADDRESS");
    Ok(())
}

async fn fetch(
    request: ListAccountsRequest,
    remote: &Remote,
) -> anyhow::Result<ListAccountsResponse> {
    let listed = rpc!(remote.client()?, access_client.list_accounts(request)).await?;
    Ok(listed)
}

async fn tokens(name: String, remote: &Remote) -> anyhow::Result<()> {
    let is_denied = |error: &anyhow::Error| matches!(error.downcast_ref(), Some(ClientError::Refused(status)) if status.code() == tonic::Code::PermissionDenied);
    let accounts: Vec<_> =
        match fetch(ListAccountsRequest { name: name.clone(), roles: false }, remote).await {
            Ok(listed) => listed.accounts.into_iter().map(|it| (it.name, it.passes)).collect(),
            Err(error) if is_denied(&error) => {
                let own = myself(&remote.client()?).await?;
                if own.passes.is_empty() || (!name.is_empty() && name != own.name) {
                    return Err(error);
                }
                vec![(own.name, own.passes)]
            }
            Err(error) => return Err(error),
        };
    if accounts.is_empty() {
        return Err(Failure::refused(format!("no account {name:?}")).into());
    }
    let passes = accounts.iter().flat_map(|(name, all)| all.iter().map(move |pass| (name, pass)));
    print_table!(remote.format, for (account, pass) in passes => {
        id: pass.id,
        account: account,
        kind: pass.kind,
        label: pass.label,
        rights: pass.scope,
        made: time_text(pass.made_us),
        used: time_text(pass.used_us),
        ends: time_text(pass.ends_us),
    });
    Ok(())
}

async fn list(roles: bool, remote: &Remote) -> anyhow::Result<()> {
    let listed = fetch(ListAccountsRequest { roles, name: String::new() }, remote).await?;
    if roles {
        print_table!(remote.format, for role in listed.roles.iter() => {
            role: role.name,
            title, title_zh, purpose, class, free_sql,
            rights: role.rights.join(" "),
        });
        return Ok(());
    }
    print_table!(remote.format, for it in listed.accounts.iter() => {
        name, kind, title,
        roles: it.grants.iter().map(|it| zone::with_local_end(it)).collect::<Vec<_>>().join("; "),
        state,
        used: if it.used_us == 0 { String::new() } else { zone::text(it.used_us) },
        sign_ins: it.passes.iter().filter(|pass| pass.kind == "sign-in").count(),
        tokens: it.passes.iter().filter(|pass| pass.kind == "token").count(),
        totp,
        feeds: it.feeds.join(", "),
    });
    if remote.format == Format::Table {
        for each in &listed.waiting {
            let at = zone::text(each.at_us);
            println!("{} {} by {} since {at}: {}", each.kind, each.number, each.by, each.what);
        }
    }
    Ok(())
}
