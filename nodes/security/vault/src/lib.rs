//! Encrypts and finds people's identifiers, and makes pseudonymous keys. Callers check rights and write the audit log.
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

#[cfg(test)]
mod tests;

use data_encoding::BASE64_NOPAD;
use encryption::{Keyring, frame_key};
use registers::identities::{Identities, RootSecret, SealedIdentity, SearchTag};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};
use schema::identity::{self, Document, FIELD_BYTES_MAX, Identity, IdentityField, PHONES_MAX};

const VERSION: u8 = 1;
const SEED_BYTES: usize = 16;
const ROOT_CONTEXT: &[u8] = b"identity vault";

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("this node cannot open the identity vault: give it the cluster's cluster.pem")]
    Locked,
    #[error("an entry of the identity vault is damaged, or is of a newer program")]
    Damaged,
    #[error("an identity has at most {PHONES_MAX} telephones, and {FIELD_BYTES_MAX} bytes a field")]
    TooLong,
    #[error(transparent)]
    Encryption(#[from] encryption::Error),
}

/// The open root secret of one cluster.
#[derive(Clone, derive_more::Debug)]
#[debug("Vault {{ .. }}")]
pub struct Vault {
    secret: [u8; 32],
    key: hmac::Key,
    is_protected: bool,
}

fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| encryption::Error::NoRandom)?;
    Ok(bytes)
}

/// Marks the provenance among an entry's closed accounts, which version 1.1 keeps as they are.
const PROVENANCE: &str = "by:";
/// There, version 1.1 stored the telephones from before staff corrected them.
const FORMER_PHONE: &str = "tel:";

/// The one spelling by which a name, a number or a telephone is found.
fn search_term(text: &str) -> String {
    let document = Document::parse(text).ok().map(|it| it.as_str().to_owned());
    let number = document.or_else(|| identity::phone(text));
    number.unwrap_or_else(|| identity::compact(&identity::name(text)))
}

fn search_terms(identity: &Identity) -> impl Iterator<Item = String> {
    let texts = [&identity.name, &identity.document].into_iter().chain(&identity.phones);
    texts.filter(|text| !text.is_empty()).map(String::as_str).map(search_term)
}

impl Vault {
    /// The beginning of a ciphertext, without which its key cannot be derived.
    pub const HEADER_BYTES: usize = 1 + SEED_BYTES;

    fn new(secret: [u8; 32], is_protected: bool) -> Self {
        Self { secret, key: hmac::Key::new(hmac::HMAC_SHA256, &secret), is_protected }
    }

    /// A vault with a new secret.
    pub fn generate() -> Result<Self, Error> {
        Ok(Self::new(random()?, false))
    }

    pub fn unlock(root: &RootSecret, keyring: Option<&Keyring>) -> Result<Self, Error> {
        match root {
            RootSecret::Clear(secret) => Ok(Self::new(*secret, false)),
            RootSecret::Wrapped(frames) => frames
                .iter()
                .find_map(|it| keyring?.open_frame(ROOT_CONTEXT, it).ok()?.try_into().ok())
                .map(|secret| Self::new(secret, true))
                .ok_or(Error::Locked),
        }
    }

    /// The secret as it is stored. Wrappings in `stored` stay for nodes that lack the newest data key, until
    /// their key is retired. The backup key wraps it too, so that a restore needs no other key.
    pub fn root(
        &self,
        keyring: Option<&Keyring>,
        stored: Option<&RootSecret>,
    ) -> Result<RootSecret, Error> {
        let mut frames = match stored {
            Some(RootSecret::Wrapped(frames)) => frames.clone(),
            _ => Vec::new(),
        };
        if let Some(keyring) = keyring {
            let oldest = keyring.numbers().first().copied();
            frames.retain(|frame| frame_key(frame) >= oldest);
            for keys in [keyring, &keyring.backup_keys()] {
                let newest = keys.wrap(ROOT_CONTEXT, &self.secret)?;
                frames.extend(newest.filter(|it| !frames.contains(it)));
            }
        }
        Ok(if frames.is_empty() {
            RootSecret::Clear(self.secret)
        } else {
            RootSecret::Wrapped(frames)
        })
    }

