//! Finds reports and metric definitions: shipped, installed by packs, or saved by analysts.

use crate::names::{find, kept, parsed};
use crate::rendering::{Given, refuse};
use crate::report_access::{Use, check_use};
use authorization::Api;
use authorization::caller::current;
use parking_lot::Mutex;
use reports::{Entry, Metrics, Report};
use saved::{Kind, Pack, Packs, Saved};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;
use warehouse::Error;

/// The file of a pack that declares tables, and the folder of its reports in SQL.
pub(super) const TABLES_FILE: &str = "tables.toml";
pub(super) const REPORTS_FOLDER: &str = "reports/";

tokio::task_local! {
    /// Set while a pack is validated, because its reports may use its own measures.
    pub(super) static ON_TRIAL: Arc<Library>;
}

/// A report and where it comes from.
#[derive(Debug)]
pub struct Named<'a> {
    pub report: Cow<'a, Report>,
    pub(super) saved: Option<Arc<Saved>>,
    /// Who saved or installed any of its SQL. Empty if all of it is shipped.
    pub(super) authors: Vec<String>,
    /// It is compiled from metric definitions.
    pub(super) is_generated: bool,
}

/// The shipped definitions together with those of some packs.
#[derive(Debug)]
pub struct Library {
    pub(super) packs: Packs,
    /// Packs that are left out, with the reason. An upgrade may have taken one of their names.
    pub(super) broken: BTreeMap<String, String>,
    pub(super) shipped: &'static Metrics,
    content: Content,
}

#[derive(Debug, Default)]
struct Content {
    metrics: Option<Metrics>,
    /// Reports in SQL by their id, each with its file as `pack/path`.
    written: BTreeMap<String, (String, Report)>,
}

impl Content {
    fn read(packs: &[(&String, &Arc<Pack>)]) -> Result<Self, String> {
        let (mut definitions, mut texts) = (Vec::new(), Vec::new());
        for (name, pack) in packs {
            for (path, text) in pack.files.iter().filter(|(path, _)| *path != TABLES_FILE) {
                let list =
                    if path.starts_with(REPORTS_FOLDER) { &mut texts } else { &mut definitions };
                list.push((format!("{name}/{path}"), text.as_str()));
            }
        }
        let files: Vec<_> = definitions.iter().map(|(file, text)| (file.as_str(), *text)).collect();
        let metrics = Metrics::with_site(&files).map_err(|why| why.to_string())?;
        let mut written = BTreeMap::new();
        for (file, text) in texts {
            let mut report = Report::parse(text).map_err(|why| format!("{file}: {why}"))?;
            report.is_custom = true;
            if written.contains_key(&report.id)
                || metrics.entries().iter().any(|it| it.id == report.id)
            {
                return Err(format!("{file}: another report is called {}", report.id));
            }
            written.insert(report.id.clone(), (file, report));
        }
        Ok(Self { metrics: Some(metrics), written })
    }
}

impl Library {
    /// With the packs that this node has applied.
    pub fn of(api: &Api) -> Result<Arc<Self>, Status> {
        static LATEST: Mutex<Option<Arc<Library>>> = Mutex::new(None);
        if let Ok(library) = ON_TRIAL.try_with(Arc::clone) {
            return Ok(library);
        }
        let packs = api.replica.machine().read().saved().packs.clone();
        if let Some(known) = LATEST.lock().clone().filter(|known| known.packs == packs) {
            return Ok(known);
        }
        let library = Arc::new(Self::new(packs)?);
        *LATEST.lock() = Some(Arc::clone(&library));
        Ok(library)
    }

    pub(super) fn new(packs: Packs) -> Result<Self, Status> {
        let shipped = Metrics::shipped().map_err(|error| refuse(&error))?;
        let (mut content, mut broken) = (Content::default(), BTreeMap::new());
        let (mut loaded, mut waiting) = (Vec::new(), packs.installed.iter().collect::<Vec<_>>());
        if !waiting.is_empty()
            && let Ok(all) = Content::read(&waiting)
        {
            (content, waiting) = (all, Vec::new());
        }
        // Of two packs that clash the older one stays. A pack that depends on a newer one loads in a later round.
        waiting.sort_by_key(|(_, pack)| pack.installed_us);
        while !waiting.is_empty() {
            let before = loaded.len();
            broken.clear();
            for pack in std::mem::take(&mut waiting) {
                loaded.push(pack);
                match Content::read(&loaded) {
                    Ok(more) => content = more,
                    Err(why) => {
                        broken.insert(pack.0.clone(), why);
                        waiting.extend(loaded.pop());
                    }
                }
            }
            if loaded.len() == before {
                break;
            }
        }
        Ok(Self { packs, broken, shipped, content })
    }

