//! Versions in shadow: scored for a share of the active version's entities, after the caller has its
//! answer, and compared with it.
//!
//! The queue is short and never waited for: what does not fit is dropped and counted.

use crate::Serving;
use crate::{Given, Loaded, Models, Routed, ServingError};
use features::FeatureRows;
use models::{Batch, Compared, NANO, Tensor};
use parking_lot::Mutex;
use serving_host::{Error as HostError, Write};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// Answers that wait for their shadow.
const QUEUE_MAX: usize = 1_024;
/// Rows in them.
const ROWS_MAX: usize = 65_536;
/// Answers compared at a stretch; then as long a pause as it took, so that shadows never have more
/// than half a processor.
const STRETCH: usize = 64;
/// Pairs of versions that are counted.
const PAIRS_MAX: usize = 256;
/// How often a node tells what it has compared.
const TELL_EVERY: Duration = Duration::from_secs(1);
/// How often it says the same again where nobody answered.
const TELL_ATTEMPTS: usize = 5;

/// Model, version in shadow, active version.
type Pair = (String, String, String);

/// What a version has answered, for its shadow to be asked as well.
#[derive(Debug)]
struct Answered {
    shadow: Arc<Loaded>,
    active: Arc<Loaded>,
    asked: Asked,
    scores: Vec<f32>,
    took: Duration,
}

#[derive(Debug)]
pub enum Asked {
    /// Rows of features, whose they are where that is known, and what came with the call where the
    /// version in shadow has another view.
    Rows { values: FeatureRows, entities: Vec<String>, given: Vec<Given> },
    /// The inputs of the file itself.
    Inputs(Vec<Tensor>),
}

/// An answer that may have a shadow.
#[derive(Clone, Copy, Debug)]
pub struct Beside<'a> {
    pub routed: &'a Routed,
    pub answered: &'a Arc<Loaded>,
    pub rows: Batch<'a>,
    pub scores: &'a [f32],
    /// What came with each row of a call, as the view of the version that answered takes it.
    pub given: &'a [Result<Given, ServingError>],
    pub took: Duration,
}

impl Models {
    /// Hands on the rows of those entities whose bucket is in the shadow.
    pub fn shade<'a>(&self, beside: &Beside<'_>, entities: impl Iterator<Item = &'a str>) {
        if !beside.routed.has_shadow() {
            return;
        }
        let (mut values, mut own, mut scores) = (FeatureRows::default(), Vec::new(), Vec::new());
        let mut given = Vec::new();
        let mut shadow = None;
        let rows = beside.rows.rows().zip(beside.scores);
        for (place, (entity, (row, score))) in entities.zip(rows).enumerate() {
            // An entity that nobody knows has no score.
            let found = beside.routed.shadow_of(entity.as_bytes(), beside.answered);
            let Some(found) = found.filter(|_| !score.is_nan()) else { continue };
            // The stream has no request values and no keys.
            let waits_for_calls = beside.given.is_empty() && found.lacking_request(&[]).is_some();
            if waits_for_calls
                || (is_same_view(found, beside.answered) && !found.rules().applies(row.values()))
            {
                continue;
            }
            shadow = Some(found);
            row.copy_into(&mut values);
            own.push(entity.to_owned());
            let sent = beside.given.get(place).and_then(|it| it.as_ref().ok());
            given.push(sent.map_or_default(|it| translated(it, beside.answered, found)));
            scores.push(*score);
        }
        if let Some(shadow) = shadow {
            self.offer(beside, shadow, (Asked::Rows { values, entities: own, given }, scores));
        }
    }

    pub fn offer(
        &self,
        beside: &Beside<'_>,
        shadow: &Arc<Loaded>,
        (asked, scores): (Asked, Vec<f32>),
    ) {
        // A shadow with another view needs to know whose rows they are. That is no fault of its own.
        let is_anonymous = match &asked {
            Asked::Rows { entities, .. } => entities.is_empty(),
            Asked::Inputs(_) => true,
        };
        if is_anonymous && !is_same_view(shadow, beside.answered) {
            return;
        }
        // The time of the rows that go on, of that of all.
        let share = scores.len() as f64 / beside.scores.len().max(1) as f64;
        self.shadows.offer(Answered {
            shadow: Arc::clone(shadow),
            active: Arc::clone(beside.answered),
            asked,
            scores,
            took: beside.took.mul_f64(share),
        });
    }
}

