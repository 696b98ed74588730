//! A set's words of the device register, with the codes that are stored for them.

use super::{DeviceClass, Rules};
use crate::refusal_texts as texts;
use schema::Text;
use schema::dictionary::code_of;

impl Rules {
    /// The set as it is to be pushed: one that says `烟感` says `smoke`, too. The word stays, since rows that came
    /// before their column had codes still hold it. What stands in the log is decided by as it is written: this is
    /// asked for before a set goes there, and by nobody behind it.
    pub fn with_codes(mut self) -> Result<Self, Text> {
        let mut coded: Vec<(&str, DeviceClass)> = Vec::new();
        for said in &self.devices {
            let Some(code) = code("kind", &said.class) else { continue };
            // What the set says of the code itself counts.
            if self.devices.iter().any(|each| each.class == code) {
                continue;
            }
            let class = DeviceClass { class: code.to_owned(), ..said.clone() };
            match coded.iter().find(|(_, other)| other.class == code) {
                None => coded.push((&said.class, class)),
                Some((_, other)) if *other == class => {}
                Some((word, _)) => {
                    return Err(texts::rule_devices_same(word, &said.class, code));
                }
            }
        }
        let coded: Vec<DeviceClass> = coded.into_iter().map(|(_, class)| class).collect();
        self.devices.extend(coded);
        let codes = self.withdrawn.iter().filter_map(|word| code("health", word));
        for code in codes.collect::<Vec<_>>() {
            if self.withdrawn.iter().all(|each| each != code) {
                self.withdrawn.push(code.to_owned());
            }
        }
        self.check()?;
        Ok(self)
    }
}

/// What the register of devices keeps for a word, where that is something else.
fn code(column: &str, word: &str) -> Option<&'static str> {
    let code = code_of("device", column, word).ok().flatten();
    code.filter(|code| !code.is_empty() && *code != word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(classes: &[(&str, u32)]) -> Rules {
        let known = Rules::default().devices.remove(0);
        let class = |(class, heartbeat_s): &(&str, u32)| DeviceClass {
            class: (*class).to_owned(),
            heartbeat_s: *heartbeat_s,
            ..known.clone()
        };
        Rules { devices: classes.iter().map(class).collect(), ..Rules::default() }
    }

    #[test]
    fn a_word_of_the_register_stands_beside_its_code() {
        for (said, pushed) in [
            (&[("烟感", 60)][..], &[("烟感", 60), ("smoke", 60)][..]),
            (&[("烟感", 60), ("smoke", 90)], &[("烟感", 60), ("smoke", 90)]),
            (
                &[("烟感", 60), ("烟雾报警器", 60)],
                &[("烟感", 60), ("烟雾报警器", 60), ("smoke", 60)],
            ),
            (&[("摄像头", 60)], &[("摄像头", 60)]),
        ] {
            let coded = set(said).with_codes().unwrap();
            assert_eq!(coded, set(pushed));
            assert_eq!(coded.clone().with_codes(), Ok(coded), "a second time changes nothing");
        }
        let said = set(&[("烟感", 60), ("烟雾报警器", 90)]).with_codes().unwrap_err();
        assert!(said.contains("are both \"smoke\": say what holds"), "{said}");
        let withdrawn = ["拆除", "retired", "丢失"].map(str::to_owned).to_vec();
        let coded = Rules { withdrawn, ..Rules::default() }.with_codes().unwrap();
        assert_eq!(coded.withdrawn, ["拆除", "retired", "丢失", "removed"]);
        assert_eq!(Rules::default().with_codes(), Ok(Rules::default()));
    }
}
