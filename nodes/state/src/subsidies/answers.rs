//! What policies say of people, as applications ask it. The same question has the same answer on every node,
//! and a recorded one is made again letter by letter.

use super::{help_of, money_of};
use claims::{
    Answer, Assessment, Assessor, Beside, Claims, Datum, Missing, Outcome, Part, Question, Reason,
    Terms, Verdict,
};
use entitlements::{Asked, Entitlements, Input, Of, Records};
use policies::{Date, Exact, Month, Policy, Rounding, Together};
use registers::Rows;
use serde::{Deserialize, Serialize};

/// Policies, and what is on record of people.
#[derive(Clone, Debug)]
pub struct Answers<'a> {
    pub(super) entitlements: &'a Entitlements,
    pub(super) claims: Claims,
    pub(super) payouts: &'a payouts::Payouts,
    pub(super) rows: &'a Rows,
    pub(super) now_us: i64,
}

/// What an answer is made of, as the ledger has it: with the policy's text and the month it is all.
#[derive(Serialize, Deserialize)]
struct Recorded {
    known_on: String,
    inputs: Vec<Input>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    beside: Vec<Beside>,
    /// The first month of each other amount of the decision, with its inputs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier: Vec<(String, Vec<Input>)>,
}

impl<'a> Answers<'a> {
    /// Hands over what is on record of people.
    pub fn with_records<T>(&self, work: impl FnOnce(&'a Entitlements, Records<'_>) -> T) -> T {
        self.with_records_of(None, work)
    }

    /// With a month, other help counts if it was awarded for that month.
    fn with_records_of<T>(
        &self,
        month: Option<Month>,
        work: impl FnOnce(&'a Entitlements, Records<'_>) -> T,
    ) -> T {
        let claims = &self.claims;
        let helped = |resident: &str| {
            let Some(month) = month.filter(|_| claims.is_dated()) else {
                return help_of(claims, resident);
            };
            let own = claims.ever_of(resident).filter(|it| claims.applicant(it, month) == resident);
            own.filter(|it| it.awarded(month) > 0).map(|it| it.policy.clone()).collect()
        };
        let money = |resident: &str, month, together: &Together| {
            let mut all = money_of(claims, resident, (month, together));
            let may_yield = |it: &Policy| {
                it.counts_as_income() == Some(true)
                    && (it.subject == policies::Subject::Household || !it.not_with().is_empty())
            };
            for it in &mut all {
                let when = || (month, Date::at(self.now_us, &claims.zone));
                if self.entitlements.policy(&it.policy).is_some_and(may_yield)
                    && claims.is_ruled_out([it.policy.as_str(), resident], when(), self)
                {
                    it.fen = 0;
                }
            }
            all
        };
        work(self.entitlements, Records { rows: self.rows, helped: &helped, money: &money })
    }

    /// What a policy says of somebody today, by what the registers know and the person tells.
    pub fn today(
        &self,
        (policy, resident): (&str, &str),
        told: &[(String, String)],
    ) -> Option<Assessment> {
        let known_on = Date::at(self.now_us, &self.claims.zone);
        let (month, beside) = (known_on.month(), &[][..]);
        self.assess(&Question {
            policy,
            resident,
            month,
            known_on,
            told,
            beside,
            own: policies::OwnGrant::default(),
        })
    }

    /// The calculations behind a recorded decision, that of its own month last. `policy` is the text that it names.
    pub fn workings(
        policy: &Policy,
        record: &ledger::BenefitRecord,
    ) -> Option<Vec<(Month, policies::Workings)>> {
        let Recorded { known_on, inputs, earlier, .. } =
            serde_json::from_str(&record.inputs).ok()?;
        let derive = |(month, inputs): (String, Vec<Input>)| {
            let month = Month::parse(&month)?;
            let version = policy.in_force(month, Date::parse(&known_on)?)?;
            let facts = entitlements::told(policy, &inputs).ok()?;
            Some((month, policies::Workings::of(version, &facts.people())))
        };
        earlier.into_iter().chain([(record.month.clone(), inputs)]).map(derive).collect()
    }

    /// Why the policy gave nothing in a recorded decision, in the order of its recorded reasons.
    pub fn grounds(
        policy: &Policy,
        record: &ledger::BenefitRecord,
    ) -> Option<Vec<policies::Ground>> {
        let Recorded { known_on, inputs, .. } = serde_json::from_str(&record.inputs).ok()?;
        let asked = (Month::parse(&record.month)?, Date::parse(&known_on)?);
        let answer = entitlements::answer_by(policy, asked, &inputs).ok()?;
        let policies::Outcome::None(failures) = answer.outcome else { return None };
        Some(failures.into_iter().map(|it| it.ground).collect())
    }

    /// How a resident matches every policy in force.
    pub fn of(&self, resident: &str) -> Result<Vec<entitlements::Due>, schema::Refusal> {
        self.with_records(|entitlements, records| entitlements.of(resident, self.now_us, records))
    }

