//! `hearth policy`: subsidy policies as files. What asks a cluster is in `policy_texts.rs`.

use super::policy_texts::{self, TextCommand};
use crate::args::Remote;
use crate::terminal::output::Failure;
use clap::{Args, Subcommand, ValueEnum};
use policies::{Cause, Date, Month, Policy, Told};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    /// Validates policies, runs their test cases and reports what no case covers.
    Check {
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Prints missing test cases just below, at and just above each threshold. Check their results against the
        /// official document before you add them
        #[arg(long)]
        suggest: bool,
    },
    /// Prints a policy as a page in Markdown
    Show {
        /// A file, or the id of a policy of the cluster
        policy: String,
        /// Prints the TOML source instead
        #[arg(long)]
        toml: bool,
        /// The audience: lawyer shows each clause beside its interpretation
        #[arg(long = "for", value_enum, default_value_t = Reader::Lawyer)]
        reader: Reader,
    },
    /// Computes and explains a person's benefit for a month
    Explain(ExplainArgs),
    #[command(flatten)]
    Text(TextCommand),
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Reader {
    Lawyer,
}

#[derive(Debug, Args)]
pub(crate) struct ExplainArgs {
    file: PathBuf,
    /// The month, such as 2027-03
    #[arg(long)]
    month: String,
    /// What is known, as 出生=1947-03-31; once for each fact
    #[arg(long, value_name = "FACT=VALUE")]
    given: Vec<String>,
    /// A member of the household, as 出生=2010-01-15,月收入=0元; once for each
    #[arg(long, value_name = "FACT=VALUE,...")]
    member: Vec<String>,
    /// Another policy from which the person already benefits
    #[arg(long, value_name = "POLICY")]
    with: Vec<String>,
    /// Uses only the policy versions known on this day; by default all in the file
    #[arg(long)]
    known: Option<String>,
}

pub(crate) async fn run(command: PolicyCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        PolicyCommand::Check { files, suggest } => check(&files, suggest)?,
        PolicyCommand::Show { policy, toml, reader: Reader::Lawyer } => {
            let file = Path::new(&policy);
            let text = if file.is_file() {
                read(file)?
            } else {
                policy_texts::text(&policy, remote).await?
            };
            if toml {
                print!("{text}");
            } else {
                println!("{}", parsed(&policy, &text)?.page());
            }
        }
        PolicyCommand::Explain(args) => explain(&args)?,
        PolicyCommand::Text(command) => policy_texts::run(command, remote).await?,
    }
    Ok(())
}

pub(super) fn read(file: &Path) -> Result<String, Failure> {
    formats::read_text(file, None).map_err(|error| Failure::refused(error.to_string()))
}

/// A policy without faults.
fn parsed(name: &str, text: &str) -> Result<Policy, Failure> {
    Policy::parse(text).map_err(|faults| {
        let first = faults.first().map_or_default(ToString::to_string);
        Failure::refused(format!("{name}: {first}; hearth policy check says all"))
    })
}

fn check(files: &[PathBuf], suggest: bool) -> Result<(), Failure> {
    let mut wrong = 0;
    let mut read_well: Vec<(_, Policy)> = Vec::new();
    for file in files {
        let name = file.display();
        let text = read(file)?;
        let policy = match Policy::parse(&text) {
            Ok(policy) => policy,
            Err(faults) => {
                for fault in faults {
                    println!("{name}: {fault}");
                }
                wrong += 1;
                continue;
            }
        };
        if suggest {
            for case in policy.suggested_cases() {
                println!("{case}");
            }
        }
        let results = policy.check_cases();
        let failed = results.iter().filter(|case| !case.passes());
        let failed = failed.map(|case| {
            println!("{name}: line {}: {}: {}, not {}", case.line, case.month, case.got, case.want);
        });
        let failed = failed.count();
        for uncovered in policy.uncovered() {
            println!("{name}: from {}: {}", uncovered.from, uncovered.what);
        }
        println!("{name}: {} of {} cases pass", results.len() - failed, results.len());
        let others = read_well.iter().map(|(_, other)| other).filter(|it| it.id != policy.id);
        let conflict = policy.fits(&others.collect::<Vec<_>>()).err().map(|it| it.to_string());
        if let Some(cause) = entitlements::check(&text).err().map(|it| it.to_string()).or(conflict)
        {
            println!("{name}: a cluster refuses it: {cause}");
            wrong += 1;
        }
        read_well.push((name, policy));
    }
    if files.len() > 1 && read_well.len() == files.len() {
        let ids: BTreeSet<&str> = read_well.iter().map(|(_, policy)| policy.id.as_str()).collect();
        for (name, policy) in &read_well {
            let others = policy.not_with().iter().map(String::as_str).chain(policy.higher_of());
            for other in others.filter(|other| !ids.contains(other)) {
                println!("{name}: none of these files has the id {other:?}");
            }
        }
    }
    if wrong > 0 {
        return Err(Failure::refused(format!("wrong policies: {wrong} of {}", files.len())));
    }
    Ok(())
}

