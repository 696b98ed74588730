//! Tells the linker and the program where the native libraries are: a `cargo install` runs without
//! `make native`, and whoever starts what it installed has set no variable. Also finds the commit for `--version`.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Where `deploy/native/fetch` puts the libraries, from the root of the checkout.
const FETCHED: &str = ".native/lib";

fn main() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let commit = commit(&root);
    let commit = commit.as_deref().and_then(|hash| hash.get(..7)).unwrap_or("unknown commit");
    println!("cargo::rustc-env=HEARTH_BUILT_FROM={commit}");
    println!("cargo::rerun-if-env-changed=DUCKDB_LIB_DIR");
    // Otherwise every start of a development build relocates 700,000 pointers, and tests start it thousands of times.
    #[expect(clippy::disallowed_methods, reason = "cargo passes the profile this way")]
    let is_development = std::env::var("PROFILE").is_ok_and(|it| it == "debug");
    if is_development && cfg!(target_os = "linux") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
    match libraries(&root) {
        Ok(folder) => {
            let folder = folder.display();
            println!("cargo::rerun-if-changed={folder}/{}", duckdb());
            println!("cargo::rustc-link-search=native={folder}");
            println!("cargo::rustc-link-arg=-Wl,-rpath,{folder}");
        }
        Err(why) => println!("cargo::error={why}"),
    }
}

/// The commit that `HEARTH_COMMIT`, a source archive or the checkout names, in that order.
fn commit(root: &Path) -> Option<String> {
    // `git archive` fills in the second one: see `.gitattributes`.
    let given = [option_env!("HEARTH_COMMIT").unwrap_or_default(), "$Format:%H$"];
    if let Some(hash) = given.into_iter().find(|hash| !hash.is_empty() && !hash.starts_with('$')) {
        return Some(hash.to_owned());
    }
    // `cargo install --git` needs no git program, and names its checkout after the commit.
    if root.join(".cargo-ok").exists() {
        return Some(root.canonicalize().ok()?.file_name()?.to_str()?.to_owned());
    }
    // With `--git-dir`, a repository that merely contains these sources is not asked.
    let git = |args: &[&str]| {
        let mut command = Command::new("git");
        let done = command.current_dir(root).arg("--git-dir=.git").args(args).output().ok()?;
        done.status.success().then(|| String::from_utf8_lossy(&done.stdout).trim().to_owned())
    };
    let branch = git(&["symbolic-ref", "HEAD"]);
    for name in ["HEAD", "logs/HEAD", "reftable"].into_iter().chain(branch.as_deref()) {
        let file = root.join(git(&["rev-parse", "--git-path", name])?);
        // Cargo takes a missing file for a changed one.
        if file.exists() {
            println!("cargo::rerun-if-changed={}", file.display());
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn duckdb() -> &'static str {
    if cfg!(target_os = "macos") { "libduckdb.dylib" } else { "libduckdb.so" }
}

/// The folder that the user names, else the one that is fetched.
fn libraries(root: &Path) -> Result<PathBuf, String> {
    #[expect(clippy::disallowed_methods, reason = "the variable that DuckDB's crate goes by")]
    let named = std::env::var_os("DUCKDB_LIB_DIR").map(PathBuf::from);
    if let Some(own) = named.filter(|named| !is_fetched(named, root)) {
        return if own.join(duckdb()).is_file() {
            Ok(own)
        } else {
            let (own, duckdb) = (own.display(), duckdb());
            Err(format!(
                "DUCKDB_LIB_DIR is {own}, and there is no {duckdb} in it: correct or unset it"
            ))
        };
    }
    let fetch = root.join("deploy/native/fetch");
    let ended = Command::new("python3").arg(fetch).output().map_err(|error| {
        format!("python3, which fetches the native libraries, does not start ({error}): install it")
    })?;
    if !ended.status.success() {
        let said = String::from_utf8_lossy(&ended.stderr);
        return Err(said.lines().next_back().unwrap_or("deploy/native/fetch failed").to_owned());
    }
    // The links are followed, as the checkout may go.
    root.join(FETCHED).canonicalize().map_err(|error| format!("{FETCHED}: {error}"))
}

/// `.cargo/config.toml` names the fetched folder, be it there or not.
fn is_fetched(named: &Path, root: &Path) -> bool {
    let Ok(folder) = named.canonicalize() else { return named.ends_with(FETCHED) };
    root.join(FETCHED).canonicalize().is_ok_and(|fetched| fetched == folder)
}
