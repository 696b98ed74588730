//! A pushed model as it arrives: one package, its files one by one, or a bare ONNX file; and whether it is let in.

use super::texts;
use crate::Inference;
use crate::errors::from_push;
use authorization::status::from_refusal;
use bytes::Bytes;
use models::{CARD, Digests, PACKAGE_BYTES_MAX, Package, Tags};
use proto::ErrorCode;
use proto::hearth::PushRequest;
use scores::ModelRecord;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use tonic::{Code, Status, Streaming};

/// More than a package may have, which says so itself.
const FILES_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 256;

pub(super) struct Upload {
    pub(super) package: Package,
    pub(super) author: String,
    pub(super) tags: Tags,
    /// It was packed here, so no client has looked at it.
    pub(super) is_loose: bool,
}

pub(super) async fn receive(mut stream: Streaming<PushRequest>) -> Result<Upload, Status> {
    let (mut head, mut files) = (PushRequest::default(), BTreeMap::<String, Vec<u8>>::new());
    let (mut bytes, mut tags) = (0, Tags::new());
    while let Some(part) = stream.message().await? {
        let PushRequest { author, chunk, file, name, version, tags: sent } = part;
        tags.extend(sent);
        models::check_tags(&tags).map_err(from_refusal)?;
        let once =
            [(&mut head.author, author), (&mut head.name, name), (&mut head.version, version)];
        for (known, sent) in once.into_iter().filter(|(known, _)| known.is_empty()) {
            *known = sent;
        }
        if !file.is_empty() {
            if files.contains_key(&file) || files.len() >= FILES_MAX || file.len() > NAME_BYTES_MAX
            {
                return Err(
                    ErrorCode::InvalidModel.status("a file comes twice, or there are too many")
                );
            }
            head.file = file;
        }
        bytes += chunk.len();
        if bytes > PACKAGE_BYTES_MAX {
            let why = format!("a package may have {PACKAGE_BYTES_MAX} bytes");
            return Err(ErrorCode::InvalidModel.status(why));
        }
        handlers::office_files::check_upload(bytes, crate::PACKAGE_COPIES)?;
        if !(chunk.is_empty() && head.file.is_empty()) {
            files.entry(head.file.clone()).or_default().extend(chunk);
        }
    }
    off_the_runtime(move || unpack(head, files, tags)).await?
}

/// Hashing a large package takes seconds, in which a thread of the API would answer nobody.
async fn off_the_runtime<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(work).await.map_err(|error| Status::internal(error.to_string()))
}

fn unpack(
    head: PushRequest,
    mut files: BTreeMap<String, Vec<u8>>,
    tags: Tags,
) -> Result<Upload, Status> {
    let is_bare = !(head.name.is_empty() && head.version.is_empty());
    let package = if is_bare {
        let only = files.pop_first().filter(|_| files.is_empty());
        let (_, model) = only.ok_or_else(|| {
            ErrorCode::InvalidModel
                .status("name and version are for one ONNX file without a manifest")
        })?;
        Package::from_bare_onnx(&head.name, &head.version, model)
    } else if head.file.is_empty() {
        Package::from_bytes(&files.remove("").unwrap_or_default())
    } else {
        Package::from_files(files)
    };
    let package = package.map_err(|error| from_push(&error.into()))?;
    Ok(Upload { package, author: head.author, tags, is_loose: is_bare || !head.file.is_empty() })
}

/// A package with the file that the nodes store of it.
pub(super) struct Packed {
    pub(super) package: Package,
    pub(super) bytes: Bytes,
    /// The SHA-256 of `bytes`.
    pub(super) blob: [u8; 32],
    pub(super) digests: Digests,
}

pub(super) async fn pack(package: Package) -> Result<Packed, Status> {
    off_the_runtime(move || {
        let bytes = Bytes::from(package.to_bytes());
        Packed { blob: Sha256::digest(&bytes).into(), digests: package.digests(), bytes, package }
    })
    .await
}

pub(super) fn check_card(inference: &Inference, package: &Package) -> Result<(), Status> {
    let lacks = package.lacks();
    if inference.serving.settings.models.require_card && !lacks.is_empty() {
        return Err(proto::status(
            Code::InvalidArgument,
            texts::package_needs_card(lacks.join(" and no "), CARD),
        ));
    }
    Ok(())
}

/// Packages stay for as long as decisions may be replayed, so that they have to fit.
pub(super) fn check_space(inference: &Inference, record: &ModelRecord) -> Result<(), Status> {
    let most = inference.serving.settings.models.packages_mib << 20;
    let mut packages: BTreeMap<_, u64> = BTreeMap::new();
    packages.extend(
        inference
            .replica
            .machine()
            .read()
            .scoring()
            .models
            .values()
            .map(|known| (known.blob, known.size_bytes)),
    );
    if packages.contains_key(&record.blob) {
        return Ok(());
    }
    let held: u64 = packages.values().sum();
    if held + record.size_bytes > most {
        return Err(ErrorCode::StorageFull.status(format!(
            "the packages of all models take {} MiB, this one would take {} more, and models.packages_mib is {}: they stay, because \
             decisions are replayed by them; where the disks have room, raise it on every node",
            held >> 20,
            record.size_bytes.div_ceil(1 << 20),
            most >> 20
        )));
    }
    Ok(())
}