/// The answers on their way into the shadow, and what came of those that were.
#[derive(Debug)]
pub struct Shadows {
    queue: mpsc::Sender<Answered>,
    waiting: Mutex<Option<mpsc::Receiver<Answered>>>,
    rows: AtomicUsize,
    /// Since this node has started.
    totals: Mutex<BTreeMap<Pair, Compared>>,
    /// Since this node last told.
    untold: Mutex<BTreeMap<Pair, Compared>>,
}

impl Default for Shadows {
    fn default() -> Self {
        let (queue, waiting) = mpsc::channel(QUEUE_MAX);
        Self {
            queue,
            waiting: Mutex::new(Some(waiting)),
            rows: AtomicUsize::new(0),
            totals: Mutex::default(),
            untold: Mutex::default(),
        }
    }
}

impl Shadows {
    /// Never waits.
    fn offer(&self, answered: Answered) {
        let rows = answered.scores.len();
        let pair = pair_of(&answered);
        let fits = self.rows.fetch_add(rows, Ordering::Relaxed) + rows <= ROWS_MAX;
        if !fits || self.queue.try_send(answered).is_err() {
            self.rows.fetch_sub(rows, Ordering::Relaxed);
            self.count(&pair, &Compared { dropped: rows as u64, ..Compared::default() });
        }
    }

    fn count(&self, pair: &Pair, seen: &Compared) {
        for sums in [&self.totals, &self.untold] {
            let mut sums = sums.lock();
            let sum = sums
                .entry(pair.clone())
                .or_insert_with(|| Compared { against: pair.2.clone(), ..Compared::default() });
            sum.add(&Compared { against: pair.2.clone(), ..seen.clone() });
            if sums.len() > PAIRS_MAX {
                sums.pop_first();
            }
        }
    }

    /// What this node has compared since it started, by model and version in shadow.
    pub fn totals(&self) -> BTreeMap<(String, String), Compared> {
        let mut totals: BTreeMap<(String, String), Compared> = BTreeMap::new();
        for ((name, version, _), seen) in &*self.totals.lock() {
            let sum = totals.entry((name.clone(), version.clone())).or_default();
            sum.against.clone_from(&seen.against);
            sum.add(seen);
        }
        totals
    }
}

/// The keys and request values of a row as another version takes them, by their names.
fn translated(given: &Given, from: &Loaded, to: &Loaded) -> Given {
    let value = |name: &str| {
        let at = from.view()?.request().iter().position(|it| it.name == name)?;
        *given.request.get(at)?
    };
    let wanted = to.view().into_iter().flat_map(|view| view.request());
    let request = wanted.map(|it| value(&it.name)).collect();
    Given { request, keys: given.keys.clone(), ..Given::default() }
}

fn is_same_view(one: &Loaded, other: &Loaded) -> bool {
    one.view().map(|view| view.fingerprint()) == other.view().map(|view| view.fingerprint())
}

fn pair_of(answered: &Answered) -> Pair {
    let Answered { shadow, active, .. } = answered;
    (shadow.name().to_owned(), shadow.version().to_owned(), active.version().to_owned())
}

/// Asks the shadows, off everybody's way.
pub(crate) async fn compare_shadows(serving: Arc<Serving>) {
    let Some(mut waiting) = serving.models.shadows.waiting.lock().take() else { return };
    let mut some = Vec::with_capacity(STRETCH);
    while waiting.recv_many(&mut some, STRETCH).await > 0 {
        let begun = Instant::now();
        let (shared, stretch) = (Arc::clone(&serving), std::mem::take(&mut some));
        let work = move || {
            for answered in stretch {
                let shadows = &shared.models.shadows;
                shadows.rows.fetch_sub(answered.scores.len(), Ordering::Relaxed);
                shadows.count(&pair_of(&answered), &compare(&shared, &answered));
            }
        };
        if tokio::task::spawn_blocking(work).await.is_err() {
            tracing::warn!("a shadow broke off");
        }
        tokio::time::sleep(begun.elapsed()).await;
    }
}

