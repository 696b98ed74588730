//! Validates and measures a package in a child process, so that a bad file can harm nothing else.

use crate::native::NO_TELEMETRY;
use bytes::Bytes;
use config::ValidatorLimits;
use models::{Error, Footprint, Growth, Outcome, Package, Runtime, Verdict};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Instant;
use tokio::sync::Semaphore;

/// Validations at once on one node. They share the spare memory with all other children.
const AT_ONCE: usize = 2;

#[derive(Debug, Serialize, Deserialize)]
pub struct ValidateModel {
    library: PathBuf,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Finding {
    Valid {
        golden_rows: u32,
        row_ns: u64,
        footprint: Footprint,
    },
    /// The file is at fault.
    Refused(String),
    /// This node is at fault.
    Unable(String),
}

impl jobs::Job for ValidateModel {
    const NAME: &'static str = "validate-model";
    // ONNX Runtime keeps a database of telemetry below the user's folder unless it is told not to.
    const ENVIRONMENT: &'static [(&'static str, &'static str)] =
        &[(NO_TELEMETRY, "1"), ("HOME", "/dev/null")];
    type Output = Finding;

    fn run(self, mut files: Vec<Vec<u8>>) -> Finding {
        let validated = Runtime::load(&self.library).and_then(|runtime| {
            let package = Package::from_bytes(&files.pop().unwrap_or_default())?;
            models::validate(&runtime.with_one_session(), &package)
        });
        match validated {
            Ok(it) => Finding::Valid {
                golden_rows: it.golden_rows as u32,
                row_ns: it.row_ns,
                footprint: it.footprint,
            },
            Err(error @ (Error::Runtime { .. } | Error::Io { .. })) => {
                Finding::Unable(error.to_string())
            }
            Err(error) => Finding::Refused(error.to_string()),
        }
    }
}

/// Measures how the memory of a model grows with the length of its inputs.
#[derive(Debug, Serialize, Deserialize)]
pub struct MeasureGrowth {
    library: PathBuf,
}

impl jobs::Job for MeasureGrowth {
    const NAME: &'static str = "measure-growth";
    const ENVIRONMENT: &'static [(&'static str, &'static str)] =
        <ValidateModel as jobs::Job>::ENVIRONMENT;
    type Output = Option<Growth>;

    fn run(self, mut files: Vec<Vec<u8>>) -> Option<Growth> {
        let runtime = Runtime::load(&self.library).ok()?.with_one_session();
        let package = Package::from_bytes(&files.pop()?).ok()?;
        Growth::measure(models::load_package(&runtime, &package).ok()?.model.as_ref())
    }
}

/// Nothing for a model whose shapes are fixed but for the rows. Otherwise it waits for a child process.
pub(crate) fn growth(
    runtime: &Runtime,
    package: &Package,
    model: &dyn models::Model,
) -> Option<Growth> {
    const LIMITS: jobs::Limits = jobs::Limits { address_space_mib: 16 << 10, seconds: 60 };
    if !Growth::applies_to(model.inputs()) {
        return None;
    }
    let job = MeasureGrowth { library: runtime.path().to_owned() };
    let measured = jobs::run(&job, &[&package.to_bytes()], LIMITS).unwrap_or_else(|error| {
        tracing::warn!(model = package.manifest().name, %error, "long inputs were not measured");
        None
    });
    measured.or_else(|| Growth::assumed(model.inputs()))
}

/// What this node found out about a package.
#[derive(Clone, Debug)]
pub struct Trial {
    pub verdict: Verdict,
    /// It was refused for want of the node's memory, which may be free later.
    pub lacked_memory: bool,
}

#[derive(Debug)]
pub(crate) struct Validator {
    library: PathBuf,
    limits: ValidatorLimits,
    turns: Semaphore,
}

impl Validator {
    pub(crate) fn new(library: &Path, limits: ValidatorLimits) -> Self {
        // The child has another working directory.
        let library = std::path::absolute(library).unwrap_or_else(|_| library.to_owned());
        Self { library, limits, turns: Semaphore::new(AT_ONCE) }
    }

    /// Program and library; what another pair has found is not relied upon.
    pub(crate) fn checked_by(&self) -> String {
        let library = self.library.file_name().unwrap_or_default().to_string_lossy();
        format!("hearth {} {library}", env!("CARGO_PKG_VERSION"))
    }

    pub(crate) async fn validate(&self, package: Bytes) -> Trial {
        let _turn = self.turns.acquire().await;
        let (job, begun) = (ValidateModel { library: self.library.clone() }, Instant::now());
        let ValidatorLimits { memory_mib, seconds } = self.limits;
        let limits = jobs::Limits { address_space_mib: memory_mib, seconds };
        let ended = tokio::task::spawn_blocking(move || jobs::run(&job, &[&package], limits)).await;
        let ended = ended.unwrap_or_else(|error| Err(std::io::Error::other(error).into()));
        let lacked_memory = matches!(ended, Err(jobs::Error::NodeMemory { .. }));
        let finding = match ended {
            Ok(Finding::Refused(why)) if jobs::is_out_of_memory(&why) => {
                explain(&jobs::Error::MemoryLimit { mib: memory_mib })
            }
            ended => ended.unwrap_or_else(|error| explain(&error)),
        };
        let took_ms = begun.elapsed().as_millis() as u32;
        Trial { verdict: Verdict { took_ms, ..self.verdict(finding) }, lacked_memory }
    }

    pub(crate) fn verdict(&self, finding: Finding) -> Verdict {
        let (outcome, said, golden_rows, row_ns, footprint) = match finding {
            Finding::Valid { golden_rows, row_ns, footprint } => {
                (Outcome::Ready, String::new(), golden_rows, row_ns, Some(footprint))
            }
            Finding::Refused(why) => (Outcome::Refused, why, 0, 0, None),
            Finding::Unable(why) => (Outcome::Unable, why, 0, 0, None),
        };
        let checked_by = self.checked_by();
        Verdict { outcome, said, checked_by, golden_rows, took_ms: 0, row_ns, at_us: 0, footprint }
    }
}

fn explain(error: &jobs::Error) -> Finding {
    let why = format!("its validation {error}");
    match error {
        jobs::Error::Start(_) | jobs::Error::Frozen { .. } => Finding::Unable(why),
        jobs::Error::ProcessorTime { .. } => {
            Finding::Refused(format!("{why}; the limit is `seconds` in [models.validator]"))
        }
        jobs::Error::MemoryLimit { .. } => Finding::Refused(format!(
            "{why}; check the shapes inside the model, or raise `memory_mib` in [models.validator]"
        )),
        jobs::Error::NodeMemory { .. } => {
            Finding::Refused(format!("{why}; check the shapes inside the model, or add memory"))
        }
        _ => Finding::Refused(why),
    }
}
