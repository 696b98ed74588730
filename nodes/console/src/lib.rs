//! The files of the web console, compiled into the program.

use std::borrow::Cow;
use std::path::Path;

/// A template: the server fills in the names in braces.
pub const SIGN_IN_PAGE: &str = include_str!("../sign-in.html");
/// The name of the console's one page.
pub const PAGE: &str = "index.html";

static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

#[derive(Debug)]
pub struct File {
    pub gzip: Cow<'static, [u8]>,
    pub content_type: &'static str,
    /// Its name has a hash of its content.
    pub is_immutable: bool,
}

/// `HEARTH_CONSOLE_DIR` names a folder that is read instead, so that work on the console needs no Rust build.
#[expect(clippy::disallowed_methods, reason = "an aid to developers, not a setting")]
pub fn file(name: &str) -> Option<File> {
    let (stem, extension) = name.rsplit_once('.').filter(|_| !name.contains(['/', '\\']))?;
    let content_type = match extension {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "txt" => "text/plain; charset=utf-8",
        _ => return None,
    };
    let gzip = match std::env::var_os("HEARTH_CONSOLE_DIR") {
        Some(folder) => std::fs::read(Path::new(&folder).join(format!("{name}.gz"))).ok()?.into(),
        None => FILES.iter().find(|(known, _)| *known == name)?.1.into(),
    };
    Some(File { gzip, content_type, is_immutable: stem.contains('-') })
}
