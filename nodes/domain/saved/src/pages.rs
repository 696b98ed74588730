//! The pages to which an account pins charts. Their content is the console's, and is not read here.

use imbl::OrdMap;
use schema::Refusal;
use std::sync::Arc;

const PAGES_MAX: usize = 20;
const PAGE_BYTES_MAX: usize = 32 << 10;
const NAME_CHARS_MAX: usize = 64;
/// Of the pages of all accounts.
const BYTES_MAX: usize = 32 << 20;

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Page {
    pub content: String,
    /// Counts from 1.
    pub version: u32,
}

/// By account and name.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Pages(OrdMap<(String, String), Arc<Page>>);

impl Pages {
    /// In the order of their names.
    pub fn of<'a>(&'a self, owner: &'a str) -> impl Iterator<Item = (&'a str, &'a Page)> {
        let from = self.0.range((owner.to_owned(), String::new())..);
        let own = from.take_while(move |(key, _)| key.0 == owner);
        own.map(|(key, page)| (key.1.as_str(), page.as_ref()))
    }

    /// Replaces the version that the sender has seen, which is 0 for a new page. Empty content removes the page.
    pub fn save(&mut self, owner: &str, name: &str, seen: Page) -> Result<(), Refusal> {
        let Page { content, version } = seen;
        if name.trim().is_empty() || name.chars().count() > NAME_CHARS_MAX {
            let why = format!("a page's name has 1 to {NAME_CHARS_MAX} characters");
            return Err(Refusal::invalid(why));
        }
        if content.len() > PAGE_BYTES_MAX {
            return Err(Refusal::invalid(format!("a page has at most {PAGE_BYTES_MAX} bytes")));
        }
        let key = (owner.to_owned(), name.to_owned());
        let known = self.0.get(&key);
        let (before, current) = known.map_or(("", 0), |page| (page.content.as_str(), page.version));
        if before == content {
            return Ok(());
        }
        if version != current {
            let why = "the page has changed meanwhile: load it again".to_owned();
            return Err(Refusal::precondition(why));
        }
        if content.is_empty() {
            self.0.remove(&key);
            return Ok(());
        }
        if known.is_none() && self.of(owner).count() >= PAGES_MAX {
            return Err(Refusal::exhausted(format!("an account has at most {PAGES_MAX} pages")));
        }
        let bytes: usize = self.0.values().map(|page| page.content.len()).sum();
        if bytes - before.len() + content.len() > BYTES_MAX {
            let why = format!("the pages of all accounts have at most {} MiB", BYTES_MAX >> 20);
            return Err(Refusal::exhausted(why));
        }
        self.0.insert(key, Arc::new(Page { content, version: version + 1 }));
        Ok(())
    }
}
