//! The metrics layer: facts, dimensions and measures, compiled to SQL. docs/reference/measures.md has the format.

mod compile;
mod definition;
mod duplicates;
mod error;
mod family;
mod lexer;
mod model;
mod normal;
mod query;
mod scope;
mod validate;

pub use compile::{Check, Column, Disclosure, Statement};
pub use definition::{
    Aggregate, Code, Dimension, Fact, Family, Format, Kind, Line, Measure, Shape,
};
pub use duplicates::Duplicate;
pub use error::{Error, unknown};
pub use family::Spec;
pub use model::Model;
pub use normal::normal_statement;
pub use query::{
    ARGUMENTS, Axis, Comparison, Filter, LEVELS, PERIODS, PERIODS_MAX, Query, expand_dates,
};
pub use schema::dictionary::{Language, Words};
