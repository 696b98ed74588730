//! An answer's body.

use super::elements::to_json;
use super::{BINARY_SIZE, Form, Parameter, Parameters, REGION};
use serde::Serialize;
use serde_json::value::RawValue;

#[derive(Clone, Debug)]
pub struct Answer<'a> {
    pub model_name: &'a str,
    pub model_version: &'a str,
    pub id: &'a str,
    pub parameters: Parameters,
    pub outputs: Vec<Output<'a>>,
}

#[derive(Clone, Debug)]
pub struct Output<'a> {
    pub name: &'a str,
    pub datatype: &'a str,
    pub shape: &'a [i64],
    pub parameters: Parameters,
    pub raw: &'a [u8],
}

/// A body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    pub body: Vec<u8>,
    /// How many bytes of it are JSON, where others stand behind them.
    pub json_bytes: Option<usize>,
}

#[derive(Serialize)]
struct Body<'a> {
    model_name: &'a str,
    model_version: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    id: &'a str,
    #[serde(skip_serializing_if = "Parameters::is_empty")]
    parameters: Parameters,
    outputs: Vec<Tensor<'a>>,
}

#[derive(Serialize)]
struct Tensor<'a> {
    name: &'a str,
    datatype: &'a str,
    shape: &'a [i64],
    #[serde(skip_serializing_if = "Parameters::is_empty")]
    parameters: Parameters,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<Box<RawValue>>,
}

impl Answer<'_> {
    /// The error is one line.
    pub fn write(self, form: &Form) -> Result<Written, String> {
        let mut behind = Vec::new();
        let mut is_binary = false;
        let mut outputs = Vec::with_capacity(self.outputs.len());
        for Output { name, datatype, shape, mut parameters, raw } in self.outputs {
            let mut data = None;
            if parameters.contains_key(REGION) {
                // It is in shared memory already.
            } else if form.is_binary(name) {
                is_binary = true;
                parameters.insert(BINARY_SIZE.to_owned(), Parameter::Whole(raw.len() as i64));
                behind.extend_from_slice(raw);
            } else {
                let json = to_json(datatype, raw);
                data = Some(json.map_err(|said| format!("output `{name}`: {said}"))?);
            }
            outputs.push(Tensor { name, datatype, shape, parameters, data });
        }
        let body = Body {
            model_name: self.model_name,
            model_version: self.model_version,
            id: self.id,
            parameters: self.parameters,
            outputs,
        };
        let mut body = serde_json::to_vec(&body).map_err(|error| error.to_string())?;
        let json_bytes = is_binary.then_some(body.len());
        body.append(&mut behind);
        Ok(Written { body, json_bytes })
    }
}

#[cfg(test)]
mod tests {
    use super::super::Request;
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn outputs_stand_where_they_were_asked_for() {
        let asked = r#"{"inputs":[{"name":"x","datatype":"BOOL","shape":[1],"data":[true]}],
            "outputs":[{"name":"score","parameters":{"binary_data":true}},{"name":"band"}]}"#;
        let form = Request::read(asked.as_bytes(), None).unwrap().form;
        let (score, band) = (0.5_f32.to_le_bytes(), *b"\x03\0\0\0low");
        let answer = || Answer {
            model_name: "m",
            model_version: "2",
            id: "",
            parameters: [("log_index".to_owned(), Parameter::Whole(9))].into(),
            outputs: vec![
                Output {
                    name: "score",
                    datatype: "FP32",
                    shape: &[1, 1],
                    parameters: Parameters::new(),
                    raw: &score,
                },
                Output {
                    name: "band",
                    datatype: "BYTES",
                    shape: &[1, 1],
                    parameters: Parameters::new(),
                    raw: &band,
                },
            ],
        };
        let written = answer().write(&form).unwrap();
        let (json, behind) = written.body.split_at(written.json_bytes.unwrap());
        assert_eq!(behind, score);
        assert_eq!(
            serde_json::from_slice::<Value>(json).unwrap(),
            json!({"model_name": "m", "model_version": "2", "parameters": {"log_index": 9}, "outputs": [
                {"name": "score", "datatype": "FP32", "shape": [1, 1], "parameters": {"binary_data_size": 4}},
                {"name": "band", "datatype": "BYTES", "shape": [1, 1], "data": ["low"]},
            ]})
        );
        let plain = answer().write(&Form::default()).unwrap();
        assert_eq!(plain.json_bytes, None);
        assert_eq!(
            serde_json::from_slice::<Value>(&plain.body).unwrap()["outputs"][0]["data"],
            json!([0.5])
        );
    }
}
