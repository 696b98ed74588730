//! What an ID token says of somebody, and whether it was said to this cluster and now.

use crate::refused::Refused;
use serde_json::{Map, Value};

/// Clocks of providers and nodes differ by less, seconds.
const LEEWAY_S: i64 = 60;
const GROUPS_MAX: usize = 1_000;

const ASK_FOR_IT: &str = "let the provider put it into the ID token";

/// What a site says of its provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Provider {
    /// As its tokens write it, letter by letter.
    pub issuer: String,
    /// The client id that the provider knows this cluster by.
    pub audience: String,
    /// The claim that becomes the account's name.
    pub name_claim: String,
    /// The claim with somebody's groups; a dot leads into an object, as `realm_access.roles`.
    pub groups_claim: String,
    /// Values of `acr` that vouch for a second factor, beside `mfa` among `amr`.
    pub strong_acr: Vec<String>,
}

impl Provider {
    pub fn new(issuer: impl Into<String>, audience: impl Into<String>) -> Self {
        Self {
            issuer: issuer.into(),
            audience: audience.into(),
            name_claim: "preferred_username".to_owned(),
            groups_claim: "groups".to_owned(),
            strong_acr: Vec::new(),
        }
    }
}

/// Somebody whom the provider knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Issuer and subject: what stays when the name changes.
    pub subject: String,
    /// For the account that is made the first time, in small letters.
    pub name: String,
    pub title: String,
    pub groups: Vec<String>,
    pub second_factor: bool,
    /// From when on the token is refused, in seconds since 1970.
    pub ends_s: i64,
}

pub(crate) struct Claims(pub(crate) Map<String, Value>);

impl Claims {
    /// The identity, where the token is for this cluster, answers `nonce` and holds at `now_s`.
    pub(crate) fn identity(
        &self,
        provider: &Provider,
        nonce: &str,
        now_s: i64,
        userinfo: Option<&Map<String, Value>>,
    ) -> Result<Identity, Refused> {
        self.same(
            "iss",
            &provider.issuer,
            "write the issuer as the provider does, to the last slash",
        )?;
        self.is_for(&provider.audience)?;
        let ends_s = self.holds(now_s)?;
        if !nonce.is_empty() {
            self.same("nonce", nonce, "this answers another sign-in: begin again")?;
        }
        let subject = format!("{}#{}", provider.issuer, self.text("sub")?);
        let mut profile = Self(userinfo.cloned().unwrap_or_default());
        if userinfo.is_some() {
            // OpenID Connect Core 1.0, 5.3.2.
            profile.same("sub", self.text("sub")?, "UserInfo describes somebody else")?;
        }
        profile.0.extend(self.0.clone());
        let user = profile.text(&provider.name_claim)?.to_lowercase();
        let title = profile.0.get("name").and_then(Value::as_str).unwrap_or(&user).to_owned();
        let name = account_name(&user, &subject);
        let strong = self.texts("acr").into_iter().any(|acr| provider.strong_acr.contains(&acr));
        Ok(Identity {
            subject,
            title,
            groups: profile.texts(&provider.groups_claim),
            second_factor: strong || self.texts("amr").iter().any(|method| method == "mfa"),
            name,
            ends_s,
        })
    }

    fn is_for(&self, wanted: &str) -> Result<(), Refused> {
        let help = "add an audience mapper at the provider";
        let audiences = self.texts("aud");
        if audiences.is_empty() {
            return Err(Refused::Missing { claim: "aud".to_owned(), help });
        }
        if !audiences.iter().any(|audience| audience == wanted) {
            let got = format!("{:?}", audiences.join(", "));
            return Err(Refused::Differs { claim: "aud", got, wanted: wanted.to_owned(), help });
        }
        // Of a token for several it has to say for whom it was made.
        if audiences.len() > 1 || self.0.contains_key("azp") {
            self.same("azp", wanted, "this token was made for another application")?;
        }
        Ok(())
    }

    /// Until when, if it holds now.
    fn holds(&self, now_s: i64) -> Result<i64, Refused> {
        let seconds = |claim: &str| self.0.get(claim).and_then(Value::as_f64).map(|at| at as i64);
        let missing = || Refused::Missing { claim: "exp".to_owned(), help: ASK_FOR_IT };
        let ends_s = seconds("exp").ok_or_else(missing)?;
        let ago_s = now_s.saturating_sub(ends_s);
        if ago_s >= LEEWAY_S {
            return Err(Refused::Ended { ago_s });
        }
        let in_s = seconds("nbf").map_or(0, |from_s| from_s.saturating_sub(now_s));
        if in_s > LEEWAY_S {
            Err(Refused::Early { in_s })
        } else {
            Ok(ends_s.saturating_add(LEEWAY_S))
        }
    }

    fn text(&self, claim: &str) -> Result<&str, Refused> {
        let text = self.find(claim).and_then(Value::as_str).filter(|text| !text.is_empty());
        text.ok_or_else(|| Refused::Missing { claim: claim.to_owned(), help: ASK_FOR_IT })
    }

    fn same(&self, claim: &'static str, wanted: &str, help: &'static str) -> Result<(), Refused> {
        let got = self.text(claim)?;
        if got == wanted {
            return Ok(());
        }
        let (got, wanted) = (format!("{got:?}"), wanted.to_owned());
        Err(Refused::Differs { claim, got, wanted, help })
    }

    /// A dot leads into an object, unless a claim has the whole name.
    fn find(&self, claim: &str) -> Option<&Value> {
        self.0.get(claim).or_else(|| {
            let (first, rest) = claim.split_once('.')?;
            rest.split('.').try_fold(self.0.get(first)?, |object, name| object.get(name))
        })
    }

    /// One text, or a list of them.
    fn texts(&self, claim: &str) -> Vec<String> {
        let texts = match self.find(claim) {
            Some(Value::Array(all)) => all.as_slice(),
            Some(one) => std::slice::from_ref(one),
            None => &[],
        };
        texts.iter().filter_map(Value::as_str).take(GROUPS_MAX).map(str::to_owned).collect()
    }
}

/// Account names are ASCII, since they appear in headers. `domain\user` becomes `user@domain`, and any other name
/// that does not fit is replaced by one derived from the subject, so that namesakes get separate accounts.
fn account_name(user: &str, subject: &str) -> String {
    let name = user
        .split_once('\\')
        .map_or_else(|| user.to_owned(), |(domain, user)| format!("{user}@{domain}"));
    if access::is_account_name(&name) {
        return name;
    }
    let number =
        access::digest(subject)[..6].iter().fold(0, |sum, byte| (sum << 8) | u64::from(*byte));
    format!("user-{number:012x}")
}
