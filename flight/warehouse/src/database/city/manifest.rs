//! The list of a district's published files. Readers see a publication when its manifest is replaced.

use std::collections::BTreeMap;

use schema::Class;
use schema::regions::region_prefix;
use schema::table::ColumnType;
use serde::{Deserialize, Serialize};

use crate::Error;

/// The name of the manifest in a district's folder.
pub const MANIFEST: &str = "manifest.json";
const BYTES_MAX: usize = 64 << 20;
const NAME_BYTES_MAX: usize = 128;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub format: u32,
    /// Twelve digits.
    pub district: String,
    pub cluster_id: String,
    /// Tells two clusters of one name apart.
    pub identity: Option<String>,
    /// Every file shows the district as of this log entry.
    pub log_index: u64,
    pub published_us: i64,
    pub every_seconds: u64,
    /// No column above it is published.
    pub class: Class,
    pub time_zone: String,
    /// Set if the district has readings from before this time, which are left out.
    pub readings_since_us: Option<i64>,
    /// For each kind of data, the time before which retention has deleted it.
    pub deleted_before_us: BTreeMap<String, i64>,
    /// Tells whether two districts hash citizen numbers with the same key; `None` without a key.
    #[serde(default)]
    pub key_id: Option<String>,
    /// For each other district, a checksum of the handovers with it that these files show as completed.
    #[serde(default)]
    pub handovers: BTreeMap<String, u64>,
    pub tables: BTreeMap<String, PublishedTable>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedTable {
    /// The class of the columns that decide which rows a view has.
    pub rows_class: Class,
    /// Those of each file, in order.
    pub columns: Vec<PublishedColumn>,
    pub files: Vec<PublishedFile>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedColumn {
    pub name: String,
    pub class: Class,
    /// Set for the plain types, which a site's own columns have.
    pub kind: Option<ColumnType>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedFile {
    /// In the district's folder `data`. It follows from the content.
    pub name: String,
    pub rows: u64,
    pub bytes: u64,
    pub sha256: String,
    /// Where its range of log indexes, times or key hashes begins. It ends where the next file's begins.
    pub from: i64,
    /// Of its columns and rows in any order. A range with the same fingerprint is not written again.
    pub fingerprint: String,
}

impl Manifest {
    pub const FORMAT: u32 = 1;
    /// The folder of the files, beside the manifest.
    pub const DATA: &str = "data";

    /// Reads the manifest that was found in a district's folder. Its names are safe to use in paths.
    pub fn parse(content: &[u8], district: &str) -> Result<Self, Error> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let invalid = |why: String| Error::Invalid(format!("the manifest of {district} {why}"));
        let unreadable = |error: serde_json::Error| invalid(format!("cannot be read: {error}"));
        if content.len() > BYTES_MAX {
            return Err(invalid(format!("is larger than {BYTES_MAX} bytes")));
        }
        let Head { format } = serde_json::from_slice(content).map_err(unreadable)?;
        if format > Self::FORMAT {
            return Err(invalid(format!("has format {format}: use a newer program")));
        }
        let manifest: Self = serde_json::from_slice(content).map_err(unreadable)?;
        if manifest.district != district {
            return Err(invalid(format!("is that of {:.12}", manifest.district)));
        }
        let columns = manifest.tables.values().flat_map(|table| &table.columns).map(|it| &it.name);
        let files = manifest.files().map(|file| &file.name);
        let wrong = manifest.tables.keys().chain(columns).chain(files).find(|it| !is_name(it));
        match wrong.cloned() {
            Some(name) => Err(invalid(format!("has the invalid name {name:?}"))),
            None => Ok(manifest),
        }
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    pub fn files(&self) -> impl Iterator<Item = &PublishedFile> {
        self.tables.values().flat_map(|table| &table.files)
    }

    /// A path below a district's folder, from the root of the bucket.
    pub fn path(district: &str, name: &str) -> String {
        format!("{}/{name}", region_prefix(district))
    }

    /// The path of a data file, from the root of the bucket.
    pub fn file_path(district: &str, name: &str) -> String {
        Self::path(district, &format!("{}/{name}", Self::DATA))
    }
}

fn is_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_names_no_file_outside_its_folder() {
        const DISTRICT: &str = "990101000000";
        let parsed = |format, name: &str, district| {
            let (name, sha256, fingerprint) = (name.to_owned(), String::new(), String::new());
            let files =
                vec![PublishedFile { name, rows: 1, bytes: 1, sha256, from: 0, fingerprint }];
            let table = PublishedTable { rows_class: Class::Open, columns: Vec::new(), files };
            let tables = [("meal".to_owned(), table)].into();
            let manifest =
                Manifest { format, district: DISTRICT.to_owned(), tables, ..Manifest::default() };
            Manifest::parse(&manifest.to_bytes(), district).map_err(|error| error.to_string())
        };
        assert!(parsed(1, "meal-1.parquet", DISTRICT).is_ok());
        for name in ["../x", "a/../../x", "/etc/x", "a*", ""] {
            assert!(parsed(1, name, DISTRICT).unwrap_err().contains("invalid name"), "{name}");
        }
        assert!(parsed(2, "a", DISTRICT).unwrap_err().contains("newer program"));
        assert!(parsed(1, "a", "990102000000").unwrap_err().contains("is that of 9901010"));
    }
}
