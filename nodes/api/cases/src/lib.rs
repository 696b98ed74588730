//! The handlers of cases, duty, alert rules and field work.

pub mod cases;
pub mod field_work;
mod refusal_texts;
pub mod rules;
pub mod tasks;
