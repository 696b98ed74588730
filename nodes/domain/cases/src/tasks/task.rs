//! One row of the table `task`, and what a worker can do with it.

use registers::Rows;
use schema::table::Cell;
use schema::{EntityKind, Refusal, words};
use serde::{Deserialize, Serialize};

pub const OPEN: &str = "open";
pub const CLOSED: &str = "closed";
/// Its cause went away before anybody acted.
pub const LAPSED: &str = "lapsed";

words! { Outcome { Confirmed "confirmed", NotConfirmed "not_confirmed", Done "done", Declined "declined" } }

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskStep {
    Take,
    Release,
    /// Nobody was reached, so it returns to the list tomorrow.
    Postpone,
    Close {
        outcome: Outcome,
        answer: String,
    },
    /// As `Postpone`, with a note that stays in `answer` until the task is closed. From level 19 on.
    PostponeWithNote(String),
}

macro_rules! row {
    ($($field:ident: $cell:ident($type:ty),)*) => {
        /// The fields are the table's columns. NULL is the default of a field's type.
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct Task {
            $(pub $field: $type,)*
        }

        impl Task {
            fn of_row(row: Vec<Cell>) -> Self {
                let mut cells = row.into_iter();
                Self {
                    $($field: if let Some(Cell::$cell(it)) = cells.next() { it.into() } else { <$type>::default() },)*
                }
            }

            pub fn into_row(self) -> Vec<Cell> {
                vec![$(Some(self.$field).filter(|it| *it != <$type>::default()).and_then(Into::into).map_or(Cell::Null, Cell::$cell),)*]
            }
        }
    };
}

row! {
    task_id: Text(String),
    state: Text(String),
    kind: Text(String),
    entity: Text(String),
    entity_kind: Text(String),
    resident_key: Text(String),
    region: Text(String),
    action: Text(String),
    role: Text(String),
    assignee: Text(String),
    urgency: Real(Option<f64>),
    opened_us: Time(i64),
    due: Date(i32),
    retry_on: Date(i32),
    attempts: Int(Option<i64>),
    model: Text(String),
    version: Text(String),
    score: Real(Option<f64>),
    band: Text(String),
    scored_us: Time(i64),
    reasons: Reasons(Vec<(String, f64, f64)>),
    signs: Int(i64),
    alert_id: Text(String),
    visit_id: Text(String),
    note: Text(String),
    opened_by: Text(String),
    outcome: Text(String),
    answer: Text(String),
    closed_by: Text(String),
    closed_us: Time(i64),
}

impl Task {
    pub fn about(kind: EntityKind, entity: &str) -> Self {
        Self { entity: entity.to_owned(), entity_kind: kind.as_str().to_owned(), ..Self::default() }
    }

    pub fn get(rows: &Rows, id: &str) -> Option<Self> {
        rows.get("task", id.as_bytes()).map(Self::of_row)
    }

    /// The tasks with a key in `entity`, `resident_key` or `alert_id`, the oldest first.
    pub fn having(rows: &Rows, column: &str, key: &str) -> Vec<Self> {
        rows.belonging("task", column, key)
            .into_iter()
            .filter_map(|id| Self::get(rows, id))
            .collect()
    }

    pub fn is_open(&self) -> bool {
        self.state == OPEN
    }

    pub fn entity_kind(&self) -> EntityKind {
        self.entity_kind.parse().unwrap_or(EntityKind::Resident)
    }

    pub fn lapse(&mut self, now_us: i64) {
        (self.state, self.closed_us) = (LAPSED.to_owned(), now_us);
    }

    pub fn close(&mut self, outcome: Outcome, actor: &str, now_us: i64) {
        (self.state, self.outcome) = (CLOSED.to_owned(), outcome.as_str().to_owned());
        (self.closed_by, self.closed_us) = (actor.to_owned(), now_us);
    }

    pub fn postpone(&mut self, today: i32) {
        if self.retry_on <= today {
            (self.retry_on, self.attempts) = (today + 1, Some(self.attempts.unwrap_or(0) + 1));
        }
    }

    /// A repeat changes nothing. A task that has lapsed can still be closed, since its worker may have been offline.
    pub fn step(
        &mut self,
        step: TaskStep,
        actor: &str,
        (now_us, today): (i64, i32),
    ) -> Result<(), Refusal> {
        match step {
            TaskStep::Close { outcome, answer }
                if self.outcome == outcome.as_str()
                    && self.answer == answer
                    && self.closed_by == actor => {}
            _ if self.state == CLOSED => {
                return Err(Refusal::precondition(crate::refusal_texts::task_closed()));
            }
            TaskStep::Close { answer, .. } if answer.is_empty() && !self.visit_id.is_empty() => {
                return Err(Refusal::invalid(crate::refusal_texts::task_needs_answer()));
            }
            TaskStep::Close { outcome, answer } => {
                self.answer = answer;
                self.close(outcome, actor, now_us);
            }
            TaskStep::Take if !["", actor].contains(&self.assignee.as_str()) => {
                return Err(Refusal::precondition(crate::refusal_texts::task_taken()));
            }
            TaskStep::Take => actor.clone_into(&mut self.assignee),
            TaskStep::Release => self.assignee.clear(),
            TaskStep::Postpone => self.postpone(today),
            TaskStep::PostponeWithNote(note) => {
                self.answer = note;
                self.postpone(today);
            }
        }
        Ok(())
    }
}
