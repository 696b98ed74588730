//! The one binary: a node, a local cluster and the command line.

/// What a snapshot shared with the state is given back by another thread than the one that made it, in
/// millions of pieces: the system's allocator makes whoever applies the log wait for that.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() {
    let version = concat!(env!("CARGO_PKG_VERSION"), " (", env!("HEARTH_BUILT_FROM"), ")");
    hearth::exit(hearth::run(version));
}