    /// What whoever stores identifiers should be told.
    pub fn warning(&self) -> Option<&'static str> {
        (!self.is_protected).then_some(
            "this cluster has no cluster.pem, so whoever has a node's folder or a backup can decrypt names and numbers",
        )
    }

    fn derive(&self, purpose: u8, input: &[u8]) -> hmac::Tag {
        let mut context = hmac::Context::with_key(&self.key);
        context.update(&[purpose]);
        context.update(input);
        context.sign()
    }

    /// The key of the person who has this document.
    pub fn key_of(&self, document: &Document) -> String {
        self.pseudonym("p", document.as_str())
    }

    /// `prefix` and 16 letters and digits, which are always the same for this text in this cluster.
    pub fn pseudonym(&self, prefix: &str, text: &str) -> String {
        let hash = self.derive(b'p', [prefix, text].join("\0").as_bytes());
        let letters = data_encoding::BASE32_NOPAD.encode(&hash.as_ref()[..10]);
        [prefix, &letters.to_ascii_lowercase()].concat()
    }

    fn tag(&self, term: &str) -> SearchTag {
        self.derive(b's', term.as_bytes()).as_ref().first_chunk().copied().unwrap_or_default()
    }

    /// Recognises a person without a number: by name and birthday, or else by name and telephone.
    fn fingerprint(&self, identity: &Identity) -> Option<SearchTag> {
        let mut details = std::iter::once(&identity.birth).chain(&identity.phones);
        let detail = details.find(|it| !it.is_empty()).filter(|_| !identity.name.is_empty())?;
        Some(self.tag(&format!("{}\0{detail}", identity.name)))
    }

    /// Whether an erased or forgotten person had the same fingerprint, or the same name in a place.
    pub fn resembles_erased(
        &self,
        identities: &Identities,
        identity: &Identity,
        place: &str,
    ) -> bool {
        self.fingerprint(identity).is_some_and(|it| identities.was_erased(it))
            || identities.was_erased_at(self.tag(&search_term(&identity.name)), place)
    }

    /// A key encrypts once, so its nonce can be constant.
    fn cipher(&self, seed: &[u8]) -> Option<(LessSafeKey, Nonce)> {
        let key = UnboundKey::new(&AES_256_GCM, self.derive(b'k', seed).as_ref()).ok()?;
        Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; 12])))
    }

    /// Encrypts with a new random key. The result decrypts only with the same `context`.
    pub fn encrypt(&self, context: &str, mut bytes: Vec<u8>) -> Result<Vec<u8>, Error> {
        let seed = random::<SEED_BYTES>()?;
        let (cipher, nonce) = self.cipher(&seed).ok_or(Error::Damaged)?;
        let sealed = cipher.seal_in_place_append_tag(nonce, Aad::from(context), &mut bytes);
        sealed.map(|()| [&[VERSION][..], &seed, &bytes].concat()).map_err(|_| Error::TooLong)
    }

    pub fn decrypt(&self, context: &str, ciphertext: &[u8]) -> Result<Vec<u8>, Error> {
        let opened = ciphertext.strip_prefix(&[VERSION]).and_then(|rest| {
            let (seed, bytes) = rest.split_at_checked(SEED_BYTES)?;
            let ((cipher, nonce), mut bytes) = (self.cipher(seed)?, bytes.to_vec());
            let length = cipher.open_in_place(nonce, Aad::from(context), &mut bytes).ok()?.len();
            bytes.truncate(length);
            Some(bytes)
        });
        opened.ok_or(Error::Damaged)
    }

    /// Makes the entry of the person `key`.
    pub fn seal(&self, key: &str, identity: &Identity) -> Result<SealedIdentity, Error> {
        let bytes = postcard::to_vec(identity).ok().filter(|_| identity.fits());
        let mut bytes = bytes.ok_or(Error::TooLong)?;
        let later =
            [&identity.bank, &identity.account_holder].into_iter().chain(&identity.closed_accounts);
        let mut later: Vec<String> = later.map(|it| it.replace('\0', "")).collect();
        if !identity.provenance.is_empty() {
            let stated = postcard::to_vec(&identity.provenance).map_err(|_| Error::TooLong)?;
            later.push([PROVENANCE, &BASE64_NOPAD.encode(&stated)].concat());
        }
        bytes.extend(later.join("\0").trim_end_matches('\0').bytes());
        let ciphertext = self.encrypt(key, bytes)?;
        let mut tags = vec![self.fingerprint(identity).unwrap_or_default()];
        tags.extend(search_terms(identity).map(|term| self.tag(&term)));
        Ok(SealedIdentity::new(key, &tags, &ciphertext))
    }

    pub fn open(&self, entry: &SealedIdentity) -> Result<Identity, Error> {
        let bytes = self.decrypt(entry.key(), entry.ciphertext())?;
        let (identity, later) = postcard::take_from_bytes(&bytes).map_err(|_| Error::Damaged)?;
        let mut later =
            later.split(|it| *it == 0).map(|it| String::from_utf8_lossy(it).into_owned());
        let [bank, account_holder] = [(); 2].map(|()| later.next().unwrap_or_default());
        let (mut identity, mut former) =
            (Identity { bank, account_holder, ..identity }, Vec::new());
        for text in later {
            if let Some(stated) = text.strip_prefix(PROVENANCE) {
                let stated = BASE64_NOPAD.decode(stated.as_bytes()).map_err(|_| Error::Damaged)?;
                identity.provenance = postcard::from_bytes(&stated).map_err(|_| Error::Damaged)?;
            } else if let Some(phone) = text.strip_prefix(FORMER_PHONE) {
                former.push(phone.to_owned());
            } else {
                identity.closed_accounts.push(text);
            }
        }
        if !former.is_empty() {
            let before = Identity { phones: former, ..identity.clone() };
            identity.note_corrected(before, &[IdentityField::Phones]);
        }
        Ok(identity)
    }

    pub fn get(&self, identities: &Identities, key: &str) -> Result<Option<Identity>, Error> {
        identities.get(key).map(|entry| self.open(entry)).transpose()
    }

    /// The keys of those who have this full name, document or telephone, in any spelling.
    pub fn lookup<'a>(&self, identities: &'a Identities, text: &str) -> Vec<&'a str> {
        self.find(identities, text).collect()
    }

    /// The same, but entries are opened only as far as they are asked for.
    pub fn find<'a>(
        &self,
        identities: &'a Identities,
        text: &str,
    ) -> impl Iterator<Item = &'a str> {
        let term = search_term(text);
        let tagged = identities.tagged(self.tag(&term));
        let has_term = move |entry: &&SealedIdentity| {
            self.open(entry).is_ok_and(|identity| search_terms(&identity).any(|it| it == term))
        };
        tagged.filter(has_term).map(SealedIdentity::key)
    }
}
