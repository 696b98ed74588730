//! The office's procedure around decisions: steps, documents, checks and the second person.

mod dossier;
mod notes;
mod posting;
mod second_person;

pub use dossier::{Challenge, Document, Dossier, Dossiers, Proposal, Signature};
pub use notes::Note;
pub use posting::{Posted, posting};

use crate::assessor::Assessor;
use crate::claim::{Claim, State};
use crate::desk::{Books, Desk, Line, MACHINE};
use crate::messages;
use crate::room::Claims;
use crate::step::{Application, ClaimStep, Grant, Said};
use crate::stored;
use policies::{Date, Month, Policy};
use schema::{At, Changes, Refusal, Text};
use serde::{Deserialize, Serialize};

/// How long ago an application that is entered today may have been made.
const BACKDATED_DAYS_MAX: i32 = 366;
/// The channels of grants without an application: to all who are entitled, and taken over from a table.
const AUTOMATIC: &str = "automatic";
const TAKE_OVER: &str = "take_over";

/// Stored by position: new ones go last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CaseStep {
    Claim(ClaimStep),
    /// The same in a cluster without sign-in.
    Unsigned(ClaimStep),
    /// An application that was made on an earlier day.
    OpenOn(Application, #[serde(with = "stored::date")] Date),
    /// Opens an application and grants it, as far as the procedure allows.
    Enrol(Application, Box<ClaimStep>),
    Confirm(Said),
    /// Confirms only the proposal with this number.
    ConfirmNumber(Said, u32),
    /// With the day on which it happened, if that is not today.
    Note(Said, Note, #[serde(with = "stored::some_date")] Option<Date>),
}

/// Where a claim stands after a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Progress {
    Done,
    /// Why it needs a second person.
    Proposed(Text),
    /// What has to happen before the grant.
    Waiting(Text),
}

impl CaseStep {
    /// A grant without an application. With `from`, another system has paid the months before.
    pub fn enrol(
        [policy, resident]: [&str; 2],
        [by, reason]: [&str; 2],
        facts: Vec<(String, String)>,
        (grant, from): (Grant, Option<Month>),
    ) -> Self {
        let said = Said {
            claim: format!("{policy}.{resident}"),
            by: by.to_owned(),
            reason: reason.to_owned(),
        };
        let application = Application {
            claim: said.claim.clone(),
            resident: resident.to_owned(),
            policy: policy.to_owned(),
            channel: from.map_or(AUTOMATIC, |_| TAKE_OVER).to_owned(),
            by: MACHINE.to_owned(),
            facts,
            papers: Vec::new(),
        };
        let grant = match from {
            Some(from) => ClaimStep::GrantFrom(said, grant, from),
            None => ClaimStep::Grant(said, grant),
        };
        Self::Enrol(application, Box::new(grant))
    }

    pub fn claim(&self) -> &str {
        match self {
            Self::Claim(step) | Self::Unsigned(step) => step.claim(),
            Self::OpenOn(it, _) | Self::Enrol(it, _) => &it.claim,
            Self::Confirm(it) | Self::ConfirmNumber(it, _) | Self::Note(it, ..) => &it.claim,
        }
    }

    /// The application that it opens.
    pub fn application(&self) -> Option<&Application> {
        match self {
            Self::Claim(ClaimStep::Open(it))
            | Self::Unsigned(ClaimStep::Open(it))
            | Self::OpenOn(it, _)
            | Self::Enrol(it, _) => Some(it),
            _ => None,
        }
    }

    /// The step itself, if the procedure never stands in its way.
    pub fn unconditional(&self) -> Option<&ClaimStep> {
        let (Self::Claim(step) | Self::Unsigned(step)) = self else { return None };
        (!second_person::may_concern(step)).then_some(step)
    }

    /// A step that is refused changes nothing.
    pub fn carry_out(
        &self,
        claims: &mut Claims,
        at: At,
        assessor: &dyn Assessor,
        books: &mut Books<'_>,
    ) -> Result<Progress, Refusal> {
        if matches!(self, Self::Enrol(..)) {
            self.rehearse(&mut claims.clone(), at, assessor)?;
        }
        self.dispatch(&mut Clerk::new(claims, at, assessor, books))
    }

    /// The same for a copy of the claims, without ledger and history.
    pub fn rehearse(
        &self,
        claims: &mut Claims,
        at: At,
        assessor: &dyn Assessor,
    ) -> Result<Progress, Refusal> {
        let mut copy = claims.clone();
        let progress =
            unrecorded(|books| self.dispatch(&mut Clerk::new(&mut copy, at, assessor, books)))?;
        *claims = copy;
        Ok(progress)
    }

    fn dispatch(&self, clerk: &mut Clerk<'_, '_>) -> Result<Progress, Refusal> {
        match self {
            Self::Claim(step) => second_person::decide(clerk, step, false),
            Self::Unsigned(step) => second_person::decide(clerk, step, true),
            Self::OpenOn(application, day) => clerk.open_on(application, *day),
            Self::Enrol(application, grant) => clerk.enrol(application, grant),
            Self::Confirm(said) => second_person::confirm(clerk, said, None),
            Self::ConfirmNumber(said, number) => second_person::confirm(clerk, said, Some(*number)),
            Self::Note(said, note, day) => notes::record(clerk, said, note, *day),
        }
    }
}

