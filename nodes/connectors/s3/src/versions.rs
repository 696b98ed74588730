//! The earlier versions of objects, in a bucket with versioning.

use crate::failure::{Failure, text};
use crate::raw::{Raw, time_us};
use crate::{LISTING_PAGE_BYTES_MAX, OBJECT_BYTES_MAX, S3};

/// A version of an object, or its deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// Within its folder.
    pub name: String,
    /// By the server's clock.
    pub written_us: i64,
    pub is_latest: bool,
    /// None for a delete marker.
    pub id: Option<String>,
}

impl S3 {
    /// Of the objects in a folder whose names start with `start` and sort behind `after`: by name, the oldest first.
    pub(super) fn versions(
        &self,
        folder: &str,
        start: &str,
        after: &str,
    ) -> Result<Vec<Version>, Failure> {
        let folder = format!("{}/", self.key(folder)?);
        let prefix = format!("{folder}{start}");
        let first = if after.is_empty() { String::new() } else { format!("{folder}{after}") };
        let (mut markers, mut versions) = ([first, String::new()], Vec::new());
        loop {
            let mut query = vec![("versions", ""), ("prefix", prefix.as_str())];
            let given = ["key-marker", "version-id-marker"].into_iter().zip(&markers);
            query.extend(given.filter(|it| !it.1.is_empty()).map(|it| (it.0, it.1.as_str())));
            let raw = Raw { query: &query, body_max: LISTING_PAGE_BYTES_MAX, ..Raw::default() };
            let page = String::from_utf8_lossy(self.send(&raw)?.body()).into_owned();
            versions.extend(parse(&page, &folder)?);
            if text(&page, "<IsTruncated>").as_deref() != Some("true") {
                break;
            }
            let next = ["<NextKeyMarker>", "<NextVersionIdMarker>"]
                .map(|tag| text(&page, tag).unwrap_or_default());
            if next[0].is_empty() || next == markers {
                return Err(Failure::TruncatedListing);
            }
            markers = next;
        }
        versions.retain(|version| version.name.as_str() > after);
        // Servers list the newest first, and some give only whole seconds.
        versions.reverse();
        versions.sort_by_cached_key(|it| (it.name.clone(), it.written_us, it.is_latest));
        Ok(versions)
    }

    pub(super) fn download_version(&self, path: &str, id: &str) -> Result<Vec<u8>, Failure> {
        let query = &[("versionId", id)];
        let raw = Raw { path: Some(path), query, body_max: OBJECT_BYTES_MAX, ..Raw::default() };
        self.send(&raw).map(http::Response::into_body)
    }
}

fn parse(page: &str, folder: &str) -> Result<Vec<Version>, Failure> {
    let unreadable = || Failure::Unreadable("list of versions");
    // A server that does not know the call may answer with a list of objects.
    if !page.contains("</ListVersionsResult>") {
        return Err(unreadable());
    }
    let mut versions = Vec::new();
    for (tag, is_marker) in [("<Version>", false), ("<DeleteMarker>", true)] {
        for entry in page.split(tag).skip(1) {
            let field = |tag| text(entry, tag).ok_or_else(unreadable);
            versions.push(Version {
                name: field("<Key>")?.strip_prefix(folder).ok_or_else(unreadable)?.to_owned(),
                written_us: time_us(&field("<LastModified>")?)?,
                is_latest: field("<IsLatest>")? == "true",
                id: if is_marker { None } else { Some(field("<VersionId>")?) },
            });
        }
    }
    Ok(versions)
}
