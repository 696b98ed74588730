//! A watched folder. The receipt beside a file names the content that was handled, so each is imported once.

use crate::runner::{Context, Source};
use crate::{Error, FolderSource, Outcome};
use futures::future::BoxFuture;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::Metadata;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use tokio::fs;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const FILES_MAX: usize = 10_000;
const FILES_PER_IMPORT: usize = 64;
/// Leaves room for the endings of outputs within the usual limit of 255.
const NAME_BYTES_MAX: usize = 235;
const RECEIPT: &str = ".receipt.txt";
pub(crate) const REJECTED: &str = ".rejected.xlsx";
const IGNORED_ENDINGS: [&str; 12] = [
    RECEIPT,
    REJECTED,
    ".tmp",
    ".part",
    ".partial",
    ".filepart",
    ".crdownload",
    ".md5",
    ".sha1",
    ".sha256",
    "desktop.ini",
    "thumbs.db",
];
/// Tells a folder that somebody has tidied from the empty mount point of a share.
const MARKER: &str = ".hearth-source";
const REFUSED: &str = "refused: nothing was imported from this file\n";

#[derive(Clone, Copy, PartialEq, Eq)]
struct Version {
    bytes: u64,
    /// Unlike the time of modification, a copying program cannot set this.
    changed: (i64, i64),
    mode: u32,
}

impl Version {
    fn of(file: &Metadata) -> Self {
        Self { bytes: file.len(), changed: (file.ctime(), file.ctime_nsec()), mode: file.mode() }
    }
}

struct NewFile {
    name: OsString,
    content: Vec<u8>,
    /// The first line of its receipt.
    digest: String,
    mode: u32,
}

pub(crate) struct Watcher {
    source: FolderSource,
    last_scan: BTreeMap<OsString, Version>,
    /// Saves reading unchanged files again.
    digests: BTreeMap<OsString, String>,
    /// Outputs of an import that could not be written yet. Nothing else is imported until they are.
    unwritten: Vec<(PathBuf, Vec<u8>, u32)>,
}

impl Source for Watcher {
    fn read<'a>(&'a mut self, context: &'a Context) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(self.import_new(context))
    }
}

impl Watcher {
    pub(crate) fn new(source: FolderSource) -> Self {
        Self { source, last_scan: BTreeMap::new(), digests: BTreeMap::new(), unwritten: Vec::new() }
    }

    async fn import_new(&mut self, context: &Context) -> Result<(), Error> {
        self.write_outputs().await?;
        let settled =
            self.scan().await.map_err(|error| format!("{}: {error}", self.source.dir.display()))?;
        self.check_mounted(context).await?;
        let bytes_max = context.destination.file_bytes_max();
        let (mut files, mut bytes, mut problems) = (Vec::new(), 0, Vec::new());
        for (name, version) in settled {
            match self.read_if_new(&name, version, bytes_max).await {
                Ok(None) => {}
                Ok(Some(_))
                    if bytes + version.bytes > bytes_max || files.len() == FILES_PER_IMPORT =>
                {
                    break;
                }
                Ok(Some(file)) => {
                    bytes += version.bytes;
                    files.push(file);
                }
                Err(error) => problems.push(format!("{}: {error}", name.display())),
            }
        }
        // Lists that arrive together refer to each other. They are only split up if one of them is refused.
        let mut groups: Vec<&[NewFile]> = files.chunks(FILES_PER_IMPORT).collect();
        while let Some(group) = groups.pop() {
            let named = group
                .iter()
                .map(|file| (file.name.display().to_string(), file.content.clone()))
                .collect();
            match context.destination.import_files(&self.source, named).await {
                Ok(outcome) => {
                    context.count(&outcome);
                    self.queue_outputs(group, &outcome);
                }
                Err(Error::Refused(_)) if group.len() > 1 => groups.extend(group.chunks(1).rev()),
                Err(Error::Refused(reason)) => {
                    self.queue_outputs(group, &Outcome { receipt: reason, ..Outcome::default() });
                }
                Err(error) => return Err(error),
            }
            self.write_outputs().await?;
        }
        if problems.is_empty() { Ok(()) } else { Err(problems.join("; ").into()) }
    }

    /// The position says which folder got the marker.
    async fn check_mounted(&self, context: &Context) -> Result<(), Error> {
        let (dir, known) = (&self.source.dir, context.state());
        let hash = Sha256::digest(dir.as_os_str().as_encoded_bytes());
        let query = hash.iter().take(8).fold(0, |sum, byte| (sum << 8) | u64::from(*byte));
        let marker = dir.join(MARKER);
        if !fs::try_exists(&marker).await? {
            if known.position.query == query && self.last_scan.is_empty() {
                let advice = "mount the share, or create that file";
                return Err(format!("{} is gone: {advice}", marker.display()).into());
            }
            let written = replace(&marker, b"hearth watches this folder\n", 0o644).await;
            written.map_err(|error| format!("{}: {error}", marker.display()))?;
        }
        context.record(registers::SourcePosition { query, ..known.position }, known.error).await
    }

