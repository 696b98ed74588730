//! What is looked at when a model is pushed beside what its file does by itself: whether the view that it will
//! read gives what it was made with, and whether its score is a probability.

use crate::{Loaded, Models, Serving, ServingError, view_columns};
use features::FeatureView;
use models::{Batch, Footprint, Golden, Package, VIEW};
use scores::{ModelRecord, Views};
use std::sync::Arc;

/// The first versions of the shipped models, by name, version and the SHA-256 of the model's file. Their view
/// gives them another scale than they were made with. Clusters run them, scripts push them, and decisions are
/// replayed by them, so that they are taken, and told of, where any other model is refused.
pub const FIRST: [(&str, &str, &str); 2] = [
    ("fall_risk", "1", "3d0a2f9dde8a071e680d8dec4369a7751f03815595ca510b1f0f0563f9c31c22"),
    ("subsidy_triage", "1", "97d1cc46a00876be04f385675b891ff25847a6cb4977f276495f0dad59733bcd"),
];

/// Adds the cluster's view to a package that has none, if that view has texts or sequences. Validation sees only
/// the package, and needs the types of the features.
pub fn with_typed_view(serving: &Serving, package: Package) -> Result<Package, ServingError> {
    if package.files().contains_key(VIEW) {
        return Ok(package);
    }
    let state = serving.host.state();
    let views = &state.scoring().views;
    let view =
        Models::view_for(package.manifest(), None, views)?.filter(|view| view.has_payloads());
    match view.and_then(|view| views.get(view.name(), view.version())) {
        Some(known) => Ok(package.with_file(VIEW, known.record.text.clone())?),
        None => Ok(package),
    }
}

/// The view that a package's model will read.
#[derive(Debug)]
pub struct BoundView {
    /// The text of a view that comes with the package and is not known yet.
    pub new_text: Option<String>,
    pub view: Option<Arc<FeatureView>>,
}

pub fn bind_view(serving: &Serving, package: &Package) -> Result<BoundView, ServingError> {
    let own = own_view(package)?;
    let state = serving.host.state();
    let new = own.as_ref().filter(|(text, own)| !is_known(&state.scoring().views, text, own));
    let new_text = new.map(|(text, _)| (*text).to_owned());
    let view = Models::view_for(package.manifest(), own.map(|it| it.1), &state.scoring().views)?;
    Ok(BoundView { new_text, view })
}

/// Parses the package's tables, which it then keeps. Validate it first: only that bounds the memory which this takes.
pub async fn read_tables(package: Package) -> Result<Package, ServingError> {
    crate::follow::blocking(move || {
        drop((package.golden(), package.background()));
        Ok(package)
    })
    .await
}

/// Holds the package's rows against the view that its model will read, and returns the notes for the push.
pub fn of_view(
    serving: &Serving,
    package: &Package,
    view: Option<&FeatureView>,
) -> Result<Vec<String>, ServingError> {
    let Some(view) = view else { return Ok(Vec::new()) };
    let manifest = package.manifest();
    let needed = view.request().iter().find(|value| value.default.is_none());
    let needed = needed.map(|it| it.name.as_str()).or_else(|| view.request_keys().pop());
    if let Some(value) = needed.filter(|_| manifest.alert.is_some()) {
        return Err(ServingError::Invalid(format!(
            "the alert could never open a case: the model needs request value `{value}`, so it answers only calls; \
             leave the alert out, or give the value a default"
        )));
    }
    // Any other path to a person begins at a row that is erased with them.
    let reads_wearer =
        |at: &usize| view.source_columns(*at).contains(&("device", schema::civil::WEARER));
    if manifest.log.is_some()
        && let Some(at) = (0..view.definitions().len()).find(reads_wearer)
    {
        return Err(ServingError::Invalid(format!(
            "feature {} reads a device's wearer, whose erasure could miss the device's logged rows: score the \
             resident, or leave [log] out",
            view.definitions()[at].name
        )));
    }
    let warning = manifest
        .confirm
        .map_or(Ok(None), |it| it.check_inputs(view, package.golden().ok().flatten().as_ref()))
        .map_err(|problem| ServingError::Invalid(format!("manifest.toml: {problem}")))?;
    let columns = view_columns(&*serving.host.state(), view);
    let Err(error) = package.check_view(&columns) else {
        return Ok(Vec::from_iter(warning));
    };
    let digests = package.digests();
    let this = (manifest.name.as_str(), manifest.version.as_str(), digests.model.as_str());
    let (is_first, state) = (FIRST.contains(&this), serving.host.state());
    if is_first
        || state.scoring().models.values().any(|known| known.digests.package == digests.package)
    {
        return Ok(vec![error.to_string()]);
    }
    Err(error.into())
}

