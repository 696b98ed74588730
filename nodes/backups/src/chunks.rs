//! Objects that are named by their content, so that each is uploaded once.

use crate::Result;
use crate::repository::{DATA, Repository};
use fastcdc::v2020::FastCDC;
use replica::backup::BackupError;
use sha2::{Digest as _, Sha256};
use state::Digest;
use std::collections::BTreeSet;
use std::io::{self, Cursor, Read, Write};

const CHUNK_BYTES_MIN: usize = 16 << 10;
const CHUNK_BYTES_MEAN: usize = 64 << 10;
const CHUNK_BYTES_MAX: usize = 512 << 10;

/// Adds to a repository what it lacks.
pub(crate) struct Upload<'a> {
    repository: &'a Repository,
    pub(crate) present: BTreeSet<String>,
    pub(crate) added_bytes: u64,
    /// Ends the names of copies. It is the same in each attempt at a backup, so failures do not fill the bucket.
    pub(crate) copy_number: i64,
}

impl<'a> Upload<'a> {
    pub(crate) fn new(repository: &'a Repository, present: BTreeSet<String>) -> Self {
        Self { repository, present, added_bytes: 0, copy_number: 0 }
    }

    /// Gives the object's name.
    pub(crate) fn put(&mut self, content: &[u8]) -> Result<String> {
        let sha256 = Sha256::digest(content).into();
        if let Some(name) = self.find(&sha256)? {
            return Ok(name);
        }
        let mut name = self.repository.name_of(&sha256)?;
        let mut bytes = self.repository.put(DATA, &name, content)?;
        if bytes.is_none() {
            // A write-once bucket does not replace the object, which may be damaged, so it gets a copy.
            name = format!("{name}-{}", self.copy_number);
            bytes = self.repository.put(DATA, &name, content)?;
        }
        self.added_bytes += bytes.unwrap_or(0);
        self.present.insert(name.clone());
        Ok(name)
    }

    /// The name of the newest copy of this content, if there is one.
    pub(crate) fn find(&self, sha256: &Digest) -> Result<Option<String>> {
        let name = self.repository.name_of(sha256)?;
        let copies = self.present.range(name.clone()..).take_while(|it| it.starts_with(&name));
        Ok(copies.last().cloned())
    }

    /// Cuts a stream where its content says, so that an insertion changes only the chunks around it.
    /// Gives their names, and the stream's SHA-256.
    pub(crate) fn put_stream(&mut self, write: raft::Frozen) -> Result<(Vec<String>, Digest)> {
        let mut writer =
            Chunker { upload: self, buffer: Vec::new(), names: Vec::new(), hash: Sha256::new() };
        write(&mut writer).map_err(|error| {
            error.downcast().unwrap_or_else(|other| BackupError::Refused(other.to_string()))
        })?;
        writer.cut(0)?;
        Ok((writer.names, writer.hash.finalize().into()))
    }
}

struct Chunker<'a, 'b> {
    upload: &'a mut Upload<'b>,
    buffer: Vec<u8>,
    names: Vec<String>,
    hash: Sha256,
}

impl Chunker<'_, '_> {
    /// Uploads chunks while more than `keep` bytes are left.
    fn cut(&mut self, keep: usize) -> Result<()> {
        let mut done = 0;
        for chunk in FastCDC::new(&self.buffer, CHUNK_BYTES_MIN, CHUNK_BYTES_MEAN, CHUNK_BYTES_MAX)
        {
            if self.buffer.len() - done <= keep {
                break;
            }
            self.names.push(self.upload.put(&self.buffer[done..done + chunk.length])?);
            done += chunk.length;
        }
        self.buffer.drain(..done);
        Ok(())
    }
}

impl Write for Chunker<'_, '_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let bytes = &bytes[..bytes.len().min(CHUNK_BYTES_MAX)];
        self.hash.update(bytes);
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() > 8 * CHUNK_BYTES_MAX {
            self.cut(CHUNK_BYTES_MAX).map_err(io::Error::other)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads chunks as one stream.
pub(crate) struct Download<'a> {
    repository: &'a Repository,
    names: std::slice::Iter<'a, String>,
    chunk: Cursor<Vec<u8>>,
    pub(crate) hash: Sha256,
    /// Why a read has failed. The reader of a state does not pass the cause on.
    pub(crate) failure: Option<BackupError>,
}

impl<'a> Download<'a> {
    pub(crate) fn new(repository: &'a Repository, names: &'a [String]) -> Self {
        let (chunk, hash) = (Cursor::default(), Sha256::new());
        Self { repository, names: names.iter(), chunk, hash, failure: None }
    }
}

impl Read for Download<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.chunk.position() == self.chunk.get_ref().len() as u64
            && let Some(name) = self.names.next()
        {
            let content = self.repository.get(DATA, name).map_err(|error| {
                self.failure = Some(error);
                io::ErrorKind::Other
            })?;
            self.hash.update(&content);
            self.chunk = Cursor::new(content);
        }
        self.chunk.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repository::tests::repository;

    #[test]
    fn an_insertion_uploads_only_the_chunks_around_it() {
        let dir = tempfile::tempdir().unwrap();
        let repository = repository(dir.path(), Some(1));
        let mut upload = Upload::new(&repository, BTreeSet::new());
        let mut content: Vec<u8> =
            (0..170_000_u32).flat_map(|number| Sha256::digest(number.to_le_bytes())).collect();
        let mut added = Vec::new();
        for _ in 0..2 {
            let (before, copy) = (upload.added_bytes, content.clone());
            let (names, _) = upload.put_stream(Box::new(move |to| to.write_all(&copy))).unwrap();
            let mut read = Vec::new();
            Download::new(&repository, &names).read_to_end(&mut read).unwrap();
            assert_eq!(Sha256::digest(read), Sha256::digest(&content));
            added.push(upload.added_bytes - before);
            content.insert(1_000_000, 7);
        }
        assert!(added[1] > 0 && added[1] * 10 < added[0], "{added:?}");
    }
}
