//! What a model's runtime finds only in the data is a mistake of whoever sent them: a word that an encoder
//! does not know, a number that no table has. The runtime names its operator; further runs on parts of the
//! request find the row, and the word where there is one.

use crate::{Loaded, ServingError};
use features::FeatureRows;
use models::{Batch, Data, Error, Model, Tensor};
use std::ops::Range;

/// The runtime's words for an operator that does not take its data.
const BY_OPERATOR: &str = "returned while running ";
const SAYING: &str = "Status Message: ";
/// What an operator lacks that is no fault of the data.
const MEMORY: [&str; 2] = ["allocat", "bad_alloc"];
/// Texts of a row that are tried one by one.
const TEXTS_MAX: usize = 32;
/// Texts that are named where more than one may be meant.
const NAMED_MAX: usize = 4;
const SHOWN_CHARS: usize = 40;

const VECTORS_PER_RUN: usize = 64;

impl Loaded {
    /// Runs the model's own file. An error about the data names their place.
    pub fn infer(&self, inputs: &[Tensor], wanted: &[String]) -> Result<Vec<Tensor>, ServingError> {
        let _memory = self.admit_inputs(inputs)?;
        let outcome = self.model().infer(inputs, wanted);
        outcome.map_err(|error| blame(self.model().as_ref(), error, inputs))
    }

    /// The scores of rows of features, with the same errors.
    pub fn score_rows(&self, rows: &FeatureRows, count: usize) -> Result<Vec<f32>, ServingError> {
        // Rows with texts or sequences are run in parts of the measured size.
        let most = if self.has_payloads() { self.footprint().batch_rows as usize } else { count };
        // The stream's scores must not fail because callers hold the memory.
        let _memory = match self.admit_rows(count.min(most)) {
            Err(ServingError::NotReady { .. }) => None,
            admitted => Some(admitted?),
        };
        let batch = Batch::of(rows, count);
        self.model().score_batch(batch).map_err(|error| self.blame_rows(error, batch))
    }

    /// The same for a model that gives a vector.
    pub fn vector_rows(
        &self,
        rows: &FeatureRows,
        count: usize,
    ) -> Result<Vec<Vec<f32>>, ServingError> {
        let mut vectors = Vec::with_capacity(count);
        for from in (0..count).step_by(VECTORS_PER_RUN) {
            let batch = Batch::of(rows, count).slice(from..from + VECTORS_PER_RUN);
            let inputs = self.inputs_of(batch)?;
            let _memory = self.admit_inputs(&inputs)?;
            let outputs = self.model().infer(&inputs, &[]);
            vectors
                .extend(self.vectors_of(&outputs.map_err(|error| self.blame_rows(error, batch))?));
        }
        Ok(vectors)
    }

    /// The vector of each row among the model's outputs; none unless it gives a vector.
    pub fn vectors_of(&self, outputs: &[Tensor]) -> Vec<Vec<f32>> {
        match (outputs.first().map(|it| &it.data), self.vector_length()) {
            (Some(Data::Fp32(all)), Some(length)) => {
                all.chunks(length).map(<[f32]>::to_vec).collect()
            }
            _ => Vec::new(),
        }
    }

    fn blame_rows(&self, error: Error, batch: Batch<'_>) -> ServingError {
        match self.inputs_of(batch) {
            // The message would quote a text of the registers, which the caller may have no right to read.
            Ok(inputs) if !self.has_payloads() => blame(self.model().as_ref(), error, &inputs),
            _ => error.into(),
        }
    }
}

fn blame(model: &dyn Model, error: Error, inputs: &[Tensor]) -> ServingError {
    match by_data(&error) {
        Some(cause) => {
            let place = Search { model, inputs }.place();
            ServingError::Invalid(format!("{place} ({cause})"))
        }
        None => error.into(),
    }
}

/// What the operator said, where it is about the data.
fn by_data(error: &Error) -> Option<String> {
    let Error::Run(said) = error else { return None };
    let (_, rest) = said.split_once(BY_OPERATOR)?;
    if MEMORY.iter().any(|word| rest.contains(word)) {
        return None;
    }
    let operator = rest.split_whitespace().next().unwrap_or_default();
    let cause = rest.split_once(SAYING).map_or(rest, |(_, cause)| cause);
    // Some begin with the place in the library's own source.
    let cause = match cause.split_once("/onnxruntime_src/") {
        Some((_, own)) => own.rsplit_once(") ").map_or(own, |(_, cause)| cause),
        None => cause,
    };
    Some(format!("{operator}: {}", cause.trim_end_matches(['.', ' '])))
}

/// A request that fails, and the model that tells which parts of it do.
struct Search<'a> {
    model: &'a dyn Model,
    inputs: &'a [Tensor],
}

