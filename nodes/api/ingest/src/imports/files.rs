//! From files to planned lists that their sender may import.

use super::base::Base;
use super::commit::{Progress, run};
use super::draft::Draft;
use super::lists::Planned;
use super::note::{self, Note, NoteKind};
use super::{Imported, invalid, lists, reading, texts};
use crate::IngestApi;
use access::Area;
use proto::hearth::{ImportColumn, ImportOptions, ImportPlan, ImportResponse};
use recognition::{Options, Plan, Recognised, SourceTable, Target};
use registers::imports::{Kind, Operation};
use schema::Text;
use schema::event::TIME_MIN_US;
use schema::site::Site;
use std::collections::BTreeMap;
use tonic::{Code, Status};

const TABLES_MAX: usize = 1_000;

pub(crate) enum Input {
    /// Names and contents.
    Files(Vec<(String, Vec<u8>)>),
    Tables(Vec<SourceTable>),
}

/// Imports as the current caller, who cannot be asked: a question is an error.
pub(crate) async fn import(
    api: &IngestApi,
    input: Input,
    options: ImportOptions,
) -> Result<Imported, Status> {
    Ok(import_asking(api, input, options, Progress::default()).await?.unwrap_or_default())
}

/// Returns nothing if it has sent questions.
pub(super) async fn import_asking(
    api: &IngestApi,
    input: Input,
    options: ImportOptions,
    progress: Progress,
) -> Result<Option<Imported>, Status> {
    let (files, tables) = match input {
        Input::Files(files) if !options.feed.is_empty() => {
            return super::load::preview(api, files, options, &progress).await;
        }
        Input::Files(files) => (files, Vec::new()),
        Input::Tables(tables) => reading::check_memory(&tables).map(|()| (Vec::new(), tables))?,
    };
    let is_check = options.check;
    let mut job = Job { files, tables, options, progress: progress.clone(), ..Job::default() };
    run(api, Box::new(move |base| job.draft(&base)), is_check, &progress).await
}

#[derive(Default)]
struct Job {
    /// Those not read yet.
    files: Vec<(String, Vec<u8>)>,
    tables: Vec<SourceTable>,
    skipped: Vec<Text>,
    options: ImportOptions,
    progress: Progress,
    has_sent_plans: bool,
}

impl Job {
    fn draft(&mut self, base: &Base) -> Result<Option<Draft>, Status> {
        let site = base.registers.rows.site();
        self.read(site)?;
        let recognised = self.recognise(base, site)?;
        let questions = recognised.iter().flat_map(|it| &it.questions);
        let questions: Vec<String> = questions
            .map(|it| format!("{} ({}={})", it.text, it.key, it.choices.join("|")))
            .collect();
        if !std::mem::replace(&mut self.has_sent_plans, true) && self.progress.0.is_some() {
            let plans = self.tables.iter().zip(&recognised).map(message).collect();
            self.progress.send(ImportResponse { plans, ..ImportResponse::default() });
            if !questions.is_empty() {
                return Ok(None);
            }
        }
        if !questions.is_empty() {
            return Err(invalid(format!(
                "answer these with `hearth import`: {}",
                questions.join("; ")
            )));
        }
        let (mut planned, mut skipped, mut kept) =
            (Vec::new(), self.skipped.clone(), BTreeMap::new());
        for (table, recognised) in self.tables.iter_mut().zip(recognised) {
            let Some(mut plan) = recognised.plan else {
                skipped.push(texts::table_not_planned(
                    table.name(),
                    Text::join(recognised.notes, "; "),
                ));
                continue;
            };
            if authorise(base, &mut plan)? && !table.is_correction() {
                // One partial file does not change what next month's is.
                let before = base.plan(&plan.name).filter(|_| self.options.snapshot == Some(false));
                let snapshot = before.map_or(plan.snapshot, |it| it.snapshot);
                let mut own = Plan { snapshot, ..plan.clone() };
                own.version = own.version_after(base.plan(&plan.name));
                kept.insert(plan.name.clone(), own.to_toml());
            }
            let time_us = effective_time(base, table, &self.options.day)?;
            table.notes.retain(|note| !recognised.notes.contains(note));
            table.notes.extend(recognised.notes);
            let may_be_complete = self.options.snapshot != Some(false) && !table.is_correction();
            planned.push(Planned { table, plan, time_us, may_be_complete });
        }
        if planned.is_empty() {
            return Err(invalid(texts::nothing_to_import(Text::join(skipped, "; "))));
        }
        let first: Vec<_> =
            kept.into_iter().map(|(name, toml)| Operation::KeepPlan { name, toml }).collect();
        let mut draft =
            lists::draft(base, (Kind::Files, &first), planned, &self.options, &self.progress)?;
        for line in skipped {
            draft.note(Note::of_import(NoteKind::Skipped, line));
        }
        if let Some(warning) =
            base.vault.warning().filter(|_| base.registers.identities.root().is_some())
        {
            draft.note(Note::of_import(NoteKind::Warning, texts::vault_unprotected_note(warning)));
        }
        Ok(Some(draft))
    }

