//! A package: the files of one version of a model, as a folder or as one run of bytes.
//!
//! Bytes: `HPKG`, a version byte, the number of files (u8), and for each file, by name: the length
//! of its name (u8), the name, its length (u64 LE), its SHA-256, its content; at the end the SHA-256
//! of all before. The same files always give the same bytes.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::OnceLock;

use crate::digest::{DIGEST_BYTES, sha256, sha256_hex};
use crate::manifest::{Format, Manifest};
use crate::{Background, Error, Golden, Layout, SIGNATURE, Signature, TensorSpec, feed};
use features::{FeatureDef, FeatureView, ValueType};
use registry::{Digests, check_name};

pub const PACKAGE_FILES_MAX: usize = 16;
pub const PACKAGE_BYTES_MAX: usize = 200 * 1024 * 1024;

pub(crate) const MANIFEST: &str = "manifest.toml";
const GOLDEN: &str = "golden.csv";
/// What people read before they approve a model.
pub const CARD: &str = "card.md";
/// The view that the model reads, where it comes with the package.
pub const VIEW: &str = "view.toml";
pub(crate) const TOKENIZER: &str = "tokenizer.json";
const BACKGROUND: &str = "background.csv";
/// Written beside the files of a stored package; never a file of the package itself.
pub(crate) const SUMS: &str = "SHA256SUMS";
const MAGIC: &[u8; 4] = b"HPKG";
const BYTES_VERSION: u8 = 1;

#[derive(Clone, Debug)]
pub struct Package {
    manifest: Manifest,
    files: BTreeMap<String, Vec<u8>>,
    // Parsed on first use: a push or a load asks for each several times.
    layout: OnceLock<Layout>,
    golden: OnceLock<Result<Golden, Error>>,
    background: OnceLock<Result<Background, Error>>,
}

impl PartialEq for Package {
    fn eq(&self, other: &Self) -> bool {
        self.files == other.files
    }
}

impl Package {
    /// Checks names, limits, the manifest and that the model file is there.
    pub fn from_files(files: BTreeMap<String, Vec<u8>>) -> Result<Self, Error> {
        if files.len() > PACKAGE_FILES_MAX {
            return Err(Error::Limit(format!(
                "package: {} files; at most {PACKAGE_FILES_MAX} are taken",
                files.len()
            )));
        }
        let total: usize = files.values().map(Vec::len).sum();
        if total > PACKAGE_BYTES_MAX {
            return Err(Error::Limit(format!(
                "package: {total} bytes; at most {PACKAGE_BYTES_MAX} are taken"
            )));
        }
        for name in files.keys() {
            check_file_name(name)?;
        }
        let missing = |wanted: &str, instead: &str| match named(&files, wanted) {
            Some((name, _)) => refuse(&format!("{wanted} is missing; rename {name} to it")),
            None => refuse(&format!("{wanted} is missing{instead}")),
        };
        let text = files
            .get(MANIFEST)
            .ok_or_else(|| missing(MANIFEST, "; add one beside the model file"))?;
        let text = std::str::from_utf8(text).map_err(|_| refuse("manifest.toml is not UTF-8"))?;
        let manifest = Manifest::parse(text)?;
        let wanted = manifest.format.file();
        if !files.contains_key(wanted) {
            return Err(missing(wanted, ", which manifest.toml's format asks for"));
        }
        let (layout, golden, background) = Default::default();
        Ok(Self { manifest, files, layout, golden, background })
    }

    /// A model file that was pushed alone, with a manifest that keeps its own names.
    pub fn from_bare_onnx(name: &str, version: &str, bytes: Vec<u8>) -> Result<Self, Error> {
        let manifest = Manifest::bare(name, version, Format::Onnx)?;
        let text = manifest.to_toml()?.into_bytes();
        Self::from_files(BTreeMap::from([
            (MANIFEST.into(), text),
            (Format::Onnx.file().into(), bytes),
        ]))
    }

