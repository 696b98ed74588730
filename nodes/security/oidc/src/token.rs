//! An ID token: header, claims and signature, with dots between them.

use crate::claims::{Claims, Identity, Provider};
use crate::keys::Keys;
use crate::refused::Refused;
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::{Algorithm, Validation};
use serde_json::{Map, Value};

const BYTES_MAX: usize = 64 << 10;

/// Who somebody is, by a token that the provider has signed for this cluster. `nonce` is what the sign-in was begun
/// with; empty where it was begun without. `userinfo` supplies profile claims that the token lacks.
pub fn verify(
    token: &str,
    keys: &Keys,
    provider: &Provider,
    nonce: &str,
    now_s: i64,
    userinfo: Option<&Map<String, Value>>,
) -> Result<Identity, Refused> {
    if token.len() > BYTES_MAX {
        return Err(Refused::Form(format!("{BYTES_MAX} bytes are read, it has {}", token.len())));
    }
    Claims(signed_claims(token, keys)?).identity(provider, nonce, now_s, userinfo)
}

fn signed_claims(token: &str, keys: &Keys) -> Result<Map<String, Value>, Refused> {
    let malformed = |error: Error| Refused::Form(error.to_string());
    let header = jsonwebtoken::decode_header(token).map_err(malformed)?;
    if header.crit.is_some() {
        let why = "its header wants something understood that is not known here (crit)";
        return Err(Refused::Form(why.to_owned()));
    }
    let algorithm = match header.alg {
        Algorithm::RS256 => "RS256",
        Algorithm::ES256 => "ES256",
        other => return Err(Refused::Algorithm(format!("{other:?}"))),
    };
    let kid = header.kid.unwrap_or_default();
    let candidates = keys.candidates(header.alg, &kid);
    if candidates.is_empty() {
        return Err(Refused::UnknownKey { algorithm, kid });
    }
    // `Claims` checks these by the caller's clock, and names the actual and the expected value.
    let mut validation = Validation::new(header.alg);
    validation.required_spec_claims.clear();
    validation.validate_exp = false;
    validation.validate_aud = false;
    crate::signature::install();
    for key in candidates {
        match jsonwebtoken::decode(token, key, &validation) {
            Ok(signed) => return Ok(signed.claims),
            Err(error) if matches!(error.kind(), ErrorKind::InvalidSignature) => {}
            Err(error) => return Err(malformed(error)),
        }
    }
    Err(Refused::Signature)
}

#[cfg(test)]
mod tests;
