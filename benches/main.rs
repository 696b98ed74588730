//! All benchmarks in one program, so that shared code is compiled and linked once.
//!
//! `HEARTH_BENCH` selects one. It is a variable because the arguments belong to the benchmark, and because the
//! helper processes that a benchmark starts from this program inherit it. `make bench` sets it.

mod day;
mod first_load;
mod import;
mod linkage;
mod memory;
mod model_run;
mod peers;
mod restart;
mod round_trip;
mod serving;
mod soak;
mod stream;
mod support;
mod trees;
mod vector_read;

#[expect(clippy::disallowed_methods, reason = "the environment selects the benchmark")]
fn main() -> anyhow::Result<()> {
    match std::env::var("HEARTH_BENCH").unwrap_or_default().as_str() {
        "day" => day::main()?,
        "first_load" => first_load::main()?,
        "import" => import::main()?,
        "linkage" => linkage::main()?,
        "memory" => memory::main()?,
        "model_run" => model_run::main(),
        "peers" => peers::main()?,
        "round_trip" => round_trip::main()?,
        "same_work" => stream::same_work::main()?,
        "serving" => serving::main()?,
        "soak" => soak::main()?,
        "stream" => stream::main()?,
        "trees" => trees::main()?,
        "vector_read" => vector_read::main(),
        other => anyhow::bail!("HEARTH_BENCH={other:?} names no benchmark: run `make bench`"),
    }
    Ok(())
}
