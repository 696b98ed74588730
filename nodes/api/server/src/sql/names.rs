//! What names in SQL stand for: the reports of the catalogue as `planning.*`, and what analysts keep.

use super::rendering::{settle_region, sight_of};
use crate::access::guard::carry_out;
use crate::doors::Doors;
use access::Right;
use inference::caller::current;
use raft::ReadLevel;
use replica::reading::reach_level;
use reports::{Language, Report};
use saved::{By, Kind, Push, Saved, SavedStep};
use state::Command;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Code, Status};
use warehouse::{Argument, Change, Definition, Error, IfThere, Names, with_arguments, write_out};

const PLANNING: &str = "planning";
/// The table that lists the others.
const CATALOGUE: &str = "planning.catalogue";

fn by() -> By {
    let caller = current();
    By { name: caller.name.clone(), keeps_all: caller.may(Right::Administer).is_ok() }
}

fn find(doors: &Doors, name: &str) -> Option<Arc<Saved>> {
    doors.replica.machine().read().saved().find(name, &by()).cloned()
}

/// Names of what the caller may use, with it.
fn kept(doors: &Doors) -> Vec<(String, Arc<Saved>)> {
    let (state, by) = (doors.replica.machine().read(), by());
    state.saved().seen_by(&by).map(|(name, saved)| (name.to_owned(), Arc::clone(saved))).collect()
}

/// A report that somebody keeps is called as it is kept, whatever its definition says.
fn parsed(name: &str, text: &str) -> Result<Report, reports::Error> {
    let mut report = Report::parse(text)?;
    name.clone_into(&mut report.id);
    Ok(report)
}

/// A report of the catalogue by its id, or one that somebody keeps by its name.
pub(super) fn report(doors: &Doors, id: &str) -> Result<Cow<'static, Report>, reports::Error> {
    match find(doors, id).filter(|saved| saved.pushed.kind == Kind::Report) {
        Some(saved) => parsed(id, &saved.pushed.text).map(Cow::Owned),
        None => reports::find(id).map(Cow::Borrowed),
    }
}

/// The reports that analysts keep and the caller may use.
pub(super) fn own_reports(doors: &Doors) -> Vec<(Report, Arc<Saved>)> {
    let all = kept(doors).into_iter().filter(|(_, saved)| saved.pushed.kind == Kind::Report);
    all.filter_map(|(name, saved)| Some((parsed(&name, &saved.pushed.text).ok()?, saved))).collect()
}

#[macros::boxed]
impl Names for Doors {
    async fn query(
        &self,
        name: &str,
        arguments: Result<Vec<Argument>, Error>,
        at_us: Option<i64>,
    ) -> Result<Option<String>, Error> {
        let Some((schema, word)) = name.split_once('.') else { return Ok(None) };
        if name == CATALOGUE {
            return Ok(Some(catalogue(self)));
        }
        let report = match find(self, name) {
            _ if schema == PLANNING => {
                let found = reports::catalogue().iter().find(|report| report.table_name() == word);
                Cow::Borrowed(found.ok_or_else(|| unknown(self, name))?)
            }
            Some(saved) if saved.pushed.kind == Kind::View => {
                let sql = with_arguments(&saved.pushed.text, Some(&arguments?));
                return sql.map(Some).map_err(|why| Error::Query(format!("{name}: {why}")));
            }
            Some(saved) => Cow::Owned(parsed(name, &saved.pushed.text).map_err(refused)?),
            None if saved::check_name(name).is_ok() => return Err(unknown(self, name)),
            None => return Ok(None),
        };
        let mut given: BTreeMap<String, String> =
            arguments?.into_iter().map(|it| (it.name, it.text)).collect();
        let asked_us = at_us.unwrap_or_else(replica::clock::now_us);
        settle_region(self, &report, &mut given).await.map_err(|status| said(&status))?;
        report.as_table(&given, asked_us).map(Some).map_err(refused)
    }

    fn views(&self) -> Vec<String> {
        let views = kept(self).into_iter().filter(|(_, saved)| saved.pushed.kind == Kind::View);
        views.map(|(name, _)| name).collect()
    }

