//! Turns a package into a running model.

use std::sync::Arc;

use crate::explain::occlusion;
use crate::feed::Feed;
use crate::manifest::{Format, Manifest};
use crate::signature::CheckedModel;
use crate::unavailable::Unavailable;
use crate::{
    Background, Batch, Binding, Digests, Error, Explainer, Explanation, Golden, Layout, LinfaModel,
    Model, OnnxModel, Package, Runtime, Signature, Tensor,
};
use features::FeatureRows;

/// A model that is ready to answer, with what its package says about it.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub manifest: Manifest,
    pub model: Arc<dyn Model>,
    pub digests: Digests,
    pub explainer: Arc<Explainer>,
    pub layout: Layout,
    /// With a view, its columns are the view's features.
    pub signature: Signature,
    pub binding: Binding,
    /// For explanations and probes, whose made-up rows need not fit the signature.
    pub(crate) unchecked: Arc<dyn Model>,
    feed: Option<Feed>,
    /// What [`Self::estimate_effects`] compares a row with.
    typical: Option<FeatureRows>,
}

impl Loaded {
    /// A version whose load failed: every run returns the error.
    pub fn unavailable(manifest: Manifest, digests: Digests, error: Error) -> Self {
        let model: Arc<dyn Model> = Arc::new(Unavailable(error));
        Self {
            explainer: Arc::new(Explainer::new(model.as_ref(), Batch::numbers(&[], 0))),
            layout: manifest.layout(),
            signature: Signature::default(),
            binding: Binding::default(),
            unchecked: Arc::clone(&model),
            feed: None,
            typical: None,
            manifest,
            model,
            digests,
        }
    }

    /// Rows of features as the inputs of the model's own file.
    pub fn inputs_of(&self, batch: Batch<'_>) -> Result<Vec<Tensor>, Error> {
        let none = || Error::NoScore("the model takes no rows of numbers".into());
        self.feed.as_ref().ok_or_else(none)?.tensors(self.model.inputs(), batch)
    }

    /// The rows of features that inputs of the model's own file hold, whatever their order; `None`
    /// where these are no such rows. Numbers that FP32 lacks are rounded.
    pub fn rows_of(&self, inputs: &[Tensor]) -> Option<FeatureRows> {
        let (specs, feed) = (self.model.inputs(), self.feed.as_ref()?);
        // A sequence in the wrong order has the right number of values.
        let is_misshapen = |spec: &crate::TensorSpec| {
            let mut named = inputs.iter().filter(|tensor| tensor.name == spec.name);
            spec.shape.len() > 2 && named.any(|tensor| spec.check(tensor).is_err())
        };
        if inputs.len() != specs.len() || specs.iter().any(is_misshapen) {
            return None;
        }
        let named = |name: &str| inputs.iter().find(|tensor| tensor.name == name);
        feed.rows(&specs.iter().map(|spec| named(&spec.name)).collect::<Option<Vec<_>>>()?)
    }

    /// What each value of each row did, cheaply enough for every score: the file's own output `contributions` if it
    /// has a column a feature. Else, for a model of texts or sequences, how far the score lies from the one
    /// with a typical value in the feature's place.
    pub fn estimate_effects(&self, rows: Batch<'_>) -> Option<Vec<f64>> {
        let mut outputs = self.model.outputs().iter();
        let shape = [-1, rows.width() as i64];
        if let Some(own) = outputs.find(|spec| spec.name == "contributions" && spec.shape == shape)
        {
            let answers =
                self.model.infer(&self.inputs_of(rows).ok()?, std::slice::from_ref(&own.name));
            if let crate::Data::Fp32(parts) = answers.ok()?.pop()?.data {
                return Some(parts.into_iter().map(f64::from).collect());
            }
        }
        occlusion::effects(self.unchecked.as_ref(), Batch::of(self.typical.as_ref()?, 1), rows).ok()
    }

    /// What each feature of a row added to its score.
    pub fn explain<'a>(&self, row: impl Into<Batch<'a>>) -> Result<Explanation, Error> {
        self.explainer.explain(self.unchecked.as_ref(), row).map_err(|error| match error {
            Error::NoScore(reason) => {
                let Manifest { name, version, .. } = &self.manifest;
                Error::NoScore(format!("model {name} {version} cannot be explained: {reason}"))
            }
            error => error,
        })
    }
}

/// How the record of running work names a version.
pub fn work_name(model: &str, version: &str) -> String {
    format!("the model {model} {version}")
}

