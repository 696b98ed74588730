#![doc = include_str!("../README.md")]
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may fail loudly"
    )
)]

mod answer;
mod atlas;
mod binding;
mod calendar;
mod catalogue;
mod charts;
mod csv;
mod disclosure;
mod domains;
pub mod drawing;
mod error;
mod html;
mod inputs;
mod lake;
mod layout;
mod markdown;
mod metrics;
mod numbers;
#[cfg(test)]
mod output_tests;
mod page;
mod paging;
mod past;
mod pdf;
pub mod query;
mod references;
mod regions;
mod rendered;
mod report;
mod source;
mod table;
mod words;
mod xlsx;

pub use answer::{Answer, Kind, Value};
pub use atlas::Atlas;
pub use binding::Binding;
pub use catalogue::{catalogue, find};
pub use csv::spreadsheet_text;
pub use disclosure::{Allowed, Audience, Fewest, File, SMALLEST_GROUP, open_to, render};
pub use domains::DOMAINS;
pub use error::Error;
pub use html::escape;
pub use inputs::Warning;
pub use lake::LakeAnalysis;
pub use layout::{Chart, ChartKind, ChartSource, Form, FormField, HeadlineRow, Layout};
pub use metrics::{Entry, Metrics, Search};
pub use past::{KNOWN_AT, as_of};
pub use references::{Lookup, Referent};
pub use regions::REGIONS_SQL;
pub use rendered::{Output, ROWS_MAX, Rendered};
pub use report::{Column, Format, OwnRights, Parameter, ParameterKind, Report};
pub use semantic::{self, Duplicate, Language, Words};
pub use words::{term, terms};
pub use xlsx::Workbook;
