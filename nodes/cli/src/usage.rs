//! Wrong usage in one line, as every other error; whoever asks for help gets all of it.

use crate::exit;
use clap::error::ErrorKind;

/// Says what the parser has to say; gives the exit status.
pub(crate) fn say(error: &clap::Error) -> i32 {
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        // A reader that has gone needs no help any more.
        let _ = error.print();
        return exit::DONE;
    }
    eprintln!("hearth: {}", one_line(error.kind(), &error.render().to_string()));
    exit::USAGE
}

/// What is wrong, what might have been meant, and how it is written.
fn one_line(kind: ErrorKind, text: &str) -> String {
    let usage = text.lines().find_map(|line| line.trim().strip_prefix("Usage: "));
    let usage = usage.map_or_else(String::new, |usage| format!("; usage: {usage}"));
    // Nothing was typed after the command: the parser's text is its whole help.
    if kind == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        return format!("a command is missing{usage}; --help lists them");
    }
    let said = text.lines().map(str::trim).take_while(|line| {
        !line.starts_with("Usage: ") && !line.starts_with("For more information")
    });
    let said: Vec<&str> = said.filter(|line| !line.is_empty()).collect();
    let said = said.join(" ").replace(" tip: ", "; ");
    format!("{}{usage}; --help says more", said.trim_start_matches("error: "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Cli;
    use clap::Parser as _;

    fn said(words: &[&str]) -> String {
        let error = Cli::try_parse_from(std::iter::once(&"hearth").chain(words)).unwrap_err();
        one_line(error.kind(), &error.render().to_string())
    }

    #[test]
    fn whatever_is_wrong_is_one_line_that_says_what_to_write() {
        for (words, parts) in [
            (&["rules", "try", "--fro", "x"][..], ["--fro", "'--from'"]),
            (&["alert", "show"], ["<ALERT_ID>", "usage: hearth alert show"]),
            (&["alert", "list", "--limit", "many"], ["many", "--limit"]),
            (&["alrt"], ["alrt", "'alert'"]),
            (&["alert"], ["usage: hearth alert", "--help"]),
            (&[], ["usage: hearth", "--help"]),
        ] {
            let said = said(words);
            assert!(parts.iter().all(|part| said.contains(part)), "{said}");
            assert!(!said.contains('\n') && !said.contains("error:"), "{said}");
        }
    }
}
