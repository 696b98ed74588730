#![doc = include_str!("../README.md")]

mod error;
mod forecast;
#[cfg(test)]
mod real_data;
mod route;
mod sites;

pub use error::Error;
pub use forecast::{AHEAD_MAX, Day, PAST_MAX, PAST_MIN, forecast};
pub use route::{STOPS_MAX, round_trip};
pub use sites::{CELLS_MAX, Choice, Distances};
