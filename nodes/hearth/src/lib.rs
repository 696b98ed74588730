//! Starts the parts of a node in order and stops them in reverse.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

#[cfg(test)]
mod divergence_tests;
mod joined;
mod known_peers;
mod logging;
mod newcomer;
pub mod node;
mod rebuild;
mod serve;
mod startup;

/// Runs the command line and returns the exit status.
pub fn run(version: &'static str) -> i32 {
    if let Some(status) = server::child_jobs::serve(city::make_engine) {
        return status;
    }
    cli::run(version, |args| Box::pin(serve::run(args)), startup::check)
}

/// Ends the process without running C++ static destructors. They free what another thread may still be using in
/// ONNX Runtime or `DuckDB`, and the crash would replace the exit status that a supervisor acts on.
pub fn exit(status: i32) -> ! {
    drop(std::io::Write::flush(&mut std::io::stdout()));
    metrics::in_flight::close();
    signal_hook::low_level::exit(status)
}
