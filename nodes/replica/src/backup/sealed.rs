//! What a sealed backup has beside its files: a cover that says which key it needs, and the manifest, sealed.

use super::error::BackupError;
use super::manifest::{MANIFEST_BYTES_MAX, MANIFEST_FILE};
use encryption::{Keyring, Reader};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Programs that know no sealed backup ask for a newer one by this number.
pub(super) const FORMAT: u32 = 2;
/// Where the manifest lies. It is sealed as what it stands for, `backup.json`.
pub(super) const PLACE: &str = "manifest";
/// The folder of all other files.
pub(super) const DATA: &str = "data";

/// All that a sealed backup says in clear.
#[derive(Debug, Serialize, Deserialize)]
struct Cover {
    format: u32,
    sealed_with_key: u32,
}

/// The text of `backup.json`.
pub(super) fn cover(key: u32) -> Result<String, BackupError> {
    let text = serde_json::to_string_pretty(&Cover { format: FORMAT, sealed_with_key: key });
    text.map(|text| text + "\n").map_err(|error| BackupError::Refused(error.to_string()))
}

/// What a sealed file stands for: under another name it does not open.
pub(super) fn context(name: &str) -> String {
    format!("backup {name}")
}

/// Where the manifest lies, and its text.
pub(super) fn read_manifest(
    dir: &Path,
    found: &[u8],
    keyring: Option<&Keyring>,
) -> Result<(PathBuf, Vec<u8>), BackupError> {
    let path = dir.join(PLACE);
    let file = File::open(&path).map_err(BackupError::io(&path))?;
    let opened = Reader::open(file, keyring, &context(MANIFEST_FILE));
    let from = opened.map_err(BackupError::io(&path))?;
    let Some(key) = from.key() else {
        return Err(BackupError::damaged(&path, 0, "it is not sealed"));
    };
    if found != cover(key)?.as_bytes() {
        let what = "it is not the cover of this backup";
        return Err(BackupError::damaged(&dir.join(MANIFEST_FILE), None, what));
    }
    let size = from.size();
    if size > MANIFEST_BYTES_MAX {
        let said = format!("it has {size} bytes, the limit is {MANIFEST_BYTES_MAX}");
        return Err(BackupError::damaged(&path, None, &said));
    }
    let mut text = Vec::new();
    from.take(MANIFEST_BYTES_MAX).read_to_end(&mut text).map_err(BackupError::io(&path))?;
    Ok((path, text))
}

#[cfg(test)]
mod tests {
    use super::super::{Draft, Manifest};
    use super::*;
    use encryption::KEY_BYTES;
    use proto::hearth::BackupHead;

    const DISTRICT: &str = "440106";
    const NAME: &str = "wang xiulan";

    fn keyring(numbers: std::ops::Range<u32>) -> Keyring {
        let current = numbers.start;
        Keyring::new(numbers.map(|number| (number, [number as u8; KEY_BYTES])), current).unwrap()
    }

    fn taken(out: &Path, keyring: Option<&Keyring>) -> Manifest {
        let draft = Draft::begin(out, keyring).unwrap();
        let mut files = Vec::new();
        for name in ["state", "files/00ff"] {
            let mut file = draft.create(name.to_owned()).unwrap();
            file.write(NAME.as_bytes()).unwrap();
            files.push(file.finish().unwrap());
        }
        let head = BackupHead { group: DISTRICT.to_owned(), ..BackupHead::default() };
        let (manifest, text) = Manifest::of(head, files).seal().unwrap();
        draft.keep(&text).unwrap();
        manifest
    }

    /// Every name below a folder, and every byte.
    fn all(dir: &Path) -> Vec<u8> {
        let mut found = Vec::new();
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            found.extend(path.file_name().unwrap().as_encoded_bytes());
            let more = if path.is_dir() { all(&path) } else { std::fs::read(&path).unwrap() };
            found.extend(more);
        }
        found
    }

    #[test]
    fn a_stolen_backup_shows_nobody_and_its_owner_everything() {
        let dir = tempfile::tempdir().unwrap();
        let says = |out: &Path, word: &str| {
            all(out).windows(word.len()).any(|window| window == word.as_bytes())
        };
        for (name, keyring) in [("open", None), ("sealed", Some(&keyring(3..5)))] {
            let out = dir.path().join(name);
            let manifest = taken(&out, keyring);
            assert_eq!(Manifest::read(&out, keyring).unwrap(), manifest);
            for file in &manifest.files {
                file.check(&out, keyring).unwrap();
            }
            for word in [DISTRICT, NAME, "00ff", "state", "main"] {
                assert!(keyring.is_none() || !says(&out, word), "{word}");
            }
            assert_eq!(says(&out, NAME), keyring.is_none());
        }
    }

    #[test]
    fn what_is_missing_is_said_in_one_line() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("b");
        taken(&out, Some(&keyring(3..5)));
        for (keyring, said) in [
            (None, "sealed with key 3: the file with the cluster's keys (cluster.pem) is needed"),
            (Some(keyring(4..5)), "sealed with key 3, which cluster.pem does not have"),
        ] {
            let error = Manifest::read(&out, keyring.as_ref()).unwrap_err();
            assert!(matches!(&error, BackupError::Refused(_)), "{error:?}");
            let text = error.to_string();
            assert!(text.contains(said) && !text.contains('\n'), "{text}");
        }
    }

    #[test]
    fn every_file_of_it_is_checked() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("b");
        let keyring = keyring(3..5);
        taken(&out, Some(&keyring));
        for name in ["backup.json", "manifest", "data/000001", "data/000002"] {
            let path = out.join(name);
            let whole = std::fs::read(&path).unwrap();
            for at in [whole.len() / 3, whole.len() - 2] {
                let mut flipped = whole.clone();
                flipped[at] ^= 1;
                std::fs::write(&path, flipped).unwrap();
                let found = Manifest::read(&out, Some(&keyring)).and_then(|manifest| {
                    manifest.files.iter().try_for_each(|file| file.check(&out, Some(&keyring)))
                });
                assert!(found.is_err(), "byte {at} of {name}");
            }
            std::fs::write(&path, whole).unwrap();
        }
    }
}
