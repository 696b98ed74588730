//! Tells the retry of a write from another write that has the same id.

use schema::Refusal;
use xxhash_rust::xxh3::Xxh3;

/// Between an id and the digest of its content, in the stored form.
const SEPARATOR: char = '\0';

/// The id that the sender gave a write, and a digest of what was sent with it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActionId<'a> {
    id: &'a str,
    /// None below level 19, where the id alone decides.
    digest: Option<u64>,
}

impl<'a> ActionId<'a> {
    pub(crate) fn new(id: &'a str, content: &[&str], compares_content: bool) -> Self {
        let mut hasher = Xxh3::new();
        for part in content {
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        }
        Self { id, digest: compares_content.then(|| hasher.digest()) }
    }

    /// Empty for a write without an id.
    pub(crate) fn stored(self) -> String {
        match self.digest {
            Some(digest) if !self.id.is_empty() => format!("{}{SEPARATOR}{digest:016x}", self.id),
            _ => self.id.to_owned(),
        }
    }

    /// Whether this write is among the stored ones. The same id with other content is refused.
    pub(crate) fn is_retry_of(self, known: &[String]) -> Result<bool, Refusal> {
        let own = self.stored();
        if known.iter().any(|it| *it == own || it == self.id) {
            return Ok(true);
        }
        let has_id = |it: &String| it.rsplit_once(SEPARATOR).is_some_and(|(id, _)| id == self.id);
        if self.digest.is_some() && known.iter().any(has_id) {
            return Err(reused_id());
        }
        Ok(false)
    }
}

/// The refusal of a write whose id belongs to a different one.
pub fn reused_id() -> Refusal {
    Refusal::precondition(crate::refusal_texts::id_reused())
}
