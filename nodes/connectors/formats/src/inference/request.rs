//! A request's body.

use super::elements::Elements;
use super::non_finite::to_strict_json;
use super::{BINARY_SIZE, Parameters, REGION, parameters};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Of an output: whether it comes as bytes behind the JSON. Of a request: the same for all others.
const BINARY: &str = "binary_data";
const ALL_BINARY: &str = "binary_data_output";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Request {
    pub id: String,
    pub parameters: Parameters,
    pub inputs: Vec<Input>,
    pub outputs: Vec<Wanted>,
    pub form: Form,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Input {
    pub name: String,
    pub datatype: String,
    pub shape: Vec<i64>,
    pub parameters: Parameters,
    /// Nothing where the tensor is in shared memory.
    pub raw: Option<Vec<u8>>,
}

/// An output that is asked for.
#[derive(Clone, Debug, PartialEq)]
pub struct Wanted {
    pub name: String,
    pub parameters: Parameters,
}

/// Which outputs come as bytes behind the JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Form {
    all: bool,
    of: BTreeMap<String, bool>,
}

impl Form {
    pub fn is_binary(&self, output: &str) -> bool {
        self.of.get(output).copied().unwrap_or(self.all)
    }
}

/// What other servers know besides is left alone.
#[derive(Deserialize)]
struct Body<'a> {
    id: Option<String>,
    parameters: Option<Map<String, Value>>,
    #[serde(borrow)]
    inputs: Vec<Tensor<'a>>,
    outputs: Option<Vec<Output>>,
}

#[derive(Deserialize)]
struct Tensor<'a> {
    name: String,
    datatype: String,
    shape: Vec<i64>,
    parameters: Option<Map<String, Value>>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Output {
    name: String,
    parameters: Option<Map<String, Value>>,
}

impl Request {
    /// `json_bytes` is what the header says; without it all is JSON. The error is one line.
    pub fn read(body: &[u8], json_bytes: Option<usize>) -> Result<Self, String> {
        let size = json_bytes.unwrap_or(body.len());
        let (json, mut behind) = body.split_at_checked(size).ok_or_else(|| {
            format!("{size} bytes are to be JSON by the header, and the body has {}", body.len())
        })?;
        let strict;
        let body = match serde_json::from_slice::<Body<'_>>(json) {
            Err(error) if error.is_syntax() => {
                strict = to_strict_json(json);
                serde_json::from_slice(&strict)
            }
            read => read,
        };
        let body = body.map_err(|error| {
            format!(
                "{error}; send {{\"inputs\": [{{\"name\": .., \"datatype\": .., \"shape\": [..], \"data\": [..]}}]}}"
            )
        })?;
        if body.inputs.is_empty() {
            return Err("inputs is empty: send at least one".to_owned());
        }
        let mut inputs = Vec::with_capacity(body.inputs.len());
        for tensor in body.inputs {
            let name = tensor.name.clone();
            let input = tensor.read(&mut behind);
            inputs.push(input.map_err(|said| format!("input `{name}`: {said}"))?);
        }
        if !behind.is_empty() {
            return Err(format!("{} bytes stand behind those of all inputs", behind.len()));
        }
        let mut asked = body.parameters.unwrap_or_default();
        let all = asked.remove(ALL_BINARY).is_some_and(|value| value == true);
        let mut form = Form { all, of: BTreeMap::new() };
        let wanted = body.outputs.unwrap_or_default().into_iter().map(|output| {
            let mut asked = output.parameters.unwrap_or_default();
            if let Some(Value::Bool(binary)) = asked.remove(BINARY) {
                form.of.insert(output.name.clone(), binary);
            }
            Wanted { name: output.name, parameters: parameters(asked) }
        });
        let outputs = wanted.collect();
        let id = body.id.unwrap_or_default();
        Ok(Self { id, parameters: parameters(asked), inputs, outputs, form })
    }
}

impl Tensor<'_> {
    /// Takes its bytes from those behind the JSON.
    fn read(self, behind: &mut &[u8]) -> Result<Input, String> {
        let mut asked = self.parameters.unwrap_or_default();
        let size = asked.remove(BINARY_SIZE);
        let mut datatype = self.datatype;
        let raw = match (size, self.data) {
            (size, data) if asked.contains_key(REGION) => {
                if size.is_some() || data.is_some() {
                    return Err(format!("it has data beside {REGION}: send one of them"));
                }
                None
            }
            (Some(_), Some(_)) => {
                return Err(format!("it has both data and {BINARY_SIZE}: send one of them"));
            }
            (None, None) => return Err("it has no data".to_owned()),
            (Some(size), None) => {
                let size = size.as_u64().and_then(|size| usize::try_from(size).ok());
                let size = size.ok_or_else(|| format!("{BINARY_SIZE} is no number of bytes"))?;
                let all = *behind;
                let (own, rest) = all.split_at_checked(size).ok_or_else(|| {
                    format!(
                        "binary_data_size is {size}, but only {} bytes follow the JSON: correct the size or send the rest",
                        all.len()
                    )
                })?;
                *behind = rest;
                Some(own.to_vec())
            }
            (None, Some(json)) => {
                // No number changes by it.
                if ["FP16", "BF16"].contains(&datatype.as_str()) {
                    "FP32".clone_into(&mut datatype);
                }
                let elements = Elements::read(&datatype, json.get())?;
                let want = self.shape.iter().try_fold(1_i64, |all, size| all.checked_mul(*size));
                if want != i64::try_from(elements.count).ok() {
                    let (shape, got) = (&self.shape, elements.count);
                    let want = want.map_or_else(|| "too many".to_owned(), |want| want.to_string());
                    return Err(format!("shape {shape:?} needs {want} elements, got {got}"));
                }
                Some(elements.raw)
            }
        };
        let parameters = parameters(asked);
        Ok(Input { name: self.name, datatype, shape: self.shape, parameters, raw })
    }
}

