//! Field work for the demo's console: a battery and a home that wait, and fall risks that a caseworker has checked.

use super::demo_scores::{WATCH, append, reading};
use client::{Client, rpc};
use proto::hearth::{ListTasksRequest, StepTaskRequest};

/// How many tasks get an outcome. The console hides a band with fewer than ten.
const CHECKED: usize = 12;

/// `detector` is in a home without an open case. No rule watches heat, so only the model notices it.
pub(super) async fn prepare(client: &Client, detector: &str) -> anyhow::Result<()> {
    append(client, vec![reading(WATCH, "battery", 4.0), reading(detector, "temperature", 52.0)])
        .await?;

    let request = ListTasksRequest {
        list: "open".to_owned(),
        kind: "fall_prevention".to_owned(),
        ..ListTasksRequest::default()
    };
    let tasks = rpc!(client, tasks_client.list(request)).await?.tasks;
    // The most urgent stay on the list.
    for (at, task) in tasks.into_iter().rev().take(CHECKED).enumerate() {
        let (step, note) = if at % 3 == 0 {
            ("not_confirmed", "步态平稳，家中无明显隐患")
        } else {
            ("confirmed", "卫生间无扶手，已建议加装")
        };
        let request = StepTaskRequest {
            task_id: task.task_id,
            step: step.to_owned(),
            note: note.to_owned(),
            actor: "网格员".to_owned(),
        };
        rpc!(client, tasks_client.step(request)).await?;
    }
    Ok(())
}
