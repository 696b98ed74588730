//! Tags, which describe a version, and aliases, by which callers name one.

use crate::{By, Error, Registry, check_name, messages};
use schema::Refusal;
use std::collections::BTreeMap;

pub type Tags = BTreeMap<String, String>;

const TAGS_PER_VERSION_MAX: usize = 32;
const KEY_BYTES_MAX: usize = 128;
const VALUE_BYTES_MAX: usize = 1_024;
/// The keys and values of all versions of all models.
const ALL_TAGS_MIB_MAX: usize = 8;
/// What the history keeps of one change of tags.
const REASON_CHARS_MAX: usize = 1_024;
const ALIASES_PER_MODEL_MAX: usize = 32;

impl Registry {
    /// The version that an alias names. Any other text is returned as it is.
    pub fn resolve_alias<'a>(&'a self, name: &str, version: &'a str) -> &'a str {
        let mut aliases = self.aliases(name);
        aliases.find(|(alias, _)| *alias == version).map_or(version, |(_, named)| named)
    }

    /// Each alias of a model with its version.
    pub fn aliases<'a>(&'a self, name: &str) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let aliases = self.entry(name).ok().into_iter().flat_map(|entry| &entry.aliases);
        aliases.map(|(alias, version)| (alias.as_str(), version.as_str()))
    }

    /// Sets the tags that have a value, and removes those with an empty one.
    pub fn set_tags(
        &mut self,
        name: &str,
        version: &str,
        changed: &Tags,
        by: &By<'_>,
    ) -> Result<(), Refusal> {
        check_tags(changed)?;
        let before = &self.version(name, version).map_err(|it| not_found(&it))?.tags;
        let mut after = before.clone();
        after.extend(changed.clone());
        after.retain(|_, value| !value.is_empty());
        if after == *before {
            return Ok(());
        }
        let all_bytes: usize = self.versions().map(|(_, known)| bytes(&known.tags)).sum();
        if after.len() > TAGS_PER_VERSION_MAX
            || all_bytes - bytes(before) + bytes(&after) > ALL_TAGS_MIB_MAX << 20
        {
            return Err(tags_full());
        }
        self.version_mut(name, version).map_err(|it| not_found(&it))?.tags = after;
        let pairs: Vec<_> = changed.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let entry = self.entry_mut(name).map_err(|it| not_found(&it))?;
        let reason = format!("{:.REASON_CHARS_MAX$}", pairs.join(", "));
        entry.note(version, "tag", "", "", &By { reason: &reason, ..*by });
        Ok(())
    }

    /// Points an alias to an approved version. An empty version removes the alias.
    pub fn set_alias(
        &mut self,
        name: &str,
        alias: &str,
        version: &str,
        by: &By<'_>,
    ) -> Result<(), Refusal> {
        if !version.is_empty() {
            self.check_alias(name, alias, version)?;
        }
        let entry = self.entry_mut(name).map_err(|it| not_found(&it))?;
        let reason = format!("{alias} {}", by.reason);
        let by = By { reason: &reason, ..*by };
        if version.is_empty() {
            if let Some(before) = entry.aliases.remove(alias) {
                entry.note(&before, "unalias", "", "", &by);
            }
        } else if entry.aliases.insert(alias.into(), version.into()).as_deref() != Some(version) {
            entry.note(version, "alias", "", "", &by);
        }
        Ok(())
    }

    fn check_alias(&self, name: &str, alias: &str, version: &str) -> Result<(), Refusal> {
        // Numbers are left to later versions.
        if check_name("", alias).is_err() || !alias.starts_with(|it: char| it.is_ascii_alphabetic())
        {
            return Err(Refusal::invalid(messages::model_alias_invalid(format!("{alias:.64}"))));
        }
        let status = self.version(name, version).map_err(|it| not_found(&it))?.status;
        if self.version(name, alias).is_ok() {
            return Err(Refusal::precondition(messages::model_alias_is_version(name, alias)));
        }
        if !status.answers() {
            let refusal = messages::model_alias_needs_approval(name, version, status.name());
            return Err(Refusal::precondition(refusal));
        }
        if self.aliases(name).filter(|(other, _)| *other != alias).count() >= ALIASES_PER_MODEL_MAX
        {
            return Err(Refusal::exhausted(messages::model_aliases_full(ALIASES_PER_MODEL_MAX)));
        }
        Ok(())
    }
}

/// Refuses a change that no version could take.
pub fn check_tags(changed: &Tags) -> Result<(), Refusal> {
    if changed.len() > TAGS_PER_VERSION_MAX {
        return Err(tags_full());
    }
    changed.iter().try_for_each(|(key, value)| check_tag(key, value))
}

fn tags_full() -> Refusal {
    Refusal::exhausted(messages::model_tags_full(TAGS_PER_VERSION_MAX, ALL_TAGS_MIB_MAX))
}

fn check_tag(key: &str, value: &str) -> Result<(), Refusal> {
    let is_valid = (1..=KEY_BYTES_MAX).contains(&key.len())
        && key.chars().all(|it| it.is_alphanumeric() || "_-./ ".contains(it))
        && value.len() <= VALUE_BYTES_MAX
        && !value.contains(char::is_control);
    if is_valid {
        return Ok(());
    }
    let key = format!("{key:.64}");
    Err(Refusal::invalid(messages::model_tag_invalid(key, KEY_BYTES_MAX, VALUE_BYTES_MAX)))
}

fn bytes(tags: &Tags) -> usize {
    tags.iter().map(|(key, value)| key.len() + value.len()).sum()
}

fn not_found(error: &Error) -> Refusal {
    Refusal::not_found(error.to_string())
}
