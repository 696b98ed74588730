//! ONNX files through ONNX Runtime; the only folder that names `ort`.
//!
//! `Session::run` needs exclusive access, so a model keeps a few sessions, each behind a lock that
//! is nearly always free. One thread a run, no spinning: a run of a small forest takes microseconds,
//! and the number of threads changes the bits of the sum.

mod file;
mod meaning;
mod own;
mod refusal;
mod runtime;
mod scoring;
mod shapes;
mod tokenizer;
mod value;
mod vector;

pub use file::OnnxModel;
pub(crate) use file::RUN_ROWS;
pub use meaning::check_score_meaning;
pub use runtime::Runtime;
pub use vector::VECTOR;
