//! A restore gives nobody back a right that was withdrawn after the restored moment.

use crate::account::Account;
use crate::feeds::EVERY_FEED;
use crate::role::Role;
use crate::room::Access;
use std::sync::Arc;

/// The numbers of the last sign-in, proposal and emergency access, by which the audit log names them.
pub fn id_counters(access: &mut Access) -> [&mut u64; 3] {
    [&mut access.passes.count, &mut access.proposals.count, &mut access.emergencies.count]
}

/// Leaves `restored` only the rights that `later` has too, with the later credentials and sign-in settings.
/// Returns a sentence for each change.
pub fn carry_over_withdrawals(restored: &mut Access, later: &Access) -> Vec<String> {
    let mut lines = Vec::new();
    for account in restored.accounts.clone().values() {
        let changes = narrow_account(restored, later, account);
        lines.extend(changes.iter().map(|it| format!("account {} {it}", account.name)));
    }
    for pass in restored.passes.clone().all().filter(|it| later.passes.by_id(&it.id).is_none()) {
        restored.passes.end(&pass.id);
        lines.extend(
            pass.token().map(|_| format!("token {} of {} stays ended", pass.id, pass.account)),
        );
    }
    for role in restored.roles.clone().all() {
        let Some(new) = later.roles.get(&role.name) else { continue };
        let (rights, class) = (role.rights.and(new.rights), role.class.min(new.class));
        let common =
            Role { rights, class, free_sql: role.free_sql && new.free_sql, ..role.clone() };
        if common != *role && restored.roles.set(&common).is_ok() {
            lines.push(format!("role {} stays narrowed", role.name));
        }
    }
    if restored.settings != later.settings {
        restored.settings = Arc::clone(&later.settings);
        lines.push("the later sign-in settings".to_owned());
    }
    restored.gone.clone_from(&later.gone);
    if restored.joins != later.joins {
        restored.joins = crate::joins::Joins::default();
    }
    for number in restored.proposals.waiting.clone().keys() {
        if !later.proposals.waiting.contains_key(number) {
            restored.proposals.end(*number);
        }
    }
    if !later.is_empty() && restored.holds().is_err() {
        *restored = Access {
            diary: restored.diary.clone(),
            regions: restored.regions.clone(),
            ..later.clone()
        };
        lines.push(
            "all later accounts, roles and tokens, since too few administrators would be left"
                .to_owned(),
        );
    }
    lines
}

fn narrow_account(restored: &mut Access, later: &Access, old: &Account) -> Vec<String> {
    let name = &old.name;
    let Some(new) = later.account(name) else {
        drop(restored.remove(name));
        return vec!["stays removed".to_owned()];
    };
    let (grants, lost): (Vec<_>, Vec<_>) =
        old.grants.iter().cloned().partition(|it| new.grants.contains(it));
    let mut changes: Vec<_> =
        lost.iter().map(|it| format!("stays without the role {it}")).collect();
    let mut account = Account { grants, password: new.password.clone(), ..old.clone() };
    account.locked = new.locked.clone().or(account.locked);
    if old.subject != new.subject {
        restored.subjects.remove(&std::mem::take(&mut account.subject));
    }
    let (before, after) = (restored.feeds_of(name), later.feeds_of(name));
    let allows =
        |feeds: &[String], feed: &String| feeds.iter().any(|it| it == feed || it == EVERY_FEED);
    let loses_feeds = !before.iter().all(|it| allows(after, it));
    if loses_feeds {
        let common = after.iter().filter(|it| allows(before, it)).cloned().collect();
        restored.feeds.insert(name.clone(), common);
    }
    restored.authenticators.remove(name);
    let authenticator = later.authenticators.get(name);
    restored.authenticators.extend(authenticator.map(|it| (name.clone(), it.clone())));
    for (is_changed, what) in [
        (account.locked != old.locked, "stays locked"),
        (account.password != old.password, "keeps its later password"),
        (account.subject != old.subject, "stays unlinked from its identity provider"),
        (loses_feeds, "stays without the feeds that it lost"),
    ] {
        changes.extend(is_changed.then(|| what.to_owned()));
    }
    restored.accounts.insert(name.clone(), Arc::new(account));
    changes
}
