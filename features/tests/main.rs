//! The integration tests of the feature store, linked as one program.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test may stop at once")]

mod aggregates;
mod batches;
mod changing_views;
mod corrections;
mod estimate;
mod home_hazard;
mod late_views;
mod lifetime;
mod oracle;
mod sweep;
mod views_beside_each_other;
mod windows;
