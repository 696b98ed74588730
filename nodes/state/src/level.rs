//! What every node of the cluster understands.
//!
//! Nodes of several programs apply one log while a cluster is upgraded, and one may be taken back. So
//! whatever a program does otherwise than an older one, in what it stores or in how it decides, has a level,
//! and begins with the entry by which the nodes agree on that: all of them had said that they understand it.

use super::Command;
use super::command::{LEVELS, Position as At, place_of};
use claims::ClaimStep;
use features::views::column::ColumnPath;
use features::{FeatureView, Source};
use rules::Rules;
use schema::Kind;
use schema::table::Table;
use serde::{Deserialize, Serialize};

/// Everything up to a number. 0 is the program of commit a796ad9. One above [`Level::NEWEST`] is not read: a
/// node that went on behind it would decide otherwise than the others.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(try_from = "u32")]
pub struct Level(pub u32);

impl TryFrom<u32> for Level {
    type Error = &'static str;

    fn try_from(level: u32) -> Result<Self, Self::Error> {
        let is_known = level <= Self::NEWEST.0;
        is_known.then_some(Self(level)).ok_or("the nodes agreed on more than this program knows")
    }
}

impl Level {
    /// The first release.
    pub const FIRST: Self = Self(0);
    /// Snapshots are lists of sections.
    pub const SECTIONS: Self = Self(1);
    /// The highest level hears every few minutes of a critical case that nobody has in hand.
    pub const PRESSING: Self = Self(1);
    /// Feeds say how other people's tables are read.
    pub const FEED_READINGS: Self = Self(2);
    /// Views read the rows that somebody has several of, and the history has these rows.
    pub const CHRONICLES: Self = Self(2);
    /// Policies are matched, applied for, decided and paid.
    pub const SUBSIDIES: Self = Self(3);
    /// Rule sets say who went out and is not back.
    pub const OUTINGS: Self = Self(3);
    /// Manifests of models say for whom a version is.
    pub const APPLIES: Self = Self(3);
    /// People and programs have accounts, and it is written down who saw whom.
    pub const ACCOUNTS: Self = Self(4);
    /// Policies count for each other, and what concerns a whole district is worked off over several entries.
    pub const TOGETHER: Self = Self(4);
    /// The history has every register and every case.
    pub const HISTORIES: Self = Self(4);
    /// People's identifiers are forgotten.
    pub const FORGETTING: Self = Self(5);
    /// Analysts keep views and reports.
    pub const SAVED: Self = Self(5);
    /// Closed months of readings are sealed as files.
    pub const LAKE: Self = Self(6);
    /// The chain over the entries takes a quick digest of a command for its bytes.
    pub const DIGESTS: Self = Self(7);
    /// Entities of every type are scored as their inputs change, and views read samples, texts and cases.
    pub const STREAM_SCORING: Self = Self(8);
    /// The cluster has an identity and site settings, and events and rows are checked more strictly.
    pub const INTEGRITY: Self = Self(9);
    /// People can be restricted and erased, and nobody grants more than they hold.
    pub const PRIVACY: Self = Self(10);
    /// Office files are imported, identifiers have a vault, and a site has its own columns and time zone.
    pub const IMPORTS: Self = Self(11);
    /// What is owed is computed from dated facts, claims follow a procedure, and bank files are kept.
    pub const BENEFITS: Self = Self(12);
    /// A site installs packs of metric definitions, and limits its tables by role and region.
    pub const METRICS: Self = Self(13);
    /// Staff log calls, hand over shifts, record field work, pin charts and schedule any report.
    pub const DESK: Self = Self(14);
    /// Data has retention periods and legal holds.
    pub const RETENTION: Self = Self(15);
    /// A district hands residents over, and answers its city's offers.
    pub const CITY: Self = Self(16);
    /// A reading belongs to a person or a place, residents can be away, and scores state their coverage.
    pub const ATTRIBUTION: Self = Self(17);
    /// A device's own alarm is a state, messages are identified by their transport, and sources are replicated.
    pub const DEVICES: Self = Self(18);
    /// Everything that version 2.0 stores or decides otherwise than 1.1.
    pub const V2: Self = Self(19);
    /// What this program understands.
    pub const NEWEST: Self = Self::V2;