    /// What the bank has paid too much for an application: a proposal to want it back.
    pub fn overpaid_fen(&self, claim: &str) -> i64 {
        if self.claims.is_dated() {
            return self.overpaid(claim).iter().map(|it| it.2).sum();
        }
        let (Some(claim), Some(drawn)) = (self.claims.get(claim), self.claims.drawn()) else {
            return 0;
        };
        let own =
            self.payouts.paid_to(&claim.resident).filter(|(policy, _)| *policy == claim.policy);
        let runs: Vec<payouts::PaidMonths> = own.flat_map(|(_, runs)| runs).copied().collect();
        let paid = |month: Month| {
            let month = month.to_string().parse().unwrap_or_default();
            let of =
                |run: &&payouts::PaidMonths| run.from <= month && month < run.from.plus(run.months);
            runs.iter().filter(of).map(|run| run.fen).sum::<i64>()
        };
        let over = self.claims.overpaid(claim, drawn).into_iter();
        let over: i64 = over.map(|each| (paid(each.month) - each.due_fen).max(0)).sum();
        (over - claim.recovered_fen).max(0)
    }

    /// The same by month and recipient.
    pub fn overpaid(&self, claim: &str) -> Vec<(Month, String, i64)> {
        let today = Date::at(self.now_us, &self.claims.zone);
        self.claims.get(claim).map_or_default(|it| self.claims.recoverable(it, today, self))
    }

    fn answered(&self, asked: &Question<'_>) -> Option<entitlements::Answered> {
        let &Question { policy, resident, month, known_on, told, own, .. } = asked;
        let asked = Asked { policy, resident, month, known_on, told, own };
        self.with_records_of(Some(month), |entitlements, records| {
            entitlements.answer(&asked, records)
        })
        .ok()
    }
}

impl Assessor for Answers<'_> {
    fn terms(&self, policy: &str) -> Option<Terms> {
        let of = |policy: &Policy| {
            let (name, life) = (policy.name.zh.clone(), policy.life);
            Terms { name, life, two_people: policy.two_people }
        };
        if let Some(policy) = self.entitlements.policy(policy) {
            return Some(of(policy));
        }
        // Grants go on after their policy was withdrawn: deaths end them, and objections are answered.
        let texts = self.entitlements.texts();
        let known = texts.iter().filter(|text| text.policy_id == policy);
        let newest = known.max_by_key(|text| text.seq)?;
        Policy::parse(texts.text(&newest.digest)?).ok().as_ref().map(of)
    }

    fn verdict(&self, asked: &Question<'_>) -> Verdict {
        let &Question { policy, resident, month, known_on, told, own, .. } = asked;
        let asked = Asked { policy, resident, month, known_on, told, own };
        let has_expired = || {
            let text = self.entitlements.policy(policy);
            text.is_some_and(|it| {
                it.in_force(month, known_on).or(it.in_force(known_on.month(), known_on)).is_none()
            })
        };
        match self.with_records_of(Some(month), |entitlements, records| {
            entitlements.verdict(&asked, records)
        }) {
            Some(policies::Verdict::Full(due)) => Verdict::Full(fen(due)),
            Some(policies::Verdict::Partial) => Verdict::Partial,
            // A withdrawn text or row, or a text that begins later, says nothing about the past.
            None if self.claims.is_dated() && month < known_on.month() && !has_expired() => {
                Verdict::Partial
            }
            Some(policies::Verdict::None) | None => Verdict::None,
        }
    }

    fn assess(&self, asked: &Question<'_>) -> Option<Assessment> {
        let answered = self.answered(asked)?;
        let policy = self.entitlements.policy(asked.policy)?;
        // By their names: a policy that is called otherwise later was called so then.
        let beside = asked.beside.iter().map(|other| {
            let name = self.entitlements.policy(&other.policy).map(|policy| policy.name.zh.clone());
            Beside { policy: name.unwrap_or_else(|| other.policy.clone()), ..other.clone() }
        });
        let (known_on, beside) = (asked.known_on, beside.collect());
        let (day, inputs) = (known_on.to_string(), answered.inputs);
        let recorded = Recorded { known_on: day, inputs, beside, earlier: Vec::new() };
        let answer = written(policy, known_on, &answered.answer, &recorded)?;
        // Plain data with text keys: writing it into memory cannot fail.
        let inputs = serde_json::to_string(&recorded).unwrap_or_default();
        Some(Assessment { digest: answered.digest, inputs, answer })
    }

    fn with_earlier(&self, assessment: Assessment, earlier: &[(Month, Assessment)]) -> Assessment {
        let read = |it: &Assessment| serde_json::from_str::<Recorded>(&it.inputs).ok();
        let Some(mut recorded) = read(&assessment) else { return assessment };
        recorded.earlier = earlier
            .iter()
            .filter_map(|(month, it)| Some((month.to_string(), read(it)?.inputs)))
            .collect();
        Assessment { inputs: serde_json::to_string(&recorded).unwrap_or_default(), ..assessment }
    }

    fn assess_again(&self, digest: &str, month: Month, inputs: &str) -> Option<Answer> {
        let recorded: Recorded = serde_json::from_str(inputs).ok()?;
        let known_on = Date::parse(&recorded.known_on)?;
        let asked = (month, known_on);
        let answer = self.entitlements.answer_again(digest, asked, &recorded.inputs).ok()?;
        let policy = Policy::parse(self.entitlements.texts().text(digest)?).ok()?;
        written(&policy, known_on, &answer, &recorded)
    }

    fn circumstances(&self) -> Option<&dyn claims::Circumstances> {
        if self.claims.is_dated() { Some(self) } else { None }
    }

    fn together(&self) -> Together {
        let mut together = self.entitlements.together();
        if !self.claims.old_rules.ignores_corrections {
            together.groups.clone_from(&self.entitlements.groups(true).groups);
        }
        together
    }
}

