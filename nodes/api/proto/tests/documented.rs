//! The page of the API names every call.
#![allow(clippy::expect_used, reason = "a test may stop at once")]

use prost::Message as _;
use prost_types::FileDescriptorSet;

/// What the page says of a service: from its name up to the next one's.
fn section<'a>(page: &'a str, service: &str) -> &'a str {
    let begin = format!("\ngRPC `{service}`");
    let rest = page.split_once(&begin).map_or("", |(_, rest)| rest);
    rest.split_once("\ngRPC `").map_or(rest, |(own, _)| own)
}

#[test]
fn every_call_stands_under_its_service() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/api.md");
    let page = std::fs::read_to_string(page).expect("docs/api.md is there");
    let set = FileDescriptorSet::decode(proto::DESCRIPTORS).expect("the descriptor can be read");
    let mut missing = Vec::new();
    for file in &set.file {
        for service in &file.service {
            let name = match file.package() {
                "" => service.name().to_owned(),
                package => format!("{package}.{}", service.name()),
            };
            let section = section(&page, &name);
            let calls = service.method.iter().map(prost_types::MethodDescriptorProto::name);
            let unnamed = calls.filter(|call| !section.contains(&format!("`{call}`")));
            missing.extend(unnamed.map(|call| format!("{name}.{call}")));
        }
    }
    assert!(missing.is_empty(), "docs/api.md lacks {missing:#?}");
}
