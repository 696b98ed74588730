//! Finds the `hearth` program, which cargo builds only when its package is selected too.

use std::path::Path;

/// The exit status for damaged data.
pub(crate) const DAMAGED: i32 = 5;

/// The program of the same build profile as this test.
pub(crate) fn program() -> String {
    let test = std::env::current_exe().unwrap();
    let program = test.parent().and_then(Path::parent).unwrap().join("hearth");
    assert!(program.is_file(), "{} is not built: run `make test-rust`", program.display());
    program.to_str().unwrap().to_owned()
}
