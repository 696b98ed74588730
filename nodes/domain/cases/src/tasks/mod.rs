//! Tasks: work that can wait for office hours. Unlike a case, a task notifies nobody and never escalates.

mod rules;
mod signs;
mod task;

pub use rules::{Finding, TaskAction, TaskRule, TaskRules};
pub use signs::Signs;
pub use task::{CLOSED, LAPSED, OPEN, Outcome, Task, TaskStep};
