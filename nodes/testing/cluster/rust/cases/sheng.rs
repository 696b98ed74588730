//! Grandma Sheng: three gas readings are one case, told to family and centre at once, worked on to the
//! replaced pipe, and to be seen wherever people look.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Process, Shape, eventually, time_limit};
use crate::support::notifier::Notifier;
use crate::support::people::{place, relate, settle};
use crate::support::tables::rows;
use client::alerts_client;
use proto::hearth::{ActRequest, Alert, ListAlertsRequest, WatchAlertsRequest};
use std::time::{Duration, Instant};

/// From the third reading to the alert at whoever watches. At full load the bench says.
const TOLD_WITHIN: Duration = Duration::from_secs(1);

async fn act(node: &Process, id: &str, step: (&str, &str), more: ActRequest) -> Alert {
    let (action, actor) = step;
    let request = ActRequest {
        alert_id: id.to_owned(),
        action: action.to_owned(),
        actor: actor.to_owned(),
        action_id: format!("sheng-{action}"),
        ..more
    };
    alerts_client(node.channel()).act(request).await.unwrap().into_inner()
}

/// The kinds in the report on times kept, for a region.
async fn sla(cluster: &Cluster, region: &str) -> Result<Vec<String>, String> {
    let region = format!("region={region}");
    let args = [
        "report",
        "render",
        "alert-sla",
        "--language",
        "en",
        "--as",
        "md",
        "--out",
        "-",
        "--param",
    ];
    let report = cluster.run(&[&args[..], &[region.as_str()]].concat()).await;
    let page = String::from_utf8(report.stdout).unwrap();
    if !report.status.success() {
        return Err(String::from_utf8(report.stderr).unwrap());
    }
    let lines = page.lines().filter(|line| line.starts_with('|') && line.contains("gas leak"));
    Ok(lines.map(|_| "gas_leak".to_owned()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_gas_readings_end_with_a_replaced_pipe() {
    let notifier = Notifier::started().await;
    let shape = Shape { outbox: notifier.settings(), ..Shape::default() };
    let cluster = Cluster::shaped(shape).await;
    settle(&cluster.nodes[0], 1..2).await;
    place(&cluster.nodes[0], 1, "990101001001").await;
    relate(&cluster.nodes[0], "r1", "daughter", "child", true).await;
    relate(&cluster.nodes[0], "r1", "son", "child", false).await;
    let client = cluster.client();
    let follower = &cluster.nodes[cluster.follower().await];
    let watch = WatchAlertsRequest::default();
    let mut watched = alerts_client(follower.channel()).watch(watch).await.unwrap().into_inner();
    for n in 1..=2 {
        client.append(vec![reading("kit", &format!("g{n}"), "gas1", "gas", 9.0)]).await.unwrap();
    }
    let begun = Instant::now();
    client.append(vec![reading("kit", "g3", "gas1", "gas", 12.0)]).await.unwrap();
    let told = watched.message().await.unwrap().unwrap();
    let took = begun.elapsed();
    println!("third reading sent to alert seen on a follower: {took:?}");
    assert!(took <= time_limit(TOLD_WITHIN), "the alert took {took:?}");
    assert_eq!(
        (told.kind.as_str(), told.level, told.work.as_str()),
        ("gas_leak", 3, "l1_notified")
    );
    assert_eq!(told.evidence, ["g1", "g2", "g3"]);
    client.append(vec![reading("kit", "g4", "gas1", "gas", 14.0)]).await.unwrap();

    let id = told.alert_id.as_str();
    let notices = notifier.wait_for(id, 2).await;
    let mut people: Vec<(&str, u64)> = notices
        .iter()
        .map(|each| {
            (each["recipient"]["person"].as_str().unwrap(), each["level"].as_u64().unwrap())
        })
        .collect();
    people.sort_unstable();
    assert_eq!(people, [("centre", 3), ("daughter", 1)]);
    let daughters = notices.iter().find(|each| each["level"] == 1).unwrap();
    assert!(daughters.get("dwelling_id").is_none(), "a relative needs no address: {daughters}");

    let plain = ActRequest::default;
    act(follower, id, ("ack", "centre"), plain()).await;
    let sent = ActRequest { assignee: "gas company".to_owned(), ..plain() };
    act(follower, id, ("dispatch", "centre"), sent).await;
    act(follower, id, ("arrive", "gas company"), plain()).await;
    let found = ActRequest {
        note: "the hose was worn".to_owned(),
        outcome: "pipe_replaced".to_owned(),
        reference: "photo-1".to_owned(),
        ..plain()
    };
    act(follower, id, ("feedback", "gas company"), found).await;
    act(follower, id, ("verify", "centre"), plain()).await;
    let handled = ActRequest { outcome: "handled".to_owned(), ..plain() };
    let closed = act(follower, id, ("close", "centre"), handled).await;
    assert_eq!((closed.work.as_str(), closed.outcome.as_str()), ("closed", "pipe_replaced"));
    assert!(closed.possible.contains(&"reopen".to_owned()), "{:?}", closed.possible);

    // One case, wherever one looks: gRPC, SQL, cockpit, command line, and the relatives' telephones.
    let index = cluster.same_state().await;
    for node in &cluster.nodes {
        let mut alerts = alerts_client(node.channel());
        let all = alerts.list(ListAlertsRequest::default()).await.unwrap().into_inner().alerts;
        assert_eq!(all.len(), 1);
        node.wait_recorded(index).await;
        let sql =
            "SELECT outcome, closed_as, state, level::VARCHAR, array_to_string(evidence, ' '),
            (ack_ts <= dispatch_ts AND dispatch_ts <= arrive_ts AND arrive_ts <= closed_ts)::VARCHAR
            FROM alert";
        let row = rows(node, index, sql).await;
        assert_eq!(row, [["pipe_replaced", "handled", "closed", "3", "g1 g2 g3 g4", "true"]]);
        let sla = "SELECT alerts::VARCHAR, closed::VARCHAR, ack_in_time::VARCHAR FROM v_alert_sla";
        assert_eq!(rows(node, index, sla).await, [["1", "1", "1.0"]]);
    }
    // By any code that the case's community lies in, the street's own of twelve digits among them.
    for region in [
        "",
        "990101001000",
        "990101001001",
        "990101001",
        "990101000000",
        "990101",
        "990100000000",
        "990000000000",
    ] {
        assert_eq!(sla(&cluster, region).await.unwrap(), ["gas_leak"], "{region}");
    }
    for unknown in ["990101002000", "990101010000", "990102000000", "980000000000"] {
        assert!(sla(&cluster, unknown).await.unwrap_err().contains(unknown));
    }
    let (status, page) = follower.get("/v1/alerts").await;
    assert!(status == 200 && page.contains("\"pipe_replaced\""), "{status} {page}");
    let shown = cluster.run(&["alert", "show", id]).await;
    let shown = String::from_utf8(shown.stdout).unwrap();
    assert!(shown.contains("pipe_replaced") && shown.contains("daughter (child)"), "{shown}");
    let last = eventually("the daughter hears that it is over", async || {
        let notices = notifier.wait_for(id, 3).await;
        notices
            .into_iter()
            .find(|each| each["what"] == "closed" && each["recipient"]["person"] == "daughter")
    })
    .await;
    assert_eq!(last["state"], "closed");
}
