//! A stored package whose model is loaded at its first use.

use crate::watch::{self, Counter};
use models::{Digests, Layout, Manifest, Package, Repository, Runtime, Signature};
use std::sync::{Arc, OnceLock};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) struct LazyModel {
    pub(crate) manifest: Manifest,
    pub(crate) digests: Digests,
    pub(crate) layout: Layout,
    pub(crate) declared_signature: Signature,
    loader: Loader,
    running: OnceLock<RunningModel>,
}

#[derive(Debug)]
pub(crate) struct Loader {
    pub(crate) repository: Repository,
    pub(crate) runtime: Runtime,
    pub(crate) on_failure: Arc<Notify>,
}

#[derive(Debug)]
pub(crate) struct RunningModel {
    pub(crate) package: models::Loaded,
    pub(crate) watch: Counter,
    /// Why the load failed. `package` then answers with this error.
    pub(crate) failure: Option<models::Error>,
}

impl LazyModel {
    pub(crate) fn new(package: &Package, loader: Loader) -> Self {
        Self {
            manifest: package.manifest().clone(),
            digests: package.digests(),
            layout: package.layout(),
            declared_signature: package.signature().unwrap_or_default(),
            loader,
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
                self.loader.on_failure.notify_one();
            }
            running
        })
    }

    fn load(&self) -> RunningModel {
        let Self { manifest, digests, loader, .. } = self;
        let Manifest { name, version, features, .. } = manifest;
        let counter = |reference| Counter::new(features, watch::selected_min(manifest), reference);
        let loaded = loader.repository.read(name, version, digests).and_then(|files| {
            let package = models::load_package(&loader.runtime, &files)?;
            let watch = counter(watch::of_package(&files, package.model.as_ref()));
            tracing::info!(model = name, version, "loaded");
            Ok(RunningModel { package, watch, failure: None })
        });
        loaded.unwrap_or_else(|error| RunningModel {
            package: models::Loaded::unavailable(manifest.clone(), digests.clone(), error.clone()),
            watch: counter(None),
            failure: Some(error),
        })
    }
}
