//! The state and the counts of every source, and their way into the log.

use crate::IngestApi;
use crate::source_texts;
use metrics::Scrape;
use mqtt::Figure;
use proto::hearth::{SourcePartition, SourceStatus};
use registers::{SourceProgress, SourceState};
use schema::Text;
use state::{Command, State};
use std::sync::Arc;
use std::time::Duration;

/// A node that is killed loses the counts of this time, and Kafka records of this time come again as duplicates.
const RECORD_EVERY: Duration = Duration::from_secs(1);
/// A source that has worked is failing after so many messages in a row that gave nothing.
const FAILURES_MAX: u64 = 10;

pub(super) struct Entry {
    pub(super) name: String,
    transport: &'static str,
    figure: Arc<Figure>,
    is_added: bool,
    /// Why this node cannot run it.
    error: Option<Text>,
}

pub(super) fn configured(api: &IngestApi) -> impl Iterator<Item = Entry> {
    let entry = |figure: &Arc<Figure>, transport| Entry {
        name: figure.name.clone(),
        transport,
        figure: Arc::clone(figure),
        is_added: false,
        error: None,
    };
    let sources = api.sources.iter().map(move |it| {
        entry(&it.intake, api.configured.transport_of(&it.intake.name).unwrap_or("report"))
    });
    // A configuration may give a broker and a source the same name.
    sources.chain(api.mqtt.iter().map(move |figure| match entry(figure, "mqtt") {
        it if api.configured.names().any(|name| *name == it.name) => {
            Entry { name: format!("mqtt:{}", it.name), ..it }
        }
        it => it,
    }))
}

fn entries(api: &IngestApi) -> Vec<Entry> {
    let added = api.senders.all().into_iter().map(|it| Entry {
        name: it.counters.intake.name.clone(),
        transport: it.opened.as_ref().map_or("", |it| it.intake.protocol),
        figure: Arc::clone(&it.counters.intake),
        is_added: true,
        error: it.opened.as_ref().err().cloned(),
    });
    configured(api).chain(added).collect()
}

/// `write` makes a string of an error: [`Text::encode`] for a response that is rendered, or else its English.
pub fn all(api: &IngestApi, state: &State, write: fn(&Text) -> String) -> Vec<SourceStatus> {
    let has_leader = api.replica.raft().leadership().borrow().is_some();
    let status = |Entry { name, transport, is_added, error, .. }| {
        let known = state.registers().sources.get(&name);
        let progress = state.registers().sources.progress.get(&name).cloned().unwrap_or_default();
        let (failures, has_worked) =
            (progress.failures_in_a_row, progress.stored + progress.duplicates > 0);
        let is_unread = ["http", "mqtt", "kafka"].contains(&transport)
            && failures >= if has_worked { FAILURES_MAX } else { 1 };
        let unread = || source_texts::source_not_understood(&name);
        let error = error
            .or(Some(known.error).filter(|it| !it.is_empty()))
            .or_else(|| is_unread.then(unread));
        let is_read =
            has_leader && if transport == "http" { has_worked } else { known.changed_us != 0 };
        let partitions = progress.partitions.into_iter().flat_map(|it| it.all);
        SourceStatus {
            state: if error.is_some() {
                "failing"
            } else if is_read {
                "ok"
            } else {
                "waiting"
            }
            .to_owned(),
            error: write(&error.unwrap_or_default()),
            name,
            watermark: known.position.watermark.unwrap_or_default(),
            changed_us: known.changed_us,
            transport: transport.to_owned(),
            is_added,
            received: progress.received,
            stored: progress.stored,
            duplicates: progress.duplicates,
            not_understood: progress.not_understood,
            wrong_signatures: progress.wrong_signatures,
            over_limit: progress.over_limit,
            last_received_us: progress.last_received_us,
            lag_ms: progress.lag_ms,
            partitions: partitions
                .map(|it| SourcePartition {
                    topic: it.topic,
                    partition: it.number as u32,
                    next_offset: it.next_offset,
                    lag: it.lag,
                })
                .collect(),
        }
    };
    entries(api).into_iter().map(status).collect()
}

pub fn expose(api: &IngestApi, scrape: &mut Scrape) {
    let added = api.senders.all();
    for counters in api.sources.iter().chain(added.iter().map(|it| &it.counters)) {
        counters.expose(scrape);
    }
    for broker in entries(api).iter().filter(|it| it.transport == "mqtt") {
        broker.figure.expose(scrape);
    }
    let sources = all(api, &api.replica.machine().read(), Text::to_string);
    for it in sources {
        scrape.integer("hearth_source_failing", &[&it.name], u64::from(!it.error.is_empty()));
        for (outcome, count) in [
            ("received", it.received),
            ("stored", it.stored),
            ("duplicate", it.duplicates),
            ("not_understood", it.not_understood),
            ("wrong_signature", it.wrong_signatures),
            ("over_limit", it.over_limit),
        ] {
            scrape.integer("hearth_source_items_total", &[&it.name, outcome], count);
        }
        if let Some(lag_ms) = it.lag_ms {
            scrape.integer("hearth_source_lag_seconds", &[&it.name], lag_ms / 1_000);
        }
        for (of, lag) in it.partitions.iter().filter_map(|of| Some((of, of.lag?))) {
            scrape.integer(
                "hearth_source_lag_records",
                &[&it.name, &of.topic, &of.partition.to_string()],
                lag,
            );
        }
    }
}

/// Writes this node's counts to the log, and the health of its MQTT connections.
pub(super) async fn record(api: Arc<IngestApi>) {
    loop {
        tokio::time::sleep(RECORD_EVERY).await;
        let commands = entries(&api).into_iter().flat_map(|entry| news(&api, entry)).flatten();
        let proposals = commands.map(|it| propose(&api, api.replica.encode(&it)));
        futures::future::join_all(proposals).await;
    }
}

/// The same bytes count once, however often they are proposed.
async fn propose(api: &IngestApi, command: Vec<u8>) {
    while api.replica.propose_bytes(command.clone()).await.is_err() {
        tokio::time::sleep(RECORD_EVERY).await;
    }
}

fn news(
    api: &IngestApi,
    Entry { name, transport, figure, error, .. }: Entry,
) -> [Option<Command>; 2] {
    let (is_leader, changed_us) = (api.replica.raft().is_leader(), api.replica.raft().now_us());
    let state = api.replica.machine().read();
    let known = state.registers().sources.get(&name);
    // An HTTP source has no connection, so it is healthy once this node can run it.
    let health = if transport == "http" { Some(Ok(())) } else { figure.health.lock().clone() };
    let error = error.or_else(|| Some(health?.err().unwrap_or_default()));
    let error = error.filter(|it| is_leader && (known.changed_us == 0 || *it != known.error));
    let health = error.map(|error| Command::RecordSource {
        name: name.clone(),
        state: SourceState { error, changed_us, ..known }.into(),
    });
    let progress = std::mem::take(&mut *figure.unrecorded.lock());
    let progress = Some(progress).filter(|it| *it != SourceProgress::default());
    [health, progress.map(|it| Command::RecordSourceProgress { name, progress: it.into() })]
}
