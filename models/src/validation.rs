//! What can be known of a package before people approve it. Meant to run in a process of its own, which
//! a hostile file may crash or starve: everything the file could do to a node is tried here first.

use std::time::Instant;

use crate::manifest::Format;
use crate::onnx::RUN_ROWS;
use crate::operators;
use crate::{
    Batch, Data, Datatype, Digests, Error, Footprint, Layout, Loaded, Model, Package, Runtime,
    Tensor, TensorSpec,
};
use features::{FeatureRows, Payload, ValueType};
use metrics::process::{MemoryGauge, SMALL_BYTES};

/// Rows of one request that a model has to bear.
const BATCH_ROWS: usize = 4096;
/// Smaller batches come first, because a runtime may refuse a huge one without trying it.
const SMALLER_BATCHES: [usize; 3] = [8, 64, 512];
/// Elements of one made-up tensor.
const ELEMENTS_MAX: usize = 1 << 20;
/// Rows of which the median time is told.
const TIMED_ROWS: usize = 32;
/// Values that a caller could send: small ones, and numbers that a shape or a count must not follow.
const PROBES: [f64; 5] = [0.0, 1.0, -1.0, 1e6, 1e9];

/// What was found out about a package before it was let in.
#[derive(Clone, Debug, PartialEq)]
pub struct Validation {
    pub digests: Digests,
    pub inputs: Vec<TensorSpec>,
    pub outputs: Vec<TensorSpec>,
    pub has_score: bool,
    pub golden_rows: usize,
    /// The largest distance of a score from its golden row.
    pub golden_distance: f64,
    /// Median time of one row, where the model has a score.
    pub row_ns: u64,
    pub footprint: Footprint,
}

/// Operators, schema and golden rows; then values and batches that a caller could send.
pub fn validate(runtime: &Runtime, package: &Package) -> Result<Validation, Error> {
    let gauge = MemoryGauge::start();
    if package.manifest().format == Format::Onnx {
        crate::graph::prepare(package.model_bytes())?;
        operators::check(package.model_bytes())?;
    }
    let Loaded { manifest, unchecked: model, digests, layout, .. } =
        crate::loading::load_strictly(runtime, package)?;
    if model.needs_batch() {
        return Err(Error::Model(
            "a row's score depends on the other rows of its batch, so a row alone has no true score: export in \
             eval mode, with running statistics in BatchNorm and no Softmax or mean over the batch"
                .into(),
        ));
    }
    let (mut golden_rows, mut golden_distance) = (0, 0.0);
    if let Some(golden) = package.golden_for(model.inputs())? {
        golden_rows = golden.len();
        let check = |model: &dyn Model| golden.check(model, manifest.golden.tolerance);
        golden_distance = check(model.as_ref()).or_else(|error| {
            let whole = crate::loading::load_strictly(&runtime.with_whole_batches(), package)?;
            check(whole.unchecked.as_ref()).map_err(|_| error)
        })?;
    }
    package.checked_background()?;
    let mut footprint = Footprint {
        loaded_bytes: gauge.bytes(),
        load_bytes: gauge.peak_bytes(),
        ..Footprint::default()
    };
    probe(model.as_ref(), &layout, &mut footprint)?;
    Ok(Validation {
        digests,
        inputs: model.inputs().to_vec(),
        outputs: model.outputs().to_vec(),
        has_score: model.has_score(),
        golden_rows,
        golden_distance,
        row_ns: row_ns(model.as_ref(), &layout),
        footprint,
    })
}

/// A model may refuse a value; it may not take more than the process has.
fn probe(model: &dyn Model, layout: &Layout, footprint: &mut Footprint) -> Result<(), Error> {
    // With steps, the difference of any two columns is large too.
    let steps = PROBES[3..].iter().flat_map(|it| [(0.0, *it), (0.0, -it)]);
    for values in PROBES.map(|it| (it, 0.0)).into_iter().chain(steps) {
        if let Some(inputs) = made_up(model.inputs(), [1, 1], values) {
            succeeds(model.infer(&inputs, &[]).map(drop))?;
        }
    }
    if layout.tokenizer.is_some() {
        // It runs one row at a time, so its largest run is that of a long text.
        let mut inputs = made_up(model.inputs(), [1, 1], (1.0, 0.0)).unwrap_or_default();
        for input in inputs.iter_mut().filter(|it| it.datatype == Datatype::Bytes) {
            input.data = Data::Bytes(vec!["a ".repeat(features::TEXT_CHARS_MAX).into_bytes()]);
        }
        let (gauge, begun) = (MemoryGauge::start(), Instant::now());
        let outcome = model.infer(&inputs, &[]);
        (footprint.batch_rows, footprint.batch_ms) = (1, begun.elapsed().as_millis() as u64);
        footprint.batch_bytes = gauge.peak_bytes();
        return outcome.map(drop).map_err(|error| {
            Error::Model(format!("a long text fails; set the truncation of tokenizer.json to the model's length: {error}"))
        });
    }
    let width = model.features();
    let is_scored = model.has_score() && width > 0;
    let is_table =
        model.inputs().iter().all(|spec| spec.shape.len() <= 2) && !layout.has_payloads();
    let most = if is_table || !is_scored { BATCH_ROWS } else { RUN_ROWS };
    let most = if is_scored { most.min(ELEMENTS_MAX / width).max(1) } else { most };
    let gauge = MemoryGauge::start();
    for count in SMALLER_BATCHES.into_iter().filter(|it| *it < most).chain([most]) {
        let begun;
        let outcome = if is_scored {
            let rows = made_up_rows(layout, (count, width), |at| (at % 97) as f32 - 48.0);
            begun = Instant::now();
            model.score_batch(Batch::of(&rows, count)).map(drop)
        } else {
            let Some(inputs) = made_up(model.inputs(), [count, 1], (1.0, 0.0)) else { break };
            begun = Instant::now();
            model.infer(&inputs, &[]).map(drop)
        };
        if succeeds(outcome)? {
            (footprint.batch_rows, footprint.batch_ms) =
                (count as u64, begun.elapsed().as_millis() as u64);
            footprint.batch_bytes = gauge.peak_bytes();
        } else if footprint.batch_rows > 0 && gauge.peak_bytes() > SMALL_BYTES {
            return Err(Error::Model(format!(
                "the model takes {} MiB of memory for {} rows, and fails for {count}: check the shapes inside it",
                gauge.peak_bytes() >> 20,
                footprint.batch_rows
            )));
        }
    }
    Ok(())
}

