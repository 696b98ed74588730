//! Compiles the protocol files without a protoc on the machine.

use prost::Message as _;
use tonic_prost_build::manual;

#[expect(clippy::disallowed_methods, reason = "the folder that cargo names for what is made")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = ["hearth.proto", "inference.proto", "model_repository.proto", "feast/server.proto"];
    for file in files.into_iter().chain(["feast/serving.proto", "feast/value.proto"]) {
        println!("cargo:rerun-if-changed={file}");
    }
    let set = protox::compile(files, ["."])?;
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?).join("descriptor.bin");
    std::fs::write(out, set.encode_to_vec())?;
    tonic_prost_build::configure().compile_fds(set)?;
    manual::Builder::new().build_client(false).compile(&[sent_events()]);
    Ok(())
}

/// `Events` of `hearth.proto` once more, with another type for the same requests.
fn sent_events() -> manual::Service {
    let method = |route: &str| {
        manual::Method::builder()
            .name(route.to_lowercase())
            .route_name(route)
            .input_type("crate::SentEvents")
            .output_type("crate::hearth::AppendResponse")
            .codec_path("crate::sent::SentCodec")
    };
    manual::Service::builder()
        .package("hearth.v1")
        .name("Events")
        .method(method("Append").build())
        .method(method("Stream").client_streaming().server_streaming().build())
        .build()
}
