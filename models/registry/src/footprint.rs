//! The memory and time that a model took in its validation.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Footprint {
    /// What stays in memory, with one session.
    pub loaded_bytes: u64,
    /// The peak while it is loaded.
    pub load_bytes: u64,
    /// The largest batch that it ran; 0 if it took no made-up rows.
    pub batch_rows: u64,
    /// The peak of that batch, above `loaded_bytes`.
    pub batch_bytes: u64,
    pub batch_ms: u64,
}

impl Footprint {
    /// The peak of loading it with so many sessions, and running one batch.
    pub fn peak_bytes(&self, sessions: usize) -> u64 {
        let further = self.loaded_bytes * (sessions as u64).saturating_sub(1);
        further + self.load_bytes.max(self.loaded_bytes + self.batch_bytes)
    }

    pub fn row_bytes(&self) -> u64 {
        self.batch_bytes.checked_div(self.batch_rows).unwrap_or(0)
    }
}

impl std::fmt::Display for Footprint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mib = |bytes: u64| bytes.div_ceil(1 << 20);
        write!(
            out,
            "{} MiB loaded, {} MiB while loading",
            mib(self.loaded_bytes),
            mib(self.load_bytes)
        )?;
        if self.batch_rows > 0 {
            let Self { batch_rows, batch_ms, .. } = self;
            write!(
                out,
                "; a batch of {batch_rows} takes {} MiB and {batch_ms} ms",
                mib(self.batch_bytes)
            )?;
        }
        Ok(())
    }
}
