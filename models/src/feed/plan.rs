//! Which feature goes to which input of a model's file.

use features::ValueType;

use super::{Block, Feed, Sequence};
use crate::{Datatype, Error, Layout, TensorSpec};

/// The most scalar features that fill an input of more than two dimensions.
const FLATTENED_MAX: usize = 16_384;

impl Feed {
    /// `Ok(None)` where an input of a bare file cannot be made of numbers alone, or takes only a fixed batch.
    pub(crate) fn plan(inputs: &[TensorSpec], layout: &Layout) -> Result<Option<Self>, Error> {
        let mut blocks = payload_blocks(inputs, layout)?;
        let free = inputs.iter().zip(&blocks).filter(|(_, block)| block.is_none());
        let free: Vec<&TensorSpec> = free.map(|(spec, _)| spec).collect();
        let listed = layout.features.len();
        if inputs.is_empty() || !free.iter().all(|spec| takes_scalars(spec, free.len())) {
            return if listed == 0 { Ok(None) } else { Err(cannot_feed(&free)) };
        }
        let takes: Option<usize> = free.iter().map(|spec| columns(spec)).sum();
        let scalars = match listed {
            0 => (0..takes.unwrap_or(0)).collect(),
            _ => scalar_features(&free, takes, layout)?,
        };
        let width = listed.max(scalars.len());
        if let [one] = inputs
            && one.shape.len() == 2
            && scalars.len() == width
            && scalars.is_sorted()
        {
            return Ok(Some(Self::Matrix { datatype: one.datatype, width: takes }));
        }
        let mut numbers = scalar_blocks(&free, &scalars, layout)?.into_iter();
        for block in blocks.iter_mut().filter(|block| block.is_none()) {
            *block = numbers.next().map(Block::Numbers);
        }
        Ok(Some(Self::Blocks { blocks: blocks.into_iter().flatten().collect(), width }))
    }
}

/// The types of the columns of a table that holds a bare file's inputs in turn.
pub(crate) fn types_of_inputs(inputs: &[TensorSpec]) -> Vec<ValueType> {
    let types = |spec: &TensorSpec| match (spec.datatype, spec.shape.as_slice()) {
        (Datatype::Bytes, _) => vec![ValueType::Text; columns(spec).unwrap_or(1)],
        (_, &[_, steps, channels]) if steps > 0 && channels > 0 => {
            vec![ValueType::Sequence { steps: steps as usize, channels: channels as usize }]
        }
        _ => vec![ValueType::Number; columns(spec).unwrap_or(1)],
    };
    inputs.iter().flat_map(types).collect()
}

fn is_numeric(spec: &TensorSpec) -> bool {
    let known = [Datatype::Fp32, Datatype::Fp64, Datatype::Int64, Datatype::Int32, Datatype::Bool];
    known.contains(&spec.datatype) && spec.shape.first() == Some(&-1)
}

/// A matrix may leave its width open if it is the only one of the `inputs` for scalars.
fn takes_scalars(spec: &TensorSpec, inputs: usize) -> bool {
    is_numeric(spec) && (columns(spec).is_some() || inputs == 1 && spec.shape.len() == 2)
}

/// How many values a row of an input has, where the file says.
pub(crate) fn columns(spec: &TensorSpec) -> Option<usize> {
    let most = if spec.shape.len() > 2 { FLATTENED_MAX } else { crate::TENSOR_ELEMENTS_MAX };
    let mut sizes = spec.shape.get(1..)?.iter();
    let all = sizes.try_fold(1_usize, |all, size| all.checked_mul(usize::try_from(*size).ok()?))?;
    (1..=most).contains(&all).then_some(all)
}

/// The scalar features that the file reads: all of them, or all but those that only `[applies]` needs.
fn scalar_features(
    inputs: &[&TensorSpec],
    takes: Option<usize>,
    layout: &Layout,
) -> Result<Vec<usize>, Error> {
    let mut scalars = layout.positions(|kind| kind == ValueType::Number);
    let listed = scalars.len();
    let takes = takes.unwrap_or(listed.max(1));
    if takes < listed {
        scalars.retain(|at| {
            let name = &layout.features[*at];
            !layout.optional.contains(name) || inputs.iter().any(|spec| spec.name == *name)
        });
    }
    if takes == scalars.len() {
        return Ok(scalars);
    }
    let beside = if layout.has_payloads() { " beside texts and sequences" } else { "" };
    Err(Error::Model(format!(
        "the manifest lists {listed} features{beside}, the file takes {takes}; list them all in the file's order, or export again"
    )))
}

/// Single columns that bear the features' names go by name; all others take the features in turn.
fn scalar_blocks(
    inputs: &[&TensorSpec],
    scalars: &[usize],
    layout: &Layout,
) -> Result<Vec<Vec<usize>>, Error> {
    let place = |spec: &&TensorSpec| layout.features.iter().position(|name| *name == spec.name);
    let named: Vec<usize> = inputs.iter().filter_map(place).collect();
    if let Some(stranger) = inputs.iter().find(|spec| !named.is_empty() && place(spec).is_none()) {
        return Err(Error::Model(format!(
            "input {stranger} bears no feature's name, though others do; name the inputs as the manifest's features, or none of them"
        )));
    }
    if named.len() == scalars.len() {
        return Ok(named.into_iter().map(|at| vec![at]).collect());
    }
    let mut next = scalars.iter().copied();
    let widths = inputs.iter().map(|spec| columns(spec).unwrap_or(scalars.len()));
    Ok(widths.map(|width| next.by_ref().take(width).collect()).collect())
}