/// Whether a run succeeded. It is an error only if it failed for want of memory.
fn succeeds(outcome: Result<(), Error>) -> Result<bool, Error> {
    match outcome {
        Err(error) if jobs::is_out_of_memory(&error.to_string()) => Err(Error::Model(format!(
            "the model asks for more memory than a validation may have: {error}"
        ))),
        outcome => Ok(outcome.is_ok()),
    }
}

/// The elements of all tensors go from `first` in steps. Each open axis but the first has `length`.
pub(crate) fn made_up(
    specs: &[TensorSpec],
    [rows, length]: [usize; 2],
    (first, step): (f64, f64),
) -> Option<Vec<Tensor>> {
    let mut values = (0_u32..).map(|at| first + step * f64::from(at));
    let tensor = |spec: &TensorSpec| {
        let open = |(at, size): (usize, &i64)| match (*size, at) {
            (..0, 0) => rows as i64,
            (..0, _) => length as i64,
            (size, _) => size,
        };
        let shape: Vec<i64> = spec.shape.iter().enumerate().map(open).collect();
        let elements = shape
            .iter()
            .try_fold(1_usize, |all, size| all.checked_mul(usize::try_from(*size).ok()?))?;
        if elements > ELEMENTS_MAX {
            return None;
        }
        Tensor::new(&spec.name, shape, data(spec.datatype, values.by_ref().take(elements))).ok()
    };
    specs.iter().map(tensor).collect()
}

fn made_up_rows(
    layout: &Layout,
    (count, width): (usize, usize),
    value: fn(usize) -> f32,
) -> FeatureRows {
    let mut rows = FeatureRows::default();
    for at in 0..count * width {
        rows.push_value(match layout.type_of(at % width) {
            ValueType::Number => (value(at), None),
            ValueType::Text => ValueType::Text.parse_cell("A short text, 短文").unwrap_or_default(),
            ValueType::Sequence { steps, channels } => {
                (steps as f32, Some(Payload::Sequence(vec![value(at); steps * channels])))
            }
        });
    }
    rows
}

fn data(datatype: Datatype, values: impl Iterator<Item = f64>) -> Data {
    match datatype {
        Datatype::Bool => Data::Bool(values.map(|it| it > 0.0).collect()),
        Datatype::Int8 => Data::Int8(values.map(|it| it as i8).collect()),
        Datatype::Int16 => Data::Int16(values.map(|it| it as i16).collect()),
        Datatype::Int32 => Data::Int32(values.map(|it| it as i32).collect()),
        Datatype::Int64 => Data::Int64(values.map(|it| it as i64).collect()),
        Datatype::Uint8 => Data::Uint8(values.map(|it| it as u8).collect()),
        Datatype::Uint16 => Data::Uint16(values.map(|it| it as u16).collect()),
        Datatype::Uint32 => Data::Uint32(values.map(|it| it as u32).collect()),
        Datatype::Uint64 => Data::Uint64(values.map(|it| it as u64).collect()),
        Datatype::Fp32 => Data::Fp32(values.map(|it| it as f32).collect()),
        Datatype::Fp64 => Data::Fp64(values.collect()),
        Datatype::Bytes => Data::Bytes(values.map(|it| it.to_string().into_bytes()).collect()),
    }
}

fn row_ns(model: &dyn Model, layout: &Layout) -> u64 {
    if !model.has_score() || model.features() == 0 {
        return 0;
    }
    let row = made_up_rows(layout, (1, model.features()), |_| 1.0);
    let mut times: Vec<u64> = (0..TIMED_ROWS)
        .map(|_| {
            let begun = Instant::now();
            let _ = model.score_batch(Batch::of(&row, 1));
            begun.elapsed().as_nanos() as u64
        })
        .collect();
    times.sort_unstable();
    times[TIMED_ROWS / 2]
}
