//! A model file in memory: its names and shapes, its sessions, its score.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError, TryLockError};

use metrics::in_flight::Frequent;
use ort::session::{HasSelectedOutputs, OutputSelector, RunOptions, Session};

use super::Runtime;
use super::own::Own;
use super::shapes::served;
use super::tokenizer::TextEncoder;
use super::value::{from_value, one_line, specs_of, to_value};
use super::vector::VectorOutput;
use crate::feed::Feed;
use crate::graph::{self, Prepared};
use crate::score;
use crate::{Batch, Datatype, Error, Layout, Model, Structure, Tensor, TensorSpec};

/// Rows of one run for inputs other than one FP32 matrix. Texts and sequences grow large inside a model.
pub(crate) const RUN_ROWS: usize = 256;

/// A model file in memory, ready to run.
#[expect(clippy::struct_excessive_bools, reason = "independent properties of the file")]
pub struct OnnxModel {
    workers: Vec<Mutex<Worker>>,
    next: AtomicUsize,
    pub(super) inputs: Vec<TensorSpec>,
    /// The file's own outputs, then `score` where it has one.
    pub(super) outputs: Vec<TensorSpec>,
    pub(super) own_outputs: usize,
    pub(super) feed: Option<Feed>,
    pub(super) scored: Option<Scored>,
    /// Why that output is not offered as `score`.
    pub(super) withheld: Option<String>,
    pub(super) width: Option<usize>,
    /// Our own evaluator, where its bits are those of the runtime.
    pub(super) own: Option<Own>,
    /// The names of the classes, where the file has them.
    pub(super) classes: Vec<String>,
    /// How many rows the file takes at a time, where that is fixed.
    pub(super) fixed_rows: Option<usize>,
    /// Whether a row alone is run as a batch of two.
    pub(super) pairs: bool,
    /// Whether a row's score would depend on the other rows of its batch. Each row is then run alone.
    pub(super) mixes_rows: bool,
    /// Whether running rows alone changes what their scores mean.
    needs_batch: bool,
    /// Whether the file says what becomes of a missing value.
    says_gaps: bool,
    encoder: Option<TextEncoder>,
    vector: Option<VectorOutput>,
    /// Names the model while the runtime has it.
    pub(crate) runs: Frequent,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Scored {
    pub(super) output: usize,
    pub(super) classifier: bool,
    /// The column of the class that the manifest names.
    pub(super) class: Option<usize>,
}

pub(super) struct Worker {
    pub(super) session: Session,
    pub(super) score_only: Option<RunOptions<HasSelectedOutputs>>,
}

impl fmt::Debug for OnnxModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("OnnxModel");
        debug.field("inputs", &self.inputs).field("outputs", &self.outputs);
        debug.field("feed", &self.feed).field("scored", &self.scored);
        debug.field("engine", &self.engine()).finish_non_exhaustive()
    }
}

impl OnnxModel {
    /// Loads a bare file: its own names, and a score where one number has one meaning.
    pub fn load(runtime: &Runtime, bytes: &[u8]) -> Result<Self, Error> {
        Self::load_as(runtime, bytes, &Layout::default())
    }

    pub fn load_as(runtime: &Runtime, bytes: &[u8], layout: &Layout) -> Result<Self, Error> {
        Self::load_with(runtime, bytes, layout, Batch::numbers(&[], 0))
    }

