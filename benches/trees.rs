//! The in-process rows of `trees.py`, which runs this with a folder that holds `model.onnx` and `rows.f32`.
//! Prints one line of JSON for each way to score the rows: its name, its scores and the seconds of each call.

use anyhow::{Context as _, ensure};
use models::{Model as _, OnnxModel, Runtime};
use std::path::PathBuf;
use std::time::Instant;

pub(crate) fn main() -> anyhow::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let folder = PathBuf::from(arguments.next().context("run `make bench-trees`")?);
    let calls: usize = arguments.next().context("the number of calls is missing")?.parse()?;
    let runtime = Runtime::load(crate::model_run::library())?;
    let model = OnnxModel::load(&runtime, &std::fs::read(folder.join("model.onnx"))?)?;
    ensure!(model.engine() == "hearth", "the model is not evaluated natively");
    let bytes = std::fs::read(folder.join("rows.f32"))?;
    let rows: Vec<f32> = bytes.as_chunks().0.iter().map(|it| f32::from_le_bytes(*it)).collect();
    let width = model.features();
    for (name, batch) in [("hearth, row by row", 1), ("hearth, in process", rows.len() / width)] {
        let (mut all, mut scores, mut seconds) = (Vec::new(), Vec::new(), Vec::new());
        for _ in 0..calls {
            all.clear();
            let begun = Instant::now();
            for rows in rows.chunks(batch * width) {
                model.score_into(rows, batch, &mut scores)?;
                all.extend_from_slice(&scores);
            }
            seconds.push(begun.elapsed().as_secs_f64());
        }
        println!(r#"{{"name": "{name}", "scores": {all:?}, "seconds": {seconds:?}}}"#);
    }
    Ok(())
}