    /// The files that have not changed since the last scan.
    async fn scan(&mut self) -> io::Result<BTreeMap<OsString, Version>> {
        let mut entries = fs::read_dir(&self.source.dir).await?;
        let mut found = BTreeMap::new();
        while let Some(entry) = entries.next_entry().await? {
            let name = entry.file_name().to_string_lossy().to_lowercase();
            let is_ignored = name.starts_with(['.', '~'])
                || IGNORED_ENDINGS.iter().any(|end| name.ends_with(end));
            if !is_ignored
                && let Ok(file) = entry.metadata().await
                && file.is_file()
                && file.len() > 0
            {
                found.insert(entry.file_name(), Version::of(&file));
            }
            if found.len() > FILES_MAX {
                return Err(io::Error::other(format!(
                    "more than {FILES_MAX} files: move old ones away"
                )));
            }
        }
        let before = std::mem::replace(&mut self.last_scan, found.clone());
        found.retain(|name, version| before.get(name) == Some(version));
        self.digests.retain(|name, _| found.contains_key(name));
        Ok(found)
    }

    async fn read_if_new(
        &mut self,
        name: &OsStr,
        version: Version,
        bytes_max: u64,
    ) -> Result<Option<NewFile>, Error> {
        if version.bytes > bytes_max || name.len() > NAME_BYTES_MAX {
            return Err(format!(
                "a file has at most {bytes_max} bytes, and its name {NAME_BYTES_MAX}"
            )
            .into());
        }
        let path = self.source.dir.join(name);
        let receipt = match read_start(&with_ending(&path, RECEIPT), 256).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            receipt => receipt?,
        };
        let verdict = |digest: &String| {
            let is_refused =
                receipt.strip_prefix(digest.as_bytes())?.starts_with(REFUSED.as_bytes());
            Some(if is_refused {
                Err(Error::Refused("refused, see its receipt".to_owned()))
            } else {
                Ok(None)
            })
        };
        if let Some(known) = self.digests.get(name).and_then(verdict) {
            return known;
        }
        let content = read_start(&path, version.bytes).await?;
        if Version::of(&fs::symlink_metadata(&path).await?) != version {
            return Ok(None);
        }
        let hashed = tokio::task::spawn_blocking(move || (Sha256::digest(&content), content));
        let (digest, content) = hashed.await.map_err(io::Error::other)?;
        let digest = format!("sha256 {}\n", schema::hex::encode(&digest[..]));
        self.digests.insert(name.to_owned(), digest.clone());
        verdict(&digest).unwrap_or_else(|| {
            Ok(Some(NewFile { name: name.to_owned(), content, digest, mode: version.mode }))
        })
    }

    fn queue_outputs(&mut self, files: &[NewFile], outcome: &Outcome) {
        // Outputs quote rows, so they are no more readable than any of the files.
        let mode = files.iter().fold(0o666, |mode, file| mode & file.mode) | 0o600;
        for file in files {
            let (path, name) = (self.source.dir.join(&file.name), file.name.display().to_string());
            let own = outcome
                .lists
                .iter()
                .filter(|(list, _)| *list == name || list.starts_with(&format!("{name} [")));
            let rejected = own.map(|(_, rejected)| *rejected).max();
            let has_rejected = rejected > Some(0);
            let verdict = if rejected.is_none() { REFUSED } else { "" };
            let workbook =
                if has_rejected { outcome.rejected_workbook.clone() } else { Vec::new() };
            let receipt = format!("{}{verdict}{}\n", file.digest, outcome.receipt);
            self.unwritten.push((with_ending(&path, RECEIPT), receipt.into_bytes(), mode));
            self.unwritten.push((with_ending(&path, REJECTED), workbook, mode));
        }
    }

    async fn write_outputs(&mut self) -> Result<(), Error> {
        while let Some((path, content, mode)) = self.unwritten.last() {
            replace(path, content, *mode)
                .await
                .map_err(|error| format!("{}: {error}", path.display()))?;
            self.unwritten.pop();
        }
        Ok(())
    }
}

fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut path = path.to_owned();
    path.as_mut_os_string().push(ending);
    path
}

async fn read_start(path: &Path, bytes: u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    fs::File::open(path).await?.take(bytes).read_to_end(&mut content).await?;
    Ok(content)
}

async fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Writes a file whole and never through a link. Empty content removes it.
pub async fn replace(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    if content.is_empty() {
        return remove(path).await;
    }
    let draft = with_ending(path, ".tmp");
    remove(&draft).await?;
    let mut file =
        fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(&draft).await?;
    file.write_all(content).await?;
    file.flush().await?;
    file.sync_all().await?;
    fs::rename(draft, path).await
}
