//! Real inputs: files of the repository, and what its pages show.

use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap().to_owned()
}

/// A file by its path below the root.
pub fn file(path: &str) -> Vec<u8> {
    fs::read(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The files of a folder, and of those in it, whose names end so; in the order of their paths.
pub fn files(folder: &str, ending: &str) -> Vec<Vec<u8>> {
    fn collect(folder: &Path, ending: &str, found: &mut Vec<PathBuf>) {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                collect(&path, ending, found);
            } else if path.to_string_lossy().ends_with(ending) {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    collect(&root().join(folder), ending, &mut found);
    assert!(!found.is_empty(), "{folder} has no file that ends in {ending}");
    found.sort();
    found.iter().map(|path| fs::read(path).unwrap()).collect()
}

/// What a page shows between ``` and ``` as this language.
pub fn blocks(page: &str, language: &str) -> Vec<Vec<u8>> {
    let text = String::from_utf8(file(page)).unwrap();
    let opening = format!("```{language}\n");
    let parts = text.split(&opening).skip(1).filter_map(|part| part.split("\n```").next());
    let found: Vec<Vec<u8>> = parts.map(|part| part.as_bytes().to_vec()).collect();
    assert!(!found.is_empty(), "{page} shows no {language}");
    found
}
