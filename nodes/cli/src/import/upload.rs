//! Sends files to a node, asks its questions, and reports the outcome.

use super::files::{self, File};
use super::{DEADLINE, print};
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Failure, Format};
use crate::terminal::paging::refusals_limit;
use crate::terminal::progress::Progress;
use crate::terminal::question::is_interactive;
use anyhow::Context as _;
use clap::Args;
use client::{Client, ClientError, imports_client};
use proto::hearth::{ImportOptions, ImportPlan, ImportQuestion, ImportReceipt, ImportRequest};
use serde_json::json;
use std::path::PathBuf;

const CHUNK_BYTES: usize = 1 << 20;

#[derive(Debug, Default, PartialEq, Args)]
pub(super) struct UploadArgs {
    /// Lists (.csv, .txt, .xlsx, .xls, .geojson) or folders of them, in any order
    #[arg(value_name = "FILE", required = true)]
    paths: Vec<PathBuf>,
    /// Changes nothing, and shows the plans, who would die or leave, whose money and monitoring would change, and new words
    #[arg(long)]
    check: bool,
    /// The day on which the lists held [default: the day or month in each title or file name, else today]
    #[arg(long)]
    day: Option<String>,
    /// The lists are complete, so whoever is absent has left them; kept with their plans, and =false makes an exception
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    snapshot: Option<bool>,
    /// Ends the absent of a snapshot even if they are many
    #[arg(long)]
    yes: bool,
    /// Whose lists they are [default: the plan's department, or 填报单位]
    #[arg(long)]
    department: Option<String>,
    /// Of their coordinates: wgs84, gcj02 or bd09
    #[arg(long)]
    datum: Option<String>,
    /// What the lists are, as `import template` names it [default: recognised]
    #[arg(long)]
    kind: Option<String>,
    /// The plan's name, to keep apart lists that look alike [default: recognised]
    #[arg(long)]
    plan: Option<String>,
    /// The streets that the lists cover even where they have no row, or all; kept with their plans [default: rows]
    #[arg(long, value_name = "STREET,…")]
    covers: Option<String>,
    /// The months that the lists are about, like 2026-10,2026-11 [default: those in each title, else those of the rows]
    #[arg(long, value_name = "MONTH,…")]
    months: Option<String>,
    /// Answers a question, sets what a column becomes, or translates a word: 证件=number, 备注=ignore, 评价:还行=3; may be repeated
    #[arg(long = "answer", value_name = "KEY=CHOICE")]
    answers: Vec<String>,
    /// Where the workbook of rejected rows goes [default: import-ID-rejected.xlsx; none with --check]
    #[arg(long, value_name = "FILE")]
    rejected: Option<PathBuf>,
}

/// All responses to one upload.
#[derive(Debug, Default)]
struct Outcome {
    plans: Vec<ImportPlan>,
    notes: Vec<String>,
    workbook: Vec<u8>,
    receipt: Option<ImportReceipt>,
    plans_shown: usize,
    notes_shown: usize,
}

impl Outcome {
    /// Plans wait for their notes, unless the import takes long.
    fn show_plans(&mut self, format: Format) {
        let plans = if format == Format::Table { &self.plans[self.plans_shown..] } else { &[] };
        print::planned(plans, &self.notes[self.notes_shown..]);
        (self.plans_shown, self.notes_shown) = (self.plans.len(), self.notes.len());
    }
}

impl UploadArgs {
    fn options(&self) -> ImportOptions {
        let flags = [
            ("datum", &self.datum),
            ("kind", &self.kind),
            ("plan", &self.plan),
            ("covers", &self.covers),
            ("months", &self.months),
        ];
        let flags = flags.iter().filter_map(|(key, it)| Some(format!("{key}={}", it.as_ref()?)));
        ImportOptions {
            check: self.check,
            day: self.day.clone().unwrap_or_default(),
            department: self.department.clone().unwrap_or_default(),
            snapshot: self.snapshot,
            confirm: self.yes,
            remarks: refusals_limit().try_into().unwrap_or(u32::MAX),
            answers: flags.chain(self.answers.iter().cloned()).collect(),
            ..ImportOptions::default()
        }
    }

    pub(super) async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (files, mut options) = (files::read(&self.paths)?, self.options());
        loop {
            let outcome = send(client, &files, &options, format).await?;
            let Some(receipt) = &outcome.receipt else {
                if format == Format::Json && !is_interactive() {
                    println!("{}", json!({ "plans": print::plans_json(&outcome.plans) }));
                }
                options.answers.push(answer(&outcome.plans)?);
                continue;
            };
            let returned = self.report(&outcome, receipt, format)?;
            if is_interactive() && !receipt.new_words.is_empty() {
                let answers = translate(&receipt.new_words)?;
                if !answers.is_empty() {
                    options.answers.extend(answers);
                    continue;
                }
            }
            let open = receipt.lists.iter().filter(|list| list.needs_confirmation);
            let absent: u64 = open.map(|list| list.absent).sum();
            if absent > 0 && !self.check {
                let question = format!("End the {absent} who are absent? [y/N] ");
                options.confirm = is_interactive()
                    && matches!(prompt(&question)?.to_lowercase().as_str(), "y" | "yes" | "是");
                if options.confirm {
                    continue;
                }
                let said =
                    format!("the rows are in, but the {absent} absent stay: end them with --yes");
                return Err(Failure::refused(said).into());
            }
            let rejected: u64 = receipt.lists.iter().map(|list| list.rejected).sum();
            let advice = match returned {
                _ if receipt.new_words.iter().any(|it| !it.subject.ends_with(":registration")) => {
                    "say once what each new word means, with --answer, and import the list again"
                        .to_owned()
                }
                Some(path) => format!("correct them in {}, and import that", path.display()),
                None => "--rejected FILE writes them to a workbook".to_owned(),
            };
            anyhow::ensure!(rejected == 0, "rejected rows: {rejected}; {advice}");
            return Ok(());
        }
    }

    /// Prints the receipt even if the workbook cannot be written. Returns where that is.
    fn report(
        &self,
        outcome: &Outcome,
        receipt: &ImportReceipt,
        format: Format,
    ) -> anyhow::Result<Option<PathBuf>> {
        let usual =
            (!self.check).then(|| format!("import-{}{}", receipt.id, files::REJECTED).into());
        let path = self.rejected.clone().or(usual).filter(|_| !outcome.workbook.is_empty());
        let written =
            path.map(|path| files::write_private(&path, &outcome.workbook).map(|()| path));
        let written = written.transpose();
        if format == Format::Json {
            let mut all = print::receipt_json(receipt);
            all["plans"] = print::plans_json(&outcome.plans);
            all["notes"] = json!(outcome.notes);
            let path = written.iter().flatten().next();
            all["rejected_workbook"] = json!(path.map(|path| path.to_string_lossy()));
            println!("{all}");
        } else {
            print::receipt(receipt, format);
        }
        written
            .context("the rejected rows cannot be written (get them with --check --rejected FILE)")
    }
}

