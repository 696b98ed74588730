//! `[lake]`, and the settings of a bucket.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// `[lake]` of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Lake {
    /// The folder of the files, which nodes without a bucket may share. Default: `lake` in `node.dir`.
    pub dir: Option<PathBuf>,
    /// The leader seals a month so many days after its end; without it only `hearth lake seal` does.
    pub seal_after_days: Option<u16>,
    /// How often the leader looks for such months and for late readings.
    pub seal_every_seconds: u64,
    /// With a bucket, how many closed months also stay in the folder.
    pub near_months: u32,
    /// Readings per file, unless one minute has more.
    pub file_rows: u64,
    /// An S3-compatible bucket, the same on all nodes.
    pub bucket: Option<BucketConfig>,
}

/// `[lake.bucket]`: a store that speaks S3.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BucketConfig {
    /// `https://host`, without the bucket.
    pub endpoint: String,
    /// The bucket's name.
    pub name: String,
    /// The prefix of every object's path.
    #[serde(default)]
    pub prefix: String,
    /// The region that requests are signed for.
    pub region: String,
    /// The access key's id in the first line, its secret in the second, a session token in the third. Read for each
    /// request.
    pub key_file: PathBuf,
    /// The bucket is a part of the host's name, not of the path.
    #[serde(default)]
    pub virtual_host: bool,
    /// Certificate authorities to trust instead of the public ones.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
}

impl Default for Lake {
    fn default() -> Self {
        Self {
            dir: None,
            seal_after_days: None,
            seal_every_seconds: 86_400,
            near_months: 12,
            file_rows: 2_000_000,
            bucket: None,
        }
    }
}

impl Lake {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub fn check(&self) -> Result<(), String> {
        if self.seal_every_seconds == 0 || !(1_000..=20_000_000).contains(&self.file_rows) {
            return Err(
                "lake.seal_every_seconds must be 1 or more, lake.file_rows 1,000 to 20,000,000"
                    .to_owned(),
            );
        }
        Ok(())
    }
}
