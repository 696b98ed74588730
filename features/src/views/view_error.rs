//! Why a view is refused: one line that says what to write instead.

use crate::aggregates::aggregate::{Aggregate, UnknownAggregate};
use crate::expressions::ExpressionError;
use crate::views::chronicle::RowsError;
use crate::views::column::PathError;
use crate::views::view::{FEATURES_MAX, NAME_BYTES_MAX, REQUEST_VALUES_MAX, VIEW_TEXT_BYTES_MAX};
use crate::windows::window::{UnknownWindow, Window};
use schema::entity::UnknownEntity;
use schema::{EntityKind, UnknownKind};

/// Why a view was refused.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum ViewError {
    #[error("the view is not valid TOML, or has a wrong key: {0}")]
    Text(String),
    #[error("the text of the view has {got} bytes: it may have {VIEW_TEXT_BYTES_MAX}")]
    Long { got: usize },
    #[error(
        "{0:?} is no name: begin with a-z, go on with a-z, 0-9 and _, at most {NAME_BYTES_MAX} bytes"
    )]
    Name(String),
    #[error("view {view}: {got} features: it may have 1 to {FEATURES_MAX}")]
    Count { view: String, got: usize },
    #[error("version 0 stands for no view: versions begin at 1")]
    Version,
    #[error("utc_offset_h is {0}: give whole hours from -12 to 14")]
    Offset(i8),
    #[error(
        "request value {0:?} is named twice, or has a default that is no finite number or is of a category: give each once"
    )]
    Request(String),
    #[error("{0} request values: a view may have {REQUEST_VALUES_MAX}")]
    Requests(usize),
    #[error(
        "the views of this entity would keep {got} series of declared kinds, devices, episodes, percentiles and filters: at most {max}"
    )]
    Series { got: usize, max: usize },
    #[error("the views of this entity would have {got} different filters by value: at most {max}")]
    Filters { got: usize, max: usize },
    #[error(
        "the view has {got} new combinations of record, key, field and filter, and the cluster has room for {room} more of its {}: use fewer, or retire a view",
        schema::Kind::SELECTIONS_MAX
    )]
    Selections { got: usize, room: usize },
    #[error(transparent)]
    Entity(#[from] UnknownEntity),
    #[error("feature {feature}: {why}")]
    Feature { feature: String, why: FeatureError },
}

/// What is wrong with one feature.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum FeatureError {
    #[error("the name is taken by an earlier feature of the view: choose another")]
    Twice,
    #[error(
        "it needs either kind and aggregate, or record, key and aggregate, or rows, of and aggregate, or column and transform, or score, or expression"
    )]
    Source,
    #[error("aggregate {0} needs a window, such as 10m, 24h or 30d")]
    NoWindow(Aggregate),
    #[error(
        "aggregate {0} is not for a window of {1}: hour_share takes 1d or more, hour_mean and hour_z take 7d to 90d, those of a rhythm take 28d, and decayed ones take none; seconds and today are for count, sum, mean, min, max, rate_per_h, time_since_s, last, last_max and last_min"
    )]
    WindowOf(Aggregate, Window),
    #[error("hour_share needs hour = 0 to 23, in the view's time; no other aggregate has an hour")]
    Hour,
    #[error("a {0} has no readings of its own: windows are for device, dwelling and resident")]
    NoReadings(EntityKind),
    #[error(
        "aggregate {0} does not apply: last_max, last_min, episodes and incidents need one kind, not any; incidents needs a resident or a dwelling, which have cases"
    )]
    NotApplicable(Aggregate),
    #[error("default is not a finite number: give one, or nan")]
    Default,
    #[error(
        "where takes conditions that can all hold, such as \"value > 100 and value <= 180\", with at most one !=; it needs one kind, not any, and is not for incidents"
    )]
    EventFilter,
    #[error("via must begin in table {0} and end at the key of an entity")]
    ScoreVia(&'static str),
    #[error("a text or a sequence has no default: a missing one is empty")]
    PayloadDefault,
    #[error("ttl_us is {0}: give a positive number of microseconds, or leave it out")]
    Ttl(i64),
    #[error("{0}")]
    Sequence(String),
    #[error("{0}")]
    Record(String),
    #[error("{0}")]
    Join(String),
    #[error(transparent)]
    Kind(#[from] UnknownKind),
    #[error(transparent)]
    Aggregate(#[from] UnknownAggregate),
    #[error(transparent)]
    Window(#[from] UnknownWindow),
    #[error(transparent)]
    Column(#[from] PathError),
    #[error(transparent)]
    Rows(#[from] RowsError),
    #[error(transparent)]
    Expression(#[from] ExpressionError),
}
