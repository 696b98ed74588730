//! Model folders that MLflow wrote, as far as they can be read without Python.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;

use crate::graph::{ONNX_BYTES_MAX, inline_weights};
use crate::package::MANIFEST;
use crate::{Column, ColumnType, Error, Signature};
use yaml_rust2::YamlLoader;

const DESCRIPTION: &str = "MLmodel";

/// A folder with a manifest is a package, whatever else it holds.
pub fn is_mlflow_folder(folder: &Path) -> bool {
    folder.join(DESCRIPTION).is_file() && !folder.join(MANIFEST).exists()
}

/// The model with its weights in one file, and its columns; `None` if the folder has no flavour `onnx`.
pub fn read_mlflow_onnx(folder: &Path) -> Result<Option<(Vec<u8>, Signature)>, Error> {
    let read = |name: &str, offset, length| read_part(folder, name, offset, length);
    let description = read(DESCRIPTION, 0, u64::MAX)?;
    let described = onnx_file(&String::from_utf8_lossy(&description));
    described
        .map(|(name, columns)| Ok((inline_weights(&read(&name, 0, u64::MAX)?, &read)?, columns)))
        .transpose()
}

/// The run that logged the model. A folder that was only saved has none.
pub fn read_mlflow_run_id(folder: &Path) -> Option<String> {
    let description = read_part(folder, DESCRIPTION, 0, u64::MAX).ok()?;
    let text = String::from_utf8_lossy(&description);
    let yaml = YamlLoader::load_from_str(text.trim_start_matches('\u{feff}')).ok()?.pop()?;
    yaml["run_id"].as_str().map(str::to_owned)
}

/// `flavors.onnx.data`, and the signature's inputs if these are named columns.
pub(crate) fn onnx_file(description: &str) -> Option<(String, Signature)> {
    let yaml = YamlLoader::load_from_str(description.trim_start_matches('\u{feff}')).ok()?.pop()?;
    let inputs = yaml["signature"]["inputs"].as_str().unwrap_or_default();
    let inputs: Vec<serde_json::Value> = serde_json::from_str(inputs).unwrap_or_default();
    let column = |input: &serde_json::Value| {
        let kind = match input["type"].as_str()? {
            "string" => ColumnType::Text,
            "boolean" | "integer" | "long" | "float" | "double" => ColumnType::Number,
            _ => return None,
        };
        Some(Column { name: input["name"].as_str()?.to_owned(), kind, ..Column::default() })
    };
    let columns = inputs.iter().map(column).collect::<Option<_>>().unwrap_or_default();
    Some((
        yaml["flavors"]["onnx"]["data"].as_str()?.to_owned(),
        Signature { columns, ..Signature::default() },
    ))
}

/// Names come from the folder's own files, and must not make the push send anything outside it.
fn read_part(folder: &Path, name: &str, offset: u64, length: u64) -> Result<Vec<u8>, Error> {
    let path = folder.join(name);
    let read = || {
        if !path.canonicalize()?.starts_with(folder.canonicalize()?) {
            return Err(std::io::Error::other("it lies outside the model's folder"));
        }
        let (mut file, mut bytes) = (File::open(&path)?, Vec::new());
        file.seek(SeekFrom::Start(offset))?;
        file.take(length.min(ONNX_BYTES_MAX as u64 + 1)).read_to_end(&mut bytes)?;
        if bytes.len() > ONNX_BYTES_MAX {
            return Err(std::io::Error::other(format!("at most {ONNX_BYTES_MAX} bytes are taken")));
        }
        Ok(bytes)
    };
    read().map_err(|error| Error::io(&path, &error))
}