/// The view that comes with a package, as text and parsed.
fn own_view(package: &Package) -> Result<Option<(&str, FeatureView)>, ServingError> {
    let Some(bytes) = package.files().get(VIEW) else { return Ok(None) };
    let wrong = |said: &str| ServingError::Invalid(format!("package: {VIEW}: {said}"));
    let text = std::str::from_utf8(bytes).map_err(|_| wrong("it is not UTF-8"))?;
    let own = FeatureView::parse(text).map_err(|error| wrong(&error.to_string()))?;
    let wanted = &package.manifest().view;
    if own.name() != wanted {
        let said = format!("it is view {}, and manifest.toml reads {wanted:?}", own.name());
        return Err(wrong(&said));
    }
    Ok(Some((text, own)))
}

fn is_known(views: &Views, text: &str, own: &FeatureView) -> bool {
    let known = views.get(own.name(), own.version()).map(|known| &known.record);
    known.is_some_and(|known| !known.retired && known.text == text)
}

/// What a package says that has no effect.
pub fn of_ignored(package: &Package) -> Vec<String> {
    let unread = Some(package.unread()).filter(|it| !it.is_empty());
    let unread = unread.map(|it| format!("nobody reads {} of the package", it.join(", ")));
    let transform = models::ignored_transform(package.model_bytes()).map(|it| {
        format!("ONNX Runtime ignores post_transform {it} of a tree regressor with one target, so the score is the raw sum: apply it by a node of its own")
    });
    unread.into_iter().chain(transform).collect()
}

fn of_nan_defaults(loaded: &Loaded, view: &FeatureView) -> Option<String> {
    let name = &view.features().iter().find(|it| it.default.is_nan())?.name;
    let row: Vec<_> = view.features().iter().map(|it| it.default as f32).collect();
    let problem = match loaded.model().score(&row, 1) {
        Ok(scores) if scores.iter().all(|it| it.is_finite()) => {
            (!loaded.defines_missing()).then_some("the file's trees do not say where NaN goes: push the fitted model with hearth.push")?
        }
        _ => {
            "the model gives no score for the view's defaults, so entities that lack a value may get none: add an imputer, or choose a number"
        }
    };
    Some(format!("the default of {name} is NaN, and {problem}"))
}

/// Where the model will read a default although a value was measured.
fn of_defaults(serving: &Serving, loaded: &Loaded) -> Vec<String> {
    let Some(view) = loaded.view() else { return Vec::new() };
    let mut notes = Vec::new();
    let expiring = loaded.rules().replaced_when_old(view);
    notes.extend(of_nan_defaults(loaded, view).filter(|_| !loaded.manifest().gives_vector()));
    notes.extend(
        loaded
            .why_only_calls()
            .map(|why| format!("it {why}, so it answers only calls and scores no events")),
    );
    if !expiring.is_empty() {
        notes.push(format!(
            "the default replaces a measured value of {} once it is stale (ttl_us, max_age_s); to keep \
             the value, set stale = \"flag\" in manifest.toml",
            expiring.join(", ")
        ));
    }
    let state = serving.host.state();
    if state.has_events() && !state.features().has_history(view) {
        let until = if state.features().backfill().is_some() {
            "they are backfilled from recorded events, which activation waits for"
        } else {
            "they have passed once, or are backfilled after `hearth cluster finish-upgrade`"
        };
        notes.push(format!(
            "new windows of view {} are partial, and may read as their defaults, until {until}",
            view.name()
        ));
    }
    notes
}

