//! Which operator computes an output. Exporters call margins `probabilities` too, so names say little.

use super::node::Node;
use super::numbers::{ATTRIBUTE_STRING, GRAPH_NODE, MODEL_PRODUCER};
use crate::wire::each_field;

const STEPS_MAX: usize = 16;
/// Operators that change only the form of a value.
const RESHAPING: [&str; 7] =
    ["Cast", "Identity", "Reshape", "Squeeze", "Flatten", "Unsqueeze", "ZipMap"];

#[derive(Debug, Default)]
pub(crate) struct Origin<'a> {
    pub(crate) operator: &'a str,
    /// The operator is a classifier that gives its raw decision function.
    pub(crate) is_margin: bool,
    pub(crate) is_from_sklearn: bool,
}

pub(crate) fn origin_of<'a>(file: &'a [u8], output: &str) -> Option<Origin<'a>> {
    let (model, graph) = super::open(file).ok()?;
    let nodes: Vec<Node<'a>> =
        graph.iter().filter(|field| field.number == GRAPH_NODE).filter_map(Node::read).collect();
    let mut node = producer(&nodes, output)?;
    for _ in 0..STEPS_MAX {
        if RESHAPING.contains(&node.op) {
            node = producer(&nodes, node.inputs.first()?)?;
        }
    }
    let attribute = |wanted: &str| {
        node.attributes.iter().find(|(name, _)| *name == wanted).map(|(_, bytes)| *bytes)
    };
    let transform = attribute("post_transform").and_then(|bytes| {
        each_field(bytes).flatten().find(|part| part.number == ATTRIBUTE_STRING)?.text()
    });
    Some(Origin {
        operator: node.op,
        is_margin: matches!(node.op, "LinearClassifier" | "SVMClassifier")
            && matches!(transform, None | Some("NONE"))
            && attribute("prob_a").is_none(),
        is_from_sklearn: model
            .iter()
            .any(|field| field.number == MODEL_PRODUCER && field.text() == Some("skl2onnx")),
    })
}

fn producer<'n, 'a>(nodes: &'n [Node<'a>], value: &str) -> Option<&'n Node<'a>> {
    nodes.iter().find(|node| node.outputs.contains(&value))
}
