//! What garbage does to the reader of entries: nothing, but a refusal in one line.

use crate::chain::ZERO;
use crate::{Entry, ReviewRecord, What};
use fuzz::{Said, Target, at_the_door, text};

fn entry(input: &[u8]) -> Said {
    let text = text(input)?;
    let entry = Entry::parse(text, ZERO, ZERO).map_err(at_the_door)?;
    assert_eq!(entry.text(), text);
    Ok(())
}

#[test]
fn an_entry_is_read_or_refused() {
    let review = ReviewRecord { reviewer: "王".to_owned(), ..ReviewRecord::default() };
    let what = What::Review(review);
    let entry =
        Entry { seq: 7, at_us: 2, term: 3, log_index: 4, what, previous_hash: ZERO, hash: ZERO };
    Target::new("an entry", self::entry).taking([entry.text()]).run();
}
