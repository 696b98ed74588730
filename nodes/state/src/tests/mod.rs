//! Rooms together, from inside.

mod entities;
mod explained;
mod history;
mod outbox;
mod outcomes;
mod people;
mod returns;
mod samples;
mod set_back;
mod stored_scores;
