//! What garbage does to the reader of rule sets: nothing, but a refusal in one line.

use super::Rules;
use fuzz::{Said, Target, at_the_door, file, text};

fn rule_set(input: &[u8]) -> Said {
    let rules = Rules::parse(text(input)?).map_err(at_the_door)?;
    assert_eq!(Rules::parse(&rules.to_text()), Ok(rules));
    Ok(())
}

#[test]
fn a_rule_set_is_read_or_refused() {
    let sets = [Rules::default(), Rules::bare()];
    let examples = sets.iter().flat_map(|set| [set.to_text(), toml::to_string(set).unwrap()]);
    let shown = [file("deploy/examples/rules.toml")];
    Target::new("a rule set", rule_set).taking(examples).seeing(shown).run();
}
