//! A package whose model is loaded at its first use.

use crate::watch::{self, Counter};
use models::{Digests, Footprint, Growth, Layout, Manifest, Package, Runtime, Signature};
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) struct LazyModel {
    pub(crate) manifest: Manifest,
    pub(crate) digests: Digests,
    pub(crate) layout: Layout,
    pub(crate) declared_signature: Signature,
    pub(crate) footprint: Footprint,
    /// Kept until the load, so that a file that is damaged on disk meanwhile fails no call.
    files: Mutex<Option<Package>>,
    runtime: Runtime,
    on_failure: Arc<Notify>,
    running: OnceLock<RunningModel>,
}

#[derive(Debug)]
pub(crate) struct RunningModel {
    pub(crate) package: models::Loaded,
    pub(crate) watch: Counter,
    /// Only for a model with inputs of open length.
    pub(crate) growth: Option<Growth>,
    /// Why the load failed. `package` then answers with this error.
    pub(crate) failure: Option<models::Error>,
}

impl LazyModel {
    pub(crate) fn new(
        package: Package,
        footprint: Footprint,
        runtime: Runtime,
        on_failure: Arc<Notify>,
    ) -> Self {
        Self {
            manifest: package.manifest().clone(),
            digests: package.digests(),
            layout: package.layout(),
            declared_signature: package.signature().unwrap_or_default(),
            footprint,
            files: Mutex::new(Some(package)),
            runtime,
            on_failure,
            running: OnceLock::new(),
        }
    }

    pub(crate) fn get(&self) -> Option<&RunningModel> {
        self.running.get()
    }

    /// Concurrent first callers wait for one load. Other tasks move to another thread meanwhile.
    pub(crate) fn get_or_load(&self) -> &RunningModel {
        self.get().unwrap_or_else(|| {
            let load = || self.running.get_or_init(|| self.load());
            let running = match Handle::try_current().map(|it| it.runtime_flavor()) {
                Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(load),
                _ => load(),
            };
            if running.failure.is_some() {
                self.on_failure.notify_one();
            }
            running
        })
    }

    fn load(&self) -> RunningModel {
        let Self { manifest, digests, runtime, .. } = self;
        let Manifest { name, version, features, .. } = manifest;
        let counter = |reference| Counter::new(features, watch::selected_min(manifest), reference);
        let interrupted = || models::Error::Run("an earlier load was interrupted".to_owned());
        let files = self.files.lock().take().ok_or_else(interrupted);
        let loaded = files.and_then(|files| {
            let load = || models::load_package(runtime, &files);
            let package = crate::memory::admit_load(manifest, &self.footprint, runtime, load)?;
            let watch = counter(watch::of_package(&files, package.model.as_ref()));
            let growth = crate::validator::growth(runtime, &files, package.model.as_ref());
            tracing::info!(model = name, version, "loaded");
            Ok(RunningModel { package, watch, growth, failure: None })
        });
        loaded.unwrap_or_else(|error| RunningModel {
            package: models::Loaded::unavailable(manifest.clone(), digests.clone(), error.clone()),
            watch: counter(None),
            growth: None,
            failure: Some(error),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_load_answers_with_its_cause_and_asks_for_another_attempt() {
        let package = Package::read_dir(std::path::Path::new("../zoo/home_hazard_4")).unwrap();
        let package = package.with_file("model.linfa", "no model".to_owned()).unwrap();
        let runtime = Runtime::load(crate::native::onnxruntime(None)).unwrap();
        let on_failure = Arc::new(Notify::new());
        let lazy = LazyModel::new(package, Footprint::default(), runtime, Arc::clone(&on_failure));
        assert!(lazy.get().is_none());
        let running = lazy.get_or_load();
        let error = running.package.model.score(&[0.0], 1).unwrap_err();
        assert_eq!(error.to_string(), running.failure.as_ref().unwrap().to_string());
        tokio::time::timeout(std::time::Duration::ZERO, on_failure.notified()).await.unwrap();
    }
}
