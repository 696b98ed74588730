//! One resident whole: read from memory, found by what people know of them, drawn on one sheet.
//!
//! Nothing here decides who may see it.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod absences;
mod actions;
mod benefits;
mod by_address;
mod care;
mod devices;
mod find;
mod gather;
mod html;
mod in_force;
mod message;
mod pdf;
mod row;
mod sheet;
mod site;
mod visit_rule;

pub use absences::absence;
pub use care::help_needed;
pub use devices::{DEVICE_STATES, device, full_battery};
pub use find::{FOUND_MAX, LISTED_MAX, Search};
pub use gather::{Explain, head, of};
pub use message::{health, message, occupant, occupants_text, person};
pub use pdf::LetterFile;
pub use reports::drawing::PDF;
pub use sheet::Sheet;