    pub(super) fn metrics(&self) -> &Metrics {
        self.content.metrics.as_ref().unwrap_or(self.shipped)
    }

    /// The reports in SQL that packs have installed, each with its file.
    pub(super) fn written(&self) -> impl Iterator<Item = &(String, Report)> {
        self.content.written.values()
    }

    /// Every report that the caller can name.
    pub(super) fn entries(&self, api: &Api) -> Vec<Cow<'_, Entry>> {
        let written = self.written().map(|(file, report)| {
            let mut entry = Entry::from(report);
            entry.file = Some(file.clone());
            entry
        });
        let saved = saved_reports(api);
        let own = written.chain(saved.iter().map(Entry::from)).map(Cow::Owned);
        self.metrics().entries().iter().map(Cow::Borrowed).chain(own).collect()
    }

    pub(super) fn report(&self, api: &Api, id: &str) -> Result<Named<'_>, Status> {
        if let Some(saved) = find(api, id).filter(|saved| saved.pushed.kind == Kind::Report) {
            let report =
                Cow::Owned(parsed(id, &saved.pushed.text).map_err(|error| refuse(&error))?);
            let authors = vec![saved.owner.clone()];
            return Ok(Named { report, saved: Some(saved), authors, is_generated: false });
        }
        if let Some((file, report)) = self.content.written.get(id) {
            let authors = vec![self.owner(file)];
            return Ok(Named {
                report: Cow::Borrowed(report),
                saved: None,
                authors,
                is_generated: false,
            });
        }
        let report = self.metrics().report(id).map_err(|error| refuse(&error))?;
        let is_generated = reports::catalogue().iter().all(|written| written.id != id);
        Ok(Named { is_generated, ..self.compiled(Cow::Borrowed(report)) })
    }

    /// Packs fill lines of shipped forms. A caller who may not read these still gets the form as it is shipped.
    pub async fn for_caller(&self, api: &Api, id: &str) -> Result<Named<'_>, Status> {
        let named = self.report(api, id)?;
        let is_extended =
            !named.authors.is_empty() && self.shipped.entries().iter().any(|it| it.id == id);
        if is_extended
            && matches!(
                check_use(api, &current(), &named, Use::Render).await,
                Err(Error::Denied(_))
            )
        {
            return Ok(self.compiled(Cow::Borrowed(
                self.shipped.report(id).map_err(|error| refuse(&error))?,
            )));
        }
        Ok(named)
    }

    /// The arguments of `metrics(...)` as a report and its parameters.
    pub(super) fn question(&self, given: &Given) -> Result<(Named<'_>, Given), Status> {
        let (report, given) = self.metrics().query(given).map_err(|error| refuse(&error))?;
        Ok((self.compiled(Cow::Owned(report)), given))
    }

    fn compiled<'a>(&self, report: Cow<'a, Report>) -> Named<'a> {
        let authors = report.site_files().iter().map(|file| self.owner(file)).collect();
        Named { report, saved: None, authors, is_generated: true }
    }

    fn owner(&self, file: &str) -> String {
        self.packs.installed.get(pack_of(file)).map_or_default(|pack| pack.owner.clone())
    }
}

pub(super) fn pack_of(file: &str) -> &str {
    file.split_once('/').map_or(file, |(pack, _)| pack)
}

/// Those that the caller may see.
pub(super) fn saved_reports(api: &Api) -> Vec<Report> {
    let reports = kept(api).into_iter().filter(|(_, saved)| saved.pushed.kind == Kind::Report);
    reports.filter_map(|(name, saved)| parsed(&name, &saved.pushed.text).ok()).collect()
}
