//! How other people's tables are read for a feed: a text that the doors understand and the state only keeps.

use super::Feeds;
use super::ingest_rows::undeclared;
use schema::Refusal;

/// The longest such text. Every node holds those of all feeds in memory.
pub const READING_BYTES_MAX: usize = 64 << 10;

impl Feeds {
    /// Keeps the text in place of the one before.
    pub fn set_reading(&mut self, feed: &str, reading: &str) -> Result<(), Refusal> {
        if reading.len() > READING_BYTES_MAX {
            return Err(Refusal::invalid(format!(
                "feed {feed}: headings, codes and units have {} bytes, the limit is {READING_BYTES_MAX}",
                reading.len()
            )));
        }
        let known = self.get_mut(feed).ok_or_else(|| undeclared(feed))?;
        known.reading = reading.into();
        Ok(())
    }

    /// The texts by feed, without the empty ones.
    pub fn readings(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = self.iter().map(|feed| (feed.spec.feed.as_str(), &*feed.reading));
        all.filter(|(_, reading)| !reading.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FeedSpec;

    fn declare(feeds: &mut Feeds, version: u32) {
        let spec = FeedSpec {
            feed: "disabled-persons".to_owned(),
            version,
            department: "残联".to_owned(),
            table: "resident".to_owned(),
            columns: Vec::new(),
            lateness_h: 48,
            stale_after_h: 48,
        };
        feeds.declare((&spec, spec.check().unwrap()), (version.into(), 0), 1).unwrap();
    }

    #[test]
    fn a_feed_keeps_the_last_text_also_under_a_later_declaration() {
        let mut feeds = Feeds::default();
        let refused = feeds.set_reading("disabled-persons", "x").unwrap_err();
        assert!(matches!(refused, Refusal::NotFound(said) if said.contains("hearth feed push")));
        declare(&mut feeds, 1);
        assert_eq!(feeds.readings().count(), 0);
        for text in ["first", "second"] {
            feeds.set_reading("disabled-persons", text).unwrap();
        }
        declare(&mut feeds, 2);
        assert_eq!(feeds.readings().collect::<Vec<_>>(), [("disabled-persons", "second")]);
        feeds.set_reading("disabled-persons", "").unwrap();
        assert_eq!(feeds.readings().count(), 0);
    }

    #[test]
    fn a_text_has_a_limit_and_what_is_past_it_changes_nothing() {
        let mut feeds = Feeds::default();
        declare(&mut feeds, 1);
        let longest = "x".repeat(READING_BYTES_MAX);
        feeds.set_reading("disabled-persons", &longest).unwrap();
        let refused = feeds.set_reading("disabled-persons", &format!("{longest}y")).unwrap_err();
        assert!(matches!(refused, Refusal::Invalid(said) if said.contains("limit is 65536")));
        assert_eq!(*feeds.get("disabled-persons").unwrap().reading, *longest);
    }
}