/// Refuses a model with a view whose score would be a guess. It runs the file, so validate that first.
#[macros::boxed]
pub async fn of_meaning(
    serving: &Serving,
    package: Package,
    footprint: Footprint,
) -> Result<(), ServingError> {
    if package.manifest().is_bare() || !package.leaves_score_open() {
        return Ok(());
    }
    let runtime = serving.models.runtime()?.clone();
    let check = tokio::task::spawn_blocking(move || {
        let check = || models::check_score_meaning(&runtime, &package);
        crate::memory::admit_load(package.manifest(), &footprint, &runtime, check)
    });
    let checked = check.await.map_err(|error| ServingError::Failed(error.to_string()))?;
    checked.map_err(|error| ServingError::Invalid(error.to_string()))
}

/// The notes that need the running model. A large one does not stay in memory for them.
#[macros::boxed]
pub async fn of_running(
    serving: &Arc<Serving>,
    record: &ModelRecord,
    golden: Option<&Golden>,
) -> Vec<String> {
    let Some(mut loaded) = serving.models.in_memory(&record.name, &record.version) else {
        return Vec::new();
    };
    if !loaded.is_running() {
        match crate::follow::bring_in(serving, &record.blob).await {
            Ok(apart) => loaded = Arc::new(apart),
            Err(error) => return vec![error.to_string()],
        }
    }
    of_score(&loaded, golden).into_iter().chain(of_defaults(serving, &loaded)).collect()
}

/// What whoever approves a model should know of its score.
fn of_score(loaded: &Loaded, golden: Option<&Golden>) -> Option<String> {
    let model = loaded.model();
    if let Some(why) = model.why_no_score() {
        return Some(format!("no score: {why}"));
    }
    if let Some([first, second]) = models::unordered_classes(model.classes())
        && loaded.manifest().output.class.is_none()
        && model.outputs().iter().any(|output| output.name == "score")
    {
        return Some(format!(
            "its score is the probability of `{second}`, the second class; for `{first}`, name that in \
             [output] class of manifest.toml"
        ));
    }
    if !model.has_score() {
        let outputs = model.outputs();
        // Of text columns, for which there are no rows to try.
        if outputs.iter().any(|output| output.name == "score") || loaded.manifest().gives_vector() {
            return None;
        }
        let outputs: Vec<String> = outputs.iter().map(ToString::to_string).collect();
        return Some(format!(
            "no score: none of {} is one number with one meaning; end the model in the probability of a class \
             (a Softmax or a Sigmoid), or name output and class in manifest.toml",
            outputs.join(", ")
        ));
    }
    // These are what converters call a regressor's value, and what rises with the risk without being a probability.
    let is_number = |name: &str| name == "variable" || models::RANKING_OUTPUTS.contains(&name);
    if model.outputs().iter().any(|output| is_number(&output.name)) {
        return None;
    }
    let drawn = drawn(model.features());
    let drawn = Batch::numbers(&drawn, drawn.len().checked_div(model.features())?);
    let scores = model.score_batch(golden.map_or(drawn, Golden::batch)).ok()?;
    let beyond = scores.iter().find(|score| !(-1e-6..=1.000_001).contains(*score))?;
    Some(format!(
        "its score is no probability: a row gives {beyond}; where a probability is meant, end the model in a \
         Sigmoid or a Softmax"
    ))
}

/// Rows of small numbers, as scaled features are.
fn drawn(width: usize) -> Vec<f32> {
    const ROWS: usize = 64;
    (0..ROWS * width).map(|at| (at * 37 % 101) as f32 / 25.0 - 2.0).collect()
}
