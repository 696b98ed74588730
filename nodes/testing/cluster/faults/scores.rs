//! A live model under the faults. Just before each fault one more home has gas in the air; in the end each of
//! these has one case from the model, and every stored score is what a fresh call gives.

use crate::cluster::{Cluster, PATIENCE};
use crate::load::number;
use client::Client;
use config::Config;
use proto::hearth::{Event, ScoreRequest};
use schema::table::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

const MODEL: &str = "home_hazard";
/// Further rounds have no leak.
const HOMES: u64 = 256;

#[derive(Debug)]
pub(crate) struct Scores {
    client: Client,
    leaks: u64,
}

fn reading(home: u64, percent: f64) -> Event {
    Event {
        event_id: format!("{home}-{percent}"),
        source: "scored".to_owned(),
        device_id: format!("detector{home}"),
        kind: "gas".to_owned(),
        event_time_us: replica::clock::now_us(),
        value: Some(percent),
        ..Event::default()
    }
}

/// The shipped model, changed so that gas alone opens a case.
fn write_package(to: &Path) {
    let zoo = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../models/zoo");
    models::Package::read_dir(zoo.join("home_hazard_4")).unwrap().write_dir(to).unwrap();
    let file = to.join("manifest.toml");
    let mut manifest: toml::Table = std::fs::read_to_string(&file).unwrap().parse().unwrap();
    let alert: toml::Table =
        "kind = 'scored_gas'\nseverity = 'major'\nmin_score = 0.5".parse().unwrap();
    manifest["alert"] = alert.into();
    std::fs::write(file, manifest.to_string()).unwrap();
}

/// Waits until a query gives this number.
async fn reaches(cluster: &Cluster, sql: &str, expected: u64) -> Result<(), String> {
    let begun = Instant::now();
    loop {
        match number(cluster.node(1), "linearizable", sql).await {
            Some(found) if found as u64 == expected => return Ok(()),
            found if begun.elapsed() > PATIENCE => {
                return Err(format!("{sql}: {found:?}, not {expected}"));
            }
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}

impl Scores {
    /// Activates the model on an open cluster, and waits until every home has a low score.
    pub(crate) async fn start(cluster: &Cluster) -> Self {
        let configs =
            cluster.nodes.iter().map(|node| Config::read(&node.home.join("node.toml")).unwrap());
        let addresses = configs.map(|it| it.listen.grpc.to_string()).collect::<Vec<_>>().join(",");
        let package = cluster.node(1).home.join("package");
        write_package(&package);
        for words in [
            &["push", package.to_str().unwrap(), "--author", "li"][..],
            &["approve", MODEL, "4", "--actor", "wang"],
            &["activate", MODEL, "4", "--actor", "wang"],
        ] {
            let mut command = std::process::Command::new(launcher::program());
            let output =
                command.arg("model").args(words).env("HEARTH_ADDR", &addresses).output().unwrap();
            assert!(output.status.success(), "{output:?}");
        }
        for (table, prefixes) in [("dwelling", &["home"][..]), ("device", &["detector", "home"])] {
            let row = |home| {
                let mut row: Vec<_> =
                    prefixes.iter().map(|it| Cell::text(format!("{it}{home}"))).collect();
                row.resize(schema::civil::table(table).unwrap().columns.len(), Cell::Null);
                row
            };
            let rows: Vec<_> = (0..HOMES).map(row).collect();
            cluster.node(1).flight().ingest_rows(table, &rows).await.unwrap();
        }
        reaches(cluster, "SELECT count(DISTINCT entity) FROM score", HOMES).await.unwrap();
        Self { client: Client::new(&addresses).unwrap(), leaks: 0 }
    }

    pub(crate) async fn leak(&mut self) {
        if self.leaks < HOMES {
            self.client
                .append(vec![reading(self.leaks, 14.0 + self.leaks as f64 / 10.0)])
                .await
                .unwrap();
            self.leaks += 1;
        }
    }

    pub(crate) async fn check(&self, cluster: &Cluster) -> Result<(), String> {
        for counted in ["DISTINCT dwelling_id", "*"] {
            reaches(
                cluster,
                &format!("SELECT count({counted}) FROM alert WHERE kind = 'scored_gas'"),
                self.leaks,
            )
            .await?;
        }
        let mut fresh = Vec::new();
        for home in 0..HOMES {
            let request = ScoreRequest {
                model: MODEL.to_owned(),
                entity: format!("home{home}"),
                ..ScoreRequest::default()
            };
            let answer = self.client.call(|channel| {
                let mut request = tonic::Request::new(request.clone());
                request.metadata_mut().insert("hearth-read", "linearizable".parse().unwrap());
                async move { client::scores_client(channel).score(request).await }
            });
            fresh.push(format!(
                "('home{home}', {:e})",
                answer.await.map_err(|it| it.to_string())?.into_inner().score
            ));
        }
        let agreeing = format!(
            "SELECT count(*) FROM (SELECT entity, arg_max(score, (log_index, seq)) AS stored FROM score GROUP BY entity) \
             JOIN (VALUES {}) fresh(entity, score) USING (entity) WHERE abs(stored - score) < 1e-6",
            fresh.join(", ")
        );
        reaches(cluster, &agreeing, HOMES).await
    }
}
