//! What was let in works: a rule set, a linkage, a view, a policy or a command that is taken stops no node, however
//! strange it is. All nodes apply the same entries, so one that panics would stop them all.

use super::street::{Street, street};
use cases::Linkage;
use features::FeatureView;
use fuzz::{Said, Target, at_the_door, blocks, file, files, text};
use rules::{RulePush, Rules};
use schema::{At, Event};
use state::{Command, Reply};

/// A few hours at one door, then days in which time alone passes.
fn live(street: &mut Street) {
    let kinds =
        [("gas", 60.0), ("door", 1.0), ("bed", 0.0), ("motion", 1.0), ("co", 400.0), ("sos", 1.0)];
    for (at, (kind, value)) in kinds.into_iter().cycle().take(14).enumerate() {
        street.reads(1, &format!("e{at}"), kind, value);
        street.wait_s(if at < 8 { 40 } else { 5_000 });
    }
    for days in [1, 3, 40] {
        street.wait_s(days * 86_400);
    }
}

/// Whether a command was carried out; what is refused at the door never comes so far.
fn taken(reply: &Reply) -> Said {
    match reply {
        Reply::Refused(refusal) => Err(at_the_door(format!("{refusal:?}"))),
        _ => Ok(()),
    }
}

fn rule_set(input: &[u8]) -> Said {
    let rules = Rules::parse(text(input)?).map_err(at_the_door)?;
    let mut street = street();
    taken(&street.done(&Command::PushRules(Box::new(RulePush::new(&rules, "w", "")))))?;
    live(&mut street);
    Ok(())
}

fn linkage(input: &[u8]) -> Said {
    let linkage: Linkage =
        toml::from_str(text(input)?).map_err(|error| at_the_door(error.message()))?;
    linkage.check().map_err(at_the_door)?;
    let mut street = street();
    let command = Command::SetLinkage { linkage: Box::new(linkage), actor: "w".to_owned() };
    taken(&street.done(&command))?;
    live(&mut street);
    Ok(())
}

fn view(input: &[u8]) -> Said {
    let text = text(input)?.to_owned();
    let view = FeatureView::parse(&text).map_err(at_the_door)?;
    let mut street = street();
    taken(&street.done(&Command::PushView { text, author: "w".to_owned() }))?;
    live(&mut street);
    let (state, now_us) = (&street.state, street.now_us);
    for key in ["r1", "d1", "w1", "nobody"] {
        state.features().read(&view, key, now_us, &state.registers().rows);
    }
    Ok(())
}

fn policy(input: &[u8]) -> Said {
    let mut street = street();
    let push = Command::PushPolicy { text: text(input)?.to_owned(), author: "li".to_owned() };
    let reply = street.done(&push);
    let Reply::Policy(pushed) = &reply else { return taken(&reply) };
    let (policy, digest) = (pushed.policy_id.clone(), pushed.digest.clone());
    taken(&street.done(&Command::ApprovePolicy { policy, digest, actor: "wang".to_owned() }))?;
    street.done(&super::street::resident("r9", "h1"));
    for days in [1, 40, 400] {
        street.wait_s(days * 86_400);
    }
    Ok(())
}

fn holidays(input: &[u8]) -> Said {
    let calendar = claims::Calendar::parse(text(input)?).map_err(at_the_door)?;
    let change = state::SettingChange::Holidays(calendar);
    taken(&street().done(&Command::ChangeSetting { change, actor: "w".to_owned() }))
}

#[test]
fn holidays_are_loaded_or_refused() {
    let shipped = [file("nodes/domain/subsidies/claims/src/holidays.toml")];
    Target::new("holidays", holidays).with_memory(64 << 20).taking(shipped).run();
}

/// Bytes that stand in the log: read as a command and carried out, or refused as a whole.
fn command(input: &[u8]) -> Said {
    let mut street = street();
    let at = At { index: street.state.applied() + 1, term: 1, time_us: street.now_us };
    street.state.apply(at, &[input]).map_err(at_the_door)?;
    street.state.take_changes();
    street.wait_s(7_200);
    Ok(())
}

#[test]
fn a_rule_set_that_is_taken_judges_whatever_comes() {
    let higher = |mut rules: Rules| {
        rules.version = 9;
        [rules.to_text(), toml::to_string(&rules).unwrap()]
    };
    let examples = [higher(Rules::default()), higher(Rules::bare())].concat();
    Target::new("a rule set at work", rule_set).with_memory(64 << 20).taking(examples).run();
}

#[test]
fn a_linkage_that_is_taken_leads_every_case_to_its_end() {
    Target::new("a linkage at work", linkage)
        .with_memory(64 << 20)
        .taking([file("deploy/notify/linkage.toml")])
        .seeing(blocks("docs/reference/cases.md", "toml"))
        .run();
}

#[test]
fn a_view_that_is_taken_gives_numbers() {
    let shown = files("features/views", ".toml").into_iter().map(|view| {
        let text = String::from_utf8(view).unwrap();
        text.replacen("version = ", "version = 9", 1)
    });
    Target::new("a view at work", view).with_memory(64 << 20).taking(shown).run();
}

#[test]
fn a_policy_that_is_taken_answers_for_everybody() {
    Target::new("a policy at work", policy)
        .with_memory(64 << 20)
        .seeing(files("nodes/domain/subsidies/policies/tests/published", ".toml"))
        .seeing([file("deploy/examples/old-age-allowance.toml")])
        .run();
}

#[test]
fn a_command_is_carried_out_or_refused() {
    let event = |kind: &str| Event {
        event_id: "7".to_owned(),
        device_id: "d1".to_owned(),
        kind: kind.to_owned(),
        event_time_us: super::street::NOW_US,
        value: 60.0,
        source: "g".to_owned(),
        ..Event::default()
    };
    let rules = Rules { version: 9, ..Rules::default() };
    let author = || "w".to_owned();
    let view = files("features/views", ".toml").remove(0);
    let examples = [
        Command::IngestEvents { events: vec![event("gas"), event("door")] },
        Command::PushRules(Box::new(RulePush::new(&rules, "w", ""))),
        Command::SetLinkage { linkage: Box::default(), actor: author() },
        Command::PushView { text: String::from_utf8(view).unwrap(), author: author() },
        Command::EndSilence { silence_id: "s".to_owned(), actor: author(), reason: author() },
        Command::Once { id: 7, command: Box::new(Command::Tick) },
        super::street::relation("r1", "son", "child", true),
        super::street::device("d9", "w1"),
    ];
    let examples = examples.iter().map(Command::encode);
    Target::new("a command of the log", command).with_memory(64 << 20).taking(examples).run();
}
