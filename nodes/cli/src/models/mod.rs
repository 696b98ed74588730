//! Training, registering and scoring with models.

pub(crate) mod model;
mod model_backtest;
mod model_labels;
mod model_mlflow;
mod model_report;
mod model_show;
pub(crate) mod model_watch;
pub(crate) mod score;
mod score_file;
pub(crate) mod shipped;
pub(crate) mod train;
mod train_coverage;
mod train_package;
mod train_table;
mod train_view;
