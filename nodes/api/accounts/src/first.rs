//! The first administrator of a cluster that asks callers who they are.

use crate::AccountsApi;
use crate::guard::step;
use access::{AccessStep, By};
use config::data_dir::{FIRST_PASSWORD, OWNER, new_first_password, write_first_password};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// Makes one where there is none. The password is in a file that only the service reads.
pub async fn found(api: Arc<AccountsApi>) {
    wait_founded(&api).await;
    // A copy of the data folder may follow the link, so it lasts only until it has served.
    let link = api.replica.settings().node.dir.join(FIRST_PASSWORD);
    if link.is_symlink() {
        let is_unused = || {
            api.replica.machine().read().access().account(OWNER).is_some_and(|it| it.used_us == 0)
        };
        while is_unused() {
            tokio::time::sleep(LOOK_AGAIN).await;
        }
        drop(std::fs::remove_file(link));
    }
}

/// Whether the owner still has the password with which the account was made.
pub fn still_works(api: &AccountsApi) -> bool {
    let state = api.replica.machine().read();
    let owner = state.access().account(OWNER).filter(|it| it.locked.is_none());
    owner.is_some_and(|it| {
        it.password.as_ref().is_some_and(|password| password.set_us == it.made_us)
    })
}

/// Somebody else knows a temporary password. Setting the first one again would also end the warning of `doctor`
/// while its file still works.
pub(super) async fn refuse_kept(api: &AccountsApi, name: &str, new: &str) -> Result<(), Status> {
    let known =
        api.replica.machine().read().access().account(name).and_then(|it| it.password.clone());
    let is_given =
        known.as_ref().is_some_and(|it| it.is_temporary) || name == OWNER && still_works(api);
    if is_given && api.guard.passwords.fits(new, known.map(|it| it.phc)).await? {
        return Err(Status::invalid_argument(
            "the new password must differ from the one that you were given",
        ));
    }
    Ok(())
}

/// The file that `hearth new` has put beside keys that are kept away from the data.
pub(super) fn beside_keys(api: &AccountsApi) -> Option<PathBuf> {
    let dir = &api.replica.settings().node.dir;
    let file =
        api.guard.security.cluster_file(dir)?.with_file_name(FIRST_PASSWORD).canonicalize().ok()?;
    (file.parent() != dir.canonicalize().ok().as_deref()).then_some(file)
}

async fn wait_founded(api: &AccountsApi) {
    loop {
        let is_known = !api.replica.machine().read().access().is_empty();
        if is_known {
            return;
        }
        if api.replica.raft().is_leader() {
            match make(api).await {
                Ok(()) => return,
                // Another leader may have made one.
                Err(error) => tracing::info!(%error, "there is no administrator yet"),
            }
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

async fn make(api: &AccountsApi) -> Result<(), Status> {
    let prepared = beside_keys(api);
    let password = prepared.as_ref().map_or_else(new_first_password, std::fs::read_to_string);
    let password =
        password.map_err(|error| Status::internal(format!("{FIRST_PASSWORD}: {error}")))?;
    let settings = api.replica.machine().read().access().settings().clone();
    let phc = api.guard.passwords.hash(&settings, OWNER, password.trim()).await?;
    let file = api.replica.settings().node.dir.join(FIRST_PASSWORD);
    let trouble = |error| Status::internal(format!("{}: {error}", file.display()));
    // On the disk before it counts, and under its name once it does.
    let draft = file.with_extension("new");
    drop(std::fs::remove_file(&draft));
    let written = prepared.map_or_else(
        || write_first_password(&draft, &password),
        |to| std::os::unix::fs::symlink(to, &draft),
    );
    written.map_err(trouble)?;
    let by = By::folder(format!("node-{}", api.replica.id()));
    step(api, AccessStep::Found(by, OWNER.to_owned(), String::new(), phc)).await?;
    std::fs::rename(&draft, &file).map_err(trouble)?;
    tracing::warn!(
        file = %file.display(),
        "the first administrator is `{OWNER}`; the password is in this file"
    );
    Ok(())
}