impl Search<'_> {
    fn place(&self) -> String {
        let Some((row, odd)) = self.odd_row() else {
            let names: Vec<String> = self.inputs.iter().map(|input| named(&input.name)).collect();
            return format!("the model cannot take {} together", names.join(", "));
        };
        if let Some((input, text)) = self.culprit(row, &odd) {
            let what = text.map_or_else(|| "it".to_owned(), |text| shown(&text));
            return format!("input {}, row {row}: the model cannot take {what}", named(&input));
        }
        let texts = odd.iter().flat_map(|input| {
            let texts: &[Vec<u8>] = match &input.data {
                Data::Bytes(all) => all,
                _ => &[],
            };
            texts.iter().map(move |text| (&input.name, text))
        });
        let texts: Vec<(&String, &Vec<u8>)> = texts.take(NAMED_MAX + 1).collect();
        match texts.as_slice() {
            [(input, text)] => {
                format!("input {}, row {row}: the model cannot take {}", named(input), shown(text))
            }
            [] => {
                let names: Vec<String> = odd.iter().map(|input| named(&input.name)).collect();
                format!("input {}, row {row}: the model cannot take it", names.join(" or "))
            }
            _ => {
                let and_more = if texts.len() > NAMED_MAX { " or another text" } else { "" };
                let one = |(input, text): &(&String, &Vec<u8>)| {
                    format!("{} of input {}", shown(text), named(input))
                };
                let all: Vec<String> = texts.iter().take(NAMED_MAX).map(one).collect();
                format!("row {row}: the model cannot take {}{and_more}", all.join(" or "))
            }
        }
    }

    fn fails(&self, inputs: &[Tensor]) -> bool {
        self.model.infer(inputs, &[]).is_err_and(|error| by_data(&error).is_some())
    }

    /// The first row that fails alone; each step halves what is run.
    fn odd_row(&self) -> Option<(usize, Vec<Tensor>)> {
        let rows = self.inputs.first()?.rows();
        if self.inputs.iter().any(|input| input.shape.is_empty() || input.rows() != rows) {
            return None;
        }
        let (mut from, mut to) = (0, rows);
        while to - from > 1 {
            let middle = from + (to - from) / 2;
            if self.fails(&self.cut(from..middle)?) {
                to = middle;
            } else {
                from = middle;
            }
        }
        let odd = self.cut(from..to)?;
        self.fails(&odd).then_some((from, odd))
    }

    fn cut(&self, rows: Range<usize>) -> Option<Vec<Tensor>> {
        self.inputs.iter().map(|input| cut(input, rows.clone())).collect()
    }

    /// The input, and the text in it, with which the row begins to pass when a neighbour's stands in its
    /// place; nothing where no neighbour passes.
    fn culprit(&self, row: usize, odd: &[Tensor]) -> Option<(String, Option<Vec<u8>>)> {
        let neighbours = [row.checked_sub(1), row.checked_add(1)];
        let mut neighbours = neighbours.into_iter().flatten().filter_map(|at| self.cut(at..at + 1));
        let good = neighbours.find(|neighbour| !self.fails(neighbour))?;
        let mut tried = odd.to_vec();
        for (at, (own, other)) in odd.iter().zip(&good).enumerate() {
            if let (Data::Bytes(texts), Data::Bytes(others)) = (&own.data, &other.data) {
                for (cell, (text, other)) in texts.iter().zip(others).take(TEXTS_MAX).enumerate() {
                    if text == other {
                        continue;
                    }
                    if let Some(Data::Bytes(cells)) = tried.get_mut(at).map(|each| &mut each.data)
                        && let Some(cell) = cells.get_mut(cell)
                    {
                        cell.clone_from(other);
                    }
                    if !self.fails(&tried) {
                        return Some((own.name.clone(), Some(text.clone())));
                    }
                }
            }
            if let Some(input) = tried.get_mut(at) {
                input.clone_from(other);
            }
            if !self.fails(&tried) {
                return Some((own.name.clone(), None));
            }
        }
        None
    }
}

/// Some rows of a tensor; nothing past its end.
fn cut(tensor: &Tensor, rows: Range<usize>) -> Option<Tensor> {
    let wide = tensor.data.len().checked_div(tensor.rows())?;
    let cells = rows.start * wide..rows.end * wide;
    let mut shape = tensor.shape.clone();
    *shape.first_mut()? = i64::try_from(rows.len()).ok()?;
    if let Data::Bytes(all) = &tensor.data {
        let part = all.get(cells)?.to_vec();
        return Tensor::new(tensor.name.as_str(), shape, Data::Bytes(part)).ok();
    }
    let bytes = tensor.datatype.element_bytes()?;
    let raw = tensor.to_raw();
    let part = raw.get(cells.start * bytes..cells.end * bytes)?;
    Tensor::from_raw(tensor.name.as_str(), tensor.datatype, shape, part).ok()
}

