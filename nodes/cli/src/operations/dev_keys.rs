//! The keys of a local cluster that is started with `--secure`, and the owner's sign-in.

use super::dev::CLUSTER_ID;
use crate::accounts::login;
use client::Client;
use client::login::Login;
use config::data_dir::{CLUSTER_FILE, FIRST_PASSWORD, OWNER};
use config::{Member, Security};
use proto::hearth::SignInRequest;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tls::{Authority, Credentials, Mode, Source, Way};

/// How long the first leader may take to make the owner.
const OWNER_WITHIN: Duration = Duration::from_mins(1);

/// All nodes read the same file.
#[derive(Debug)]
pub(crate) struct DevKeys {
    file: PathBuf,
    authority: Authority,
}

impl DevKeys {
    /// Those of the cluster in this folder, or new ones.
    pub(crate) fn of(dir: &Path) -> anyhow::Result<Self> {
        let file = dir.join(CLUSTER_FILE);
        if file.exists() {
            return Ok(Self { authority: Authority::read(&file)?, file });
        }
        let authority = Authority::create(CLUSTER_ID)?;
        authority.write(&file)?;
        Ok(Self { file, authority })
    }

    pub(crate) fn security(&self) -> Security {
        let cluster_file = Some(self.file.clone());
        Security { tls: Mode::On, sign_in: true, seal: true, cluster_file, ..Security::default() }
    }

    /// As one of the nodes: whoever has the keys may do everything.
    pub(crate) fn login(&self, member: Option<&Member>) -> anyhow::Result<Login> {
        let credentials = Credentials::open(Source::Cluster(self.file.clone()))?;
        let id = member.map_or(1, |member| member.id);
        Ok(Login::of_way(Way::of_node(&credentials, Mode::On, (CLUSTER_ID, id))?))
    }

    /// Signs the owner in, and gives the file by which other commands are signed in as well.
    pub(crate) async fn sign_in(
        &self,
        homes: &[&Path],
        addresses: &str,
        dir: &Path,
    ) -> anyhow::Result<PathBuf> {
        let file = dir.join("login.toml");
        let begun = Instant::now();
        let files: Vec<_> = homes.iter().map(|home| home.join(FIRST_PASSWORD)).collect();
        let read = |file: &PathBuf| Some((file.clone(), std::fs::read_to_string(file).ok()?));
        let (password_file, password) = loop {
            if let Some(found) = files.iter().find_map(read) {
                break found;
            }
            anyhow::ensure!(begun.elapsed() < OWNER_WITHIN, "there is no first password");
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        let authority = self.authority.certificates_pem();
        let client = Client::by(&Login::new(Some(authority.as_bytes()), "")?, addresses)?;
        let sign_in = async |password: &str| {
            let (name, password) = (OWNER.to_owned(), password.trim().to_owned());
            let request = SignInRequest { name, password, ..SignInRequest::default() };
            login::sign_in((&client, authority.clone()), request, &file).await
        };
        match sign_in(&password).await {
            Err(error) if file.exists() => {
                eprintln!("warning: the first password fails ({error}): use hearth login");
            }
            Err(error) => return Err(error),
            // The cluster's first password only allows choosing another, which takes its place in the file.
            Ok(myself) if myself.must_change_password => {
                let password = config::data_dir::new_first_password()?;
                login::set_password(&file, &password).await?;
                std::fs::remove_file(&password_file)?;
                config::data_dir::write_first_password(&password_file, &password)?;
                sign_in(&password).await?;
            }
            Ok(_) => {}
        }
        Ok(file)
    }
}
