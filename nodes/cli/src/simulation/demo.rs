//! `hearth demo`: the whole job on a small simulated district, on three nodes of this machine.

use client::rpc;
use schema::sql::literal;

use super::demo_wrist::Recording;
use super::simulate::{load_district, wait_recorded, write_district};
use super::{demo_check_in, demo_city, demo_scores, demo_subsidy, demo_tasks};
use crate::analytics::report;
use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use crate::ingestion::events::{Sent, send};
use crate::operations::dev::{DevArgs, DevCluster};
use crate::residents::portrait;
use crate::signals::told_to_stop;
use crate::terminal::output::Failure;
use clap::Args;
use client::Client;
use futures::{TryStreamExt as _, stream};
use proto::hearth::{ActRequest, Alert, ImportRequest, ListAlertsRequest, SetIdentityRequest};
use replica::clock::now_us;
use reports::Language;
use simulate::office::{DirectoryEntry, citizens, directory};
use simulate::{District, Live, Plan};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Residents of the demo's district.
const PEOPLE: u32 = 2_000;
/// Names that are on their way into the vault at once.
const NAMES_AT_ONCE: usize = 32;
const MARKER: &str = ".hearth-demo";
/// A folder with all paths of one of these is an earlier demo's. Released programs wrote no marker.
const OWN_PATHS: [&[&str]; 3] =
    [&[MARKER], &["cluster/node1", "district/SHA256SUMS"], &["bucket", "city/node1"]];
const PAUSE: Duration = Duration::from_millis(100);
/// How long an alert may take to show: far more than it does.
const ALERT_WITHIN: Duration = Duration::from_secs(20);

#[derive(Debug, Args)]
pub(crate) struct DemoArgs {
    /// Ends with status 0 after the tour
    #[arg(long)]
    pub(super) once: bool,
    /// Starts three districts and their city instead, with TLS and sign-in. It takes 32 ports
    #[arg(long)]
    city: bool,
    /// The folder with `ballista-scheduler` and `ballista-executor`; without them the city has only DuckDB
    #[arg(long, value_name = "DIR", requires = "city", default_value = ".native/ballista/bin")]
    pub(super) ballista: PathBuf,
    /// Where the cluster and the district are kept; an earlier demo there is deleted
    #[arg(long, default_value = ".data/demo")]
    pub(super) dir: PathBuf,
    /// The first node's gRPC port
    #[arg(long, default_value_t = 7400)]
    pub(super) base_port: u16,
    /// The random seed
    #[arg(long, default_value_t = 1)]
    pub(super) seed: u64,
    /// The folder with umafall/wrist.csv.gz; without that file a golden window of the model is streamed
    #[arg(long, env = "HEARTH_DATA", default_value = "../shared/data")]
    data: PathBuf,
}

impl DemoArgs {
    /// A signal is the usual end, except of a tour that was to end by itself.
    pub(super) fn interrupted(&self) -> anyhow::Result<()> {
        anyhow::ensure!(!self.once, "the demo was stopped before its end");
        Ok(())
    }
}

/// The parts that every step of the tour uses.
struct Tour {
    client: Client,
    remote: Remote,
    live: Live,
    sent: Sent,
}

pub(crate) async fn run(args: DemoArgs) -> anyhow::Result<()> {
    if args.dir.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        if !OWN_PATHS.iter().any(|all| all.iter().all(|it| args.dir.join(it).exists())) {
            let advice =
                "has other files than a demo's, which would be deleted: name another --dir";
            return Err(Failure::usage(format!("{} {advice}", args.dir.display())).into());
        }
        std::fs::remove_dir_all(&args.dir)?;
    }
    std::fs::create_dir_all(&args.dir)?;
    std::fs::write(args.dir.join(MARKER), "")?;
    if args.city {
        return Box::pin(demo_city::run(&args)).await;
    }
    println!("Starting three nodes with a simulated district of {PEOPLE} older people...");
    let mut dev = DevArgs::local(3, args.dir.join("cluster"), args.base_port);
    demo_check_in::connect_platform(&mut dev, &args.dir).await?;
    let cluster = DevCluster::start(&dev).await?;
    let outcome = tokio::select! {
        outcome = Box::pin(tour(&args, &cluster)) => outcome,
        () = told_to_stop() => args.interrupted(),
    };
    cluster.stop().await;
    outcome
}

