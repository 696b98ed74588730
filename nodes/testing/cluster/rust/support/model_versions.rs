//! Makes further versions of a model, and runs `hearth model`.

use crate::support::local::Cluster;
use crate::support::model_calls::zoo;
use std::path::{Path, PathBuf};

/// The shipped package under another version, its manifest changed.
pub(crate) fn version_of(
    name: &str,
    version: &str,
    into: &Path,
    change: impl Fn(String) -> String,
) -> PathBuf {
    let package = into.join(format!("{name}-{version}"));
    std::fs::create_dir_all(&package).unwrap();
    for file in ["manifest.toml", "model.onnx", "golden.csv", "card.md"] {
        std::fs::copy(zoo(name).join(file), package.join(file)).unwrap();
    }
    let manifest = package.join("manifest.toml");
    let text = std::fs::read_to_string(&manifest).unwrap();
    let text = text.replace("version = \"2\"", &format!("version = \"{version}\""));
    std::fs::write(&manifest, change(text)).unwrap();
    package
}

/// Runs `hearth model`, which has to succeed.
pub(crate) async fn model(cluster: &Cluster, arguments: &[&str]) -> String {
    cluster.stdout(&[&["model"], arguments].concat()).await
}

/// Runs `hearth model`, which has to refuse in one line with these words.
pub(crate) async fn refused(cluster: &Cluster, arguments: &[&str], words: &[&str]) {
    let output = cluster.run(&[&["model"], arguments].concat()).await;
    let said = String::from_utf8_lossy(&output.stderr).trim_end().to_owned();
    assert_eq!(output.status.code(), Some(3), "{arguments:?}: {said}");
    assert!(!said.contains('\n'), "{said:?}");
    for word in words {
        assert!(said.contains(word), "{word:?} is not in {said:?}");
    }
}

pub(crate) async fn put_version(cluster: &Cluster, package: &Path, name: &str, version: &str) {
    model(cluster, &["push", package.to_str().unwrap(), "--author", "li"]).await;
    model(cluster, &["approve", name, version, "--actor", "wang"]).await;
}