    async fn change(&self, change: &Change) -> Result<(), Error> {
        // What is there already is asked of a state that has every change before this one.
        reach_level(&self.replica, ReadLevel::Linearizable)
            .await
            .map_err(|why| Error::Unavailable(why.to_string()))?;
        let step = match change {
            Change::Nothing => return Ok(()),
            Change::Drop { name, if_there: true } if find(self, name).is_none() => return Ok(()),
            Change::Drop { name, .. } => SavedStep::Drop { name: name.clone() },
            Change::Rename { name, to } => SavedStep::Rename { name: name.clone(), to: to.clone() },
            Change::Keep(wanted)
                if wanted.if_there != IfThere::Replace && find(self, &wanted.name).is_some() =>
            {
                let said = format!(
                    "{} is there already: CREATE OR REPLACE makes its next version",
                    wanted.name
                );
                return if wanted.if_there == IfThere::Leave {
                    Ok(())
                } else {
                    Err(Error::Query(said))
                };
            }
            Change::Keep(wanted) => {
                SavedStep::Push { name: wanted.name.clone(), push: tried(self, wanted).await? }
            }
        };
        let command = Command::StepSaved { step: Box::new(step), by: by() };
        carry_out(self, &command).await.map(drop).map_err(|status| said(&status))
    }
}

/// What is pushed. Of a report it is found out here whether it can be asked, and as of a moment where it has a schedule.
async fn tried(doors: &Doors, wanted: &Definition) -> Result<Push, Error> {
    let schedule = wanted.schedule.as_deref().map(str::parse).transpose().map_err(refused)?;
    let kind = if wanted.is_report { Kind::Report } else { Kind::View };
    if wanted.is_report {
        let report = parsed(&wanted.name, &wanted.text).map_err(refused)?;
        let reader = doors.replica.warehouse().reader().seen_by(&sight_of(&current()));
        let now_us = replica::clock::now_us();
        reader.check(&write_out(&report.sql, doors, &wanted.name).await?).await?;
        match report.as_table(&BTreeMap::new(), now_us) {
            Ok(sql) => {
                let sql = if schedule.is_some() { reports::as_of(&sql, now_us) } else { sql };
                reader.describe(&write_out(&sql, doors, &wanted.name).await?).await?;
            }
            Err(reports::Error::MissingParameter { .. }) if schedule.is_none() => (),
            Err(error) => return Err(refused(error)),
        }
    }
    Ok(Push { kind, text: wanted.text.clone(), is_shared: !wanted.is_private, schedule })
}

/// A row a report.
fn catalogue(doors: &Doors) -> String {
    let text = schema::sql::literal;
    let row = |report: &Report, name: &str, saved: Option<&Saved>| {
        let parameters = report.parameters.iter().map(|each| {
            let default = each.default.as_deref().map_or_else(|| "NULL".to_owned(), text);
            let (name, help) = (text(&each.name), text(each.help.of(Language::En)));
            format!("{{'name': {name}, 'default': {default}::VARCHAR, 'help': {help}}}")
        });
        let columns = report.columns.iter().map(|each| {
            let [en, zh] =
                [Language::En, Language::Zh].map(|language| text(each.title.of(language)));
            format!("{{'name': {}, 'title': {en}, 'title_zh': {zh}}}", text(&each.name))
        });
        let schedule = saved.and_then(|saved| saved.pushed.schedule).map(|it| it.to_string());
        let words = [
            name,
            &report.id,
            &report.domain,
            report.title.of(Language::En),
            report.title.of(Language::Zh),
        ];
        format!(
            "({}, {}, {}::VARCHAR, [{}], [{}])",
            words.map(text).join(", "),
            text(report.question.of(Language::En)),
            schedule.as_deref().map_or_else(|| "NULL".to_owned(), text),
            parameters.collect::<Vec<_>>().join(", "),
            columns.collect::<Vec<_>>().join(", ")
        )
    };
    let shipped = reports::catalogue().iter();
    let shipped =
        shipped.map(|report| row(report, &format!("{PLANNING}.{}", report.table_name()), None));
    let own = own_reports(doors);
    let rows: Vec<String> =
        shipped.chain(own.iter().map(|(it, saved)| row(it, &it.id, Some(saved)))).collect();
    format!(
        "FROM (VALUES {}) AS t(name, report, domain, title, title_zh, question, schedule, parameters, columns)",
        rows.join(",\n")
    )
}

fn unknown(doors: &Doors, name: &str) -> Error {
    let shipped =
        reports::catalogue().iter().map(|report| format!("{PLANNING}.{}", report.table_name()));
    let known: Vec<String> = shipped.chain(kept(doors).into_iter().map(|(name, _)| name)).collect();
    let near = warehouse::nearest(name, known.iter().map(String::as_str));
    let hint = near.map_or_else(
        || format!("{CATALOGUE} lists the analyses"),
        |near| format!("did you mean {near}?"),
    );
    Error::NotFound(format!("there is no view and no analysis {name:.140}; {hint}"))
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn refused(why: impl ToString) -> Error {
    Error::Query(why.to_string())
}

fn said(status: &Status) -> Error {
    let said = status.message().to_owned();
    match status.code() {
        Code::InvalidArgument | Code::FailedPrecondition | Code::NotFound => Error::Query(said),
        Code::ResourceExhausted => Error::TooMuch(said),
        _ => Error::Unavailable(said),
    }
}