    /// The plain files of a folder. Sub-folders, links and names that start with a dot stay out.
    pub fn read_dir(path: impl AsRef<Path>) -> Result<Self, Error> {
        let path = path.as_ref();
        let mut files = BTreeMap::new();
        let mut total = 0;
        for entry in fs::read_dir(path).map_err(|error| Error::io(path, &error))? {
            let entry = entry.map_err(|error| Error::io(path, &error))?;
            let kind = entry.file_type().map_err(|error| Error::io(&entry.path(), &error))?;
            let Ok(name) = entry.file_name().into_string() else {
                return Err(refuse("a file's name is not UTF-8"));
            };
            if !kind.is_file() || name.starts_with('.') || name == SUMS {
                continue;
            }
            let size = entry.metadata().map_err(|error| Error::io(&entry.path(), &error))?.len();
            total += size;
            if total > PACKAGE_BYTES_MAX as u64 || files.len() == PACKAGE_FILES_MAX {
                return Err(Error::Limit(format!(
                    "{}: at most {PACKAGE_FILES_MAX} files and {PACKAGE_BYTES_MAX} bytes are taken",
                    path.display()
                )));
            }
            files.insert(
                name,
                fs::read(entry.path()).map_err(|error| Error::io(&entry.path(), &error))?,
            );
        }
        Self::from_files(files)
    }

    /// Writes the files into an existing or new folder.
    pub fn write_dir(&self, path: impl AsRef<Path>) -> Result<(), Error> {
        let path = path.as_ref();
        fs::create_dir_all(path).map_err(|error| Error::io(path, &error))?;
        for (name, bytes) in &self.files {
            write_durably(&path.join(name), bytes)?;
        }
        Ok(())
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let content: usize = self.files.values().map(|bytes| bytes.len() + 128).sum();
        let mut all = Vec::with_capacity(content + 64);
        all.extend_from_slice(MAGIC);
        all.push(BYTES_VERSION);
        all.push(self.files.len() as u8);
        for (name, bytes) in &self.files {
            all.push(name.len() as u8);
            all.extend_from_slice(name.as_bytes());
            all.extend_from_slice(&(bytes.len() as u64).to_le_bytes());
            all.extend_from_slice(&sha256(bytes));
            all.extend_from_slice(bytes);
        }
        let digest = sha256(&all);
        all.extend_from_slice(&digest);
        all
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Error> {
        let rest = bytes.strip_prefix(MAGIC).ok_or_else(|| refuse("this is not a model package: push a folder with manifest.toml, an .onnx file, or a fitted model from Python"))?;
        if rest.first() != Some(&BYTES_VERSION) {
            return Err(refuse(&format!(
                "version {:?} of the package is not known; update hearth",
                rest.first()
            )));
        }
        let cut = || refuse("the bytes are cut short; send the package again");
        let (content, digest) = rest.split_last_chunk::<DIGEST_BYTES>().ok_or_else(cut)?;
        let all = bytes.get(..bytes.len() - DIGEST_BYTES).ok_or_else(cut)?;
        let (count, mut rest) = content.get(1..).and_then(<[u8]>::split_first).ok_or_else(cut)?;
        let mut files = BTreeMap::new();
        let mut last = String::new();
        for _ in 0..*count {
            let (name, bytes) = read_file(&mut rest).ok_or_else(cut)??;
            if name <= last {
                return Err(refuse(&format!("file `{name}` is repeated or out of order")));
            }
            last.clone_from(&name);
            files.insert(name, bytes);
        }
        if !rest.is_empty() {
            return Err(refuse("there are bytes after the last file"));
        }
        if sha256(all) != *digest {
            return Err(refuse("damaged: its SHA-256 does not fit its content; send it again"));
        }
        Self::from_files(files)
    }

    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    pub fn files(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.files
    }

    pub fn model_bytes(&self) -> &[u8] {
        self.files.get(self.manifest.format.file()).map_or(&[], Vec::as_slice)
    }

    pub fn model_sha256(&self) -> String {
        sha256_hex(self.model_bytes())
    }

    pub fn digests(&self) -> Digests {
        Digests { model: self.model_sha256(), package: sha256_hex(self.sums().as_bytes()) }
    }

    /// What people need to judge the model by and the package does not have.
    pub fn lacks(&self) -> Vec<&'static str> {
        let mut lacks = Vec::new();
        if self.manifest.intended_use.trim().is_empty() {
            lacks.push("intended_use");
        }
        if self.files.get(CARD).is_none_or(Vec::is_empty) {
            lacks.push(CARD);
        }
        lacks
    }

