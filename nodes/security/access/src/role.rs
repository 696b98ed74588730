//! Roles: what somebody may do for a purpose, and how much they see.

use crate::check;
use crate::right::{Right, Rights};
use imbl::OrdMap;
use schema::{Class, Refusal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// Roles of a site beside those of the program.
const OWN_MAX: usize = 64;
/// In the file: every right that there is.
const EVERYTHING: &str = "everything";

static BUILT_IN: LazyLock<BTreeMap<String, Role>> = LazyLock::new(|| shipped(false));
static BEFORE_UPGRADE: LazyLock<BTreeMap<String, Role>> = LazyLock::new(before_upgrade);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub name: String,
    pub zh: String,
    pub en: String,
    /// What it is for unless somebody says otherwise when they give it.
    pub purpose: String,
    /// The most delicate columns that it sees.
    pub class: Class,
    /// Without it there are named reports.
    pub free_sql: bool,
    pub rights: Rights,
}

impl Role {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        check::name("role", &self.name)?;
        check::word("the Chinese title", &self.zh)?;
        check::word("the English title", &self.en)?;
        check::word("the purpose", &self.purpose)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    zh: String,
    en: String,
    purpose: String,
    class: Class,
    #[serde(default)]
    free_sql: bool,
    #[serde(default)]
    editable: bool,
    rights: Vec<String>,
}

/// The file is part of the program: a test reads it whole. A role that could not be read would not be there.
fn shipped(editable: bool) -> BTreeMap<String, Role> {
    let lines: BTreeMap<String, Line> =
        toml::from_str(include_str!("roles.toml")).unwrap_or_default();
    let role = |(name, line): (String, Line)| {
        let Line { zh, en, purpose, class, free_sql, rights, .. } = line;
        let rights = match rights.as_slice() {
            [word] if word == EVERYTHING => Rights::all(),
            words => Rights::named(words.iter().map(String::as_str)).unwrap_or_default(),
        };
        (name.clone(), Role { name, zh, en, purpose, class, free_sql, rights })
    };
    lines.into_iter().filter(|it| it.1.editable == editable).map(role).collect()
}

/// The built-in roles as older programs have them, which apply the same log until [`crate::Access::upgrade`].
fn before_upgrade() -> BTreeMap<String, Role> {
    let mut roles = shipped(false);
    roles.remove("health_service");
    roles.remove("privacy_officer");
    for (name, class, added) in [
        ("owner", Class::Sensitive, Right::PersonRights),
        ("auditor", Class::Personal, Right::SeeFigures),
    ] {
        if let Some(role) = roles.get_mut(name) {
            (role.class, role.rights) = (class, role.rights.without(Rights::from_iter([added])));
        }
    }
    roles
}

/// The roles of the program and those of the site.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Roles {
    own: OrdMap<String, Arc<Role>>,
    #[serde(default, with = "schema::added")]
    pub is_upgraded: bool,
}

