//! Which steps need a second person. A step is tried on a copy and judged by what it does to the months, so the rule
//! is the same for every command.

use super::{AUTOMATIC, Clerk, Dossier, Progress, Proposal, TAKE_OVER, cannot, unrecorded};
use crate::assessor::Verdict;
use crate::claim::{Claim, State};
use crate::desk::MACHINE;
use crate::messages;
use crate::owed::{Ground, MonthDue};
use crate::room::Claims;
use crate::step::{ClaimStep, Grant, Said};
use policies::{Month, Policy};
use schema::money::chinese_yuan;
use schema::{Refusal, Text, same_account, same_person};

/// How far ahead months are evaluated.
const AHEAD_MONTHS: i32 = 24;

struct Concern {
    text: Text,
    /// Without sign-in, the clerk who took the application counts as the first person.
    clerk_counts: bool,
}

/// Stops and holds protect money and can be undone, so they never wait.
pub(super) fn may_concern(step: &ClaimStep) -> bool {
    use ClaimStep as S;
    match step {
        S::Grant(..)
        | S::GrantFrom(..)
        | S::Refuse(_)
        | S::Change(..)
        | S::Recalculate(_)
        | S::Annul(_)
        | S::Answer(..) => true,
        S::Open(_)
        | S::Add(..)
        | S::Deliver(..)
        | S::Object(_)
        | S::Hold(..)
        | S::Resume(_)
        | S::Stop(..)
        | S::Died(..)
        | S::Lives(_)
        | S::Recover(..)
        | S::Applicant(..) => false,
    }
}

fn are_two(one: &str, other: &str) -> bool {
    !same_person(one, other) && !same_account(one, other)
}

fn with_said(step: &ClaimStep, said: Said) -> ClaimStep {
    use ClaimStep as S;
    let mut step = step.clone();
    if let S::Grant(it, _)
    | S::GrantFrom(it, ..)
    | S::Refuse(it)
    | S::Change(it, ..)
    | S::Recalculate(it)
    | S::Annul(it)
    | S::Answer(it, _) = &mut step
    {
        *it = said;
    }
    step
}

/// Carries a step out, proposes it, or confirms another person's proposal of the same.
pub(super) fn decide(
    clerk: &mut Clerk<'_, '_>,
    step: &ClaimStep,
    is_unsigned: bool,
) -> Result<Progress, Refusal> {
    step.check()?;
    let Some(said) = step.said().filter(|_| may_concern(step)) else {
        return clerk.step(step).map(|_| Progress::Done);
    };
    let (claim, mut dossier, policy) = clerk.find(&said.claim)?;
    let concern = concern(clerk, step, (&claim, &dossier, policy))?;
    let open = dossier.open_proposal(&claim);
    let is_same = open.is_some_and(|it| with_said(&it.step, said.clone()) == *step);
    let is_others = open.is_some_and(|it| are_two(&it.said().by, &said.by));
    if is_same && is_others {
        return confirm(clerk, said, None);
    }
    let has_clerk = is_unsigned
        && claim.written_by.first().is_some_and(|it| it != MACHINE && are_two(it, &said.by));
    let Some(Concern { text, .. }) = concern.filter(|it| !(it.clerk_counts && has_clerk)) else {
        return clerk.step(step).map(|_| Progress::Done);
    };
    if let Some(open) = open {
        if is_same && open.concern == text {
            return Ok(Progress::Proposed(text));
        }
        if is_others || open.step.as_str() != step.as_str() {
            return cannot(messages::claim_has_proposal(&claim.id));
        }
    }
    let proposal = Proposal {
        number: clerk.desk.books.ledger.restores.next_number(claim.steps),
        step: step.clone(),
        concern: text.clone(),
        state: claim.state,
    };
    let description = proposal.text();
    dossier.proposal = Some(proposal);
    clerk.claims.dossiers.put(&claim.id, dossier);
    clerk.note(claim, ["propose", &said.by, &description]);
    Ok(Progress::Proposed(text))
}

