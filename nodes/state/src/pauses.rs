//! Applies absences and outages to the findings of models, and keeps the table `monitoring_pause` for views.

use crate::{Command, DeskStep, Level, State};
use cases::Raise;
use features::FeatureView;
use registers::Directory;
use registers::imports::{Operation, Step};
use rules::Pause;
use schema::table::Cell;
use schema::{At, EntityKind};

/// The rows of a large outage are spread over many entries.
const ROWS_AT_ONCE: usize = 512;

impl State {
    /// Opens the case of a model's finding, unless an absence or an outage explains it.
    pub(crate) fn raise_finding(&mut self, at: At, raise: Raise) {
        if self.level < Level::ATTRIBUTION || self.finding_counts(at, &raise) {
            self.write_cases(|cases| cases.raise(at, raise));
        }
    }

    fn finding_counts(&mut self, at: At, raise: &Raise) -> bool {
        let Self { monitor, registers, features, .. } = self;
        let (conditions, homes) = (&mut monitor.conditions, registers.homes());
        if conditions.assumes_presence(&raise.kind)
            && (homes.is_away(raise.subject(), at.time_us)
                || homes.last_empty_us(&raise.dwelling, at.time_us) == Some(at.time_us))
        {
            return false;
        }
        let home = features.find(EntityKind::Dwelling, &raise.dwelling);
        let home = home.filter(|_| conditions.is_stillness(&raise.kind));
        let finding = home.and_then(|it| Some((it as u32, postcard::to_stdvec(raise).ok()?)));
        let Some(finding) = finding else { return true };
        let (directory, mut verdicts) =
            (Directory { rows: &registers.rows, store: features }, Vec::new());
        let counts = conditions.judge_finding(finding, directory, &mut verdicts);
        self.take_findings(at, verdicts);
        counts
    }

    /// Called at the end of each entry.
    pub(crate) fn settle_pauses(&mut self, at: At) {
        let directory = Directory { rows: &self.registers.rows, store: &self.features };
        let mut verdicts = Vec::new();
        self.monitor.conditions.check_absences(directory, &mut verdicts);
        self.take_findings(at, verdicts);
        for bytes in self.monitor.conditions.take_due_findings() {
            if let Ok(raise) = postcard::from_bytes::<Raise>(&bytes)
                && self.erasures().get(&raise.resident).is_none()
            {
                self.raise_finding(at, raise);
            }
        }
        for _ in 0..ROWS_AT_ONCE {
            let Some((home, pause)) = self.monitor.conditions.take_changed_pause() else { break };
            let dwelling = self.features.key(EntityKind::Dwelling, home as usize);
            let row = pause.map(|pause| pause_row(at, dwelling, pause));
            self.registers.put_pause(at, (dwelling, row.as_deref()), &mut self.changes);
        }
    }
}

fn pause_row(at: At, dwelling: &str, Pause { cause, began_us, ended_us }: Pause) -> Vec<Cell> {
    vec![
        Cell::text(dwelling),
        Cell::Bool(ended_us.is_none()),
        Cell::text(cause),
        Cell::Time(ended_us.unwrap_or(began_us)),
        ended_us.map_or(Cell::Null, |ended_us| Cell::Int((ended_us - began_us) / 1_000_000)),
        Cell::Int(at.index as i64),
    ]
}

/// Whether a command names a table that programs below [`Level::ATTRIBUTION`] do not have.
pub(crate) fn needs_pauses(command: &Command) -> bool {
    match command {
        Command::Once { command, .. } => needs_pauses(command),
        Command::UpsertRows { table, .. } => table == "absence",
        Command::DeclareFeed(spec) => spec.table == "absence",
        Command::StepImport(step) => {
            matches!(&**step, Step::Write { operation: Operation::Declare(spec), .. } if spec.table == "absence")
        }
        Command::StepDesk(step) => matches!(**step, DeskStep::Absence { .. }),
        Command::PushView { text, .. } => {
            FeatureView::parse(text).is_ok_and(|view| view.reads_table("monitoring_pause"))
        }
        _ => false,
    }
}