/// By input, its texts or its sequence. Each goes to the input of its name, or else to the only one that fits.
fn payload_blocks(inputs: &[TensorSpec], layout: &Layout) -> Result<Vec<Option<Block>>, Error> {
    let mut blocks = vec![None; inputs.len()];
    let (mut texts, mut unnamed) = (Vec::new(), Vec::new());
    for at in layout.positions(|kind| kind != ValueType::Number) {
        match inputs.iter().position(|spec| spec.name == layout.features[at]) {
            Some(input) => {
                let block = fit(&inputs[input], &[at], layout)?;
                blocks[input] = Some(block.ok_or_else(|| no_input(inputs, at, layout))?);
            }
            None if layout.type_of(at) == ValueType::Text => texts.push(at),
            None => unnamed.push(vec![at]),
        }
    }
    // Texts without an input of their own share one, a column each.
    unnamed.extend((!texts.is_empty()).then_some(texts));
    for features in unnamed {
        let mut fitting = Vec::new();
        for (input, spec) in inputs.iter().enumerate().filter(|(at, _)| blocks[*at].is_none()) {
            fitting.extend(fit(spec, &features, layout)?.map(|block| (input, block)));
        }
        let is_optional = features.iter().all(|at| layout.optional.contains(&layout.features[*at]));
        match (fitting.pop(), fitting.is_empty()) {
            (Some((input, block)), true) => blocks[input] = Some(block),
            (None, _) if is_optional => {}
            _ => return Err(no_input(inputs, features[0], layout)),
        }
    }
    let has_sequence = blocks.iter().any(|block| matches!(block, Some(Block::Sequence(_))));
    if layout.channels_first.is_some() && !has_sequence {
        let said = "[input] channels_first is for a sequence feature of a view; leave it out";
        return Err(Error::Model(said.into()));
    }
    Ok(blocks)
}

/// How an input takes some texts, or one sequence, if it can.
fn fit(spec: &TensorSpec, features: &[usize], layout: &Layout) -> Result<Option<Block>, Error> {
    let Some((-1, stated)) = spec.shape.split_first() else { return Ok(None) };
    let feature = features[0];
    let ValueType::Sequence { steps, channels } = layout.type_of(feature) else {
        let is_wide_enough = stated == [-1] || columns(spec) == Some(features.len());
        let fits = spec.datatype == Datatype::Bytes && is_wide_enough;
        return Ok(fits.then(|| Block::Texts(features.to_vec())));
    };
    if !matches!(spec.datatype, Datatype::Fp32 | Datatype::Fp64) {
        return Ok(None);
    }
    let order = |channels_first: bool| {
        let sizes = if channels_first { [channels, steps] } else { [steps, channels] };
        let shape = fill_shape(stated, sizes.map(|size| size as i64))?;
        Some(Block::Sequence(Sequence { feature, steps, channels, channels_first, shape }))
    };
    match (layout.channels_first, order(false), order(true)) {
        (Some(channels_first), ..) => Ok(order(channels_first)),
        (None, Some(_), Some(_)) if stated.len() > 1 && (channels > 1 || stated == [-1, -1]) => {
            Err(Error::Model(format!(
                "input {spec} could be [batch, time, channel] or [batch, channel, time]; set channels_first to true or \
                 false under [input] of manifest.toml"
            )))
        }
        (None, last, first) => Ok(last.or(first)),
    }
}

/// The stated shape of one row with its free dimensions filled in, if it holds these two sizes: in turn,
/// flattened, or among further dimensions of size 1.
fn fill_shape(stated: &[i64], sizes: [i64; 2]) -> Option<Vec<i64>> {
    let mut sizes = match stated.len() {
        1 => vec![sizes[0] * sizes[1]],
        2 => sizes.to_vec(),
        _ => sizes.into_iter().filter(|size| *size != 1).collect(),
    }
    .into_iter();
    let fill = |size: &i64| match *size {
        1 if stated.len() > 2 => Some(1),
        size => sizes.next().filter(|next| size < 0 || size == *next),
    };
    let shape: Vec<i64> = stated.iter().map(fill).collect::<Option<_>>()?;
    sizes.next().is_none().then_some(shape)
}

fn no_input(inputs: &[TensorSpec], feature: usize, layout: &Layout) -> Error {
    let (name, kind) = (&layout.features[feature], layout.type_of(feature));
    let wanted = match kind {
        ValueType::Sequence { steps, channels } if layout.channels_first == Some(true) => {
            format!("FP32 [-1, {channels}, {steps}]")
        }
        ValueType::Sequence { steps, channels } => format!("FP32 [-1, {steps}, {channels}]"),
        _ => "BYTES [-1, 1]".to_owned(),
    };
    let all: Vec<String> = inputs.iter().map(ToString::to_string).collect();
    Error::Model(format!(
        "feature {name} is {kind}, but the file takes {}; change the view, or export with an input `{name}` {wanted}",
        all.join(", ")
    ))
}

fn cannot_feed(inputs: &[&TensorSpec]) -> Error {
    if let Some(text) = inputs.iter().find(|spec| spec.datatype == Datatype::Bytes) {
        return Error::Model(format!(
            "input {text} is text, but the view has no text for it: add a feature of that name with transform = \"text\", \
             export the model with numbers and use transform = \"equals:TEXT\", or push the bare file and send its inputs"
        ));
    }
    let all: Vec<String> = inputs.iter().map(ToString::to_string).collect();
    Error::Model(format!(
        "the file's inputs {} cannot take a row of features; export one FP32 input [-1, features]",
        all.join(", ")
    ))
}