/// What is paid is whole fen.
fn fen(due: Exact) -> i64 {
    due.rounded(Rounding::Nearest, Exact::ONE).and_then(Exact::to_whole).unwrap_or(0)
}

/// A missing fact as it has to be declared. Older records do not have the members' keys.
fn missing_name(lack: &policies::Lack, inputs: &[Input]) -> String {
    let of = lack.member.map(|member| Of::Member(member as u32));
    let key =
        inputs.iter().find(|it| Some(it.of) == of && it.name.is_empty() && !it.value.is_empty());
    key.map_or_else(|| lack.fact.clone(), |key| format!("{}@{}", lack.fact, key.value))
}

fn outcome_of(answer: &policies::Answer, inputs: &[Input]) -> Outcome {
    match &answer.outcome {
        policies::Outcome::Full(due) => Outcome::Full { fen: fen(*due) },
        policies::Outcome::Partial(ways) => {
            let missing = ways.first().into_iter().flatten();
            let missing = missing.map(|lack| Missing {
                fact: missing_name(lack, inputs),
                ask: lack
                    .ask
                    .iter()
                    .map(|who| schema::dictionary::office(who).to_owned())
                    .collect(),
            });
            Outcome::Partial(missing.collect())
        }
        policies::Outcome::None(_) | policies::Outcome::NotInForce => Outcome::None,
    }
}

/// The answer in the words of the policy; nothing where none of its versions governs the month.
fn written(
    policy: &Policy,
    known_on: Date,
    answer: &policies::Answer,
    Recorded { inputs, beside, .. }: &Recorded,
) -> Option<Answer> {
    let in_force = policy.in_force(answer.month, known_on)?;
    let outcome = outcome_of(answer, inputs);
    let failures = match &answer.outcome {
        policies::Outcome::None(failures) => failures.as_slice(),
        _ => &[],
    };
    let failed = failures.iter().map(|failure| Reason {
        clause: failure.clause.clone(),
        say: failure.ground.to_string(),
        holds: false,
        by: failure.by.clone().unwrap_or_default(),
    });
    let mut reasons: Vec<Reason> = failed.collect();
    // While something is missing nobody knows which needs hold.
    if !matches!(outcome, Outcome::Partial(_)) {
        let fails = |say: &str| failures.iter().any(|failure| failure.ground.to_string() == say);
        let held = in_force.needs().filter(|(_, say)| !fails(say));
        reasons.extend(held.map(|(clause, say)| Reason {
            clause: clause.to_owned(),
            say: say.to_owned(),
            holds: true,
            by: String::new(),
        }));
    }
    let is_known = |input: &&Input| match input.of {
        Of::Person => !input.source.is_empty(),
        of => of == Of::Income,
    };
    let data = inputs.iter().filter(is_known).map(|input| Datum {
        fact: if input.of == Of::Income {
            format!("其中{}", input.name)
        } else {
            input.name.clone()
        },
        value: input.value.clone(),
        source: schema::dictionary::office(&input.source).to_owned(),
        day: input.day.clone(),
    });
    let document = in_force.basis().document.clone();
    Some(Answer { outcome, reasons, data: data.collect(), document, beside: beside.clone() })
}

/// What is due, as payouts take it; nothing for months that they do not have.
pub(super) fn payout(due: &claims::Due<'_>) -> Option<payouts::Due> {
    let month = due.month.to_string().parse().ok()?;
    let part = match due.part {
        Part::Regular => payouts::Part::Regular,
        Part::Arrears(late) => payouts::Part::Arrears(late),
        Part::Correction(late) => payouts::Part::Correction(late),
    };
    Some(payouts::Due {
        policy: due.policy.to_owned(),
        resident: due.resident.to_owned(),
        month,
        part,
        fen: due.fen,
        claim: due.claim.to_owned(),
    })
}
