//! Refuses the missing values and unseen categories that a signature excludes, however the model is called.

use super::{Acceptance, Binding, Category, Column, ColumnType, Signature};
use crate::{Batch, Data, Error, Model, Structure, Tensor, TensorSpec};
use std::collections::HashSet;
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct CheckedModel {
    model: Arc<dyn Model>,
    binding: Binding,
    /// One for each column of the signature.
    rules: Vec<Rule>,
}

#[derive(Debug)]
struct Rule {
    name: String,
    is_text: bool,
    refuses_missing: bool,
    /// The only values that are taken: texts, or the bytes of FP32 numbers.
    categories: Option<HashSet<Vec<u8>>>,
}

/// Adding zero turns -0 into 0.
fn bytes_of(number: f32) -> [u8; 4] {
    (number + 0.0).to_le_bytes()
}

impl Rule {
    fn new((at, column): (usize, &Column)) -> Self {
        let categories = column.categories.iter().map(|category| match category {
            Category::Number(number) => bytes_of(*number as f32).to_vec(),
            Category::Text(text) => text.as_bytes().to_vec(),
        });
        Self {
            name: if column.name.is_empty() {
                at.to_string()
            } else {
                format!("`{}`", column.name)
            },
            is_text: column.kind == ColumnType::Text,
            refuses_missing: column.missing == Some(Acceptance::Refuse),
            categories: (column.unseen == Some(Acceptance::Refuse)).then(|| categories.collect()),
        }
    }

    fn check_number(&self, row: usize, number: f32) -> Result<(), Error> {
        let bytes = bytes_of(number);
        self.check(row, if number.is_nan() { &[] } else { &bytes })
    }

    /// The message does not quote the value, which may come from a register that the caller cannot read.
    fn check(&self, row: usize, value: &[u8]) -> Result<(), Error> {
        let problem = if value.is_empty() {
            self.refuses_missing.then_some("no value, and the model takes no missing one")
        } else {
            let is_unseen = self.categories.as_ref().is_some_and(|all| !all.contains(value));
            is_unseen
                .then_some("the value is not among the categories that the model was trained with")
        };
        problem.map_or(Ok(()), |it| {
            Err(Error::Tensor(format!("row {row}, column {}: {it}", self.name)))
        })
    }
}

impl CheckedModel {
    /// Returns the model itself if the signature excludes nothing.
    pub(crate) fn wrap(
        model: Arc<dyn Model>,
        signature: &Signature,
        binding: &Binding,
    ) -> Arc<dyn Model> {
        let rules: Vec<_> = signature.columns.iter().enumerate().map(Rule::new).collect();
        if rules.iter().all(|rule| !rule.refuses_missing && rule.categories.is_none()) {
            return model;
        }
        Arc::new(Self { model, binding: binding.clone(), rules })
    }
}

impl Model for CheckedModel {
    fn infer(&self, inputs: &[Tensor], wanted: &[String]) -> Result<Vec<Tensor>, Error> {
        for (spec, columns) in &self.binding.0 {
            let fits = |it: &&Tensor| it.name == spec.name && spec.check(it).is_ok();
            let Some(input) = inputs.iter().find(fits) else { continue };
            let width = input.data.len() / input.rows().max(1);
            let cells = columns.iter().map(|at| &self.rules[*at]).cycle().enumerate();
            if let Data::Bytes(texts) = &input.data {
                cells.zip(texts).try_for_each(|((at, rule), text)| rule.check(at / width, text))?;
            } else {
                let mut cells = cells.zip(input.data.to_f64().unwrap_or_default());
                cells.try_for_each(|((at, rule), it)| rule.check_number(at / width, it as f32))?;
            }
        }
        self.model.infer(inputs, wanted)
    }

    fn score_batch(&self, batch: Batch<'_>) -> Result<Vec<f32>, Error> {
        for (at, (rule, value)) in self.rules.iter().cycle().zip(batch.values()).enumerate() {
            let row = at / self.rules.len();
            if rule.is_text {
                let text = batch.payload(at).and_then(features::Payload::as_text);
                rule.check(row, text.unwrap_or_default().as_bytes())?;
            } else {
                rule.check_number(row, *value)?;
            }
        }
        self.model.score_batch(batch)
    }

    fn score(&self, rows: &[f32], n: usize) -> Result<Vec<f32>, Error> {
        self.score_batch(Batch::numbers(rows, n))
    }

    fn inputs(&self) -> &[TensorSpec] {
        self.model.inputs()
    }

    fn outputs(&self) -> &[TensorSpec] {
        self.model.outputs()
    }

    fn has_score(&self) -> bool {
        self.model.has_score()
    }

    fn why_no_score(&self) -> Option<&str> {
        self.model.why_no_score()
    }

    fn features(&self) -> usize {
        self.model.features()
    }

    fn classes(&self) -> &[String] {
        self.model.classes()
    }

    fn says_gaps(&self) -> bool {
        self.model.says_gaps()
    }

    fn engine(&self) -> &'static str {
        self.model.engine()
    }

    fn structure(&self) -> Structure<'_> {
        self.model.structure()
    }

    fn structure_order(&self) -> &[usize] {
        self.model.structure_order()
    }

    fn prepare(&self, row: &mut [f32]) {
        self.model.prepare(row);
    }
}