pub(super) fn confirm(
    clerk: &mut Clerk<'_, '_>,
    said: &Said,
    number: Option<u32>,
) -> Result<Progress, Refusal> {
    said.check("confirm", false)?;
    let (claim, dossier, policy) = clerk.find(&said.claim)?;
    let Some(proposal) = dossier.open_proposal(&claim) else {
        return cannot(messages::claim_without_proposal(&claim.id));
    };
    if number.is_some_and(|it| it != proposal.number) {
        return cannot(messages::proposal_replaced(proposal.text()));
    }
    let first = proposal.said();
    if !are_two(&first.by, &said.by) {
        return cannot(messages::second_confirmer_required(&first.by));
    }
    if let Some(now) = concern(clerk, &proposal.step, (&claim, &dossier, policy))?
        .filter(|it| it.text != proposal.concern)
    {
        return cannot(messages::proposal_outdated(now.text, "reject it, and propose anew"));
    }
    // The ledger has one actor, so the reason names the second.
    let reason = format!("{}（复审人：{}）", first.reason, said.by);
    let claim = clerk.step(&with_said(&proposal.step, Said { reason, ..first }))?;
    clerk
        .claims
        .dossiers
        .put(&claim.id, Dossier { proposal: None, confirmed_by: said.by.clone(), ..dossier });
    clerk.note(claim, ["confirm", &said.by, &said.reason]);
    Ok(Progress::Done)
}

/// Why a step needs a second person. Refuses one that could not be carried out.
fn concern(
    clerk: &Clerk<'_, '_>,
    step: &ClaimStep,
    case: (&Claim, &Dossier, &Policy),
) -> Result<Option<Concern>, Refusal> {
    let ((claim, _, policy), desk) = (case, &clerk.desk);
    let (now, ceiling) = (desk.today.month(), policy.procedure.ceiling_fen);
    let mut concerns = Vec::from_iter(of_procedure(clerk, step, case)?);
    let follows_policy = matches!(
        step,
        ClaimStep::Grant(_, Grant { fen: None, .. })
            | ClaimStep::GrantFrom(_, Grant { fen: None, .. }, _)
            | ClaimStep::Recalculate(_)
    );
    if follows_policy && ceiling.is_none() && concerns.is_empty() {
        return Ok(None);
    }
    let mut copy = Claims::clone(clerk.claims);
    let tried = unrecorded(|books| copy.step(desk.at, step, desk.assessor, books))?;
    let through = match step {
        ClaimStep::Recalculate(_) => claim.paid_through(now.plus(1)),
        ClaimStep::Change(_, from, _) => from.plus(if claim.is_yearly() { 11 } else { 0 }),
        _ => tried.first_month().unwrap_or(now),
    };
    // An amount that a person sets outlasts the period of the fact that supports it.
    let is_set = !follows_policy && !matches!(step, ClaimStep::Annul(_) | ClaimStep::Answer(..));
    let ends = policies::declared::ends(&claim.facts).filter(|_| is_set);
    let through =
        ends.map(|it| it.plus(1)).fold(through, Month::max).clamp(now, now.plus(AHEAD_MONTHS));
    let before = clerk.claims.months(claim, through, desk.today, desk.assessor);
    let after = copy.months(&tried, through, desk.today, desk.assessor);
    let first = if let ClaimStep::Change(_, from, _) = step { Some(*from) } else { None };
    let found = after.iter().filter(|it| Some(it.month) >= first).filter_map(|it| {
        let was = before.binary_search_by_key(&it.month, |it| it.month).ok().map(|at| &before[at]);
        of_month((was.filter(|it| runs(it)), it), ceiling, follows_policy)
    });
    concerns.extend(found.rev().max_by_key(|(gap, it)| (!it.clerk_counts, *gap)).map(|it| it.1));
    if let ClaimStep::Change(_, from, fen) = step
        && !after.iter().any(|it| it.month >= *from && runs(it))
        && *fen > claim.rate(*from)
    {
        concerns.push(Concern {
            text: messages::policy_amount_unknown_for(*from),
            clerk_counts: false,
        });
    }
    Ok(concerns.into_iter().reduce(|one, other| Concern {
        text: Text::join([one.text, other.text], "; "),
        clerk_counts: one.clerk_counts && other.clerk_counts,
    }))
}

