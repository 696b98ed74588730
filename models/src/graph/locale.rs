//! Makes `StringNormalizer` independent of installed locales.
//!
//! ONNX Runtime asks the system for `en_US.UTF-8` unless the node names another locale. `C.UTF-8` comes with
//! the C library and maps the case of letters in the same way.

use super::numbers::{
    ATTRIBUTE_GRAPH, ATTRIBUTE_NAME, ATTRIBUTE_STRING, GRAPH_NODE, NODE_ATTRIBUTE, NODE_OP_TYPE,
};
use crate::wire::{Field, each_field, write_bytes, write_number};

const LOCALE: &str = "locale";
const PORTABLE: &str = "C.UTF-8";
/// Locales that are always there, and those that map the letter I in their own way.
const KEPT: [&str; 4] = ["C", "POSIX", "tr", "az"];
const NESTING_MAX: usize = 16;
const ATTRIBUTE_TYPE: u64 = 20;
const TYPE_STRING: u64 = 3;

/// The node with the portable locale, if this field of a graph is a node that needs it.
pub(super) fn portable_node(field: &Field<'_>) -> Option<Vec<u8>> {
    portable(field, 0)
}

/// Follows the path from a node to the nodes of its subgraphs. skl2onnx puts a normalizer into a `Scan`.
fn portable(field: &Field<'_>, depth: usize) -> Option<Vec<u8>> {
    const PATH: [u64; 3] = [GRAPH_NODE, NODE_ATTRIBUTE, ATTRIBUTE_GRAPH];
    if depth > NESTING_MAX * PATH.len() || field.number != PATH[depth % PATH.len()] {
        return None;
    }
    if field.number == GRAPH_NODE && super::named(field, NODE_OP_TYPE) == Some("StringNormalizer") {
        return with_portable_locale(field);
    }
    let (mut message, mut is_changed) = (Vec::new(), false);
    for part in each_field(field.bytes()?).flatten() {
        if let Some(changed) = portable(&part, depth + 1) {
            write_bytes(&mut message, part.number, &changed);
            is_changed = true;
        } else {
            message.extend_from_slice(part.raw);
        }
    }
    is_changed.then_some(message)
}

fn with_portable_locale(field: &Field<'_>) -> Option<Vec<u8>> {
    let mut node = Vec::new();
    for part in each_field(field.bytes()?).flatten() {
        if part.number != NODE_ATTRIBUTE || super::named(&part, ATTRIBUTE_NAME) != Some(LOCALE) {
            node.extend_from_slice(part.raw);
            continue;
        }
        let stated = super::named(&part, ATTRIBUTE_STRING).unwrap_or_default();
        if KEPT.contains(&stated.split(['_', '-', '.']).next()?) {
            return None;
        }
    }
    let mut attribute = Vec::new();
    write_bytes(&mut attribute, ATTRIBUTE_NAME, LOCALE.as_bytes());
    write_bytes(&mut attribute, ATTRIBUTE_STRING, PORTABLE.as_bytes());
    write_number(&mut attribute, ATTRIBUTE_TYPE, TYPE_STRING);
    write_bytes(&mut node, NODE_ATTRIBUTE, &attribute);
    Some(node)
}