    /// `golden` holds rows that our own evaluator must agree on, beside those that it is tried with.
    pub(crate) fn load_with(
        runtime: &Runtime,
        bytes: &[u8],
        layout: &Layout,
        golden: Batch<'_>,
    ) -> Result<Self, Error> {
        let Prepared { bytes, classes, shapeless, unsaid_gaps } = graph::prepare(bytes)?;
        let session = runtime.open(&bytes)?;
        let inputs = specs_of(session.inputs(), "input")?;
        let mut outputs = specs_of(session.outputs(), "output")?;
        let (mut inputs, fixed_rows) = served(inputs, &outputs, &shapeless);
        let vector = VectorOutput::choose(layout, &mut outputs)?;
        let encoder =
            layout.tokenizer.as_ref().map(|json| TextEncoder::new(json, &mut inputs, &mut outputs));
        let encoder = encoder.transpose()?;
        let feed = Feed::plan(&inputs, layout)?;
        let listed = Some(layout.features.len()).filter(|len| *len > 0);
        let width = feed.as_ref().and_then(|feed| feed.width().or(listed));
        check_input_name(&inputs, layout)?;
        let mut model = Self {
            workers: vec![Mutex::new(Worker { session, score_only: None })],
            next: AtomicUsize::new(0),
            own_outputs: outputs.len(),
            inputs,
            outputs,
            feed,
            scored: None,
            withheld: None,
            width,
            own: None,
            classes,
            fixed_rows,
            pairs: false,
            mixes_rows: false,
            needs_batch: false,
            says_gaps: !unsaid_gaps,
            encoder,
            vector,
            runs: Frequent::default(),
        };
        model.settle_outputs(layout)?;
        if runtime.own_evaluator && model.encoder.is_none() {
            model.own = model.find_own(&bytes, golden.values());
        }
        // A session that only answers what few ask for needs no others beside it.
        let sessions = if model.own_answers_all() { 1 } else { runtime.sessions };
        for _ in 1..sessions {
            model
                .workers
                .push(Mutex::new(Worker { session: runtime.open(&bytes)?, score_only: None }));
        }
        model.warm_up()?;
        let mixes_rows = runtime.isolates_rows
            && model.encoder.is_none()
            && model.own.is_none()
            && model.finds_mixing(&bytes, golden);
        model.needs_batch = mixes_rows && model.loses_scores_alone(&bytes, golden.values());
        model.mixes_rows = mixes_rows;
        model.pairs = if model.encoder.is_some() || model.mixes_rows {
            false
        } else if layout.has_payloads() {
            model.any_differs_alone(golden)
        } else {
            model.own.is_none() && model.differs_alone(golden.values())
        };
        Ok(model)
    }

    /// Finds the shapes of the outputs, and which of them is the score.
    fn settle_outputs(&mut self, layout: &Layout) -> Result<(), Error> {
        // Padding can change the last bits of a score, and recorded decisions must replay with the same.
        if let Some(encoder) = self.encoder.as_mut().filter(|_| self.vector.is_some()) {
            encoder.skip_needless_padding();
        }
        self.learn_output_shapes()?;
        for at in self.encoder.iter().flat_map(|it| &it.token_outputs) {
            if let Some(tokens) = self.outputs[*at].shape.get_mut(1) {
                *tokens = -1;
            }
        }
        if self.vector.is_some() {
            VectorOutput::check_length(&self.outputs)
        } else {
            self.choose_score(layout)
        }
    }

    fn warm_up(&mut self) -> Result<(), Error> {
        let name = self
            .scored
            .and_then(|scored| self.outputs.get(scored.output))
            .map(|spec| spec.name.clone());
        for worker in &mut self.workers {
            let worker = worker.get_mut().unwrap_or_else(PoisonError::into_inner);
            if let Some(name) = &name {
                let options = RunOptions::new().map_err(|error| Error::Run(one_line(&error)))?;
                worker.score_only =
                    Some(options.with_outputs(OutputSelector::no_default().with(name)));
            }
        }
        if let Some(zeros) = self.zeros(1) {
            for _ in 0..self.workers.len() {
                // A model may refuse zeros; it still serves the rows it was made for.
                let _ = self.run(&zeros.iter().collect::<Vec<_>>());
            }
        }
        Ok(())
    }

    pub(super) fn worker(&self) -> MutexGuard<'_, Worker> {
        let start = self.next.fetch_add(1, Ordering::Relaxed);
        let turns =
            (0..self.workers.len()).map(|turn| (start.wrapping_add(turn)) % self.workers.len());
        for at in turns {
            match self.workers[at].try_lock() {
                Ok(worker) => return worker,
                Err(TryLockError::Poisoned(poisoned)) => return poisoned.into_inner(),
                Err(TryLockError::WouldBlock) => {}
            }
        }
        self.workers[start % self.workers.len()].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Inputs in the file's order, already checked; the file's own outputs.
    pub(super) fn run(&self, inputs: &[&Tensor]) -> Result<Vec<Tensor>, Error> {
        let rows = inputs.first().map_or(1, |tensor| tensor.rows());
        if let Some(encoder) = &self.encoder {
            // A text is run alone, so that its score does not depend on the padding for its neighbours.
            if rows > 1 && encoder.token_outputs.is_empty() {
                return by_rows(1, inputs, &|row| self.run(row));
            }
            return self.run_tokens(encoder, &encoder.encode(inputs)?.iter().collect::<Vec<_>>());
        }
        if rows > 1 && self.mixes_rows {
            return by_rows(1, inputs, &|row| self.run(row));
        }
        if rows == 1 && self.pairs && self.fixed_rows.is_none() {
            return self.run_pair(inputs);
        }
        match self.fixed_rows {
            Some(size) if size != rows => by_rows(size, inputs, &|part| self.run_once(part)),
            _ => self.run_once(inputs),
        }
    }

