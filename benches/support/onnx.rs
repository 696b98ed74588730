//! ONNX Runtime as the hand-made rivals call it.

use anyhow::Context as _;
use ort::environment::Environment;
use ort::ep;
use ort::session::builder::GraphOptimizationLevel;
use ort::session::{OutputSelector, RunOptions, Session};
use ort::value::TensorRef;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};

pub(crate) type Runner = (Session, RunOptions<ort::session::HasSelectedOutputs>);

#[expect(clippy::disallowed_methods, reason = "the library that make names")]
pub(crate) fn library() -> anyhow::Result<PathBuf> {
    Ok(std::env::var_os("ORT_DYLIB_PATH").context("ORT_DYLIB_PATH is not set")?.into())
}

/// So many sessions of a classifier, each on one thread.
pub(crate) fn runners(model: &Path, library: &Path, count: usize) -> anyhow::Result<Vec<Runner>> {
    // A process may have only one.
    static ENVIRONMENT: Mutex<Option<Environment>> = Mutex::new(None);
    let environment = match &mut *ENVIRONMENT.lock() {
        Some(environment) => environment.clone(),
        none => {
            let builder = ort::init_from(library)?.with_name("rival").with_telemetry(false);
            none.insert(builder.build()?).clone()
        }
    };
    let mut runners = Vec::new();
    for _ in 0..count {
        let session = Session::builder(&environment)
            .and_then(
                |builder| Ok(builder.with_optimization_level(GraphOptimizationLevel::Level3)?),
            )
            .and_then(|builder| Ok(builder.with_intra_threads(1)?))
            .and_then(|builder| Ok(builder.with_intra_op_spinning(false)?))
            .and_then(|builder| {
                let cpu = ep::CPU::default().with_arena_allocator(false).build();
                Ok(builder.with_execution_providers([cpu])?)
            })
            .and_then(|mut builder| builder.commit_from_file(model))
            .map_err(|error| anyhow::anyhow!("{error}"))?;
        let only = OutputSelector::no_default().with("probabilities");
        let options = RunOptions::new()?.with_outputs(only);
        runners.push((session, options));
    }
    Ok(runners)
}

/// The probability of the second class for each of `count` rows.
pub(crate) fn run(
    (session, options): &mut Runner,
    rows: &[f32],
    count: usize,
) -> anyhow::Result<Vec<f32>> {
    let input = TensorRef::from_array_view(([count, rows.len() / count], rows))?;
    let answers = session.run_with_options([input.into()], options)?;
    let (_, probabilities) = answers[0].try_extract_tensor::<f32>()?;
    Ok(probabilities.iter().copied().skip(1).step_by(2).collect())
}
