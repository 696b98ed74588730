//! The hash and the MAC that `object_store` needs for Signature Version 4.

use object_store::Result;
use object_store::client::{
    CryptoProvider, DigestAlgorithm, DigestContext, HmacContext, Signer, SigningAlgorithm,
};
use ring::{digest, hmac};

#[derive(Debug)]
pub(super) struct Sha256Only;

fn unsupported() -> object_store::Error {
    object_store::Error::NotSupported { source: "only SHA-256 and its HMAC are provided".into() }
}

impl CryptoProvider for Sha256Only {
    fn digest(&self, algorithm: DigestAlgorithm) -> Result<Box<dyn DigestContext>> {
        let DigestAlgorithm::Sha256 = algorithm else { return Err(unsupported()) };
        Ok(Box::new(Hash(digest::Context::new(&digest::SHA256), None)))
    }

    fn hmac(&self, algorithm: DigestAlgorithm, secret: &[u8]) -> Result<Box<dyn HmacContext>> {
        let DigestAlgorithm::Sha256 = algorithm else { return Err(unsupported()) };
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
        Ok(Box::new(Mac(hmac::Context::with_key(&key), None)))
    }

    fn sign(&self, _: SigningAlgorithm, _: &[u8]) -> Result<Box<dyn Signer>> {
        Err(unsupported())
    }
}

struct Hash(digest::Context, Option<digest::Digest>);

impl DigestContext for Hash {
    fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        Ok(digest::Digest::as_ref(self.1.insert(self.0.clone().finish())))
    }
}

struct Mac(hmac::Context, Option<hmac::Tag>);

impl HmacContext for Mac {
    fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        Ok(hmac::Tag::as_ref(self.1.insert(self.0.clone().sign())))
    }
}