/// From a package in memory to a running model.
pub fn load_package(runtime: &Runtime, package: &Package) -> Result<Loaded, Error> {
    load_strictly(runtime, package).or_else(|error| {
        // Releases stored these two files without reading them, and such a package must still load.
        let mut files = package.files().clone();
        files.retain(|name, _| {
            ![crate::SIGNATURE, crate::package::TOKENIZER].contains(&name.as_str())
        });
        if files.len() == package.files().len() || !matches!(error, Error::Package(_)) {
            return Err(error);
        }
        let loaded = load_strictly(runtime, &Package::from_files(files)?)?;
        Ok(Loaded { digests: package.digests(), ..loaded })
    })
}

pub(crate) fn load_strictly(runtime: &Runtime, package: &Package) -> Result<Loaded, Error> {
    let manifest = package.manifest().clone();
    // What is wrong with golden.csv is said where it is checked.
    let golden = package.golden().ok().flatten();
    let golden = golden.as_ref().map_or(Batch::numbers(&[], 0), Golden::batch);
    let layout = package.layout();
    let (model, names) = open(runtime, package, &layout, golden)?;
    if !manifest.is_bare() && !model.has_score() && !manifest.gives_vector() {
        return Err(Error::Model(
            "the model has no single score (two classes, or one value); name the output in [output] score or the class in [output] class, name a vector in [output] vector, or push the bare file".into(),
        ));
    }
    let background = package.background()?;
    let reference = background.as_ref().map_or(golden, Background::batch);
    if background.as_ref().is_some_and(|rows| rows.width() != model.features()) {
        let width = model.features();
        return Err(Error::Package(format!("background.csv must have {width} columns")));
    }
    let explainer = Arc::new(Explainer::new(
        model.as_ref(),
        baseline(&manifest, model.as_ref())?.unwrap_or(reference),
    ));
    let feed = Feed::plan(model.inputs(), &layout)?;
    let typical = || occlusion::typical_row(model.as_ref(), &layout, reference);
    let typical = layout.has_payloads().then(typical).flatten();
    let mut signature = package.signature()?;
    signature.is_inferred = signature.columns.is_empty();
    let binding = if let Some(feed) = feed.as_ref().filter(|_| !manifest.is_bare()) {
        signature = signature.in_view(&layout)?;
        feed.binding(model.inputs(), layout.features.len())
    } else {
        if signature.is_inferred && names.len() == model.features() && model.inputs().len() == 1 {
            signature.columns = Signature::of_names(&names).columns;
        }
        Binding::new(&signature, model.inputs())?
    };
    let (unchecked, digests) = (Arc::clone(&model), package.digests());
    let model = CheckedModel::wrap(model, &signature, &binding);
    Ok(Loaded {
        manifest,
        model,
        digests,
        explainer,
        layout,
        signature,
        binding,
        unchecked,
        feed,
        typical,
    })
}

/// The model, and the names that its file or its golden rows give its columns.
fn open(
    runtime: &Runtime,
    package: &Package,
    layout: &Layout,
    golden: Batch<'_>,
) -> Result<(Arc<dyn Model>, Vec<String>), Error> {
    let manifest = package.manifest();
    Ok(match manifest.format {
        Format::Onnx => {
            let name = work_name(&manifest.name, &manifest.version);
            let _named = metrics::in_flight::Work::begin(&name);
            let mut model = OnnxModel::load_with(runtime, package.model_bytes(), layout, golden)?;
            model.runs = metrics::in_flight::Frequent::new(name);
            if manifest.is_bare() && package.leaves_score_open() {
                model.withhold_guessed_score(package.model_bytes());
            }
            let rows = package.golden().ok().flatten();
            (Arc::new(model), rows.map_or_default(|it| it.names().to_vec()))
        }
        Format::Linfa if layout.has_payloads() || layout.channels_first.is_some() => {
            let said = "a linfa model reads numbers only: texts and sequences need an ONNX file";
            return Err(Error::Model(said.into()));
        }
        Format::Linfa => {
            let model = LinfaModel::load_as(package.model_bytes(), layout)?;
            if !manifest.is_bare() && manifest.features != model.feature_names() {
                return Err(Error::Model(format!(
                    "the manifest's features differ from those the model was fitted with; list {} in this order",
                    model.feature_names().join(", ")
                )));
            }
            let names = model.feature_names().to_vec();
            (Arc::new(model), names)
        }
    })
}

fn baseline<'a>(manifest: &'a Manifest, model: &dyn Model) -> Result<Option<Batch<'a>>, Error> {
    let Some(row) = &manifest.baseline else { return Ok(None) };
    let is_linear = matches!(model.structure(), crate::Structure::Linear { .. });
    if !is_linear || row.len() != model.features() || !row.iter().all(|value| value.is_finite()) {
        return Err(Error::Package(
            "`baseline` is for linear models, and has a number for each feature".into(),
        ));
    }
    Ok(Some(Batch::numbers(row, 1)))
}
