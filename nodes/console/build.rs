//! Lists the files of `dist/`, so that the program includes them without needing Node.js.

use std::fmt::Write as _;
use std::{env, fs};

#[expect(clippy::disallowed_methods, reason = "cargo names the folder for generated files")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=dist");
    let mut names = Vec::new();
    for entry in fs::read_dir("dist")? {
        let name = entry?.file_name();
        names.extend(name.to_string_lossy().strip_suffix(".gz").map(str::to_owned));
    }
    names.sort();
    let mut code = String::new();
    for name in names {
        let path = format!(r#"concat!(env!("CARGO_MANIFEST_DIR"), "/dist/{name}.gz")"#);
        writeln!(code, "({name:?}, include_bytes!({path})),")?;
    }
    Ok(fs::write(format!("{}/files.rs", env::var("OUT_DIR")?), format!("&[{code}]"))?)
}
