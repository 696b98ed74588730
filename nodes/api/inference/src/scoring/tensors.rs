//! Inputs that bypass the view: `features`, or the inputs of the model's own file.

use super::{Part, Traffic};
use features::FeatureRows;
use models::{Batch, Data, Tensor};
use serving::{Loaded, Routed, Rows, ServingError};
use std::sync::Arc;

/// The inputs that every model with a view takes.
pub(crate) const ENTITY: &str = "entity";
pub(crate) const FEATURES: &str = "features";
pub(crate) const SCORE: &str = "score";

/// A bare file's own input goes before ours of the same name.
pub(crate) fn is_own_input(loaded: &Loaded, name: &str) -> bool {
    !loaded.takes_features() && loaded.model().inputs().iter().any(|spec| spec.name == name)
}

/// The bytes of the first row of the first input, which decide the version of the whole call.
pub(super) fn first_row(inputs: &[Tensor]) -> Vec<u8> {
    let Some(input) = inputs.first() else { return Vec::new() };
    let columns = input.data.len() / input.rows().max(1);
    match &input.data {
        Data::Fp32(all) => all.iter().take(columns).flat_map(|each| each.to_le_bytes()).collect(),
        Data::Fp64(all) => all.iter().take(columns).flat_map(|each| each.to_le_bytes()).collect(),
        Data::Int64(all) => all.iter().take(columns).flat_map(|each| each.to_le_bytes()).collect(),
        Data::Int32(all) => all.iter().take(columns).flat_map(|each| each.to_le_bytes()).collect(),
        Data::Bytes(all) => all.iter().take(columns).flatten().copied().collect(),
        // Of few values each: these go by their number.
        other => other.len().to_le_bytes().to_vec(),
    }
}

pub(super) fn part(routed: &Routed, inputs: &[Tensor]) -> Result<Part, ServingError> {
    let loaded = if routed.is_split() { routed.of(&first_row(inputs))? } else { routed.stable() };
    Ok(Part::new(loaded, (0..inputs.first().map_or(0, Tensor::rows)).collect()))
}

pub(super) fn run(
    part: &mut Part,
    inputs: &[Tensor],
    wanted: &[String],
    traffic: Traffic,
) -> Result<(), ServingError> {
    let (loaded, count) = (Arc::clone(&part.loaded), part.places.len());
    let inputs = &*loaded.bind(inputs)?;
    loaded.check_gaps(inputs)?;
    let values = match inputs {
        [one] if one.name == FEATURES && !is_own_input(&loaded, FEATURES) => matrix(&loaded, one)?,
        _ if traffic == Traffic::Recorded => {
            let (values, kept) = as_recorded(&loaded, inputs, count)?;
            part.outputs = Some(loaded.infer(&kept, &[])?);
            values
        }
        _ => return run_file(part, inputs, wanted),
    };
    part.rows = Rows::of_values(values, count);
    super::rows::run(part, super::Errors::PerCall)
}

/// The file's own outputs, with `score` beside them where one number has one meaning.
fn run_file(part: &mut Part, inputs: &[Tensor], wanted: &[String]) -> Result<(), ServingError> {
    let (loaded, count) = (&part.loaded, part.places.len());
    check_names(loaded, inputs)?;
    let is_output = |name: &str| loaded.model().outputs().iter().any(|spec| spec.name == name);
    let is_given =
        |name: &&String| is_output(name) || (*name == SCORE && loaded.model().has_score());
    let mut own: Vec<String> = wanted.iter().filter(is_given).cloned().collect();
    // The score is counted, asked for or not.
    if !own.is_empty() && is_output(SCORE) && own.iter().all(|name| name != SCORE) {
        own.push(SCORE.to_owned());
    }
    let is_run = wanted.is_empty() || !own.is_empty();
    let outputs = if is_run { loaded.infer(inputs, &own)? } else { Vec::new() };
    part.scores = match outputs.iter().find(|it| it.name == SCORE).map(|it| &it.data) {
        Some(Data::Fp32(all)) if all.len() == count => all.clone(),
        Some(Data::Fp64(all)) if all.len() == count => all.iter().map(|it| *it as f32).collect(),
        _ => Vec::new(),
    };
    part.rows = Rows::of_values(loaded.rows_of(inputs).unwrap_or_default(), count);
    part.vectors = loaded.vectors_of(&outputs);
    part.outputs = Some(outputs);
    Ok(())
}

/// Names both ways to ask a model that has a view.
fn check_names(loaded: &Loaded, inputs: &[Tensor]) -> Result<(), ServingError> {
    let specs = loaded.model().inputs();
    let is_known = |input: &&Tensor| specs.iter().any(|spec| spec.name == input.name);
    match inputs.iter().find(|input| !is_known(input)) {
        Some(input) if loaded.view().is_some() && loaded.takes_features() => {
            Err(ServingError::Invalid(format!(
                "no input `{}`: send `{FEATURES}` FP32 [-1, {}], or `{ENTITY}` BYTES [-1, 1] and the node reads them",
                input.name,
                loaded.model().features()
            )))
        }
        _ => Ok(()),
    }
}

/// The values of a `features` FP32 [N, d] input.
fn matrix(loaded: &Loaded, input: &Tensor) -> Result<FeatureRows, ServingError> {
    if loaded.has_payloads() {
        let inputs: Vec<String> = loaded.model().inputs().iter().map(ToString::to_string).collect();
        return Err(ServingError::Invalid(format!(
            "`{FEATURES}` cannot hold texts or sequences: send {}, or `{ENTITY}` BYTES [-1, 1]",
            inputs.join(", ")
        )));
    }
    let width = loaded.model().features();
    let shaped =
        matches!(input.shape.as_slice(), [_, columns] if width == 0 || *columns == width as i64);
    match &input.data {
        Data::Fp32(values) if shaped => {
            Ok(FeatureRows { values: values.clone(), ..FeatureRows::default() })
        }
        _ => Err(ServingError::Invalid(format!(
            "input `{FEATURES}` must be FP32 [-1, {width}] (-1 is free), got {} {:?}",
            input.datatype, input.shape
        ))),
    }
}

/// The file's own inputs as rows of FP32, which is what a record keeps, and these rows as its inputs:
/// the answer is of what is written down.
fn as_recorded(
    by: &Loaded,
    inputs: &[Tensor],
    count: usize,
) -> Result<(FeatureRows, Vec<Tensor>), ServingError> {
    let Some(values) = by.rows_of(inputs).filter(|_| by.model().has_score()) else {
        // What is wrong with the inputs themselves is said first.
        by.infer(inputs, &[])?;
        return Err(ServingError::Invalid(
            "record=true needs inputs of numbers and a model with one score: send `entity` or `features`".to_owned(),
        ));
    };
    let kept = by.inputs_of(Batch::of(&values, count))?;
    for tensor in
        inputs.iter().filter(|tensor| matches!(tensor.data, Data::Int64(_) | Data::Int32(_)))
    {
        if kept.iter().any(|each| each.name == tensor.name && each.data != tensor.data) {
            let said = format!(
                "record=true keeps FP32, which input `{}` does not fit: whole numbers up to 16777216 do",
                tensor.name
            );
            return Err(ServingError::Invalid(said));
        }
    }
    Ok((values, kept))
}
