//! Hands the changes of each applied entry to the leader's scorer, and wakes it.

use metrics::Origin;
use parking_lot::{Condvar, Mutex};
use schema::civil::SCORE_MODEL;
use schema::table::{Mode, Table};
use schema::{Cells, Change, EncodedRows, EntityKind, Kind, KindSet};
use scores::Touch;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// What may wait for one scorer. Past these limits the details are dropped and the scorer reads everybody.
const TOUCHES_MAX: usize = 1 << 20;
const ROWS_MAX: usize = 20_000;
/// Entries that bring a scorer nothing but a later time wake it at most so often.
const CLOCK_EVERY: Duration = Duration::from_millis(100);

/// What a model reads.
#[derive(Debug, Default)]
pub struct Interest {
    /// `None` while no version is active: the next one may be about any entity.
    pub entity: Option<EntityKind>,
    /// The event kinds that wake the scorer. Other kinds are still collected, because a
    /// version that has just been activated may read them.
    pub kinds: KindSet,
    /// Those of `kinds` that cannot change the model's output. The scorer finds them when it next looks at the clock.
    pub unused_kinds: Vec<Kind>,
    pub tables: BTreeSet<&'static str>,
    /// The names of the models whose rows of the table `score` are read.
    pub models: BTreeSet<Vec<u8>>,
}

impl Interest {
    pub fn includes(&self, touch: &Touch) -> bool {
        self.entity == Some(touch.entity) && self.kinds.contains(touch.kind_code)
    }
}

/// The changes since the scorer last looked.
#[derive(Debug, Default)]
pub struct ChangedInputs {
    pub touches: Vec<Touch>,
    /// The entry that each run of `touches` came with, and the length of the run.
    entries: Vec<(Origin, usize)>,
    pub has_lost_touches: bool,
    pub rows: Vec<(&'static Table, EncodedRows)>,
    /// Tables with changes that are not in `rows`: deletions, and more rows than may wait.
    pub tables: Vec<&'static Table>,
    /// How many rows of registers were written, also of tables that are not followed.
    pub register_rows: usize,
    row_count: usize,
}

impl ChangedInputs {
    pub fn touches_by_entry(&self) -> impl Iterator<Item = (&Touch, Origin)> {
        let origins = self.entries.iter().flat_map(|(at, count)| std::iter::repeat_n(*at, *count));
        self.touches.iter().zip(origins)
    }
}

/// One scorer's mailbox. It is filled under the state's write lock, so a scorer that empties it under the read
/// lock knows of every change that it can read.
#[derive(Debug, Default)]
pub struct InputFeed {
    mailbox: Mutex<Mailbox>,
    woken: Condvar,
}

#[derive(Debug, Default)]
struct Mailbox {
    changed: ChangedInputs,
    interest: Arc<Interest>,
    /// Entries since the scorer last looked.
    entries: usize,
    /// The log time of the first event in `changed` that the model reads.
    oldest_us: Option<i64>,
    is_woken: bool,
    wants_any_entry: bool,
    /// How long the scorer's last wait took.
    slept: Duration,
    is_closed: bool,
}

impl InputFeed {
    /// Sets which changes are collected from now on.
    pub fn follow(&self, interest: Arc<Interest>) {
        self.mailbox.lock().interest = interest;
    }

    /// Call [`Self::notify`] once the state's lock is released.
    pub fn put(&self, origin: Origin, touches: &[Touch], changes: &[Change]) {
        let Mailbox { changed, interest, entries, oldest_us, is_woken, .. } =
            &mut *self.mailbox.lock();
        *entries += 1;
        let before = changed.touches.len();
        if before >= TOUCHES_MAX {
            changed.has_lost_touches = true;
        } else {
            let own =
                touches.iter().filter(|it| interest.entity.is_none_or(|kind| kind == it.entity));
            changed.touches.extend(own);
        }
        if let new @ [_, ..] = &changed.touches[before..] {
            changed.entries.push((origin, new.len()));
            let wakes = |it: &Touch| {
                interest.includes(it)
                    && interest.unused_kinds.iter().all(|kind| kind.code() != it.kind_code)
            };
            if new.iter().any(wakes) {
                oldest_us.get_or_insert(origin.time_us);
                *is_woken = true;
            }
        }
        // Entries of events and scores are the frequent ones. Any other may have changed the registry.
        let has_scores =
            |it: &Change| matches!(it, Change::Append { table, .. } if table.name == "score");
        *is_woken |= touches.is_empty() && !changes.iter().any(has_scores);
        for change in changes {
            let (table, rows) = match change {
                Change::Append { table, rows } | Change::Upsert { table, rows } => {
                    (*table, Some(rows))
                }
                Change::Delete { table, .. } => (*table, None),
                _ => continue,
            };
            if table.mode == Mode::Reference {
                changed.register_rows += rows.map_or(0, EncodedRows::len);
            }
            if !interest.tables.contains(table.name) {
                continue;
            }
            let is_read = |row| {
                Cells::of(row).text_at(SCORE_MODEL).is_some_and(|it| interest.models.contains(it))
            };
            let scores =
                rows.filter(|_| table.name == "score").map(|all| all.only(all.iter().map(is_read)));
            if scores.as_ref().is_some_and(EncodedRows::is_empty) {
                continue;
            }
            *is_woken = true;
            if let Some(rows) = scores.as_ref().or(rows).filter(|_| changed.row_count < ROWS_MAX) {
                changed.row_count += rows.len();
                changed.rows.push((table, rows.clone()));
            } else if changed.tables.iter().all(|known| known.name != table.name) {
                changed.tables.push(table);
            }
        }
    }

    /// Takes what has changed; `None` once the feed is closed.
    pub fn take(&self) -> Option<ChangedInputs> {
        let mut mailbox = self.mailbox.lock();
        (mailbox.is_woken, mailbox.entries, mailbox.oldest_us) = (false, 0, None);
        (!mailbox.is_closed).then(|| std::mem::take(&mut mailbox.changed))
    }

    /// The log time of the oldest event that the scorer has not taken yet.
    pub fn oldest_us(&self) -> Option<i64> {
        self.mailbox.lock().oldest_us
    }

    /// Blocks until there is something to look at since the last [`Self::take`].
    pub fn wait(&self) {
        let (begun, mut mailbox) = (Instant::now(), self.mailbox.lock());
        // On an idle log, no entry is likely to come so soon.
        if mailbox.slept < 2 * CLOCK_EVERY {
            self.woken.wait_while_until(&mut mailbox, |it| !it.is_woken, begun + CLOCK_EVERY);
        }
        mailbox.wants_any_entry = true;
        self.woken.wait_while(&mut mailbox, |it| !it.is_woken && it.entries == 0);
        mailbox.wants_any_entry = false;
        mailbox.slept = begun.elapsed();
    }

    /// Wakes the scorer if the last entry concerns it.
    pub fn notify(&self) {
        let mailbox = self.mailbox.lock();
        if mailbox.is_woken || mailbox.wants_any_entry {
            self.woken.notify_one();
        }
    }

    pub fn wake(&self) {
        self.mailbox.lock().is_woken = true;
        self.woken.notify_one();
    }

    pub fn close(&self) {
        self.mailbox.lock().is_closed = true;
        self.wake();
    }
}
