//! The provider's public keys, as its JWKS has them.

use crate::refused::Refused;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey};
use serde::Deserialize;
use serde_json::Value;

const BYTES_MAX: usize = 1 << 20;
const KEYS_MAX: usize = 64;

#[derive(Deserialize)]
struct Page {
    keys: Vec<Value>,
}

/// Those that can have signed an ID token; keys for anything else are left out.
#[derive(Clone, Debug, Default)]
pub struct Keys(Vec<Key>);

#[derive(Clone, Debug)]
struct Key {
    id: String,
    algorithm: Algorithm,
    public: DecodingKey,
}

impl Keys {
    pub fn read(jwks: &str) -> Result<Self, Refused> {
        if jwks.len() > BYTES_MAX {
            return Err(Refused::Keys(format!(
                "{BYTES_MAX} bytes are read, there are {}",
                jwks.len()
            )));
        }
        let page: Page =
            serde_json::from_str(jwks).map_err(|error| Refused::Keys(error.to_string()))?;
        let listed = page.keys.into_iter().take(KEYS_MAX);
        // A provider may list keys of kinds that nobody here has heard of.
        let keys: Vec<_> =
            listed.filter_map(|jwk| Key::of(&serde_json::from_value(jwk).ok()?)).collect();
        if keys.is_empty() {
            return Err(Refused::Keys("there is no key for RS256 or ES256 among them".to_owned()));
        }
        Ok(Self(keys))
    }

    /// The keys that a token may be signed with. One without the id of a key may be of any.
    pub(crate) fn candidates(&self, algorithm: Algorithm, id: &str) -> Vec<&DecodingKey> {
        let fits = |key: &&Key| key.algorithm == algorithm && (id.is_empty() || key.id == id);
        self.0.iter().filter(fits).map(|key| &key.public).collect()
    }
}

impl Key {
    fn of(jwk: &Jwk) -> Option<Self> {
        if !matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature)) {
            return None;
        }
        let algorithm = match (&jwk.algorithm, jwk.common.key_algorithm) {
            (AlgorithmParameters::RSA(_), None | Some(KeyAlgorithm::RS256)) => Algorithm::RS256,
            (AlgorithmParameters::EllipticCurve(key), None | Some(KeyAlgorithm::ES256))
                if key.curve == EllipticCurve::P256 =>
            {
                Algorithm::ES256
            }
            _ => return None,
        };
        let id = jwk.common.key_id.clone().unwrap_or_default();
        Some(Self { id, algorithm, public: DecodingKey::from_jwk(jwk).ok()? })
    }
}
