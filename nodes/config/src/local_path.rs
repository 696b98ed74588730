//! Refuses a URL or a remote address where a local path is expected. Taken as a path, `s3://bucket/x`
//! would become a folder named `s3:`, and its owner would believe the data to be off site.

use std::path::Path;

pub fn check(path: &Path) -> Result<(), String> {
    let text = path.to_string_lossy();
    let (first, rest) = text.split_once('/').map_or((&*text, None), |(a, b)| (a, Some(b)));
    let is_name = |host: &str| host == "s3" || host.bytes().all(|byte| byte.is_ascii_alphabetic());
    // scheme://host/x, host:/x, host:x, user@host:x and \\server\share
    let is_remote = (first.ends_with(':') && rest.is_some())
        || first.split_once(':').is_some_and(|(host, _)| host.contains('@') || is_name(host))
        || first.starts_with(r"\\");
    if is_remote {
        return Err(format!(
            "{text} is a URL or remote address, and only a local path works here: use a local or \
             mounted folder and copy from there (for a local name like this, put ./ before it)"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_refused_and_local_names_are_not() {
        for remote in
            ["s3://b/x", "OSS://b", "file:///x", "nas:/x", "oss:b/x", "me@nas:x", r"\\nas\x"]
        {
            assert!(check(Path::new(remote)).unwrap_err().contains(remote));
        }
        for local in ["", "-", "x", "/b/s3://x", "./s3://x", "2026-11-22T03:00/x", "a@b/c:d"] {
            assert_eq!(check(Path::new(local)), Ok(()));
        }
    }
}
