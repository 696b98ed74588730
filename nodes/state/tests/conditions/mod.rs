//! What raises an alert, with events and times made by hand: each rule of docs/reference/alert-rules.md.

mod beds;
mod closed;
mod couples;
mod detectors;
mod device_alarms;
mod fleet;
mod hazards;
mod health;
mod homes;
mod late;
mod listed;
mod nights;
mod often;
mod outings;
mod pauses;
mod readings;
mod real_homes;
mod recorded_flats;
mod replays;
mod restarts;
mod rule_sets;
mod same_bits;
mod still;
mod street;
mod trial;
mod twice;