fn compare(serving: &Serving, answered: &Answered) -> Compared {
    let Answered { shadow, active, scores, took, .. } = answered;
    // A load must not count as the time of the shadow.
    let running = shadow.ensure_running();
    let begun = Instant::now();
    let outcome = running.and_then(|()| run(serving, answered));
    let shadow_ns = begun.elapsed().as_nanos() as u64;
    if let Err(error) = &outcome {
        let (model, version) = (shadow.name(), shadow.version());
        tracing::debug!(model, version, %error, "a version in shadow gave no answer");
    }
    let Some(own) = outcome.ok().filter(|own| own.len() == scores.len()) else {
        return Compared { errors: scores.len() as u64, ..Compared::default() };
    };
    let mut seen = Compared {
        rows: scores.len() as u64,
        shadow_ns,
        active_ns: took.as_nanos() as u64,
        ..Compared::default()
    };
    for (own, given) in own.iter().zip(scores) {
        let (own, given) = (f64::from(*own), f64::from(*given));
        // As far apart as can be told, where one of them is no number.
        let nano = ((own - given).abs() * NANO).min(1e18);
        let nano = if nano.is_nan() { 1_000_000_000_000_000_000 } else { nano as u64 };
        seen.difference_nano = seen.difference_nano.saturating_add(nano);
        seen.max_difference_nano = seen.max_difference_nano.max(nano);
        seen.band_changes +=
            u64::from(shadow.manifest().band(own) != active.manifest().band(given));
    }
    seen
}

/// The scores of the version in shadow for what the active one was asked.
fn run(serving: &Serving, answered: &Answered) -> Result<Vec<f32>, ServingError> {
    let Answered { shadow, active, asked, scores, .. } = answered;
    drop(shadow.admit_rows(scores.len())?);
    let (values, entities, given) = match asked {
        Asked::Inputs(inputs) => {
            let wanted = ["score".to_owned()];
            let inputs = shadow.binding().assemble(shadow.signature(), inputs)?;
            let _memory = shadow.admit_inputs(&inputs)?;
            let tensors = shadow.model().infer(&inputs, &wanted)?;
            let score = tensors.into_iter().next().map(|tensor| tensor.data);
            return match score {
                Some(models::Data::Fp32(scores)) => Ok(scores),
                _ => Err(ServingError::Failed("the shadow gave no score".to_owned())),
            };
        }
        Asked::Rows { values, entities, given } => (values, entities, given),
    };
    if is_same_view(shadow, active) {
        let own = shadow.model().score_batch(Batch::of(values, scores.len()))?;
        shadow.watch().observe_rows(&values.values, &[], &own, &[]);
        return Ok(own);
    }
    // Another view: its own rows, as they are by now.
    let mut own = FeatureRows::default();
    for (entity, given) in entities.iter().zip(given) {
        let row = serving.models.read_row(&*serving.host.state(), shadow, entity, given.clone())?;
        Batch::of_vector(&row.vector).copy_into(&mut own);
    }
    let scores = shadow.model().score_batch(Batch::of(&own, entities.len()))?;
    shadow.watch().observe_rows(&own.values, &[], &scores, &[]);
    Ok(scores)
}

/// Puts what was compared into the log, where all nodes' figures add up.
pub(crate) async fn tell_shadows(serving: Arc<Serving>) {
    loop {
        tokio::time::sleep(TELL_EVERY).await;
        let untold = std::mem::take(&mut *serving.models.shadows.untold.lock());
        for ((name, version, _), compared) in untold {
            // One id for all attempts: it counts once, whoever leads meanwhile.
            let command = serving.host.prepare(Write::ShadowComparison { name, version, compared });
            for _ in 0..TELL_ATTEMPTS {
                match serving.host.commit(command.clone(), serving_host::Urgency::NOW).await {
                    Err(HostError::Unavailable(_)) => {}
                    Err(error) => {
                        tracing::warn!(%error, "shadow figures were lost");
                        break;
                    }
                    Ok(_) => break,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_told_once_and_stay_in_the_totals() {
        let shadows = Shadows::default();
        let pair = |active: &str| ("m".to_owned(), "2".to_owned(), active.to_owned());
        let rows = |rows| Compared { rows, ..Compared::default() };
        shadows.count(&pair("1"), &rows(3));
        shadows.count(&pair("1"), &rows(4));
        let told = std::mem::take(&mut *shadows.untold.lock());
        assert_eq!(told[&pair("1")].rows, 7);
        shadows.count(&pair("1"), &rows(1));
        assert_eq!(shadows.untold.lock()[&pair("1")].rows, 1);
        let key = ("m".to_owned(), "2".to_owned());
        assert_eq!(shadows.totals()[&key].rows, 8);
        assert_eq!(shadows.totals()[&key].against, "1");
    }
}
