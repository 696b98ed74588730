//! Admits loads and large runs by their measured memory, and by what the node can spare.

use crate::deaths::LOADING;
use crate::{Loaded, ServingError};
use metrics::in_flight::Work;
use metrics::process::{SMALL_BYTES, memory_budget, spare_memory};
use models::{Footprint, Manifest, Runtime};
use parking_lot::Mutex;

/// Large models are loaded one at a time, so that each sees what the others have taken.
static LARGE_LOAD: Mutex<()> = Mutex::new(());

/// Says why the node cannot take so much memory for a model now.
pub(crate) fn check_load(needed: u64) -> Result<(), String> {
    if needed <= spare_memory() {
        return Ok(());
    }
    Err(format!(
        "loading it takes {} MiB of memory, more than this node can spare: retire other versions, or add memory",
        needed >> 20
    ))
}

/// Runs `load` if there is memory for it.
pub(crate) fn admit_load<T>(
    manifest: &Manifest,
    footprint: &Footprint,
    runtime: &Runtime,
    load: impl FnOnce() -> Result<T, models::Error>,
) -> Result<T, models::Error> {
    let needed = footprint.peak_bytes(runtime.sessions());
    if needed <= SMALL_BYTES {
        return load();
    }
    let _turn = LARGE_LOAD.lock();
    check_load(needed).map_err(models::Error::Run)?;
    let _named =
        Work::begin(&format!("{LOADING}{}", models::work_name(&manifest.name, &manifest.version)));
    load()
}

impl Loaded {
    /// What its validation measured on this node.
    pub fn footprint(&self) -> &Footprint {
        &self.lazy.footprint
    }

    /// Whether its model is in memory.
    pub fn is_running(&self) -> bool {
        self.lazy.get().is_some_and(|it| it.failure.is_none())
    }

    /// Refuses a run that would take more than half of the spare memory.
    pub(crate) fn admit_rows(&self, rows: usize) -> Result<(), ServingError> {
        let row_bytes = self.footprint().row_bytes();
        let needed = row_bytes * rows as u64;
        // A text model runs its rows one by one.
        if needed <= SMALL_BYTES || self.lazy.layout.tokenizer.is_some() {
            return Ok(());
        }
        let rows_max = (memory_budget() / row_bytes).max(1);
        if rows as u64 <= rows_max {
            return Ok(());
        }
        Err(ServingError::Invalid(format!(
            "{rows} rows would take about {} MiB of memory in model {}: send at most {rows_max} at a time",
            needed >> 20,
            self.name()
        )))
    }
}
