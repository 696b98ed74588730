//! How this process gets into a cluster: whom it trusts, and the token that it shows. `hearth login` keeps both in a
//! file that only its owner reads.

use crate::ClientError;
use serde::{Deserialize, Serialize};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use tls::{Trust, Way};
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::{Request, Status};

/// The file as it is written.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kept {
    /// gRPC addresses of the cluster.
    pub addresses: Vec<String>,
    pub name: String,
    pub token: String,
    /// Certificates of its authority, as PEM.
    pub authority: String,
}

impl Kept {
    pub fn read(file: &Path) -> Result<Option<Self>, ClientError> {
        let text = match std::fs::read_to_string(file) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(broken(file, error)),
        };
        toml::from_str(&text).map(Some).map_err(|error| broken(file, error.message()))
    }

    pub fn write(&self, file: &Path) -> Result<(), ClientError> {
        let write = || {
            if let Some(folder) = file.parent() {
                std::fs::create_dir_all(folder)?;
            }
            let draft = file.with_extension("new");
            drop(std::fs::remove_file(&draft));
            let mut to = std::fs::OpenOptions::new()
                .create_new(true)
                .write(true)
                .mode(0o600)
                .open(&draft)?;
            let text = toml::to_string(self).map_err(std::io::Error::other)?;
            to.write_all(text.as_bytes())?;
            std::fs::rename(&draft, file)
        };
        write().map_err(|error| broken(file, error))
    }

    pub fn login(&self) -> Result<Login, ClientError> {
        Login::new(Some(self.authority.as_bytes()), &self.token)
    }
}

fn broken(file: &Path, why: impl std::fmt::Display) -> ClientError {
    ClientError::Login(format!("{}: {why}", file.display()))
}

/// Where it is kept unless somebody says otherwise.
pub fn usual_file(home: Option<PathBuf>) -> Option<PathBuf> {
    Some(home?.join(".config/hearth/login.toml"))
}

/// In plain text and without a name, unless somebody has signed in.
#[derive(Clone, Debug, Default)]
pub struct Login {
    pub way: Way,
    bearer: Bearer,
}

impl Login {
    /// By an authority's PEM, and a token if there is one.
    pub fn new(authority: Option<&[u8]>, token: &str) -> Result<Self, ClientError> {
        let way = match authority {
            Some(pem) => {
                let trust = Trust::from_pem(pem).and_then(|trust| Way::of_client(&trust));
                trust.map_err(|error| ClientError::Login(error.to_string()))?
            }
            None => Way::default(),
        };
        Ok(Self { way, bearer: Bearer::new(token)? })
    }

    pub fn of_way(way: Way) -> Self {
        Self { way, bearer: Bearer::default() }
    }

    /// Its gRPC calls see every write that was acknowledged before, also those that read locally by default.
    #[must_use]
    pub fn linearizable(mut self) -> Self {
        self.bearer.is_linearizable = true;
        self
    }

    pub fn token(&self) -> Option<&str> {
        let header = self.bearer.token.as_ref()?.to_str().ok()?;
        header.strip_prefix("Bearer ")
    }

    pub fn bearer(&self) -> Bearer {
        self.bearer.clone()
    }

    /// A connection to a node's Flight port.
    pub async fn flight(&self, address: &str) -> Result<flight_client::Client, flight_wire::Error> {
        let mut client = flight_client::Client::reach(&self.way, address).await?;
        if let Some(token) = self.token() {
            client.set_token(token);
        }
        Ok(client)
    }
}

/// Shows the token with each call.
#[derive(Clone, Debug, Default)]
pub struct Bearer {
    token: Option<MetadataValue<Ascii>>,
    is_linearizable: bool,
}

impl Bearer {
    fn new(token: &str) -> Result<Self, ClientError> {
        if token.is_empty() {
            return Ok(Self::default());
        }
        let header = format!("Bearer {}", token.trim()).parse::<MetadataValue<Ascii>>();
        let mut header =
            header.map_err(|_| ClientError::Login("the token is no token".to_owned()))?;
        header.set_sensitive(true);
        Ok(Self { token: Some(header), is_linearizable: false })
    }
}

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(header) = &self.token {
            request.metadata_mut().insert("authorization", header.clone());
        }
        if self.is_linearizable {
            let level = MetadataValue::from_static("linearizable");
            request.metadata_mut().insert(flight_wire::READ_HEADER, level);
        }
        Ok(request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn a_login_is_its_owners_alone() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a/login.toml");
        assert!(Kept::read(&file).unwrap().is_none());
        let kept = Kept { name: "wang".to_owned(), token: "hrs_1".to_owned(), ..Kept::default() };
        kept.write(&file).unwrap();
        kept.write(&file).unwrap();
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(Kept::read(&file).unwrap().unwrap().name, "wang");
        std::fs::write(&file, "nonsense").unwrap();
        assert!(Kept::read(&file).unwrap_err().to_string().contains("login.toml"));
    }

    #[test]
    fn a_token_is_shown_with_each_call_and_in_no_log() {
        let login = Login::new(None, " hrs_abc ").unwrap();
        assert_eq!(login.token(), Some("hrs_abc"));
        assert!(!format!("{login:?}").contains("abc"));
        let request = login.bearer().call(Request::new(())).unwrap();
        assert_eq!(request.metadata().get("authorization").unwrap(), "Bearer hrs_abc");
        assert!(Login::new(None, "two\nlines").is_err());
    }
}