    fn run_tokens(&self, encoder: &TextEncoder, inputs: &[&Tensor]) -> Result<Vec<Tensor>, Error> {
        let mut answers =
            by_rows(self.fixed_rows.unwrap_or(1), inputs, &|part| self.run_once(part))?;
        answers.extend(encoder.probabilities(&answers));
        Ok(answers)
    }

    /// A lone row as one of two, for the bits that it has in any batch.
    fn run_pair(&self, inputs: &[&Tensor]) -> Result<Vec<Tensor>, Error> {
        let twice = |tensor: &&Tensor| {
            let mut both = Tensor::clone(tensor);
            both.append(Tensor::clone(tensor))?;
            Ok(both)
        };
        let twice: Vec<Tensor> = inputs.iter().map(twice).collect::<Result<_, Error>>()?;
        let answers = self.run_once(&twice.iter().collect::<Vec<_>>())?;
        let first = |answer: Tensor| if answer.rows() == 2 { answer.row(0) } else { answer };
        Ok(answers.into_iter().map(first).collect())
    }

    fn run_once(&self, inputs: &[&Tensor]) -> Result<Vec<Tensor>, Error> {
        let values = inputs.iter().map(|tensor| to_value(tensor)).collect::<Result<Vec<_>, _>>()?;
        let (_named, mut worker) = (self.runs.begin(), self.worker());
        let answers =
            worker.session.run(values.as_slice()).map_err(|error| Error::Run(one_line(&error)))?;
        let answers = answers.iter().map(|(name, value)| from_value(name, &value));
        let answers: Vec<Tensor> = answers.collect::<Result<_, _>>()?;
        match self.vector {
            Some(vector) => Ok(vec![vector.of(inputs, &answers)?]),
            None => Ok(answers),
        }
    }
}

impl Model for OnnxModel {
    fn inputs(&self) -> &[TensorSpec] {
        &self.inputs
    }

    fn outputs(&self) -> &[TensorSpec] {
        &self.outputs
    }

    fn infer(&self, inputs: &[Tensor], wanted: &[String]) -> Result<Vec<Tensor>, Error> {
        if let Some(name) =
            wanted.iter().find(|name| self.outputs.iter().all(|spec| spec.name != **name))
        {
            return Err(Error::Tensor(format!(
                "the model has no output `{name}`; it has {}",
                list(&self.outputs)
            )));
        }
        let bypassed = self.encoder.as_ref().filter(|_| TextEncoder::is_bypassed(inputs));
        let ordered = order_inputs(bypassed.map_or(&self.inputs, |it| &it.inputs), inputs)?;
        if let (Some(_), [input]) = (&self.own, &ordered[..])
            && let Some(answers) = self.infer_own(input, wanted)?
        {
            return Ok(answers);
        }
        let mut answers =
            bypassed.map_or_else(|| self.run(&ordered), |it| self.run_tokens(it, &ordered))?;
        if self.outputs.len() > self.own_outputs {
            answers.extend(self.score_of(&answers));
        }
        if wanted.is_empty() {
            return Ok(answers);
        }
        let take = |name: &String| answers.iter().find(|tensor| tensor.name == *name).cloned();
        wanted.iter().map(|name| take(name).ok_or_else(|| self.no_score())).collect()
    }

    fn score(&self, rows: &[f32], n: usize) -> Result<Vec<f32>, Error> {
        self.score_batch(Batch::numbers(rows, n))
    }

    fn score_batch(&self, batch: Batch<'_>) -> Result<Vec<f32>, Error> {
        let (rows, n) = (batch.values(), batch.count());
        let (Some(feed), Some(scored)) = (&self.feed, self.scored) else {
            return Err(self.no_score());
        };
        let width = score::check_rows(rows.len(), n, self.width)?;
        if n == 0 {
            return Ok(Vec::new());
        }
        if let Some(own) = &self.own {
            let mut scores = Vec::new();
            own.score_into(rows, &mut scores);
            return Ok(scores);
        }
        if let Feed::Matrix { datatype: Datatype::Fp32, .. } = feed {
            return self.score_matrix(rows, n, width);
        }
        let mut scores = Vec::with_capacity(n);
        let step = if self.encoder.is_some() { 1 } else { RUN_ROWS };
        for from in (0..n).step_by(step) {
            let inputs = feed.tensors(&self.inputs, batch.slice(from..from + step))?;
            let answers = self.run(&inputs.iter().collect::<Vec<_>>())?;
            scores.extend(self.pick(&answers[scored.output])?);
        }
        if scores.len() != n {
            return Err(Error::Run(format!("{n} rows gave {} scores", scores.len())));
        }
        Ok(scores)
    }

    fn classes(&self) -> &[String] {
        &self.classes
    }

