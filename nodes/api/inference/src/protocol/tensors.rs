//! Protocol tensors into the models' and back, typed or raw as the caller likes it.

use super::shared_memory::{Place, Regions};
use models::{Data, Datatype, Tensor};
use proto::ErrorCode;
use proto::inference::model_infer_request::InferInputTensor;
use proto::inference::model_infer_response::InferOutputTensor;
use proto::inference::{InferTensorContents, ModelInferRequest, ModelInferResponse};
use std::collections::BTreeSet;
use tonic::Status;

/// The inputs of a request, and whether its caller reads raw outputs: one that sends raw or names
/// shared memory reads nothing else.
pub(super) fn read(
    request: &ModelInferRequest,
    regions: &Regions,
) -> Result<(Vec<Tensor>, bool), Status> {
    let raw = !request.raw_input_contents.is_empty();
    let mut contents = request.raw_input_contents.iter();
    let (mut names, mut in_memory) = (BTreeSet::new(), 0);
    let mut tensors = Vec::with_capacity(request.inputs.len());
    for input in &request.inputs {
        if request.inputs.len() > 1 && !names.insert(&input.name) {
            let said = format!("input `{}` is there twice: send it once", input.name);
            return Err(ErrorCode::InvalidInput.status(said));
        }
        let tensor = if let Some(place) = regions.place(&input.name, &input.parameters)? {
            in_memory += 1;
            only_once(input)?;
            of_bytes(input, &place.read(&input.name)?)?
        } else if raw {
            only_once(input)?;
            of_bytes(input, contents.next().ok_or_else(|| uneven(request, in_memory))?)?
        } else {
            Tensor::new(&input.name, input.shape.clone(), typed(input)?)
        };
        tensors.push(tensor.map_err(|error| ErrorCode::InvalidInput.status(error.to_string()))?);
    }
    if contents.next().is_some() {
        return Err(uneven(request, in_memory));
    }
    Ok((tensors, raw || in_memory > 0))
}

/// The inner error is about the bytes. Half numbers, which no model here takes, are widened: none of them changes.
fn of_bytes(
    input: &InferInputTensor,
    bytes: &[u8],
) -> Result<Result<Tensor, models::Error>, Status> {
    let widen: fn(u16) -> f32 = match input.datatype.as_str() {
        "FP16" => of_fp16,
        "BF16" => |bits| f32::from_bits(u32::from(bits) << 16),
        _ => {
            let datatype = datatype(input)?;
            return Ok(Tensor::from_raw(&input.name, datatype, input.shape.clone(), bytes));
        }
    };
    let (halves, rest) = bytes.as_chunks::<2>();
    if !rest.is_empty() {
        let said = format!("input `{}` {} ends inside a number", input.name, input.datatype);
        return Err(ErrorCode::InvalidInput.status(said));
    }
    let values = halves.iter().map(|half| widen(u16::from_le_bytes(*half))).collect();
    Ok(Tensor::new(&input.name, input.shape.clone(), Data::Fp32(values)))
}

/// IEEE 754's half precision: a sign, five bits of exponent, ten of fraction.
fn of_fp16(bits: u16) -> f32 {
    let (exponent, fraction) = (i32::from((bits >> 10) & 0x1f), bits & 0x3ff);
    let size = match (exponent, fraction) {
        (0, _) => f32::from(fraction) * 2_f32.powi(-24),
        (0x1f, 0) => f32::INFINITY,
        (0x1f, _) => f32::NAN,
        _ => f32::from(0x400 | fraction) * 2_f32.powi(exponent - 25),
    };
    if bits >> 15 == 1 { -size } else { size }
}

fn only_once(input: &InferInputTensor) -> Result<(), Status> {
    if input.contents.is_none() {
        return Ok(());
    }
    let said = format!(
        "input `{}` has typed contents beside raw bytes or shared memory: send one of them",
        input.name
    );
    Err(ErrorCode::InvalidInput.status(said))
}

fn uneven(request: &ModelInferRequest, in_memory: usize) -> Status {
    let inputs = request.inputs.len() - in_memory;
    ErrorCode::InvalidInput.status(format!(
        "{inputs} inputs and {} raw_input_contents: with any raw input all must be raw, in the order of inputs",
        request.raw_input_contents.len()
    ))
}

fn datatype(input: &InferInputTensor) -> Result<Datatype, Status> {
    input.datatype.parse().map_err(|error: models::Error| {
        ErrorCode::InvalidInput.status(format!("input `{}`: {error}", input.name))
    })
}

