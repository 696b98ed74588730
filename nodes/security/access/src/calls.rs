//! The one table of calls and the rights that open them, from `rights.toml` and `hearth.proto`.

use crate::right::{Right, Rights};
use schema::dictionary::Words;
use serde::Deserialize;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

static TABLE: LazyLock<Table> = LazyLock::new(|| Table::new(Page::read().unwrap_or_default()));

/// What stands in the file.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Page {
    free: BTreeSet<String>,
    /// Of whoever has a right that opens another call of Flight.
    flight: Vec<String>,
    right: BTreeMap<String, Line>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    zh: String,
    en: String,
    district: Vec<String>,
    #[serde(default)]
    discloses: Vec<String>,
    calls: Vec<String>,
}

impl Page {
    /// `rights.toml`, with the calls that the annotations of the protocol add to it.
    fn read() -> Option<Self> {
        let mut page: Self = toml::from_str(include_str!("rights.toml")).ok()?;
        let (mut service, mut annotations) = ("", Vec::new());
        for line in include_str!("../../../api/proto/hearth.proto").lines() {
            let name_after = |keyword| line.strip_prefix(keyword)?.split([' ', '(']).next();
            service = name_after("service ").unwrap_or(service);
            annotations.extend(line.strip_prefix("  //@ "));
            if let Some(method) = name_after("  rpc ") {
                for right in annotations.drain(..).flat_map(|it| it.split(", ")) {
                    page.add(&format!("/hearth.v1.{service}/{method}"), right)?;
                }
            }
        }
        Some(page)
    }

    /// `annotation` is `RIGHT [district][: ACTION ...]`.
    fn add(&mut self, call: &str, annotation: &str) -> Option<()> {
        if annotation == "free" {
            return self.free.insert(call.to_owned()).then_some(());
        }
        let (right, actions) = annotation.split_once(": ").unwrap_or((annotation, ""));
        let district_wide = right.strip_suffix(" district");
        let line = self.right.get_mut(district_wide.unwrap_or(right))?;
        line.district.extend(district_wide.map(|_| call.to_owned()));
        line.calls.extend(actions.split(' ').map(|it| format!("{call} {it}").trim().to_owned()));
        Some(())
    }
}

struct Table {
    free: BTreeSet<String>,
    /// Whoever has one of the rights may call.
    opened_by: BTreeMap<String, Rights>,
    /// The calls that are refused to a caller who is limited to regions.
    district_wide: BTreeSet<String>,
    disclosures: BTreeMap<String, Vec<String>>,
    /// By the places of the rights.
    titles: Vec<Words>,
}

/// The right that a call takes, as `/hearth.v1.Alerts/Act` or `GET /v1/portrait/{resident}`; of several the first.
/// Nothing where everybody may call. A call that nobody has put into the table takes [`Right::Operate`].
pub fn right_of(call: &str) -> Option<Right> {
    rights_of(call)?.iter().next()
}

/// The rights of which one is enough for a call; nothing where it takes none.
pub fn rights_of(call: &str) -> Option<Rights> {
    let call = &*listed_name(call);
    if TABLE.free.contains(call) {
        return None;
    }
    let unlisted = || Rights::from_iter([Right::Operate]);
    Some(TABLE.opened_by.get(call).copied().unwrap_or_else(unlisted))
}

/// Whether a call is declared to concern the whole district.
pub(crate) fn is_district_wide(call: &str) -> bool {
    TABLE.district_wide.contains(&*listed_name(call))
}

/// The columns, as `table.column` or `table.*`, that a call shows whatever its caller's class.
pub fn disclosures(call: &str) -> &'static [String] {
    TABLE.disclosures.get(&*listed_name(call)).map_or(&[], Vec::as_slice)
}

/// A HEAD request is authorized as the GET of its route.
fn listed_name(call: &str) -> Cow<'_, str> {
    call.strip_prefix("HEAD ").map_or(Cow::Borrowed(call), |route| format!("GET {route}").into())
}

/// Every call of the table, those that are free among them.
pub fn calls() -> impl Iterator<Item = &'static str> {
    TABLE.free.iter().chain(TABLE.opened_by.keys()).map(String::as_str)
}

pub(crate) fn title(right: Right) -> &'static Words {
    static NONE: Words = Words { zh: String::new(), en: String::new() };
    TABLE.titles.get(right as usize).unwrap_or(&NONE)
}

/// A gRPC call without the word behind it.
fn entrance(call: &str) -> &str {
    let step = call.split_once(' ').filter(|(call, _)| call.starts_with('/'));
    step.map_or(call, |(call, _)| call)
}