    /// Whether every node that agreed on this level knows all columns of a table.
    pub fn knows_all_of(self, table: &Table) -> bool {
        table.width_at(self.0) == table.columns.len()
    }

    /// Whether every node that agreed on this level knows a command.
    pub fn allows(self, command: &[u8]) -> bool {
        let is_known = |place: u32| LEVELS.get(place as usize).is_some_and(|it| it.1 <= self);
        // What is no command is refused by whoever reads it.
        place_of(command).is_none_or(is_known)
            && self >= text_since(command)
            && (self >= Self::ATTRIBUTION || !extends_registers(command, self))
            && (self >= Self::IMPORTS || !names_table_from(command, "address"))
            && (self >= Self::DEVICES || !names_table_from(command, "rescue_note"))
            && (self >= Self::DEVICES || !retains_tasks(command))
            && (self >= Self::ATTRIBUTION || !needs_pauses(command))
            && (self >= Self::ATTRIBUTION || !withdraws_under_policy(command))
            && (self >= Self::BENEFITS || !extends_subsidies(command))
            && (self >= Self::METRICS || !limits_site_table(command))
            && (self >= Self::DESK || !saves_preset(command))
    }
}

/// Decodes a command if it is one of these variants, without the id that makes it count once.
fn decode_if(command: &[u8], variants: &[At]) -> Option<Command> {
    LEVELS.get(place_of(command)? as usize).filter(|it| variants.contains(&it.0))?;
    let mut decoded = Command::decode(command).ok()?;
    while let Command::Once { command, .. } = decoded {
        decoded = *command;
    }
    Some(decoded)
}

fn retains_tasks(command: &[u8]) -> bool {
    use crate::{HoldScope, RetentionStep};
    use schema::retention::DataKind::Tasks;
    matches!(decode_if(command, &[At::StepRetention]), Some(Command::StepRetention { step, .. })
        if matches!(*step, RetentionStep::Set { kind: Tasks, .. } | RetentionStep::Hold(HoldScope::Kind(Tasks))))
}

fn saves_preset(command: &[u8]) -> bool {
    decode_if(command, &[At::StepSaved]).as_ref().is_some_and(|command| { match command {
            Command::StepSaved { step, .. } => {
                matches!(&**step, saved::SavedStep::Push { push, .. } if push.kind == saved::Kind::Preset)
            }
            _ => false,
        } })
}

fn withdraws_under_policy(command: &[u8]) -> bool {
    decode_if(command, &[At::StepPayout]).as_ref().is_some_and(|command| match command {
        Command::StepPayout(step) => {
            matches!(**step, payouts::PayoutStep::WithdrawUnder { .. })
        }
        _ => false,
    })
}

fn needs_pauses(command: &[u8]) -> bool {
    decode_if(
        command,
        &[At::UpsertRows, At::DeclareFeed, At::PushView, At::StepImport, At::StepDesk],
    )
    .is_some_and(|command| crate::pauses::needs_pauses(&command))
}

fn limits_site_table(command: &[u8]) -> bool {
    decode_if(command, &[At::ChangeSite]).as_ref().is_some_and(|command| match command {
        Command::ChangeSite { change, .. } => {
            matches!(**change, schema::site::Change::Limit { .. })
        }
        _ => false,
    })
}

/// Whether a command has a policy key or a step that came with level 12.
fn extends_subsidies(command: &[u8]) -> bool {
    decode_if(command, &[At::PushPolicy, At::StepClaim, At::StepPayout]).as_ref().is_some_and(
        |command| match command {
            Command::PushPolicy { text, .. } => is_extended_policy(text),
            Command::StepClaim(step) => matches!(
                **step,
                ClaimStep::Recalculate(_) | ClaimStep::Applicant(..) | ClaimStep::GrantFrom(..)
            ),
            Command::StepPayout(step) => step.needs_extension(),
            _ => false,
        },
    )
}

pub(crate) fn is_extended_policy(text: &str) -> bool {
    policies::Policy::parse(text).is_ok_and(|policy| policy.is_extended)
}

