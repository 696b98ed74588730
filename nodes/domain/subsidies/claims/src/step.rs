//! Everything that happens to an application, as the log has it.

use crate::messages;
use crate::stored;
use policies::{Date, Month};
use schema::{Refusal, Text};
use serde::{Deserialize, Serialize};

const ID_BYTES_MAX: usize = 128;
const REASON_BYTES_MAX: usize = 4_000;
/// Of one fact: its name and its value together.
const FACT_BYTES_MAX: usize = 1_000;
/// Facts, and papers, of one step.
const LIST_MAX: usize = 64;
/// The most that is granted for a month: ten million yuan.
const FEN_MAX: i64 = 1_000_000_000;

/// Who says what about which application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Said {
    pub claim: String,
    pub by: String,
    pub reason: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    /// Given by the sender, and known again for ever.
    pub claim: String,
    pub resident: String,
    pub policy: String,
    /// `counter`, `telephone`, `found` and whatever else a district has.
    pub channel: String,
    /// Who wrote it down.
    pub by: String,
    /// Name and value.
    pub facts: Vec<(String, String)>,
    /// Papers that are on file.
    pub papers: Vec<String>,
}

/// What is told later.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    pub facts: Vec<(String, String)>,
    pub papers: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// For a month; nothing for what the policy gives.
    pub fen: Option<i64>,
    /// The last month, where one is set from the beginning.
    #[serde(with = "stored::some_month")]
    pub until: Option<Month>,
}

