//! Triton's trace extension: every n-th request leaves its timestamps, and its tensors where that is
//! wanted, in a file of the node's folder. In the mode `opentelemetry` it leaves spans instead.

mod file;
mod record;
mod settings;

use file::Writer;
use models::Tensor;
use parking_lot::Mutex;
use proto::inference::{TraceSettingRequest, TraceSettingResponse};
use record::{Clock, Record};
use serving::Moments;
use settings::{Mode, Sample, Settings};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;
use tonic::Status;

#[derive(Debug)]
pub(super) struct Tracer {
    /// Whether any request may be traced; the only thing that a call looks at while none is.
    on: AtomicBool,
    settings: Mutex<Settings>,
    next_id: AtomicU64,
    clock: Clock,
    writer: Writer,
}

/// A request that is traced.
#[derive(Debug)]
pub(super) struct Trace {
    id: u64,
    sample: Sample,
}

impl Tracer {
    /// Files go to `traces` in the node's folder.
    pub(super) fn new(folder: &Path) -> Self {
        Self {
            on: AtomicBool::new(false),
            settings: Mutex::default(),
            next_id: AtomicU64::new(1),
            clock: Clock::start(),
            writer: Writer::new(folder.join("traces")),
        }
    }

    /// Changes what the request names and tells what holds now, for one model or for all.
    pub(super) fn set(
        &self,
        request: TraceSettingRequest,
        has_collector: bool,
    ) -> Result<TraceSettingResponse, Status> {
        let mut settings = self.settings.lock();
        let mut changed = settings.clone();
        changed.change(&request.model_name, request.settings)?;
        changed.check_modes(has_collector)?;
        *settings = changed;
        self.on.store(settings.is_on(), Ordering::Relaxed);
        Ok(settings.told(&request.model_name))
    }

    /// Whether this request is one of those to trace in a file.
    pub(super) fn begin(&self, model: &str) -> Option<Trace> {
        let sample = self.sample(model, Mode::Triton)?;
        Some(Trace { id: self.next_id.fetch_add(1, Ordering::Relaxed), sample })
    }

    /// Whether it is one of those to send to the collector.
    pub(super) fn wants_span(&self, model: &str) -> bool {
        self.sample(model, Mode::OpenTelemetry).is_some()
    }

    fn sample(&self, model: &str, mode: Mode) -> Option<Sample> {
        if !self.on.load(Ordering::Relaxed) {
            return None;
        }
        let mut settings = self.settings.lock();
        if settings.mode(model) != mode {
            return None;
        }
        let sample = settings.sample(model);
        self.on.store(settings.is_on(), Ordering::Relaxed);
        sample
    }

    pub(super) fn end(&self, trace: Trace, of: &Traced<'_>) {
        let Trace { id, sample } = trace;
        let items = Record { id, clock: &self.clock, of }.items(sample.timestamps, sample.tensors);
        self.writer.write(file::Entry { file: sample.file, every: sample.log_frequency, items });
    }
}

/// What a trace tells.
#[derive(Clone, Copy, Debug)]
pub(super) struct Traced<'a> {
    pub(super) model: &'a str,
    pub(super) version: &'a str,
    pub(super) request_id: &'a str,
    pub(super) moments: &'a Moments,
    pub(super) ended: Instant,
    pub(super) inputs: &'a [Tensor],
    pub(super) outputs: &'a [Tensor],
}
