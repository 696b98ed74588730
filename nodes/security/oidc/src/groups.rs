//! What the groups of a provider mean here.

use crate::claims::Identity;
use access::{Grant, NewSignIn, Provided};
use std::collections::BTreeMap;

/// Group and role: the whole configuration of rights for people whom a provider knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Groups(pub BTreeMap<String, Vec<Grant>>);

impl Groups {
    /// A sign-in of this person. Groups that nobody has listed give nothing.
    pub fn sign_in(&self, identity: &Identity) -> NewSignIn {
        let listed = identity.groups.iter().filter_map(|group| self.0.get(group));
        let provided = Provided {
            subject: identity.subject.clone(),
            title: identity.title.clone(),
            grants: listed.flatten().cloned().collect(),
        };
        NewSignIn {
            second_factor: identity.second_factor,
            provided: Some(provided),
            ..NewSignIn::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::Area;

    #[test]
    fn groups_become_roles_and_others_nothing() {
        let role = |name: &str| Grant {
            role: name.to_owned(),
            area: Area::Whole,
            purpose: String::new(),
            ends_us: None,
        };
        let table = [("/care", vec![role("caseworker")]), ("/duty", vec![role("duty_officer")])];
        let groups = Groups(table.map(|(group, roles)| (group.to_owned(), roles)).into());
        let identity = Identity {
            subject: "https://idp#7".to_owned(),
            name: "wang".to_owned(),
            title: "王芳".to_owned(),
            groups: vec!["/duty".to_owned(), "/chess".to_owned()],
            second_factor: true,
            ends_s: 0,
        };
        let sign_in = groups.sign_in(&identity);
        assert!(sign_in.second_factor);
        let provided = sign_in.provided.unwrap();
        assert_eq!(
            (provided.subject.as_str(), provided.grants),
            ("https://idp#7", vec![role("duty_officer")])
        );
    }
}