fn named(input: &str) -> String {
    format!("`{input}`")
}

fn shown(text: &[u8]) -> String {
    let text = String::from_utf8_lossy(text);
    let mut short: String = text.chars().take(SHOWN_CHARS).collect();
    if short.len() < text.len() {
        short.push('…');
    }
    format!("{short:?}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use models::{Datatype, TensorSpec};

    /// Knows gas and coal, as an encoder of the runtime does.
    #[derive(Debug)]
    struct Encoder;

    impl Model for Encoder {
        fn inputs(&self) -> &[TensorSpec] {
            &[]
        }

        fn outputs(&self) -> &[TensorSpec] {
            &[]
        }

        fn infer(&self, inputs: &[Tensor], _: &[String]) -> Result<Vec<Tensor>, Error> {
            let is_known = |text: &Vec<u8>| [&b"gas"[..], b"coal"].contains(&text.as_slice());
            let knows = |input: &Tensor| match &input.data {
                Data::Bytes(all) => all.iter().all(is_known),
                Data::Int64(all) => all.iter().all(|number| *number < 3),
                _ => true,
            };
            if inputs.iter().all(knows) {
                return Ok(Vec::new());
            }
            Err(Error::Run(
                "Non-zero status code returned while running OneHotEncoder node. Name:'e' \
                 Status Message: Unknown Category and zeros = 0."
                    .to_owned(),
            ))
        }

        fn score(&self, _: &[f32], _: usize) -> Result<Vec<f32>, Error> {
            Err(Error::NoScore(String::new()))
        }

        fn has_score(&self) -> bool {
            false
        }

        fn features(&self) -> usize {
            0
        }

        fn engine(&self) -> &'static str {
            "test"
        }
    }

    fn texts(name: &str, all: &[&str]) -> Tensor {
        let data = Data::Bytes(all.iter().map(|text| text.as_bytes().to_vec()).collect());
        Tensor::new(name, [all.len() as i64, 1], data).unwrap()
    }

    fn said(inputs: &[Tensor]) -> String {
        let error = Encoder.infer(inputs, &[]).unwrap_err();
        let ServingError::Invalid(said) = blame(&Encoder, error, inputs) else {
            panic!("the sender's mistake")
        };
        said
    }

    #[test]
    fn an_unknown_word_is_named_with_its_input_and_row() {
        let ages = Tensor::new("age", [3, 1], Data::Fp32(vec![70.0, 80.0, 90.0])).unwrap();
        let heating = texts("heating", &["gas", "coal", "heat pump"]);
        assert_eq!(
            said(&[ages, texts("stove", &["coal", "gas", "gas"]), heating]),
            "input `heating`, row 2: the model cannot take \"heat pump\" (OneHotEncoder: Unknown Category and zeros = 0)"
        );
        let alone = said(&[texts("heating", &["heat pump"])]);
        assert!(alone.starts_with("input `heating`, row 0: the model cannot take \"heat pump\""));
        let numbers = Tensor::new("code", [2, 2], Data::Int64(vec![0, 1, 2, 3])).unwrap();
        assert!(said(&[numbers]).starts_with("input `code`, row 1: the model cannot take it"));
    }

    #[test]
    fn where_nothing_tells_them_apart_all_texts_are_named() {
        let said = said(&[texts("heating", &["wood"]), texts("stove", &["gas"])]);
        assert!(said.starts_with("row 0: the model cannot take \"wood\" of input `heating` or"));
        assert!(said.contains("\"gas\" of input `stove`"), "{said}");
    }

    #[test]
    fn what_is_no_fault_of_the_data_stays_a_failure() {
        for own in ["the library is gone", "returned while running Add node. Failed to allocate"] {
            let error = blame(&Encoder, Error::Run(own.to_owned()), &[]);
            assert!(matches!(error, ServingError::Failed(_)), "{error}");
        }
    }

    #[test]
    fn rows_of_every_type_are_cut() {
        let numbers = Tensor::new("n", [3, 2], Data::Int64((0..6).collect())).unwrap();
        let part = cut(&numbers, 1..3).unwrap();
        assert_eq!((part.shape, part.data), (vec![2, 2], Data::Int64(vec![2, 3, 4, 5])));
        assert_eq!(numbers.datatype, Datatype::Int64);
        assert!(cut(&numbers, 3..4).is_none());
        assert_eq!(cut(&texts("t", &["a", "b"]), 1..2).unwrap(), texts("t", &["b"]));
    }
}