/// Whether a command loads the register `first` or one that came after it, or declares a feed for one.
fn names_table_from(command: &[u8], first: &str) -> bool {
    decode_if(command, &[At::UpsertRows, At::DeclareFeed]).as_ref().is_some_and(|command| {
        let is_new = |table| schema::civil::position(table) >= schema::civil::position(first);
        match command {
            Command::UpsertRows { table, .. } => is_new(table),
            Command::DeclareFeed(spec) => is_new(&spec.table),
            _ => false,
        }
    })
}

/// Whether a command has columns, entities or features over rows that came after a level. The rows of a feed do
/// not name their table, so whoever proposes them checks.
fn extends_registers(command: &[u8], level: Level) -> bool {
    decode_if(command, &[At::UpsertRows, At::DeclareFeed, At::PushView]).as_ref().is_some_and(
        |command| {
            let is_new = |table: &Table, at: usize| at >= table.width_at(level.0);
            match command {
                Command::UpsertRows { table, rows } => {
                    schema::civil::table(table).is_some_and(|table| {
                        !level.knows_all_of(table)
                            && rows.iter().any(|row| table.has_added_cells(row))
                    })
                }
                Command::DeclareFeed(spec) => {
                    schema::civil::table(&spec.table).is_some_and(|table| {
                        spec.columns
                            .iter()
                            .any(|name| table.position(name).is_some_and(|at| is_new(table, at)))
                    })
                }
                Command::PushView { text, .. } => FeatureView::parse(text).is_ok_and(|view| {
                    let paths =
                        view.definitions().iter().filter_map(|feature| match &feature.source {
                            Source::Column { path, .. } => Some(path),
                            _ => None,
                        });
                    let reads_new = paths
                        .flat_map(ColumnPath::steps)
                        .any(|step| is_new(step.table, step.column));
                    reads_new || (level < Level::STREAM_SCORING && view.reads_extended_rows())
                }),
                _ => false,
            }
        },
    )
}