fn of_procedure(
    clerk: &Clerk<'_, '_>,
    step: &ClaimStep,
    (claim, dossier, policy): (&Claim, &Dossier, &Policy),
) -> Result<Option<Concern>, Refusal> {
    let (desk, is_refusal) = (&clerk.desk, matches!(step, ClaimStep::Refuse(_)));
    let decides = is_refusal || matches!(step, ClaimStep::Grant(..) | ClaimStep::GrantFrom(..));
    let Some(said) = step.said().filter(|_| decides && claim.state == State::Waiting) else {
        return Ok(None);
    };
    let is_bulk = [AUTOMATIC, TAKE_OVER].contains(&claim.channel.as_str())
        && claim.written_by.first().is_some_and(|it| it == MACHINE);
    let is_writer = claim.written_by.iter().any(|it| same_person(it, &said.by));
    let text = match (step, dossier.obstacle(&policy.procedure, desk.today)) {
        (ClaimStep::Grant(..), _) if is_bulk && claim.channel == TAKE_OVER => {
            return cannot(messages::claim_is_take_over(&claim.id));
        }
        (ClaimStep::Grant(..), Some(obstacle)) => {
            return cannot(messages::claim_waits(&claim.id, obstacle));
        }
        (ClaimStep::GrantFrom(..), Some(obstacle)) => messages::taken_over_without(obstacle),
        (ClaimStep::GrantFrom(_, _, from), _) if *from < desk.list => {
            messages::taken_over_with_arrears(*from)
        }
        _ if policy.two_people && (is_writer || is_bulk) => messages::policy_wants_two_people(),
        _ if is_refusal => {
            let assessed = clerk.claims.assess(claim, desk.list, desk.today, desk.assessor);
            let Some(Verdict::Full(fen @ 1..)) = assessed.map(|it| it.answer.verdict()) else {
                return Ok(None);
            };
            return Ok(Some(Concern {
                text: messages::policy_gives(chinese_yuan(fen)),
                clerk_counts: true,
            }));
        }
        _ if dossier.challenges.iter().any(|it| it.is_right == Some(true)) => {
            messages::challenge_was_right()
        }
        _ => return Ok(None),
    };
    Ok(Some(Concern { text, clerk_counts: false }))
}

fn runs(month: &MonthDue) -> bool {
    !matches!(month.ground, Ground::Stopped | Ground::Gone)
}

/// With the amount in question, by which the worst month is chosen.
fn of_month(
    (before, after): (Option<&MonthDue>, &MonthDue),
    ceiling: Option<i64>,
    follows_policy: bool,
) -> Option<(i64, Concern)> {
    // An amount that another benefit displaces today is paid once that ends.
    let amount = |it: &MonthDue| it.due_fen.max(it.awarded_fen);
    let (fen, month) = (amount(after), after.month);
    if !runs(after) || before.is_some_and(|it| (amount(it), it.ground) == (fen, after.ground)) {
        return None;
    }
    let is_raise = before.is_some_and(|it| amount(it) < fen);
    let gap = if follows_policy { 0 } else { fen - after.policy_fen.unwrap_or(0) };
    let exceeded = ceiling.filter(|it| fen > *it && (is_raise || before.is_none()));
    let policy = (gap != 0).then(|| match after.policy_fen {
        Some(gives) => messages::policy_gives(chinese_yuan(gives)),
        None => messages::policy_amount_unknown(),
    });
    let causes =
        policy.into_iter().chain(exceeded.map(|it| messages::policy_ceiling(chinese_yuan(it))));
    let text =
        messages::amount_departs(chinese_yuan(fen), month, causes.reduce(messages::both_concerns)?);
    let is_more = is_raise
        || exceeded.is_some()
        || (gap > 0 && after.policy_fen.is_some() && before.is_none());
    let concern = Concern { text, clerk_counts: !is_more };
    Some((gap.abs().max(exceeded.map_or(0, |it| fen - it)), concern))
}

impl Proposal {
    fn said(&self) -> Said {
        self.step.said().cloned().unwrap_or_default()
    }

    pub fn proposer(&self) -> &str {
        self.step.said().map_or("", |it| &it.by)
    }

    /// Who proposes what, why it waits, and their reason.
    pub fn text(&self) -> Text {
        let grant = |it: &Grant, from: Option<Month>| {
            let amount =
                it.fen.map_or_else(messages::amount_by_policy, |fen| chinese_yuan(fen).into());
            let text =
                from.into_iter().fold(messages::proposed_grant(amount), messages::proposed_from);
            it.until.into_iter().fold(text, messages::proposed_until)
        };
        let step = match &self.step {
            ClaimStep::Grant(_, it) => grant(it, None),
            ClaimStep::GrantFrom(_, it, from) => grant(it, Some(*from)),
            ClaimStep::Change(_, from, fen) => messages::proposed_change(chinese_yuan(*fen), *from),
            ClaimStep::Refuse(_) => messages::proposed_refusal(),
            ClaimStep::Answer(..) => messages::proposed_overturn(),
            ClaimStep::Annul(_) => messages::proposed_annulment(),
            ClaimStep::Recalculate(_) => messages::proposed_recalculation(),
            other => other.as_str().into(),
        };
        let Said { by, reason, .. } = self.said();
        messages::claim_proposal(self.number, by, step, &self.concern, reason)
    }
}
