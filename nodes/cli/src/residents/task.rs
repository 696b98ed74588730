//! `hearth task`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use crate::terminal::paging;
use clap::{Args, Subcommand};
use client::{Client, rpc, tasks_client};
use proto::hearth::{
    GetTaskRulesRequest, ListTasksRequest, SetTaskRulesRequest, StepTaskRequest, Task,
};
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(crate) struct TaskArgs {
    #[command(subcommand)]
    command: TaskCommand,
    /// Who works, on a cluster without sign-in
    #[arg(long, global = true, actor_or_user = "")]
    actor: String,
    #[command(flatten)]
    remote: Remote,
}

#[derive(Debug, Subcommand)]
enum TaskCommand {
    /// Lists tasks, the most needed first
    List(Filter),
    /// Takes, releases or postpones a task, or closes it with an outcome
    Do {
        /// take, release, postpone, confirmed, not_confirmed, done or declined
        step: String,
        /// The task's id
        task: String,
        /// What was done
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Prints the rules that create tasks, or replaces them
    Rules {
        /// A TOML file with a higher version
        #[arg(long)]
        set: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
struct Filter {
    /// today, open or closed
    #[arg(default_value = "today")]
    list: String,
    /// A role, or all; by default your own
    #[arg(long, default_value = "")]
    role: String,
    /// A region's code, or its beginning
    #[arg(long, default_value = "")]
    region: String,
    /// Only the tasks of this rule
    #[arg(long, default_value = "")]
    kind: String,
    /// The key of a resident, home, device or organisation
    #[arg(long, default_value = "")]
    about: String,
    /// The most rows; 0 lists all
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

async fn list(client: &Client, filter: Filter, actor: String) -> anyhow::Result<Vec<Task>> {
    let Filter { list, role, region, kind, about, limit } = filter;
    let asked = &ListTasksRequest { list, role, region, kind, about, actor, ..Default::default() };
    let pages = paging::collect(client, limit, 500, |channel, behind, limit| async move {
        let is_first = behind.is_empty();
        let page = tasks_client(channel)
            .list(ListTasksRequest { limit, behind, ..asked.clone() })
            .await?
            .into_inner();
        if is_first {
            eprintln!(
                "{} open, {} overdue; you closed {} today",
                page.open, page.overdue, page.closed_today
            );
        }
        Ok((page.tasks, page.behind, page.left_out))
    });
    let (tasks, left_out) = pages.await?;
    paging::say_left_out(left_out);
    Ok(tasks)
}

pub(crate) async fn run(args: TaskArgs) -> anyhow::Result<()> {
    let TaskArgs { command, actor, remote } = args;
    let client = remote.client()?;
    let tasks = match command {
        TaskCommand::List(filter) => list(&client, filter, actor).await?,
        TaskCommand::Do { step, task: task_id, note } => {
            let request = StepTaskRequest { task_id, step, note, actor };
            vec![rpc!(client, tasks_client.step(request)).await?]
        }
        TaskCommand::Rules { set: Some(file) } => {
            let request = SetTaskRulesRequest { text: crate::alerts::casework::read(&file)? };
            rpc!(client, tasks_client.set_rules(request)).await?;
            eprintln!("the task rules are in force");
            return Ok(());
        }
        TaskCommand::Rules { set: None } => {
            let request = GetTaskRulesRequest {};
            print!("{}", rpc!(client, tasks_client.get_rules(request)).await?.toml);
            return Ok(());
        }
    };
    let why = |it: &Task| {
        let texts = [&it.note, &it.reasons.join("; "), &it.case_kind, &it.why];
        texts.into_iter().find(|it| !it.is_empty()).cloned().unwrap_or_default()
    };
    print_table!(remote.format, for it in tasks.iter() => {
        task_id, kind, state, due, role, assignee, entity, resident_key,
        who: it.person.as_ref().map_or(&it.organisation, |person| &person.name),
        outcome,
        why: why(it),
    });
    Ok(())
}
