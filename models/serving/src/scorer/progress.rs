//! What the rest of the node sees of the scorers: their lag, their counts, and scores before they are stored.

use metrics::Scrape;
use parking_lot::Mutex;
use scores::ScoreBatch;
use serving_host::InputFeed;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::broadcast;

/// A subscriber that is further behind gets the scores only once they are stored.
const PROVISIONAL_BATCHES_MAX: usize = 64;

/// One model's scorer, for as long as it runs.
#[derive(Debug)]
pub(super) struct Progress {
    pub feed: Arc<InputFeed>,
    /// The log time of the oldest event that has left the feed and is not scored yet.
    pub oldest_us: Mutex<Option<i64>>,
    pub rows_read: AtomicU64,
    pub rows_scored: AtomicU64,
    pub gaps: AtomicU64,
}

impl Progress {
    /// Logs the first gap, and then each doubling of their number.
    pub(super) fn count_gaps(&self, new: u64) {
        let before = self.gaps.fetch_add(new, Ordering::Relaxed);
        if before.leading_zeros() != (before + new).leading_zeros() {
            let gaps = before + new;
            tracing::error!(gaps, "a scorer lags so far that windows of samples were not scored");
        }
    }

    fn waiting_since_us(&self) -> Option<i64> {
        self.feed.oldest_us().into_iter().chain(*self.oldest_us.lock()).min()
    }

    fn lag(&self, now_us: i64) -> Duration {
        Duration::from_micros(
            self.waiting_since_us().map_or(0, |at_us| (now_us - at_us).max(0) as u64),
        )
    }
}

#[derive(Debug)]
pub struct Scorers {
    by_model: Mutex<BTreeMap<String, Weak<Progress>>>,
    provisional: broadcast::Sender<Arc<ScoreBatch>>,
}

impl Default for Scorers {
    fn default() -> Self {
        Self {
            by_model: Mutex::default(),
            provisional: broadcast::Sender::new(PROVISIONAL_BATCHES_MAX),
        }
    }
}

impl Scorers {
    pub(super) fn register(&self, model: &str, feed: Arc<InputFeed>) -> Arc<Progress> {
        let (oldest_us, rows_read, rows_scored, gaps) = Default::default();
        let progress = Arc::new(Progress { feed, oldest_us, rows_read, rows_scored, gaps });
        self.by_model.lock().insert(model.to_owned(), Arc::downgrade(&progress));
        progress
    }

    fn running(&self) -> Vec<(String, Arc<Progress>)> {
        let all = self.by_model.lock();
        all.iter().filter_map(|(model, it)| Some((model.clone(), it.upgrade()?))).collect()
    }

    /// How long each model's oldest unscored event has waited. Empty unless this node leads.
    pub fn lags(&self, now_us: i64) -> Vec<(String, Duration)> {
        self.running().into_iter().map(|(model, it)| (model, it.lag(now_us))).collect()
    }

    /// The scores that this node is about to propose.
    pub fn watch_provisional(&self) -> broadcast::Receiver<Arc<ScoreBatch>> {
        self.provisional.subscribe()
    }

    pub(super) fn publish(&self, batch: &ScoreBatch) {
        if self.provisional.receiver_count() > 0 {
            drop(self.provisional.send(Arc::new(batch.clone())));
        }
    }

    pub(crate) fn expose(&self, now_us: i64, scrape: &mut Scrape) {
        for (model, it) in self.running() {
            let [read, scored, gaps] = [&it.rows_read, &it.rows_scored, &it.gaps]
                .map(|count| count.load(Ordering::Relaxed));
            scrape.float("hearth_scorer_lag_seconds", &[&model], it.lag(now_us).as_secs_f64());
            scrape.integer("hearth_scorer_rows_read_total", &[&model], read);
            scrape.integer("hearth_scorer_rows_scored_total", &[&model], scored);
            scrape.integer("hearth_scorer_window_gaps_total", &[&model], gaps);
        }
    }
}
