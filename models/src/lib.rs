#![doc = include_str!("../README.md")]
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod alert;
mod applies;
mod background;
mod batch;
mod cast;
mod confirm;
mod coverage;
mod demands;
mod digest;
mod error;
mod evaluator;
mod explain;
mod feed;
#[cfg(test)]
mod garbage;
mod golden;
mod graph;
mod growth;
mod integers;
mod layout;
mod library;
mod linfa;
mod loading;
mod manifest;
mod mlflow;
mod model;
mod numbers;
mod onnx;
mod operators;
mod oversight;
mod package;
mod repository;
mod score;
mod scoring_policy;
mod signature;
mod tensor;
mod tree;
mod unavailable;
mod validation;
mod vector_manifest;
mod view_fit;
mod wire;

pub use alert::{Alert, Threshold};
pub use applies::{Applies, Span};
pub use background::Background;
pub use batch::Batch;
pub use confirm::Confirm;
pub use coverage::{CoverageRule, Grade, UNKNOWN_BAND};
pub use demands::{FeatureDemand, Priority, UnknownPriority};
pub use digest::sha256_hex;
pub use error::Error;
pub use explain::{Explainer, Explanation, Link, Method, Structure};
pub use golden::Golden;
pub use graph::ignored_transform;
pub use growth::Growth;
pub use layout::Layout;
pub use linfa::{
    Family, LinfaModel, Measure, Scorecard, Settings, Table, Target, Trees, fit, fit_logistic,
    lack_of_skill, measure,
};
pub use loading::{Loaded, load_package, work_name};
pub use manifest::{
    Band, Format, GoldenRule, Input, Manifest, Missing, Output, Pooling, Reason, RequestLog,
};
pub use mlflow::{is_mlflow_folder, read_mlflow_onnx, read_mlflow_run_id};
pub use model::{Model, TensorSpec};
pub use onnx::{OnnxModel, Runtime, VECTOR, check_score_meaning};
pub use oversight::{Effect, WatchRules};
pub use package::{CARD, PACKAGE_BYTES_MAX, PACKAGE_FILES_MAX, Package, VIEW};
pub use repository::Repository;
pub use score::{RANKING_OUTPUTS, unordered_classes};
pub use scoring_policy::ScoringPolicy;
pub use signature::{Acceptance, Binding, Category, Column, ColumnType, SIGNATURE, Signature};
pub use tensor::{Data, Datatype, TENSOR_BYTES_MAX, TENSOR_ELEMENTS_MAX, Tensor};
pub use tree::{Forest, Tree, TreeNode, round_down};
pub use validation::{Validation, validate};
pub use view_fit::ViewColumn;

pub use registry::{
    By, Change, Compared, Digests, Footprint, Gates, Killed, NANO, Outcome, Push, Registry, Route,
    Status, Tags, Verdict, Version, bucket, check_tags, in_canary, in_shadow,
};
