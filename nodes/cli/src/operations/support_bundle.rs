//! `hearth support-bundle`: one archive about all nodes, without personal data or secrets.

use super::doctor::{Examination, examine};
use crate::args::Remote;
use anyhow::Context as _;
use clap::Args;
use config::Config;
use serde_json::json;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use zip::write::{SimpleFileOptions, ZipWriter};

#[derive(Debug, Args)]
pub(crate) struct SupportBundleArgs {
    /// The ZIP file to write; it must not exist
    #[arg(long, default_value = "hearth-support.zip")]
    out: PathBuf,
    /// Also takes the configuration and the log of this machine's node, which need not run
    #[arg(long)]
    config: Option<PathBuf>,
    #[command(flatten)]
    remote: Remote,
}

pub(crate) async fn run(args: SupportBundleArgs, version: &str) -> anyhow::Result<()> {
    let SupportBundleArgs { out, config, remote } = args;
    anyhow::ensure!(!out.exists(), "{} exists: name another file with --out", out.display());
    let local = config.as_deref().map(Config::read).transpose()?;
    let mut examination = examine(&remote.client()?, true).await;
    if let Some(error) = examination.failure.take_if(|_| local.is_none()) {
        let context = "no node can be asked; on a node's machine, add --config";
        return Err(anyhow::Error::from(error).context(context));
    }
    let mut files = files(&mut examination, version);
    if let Some(local) = local {
        files.push(("local/node.toml".to_owned(), local.redacted()));
        files.push(("local/log.ndjson".to_owned(), config::data_dir::support_log(&local.node.dir)));
    }
    write(&out, &files).with_context(|| format!("{} cannot be written", out.display()))?;
    for finding in examination.troubles().filter(|it| it.severity == "unknown") {
        eprintln!("incomplete: {}", finding.summary);
    }
    let nodes = examination.answers.len();
    println!("wrote {}: {} files; nodes that answered: {nodes}", out.display(), files.len());
    Ok(())
}

/// Errors and the positions of sources can quote rows, so they are left out.
fn files(examination: &mut Examination, version: &str) -> Vec<(String, String)> {
    for finding in &mut examination.findings {
        finding.detail.clear();
    }
    let nodes = examination.answers.iter();
    let nodes = nodes.map(|it| json!({ "node": it.status.node_id, "version": it.build() }));
    let versions = json!({
        "taken": schema::utc::text(replica::clock::now_us()),
        "command_line": version,
        "nodes": nodes.collect::<Vec<_>>(),
    });
    let mut files = vec![
        ("findings.json".to_owned(), format!("{:#}\n", examination.to_json())),
        ("versions.json".to_owned(), format!("{versions:#}\n")),
    ];
    let mut last_id = None;
    for (at, answer) in examination.answers.iter_mut().enumerate() {
        for source in &mut answer.status.sources {
            source.watermark.clear();
            source.error.clear();
        }
        // Nodes of two clusters of one name can have the same id.
        let id = answer.status.node_id;
        let suffix = if last_id.replace(id) == Some(id) { format!("-{at}") } else { String::new() };
        let mut add = |name: &str, text| files.push((format!("node-{id}{suffix}/{name}"), text));
        add("status.json", format!("{:#}\n", proto::json::status(&answer.status)));
        if let Some(own) = answer.diagnosis.as_mut().and_then(|it| it.files.take()) {
            add("metrics.txt", own.metrics);
            add("node.toml", own.config);
            add("log.ndjson", own.log);
        }
    }
    files
}

fn write(out: &Path, files: &[(String, String)]) -> anyhow::Result<()> {
    let folder = out.parent().filter(|folder| !folder.as_os_str().is_empty());
    let mut file = tempfile::NamedTempFile::new_in(folder.unwrap_or(Path::new(".")))?;
    let mut archive = ZipWriter::new(file.as_file_mut());
    for (name, text) in files {
        archive.start_file(name, SimpleFileOptions::default())?;
        archive.write_all(text.as_bytes())?;
    }
    archive.finish()?;
    file.persist_noclobber(out).map_err(|error| error.error)?;
    Ok(())
}