impl Table {
    /// The file is part of the program: a test reads it whole. Where it could not be read nothing would be open.
    fn new(Page { free, flight, right: mut lines }: Page) -> Self {
        let mut opened_by: BTreeMap<String, Rights> = BTreeMap::new();
        let (mut titles, mut district_wide) = (Vec::new(), BTreeSet::new());
        let mut disclosures: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for right in Right::ALL {
            let Line { zh, en, district, discloses, mut calls } =
                lines.remove(right.as_str()).unwrap_or_default();
            let is_declared =
                |call: &&String| district.iter().any(|part| part == "*" || call.contains(part));
            district_wide.extend(calls.iter().filter(is_declared).cloned());
            // Flight's verbs are shared between rights, and its results follow the classes of SQL.
            for call in
                calls.iter().filter(|call| !discloses.is_empty() && !call.contains("FlightService"))
            {
                disclosures.entry(entrance(call).to_owned()).or_default().extend(discloses.clone());
            }
            if calls.iter().any(|call| call.contains("FlightService")) {
                calls.extend(flight.iter().cloned());
            }
            titles.push(Words { zh, en });
            let one = Rights::from_iter([*right]);
            for call in &calls {
                for part in [call.as_str(), entrance(call)] {
                    let rights = opened_by.entry(part.to_owned()).or_default();
                    *rights = rights.or(one);
                }
            }
        }
        Self { free, opened_by, district_wide, disclosures, titles }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_names_every_right_once() {
        let page = Page::read().expect("rights.toml or an annotation of hearth.proto is wrong");
        let named: BTreeSet<&str> = page.right.keys().map(String::as_str).collect();
        assert_eq!(named, Right::ALL.iter().map(|right| right.as_str()).collect());
        assert!(Right::ALL.iter().all(|right| !right.title().zh.is_ascii()));
        for line in page.right.values() {
            for (table, column) in line.discloses.iter().map(|it| it.split_once('.').unwrap()) {
                assert!(schema::dictionary::is_classed(table), "{table}");
                assert!(
                    column == "*" || schema::dictionary::column(table, column).is_some(),
                    "{column}"
                );
            }
            for part in line.district.iter().filter(|part| *part != "*") {
                assert!(line.calls.iter().any(|call| call.contains(part)), "{part} names no call");
            }
        }
        let mut seen = BTreeSet::new();
        // Auditors read what others work on.
        let working = page.right.iter().filter(|(name, _)| *name != "audit");
        let listed = working.flat_map(|(_, line)| &line.calls).chain(&page.flight);
        for call in listed.chain(&page.free) {
            // The vault's handlers decide by the caller's rights which fields and people they serve.
            let shared = ["/SetIdentity", "/Reveal", "/reveal", "/Correct", "/UndoCorrection"];
            // An offer takes the right of its kind: a model, a policy or a pack.
            // A version's author and its approver both tag it and run its backtest. Technicians see the devices that feeds fill.
            // Operators and feed managers both connect senders.
            let sources = ["Sources/Set", "Sources/Remove", "Sources/Get", "Sources/Preview"];
            let is_shared = ["Offer", "Models/Backtest", "SetTags", "Device", "/ListDevices"]
                .iter()
                .chain(&sources)
                .chain(&shared)
                .any(|it| call.ends_with(it));
            assert!(seen.insert(call) || is_shared, "{call} stands twice");
        }
    }

    #[test]
    fn a_call_takes_one_right() {
        assert_eq!(right_of("/hearth.v1.Alerts/Act"), Some(Right::WorkOnCases));
        assert_eq!(right_of("GET /v1/portrait/{resident}"), Some(Right::SeePeople));
        assert_eq!(right_of("HEAD /v1/portrait/{resident}"), Some(Right::SeePeople));
        assert_eq!(right_of("GET /livez"), None);
        assert_eq!(right_of("/hearth.v1.Alerts/Forgotten"), Some(Right::Operate));
        assert_eq!(right_of("DELETE /livez"), Some(Right::Operate));
    }

    #[test]
    fn a_call_that_does_several_things_is_open_to_whoever_may_do_one() {
        let rights = |call: &str| rights_of(call).unwrap().to_string();
        assert_eq!(rights("/hearth.v1.Subsidies/StepClaim"), "take_claims, decide_subsidies");
        assert_eq!(rights("/hearth.v1.Subsidies/StepClaim open"), "take_claims");
        assert_eq!(rights("/hearth.v1.Subsidies/StepClaim grant"), "decide_subsidies");
        assert_eq!(rights("/hearth.v1.Subsidies/StepClaim new"), "operate");
        let flight = "/arrow.flight.protocol.FlightService";
        assert_eq!(rights(&format!("{flight}/DoPut ingest")), "send_rows");
        let whoever = "send_events, send_rows, read_features, see_figures, see_people, set_duty, operate, back_up";
        assert_eq!(rights(&format!("{flight}/GetFlightInfo")), whoever);
    }
}
