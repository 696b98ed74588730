//! Compiles the peer protocol without a protoc on the machine.

#[expect(clippy::disallowed_methods, reason = "cargo names the output folder")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=proto/raft.proto");
    let set = protox::compile(["proto/raft.proto"], ["proto"])?;
    tonic_prost_build::configure().bytes(".").compile_fds(set)?;
    let path = std::path::Path::new(&std::env::var("OUT_DIR")?).join("hearth.raft.v1.rs");
    let code = std::fs::read_to_string(&path)?;
    std::fs::write(path, code.replace("#[async_trait]", "#[macros::boxed]"))?;
    Ok(())
}
