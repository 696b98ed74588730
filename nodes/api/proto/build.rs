//! Compiles the protocol files without a protoc on the machine.

use heck::ToSnakeCase as _;
use prost::Message as _;
use prost_types::field_descriptor_proto::Type;
use prost_types::{DescriptorProto, FileDescriptorSet};
use std::collections::BTreeMap;
use tonic_prost_build::manual;

#[expect(clippy::disallowed_methods, reason = "the folder that cargo names for what is made")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = [
        "hearth.proto",
        "http.proto",
        "inference.proto",
        "model_repository.proto",
        "feast/server.proto",
    ];
    for file in files.into_iter().chain(["feast/serving.proto", "feast/value.proto"]) {
        println!("cargo:rerun-if-changed={file}");
    }
    let set = protox::compile(files, ["."])?;
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("descriptor.bin"), set.encode_to_vec())?;
    std::fs::write(out.join("outputs.rs"), outputs(&set, &std::fs::read_to_string(files[0])?))?;
    std::fs::write(out.join("calls.rs"), calls(&set))?;
    tonic_prost_build::configure().compile_fds(set)?;
    manual::Builder::new().build_client(false).compile(&[sent_events()]);
    for entry in std::fs::read_dir(out)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "rs") {
            std::fs::write(&path, guarded(&cheaper_to_compile(&std::fs::read_to_string(&path)?)))?;
        }
    }
    Ok(())
}

/// Wraps every method of the generated servers in `src/permit.rs`.
fn guarded(code: &str) -> String {
    const SERVE: &str = "let mut grpc = tonic::server::Grpc::new(";
    assert_eq!(
        code.matches(SERVE).count(),
        code.matches("let method = ").count(),
        "tonic's code has changed"
    );
    code.replace(SERVE, &format!("let method = crate::permit::Guarded(method);\n{SERVE}"))
}

/// A module for each service of `hearth.v1`, and in it one for each method with its `Input` and `Output`.
fn calls(set: &FileDescriptorSet) -> String {
    let mut code = Vec::new();
    for service in
        set.file.iter().filter(|it| it.package() == "hearth.v1").flat_map(|it| &it.service)
    {
        code.push(format!("pub mod {} {{", service.name().to_snake_case()));
        for method in &service.method {
            let [input, output] = [method.input_type(), method.output_type()]
                .map(|it| it.replace(".hearth.v1.", "crate::hearth::"));
            let name = method.name().to_snake_case();
            code.push(format!(
                "pub mod r#{name} {{ pub type Input = {input}; pub type Output = {output}; }}"
            ));
        }
        code.push("}".to_owned());
    }
    code.concat()
}

/// The fields that `//@ localized` names above a message.
fn localized<'a>(protocol: &'a str, message: &str) -> Vec<&'a str> {
    let above = protocol.split_once(&format!("\nmessage {message} {{")).map_or("", |it| it.0);
    let comments = above.lines().rev().take_while(|line| line.starts_with("//"));
    let declared = comments.filter_map(|line| line.strip_prefix("//@ localized = "));
    declared.flat_map(|fields| fields.trim_matches('"').split(' ')).collect()
}

/// One line for `src/reflect.rs` for each message that a call returns, with the messages inside it.
fn outputs(set: &FileDescriptorSet, protocol: &str) -> String {
    let mut unvisited: BTreeMap<String, (&str, &DescriptorProto)> = BTreeMap::new();
    let mut wanted = Vec::new();
    for file in &set.file {
        let package = file.package();
        unvisited.extend(
            file.message_type.iter().map(|it| (format!(".{package}.{}", it.name()), (package, it))),
        );
        wanted.extend(
            file.service.iter().flat_map(|it| &it.method).filter_map(|it| it.output_type.clone()),
        );
    }
    let (mut code, mut list) = (Vec::new(), Vec::new());
    while let Some(full_name) = wanted.pop() {
        let Some((package, message)) = unvisited.remove(&full_name) else { continue };
        let has_oneof =
            message.field.iter().any(|it| it.oneof_index.is_some() && !it.proto3_optional());
        let fields = if package == "hearth.v1" && !has_oneof { &message.field[..] } else { &[] };
        wanted.extend(fields.iter().filter_map(|it| it.type_name.clone()));
        let names: Vec<_> = fields.iter().filter_map(|it| it.name.as_deref()).collect();
        let pairs: Vec<_> = names.iter().map(|name| format!(", {name:?} r#{name}")).collect();
        let path = full_name.replace(".v1.", ".").replace('.', "::");
        let name = full_name[1..].trim_start_matches("hearth.v1.");
        let nested = fields.iter().filter(|it| it.r#type() == Type::Message);
        let mut rendered = localized(protocol, name);
        rendered.extend(nested.filter_map(|it| it.name.as_deref()));
        let rendered: Vec<_> = rendered.iter().map(|name| format!(" r#{name}")).collect();
        let (pairs, rendered) = (pairs.concat(), rendered.concat());
        code.push(format!("output!(crate{path}, {name:?}{pairs};{rendered});\n"));
        list.push(format!("({name:?}, &{names:?}),"));
    }
    let (code, list) = (code.concat(), list.concat());
    format!(
        "{code}/// Every [`Output`] with its fields.\npub const OUTPUTS: &[(&str, &[&str])] = &[{list}];"
    )
}

/// Makes tonic's generated code use `macros::boxed` and `src/unary.rs`. If a new tonic generates other text,
/// the compiler reports mismatched signatures or dead code.
fn cheaper_to_compile(code: &str) -> String {
    const CODEC: &str = "tonic_prost::ProstCodec::default()";
    const CALLS: [(&str, &str); 2] = [
        ("grpc.unary(method, req)", "grpc.unary(crate::unary::Handler::new(method), req)"),
        (
            "self.inner.unary(req, path, codec).await",
            "let req = req.map(crate::unary::Outgoing::new);
            crate::unary::decode_response(self.inner.unary(req, path, codec).await?)",
        ),
    ];
    // Each method names its codec once, and then makes its call.
    let mut methods = code.split(CODEC);
    let mut rewritten = methods.next().unwrap_or_default().to_owned();
    for method in methods {
        match CALLS.iter().find(|(call, _)| method.contains(call)) {
            Some((call, shared)) => {
                rewritten.extend(["crate::unary::UnaryCodec", &method.replace(call, shared)]);
            }
            None => rewritten.extend([CODEC, method]),
        }
    }
    rewritten.replace("#[async_trait]", "#[macros::boxed]")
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
        .method(
            method("Correct")
                .input_type("crate::hearth::CorrectEventsRequest")
                .output_type("crate::hearth::CorrectEventsResponse")
                .codec_path("tonic_prost::ProstCodec")
                .build(),
        )
        .method(
            method("AppendColumns")
                .name("append_columns")
                .input_type("crate::hearth::AppendColumnsRequest")
                .output_type("crate::hearth::AppendColumnsResponse")
                .codec_path("tonic_prost::ProstCodec")
                .build(),
        )
        .build()
}
