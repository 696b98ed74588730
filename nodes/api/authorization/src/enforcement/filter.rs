//! Walks through a response and removes what its viewer may not see.

use super::declarations::{Label, Message};
use super::{declarations, unchecked};
use crate::Api;
use crate::caller::unseen;
use access::Caller;
use proto::reflect::{Fields, Messages, Value, View};
use schema::{Class, EntityKind};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

pub(super) struct Viewer<'a> {
    pub(super) caller: &'a Caller,
    pub(super) class: Class,
    pub(super) disclosures: &'a [String],
    pub(super) smallest_group: i64,
}

/// Where an entity is, and whom it concerns.
#[derive(Default)]
pub(super) struct Located {
    region: String,
    residents: Vec<String>,
    /// Set while the caller has emergency access to it.
    emergency_reason: Option<String>,
}

pub(super) trait Locator {
    fn locate(&self, caller: &Caller, kind: EntityKind, key: &str) -> Located;
}

impl Locator for Api {
    fn locate(&self, caller: &Caller, kind: EntityKind, key: &str) -> Located {
        let state = self.replica.machine().read();
        Located {
            region: state.entities().place(kind, key).region.unwrap_or_default().to_owned(),
            residents: crate::asked_about::residents_of(&state, kind, key),
            emergency_reason: state
                .access()
                .emergency_reason(caller, key, state.clock_us())
                .map(str::to_owned),
        }
    }
}

/// What is left in a response, for its audit entry.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) people: BTreeSet<String>,
    pub(super) objects: BTreeSet<String>,
    pub(super) rows: u64,
    pub(super) emergency_reason: String,
}

pub(super) struct Filter<'a> {
    viewer: &'a Viewer<'a>,
    /// None where the handler has reported the entities.
    locator: Option<&'a dyn Locator>,
    found: Found,
    /// Paths of emptied fields that no `hidden` list has taken yet.
    hidden: Vec<(String, &'static Label)>,
    /// How many groups are hidden in each partition of a list.
    hidden_groups: BTreeMap<String, usize>,
}

impl<'a> Filter<'a> {
    /// An item of a list outside the viewer's regions is dropped; a single message is refused. So is a message that
    /// cannot say which of its fields are hidden.
    pub(super) fn run(
        viewer: &'a Viewer<'a>,
        locator: Option<&'a dyn Locator>,
        value: &mut dyn Value,
    ) -> Result<Found, Status> {
        let mut filter = Self {
            viewer,
            locator,
            found: Found::default(),
            hidden: Vec::new(),
            hidden_groups: BTreeMap::new(),
        };
        if !filter.value(value, viewer.disclosures)? {
            return Err(unseen(viewer.caller));
        }
        match filter.hidden.first() {
            Some((_, label)) => Err(label.refusal("this response", viewer.caller)),
            None => Ok(filter.found),
        }
    }

    /// Returns whether the value lies in the viewer's regions.
    fn value(&mut self, value: &mut dyn Value, disclosures: &[String]) -> Result<bool, Status> {
        match value.view() {
            View::Message(name, fields) => self.message(name, fields, disclosures),
            View::Messages(list) => self.list(list, disclosures).map(|()| true),
            _ => Ok(true),
        }
    }

    fn list(&mut self, list: &mut dyn Messages, disclosures: &[String]) -> Result<(), Status> {
        list.retain(&mut |item| {
            if self.viewer.class < Class::Sensitive
                && let View::Message(name, mut fields) = item.view()
                && let Some(declared @ Message { partition: Some(field), .. }) =
                    declarations::message(name)
                && self.is_small(declared, &mut fields)
            {
                *self.hidden_groups.entry(text(&mut fields, field)).or_default() += 1;
            }
            true
        });
        let mut outcome = Ok(());
        list.retain(&mut |item| {
            self.value(item, disclosures).map_err(|error| outcome = Err(error)).unwrap_or_default()
        });
        outcome
    }

