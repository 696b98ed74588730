//! Admits loads and large runs by their measured memory, and by what the node can spare.

use crate::deaths::LOADING;
use crate::{Loaded, ServingError};
use metrics::in_flight::Work;
use metrics::process::{SMALL_BYTES, Share, Shortage, reserve, spare_memory};
use models::{Footprint, Growth, Manifest, Runtime, Tensor};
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

    /// Reserves the memory of a run on tensors, by their rows and their lengths.
    pub(crate) fn admit_inputs(&self, inputs: &[Tensor]) -> Result<Share, ServingError> {
        let rows = inputs.first().map_or(0, Tensor::rows);
        let Some(growth) = self.lazy.get_or_load().growth else { return self.admit_rows(rows) };
        let length = Growth::length_of(self.model().inputs(), inputs);
        let row_bytes = growth.row_bytes(length).max(self.footprint().row_bytes());
        self.admit(rows, row_bytes, |budget_bytes| {
            format!(
                "a row of length {length} would take about {} MiB of memory in model {}: the longest that fits is {}",
                row_bytes >> 20,
                self.name(),
                growth.longest_within(budget_bytes, length)
            )
        })
    }

    /// Reserves the memory of a run on rows like those of the validation.
    pub(crate) fn admit_rows(&self, rows: usize) -> Result<Share, ServingError> {
        // A text model runs its rows one by one, and a single row was allowed for when the model was loaded.
        let rows = if rows == 1 || self.lazy.layout.tokenizer.is_some() { 0 } else { rows };
        self.admit(rows, self.footprint().row_bytes(), |_| {
            self.too_many(rows, self.footprint().row_bytes(), 1)
        })
    }

    /// `too_long` says why not even one row fits into a budget.
    fn admit(
        &self,
        rows: usize,
        row_bytes: u64,
        too_long: impl FnOnce(u64) -> String,
    ) -> Result<Share, ServingError> {
        reserve(row_bytes.saturating_mul(rows as u64)).map_err(|shortage| match shortage {
            Shortage::Busy => ServingError::NotReady {
                said: "other large calls take this node's spare memory: send it again in a second"
                    .to_owned(),
            },
            Shortage::OverBudget { budget_bytes } => {
                ServingError::Invalid(match budget_bytes / row_bytes {
                    0 => too_long(budget_bytes),
                    rows_max => self.too_many(rows, row_bytes, rows_max),
                })
            }
        })
    }

    fn too_many(&self, rows: usize, row_bytes: u64, rows_max: u64) -> String {
        format!(
            "{rows} rows would take about {} MiB of memory in model {}: send at most {rows_max} at a time",
            row_bytes.saturating_mul(rows as u64) >> 20,
            self.name()
        )
    }
}
