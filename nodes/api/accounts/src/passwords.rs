//! Passwords are compared here and stored as hashes. One comparison takes 19 MiB and some 50 ms, so few run at once.

use access::{Phc, Settings, TotpSecret};
use argon2::Argon2;
use argon2::password_hash::{PasswordHasher as _, PasswordVerifier as _, phc::PasswordHash};
use ring::rand::{SecureRandom as _, SystemRandom};
use std::sync::{Arc, LazyLock};
use tokio::sync::Semaphore;
use tonic::Status;

const AT_ONCE: usize = 2;
/// Where nobody has the name, the same work is done on this, so that nobody learns which names there are.
static NOBODYS: LazyLock<Option<Phc>> = LazyLock::new(|| hash("nobody has this password").ok());

#[derive(Clone, Debug)]
pub(crate) struct Passwords {
    places: Arc<Semaphore>,
}

impl Default for Passwords {
    fn default() -> Self {
        Self { places: Arc::new(Semaphore::new(AT_ONCE)) }
    }
}

impl Passwords {
    pub(crate) async fn fits(&self, typed: &str, known: Option<Phc>) -> Result<bool, Status> {
        let typed = typed.to_owned();
        self.work(move || {
            let is_known = known.is_some();
            let Some(phc) = known.or_else(|| NOBODYS.clone()) else { return Ok(false) };
            let parsed = PasswordHash::new(phc.as_str()).map_err(broken)?;
            let fits = Argon2::default().verify_password(typed.as_bytes(), &parsed).is_ok();
            Ok(fits && is_known)
        })
        .await
    }

    /// Refuses a password that the settings do not allow.
    pub(crate) async fn hash(
        &self,
        settings: &Settings,
        account: &str,
        typed: &str,
    ) -> Result<Phc, Status> {
        settings.takes_password(account, typed).map_err(authorization::status::from_refusal)?;
        let typed = typed.to_owned();
        self.work(move || hash(&typed)).await
    }

    async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let _place = self.places.acquire().await.map_err(broken)?;
        tokio::task::spawn_blocking(work).await.map_err(broken)?
    }
}

fn hash(typed: &str) -> Result<Phc, Status> {
    let hashed = Argon2::default().hash_password_with_salt(typed.as_bytes(), &random::<16>()?);
    Phc::new(hashed.map_err(broken)?.to_string()).map_err(broken)
}

/// A new secret for one-time codes, in the forms that authenticator apps read.
pub(super) struct Enrolment {
    pub(super) secret: TotpSecret,
    pub(super) base32: String,
    pub(super) uri: String,
}

impl Enrolment {
    pub(super) fn new(account: &str) -> Result<Self, Status> {
        let secret = TotpSecret(random()?);
        let base32 = data_encoding::BASE32_NOPAD.encode(&secret.0);
        let uri = format!("otpauth://totp/hearth:{account}?secret={base32}&issuer=hearth");
        Ok(Self { secret, base32, uri })
    }
}

/// Numbers that nobody can guess.
pub(crate) fn random<const N: usize>() -> Result<[u8; N], Status> {
    let mut bytes = [0; N];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| broken("the system gives no random numbers"))?;
    Ok(bytes)
}

fn broken(why: impl std::fmt::Display) -> Status {
    Status::internal(why.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_password_is_known_again_and_never_kept() {
        let (passwords, settings) = (Passwords::default(), Settings::default());
        let typed = "three old men play chess";
        let phc = passwords.hash(&settings, "wang", typed).await.unwrap();
        assert!(!phc.as_str().contains("chess"));
        assert!(passwords.fits(typed, Some(phc.clone())).await.unwrap());
        assert!(!passwords.fits("three old men play go", Some(phc)).await.unwrap());
        assert!(!passwords.fits("nobody has this password", None).await.unwrap());
        let refused = passwords.hash(&settings, "wang", "short").await.unwrap_err();
        assert!(refused.message().contains("15 letters"), "{refused}");
    }
}