    fn has_score(&self) -> bool {
        self.feed.is_some() && self.scored.is_some() && self.withheld.is_none()
    }

    fn why_no_score(&self) -> Option<&str> {
        self.withheld.as_deref()
    }

    fn features(&self) -> usize {
        self.width.unwrap_or(0)
    }

    fn score_into(&self, rows: &[f32], n: usize, scores: &mut Vec<f32>) -> Result<(), Error> {
        match &self.own {
            // No tensor is made, so that no limit of tensors holds.
            Some(own) if Some(rows.len()) == self.width.and_then(|width| width.checked_mul(n)) => {
                own.score_into(rows, scores);
            }
            _ => *scores = self.score(rows, n)?,
        }
        Ok(())
    }

    fn needs_batch(&self) -> bool {
        self.needs_batch
    }

    fn says_gaps(&self) -> bool {
        self.says_gaps
    }

    fn engine(&self) -> &'static str {
        if self.own.is_some() { "hearth" } else { "onnxruntime" }
    }

    fn structure(&self) -> Structure<'_> {
        self.own.as_ref().map_or(Structure::Opaque, |own| own.evaluator().structure())
    }

    fn structure_order(&self) -> &[usize] {
        self.own.as_ref().map_or(&[], |own| &own.order)
    }

    fn prepare(&self, row: &mut [f32]) {
        if let Some(own) = &self.own {
            own.prepare(row);
        }
    }
}

/// As many rows at once as the file takes; the last row fills up what is missing.
fn by_rows(
    size: usize,
    inputs: &[&Tensor],
    run: &impl Fn(&[&Tensor]) -> Result<Vec<Tensor>, Error>,
) -> Result<Vec<Tensor>, Error> {
    let rows = inputs.first().map_or(1, |tensor| tensor.rows());
    let mut all: Vec<Tensor> = Vec::new();
    for from in (0..rows).step_by(size) {
        let own = || (from..from + size).map(|at| at.min(rows - 1));
        let part = inputs.iter().map(|tensor| tensor.rows_at(own()));
        let part = part.collect::<Result<Vec<_>, _>>()?;
        let answers = run(&part.iter().collect::<Vec<_>>())?;
        for (at, answer) in answers.into_iter().enumerate() {
            if answer.rows() != size {
                return Err(Error::Model(format!(
                    "its batch is fixed to {size} rows, and output `{}` has {:?}: export with a free batch (torch: \
                         dynamic_shapes, or dynamic_axes)",
                    answer.name, answer.shape
                )));
            }
            let answer = answer.rows_at(0..size.min(rows - from))?;
            match all.get_mut(at) {
                Some(whole) => whole.append(answer)?,
                None => all.push(answer),
            }
        }
    }
    Ok(all)
}

fn order_inputs<'a>(specs: &[TensorSpec], inputs: &'a [Tensor]) -> Result<Vec<&'a Tensor>, Error> {
    if let Some(stranger) =
        inputs.iter().find(|tensor| specs.iter().all(|spec| spec.name != tensor.name))
    {
        let name = &stranger.name;
        return Err(Error::Tensor(format!(
            "the model has no input `{name}`; it takes {}",
            list(specs)
        )));
    }
    let mut rows = None;
    let mut ordered = Vec::with_capacity(specs.len());
    for spec in specs {
        let mut found = inputs.iter().filter(|tensor| tensor.name == spec.name);
        let (Some(tensor), None) = (found.next(), found.next()) else {
            return Err(Error::Tensor(format!("input {spec} must be given exactly once")));
        };
        spec.check(tensor)?;
        if tensor.data.is_empty() {
            return Err(Error::Tensor(format!("input `{}` has no elements", spec.name)));
        }
        if spec.shape.first() == Some(&-1) {
            let first = *rows.get_or_insert(tensor.rows());
            if first != tensor.rows() {
                let got = tensor.rows();
                return Err(Error::Tensor(format!(
                    "input `{}` has {got} rows, others {first}",
                    spec.name
                )));
            }
        }
        ordered.push(tensor);
    }
    Ok(ordered)
}

fn check_input_name(inputs: &[TensorSpec], layout: &Layout) -> Result<(), Error> {
    match (&layout.input, inputs) {
        (Some(name), [only]) if only.name != *name => Err(Error::Model(format!(
            "[input] name is `{name}`, but the file's input is `{}`",
            only.name
        ))),
        (Some(_), [_, _, ..]) => Err(Error::Model(format!(
            "[input] name needs a file with one input, this one has {}; leave it out",
            list(inputs)
        ))),
        _ => Ok(()),
    }
}

pub(super) fn list(specs: &[TensorSpec]) -> String {
    specs.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