pub(crate) fn step(what: &str) {
    println!("\n== {what}");
}

async fn tour(args: &DemoArgs, cluster: &DevCluster) -> anyhow::Result<()> {
    let (remote, client) = (Remote::at(cluster.addresses()), cluster.client()?);
    let plan =
        Plan { people: PEOPLE, days: 0, seed: args.seed, homes_monitored: 0.2, ..Plan::default() };
    // The registers are of this midnight, and life goes on from now.
    let plan = Plan { miniature: true, ..plan }.until(Plan::date_at(now_us()));
    let district_dir = args.dir.join("district");
    write_district(&plan, &district_dir)?;
    load_district(&district_dir, &remote).await?;
    let district = Arc::new(District::generate(&plan)?);
    store_names(&client, &district).await?;
    import_doubtful_row(&client, &district).await?;
    // At a faster pace, windows and rules would see what no home does.
    let live = Live::new(district, now_us(), 1.0)?;
    let mut tour = Tour { client, remote, live, sent: Sent::default() };

    let [leaky, home] = [0, 1].map(|at| tour.live.lone_dwellings().nth(at).unwrap_or_default());
    let resident = resident_of(&tour.remote, &home).await?;
    demo_scores::show_models(&tour.client, &tour.remote, (&home, &resident)).await?;
    step("Alarms and benefits");
    let alert = gas_leak(&mut tour, &leaky).await?;
    let detector = alert.devices.first().cloned().unwrap_or_default();
    follow(&tour, alert).await?;
    demo_check_in::show(&tour.client, &tour.remote, &home, &Recording::of_a_fall(&args.data)?)
        .await?;
    demo_subsidy::run(&tour.client, &district_dir).await?;
    demo_tasks::prepare(&tour.client, &detector).await?;
    crate::models::shipped::challenge(&tour.client).await?;
    write_files(args, &tour, &resident).await?;
    where_to_look(cluster, args);
    if args.once {
        return Ok(());
    }
    println!("\nSensor events go on until you stop this with Ctrl-C.");
    loop {
        let mut batch: Vec<_> = tour.live.due(now_us()).map(Into::into).collect();
        send(&tour.client, &mut batch, &mut tour.sent).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn store_names(client: &Client, district: &District) -> anyhow::Result<()> {
    let store = |(key, it): (String, DirectoryEntry)| async move {
        let request = SetIdentityRequest {
            key,
            name: Some(it.name),
            phones: vec![it.phone],
            document: it.number,
            ..SetIdentityRequest::default()
        };
        rpc!(client, people_client.set_identity(request)).await?;
        anyhow::Ok(())
    };
    let mut entries = directory(district).into_iter().map(Ok);
    // The first name makes the vault's key.
    stream::iter(entries.next()).try_for_each(store).await?;
    stream::iter(entries).try_for_each_concurrent(NAMES_AT_ONCE, store).await
}

/// A known citizen number under another name, which waits for somebody's review.
async fn import_doubtful_row(client: &Client, district: &District) -> anyhow::Result<()> {
    let row = citizens(district).into_iter().find(|it| it.died.is_none());
    let row = row.map_or_default(|it| format!("欧阳秋萍,{}", it.number));
    let (file, data) = ("花名册.csv".to_owned(), format!("姓名,身份证号\n{row}").into_bytes());
    let request = stream::iter([ImportRequest { file, data, options: None }]);
    let mut responses = rpc!(client, imports_client.import(request)).await?;
    while responses.message().await?.is_some() {}
    Ok(())
}

pub(super) async fn resident_of(remote: &Remote, dwelling: &str) -> anyhow::Result<String> {
    let sql = format!(
        "SELECT resident_key FROM resident JOIN household USING (household_id) WHERE status = 'living' AND dwelling_id = {}",
        literal(dwelling)
    );
    first_value(remote, &sql).await
}

/// The first cell of a query's answer, as text.
pub(crate) async fn first_value(remote: &Remote, sql: &str) -> anyhow::Result<String> {
    let answered = connect(remote).await?.query(sql).await.map_err(|error| failure(&error))?;
    let key = answered
        .batches
        .first()
        .filter(|batch| batch.num_rows() > 0)
        .map(|batch| batch.column(0).clone());
    let key = key.ok_or_else(|| anyhow::anyhow!("no row for {sql}"))?;
    Ok(arrow::util::display::array_value_to_string(&key, 0)?)
}

/// Three gas readings, one after the other, and the one alert that they make.
async fn gas_leak(tour: &mut Tour, dwelling: &str) -> anyhow::Result<Alert> {
    let readings = tour.live.gas_leak(dwelling, now_us())?;
    let (mut begun, mut clean) = (Instant::now(), readings[2].clone());
    for reading in readings {
        begun = Instant::now();
        send(&tour.client, &mut vec![reading.into()], &mut tour.sent).await?;
    }
    let alert = wait_for_case(&tour.client, "gas_leak", dwelling, |_| true).await?;
    println!(
        "  gas      three readings open one case within {} ms; staff handle and close it",
        begun.elapsed().as_millis()
    );
    // A closed case opens again while its detector still reports gas.
    clean.event_id.push_str(":clean");
    (clean.value, clean.event_time_us, clean.seq) = (0.0, now_us(), clean.seq + 1);
    send(&tour.client, &mut vec![clean.into()], &mut tour.sent).await?;
    Ok(alert)
}

pub(crate) async fn wait_for_case(
    client: &Client,
    kind: &str,
    dwelling: &str,
    is_ready: impl Fn(&Alert) -> bool,
) -> anyhow::Result<Alert> {
    let begun = Instant::now();
    loop {
        let listed = rpc!(client, alerts_client.list(ListAlertsRequest::default())).await?;
        let mut found = listed
            .alerts
            .into_iter()
            .filter(|alert| alert.kind == kind && alert.dwelling_id == dwelling && is_ready(alert));
        if let Some(alert) = found.next() {
            return Ok(alert);
        }
        anyhow::ensure!(
            begun.elapsed() < ALERT_WITHIN,
            "no alert within {} s",
            ALERT_WITHIN.as_secs()
        );
        tokio::time::sleep(PAUSE).await;
    }
}

/// What people do about it, to the end.
async fn follow(tour: &Tour, alert: Alert) -> anyhow::Result<()> {
    let steps = [
        ("ack", "值班员", "", ""),
        ("dispatch", "值班员", "已派燃气公司和网格员上门", ""),
        ("arrive", "网格员", "", ""),
        ("feedback", "网格员", "软管老化，已更换", "handled"),
        ("verify", "值班员", "复测正常", ""),
        ("close", "值班员", "", "handled"),
    ];
    for (action, actor, note, outcome) in steps {
        // Otherwise the console would show response times of no time at all.
        if ["ack", "arrive"].contains(&action) {
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
        let request = ActRequest {
            alert_id: alert.alert_id.clone(),
            action: action.to_owned(),
            actor: actor.to_owned(),
            note: note.to_owned(),
            outcome: outcome.to_owned(),
            action_id: format!("demo-{action}"),
            ..ActRequest::default()
        };
        rpc!(tour.client, alerts_client.act(request)).await?;
    }
    Ok(())
}

/// Writes a resident's portrait and a report into the demo's folder.
async fn write_files(args: &DemoArgs, tour: &Tour, resident: &str) -> anyhow::Result<()> {
    let sheet = portrait::sheet(&tour.client, resident, Language::Zh).await?;
    std::fs::write(args.dir.join("portrait.html"), sheet.html())?;
    wait_recorded(&tour.client).await?;
    for format in ["html", "xlsx"] {
        let file = report::render(
            ("hazard-funnel", false),
            &BTreeMap::new(),
            (format, "zh"),
            &tour.remote,
        )
        .await?;
        std::fs::write(args.dir.join(&file.name), &file.bytes)?;
    }
    Ok(())
}

fn where_to_look(cluster: &DevCluster, args: &DemoArgs) {
    step("Where to look");
    if let Some(first) = cluster.members().next() {
        println!("  console      http://{}/", first.http);
        println!("  gRPC         HEARTH_ADDR={}", cluster.addresses());
        println!("  Flight SQL   grpc://{}", first.flight);
    }
    println!("  files        a portrait, a report and the nodes' logs in {}", args.dir.display());
}
