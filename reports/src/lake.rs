//! Analyses of readings alone, in the SQL that DuckDB and DataFusion both read alike, so that an engine over the
//! lake's files can be asked in the cluster's place. What they add up is whole numbers: sums of floating point
//! differ between engines.

/// One of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LakeAnalysis {
    pub name: &'static str,
    text: &'static str,
}

macro_rules! analyses {
    ($($name:literal),*) => {
        [$(LakeAnalysis { name: $name, text: include_str!(concat!("../lake/", $name, ".sql")) }),*]
    };
}

impl LakeAnalysis {
    pub const ALL: [Self; 5] = analyses![
        "events-by-day",
        "hazard-hours",
        "homes-by-danger",
        "home-activity",
        "device-silence"
    ];

    /// What it answers.
    pub fn about(self) -> &'static str {
        self.text.lines().next().unwrap_or_default().trim_start_matches("-- ")
    }

    /// Its text over the rows of `sensor_event` that meet a condition.
    pub fn sql(self, condition: &str) -> String {
        self.text.replace(
            "$readings",
            &format!("(SELECT * FROM sensor_event WHERE {condition}) AS readings"),
        )
    }
}