    fn message(
        &mut self,
        name: &str,
        mut fields: Fields<'_>,
        disclosures: &[String],
    ) -> Result<bool, Status> {
        let declared = declarations::message(name).ok_or_else(|| unchecked(name))?;
        if !self.admit(declared, &mut fields) {
            return Ok(false);
        }
        let has_lapsed =
            declared.disclosed_until.as_ref().is_some_and(|field| integer(&mut fields, field) != 0);
        let disclosures = if has_lapsed { &[] } else { disclosures };
        let class = self.viewer.class;
        let is_small = class < Class::Sensitive
            && (self.is_small(declared, &mut fields) || self.is_complement(declared, &mut fields));
        let is_hidden = |label: &Label| match label {
            Label::Internal => false,
            Label::Aggregate => is_small,
            Label::Column(_, needed) => *needed > class && !label.is_in(disclosures),
        };
        if let Some(label) = declared.labels.0.get("*").filter(|label| is_hidden(label)) {
            return Err(label.refusal("this response", self.viewer.caller));
        }
        let first = self.hidden.len();
        for (field, value) in fields.iter_mut().filter(|(field, _)| *field != "hidden") {
            let label = declared.labels.0.get(*field).ok_or_else(|| unchecked(field))?;
            let nested = self.hidden.len();
            if is_hidden(label) {
                value.clear();
                self.hidden.push(((*field).to_owned(), label));
            } else if self.value(*value, disclosures)? {
                for (path, _) in &mut self.hidden[nested..] {
                    *path = format!("{field}.{path}");
                }
            } else {
                self.hidden.truncate(first);
                return Ok(false);
            }
        }
        if let View::Texts(hidden) = view(&mut fields, "hidden") {
            hidden.extend(self.hidden.drain(first..).map(|(path, _)| path));
            hidden.sort();
            hidden.dedup();
        }
        Ok(true)
    }

    /// Checks the region of a message, and collects the residents whom it is about.
    fn admit(&mut self, declared: &Message, fields: &mut Fields<'_>) -> bool {
        let (Some(locator), caller) = (self.locator, self.viewer.caller) else { return true };
        if let Some(served) = declared.serves.as_ref().map(|field| text(fields, field)) {
            let mut own = caller.area.prefixes().unwrap_or_default().iter();
            return caller.sees_region(&served)
                || own.any(|prefix| caller.regions.contains(&served, prefix));
        }
        let located = declared.about.iter().find_map(|(field, kind)| {
            let kind: EntityKind = kind.parse().or_else(|_| text(fields, kind).parse()).ok()?;
            let key = text(fields, field);
            (!key.is_empty() && !kind.is_public()).then(|| locator.locate(caller, kind, &key))
        });
        let region = declared.region.as_ref().map(|field| text(fields, field));
        let Some(region) = region.or_else(|| Some(located.as_ref()?.region.clone())) else {
            return true;
        };
        let Located { residents, emergency_reason, .. } = located.unwrap_or_default();
        if !caller.sees_region(&region) {
            let Some(reason) = emergency_reason.filter(|_| declared.break_glass) else {
                return false;
            };
            self.found.emergency_reason = reason;
        }
        self.found.people.extend(residents);
        if let View::Text(object) = view(fields, &declared.object) {
            self.found.objects.insert(object.to_owned());
        }
        self.found.rows += 1;
        true
    }

    fn is_small(&self, declared: &Message, fields: &mut Fields<'_>) -> bool {
        declared.groups.split_whitespace().any(|group| {
            let (all, without) = group.split_once('-').unwrap_or((group, ""));
            (1..self.viewer.smallest_group)
                .contains(&(integer(fields, all) - integer(fields, without)))
        })
    }

    /// A single hidden group could be worked out from the others and their total, so a second one is hidden.
    fn is_complement(&mut self, declared: &Message, fields: &mut Fields<'_>) -> bool {
        let Some(partition) = declared.partition.as_ref().map(|field| text(fields, field)) else {
            return false;
        };
        let has_members =
            declared.groups.split_whitespace().any(|group| integer(fields, group) > 0);
        let single =
            self.hidden_groups.get_mut(&partition).filter(|count| has_members && **count == 1);
        single.map(|count| *count += 1).is_some()
    }
}

fn view<'a>(fields: &'a mut Fields<'_>, name: &str) -> View<'a> {
    fields
        .iter_mut()
        .find(|(field, _)| *field == name)
        .map_or(View::Other, |(_, value)| value.view())
}