    fn read(&mut self, site: &Site) -> Result<(), Status> {
        if !self.files.is_empty() {
            let contents = reading::read(&std::mem::take(&mut self.files), site)?;
            (self.tables, self.skipped) = (contents.tables, contents.skipped);
        }
        if self.tables.len() > TABLES_MAX {
            return Err(invalid(texts::too_many_sheets(TABLES_MAX)));
        }
        Ok(())
    }

    fn recognise(&self, base: &Base, site: &Site) -> Result<Vec<Recognised>, Status> {
        let mut plans = base.plans.clone();
        plans.sort_by_key(|plan| !base.caller.may_send_feed(&plan.name, &plan.department));
        let options = Options {
            department: Some(self.options.department.clone()).filter(|it| !it.is_empty()),
            snapshot: self.options.snapshot,
            answers: recognition::parse_answers(&self.options.answers).map_err(invalid)?,
            ..Options::default()
        };
        recognition::recognise(&self.tables, &plans, site, &options).map_err(invalid)
    }
}

fn message((table, recognised): (&SourceTable, &Recognised)) -> ImportPlan {
    let questions = recognised
        .questions
        .iter()
        .map(|it| note::question(it.key.clone(), &it.text, it.choices.clone()));
    ImportPlan {
        source: table.name(),
        rows: (table.rows.len() + table.rejected.len()) as u64,
        kept: recognised.reused,
        questions: questions.collect(),
        targets: recognised.targets.iter().map(ToString::to_string).collect(),
        ..recognised.plan.as_ref().map_or_default(plan_message)
    }
}

pub(super) fn plan_message(plan: &Plan) -> ImportPlan {
    let columns = plan.columns.iter().map(|it| (it.heading.as_str(), &it.target, ""));
    let constants = plan.constants.iter().map(|it| ("", &it.target, it.value.as_str()));
    let columns = columns.chain(constants).map(|(heading, target, value)| ImportColumn {
        heading: heading.to_owned(),
        target: target.to_string(),
        value: value.to_owned(),
        words: (plan.columns.iter().filter(|it| it.heading == heading).flat_map(|it| &it.words))
            .map(|(word, meaning)| format!("{word}={meaning}"))
            .collect(),
    });
    ImportPlan {
        name: plan.name.clone(),
        toml: plan.to_toml(),
        kind: plan.table.as_deref().unwrap_or(plan.kind.name()).to_owned(),
        department: plan.department.clone(),
        snapshot: plan.snapshot,
        title: plan.title.clone(),
        columns: columns.collect(),
        ..ImportPlan::default()
    }
}

/// A department writes only what a kept plan of its own says. Returns whether the caller may keep this plan.
fn authorise(base: &Base, plan: &mut Plan) -> Result<bool, Status> {
    let (caller, kept) = (&base.caller, base.plan(&plan.name));
    if caller.may_send_any_feed() && (caller.area == Area::Whole || kept.is_none()) {
        return Ok(true);
    }
    let Some(kept) = kept.filter(|it| caller.may_send_feed(&it.name, &it.department)) else {
        return Err(proto::status(
            Code::PermissionDenied,
            texts::feed_not_allowed(&plan.name, &caller.name),
        ));
    };
    let targets = |plan: &Plan| -> Vec<_> {
        let constants = plan.constants.iter().map(|it| it.target.clone());
        plan.columns.iter().map(|it| it.target.clone()).chain(constants).collect()
    };
    let own = targets(kept);
    // A listed amount changes no payment, and only marks one that differs.
    let is_new = |it: &Target| it.is_read() && !own.contains(it) && *it != Target::listed_amount();
    let added = targets(plan).into_iter().find(is_new);
    let added = added.filter(|_| !caller.may_send_any_feed());
    if added.is_some() || (plan.kind, &plan.table) != (kept.kind, &kept.table) {
        let what = added.map_or_else(|| plan.kind.name().to_owned(), String::from);
        return Err(proto::status(
            Code::PermissionDenied,
            texts::column_not_owned(&plan.name, what),
        ));
    }
    plan.department.clone_from(&kept.department);
    Ok(false)
}

/// Rows from the future would win over every correction, so a postdated file holds from today.
fn effective_time(base: &Base, table: &mut SourceTable, given: &str) -> Result<i64, Status> {
    if !given.is_empty() {
        table.day = Some(given.to_owned());
    }
    let today_us = base.zone.day_start_us(base.zone.day(base.now_us));
    let Some(day) = &table.day else { return Ok(today_us) };
    let time_us = formats::cell::parse_time(day, &base.zone);
    if let Some(time_us) = time_us.filter(|it| (TIME_MIN_US..=base.now_us).contains(it)) {
        return Ok(time_us);
    }
    if !given.is_empty() || time_us.is_none_or(|it| it < base.now_us) {
        return Err(invalid(texts::list_date_invalid(table.name(), format!("{day:.32}"))));
    }
    if table.day != table.month_end()
        || !base.zone.text(base.now_us).starts_with(day.get(..7).unwrap_or(day))
    {
        table.notes.push(texts::list_dated_later(day));
    }
    table.day = None;
    Ok(today_us)
}
