//! Files in a node's data folder that both the node and the commands use.

use std::io::{Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// The file of the cluster's keys.
pub const CLUSTER_FILE: &str = "cluster.pem";
/// The account whose password is in [`FIRST_PASSWORD`].
pub const OWNER: &str = "owner";
/// In the data folder of the node that led when there was nobody; to be deleted once it was read.
pub const FIRST_PASSWORD: &str = "first-password";
/// Stands in the data folder until the node votes.
pub const JOINING: &str = "joining";
/// In the data folder from `hearth new` until the cluster is founded.
pub const FOUNDING: &str = "founding";
/// Left by a node that has refused to found a cluster, until its next start: a restore may take the folder.
pub const UNFOUNDED: &str = "unfounded";
/// The log without personal data. When it is full, `.before` is appended to its name and a new one begins.
pub const SUPPORT_LOG: &str = "support.log";
pub const SUPPORT_LOG_BYTES: u64 = 500_000;

pub fn new_first_password() -> std::io::Result<String> {
    let mut random = [0; 12];
    std::fs::File::open("/dev/urandom")?.read_exact(&mut random)?;
    Ok(schema::hex::encode(&random))
}

/// Only its owner can read the file, which must be new.
pub fn write_first_password(file: &Path, password: &str) -> std::io::Result<()> {
    let mut to = std::fs::OpenOptions::new().create_new(true).write(true).mode(0o400).open(file)?;
    writeln!(to, "{password}")
}

/// The lines of [`SUPPORT_LOG`], the oldest first.
pub fn support_log(dir: &Path) -> String {
    let read = |name: String| std::fs::read(dir.join(name)).unwrap_or_default();
    let bytes = [format!("{SUPPORT_LOG}.before"), SUPPORT_LOG.to_owned()].map(read).concat();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Lets the next start of a sole member found a cluster at once.
pub fn allow_founding(dir: &Path) -> std::io::Result<()> {
    std::fs::write(dir.join(FOUNDING), "")
}