/// One step. Stored by its place in this list: new ones go last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClaimStep {
    Open(Application),
    Add(Said, Addition),
    Grant(Said, Grant),
    Refuse(Said),
    /// The newest decision reached whom it is about: this is proved.
    Deliver(Said, #[serde(with = "stored::date")] Date),
    Object(Said),
    /// An answer to an objection: `true` where it is right.
    Answer(Said, bool),
    /// Money is kept back up to and with this month; what somebody is entitled to goes on.
    Hold(Said, #[serde(with = "stored::month")] Month),
    Resume(Said),
    /// From this month on nothing is paid.
    Stop(Said, #[serde(with = "stored::month")] Month),
    /// The stop was wrong: it counts as never made.
    Annul(Said),
    /// Another amount from a month on.
    Change(Said, #[serde(with = "stored::month")] Month, i64),
    /// The register knows of a death.
    Died(String, #[serde(with = "stored::date")] Date),
    /// Of what was paid too much, this is wanted back.
    Recover(Said, i64),
    /// The register takes a death back.
    Lives(String),
    /// The policy's amounts replace the awarded ones, also where they are lower.
    Recalculate(Said),
    /// Another member is paid for a household.
    Applicant(Said, String),
    /// A grant that another system has paid up to the month before.
    GrantFrom(Said, Grant, #[serde(with = "stored::month")] Month),
}

impl ClaimStep {
    /// The application that it is about.
    pub fn claim(&self) -> &str {
        match self {
            Self::Open(application) => &application.claim,
            Self::Died(claim, _) | Self::Lives(claim) => claim,
            _ => self.said().map_or("", |said| &said.claim),
        }
    }

    pub(crate) fn said(&self) -> Option<&Said> {
        match self {
            Self::Open(_) | Self::Died(..) | Self::Lives(_) => None,
            Self::Add(said, _)
            | Self::Grant(said, _)
            | Self::Refuse(said)
            | Self::Deliver(said, _)
            | Self::Object(said)
            | Self::Answer(said, _)
            | Self::Hold(said, _)
            | Self::Resume(said)
            | Self::Stop(said, _)
            | Self::Annul(said)
            | Self::Recalculate(said)
            | Self::Applicant(said, _)
            | Self::GrantFrom(said, ..)
            | Self::Change(said, ..)
            | Self::Recover(said, _) => Some(said),
        }
    }

    pub fn reason_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Open(_) | Self::Died(..) | Self::Lives(_) => None,
            Self::Add(said, _)
            | Self::Grant(said, _)
            | Self::Refuse(said)
            | Self::Deliver(said, _)
            | Self::Object(said)
            | Self::Answer(said, _)
            | Self::Hold(said, _)
            | Self::Resume(said)
            | Self::Stop(said, _)
            | Self::Annul(said)
            | Self::Recalculate(said)
            | Self::Applicant(said, _)
            | Self::GrantFrom(said, ..)
            | Self::Change(said, ..)
            | Self::Recover(said, _) => Some(&mut said.reason),
        }
    }

    /// Its word in the history.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Open(_) => "open",
            Self::Add(..) => "add",
            Self::Grant(..) | Self::GrantFrom(..) | Self::Refuse(_) => "decide",
            Self::Recalculate(_) => "recalculate",
            Self::Applicant(..) => "applicant",
            Self::Deliver(..) => "deliver",
            Self::Object(_) => "object",
            Self::Answer(..) => "answer",
            Self::Hold(..) => "hold",
            Self::Resume(_) => "resume",
            Self::Stop(..) => "stop",
            Self::Annul(_) => "annul",
            Self::Change(..) => "change",
            Self::Died(..) => "death",
            Self::Recover(..) => "recover",
            Self::Lives(_) => "lives",
        }
    }

    /// What can be said of a step without knowing the application.
    pub fn check(&self) -> Result<(), Refusal> {
        short("claim", self.claim())?;
        if let Some(said) = self.said() {
            said.check(self.as_str(), !matches!(self, Self::Add(..) | Self::Deliver(..)))?;
        }
        match self {
            Self::Open(open) => {
                short("resident", &open.resident)?;
                short("policy", &open.policy)?;
                short("channel", &open.channel)?;
                // A policy may find people: then the machine writes the application.
                short("by", &open.by)?;
                told(&open.facts, &open.papers)
            }
            Self::Add(_, more) if more.facts.is_empty() && more.papers.is_empty() => {
                invalid(messages::nothing_declared())
            }
            Self::Add(_, more) => told(&more.facts, &more.papers),
            Self::Grant(_, Grant { fen: Some(fen), .. })
            | Self::GrantFrom(_, Grant { fen: Some(fen), .. }, _)
            | Self::Recover(_, fen) => money(*fen, 1),
            Self::Applicant(_, resident) => short("resident", resident),
            Self::Change(_, _, fen) => money(*fen, 0),
            _ => Ok(()),
        }
    }
}

impl Said {
    pub(crate) fn check(&self, step: &str, needs_reason: bool) -> Result<(), Refusal> {
        // The machine may add what it has found.
        if step == "add" {
            short("by", &self.by)?;
        } else {
            named(&self.by, step)?;
        }
        if needs_reason && self.reason.trim().is_empty() {
            return invalid(messages::claim_reason_required(step));
        }
        if self.reason.len() > REASON_BYTES_MAX {
            let long = self.reason.len();
            return invalid(format!(
                "a reason may have {REASON_BYTES_MAX} bytes, this one has {long}"
            ));
        }
        Ok(())
    }
}

fn invalid<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::invalid(said))
}

pub(crate) fn short(what: &str, text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return invalid(format!("{what} is empty"));
    }
    if text.len() > ID_BYTES_MAX {
        return invalid(schema::text::shared::text_too_long(what, ID_BYTES_MAX, text.len()));
    }
    Ok(())
}

/// What takes something from somebody is a person's doing.
fn named(by: &str, step: &str) -> Result<(), Refusal> {
    if by.trim().is_empty() || by.eq_ignore_ascii_case(crate::desk::MACHINE) {
        return invalid(format!("{step} needs the name of the person who does it"));
    }
    short("by", by)
}

fn money(fen: i64, least: i64) -> Result<(), Refusal> {
    if (least..=FEN_MAX).contains(&fen) {
        return Ok(());
    }
    invalid(messages::claim_amount_invalid(least, FEN_MAX, fen))
}

fn told(facts: &[(String, String)], papers: &[String]) -> Result<(), Refusal> {
    if facts.len() > LIST_MAX || papers.len() > LIST_MAX {
        return invalid(format!("a step has {LIST_MAX} facts and {LIST_MAX} papers at most"));
    }
    for (name, value) in facts {
        short("the name of a fact", name)?;
        if name.len() + value.len() > FACT_BYTES_MAX {
            return invalid(format!("fact {name:?} is longer than {FACT_BYTES_MAX} bytes"));
        }
    }
    papers.iter().try_for_each(|paper| short("a paper", paper))
}
