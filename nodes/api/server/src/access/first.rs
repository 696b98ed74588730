//! The first administrator of a cluster that asks callers who they are.

use super::guard::step;
use super::passwords::random;
use crate::doors::Doors;
use access::{AccessStep, By};
use config::data_dir::{FIRST_PASSWORD, OWNER};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// Makes one where there is none, and ends then. The password stands in a file that only the service reads.
pub(crate) async fn found(doors: Arc<Doors>) {
    loop {
        let is_known = !doors.replica.machine().read().access().is_empty();
        if is_known {
            return;
        }
        if doors.replica.raft().is_leader() {
            match make(&doors).await {
                Ok(()) => return,
                // Another leader may have made one.
                Err(error) => tracing::info!(%error, "there is no administrator yet"),
            }
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

async fn make(doors: &Doors) -> Result<(), Status> {
    let password = schema::hex::encode(&random::<12>()?);
    let settings = doors.replica.machine().read().access().settings().clone();
    let phc = doors.guard.passwords.hash(&settings, OWNER, &password).await?;
    let file = doors.replica.settings().node.dir.join(FIRST_PASSWORD);
    let trouble = |error| Status::internal(format!("{}: {error}", file.display()));
    // On the disk before it counts, and under its name once it does.
    let draft = file.with_extension("new");
    write(&draft, &password).map_err(trouble)?;
    let by = By::folder(format!("node-{}", doors.replica.id()));
    step(doors, AccessStep::Found(by, OWNER.to_owned(), String::new(), phc)).await?;
    std::fs::rename(&draft, &file).map_err(trouble)?;
    tracing::warn!(
        file = %file.display(),
        "the first administrator is `{OWNER}`; the password stands in this file"
    );
    Ok(())
}

fn write(file: &Path, password: &str) -> std::io::Result<()> {
    // One of an attempt that came to nothing.
    drop(std::fs::remove_file(file));
    let mut to = std::fs::OpenOptions::new().create_new(true).write(true).mode(0o400).open(file)?;
    writeln!(to, "{password}")
}