fn explain(args: &ExplainArgs) -> Result<(), Failure> {
    let policy = parsed(&args.file.display().to_string(), &read(&args.file)?)?;
    let month = Month::parse(&args.month)
        .ok_or_else(|| Failure::usage(format!("{:?} is no month: write 2027-03", args.month)))?;
    let known = match &args.known {
        None => Date::LAST,
        Some(day) => Date::parse(day)
            .ok_or_else(|| Failure::usage(format!("{day:?} is no day: write 2027-03-31")))?,
    };
    let told = told(&policy, args)?;
    let people = told.people();
    let answer = policy.answer(month, known, &people);
    for sentence in policy.explain(&answer, known, &people) {
        println!("{sentence}");
    }
    Ok(())
}

fn told(policy: &Policy, args: &ExplainArgs) -> Result<Told, Failure> {
    let refused = |cause: Cause| Failure::usage(cause.to_string());
    let mut told = policy.nobody();
    for given in &args.given {
        let (fact, value) = pair(given)?;
        policy.tell(&mut told, fact, value).map_err(refused)?;
    }
    for member in &args.member {
        let facts = member.split(',').map(pair).collect::<Result<Vec<_>, _>>()?;
        policy.tell_member(&mut told, facts).map_err(refused)?;
    }
    for other in &args.with {
        policy.tell_help(&mut told, other).map_err(refused)?;
    }
    Ok(told)
}

/// The name and the value of a fact.
fn pair(given: &str) -> Result<(&str, &str), Failure> {
    let pair = given.split_once('=').map(|(fact, value)| (fact.trim(), value.trim()));
    pair.ok_or_else(|| Failure::usage(format!("{given:?}: write a fact as 出生=1947-03-31")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: &str = r#"
id = "x"
name = { zh = "高龄津贴" }
for = "person"
engine = 1
[[version]]
from = 2027-01-01
known_from = 2027-01-01
basis = { document = "d" }
need = [{ if = "年龄 >= 80", clause = "2", say = "年满80周岁" }]
amount = { give = "50元", clause = "3" }
"#;

    fn args(given: &str) -> ExplainArgs {
        ExplainArgs {
            file: PathBuf::new(),
            month: "2027-03".to_owned(),
            given: vec![given.to_owned()],
            member: Vec::new(),
            with: Vec::new(),
            known: None,
        }
    }

    #[test]
    fn facts_are_told_by_name_and_value() {
        let policy = Policy::parse(POLICY).unwrap();
        let told = told(&policy, &args("出生 = 1947-03-31")).unwrap();
        let month = Month::parse("2027-03").unwrap();
        let answer = policy.answer(month, Date::LAST, &told.people());
        let said = policy.explain(&answer, Date::LAST, &told.people());
        assert_eq!(said[0], "高龄津贴 2027-03: 50元");
    }

    #[test]
    fn a_page_is_for_a_lawyer_unless_another_reader_is_named() {
        #[derive(Debug, clap::Parser)]
        struct Line {
            #[command(subcommand)]
            command: PolicyCommand,
        }
        let read = |line: &[&str]| <Line as clap::Parser>::try_parse_from(line);
        for line in [&["x", "show", "f"][..], &["x", "show", "f", "--for", "lawyer"]] {
            let command = read(line).unwrap().command;
            assert!(matches!(command, PolicyCommand::Show { reader: Reader::Lawyer, .. }));
        }
        let said = read(&["x", "show", "f", "--for", "nobody"]).unwrap_err().to_string();
        assert!(said.contains("lawyer"), "{said}");
    }

    #[test]
    fn a_fact_that_the_policy_does_not_read_is_refused_with_the_one_that_it_does() {
        let policy = Policy::parse(POLICY).unwrap();
        let said = |given| told(&policy, &args(given)).unwrap_err().said;
        assert!(said("出身=1947-03-31").contains("\"出生\""));
        assert!(said("1947-03-31").contains("write a fact as"));
    }
}