fn requests(files: &[File], options: &ImportOptions) -> Vec<ImportRequest> {
    let (mut requests, mut options) = (Vec::new(), Some(options.clone()));
    for file in files {
        let options = options.take();
        requests.push(ImportRequest { file: file.name.clone(), data: Vec::new(), options });
        let chunks = file.bytes.chunks(CHUNK_BYTES).map(<[u8]>::to_vec);
        requests.extend(chunks.map(|data| ImportRequest { data, ..ImportRequest::default() }));
    }
    requests
}

async fn send(
    client: &Client,
    files: &[File],
    options: &ImportOptions,
    format: Format,
) -> anyhow::Result<Outcome> {
    let opened = client.call_within(DEADLINE, |channel| async move {
        imports_client(channel).import(tokio_stream::iter(requests(files, options))).await
    });
    let (mut outcome, mut progress) = (Outcome::default(), Progress::start());
    let (mut responses, mut stage) = (opened.await?.into_inner(), String::new());
    while let Some(response) =
        responses.message().await.map_err(|status| ClientError::Refused(Box::new(status)))?
    {
        outcome.plans.extend(response.plans);
        outcome.notes.extend(response.notes);
        if !response.stage.is_empty() {
            if response.stage != stage {
                progress.begin_stage();
                stage = response.stage;
            }
            if progress.is_due() {
                outcome.show_plans(format);
                progress.say(&on_a_line(&stage), (response.done, response.total));
            }
        }
        outcome.workbook.extend(response.rejected_workbook);
        outcome.receipt = response.receipt.or(outcome.receipt);
    }
    if outcome.receipt.is_some() || !is_interactive() {
        outcome.show_plans(format);
    }
    Ok(outcome)
}

/// Prints what loading lines of NDJSON into the feed of `options` would mean for people, and returns the receipt.
pub(crate) async fn preview_load(
    client: &Client,
    (name, bytes): (String, Vec<u8>),
    options: &ImportOptions,
    format: Format,
) -> anyhow::Result<ImportReceipt> {
    let outcome = send(client, &[File { name, bytes }], options, format).await?;
    let receipt = outcome.receipt.context("the node is too old")?;
    print::consequences(&receipt, format);
    Ok(receipt)
}

fn prompt(text: &str) -> anyhow::Result<String> {
    eprint!("{text}");
    let mut line = String::new();
    anyhow::ensure!(std::io::stdin().read_line(&mut line)? > 0, "there was no answer");
    Ok(line.trim().to_owned())
}

/// Asks the first question only, because its answer may settle others.
fn answer(plans: &[ImportPlan]) -> anyhow::Result<String> {
    let first = plans.iter().find_map(|plan| Some((&plan.source, plan.questions.first()?)));
    let (source, ImportQuestion { subject, text, choices, .. }) =
        first.context("the import ended without a receipt: see `hearth import list`")?;
    if !is_interactive() {
        let (subject, choices) = (subject.replace('\'', r"'\''"), choices.join(", "));
        let advice = format!("add --answer '{subject}=CHOICE' with one of {choices}");
        return Err(
            Failure::usage(format!("{source}: {text} Nothing is imported: {advice}")).into()
        );
    }
    eprintln!("{}: {}", on_a_line(source), on_a_line(text));
    loop {
        if let Some(choice) = choose(choices)? {
            return Ok(format!("{subject}={choice}"));
        }
    }
}

/// `None` for an empty line.
fn choose(choices: &[String]) -> anyhow::Result<Option<&String>> {
    for (number, choice) in (1_usize..).zip(choices) {
        eprintln!("  {number}  {}", on_a_line(choice));
    }
    loop {
        let typed = prompt("Your choice: ")?;
        let found = (1_usize..).zip(choices).find(|it| typed.parse() == Ok(it.0) || *it.1 == typed);
        if found.is_some() || typed.is_empty() {
            return Ok(found.map(|it| it.1));
        }
    }
}

/// Asks for the meaning of each new word. An empty line leaves the word unknown.
fn translate(words: &[ImportQuestion]) -> anyhow::Result<Vec<String>> {
    let mut answers = Vec::new();
    for ImportQuestion { subject, text, choices, .. } in words {
        eprintln!("{} (Enter leaves it unknown)", on_a_line(text));
        answers.extend(choose(choices)?.map(|choice| format!("{subject}={choice}")));
    }
    Ok(answers)
}
