//! A pushed model as it arrives: one package, its files one by one, or a bare ONNX file.

use crate::errors::from_push;
use models::{PACKAGE_BYTES_MAX, Package};
use proto::ErrorCode;
use proto::hearth::PushRequest;
use std::collections::BTreeMap;
use tonic::{Status, Streaming};

/// More than a package may have, which says so itself.
const FILES_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 256;

pub(super) struct Upload {
    pub(super) package: Package,
    pub(super) author: String,
    /// It was packed here, so no client has looked at it.
    pub(super) is_loose: bool,
}

pub(super) async fn receive(mut stream: Streaming<PushRequest>) -> Result<Upload, Status> {
    let (mut head, mut files) = (PushRequest::default(), BTreeMap::<String, Vec<u8>>::new());
    let mut bytes = 0;
    while let Some(PushRequest { author, chunk, file, name, version }) = stream.message().await? {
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
    Ok(Upload { package, author: head.author, is_loose: is_bare || !head.file.is_empty() })
}
