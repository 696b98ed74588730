//! Delivers scheduled reports. Each delivery runs like a source: only on the leader, with the time of its last
//! edition as its position in the log.

use accounts_api::guard::{End, admit};
use authorization::api::now;
use authorization::caller::{current, within};
use config::ReportDelivery;
use futures::future::BoxFuture;
use http::HeaderMap;
use notify::Edition;
use operations_api::OperationsApi;
use registers::SourcePosition;
use reports::Audience;
use reports_api::files::from_warehouse;
use reports_api::library::Library;
use reports_api::rendering::parse_language;
use reports_api::report_access::plan;
use saved::{By, Schedule};
use sources::{Context, Error, Source};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tonic::Status;
use warehouse::Bucket;

const POLL_S: u32 = 2;
const RETRY_MAX: Duration = Duration::from_mins(5);
const FILE_MODE: u32 = 0o640;

pub fn start(
    api: &Arc<OperationsApi>,
    reports: &[ReportDelivery],
    buckets: &[Option<Arc<dyn Bucket>>],
) -> Vec<JoinHandle<()>> {
    let counters = api.ingest.sources.iter().skip(api.ingest.sources.len() - reports.len());
    let deliveries = reports.iter().zip(buckets);
    let tasks = deliveries.zip(counters).map(|((settings, bucket), counters)| {
        let delivery = Delivery {
            api: Arc::clone(api),
            settings: settings.clone(),
            bucket: bucket.clone(),
            has_rendered: false,
            failure: None,
        };
        let destination = ingest_api::source_intake::destination(&api.ingest);
        sources::spawn_one(&api.replica, counters, &destination, Box::new(delivery), POLL_S)
    });
    tasks.collect()
}

struct Delivery {
    api: Arc<OperationsApi>,
    settings: ReportDelivery,
    bucket: Option<Arc<dyn Bucket>>,
    has_rendered: bool,
    failure: Option<Failure>,
}

struct Failure {
    reason: String,
    at: Instant,
    pause: Duration,
}

impl Source for Delivery {
    fn read<'a>(&'a mut self, context: &'a Context) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            if let Some(failure) = self.failure.as_ref().filter(|it| it.at.elapsed() < it.pause) {
                return Err(failure.reason.clone().into());
            }
            let result = self.deliver_if_due(context).await;
            let pause = self.failure.take().map_or(Duration::from_secs(1), |last| last.pause * 2);
            self.failure = result.as_ref().err().map(|error| Failure {
                reason: error.to_string(),
                at: Instant::now(),
                pause: pause.min(RETRY_MAX),
            });
            result
        })
    }
}

impl Delivery {
    async fn deliver_if_due(&mut self, context: &Context) -> Result<(), Error> {
        let (zone, now_us) = (self.api.zone(), now(&self.api));
        let position = |at_us| SourcePosition {
            watermark: Some(zone.text(at_us)),
            ..SourcePosition::default()
        };
        let last = context.state().position.watermark;
        let Some(last_us) = last.and_then(|text| formats::cell::parse_time(&text, &zone)) else {
            // A new delivery starts with the next edition.
            return context
                .record(position(now_us - now_us % 1_000_000), schema::Text::default())
                .await;
        };
        let (schedule, since_us) = self.schedule()?;
        let due_us = schedule.until(now_us, &zone).filter(|due| *due > last_us.max(since_us));
        let Some(due_us) = due_us else {
            // A trial shows a wrong setting today instead of next month.
            if !self.has_rendered {
                self.render_as_recipient(now_us).await?;
                self.has_rendered = true;
            }
            return Ok(());
        };
        if !self.api.notifier.may_send() {
            return Err(Error::Failed(notify::HELD.to_owned()));
        }
        let refused = self.send(self.render_as_recipient(due_us).await?).await?;
        if refused.is_empty() {
            return context.record(position(due_us), schema::Text::default()).await;
        }
        let what = format!("the edition for {}", refused.join(", "));
        context.record_loss(position(due_us), refused.len() as u64, &what).await
    }