fn typed(input: &InferInputTensor) -> Result<Data, Status> {
    let contents = input.contents.clone().unwrap_or_default();
    let narrow = || {
        ErrorCode::InvalidInput.status(format!(
            "input `{}` holds a number that {} cannot hold",
            input.name, input.datatype
        ))
    };
    let data = match datatype(input)? {
        Datatype::Bool => Data::Bool(contents.bool_contents),
        Datatype::Int8 => Data::Int8(fit(&contents.int_contents).ok_or_else(narrow)?),
        Datatype::Int16 => Data::Int16(fit(&contents.int_contents).ok_or_else(narrow)?),
        Datatype::Int32 => Data::Int32(contents.int_contents),
        Datatype::Int64 => Data::Int64(contents.int64_contents),
        Datatype::Uint8 => Data::Uint8(fit(&contents.uint_contents).ok_or_else(narrow)?),
        Datatype::Uint16 => Data::Uint16(fit(&contents.uint_contents).ok_or_else(narrow)?),
        Datatype::Uint32 => Data::Uint32(contents.uint_contents),
        Datatype::Uint64 => Data::Uint64(contents.uint64_contents),
        Datatype::Fp32 => Data::Fp32(contents.fp32_contents),
        Datatype::Fp64 => Data::Fp64(contents.fp64_contents),
        Datatype::Bytes => Data::Bytes(contents.bytes_contents),
    };
    if data.is_empty()
        && input.contents.as_ref().is_some_and(|it| *it != InferTensorContents::default())
    {
        return Err(ErrorCode::InvalidInput.status(format!(
            "input `{}` is declared as {}, but its values are in another field of contents: make the two agree",
            input.name, input.datatype
        )));
    }
    Ok(data)
}

fn fit<From: Copy, To: TryFrom<From>>(values: &[From]) -> Option<Vec<To>> {
    values.iter().map(|value| To::try_from(*value).ok()).collect()
}

/// Adds an output in the form that the caller reads, or leaves it in shared memory. A raw answer has
/// one entry for every output, empty where the bytes are elsewhere: clients count them.
pub(super) fn write(
    response: &mut ModelInferResponse,
    tensor: &Tensor,
    place: Option<&Place>,
    raw: bool,
) -> Result<(), Status> {
    let mut output = InferOutputTensor {
        name: tensor.name.clone(),
        datatype: tensor.datatype.name().to_owned(),
        shape: tensor.shape.clone(),
        ..InferOutputTensor::default()
    };
    match place {
        Some(place) => {
            output.parameters = place.write(&tensor.name, &tensor.to_raw())?;
            if raw {
                response.raw_output_contents.push(Vec::new());
            }
        }
        None if raw => response.raw_output_contents.push(tensor.to_raw()),
        None => output.contents = Some(contents(&tensor.data)),
    }
    response.outputs.push(output);
    Ok(())
}

fn contents(data: &Data) -> InferTensorContents {
    let mut contents = InferTensorContents::default();
    match data {
        Data::Bool(all) => contents.bool_contents.clone_from(all),
        Data::Int8(all) => {
            contents.int_contents = all.iter().map(|each| i32::from(*each)).collect();
        }
        Data::Int16(all) => {
            contents.int_contents = all.iter().map(|each| i32::from(*each)).collect();
        }
        Data::Int32(all) => contents.int_contents.clone_from(all),
        Data::Int64(all) => contents.int64_contents.clone_from(all),
        Data::Uint8(all) => {
            contents.uint_contents = all.iter().map(|each| u32::from(*each)).collect();
        }
        Data::Uint16(all) => {
            contents.uint_contents = all.iter().map(|each| u32::from(*each)).collect();
        }
        Data::Uint32(all) => contents.uint_contents.clone_from(all),
        Data::Uint64(all) => contents.uint64_contents.clone_from(all),
        Data::Fp32(all) => contents.fp32_contents.clone_from(all),
        Data::Fp64(all) => contents.fp64_contents.clone_from(all),
        Data::Bytes(all) => contents.bytes_contents.clone_from(all),
    }
    contents
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_numbers_are_widened() {
        for (bits, value) in [
            (0x3c00, 1.0),
            (0xc000, -2.0),
            (0x3555, 0.333_251_95),
            (0x7bff, 65_504.0),
            (0x0001, 5.960_464_5e-8),
            (0x7c00, f32::INFINITY),
            (0x8000, -0.0),
        ] {
            assert_eq!(of_fp16(bits).to_bits(), f32::to_bits(value), "{bits:#x}");
        }
        assert!(of_fp16(0x7e00).is_nan());
        let input = |datatype: &str| InferInputTensor {
            name: "x".to_owned(),
            datatype: datatype.to_owned(),
            shape: vec![2],
            ..InferInputTensor::default()
        };
        let read = of_bytes(&input("BF16"), &[0x80, 0x3f, 0x00, 0xc0]).unwrap().unwrap();
        assert_eq!(read.data, Data::Fp32(vec![1.0, -2.0]));
        assert!(
            of_bytes(&input("FP16"), &[0, 0, 0]).unwrap_err().message().contains("ends inside")
        );
        assert!(of_bytes(&input("FP16"), &[0, 0]).unwrap().is_err());
    }
}