/// The level from which on every program can read the view or the rules that a command brings.
fn text_since(command: &[u8]) -> Level {
    let Some(pushed) = decode_if(command, &[At::PushRules, At::PushView]) else { return Level(0) };
    let reads_rows = |view: &FeatureView| {
        view.features().iter().any(|feature| matches!(feature.source, Source::Rows { .. }))
    };
    let reads_new_events = |view: &FeatureView| {
        let mut kinds = view.features().iter().filter_map(|feature| feature.source.kind());
        view.has_sequence() || kinds.any(|kind| !Kind::is_original(kind.as_str()))
    };
    let names_new_kinds =
        |rules: Rules| rules.event_kinds().any(|(_, kind)| !Kind::is_original(kind));
    let names_alarms = |rules: Rules| {
        rules.devices.iter().any(|it| it.class == rules::DANGER_CLASS)
            || rules.event_kinds().any(|(_, kind)| matches!(kind.parse(), Ok(Kind::Alarm(_))))
    };
    // What is no view and no rule set is refused by whoever takes it in.
    match pushed {
        Command::PushRules(push) if Rules::parse(&push.text).is_ok_and(names_alarms) => {
            Level::DEVICES
        }
        Command::PushView { text, .. }
            if FeatureView::parse(&text).is_ok_and(|it| it.needs_level_18()) =>
        {
            Level::DEVICES
        }
        Command::PushView { text, .. } if FeatureView::needs_level_17(&text) => Level::ATTRIBUTION,
        Command::PushView { text, .. }
            if FeatureView::parse(&text).is_ok_and(|view| {
                reads_new_events(&view)
                    || !view.helpers().is_empty()
                    // An older program refuses the key even with an empty list.
                    || text.lines().any(|line| line.trim_start().starts_with("helper"))
                    || view.reads_clock()
                    || view.has_payloads()
            }) =>
        {
            Level::STREAM_SCORING
        }
        Command::PushRules(push) if Rules::parse(&push.text).is_ok_and(names_new_kinds) => {
            Level::STREAM_SCORING
        }
        Command::PushView { text, .. }
            if FeatureView::parse(&text).is_ok_and(|view| reads_rows(&view)) =>
        {
            Level::CHRONICLES
        }
        Command::PushRules(push)
            if Rules::parse(&push.text).is_ok_and(|rules| !rules.outings.is_empty()) =>
        {
            Level::OUTINGS
        }
        _ => Level(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::COMMAND_VERSION;
    use rules::{OutingRule, RulePush, When};
    use schema::Severity;

    #[test]
    fn aggregates_of_devices_and_episodes_wait_until_every_node_knows_them() {
        for aggregate in ["last", "last_max", "last_min", "episodes", "incidents"] {
            let text = format!(
                "name = 'v'\nentity = 'dwelling'\nversion = 1\nfeature = [{{ name = 'a', expression = 'b' }}]\n\
                 helper = [{{ name = 'b', kind = 'gas', aggregate = '{aggregate}', window = '1h' }}]"
            );
            let push = Command::PushView { text, author: "li".to_owned() }.encode();
            assert_eq!(Level::CITY.allows(&push), aggregate == "last");
            assert!(Level::ATTRIBUTION.allows(&push));
        }
    }

    #[test]
    fn new_keys_of_views_wait_until_every_node_knows_them() {
        let old = "name = 'v'\nentity = 'device'\nversion = 1\n[[feature]]\nname = 'a'\nkind = 'gas'\naggregate = 'max'\nwindow = '1d'\n";
        let added = |keys| format!("{old}[[feature]]\nname = 'b'\n{keys}");
        for text in [
            old.to_owned(),
            old.replace("1d", "24h"),
            old.replace("max", "p95"),
            old.replace("device", "site:lift"),
            format!("exact_rows = true\n{old}"),
            format!("{old}default = nan"),
            format!("{old}where = 'value > 1'"),
            added("score = 'm'"),
            added("column = 'device.room'\ntransform = 'any_of:a|b'"),
        ] {
            let push = Command::PushView { text: text.clone(), author: "li".to_owned() }.encode();
            assert_eq!(Level::CITY.allows(&push), text == old, "{text}");
            assert!(Level::ATTRIBUTION.allows(&push));
        }
    }

    #[test]
    fn rules_over_outings_wait_until_every_node_can_read_them() {
        let outing = OutingRule {
            alert: "gone".to_owned(),
            away_s: 1_800,
            when: When::Night,
            severity: Severity::Major,
            level: 1,
        };
        let push = |rules: &Rules| {
            Command::PushRules(Box::new(RulePush::new(rules, "tester", ""))).encode()
        };
        let plain = push(&Rules::default());
        assert!(Level(0).allows(&plain));
        assert!(!String::from_utf8_lossy(&plain).contains("outings"), "older programs refuse it");
        let with = push(&Rules { outings: vec![outing], ..Rules::default() });
        assert!(!Level(1).allows(&with) && Level::OUTINGS.allows(&with));
    }

    #[test]
    fn new_policy_keys_and_steps_wait_until_every_node_can_read_them() {
        let push = |text| Command::PushPolicy { text, author: "li".to_owned() };
        let released =
            include_str!("../../domain/subsidies/policies/tests/published/f9_old_age_nanning.toml");
        assert!(Level::IMPORTS.allows(&push(released.to_owned()).encode()));
        for command in [
            push(format!("procedure.review_months = 12\n{released}")),
            Command::StepClaim(Box::new(ClaimStep::Recalculate(claims::Said::default()))),
            Command::StepPayout(Box::new(payouts::PayoutStep::Check { batch: "b".to_owned() })),
            Command::StepCasework(Vec::new()),
        ] {
            let bytes = Command::Once { id: 1, command: Box::new(command) }.encode();
            assert!(!Level::IMPORTS.allows(&bytes) && Level::BENEFITS.allows(&bytes));
        }
    }

    #[test]
    fn a_command_that_has_no_level_is_written_by_nobody() {
        let count = LEVELS.len() as u32;
        let at = |place: u32| {
            let mut bytes = postcard::to_extend(&place, vec![COMMAND_VERSION]).unwrap();
            // Empty texts and zeros, whatever it holds.
            bytes.resize(256, 0);
            bytes
        };
        assert!(Command::decode(&at(count)).is_err(), "the last command has no line in the table");
        assert!(!Level::NEWEST.allows(&at(count)) && Level::NEWEST.allows(&at(count - 1)));
    }
}