impl Roles {
    fn built_in(&self) -> &'static BTreeMap<String, Role> {
        if self.is_upgraded { &BUILT_IN } else { &BEFORE_UPGRADE }
    }

    pub fn get(&self, name: &str) -> Option<&Role> {
        self.built_in().get(name).or_else(|| self.own.get(name).map(Arc::as_ref))
    }

    pub fn is_built_in(&self, name: &str) -> bool {
        self.built_in().contains_key(name)
    }

    /// Those of the program first.
    pub fn all(&self) -> impl Iterator<Item = &Role> {
        self.built_in().values().chain(self.own.values().map(Arc::as_ref))
    }

    /// The names of those that have a right.
    pub fn with(&self, right: Right) -> Vec<&str> {
        let roles = self.all().filter(|role| role.rights.has(right));
        roles.map(|role| role.name.as_str()).collect()
    }

    pub(crate) fn named(&self, name: &str) -> Result<&Role, Refusal> {
        let names = || self.all().map(|role| role.name.as_str()).collect::<Vec<_>>().join(", ");
        let unknown = || Refusal::not_found(format!("no role {name:?}: there are {}", names()));
        self.get(name).ok_or_else(unknown)
    }

    pub(crate) fn set(&mut self, role: &Role) -> Result<(), Refusal> {
        self.is_own(&role.name)?;
        if !self.own.contains_key(&role.name) && self.own.len() >= OWN_MAX {
            return check::full(format!("a site has {OWN_MAX} roles of its own at most"));
        }
        self.own.insert(role.name.clone(), Arc::new(role.clone()));
        Ok(())
    }

    pub(crate) fn add_editable(&mut self) {
        for (name, role) in shipped(true) {
            self.own.entry(name).or_insert_with(|| Arc::new(role));
        }
    }

    pub(crate) fn drop(&mut self, name: &str) -> Result<(), Refusal> {
        self.is_own(name)?;
        self.named(name)?;
        self.own.remove(name);
        Ok(())
    }

    fn is_own(&self, name: &str) -> Result<(), Refusal> {
        if self.is_built_in(name) {
            return check::refuse(format!(
                "role {name} comes with the program and stays as it is: make one of another name"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_whole() {
        let lines: BTreeMap<String, Line> = toml::from_str(include_str!("roles.toml")).unwrap();
        for (name, line) in &lines {
            let role = &shipped(line.editable)[name];
            role.check().unwrap();
            let expected =
                if line.rights == [EVERYTHING] { Right::ALL.len() } else { line.rights.len() };
            assert_eq!(role.rights.iter().count(), expected, "{name}");
            assert!(!role.zh.is_ascii(), "{name}");
        }
    }

    #[test]
    fn every_right_has_a_role_beside_the_owner() {
        let roles = Roles { is_upgraded: true, ..Roles::default() };
        for right in Right::ALL {
            assert!(roles.with(*right).len() >= 2, "{right:?}");
        }
    }

    /// System, security and audit are never in one role but the owner's, and who sees figures only has no SQL.
    #[test]
    fn roles_keep_apart_what_belongs_apart() {
        let apart = Rights::from_iter([Right::Operate, Right::Administer, Right::Audit]);
        for role in BUILT_IN.values().filter(|role| role.name != "owner") {
            assert!(role.rights.and(apart).iter().count() <= 1, "{}", role.name);
            assert!(!role.free_sql || role.class >= Class::Personal, "{}", role.name);
        }
        let planner = &BUILT_IN["planner"];
        assert!(!planner.free_sql && !planner.rights.has(Right::SeePeople));
    }

    /// The log's steps are decided by these: whoever changes one needs a level, and then this digest.
    #[test]
    fn what_the_roles_of_the_program_may_do_is_fixed() {
        let digest = |roles: &BTreeMap<String, Role>| {
            let decisive = roles
                .values()
                .map(|role| (&role.name, &role.purpose, role.class, role.free_sql, role.rights));
            let bytes = postcard::to_vec(&decisive.collect::<Vec<_>>()).unwrap();
            schema::hex::encode(&ledger::content_digest(&bytes))
        };
        assert_eq!(
            digest(&BEFORE_UPGRADE),
            "c5e5171e9299e52f0ea2e1a1e07a56b32886491f98b4b00e07f872c790f1688e"
        );
        assert_eq!(
            digest(&BUILT_IN),
            "13420faa0515db9dd627b134b8bbc708e690f9f34dcf74d3549f8d790d28b8f1"
        );
    }

    #[test]
    fn an_upgrade_keeps_a_sites_own_director() {
        let mut roles = Roles::default();
        let own = Role { name: "director".to_owned(), ..BUILT_IN["planner"].clone() };
        roles.set(&own).unwrap();
        roles.add_editable();
        assert_eq!(roles.get("director"), Some(&own));
        assert!(roles.with(Right::WorkOnCases).contains(&"technician"));
    }

    #[test]
    fn a_site_has_roles_of_its_own() {
        let mut roles = Roles::default();
        let role = Role { name: "visitor".to_owned(), ..BUILT_IN["planner"].clone() };
        roles.set(&role).unwrap();
        assert_eq!(roles.get("visitor"), Some(&role));
        assert!(roles.with(Right::SeeFigures).contains(&"visitor"));
        assert!(roles.set(&BUILT_IN["planner"]).unwrap_err().to_string().contains("comes with"));
        roles.drop("visitor").unwrap();
        assert!(roles.drop("visitor").unwrap_err().to_string().starts_with("no role \"visitor\""));
        assert!(roles.drop("planner").is_err());
    }
}
