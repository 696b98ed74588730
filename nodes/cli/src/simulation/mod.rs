//! The simulated district and the demo.

mod ballista;
pub(crate) mod demo;
mod demo_check_in;
mod demo_city;
mod demo_scores;
mod demo_subsidy;
mod demo_tasks;
mod demo_wrist;
mod folder;
mod good_rows;
mod office;
pub(crate) mod simulate;
