//! Reads the annotations of the protocol's messages, and `fields.toml`, whose head describes the format.

use access::Caller;
use schema::{Class, dictionary};
use serde::Deserialize;
use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;
use tonic::Status;

/// All declarations as one TOML document.
fn text() -> String {
    let protocol =
        [include_str!("../../../proto/hearth.proto"), include_str!("../../../proto/http.proto")];
    let (mut text, mut annotations) =
        (include_str!("../../../proto/fields.toml").to_owned(), Vec::new());
    for line in protocol.into_iter().flat_map(|it| it.split_inclusive('\n')) {
        annotations.extend(line.strip_prefix("//@ "));
        let name = line.strip_prefix("message ").and_then(|rest| rest.split(' ').next());
        if let Some(name) = name.filter(|_| !annotations.is_empty()) {
            text.extend(["[", name, "]\n"].into_iter().chain(annotations.drain(..)));
        }
    }
    text
}

/// A test reads the file. If it were unreadable, every response would be withheld.
static FILE: LazyLock<File> = LazyLock::new(|| toml::from_str(&text()).unwrap_or_default());

#[derive(Default, Deserialize)]
struct File {
    routes: HashMap<String, Route>,
    #[serde(flatten)]
    messages: HashMap<String, Message>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Route {
    Impersonal,
    Messages,
    Rows,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Message {
    pub(super) about: Vec<(String, String)>,
    pub(super) region: Option<String>,
    pub(super) serves: Option<String>,
    pub(super) reported: bool,
    pub(super) break_glass: bool,
    pub(super) audit: Option<String>,
    pub(super) free_text: bool,
    pub(super) object: String,
    pub(super) disclosed_until: Option<String>,
    pub(super) groups: String,
    pub(super) partition: Option<String>,
    /// The protocol's build script reads it.
    #[serde(rename = "localized")]
    _localized: String,
    #[serde(flatten)]
    pub(super) labels: Labels,
}

/// By field name; `*` is the message as a whole.
#[derive(Default, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub(super) struct Labels(pub(super) BTreeMap<String, Label>);

#[derive(Clone)]
pub(super) enum Label {
    /// Shown to whoever may make the call.
    Internal,
    /// Hidden for a small group.
    Aggregate,
    /// Has the class of this `table.column`.
    Column(String, Class),
}

impl TryFrom<BTreeMap<String, String>> for Labels {
    type Error = String;

    fn try_from(lines: BTreeMap<String, String>) -> Result<Self, String> {
        let mut labels = BTreeMap::new();
        for (key, fields) in lines {
            let label = match key.split_once('.') {
                None if key == "internal" => Label::Internal,
                None if key == "aggregate" => Label::Aggregate,
                Some((table, column)) if dictionary::column(table, column).is_some() => {
                    Label::Column(key.clone(), dictionary::class(table, column))
                }
                _ => return Err(format!("{key} is neither a setting nor a column")),
            };
            for field in fields.split_whitespace() {
                if labels.insert(field.to_owned(), label.clone()).is_some() {
                    return Err(format!("{field} is declared twice"));
                }
            }
        }
        Ok(Self(labels))
    }
}

impl Label {
    pub(super) fn is_in(&self, disclosures: &[String]) -> bool {
        let Self::Column(column, _) = self else { return false };
        disclosures
            .iter()
            .any(|it| it.strip_suffix('*').map_or(it == column, |table| column.starts_with(table)))
    }

    pub(super) fn refusal(&self, what: &str, caller: &Caller) -> Status {
        let word = |class: Class| format!("{class:?}").to_lowercase();
        let (name, own) = (&caller.name, word(caller.class));
        Status::permission_denied(match self {
            Self::Column(column, class) => {
                format!(
                    "{what} needs {column}, which is {}, and {name} sees data up to the class {own}",
                    word(*class)
                )
            }
            _ => format!("{what} is about a group too small for {name} to see"),
        })
    }
}

pub(super) fn message(name: &str) -> Option<&'static Message> {
    FILE.messages.get(name)
}

pub(super) fn route(path: &str) -> Option<Route> {
    FILE.routes.get(path).copied()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::reflect::OUTPUTS;
    use std::collections::BTreeSet;

    #[test]
    fn every_field_of_every_response_is_declared() {
        let mut file: File = toml::from_str(&text()).unwrap();
        for (name, fields) in OUTPUTS {
            let it =
                file.messages.remove(*name).unwrap_or_else(|| panic!("{name} has no annotation"));
            let declared: BTreeSet<&str> = it.labels.0.keys().map(String::as_str).collect();
            let fields = if fields.is_empty() { &["*"][..] } else { fields };
            assert_eq!(
                declared,
                fields.iter().copied().filter(|it| *it != "hidden").collect(),
                "{name}"
            );
            let named =
                [&it.region, &it.serves, &it.disclosed_until, &it.partition].into_iter().flatten();
            let named = named.chain(it.about.iter().map(|(field, _)| field)).map(String::as_str);
            for field in named.chain(it.groups.split_terminator([' ', '-'])) {
                assert!(declared.contains(field), "{name}.{field}");
            }
            for (_, kind) in &it.about {
                assert!(
                    kind.parse::<schema::EntityKind>().is_ok() || declared.contains(kind.as_str()),
                    "{kind}"
                );
            }
        }
        assert_eq!(file.messages.keys().next(), None, "no call returns it");
    }

    #[test]
    fn every_route_is_declared() {
        let routes = access::calls().filter(|call| !call.starts_with('/'));
        let paths: BTreeSet<&str> =
            routes.filter_map(|call| Some(call.split_once(' ')?.1)).collect();
        assert_eq!(paths, FILE.routes.keys().map(String::as_str).collect());
    }
}
