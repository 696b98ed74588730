//! Portraits over Flight, asked by many clients at once.

use benches::resident_key;
use futures::future::try_join_all;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use std::time::{Duration, Instant};

const CLIENTS: u32 = 200;

/// One line of a table. Each client has its own connection, to the nodes in turn, and asks once in `every` or as
/// soon as it has its answer.
pub(super) async fn line(
    nodes: &[String],
    homes: u32,
    every: Duration,
    span: Duration,
) -> anyhow::Result<String> {
    let client = |(number, address): (u32, &String)| {
        let address = format!("http://{address}");
        tokio::spawn(async move {
            let mut client = flight_client::Client::connect(&address).await?;
            let (mut dice, mut took) = (ChaCha8Rng::seed_from_u64(number.into()), Vec::new());
            let until = Instant::now() + span;
            let mut due = Instant::now() + every * number / CLIENTS;
            while due < until {
                tokio::time::sleep_until(due.into()).await;
                let answered = client.portrait(&resident_key(dice.random_range(0..homes))).await?;
                anyhow::ensure!(answered.batches.len() == 1, "a portrait is one batch");
                took.push(due.elapsed().as_secs_f64() * 1e3);
                due = (due + every).max(Instant::now());
            }
            Ok(took)
        })
    };
    let all = try_join_all((0..CLIENTS).zip(nodes.iter().cycle()).map(client)).await?;
    let mut took = all.into_iter().collect::<anyhow::Result<Vec<_>>>()?.concat();
    took.sort_unstable_by(f64::total_cmp);
    let [p50, p95] = [50, 95].map(|share| took[took.len() * share / 100]);
    let rate = took.len() as f64 / span.as_secs_f64();
    Ok(format!("| {CLIENTS} clients, each every {every:?} | {rate:.0} | {p50:.1} | {p95:.1} |\n"))
}