fn text(fields: &mut Fields<'_>, name: &str) -> String {
    if let View::Text(text) = view(fields, name) { text.to_owned() } else { String::new() }
}

fn integer(fields: &mut Fields<'_>, name: &str) -> i64 {
    if let View::Integer(number) = view(fields, name) { number } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::hearth::{Alert, GroupRate, MatchResponse, Paper, PolicyMatch, TakeUp, Transition};

    const EAST: &str = "990101001001";

    /// Every resident's key is the code of their community.
    struct ByKey;

    impl Locator for ByKey {
        fn locate(&self, _: &Caller, _: EntityKind, key: &str) -> Located {
            Located {
                region: key.to_owned(),
                residents: vec![key.to_owned()],
                emergency_reason: None,
            }
        }
    }

    fn as_caseworker(call: &str, value: &mut dyn Value) -> Result<Found, Status> {
        let mut caller = Caller::open();
        (caller.area, caller.class) = (access::Area::parse(EAST).unwrap(), Class::Personal);
        let disclosures = access::disclosures(&format!("/hearth.v1.{call}"));
        Filter::run(
            &Viewer { caller: &caller, class: caller.class, disclosures, smallest_group: 10 },
            Some(&ByKey),
            value,
        )
    }

    #[test]
    fn a_handler_that_checks_nothing_leaks_nothing() {
        let of = |key: &str| PolicyMatch {
            resident: key.into(),
            policy_id: "p".into(),
            amount_fen: 180,
            ..PolicyMatch::default()
        };
        let mut response = MatchResponse {
            matches: vec![of("990101002001"), of(EAST)],
            ..MatchResponse::default()
        };
        let found = as_caseworker("Subsidies/Match", &mut response).unwrap();
        let hidden = vec!["amount_fen".to_owned(), "reasons".to_owned()];
        assert_eq!(response.matches, [PolicyMatch { amount_fen: 0, hidden, ..of(EAST) }]);
        assert_eq!(Vec::from_iter(found.people), [EAST]);
        let refused = as_caseworker("Subsidies/Match", &mut of("990101002001")).unwrap_err();
        assert_eq!(refused.code(), tonic::Code::PermissionDenied);
    }

    #[test]
    fn a_response_that_cannot_mark_a_hidden_field_is_refused_by_name() {
        let refused = as_caseworker("Subsidies/GetPaper", &mut Paper::default()).unwrap_err();
        assert!(refused.message().contains("benefit_decision.amount_fen"), "{refused}");
    }

    #[test]
    fn the_notes_of_a_case_are_shown_until_it_is_restricted() {
        let history = vec![Transition { reason: "fell".into(), ..Transition::default() }; 2];
        let mut alert = Alert { region: EAST.into(), history, ..Alert::default() };
        as_caseworker("Alerts/List", &mut alert).unwrap();
        assert_eq!((alert.history[1].reason.as_str(), alert.hidden.len()), ("fell", 0));
        alert.restricted_us = 1;
        as_caseworker("Alerts/List", &mut alert).unwrap();
        assert_eq!(alert.history[1].reason, "");
        assert_eq!(alert.hidden, ["history.reason", "outcome"]);
    }

    #[test]
    fn small_groups_are_hidden_with_what_gives_them_away() {
        for (reached, shown) in [(20, 40), (0, 40), (3, 0), (38, 0)] {
            let mut count = TakeUp {
                region: EAST.into(),
                entitled: 40,
                reached,
                given: reached,
                ..TakeUp::default()
            };
            as_caseworker("Subsidies/CountTakeUp", &mut count).unwrap();
            assert_eq!((count.entitled, count.hidden.is_empty()), (shown, shown > 0));
        }
        let group = |(column, scores): (&str, u64)| GroupRate {
            column: column.into(),
            scores,
            ..GroupRate::default()
        };
        let mut groups = [("age", 98), ("age", 2), ("sex", 100)].map(group).to_vec();
        as_caseworker("Scores/GetWatch", &mut groups).unwrap();
        assert_eq!(
            groups.iter().map(|it| it.score_mean.is_nan()).collect::<Vec<_>>(),
            [true, true, false]
        );
    }
}