/// A copy of the claims in which a waiting application is granted by the policy, whoever would have to confirm that.
pub fn with_grant(claims: &Claims, id: &str, at: At, assessor: &dyn Assessor) -> Option<Claims> {
    claims.get(id).filter(|it| it.state == State::Waiting)?;
    let said =
        Said { claim: id.to_owned(), by: "preview".to_owned(), reason: "preview".to_owned() };
    let (mut copy, step) = (claims.clone(), ClaimStep::Grant(said, Grant::default()));
    unrecorded(|books| copy.step(at, &step, assessor, books)).ok()?;
    Some(copy)
}

fn unrecorded<T>(work: impl FnOnce(&mut Books<'_>) -> T) -> T {
    work(&mut Books { ledger: &mut ledger::Ledger::default(), changes: &mut Changes::default() })
}

fn cannot<T>(message: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::precondition(message))
}

/// What a step works with.
struct Clerk<'a, 'b> {
    claims: &'a mut Claims,
    desk: Desk<'a, 'b>,
}

impl<'a, 'b> Clerk<'a, 'b> {
    fn new(
        claims: &'a mut Claims,
        at: At,
        assessor: &'a dyn Assessor,
        books: &'a mut Books<'b>,
    ) -> Self {
        let today = Date::at(at.time_us, &claims.zone);
        Self {
            claims,
            desk: Desk { at, today, list: today.month(), assessor, books, beside: Vec::new() },
        }
    }

    fn find(&self, id: &str) -> Result<(Claim, Dossier, &'a Policy), Refusal> {
        let claim =
            self.claims.get(id).ok_or_else(|| Refusal::not_found(messages::claim_not_found(id)))?;
        let assessor: &'a dyn Assessor = self.desk.assessor;
        let policy = assessor.circumstances().and_then(|it| it.policy(&claim.policy));
        let policy =
            policy.ok_or_else(|| Refusal::not_found(format!("no policy {:?}", claim.policy)))?;
        Ok((claim.clone(), self.claims.dossier(id).clone(), policy))
    }

    fn step(&mut self, step: &ClaimStep) -> Result<Claim, Refusal> {
        self.claims.step(self.desk.at, step, self.desk.assessor, self.desk.books)
    }

    /// Stores a claim with one more line of history.
    fn note(&mut self, mut claim: Claim, [step, actor, reason]: [&str; 3]) {
        let from = claim.word(self.desk.list);
        let line = Line { step, from, actor, reason, facts: &[], papers: &[], decision: "" };
        self.desk.note(&mut claim, &line);
        self.claims.keep(claim);
    }

    fn open_on(&mut self, application: &Application, day: Date) -> Result<Progress, Refusal> {
        if !(0..=BACKDATED_DAYS_MAX).contains(&(self.desk.today.days() - day.days())) {
            return Err(Refusal::invalid(messages::claim_day_invalid(BACKDATED_DAYS_MAX, day)));
        }
        if let Some(known) = self.claims.get(&application.claim).filter(|it| it.applied != day) {
            return cannot(format!("application {} was made on {}", known.id, known.applied));
        }
        let claim = self.step(&ClaimStep::Open(application.clone()))?;
        if claim.applied != day {
            self.note(
                Claim { applied: day, ..claim },
                ["applied", &application.by, &day.to_string()],
            );
        }
        Ok(Progress::Done)
    }

    fn enrol(&mut self, application: &Application, grant: &ClaimStep) -> Result<Progress, Refusal> {
        grant.check()?;
        let claim = self.step(&ClaimStep::Open(application.clone()))?;
        let (_, dossier, policy) = self.find(&claim.id)?;
        // What a person has refused or stopped, or what was paid once, does not come back in bulk.
        let facts = self
            .desk
            .assessor
            .circumstances()
            .filter(|_| policy.subject == policies::Subject::Household);
        let when = (policy.life, self.desk.list);
        let members =
            facts.and_then(|it| Some(it.members(it.household_of(&claim.resident, when)?, when)));
        let people = members.into_iter().flatten().chain([claim.resident.as_str()]);
        let is_resumed = |it: &Claim| {
            it.id == claim.id && it.state == State::Waiting && it.channel == application.channel
        };
        let other = people
            .flat_map(|it| self.claims.of(it))
            .find(|it| it.policy == claim.policy && !is_resumed(it));
        if let Some(it) = other {
            let state = messages::claim_state(it.word(self.desk.list));
            return cannot(messages::claim_exists(&it.resident, &it.id, state));
        }
        match dossier.obstacle(&policy.procedure, self.desk.today) {
            Some(obstacle) if matches!(grant, ClaimStep::Grant(..)) => {
                Ok(Progress::Waiting(obstacle))
            }
            _ => second_person::decide(self, grant, false),
        }
    }
}
