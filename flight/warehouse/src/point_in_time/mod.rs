//! Features as they were at a moment: SQL over the recorded events and register rows, written from a
//! view. Nothing of the online store is in here, so what both say alike is no accident.

mod apart;
mod backfill;
pub(crate) mod call;
mod chronicles;
mod clock;
mod devices;
mod earlier;
mod episodes;
mod expression;
mod filters;
mod options;
mod readings;
mod registers;
mod replay;
mod rhythm;
mod scores;
mod sequences;
mod sql;
mod statistics;
mod sweeps;
mod tiles;
mod timeline;
mod windows;
mod worked;

pub use apart::{Apart, take_apart};
pub use backfill::RecordedReadings;
pub use call::expand;
pub use options::{Expiry, Options, ZONELESS_KEY};
pub use replay::{RecordedBatches, RecordedInput, RecordedInputs};
pub(crate) use sql::of_the_list;
pub use sql::{Give, Question, features_sql};

use schema::sql::literal as text;
