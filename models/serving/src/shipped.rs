//! The packages that come with the program.

use models::Package;

macro_rules! package {
    ($model:literal) => {
        package!($model, "model.onnx")
    };
    ($model:literal, $file:literal) => {
        package!($model: "manifest.toml", "view.toml", $file, "golden.csv", "background.csv", "card.md")
    };
    ($model:literal: $($file:literal),+) => {
        &[$(($file, include_bytes!(concat!("../../zoo/", $model, "/", $file)))),+]
    };
}

/// The names and contents of a package's files.
pub type Files = &'static [(&'static str, &'static [u8])];

static FALL_DETECT: &[Files] = &[package!("fall_detect"), package!("fall_detect_2")];
static HOME_HAZARD: &[Files] =
    &[package!("home_hazard", "model.linfa"), package!("home_hazard_2", "model.linfa")];

/// The models that a new cluster starts with, each with its versions.
pub static SAFETY: [(&str, &[Files]); 2] =
    [("fall_detect", FALL_DETECT), ("home_hazard", HOME_HAZARD)];

/// The versions of each model, the oldest first.
pub static MODELS: &[&[Files]] = &[
    &[package!("fall_risk_2"), package!("fall_risk"), package!("fall_risk_4")],
    FALL_DETECT,
    HOME_HAZARD,
    &[package!("subsidy_triage"), package!("subsidy_triage_3"), package!("subsidy_triage_4")],
    &[package!("subsidy_approval", "model.linfa"), package!("subsidy_approval_2", "model.linfa")],
    &[package!("activity", "model.linfa"), package!("activity_2", "model.linfa")],
    &[package!("satisfaction"), package!("satisfaction_2")],
];

/// Newer versions that are tuned for asking the resident first. Where nobody is asked they would flood the desk, so
/// a site has to choose them.
pub static FOR_CHECK_IN: &[Files] =
    &[package!("fall_detect_3"), package!("home_hazard_3", "model.linfa")];

/// A points scorecard of the same name as the trees.
pub static CHALLENGER: Files = package!("fall_risk_card": "manifest.toml", "model.linfa", "golden.csv", "background.csv", "card.md");

pub fn packed(files: Files) -> Result<Package, models::Error> {
    let files = files.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec()));
    Package::from_files(files.collect())
}