#[cfg(test)]
mod tests {
    use super::super::Parameter;
    use super::*;

    fn said(json: &str) -> String {
        Request::read(json.as_bytes(), None).unwrap_err()
    }

    #[test]
    fn tensors_stand_in_the_json_or_behind_it() {
        let json = r#"{"id":"7","model_name":"m","inputs":[
            {"name":"a","datatype":"FP32","shape":[1,2],"data":[[1,2]]},
            {"name":"b","datatype":"INT64","shape":[1],"parameters":{"binary_data_size":8}},
            {"name":"c","datatype":"FP32","shape":[1],"parameters":{"shared_memory_region":"r","shared_memory_byte_size":4}},
            {"name":"d","datatype":"UINT8","shape":[3],"parameters":{"binary_data_size":3}}],
            "outputs":[{"name":"score","parameters":{"binary_data":false,"classification":2}},{"name":"band"}],
            "parameters":{"binary_data_output":true,"explain":true,"timeout":5,"share":0.5,"headers":{"a":1}}}"#;
        let body = [json.as_bytes(), &7_i64.to_le_bytes(), &[1, 2, 3]].concat();
        let request = Request::read(&body, Some(json.len())).unwrap();
        let raw: Vec<Option<Vec<u8>>> =
            request.inputs.iter().map(|input| input.raw.clone()).collect();
        let first = [1_f32.to_le_bytes(), 2_f32.to_le_bytes()].concat();
        assert_eq!(raw, [Some(first), Some(7_i64.to_le_bytes().into()), None, Some(vec![1, 2, 3])]);
        assert!(request.form.is_binary("band") && !request.form.is_binary("score"));
        assert_eq!(request.parameters["explain"], Parameter::Truth(true));
        assert_eq!(request.parameters["timeout"], Parameter::Whole(5));
        assert_eq!(request.parameters["share"], Parameter::Real(0.5));
        assert_eq!(request.parameters.len(), 3);
        assert_eq!(request.outputs[0].parameters["classification"], Parameter::Whole(2));
        assert_eq!(
            request.inputs[2].parameters["shared_memory_region"],
            Parameter::Text("r".into())
        );
        let short = Request::read(&body[..body.len() - 1], Some(json.len())).unwrap_err();
        assert_eq!(
            short,
            "input `d`: binary_data_size is 3, but only 2 bytes follow the JSON: correct the size or send the rest"
        );
        let long = [&body[..], &[0]].concat();
        assert!(Request::read(&long, Some(json.len())).unwrap_err().starts_with("1 bytes stand"));
        assert!(Request::read(&body, Some(9_999)).unwrap_err().contains("by the header"));
    }

    #[test]
    fn what_is_wrong_is_said_with_the_input() {
        let one = |rest: &str| {
            format!("{{\"inputs\":[{{\"name\":\"x\",\"datatype\":\"FP32\",{rest}}}]}}")
        };
        assert_eq!(
            said(&one("\"shape\":[2,2],\"data\":[1,2,3]")),
            "input `x`: shape [2, 2] needs 4 elements, got 3"
        );
        assert_eq!(said(&one("\"shape\":[1]")), "input `x`: it has no data");
        assert!(
            said(&one("\"shape\":[1],\"data\":[\"a\"]")).ends_with("element 0: \"a\" is no FP32")
        );
        assert!(said("{\"instances\":[]}").contains("missing field `inputs`"));
        assert!(said("{\"inputs\":[]}").contains("at least one"));
        let both = one("\"shape\":[1],\"data\":[1],\"parameters\":{\"binary_data_size\":4}");
        assert!(said(&both).contains("both"));
        for beside in ["\"data\":[1],\"parameters\":{", "\"parameters\":{\"binary_data_size\":4,"] {
            let region = "\"shared_memory_region\":\"r\",\"shared_memory_byte_size\":4}";
            let beside = one(&format!("\"shape\":[1],{beside}{region}"));
            assert!(said(&beside).contains("beside shared_memory_region"), "{beside}");
        }
    }

    #[test]
    fn half_numbers_are_widened() {
        let json = r#"{"inputs":[{"name":"x","datatype":"FP16","shape":[1],"data":[0.5]}]}"#;
        let request = Request::read(json.as_bytes(), None).unwrap();
        assert_eq!(request.inputs[0].datatype, "FP32");
        assert_eq!(request.inputs[0].raw, Some(0.5_f32.to_le_bytes().into()));
    }
}