    /// The schedule, and the time from which it applies.
    fn schedule(&self) -> Result<(Schedule, i64), String> {
        let ReportDelivery { schedule, report, .. } = &self.settings;
        if let Some(text) = schedule {
            return Ok((text.parse::<Schedule>().map_err(|why| why.to_string())?, 0));
        }
        let state = self.api.replica.machine().read();
        let saved = state.saved().find(report, &By { name: String::new(), keeps_all: true });
        let own = saved.and_then(|saved| Some((saved.pushed.schedule?, saved.pushed_us)));
        own.ok_or_else(|| format!("{report} is not a saved report with a schedule: set schedule"))
    }

    /// The token passes the same checks as a request for the report, and is audited alike.
    async fn render_as_recipient(&self, at_us: i64) -> Result<Edition, String> {
        let mut headers = HeaderMap::new();
        if let Some(token) = self.settings.token()? {
            let value = format!("Bearer {token}").parse();
            headers.insert("authorization", value.map_err(|_| "token_file holds no token")?);
        }
        let rendered = async {
            let end = End { address: None, certificates: None };
            let caller = admit(&self.api.accounts, "GET /v1/reports/{id}", &headers, &end).await?;
            within(caller, Box::pin(self.render(at_us))).await
        };
        Box::pin(rendered).await.map_err(|status| status.message().to_owned())
    }

    async fn render(&self, at_us: i64) -> Result<Edition, Status> {
        let ReportDelivery { name, report, parameters, format, language, to, .. } = &self.settings;
        let library = Library::of(&self.api)?;
        let named = library.for_caller(&self.api, report).await?;
        let local: String = self.api.zone().text(at_us).chars().take(19).collect();
        let mut given = parameters.clone();
        given.insert("language".to_owned(), language.clone());
        // Readers of aggregates cannot choose a moment.
        let plan = plan(&self.api, &current(), &named).await?;
        if matches!(plan.audience, Audience::All) {
            given.entry(reports::KNOWN_AT.to_owned()).or_insert_with(|| local.clone());
        }
        let file = from_warehouse(&self.api, report, &given, format).await?;
        if file.left_out > 0 && !parameters.contains_key("rows") {
            let reason =
                format!("{} rows would be left out: set the parameter rows", file.left_out);
            return Err(Status::failed_precondition(reason));
        }
        let title = named.report.title.of(parse_language(language)?);
        let mut title = format!("{title} {}", local.replace('T', " "));
        // CSV has no place for them.
        for warning in file.warnings.iter().filter(|_| format == "csv") {
            tracing::warn!(edition = name, warning, "a report was made from doubtful inputs");
            title = format!("{title}; {warning}");
        }
        Ok(Edition {
            file_name: format!("{name}-{}.{format}", local.replace(':', "")),
            title,
            content_type: file.content_type,
            bytes: file.bytes,
            to: to.clone(),
        })
    }

    /// Returns the recipients who did not get it.
    async fn send(&self, edition: Edition) -> Result<Vec<String>, String> {
        if let Some(folder) = &self.settings.folder {
            let path = folder.join(&edition.file_name);
            let written = sources::replace_file(&path, &edition.bytes, FILE_MODE).await;
            return written
                .map(|()| Vec::new())
                .map_err(|error| format!("{}: {error}", path.display()));
        }
        let (bucket, notifier) = (self.bucket.clone(), Arc::clone(&self.api.notifier));
        let channel = self.settings.channel.clone().unwrap_or_default();
        let sent = tokio::task::spawn_blocking(move || match bucket {
            Some(bucket) => bucket
                .put(&edition.file_name, edition.bytes)
                .map(|()| Vec::new())
                .map_err(|error| error.to_string()),
            None => notifier.send_edition(&channel, &edition),
        });
        sent.await.map_err(|error| error.to_string())?
    }
}