    /// The manifest's layout, with the types of the features by the package's own view. A view that cannot be
    /// read, or has other features, is refused at the push.
    pub fn layout(&self) -> Layout {
        self.layout.get_or_init(|| self.read_layout()).clone()
    }

    fn read_layout(&self) -> Layout {
        let text = self.files.get(VIEW).and_then(|bytes| std::str::from_utf8(bytes).ok());
        let view = text.and_then(|text| FeatureView::parse(text).ok());
        let features =
            view.iter().filter(|view| view.has_payloads()).flat_map(FeatureView::features);
        let names = self.signature().unwrap_or_default().names();
        let in_view = self.manifest.features.iter().filter(|it| names.contains(it));
        let is_reordered = !self.manifest.is_bare() && !in_view.eq(&names);
        Layout {
            types: features.map(FeatureDef::value_type).collect(),
            file_order: if is_reordered { names } else { Vec::new() },
            tokenizer: self.files.get(TOKENIZER).map(|bytes| bytes.as_slice().into()),
            ..self.manifest.layout()
        }
    }

    /// Without columns if the package has none.
    pub fn signature(&self) -> Result<Signature, Error> {
        self.files
            .get(SIGNATURE)
            .map_or_else(|| Ok(Signature::default()), |it| Signature::parse(it))
    }

    /// The package with one more file.
    pub fn with_file(mut self, name: &str, text: String) -> Result<Self, Error> {
        self.files.insert(name.to_owned(), text.into_bytes());
        Self::from_files(self.files)
    }

    /// As [`Self::golden`]. The rows of a bare file may also hold the texts and sequences that its inputs take.
    pub(crate) fn golden_for(&self, inputs: &[TensorSpec]) -> Result<Option<Golden>, Error> {
        match (self.golden(), named(&self.files, GOLDEN)) {
            (Err(_), Some((_, bytes))) if self.manifest.is_bare() => {
                let types = feed::types_of_inputs(inputs);
                let has_sequence =
                    types.iter().any(|kind| matches!(kind, ValueType::Sequence { .. }));
                // The cell is in the order of the input itself.
                let channels_first = has_sequence.then_some(false);
                Golden::parse(bytes, &Layout { types, channels_first, ..Layout::default() })
                    .map(Some)
            }
            (read, _) => read,
        }
    }

    /// Whether it is left to hearth to find the score among the outputs of an ONNX file: neither `[output] score`
    /// nor golden scores say which it is.
    pub fn leaves_score_open(&self) -> bool {
        self.manifest.format == Format::Onnx
            && self.manifest.output.score.is_none()
            && !self.manifest.gives_vector()
            && self.golden().is_ok_and(|golden| golden.is_none_or(|it| it.scores().is_empty()))
    }

    /// The golden rows, where the package has some.
    pub fn golden(&self) -> Result<Option<Golden>, Error> {
        let Some((_, bytes)) = named(&self.files, GOLDEN) else { return Ok(None) };
        self.golden.get_or_init(|| Golden::parse(bytes, &self.layout())).clone().map(Some)
    }

    /// The rows that scores are explained against, where the package has some of its own.
    pub fn background(&self) -> Result<Option<Background>, Error> {
        match self.checked_background() {
            // Who stored it under another name was not told what is wrong with it, and its model still runs.
            Err(_) if !self.files.contains_key(BACKGROUND) => Ok(None),
            read => read,
        }
    }

