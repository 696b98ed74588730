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

static FALL_DETECT: &[Files] = &[package!("fall_detect_4")];
static HOME_HAZARD: &[Files] = &[package!("home_hazard_4", "model.linfa")];

/// The models that a new cluster starts with, each with its versions.
pub static SAFETY: [(&str, &[Files]); 2] =
    [("fall_detect", FALL_DETECT), ("home_hazard", HOME_HAZARD)];

/// The versions of each model, the oldest first.
pub static MODELS: &[&[Files]] = &[
    &[package!("fall_risk_2"), package!("fall_risk"), package!("fall_risk_4")],
    FALL_DETECT,
    HOME_HAZARD,
    &[package!("subsidy_triage"), package!("subsidy_triage_4")],
    &[package!("subsidy_approval_2", "model.linfa")],
    &[package!("activity_2", "model.linfa")],
    &[package!("satisfaction_2")],
];

/// A version that an earlier release contained, and that a site may still run.
#[derive(Debug)]
pub struct Superseded {
    pub name: &'static str,
    pub version: &'static str,
    pub model_sha256: &'static str,
    pub manifest_sha256: &'static str,
}

pub static SUPERSEDED: [Superseded; 10] = [
    Superseded {
        name: "fall_detect",
        version: "2",
        model_sha256: "7aba66f5839451e7a1f8aa5c9dcf13d88d48f53c1835619a3630682106ec6fc0",
        manifest_sha256: "4166916ca1d7c8e1c7210c83c9f438a475de591f6cd5e04fe5728adfdaf03df8",
    },
    Superseded {
        name: "fall_detect",
        version: "3",
        model_sha256: "2f39cedf95c08c52225ff22ff46f8d14538ac6bdb67f53e87aaff088d68713b6",
        manifest_sha256: "4eb1b67572ca13223893b169cf902a3abd9471f6e80ff97feec97cd6c1f00c5a",
    },
    Superseded {
        name: "home_hazard",
        version: "2",
        model_sha256: "2807d0a6508a0e423f975d14bafa72729b0f83c780e2ea5be5cbf8e53b7dfdf7",
        manifest_sha256: "7315c9335272218c4da3cb0c5f4d326b791f2257385e692323a1854510c33096",
    },
    Superseded {
        name: "home_hazard",
        version: "3",
        model_sha256: "2807d0a6508a0e423f975d14bafa72729b0f83c780e2ea5be5cbf8e53b7dfdf7",
        manifest_sha256: "4814972e91907e892d0bd44af310f21590d1c1ecf1ed27d78948274caad903b4",
    },
    Superseded {
        name: "fall_detect",
        version: "1",
        model_sha256: "8818a373065a971915e12bcc58cd1fd9aa3f561e70bd45050e9ddba5e09e6723",
        manifest_sha256: "4b071c4fd7f67bae9699a0d8e6cdbdaf8101190ce839318b4c90e01460bd4466",
    },
    Superseded {
        name: "home_hazard",
        version: "1",
        model_sha256: "2807d0a6508a0e423f975d14bafa72729b0f83c780e2ea5be5cbf8e53b7dfdf7",
        manifest_sha256: "f9f6fc0343e243a5a3c97c0d5b72fd92dbf423f88b997445350cf38153f6dae1",
    },
    Superseded {
        name: "subsidy_triage",
        version: "3",
        model_sha256: "654e66031957c1146e8dfd41cdd67156f3764b4439e34ba41c89e917d386eabb",
        manifest_sha256: "267fc5ec30f4bbcf5569da4cc50268838300278437f799b687ee95e9c2c68822",
    },
    Superseded {
        name: "subsidy_approval",
        version: "1",
        model_sha256: "8ca053f029f4cf4f7cb221a4d0007256e238485e2db7e244805bc43f9ce4e729",
        manifest_sha256: "feb6ee3650c8dee1ebce4b8d7299a555633e657c9c462353002a3feb6a29df81",
    },
    Superseded {
        name: "activity",
        version: "1",
        model_sha256: "35bab44849037f7de0e2f8f257bb1d0f1ef0a4dc9a3706c729f2abe398577634",
        manifest_sha256: "804f7a5f4b17720a47ca702cbffa5b6f84be7487ff3e9fcd09b422471a654972",
    },
    Superseded {
        name: "satisfaction",
        version: "1",
        model_sha256: "1550937fc3f71ee2bb31ca16568ecf527c63309075736ae77ca988f9fa82ad72",
        manifest_sha256: "70f1092b937bd88b9219d65884a6f3cd521afdf9255ddf4110cf571bd09f71ad",
    },
];

/// A points scorecard of the same name as the trees.
pub static CHALLENGER: Files = package!("fall_risk_card": "manifest.toml", "model.linfa", "golden.csv", "background.csv", "card.md");

pub fn packed(files: Files) -> Result<Package, models::Error> {
    let files = files.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec()));
    Package::from_files(files.collect())
}
