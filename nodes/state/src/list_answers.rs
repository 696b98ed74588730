//! A site's answers about the headings and words of payment lists. They are stored among the import plans.

use crate::State;
use schema::Refusal;

/// No plan's name begins with this.
pub const PREFIX: &str = "answers/";
const BYTES_MAX: usize = 12 << 10;

/// As TOML; empty if there are none.
pub fn get<'a>(state: &'a State, list: &str) -> &'a str {
    state.registers.imports.plans.get(&format!("{PREFIX}{list}")).map_or("", |it| &it.1)
}

pub(crate) fn set(state: &mut State, list: &str, toml: String) -> Result<(), Refusal> {
    if toml.len() > BYTES_MAX {
        return Err(Refusal::invalid(format!(
            "the answers about one list may have {BYTES_MAX} bytes"
        )));
    }
    state.registers.imports.plans.insert(format!("{PREFIX}{list}"), (0, toml));
    Ok(())
}