    /// The same for a package that somebody is pushing, and can put right.
    pub(crate) fn checked_background(&self) -> Result<Option<Background>, Error> {
        let Some((_, bytes)) = named(&self.files, BACKGROUND) else { return Ok(None) };
        self.background.get_or_init(|| Background::parse(bytes, &self.layout())).clone().map(Some)
    }

    /// Tables, and files called nearly as a known one, that nobody reads: whoever pushed them expects more.
    pub fn unread(&self) -> Vec<&str> {
        let tables = [GOLDEN, BACKGROUND].map(|wanted| named(&self.files, wanted));
        let is_read = |name: &str| {
            [MANIFEST, CARD, VIEW, SIGNATURE, TOKENIZER, self.manifest.format.file()]
                .contains(&name)
                || tables.iter().flatten().any(|(read, _)| *read == name)
        };
        let is_meant = |name: &str| {
            let plain = plain_name(name);
            plain.rsplit('.').next() == Some("csv")
                || [MANIFEST, CARD, VIEW, SIGNATURE, TOKENIZER].contains(&plain.as_str())
        };
        let names = self.files.keys().map(String::as_str);
        names.filter(|name| !is_read(name) && is_meant(name)).collect()
    }

    /// In the form of sha256sum, so that a stored package can be checked by hand.
    pub(crate) fn sums(&self) -> String {
        let line =
            |(name, bytes): (&String, &Vec<u8>)| [&sha256_hex(bytes), "  ", name, "\n"].concat();
        self.files.iter().map(line).collect()
    }
}

/// Windows knows no capitals and hides the ending that Notepad adds: `Golden.csv.txt`.
fn plain_name(name: &str) -> String {
    let name = name.to_ascii_lowercase();
    name.strip_suffix(".txt").unwrap_or(&name).to_owned()
}

/// The file of this name, or else the first that is meant by it.
fn named<'a>(files: &'a BTreeMap<String, Vec<u8>>, wanted: &str) -> Option<(&'a str, &'a [u8])> {
    let exact = files.get_key_value(wanted);
    let meant = || files.iter().find(|(name, _)| plain_name(name) == wanted);
    exact.or_else(meant).map(|(name, bytes)| (name.as_str(), bytes.as_slice()))
}

/// Outer `None`: cut short.
fn read_file(rest: &mut &[u8]) -> Option<Result<(String, Vec<u8>), Error>> {
    let (length, tail) = rest.split_first()?;
    let (name, tail) = tail.split_at_checked(usize::from(*length))?;
    let (length, tail) = tail.split_first_chunk::<8>()?;
    let (digest, tail) = tail.split_first_chunk::<DIGEST_BYTES>()?;
    let (bytes, tail) =
        tail.split_at_checked(usize::try_from(u64::from_le_bytes(*length)).ok()?)?;
    *rest = tail;
    let Ok(name) = String::from_utf8(name.to_vec()) else {
        return Some(Err(refuse("a file's name is not UTF-8")));
    };
    if sha256(bytes) != *digest {
        return Some(Err(refuse(&format!(
            "file `{}` is damaged; send the package again",
            name.escape_debug()
        ))));
    }
    Some(Ok((name, bytes.to_vec())))
}

fn check_file_name(name: &str) -> Result<(), Error> {
    if name == SUMS || check_name("a file", name).is_err() {
        return Err(refuse(&format!(
            "file name `{}` is not taken; use up to 64 of a-z A-Z 0-9 _ - . without a leading dot",
            name.escape_debug()
        )));
    }
    Ok(())
}

fn refuse(reason: &str) -> Error {
    Error::Package(reason.to_owned())
}

pub(crate) fn write_durably(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    use std::io::Write;
    let write = || {
        let mut file = fs::File::create(path)?;
        file.write_all(bytes)?;
        file.sync_all()
    };
    write().map_err(|error| Error::io(path, &error))
}

#[cfg(test)]
mod tests;
