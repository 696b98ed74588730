//! The language of needs and amounts: text, types, evaluation, time, and what is missing.

pub(crate) mod bounds;
pub(crate) mod check;
pub(crate) mod evaluate;
pub(crate) mod functions;
pub(crate) mod lack;
pub(crate) mod quick;
pub(crate) mod syntax;
pub(crate) mod table;
pub(crate) mod time;
pub(crate) mod tree;
