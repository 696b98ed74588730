//! Turns an MLflow model folder into one ONNX file, on the machine of whoever pushes it.

use crate::terminal::output::Failure;
use std::path::Path;
use std::process::Command;

macro_rules! python_modules {
    ($($name:ident)*) => {
        &[$((
            concat!(stringify!($name), ".py"),
            include_str!(concat!("../../../../models/python/hearth/", stringify!($name), ".py")),
        )),*]
    };
}

/// The converter of the Python package with all that it imports, so that the package need not be installed.
const CONVERTER: &[(&str, &str)] = python_modules!(
    compare ensemble errors estimators export fitted form formula frames from_catboost from_histogram
    from_isolation_forest from_lightgbm from_skl2onnx from_torch from_xgboost graph logistic measures mlflow_folder
    newton preprocessing probes score scorecard signature skill table texts thresholds tokenized toml_text vectors
    verify
);
/// Takes the converter's folder as its first argument.
const START: &str = "import sys; sys.path.insert(0, sys.argv[1]); \
                     from hearth_converter.mlflow_folder import main; main(*sys.argv[2:])";
const NEEDS: &str =
    "pip install onnx onnxruntime pyyaml, or name the model's own Python with --python";

/// The file and the text of its signature.
pub(crate) fn to_onnx(folder: &Path, python: &Path) -> anyhow::Result<(Vec<u8>, Option<String>)> {
    let read = models::read_mlflow_onnx(folder);
    if let Some((onnx, signature)) = read.map_err(|error| Failure::refused(error.to_string()))? {
        return Ok((onnx, signature.has_names().then(|| signature.to_toml()).transpose()?));
    }
    let scratch = tempfile::tempdir()?;
    let (package, out) =
        (scratch.path().join("hearth_converter"), scratch.path().join("model.onnx"));
    std::fs::create_dir(&package)?;
    for (name, source) in CONVERTER {
        std::fs::write(package.join(name), source)?;
    }
    eprintln!("hearth: converting {} to ONNX with {}", folder.display(), python.display());
    let ended =
        Command::new(python).args(["-c", START]).args([scratch.path(), folder, &out]).output();
    let ended = ended.map_err(|error| {
        let said =
            format!("{} cannot be run ({error}): name a Python with --python", python.display());
        Failure::refused(said)
    })?;
    if !ended.status.success() {
        let said = match last_line(&ended.stderr) {
            Some(said) if said.starts_with("ModuleNotFoundError") => format!("{said}: {NEEDS}"),
            Some(said) => said,
            None => format!("{} ended with {}", python.display(), ended.status),
        };
        return Err(Failure::refused(said).into());
    }
    eprintln!("hearth: {}", last_line(&ended.stdout).unwrap_or_default());
    Ok((
        std::fs::read(out)?,
        Some(std::fs::read_to_string(scratch.path().join(models::SIGNATURE))?),
    ))
}

fn last_line(output: &[u8]) -> Option<String> {
    String::from_utf8_lossy(output).trim_end().lines().last().map(str::to_owned)
}
