//! Says which options of the command line had no effect, by the names that the user typed.

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, ValueHint};
use std::sync::{Once, OnceLock};

/// Fields of requests whose option has another name.
const RENAMED: [(&str, &str); 7] = [
    ("fen", "yuan"),
    ("amount_fen", "yuan"),
    ("why", "reason"),
    ("word", "how"),
    ("silence_s", "minutes"),
    ("assignee", "to"),
    ("scored_us", "at"),
];

struct TypedOption {
    name: String,
    /// The value, if the option says who acts.
    actor: Option<String>,
}

static TYPED: OnceLock<Vec<TypedOption>> = OnceLock::new();

/// Keeps the options that were typed. Defaults and environment variables cause no warning.
pub(crate) fn remember(command: &Command, matches: &ArgMatches) {
    let levels = std::iter::successors(Some((command, matches)), |&(command, matches)| {
        let (name, inner) = matches.subcommand()?;
        Some((command.find_subcommand(name)?, inner))
    });
    let typed = levels.flat_map(|(command, matches)| {
        matches.ids().filter_map(move |id| {
            let arg = command.get_arguments().find(|it| it.get_id() == id)?;
            matches.value_source(id.as_str()).filter(|it| *it == ValueSource::CommandLine)?;
            let value = matches.try_get_one::<String>(id.as_str()).ok().flatten();
            let actor = value.filter(|_| arg.get_value_hint() == ValueHint::Username).cloned();
            Some(TypedOption { name: arg.get_long()?.to_owned(), actor })
        })
    });
    TYPED.get_or_init(|| typed.collect());
}

/// Declares, in `#[arg(...)]`, an option that says who acts and that a person's sign-in overrides.
pub(crate) trait ActorOption {
    /// Empty unless it is typed.
    fn actor(self) -> Self;
    /// Defaults to `$USER`, and without that to `fallback`.
    fn actor_or_user(self, fallback: &'static str) -> Self;
}

impl ActorOption for Arg {
    fn actor(self) -> Self {
        self.required(false)
            .value_hint(ValueHint::Username)
            .default_value("")
            .hide_default_value(true)
    }

    fn actor_or_user(self, fallback: &'static str) -> Self {
        self.required(false).value_hint(ValueHint::Username).env("USER").default_value(fallback)
    }
}

fn typed() -> &'static [TypedOption] {
    TYPED.get().map_or(&[], Vec::as_slice)
}

pub(crate) fn is_typed(option: &str) -> bool {
    typed().iter().any(|it| it.name == option)
}

/// Warns of an option without effect, if it was typed.
pub(crate) fn warn(option: &str, why: &str) {
    if is_typed(option) {
        eprintln!("warning: --{option} is ignored: {why}");
    }
}

/// The cluster records the person who is signed in, whoever an option names.
pub(crate) fn warn_of_other_actor(account: &str) {
    static WARNED: Once = Once::new();
    let is_other = |actor: &str| !["", account].contains(&actor.trim());
    if let Some(option) = typed().iter().find(|it| it.actor.as_deref().is_some_and(is_other)) {
        WARNED.call_once(|| warn(&option.name, &format!("you are signed in as {account}")));
    }
}

/// Puts the typed options in place of the fields that a node's warning or refusal names.
pub(crate) fn with_option_names(message: &str) -> String {
    proto::rename_unread_fields(message, |field| {
        let renamed = RENAMED.iter().find(|it| it.0 == field).map(|it| it.1);
        let plain = field.trim_end_matches("_id").replace('_', "-");
        let option = typed().iter().find(|it| it.name == plain || Some(&*it.name) == renamed);
        option.map_or_else(|| field.to_owned(), |it| format!("--{}", it.name))
    })
}
