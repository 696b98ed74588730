//! Answers by real policies, from facts that became known one after the other, and what was paid.

use claims::{
    Amount, Answer, Assessment, Assessor, Beside, Circumstances, Datum, Missing, Outcome, Payment,
    Question, Reason, Receivable, Terms, Verdict, Whereabouts,
};
use policies::{Date, Life, Month, Policy, Together, Told};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A fact of somebody, the day from which it holds and is known, and its value.
type Known = (String, Date, String, String);

#[derive(Clone, Default)]
pub(crate) struct PolicyBook {
    /// Every text that there was: the newest of an id answers.
    policies: Vec<(String, Arc<Policy>)>,
    facts: Vec<Known>,
    together: Together,
    /// By policy and resident, then by month.
    paid_fen: BTreeMap<[String; 2], BTreeMap<Month, i64>>,
    /// The day on which `r1` died.
    pub(crate) death: Option<Date>,
    pub(crate) two_people: bool,
    pub(crate) has_monthly_lists: bool,
}

impl PolicyBook {
    pub(crate) fn push(&mut self, text: &str) {
        let policy = Policy::parse(text).unwrap_or_else(|faults| panic!("{faults:#?}"));
        self.policies.push((digest_of(text), Arc::new(policy)));
        let is_newest = |(at, (_, policy)): &(usize, &(String, Arc<Policy>))| {
            self.policies[at + 1..].iter().all(|(_, later)| later.id != policy.id)
        };
        let newest = self.policies.iter().enumerate().filter(is_newest);
        self.together = Together::of(newest.map(|(_, (_, policy))| policy.as_ref()));
    }

    pub(crate) fn pay(&mut self, line: &Amount) {
        let months = self.paid_fen.entry([line.policy.clone(), line.resident.clone()]).or_default();
        *months.entry(line.month).or_default() += line.fen;
    }

    pub(crate) fn learn(&mut self, resident: &str, on: &str, name: &str, value: &str) {
        let on = Date::parse(on).unwrap();
        self.facts.push((resident.to_owned(), on, name.to_owned(), value.to_owned()));
    }

    fn find(&self, id: &str) -> Option<&(String, Arc<Policy>)> {
        self.policies.iter().rev().find(|(_, policy)| policy.id == id)
    }

    /// What counts on a day, the newest word of each fact last.
    fn inputs(&self, asked: &Question<'_>) -> Vec<(String, String)> {
        let known = self.facts.iter().filter(|(of, on, ..)| {
            of == asked.resident && *on <= asked.known_on && on.month() <= asked.month
        });
        let known = known.map(|(_, _, name, value)| (name.clone(), value.clone()));
        asked.told.iter().cloned().chain(known).collect()
    }
}

fn digest_of(text: &str) -> String {
    schema::hex::encode(&ledger::content_digest(text.as_bytes()))
}

fn told(policy: &Policy, inputs: &[(String, String)]) -> Told {
    let mut told = policy.nobody();
    for (name, value) in inputs {
        policy.tell(&mut told, name, value).unwrap();
    }
    told
}

fn answer(policy: &Policy, month: Month, known: Date, inputs: &[(String, String)]) -> Answer {
    let told = told(policy, inputs);
    let answer = policy.answer(month, known, &told.people());
    let mut reasons = Vec::new();
    for said in policy.explain(&answer, known, &told.people()) {
        let Some(holds) = said.strip_prefix("holds: ") else { continue };
        let (say, clause) = holds.split_once(" (clause ").unwrap();
        let clause = clause.split([';', ')']).next().unwrap().to_owned();
        reasons.push(Reason { clause, say: say.to_owned(), holds: true, by: String::new() });
    }
    let outcome = match answer.outcome {
        policies::Outcome::Full(due) => Outcome::Full { fen: due.to_whole().unwrap() },
        policies::Outcome::Partial(ways) => {
            let lacks = ways.into_iter().next().unwrap_or_default().into_iter();
            Outcome::Partial(lacks.map(|lack| Missing { fact: lack.fact, ask: lack.ask }).collect())
        }
        policies::Outcome::None(failures) => {
            reasons.extend(failures.into_iter().map(|failure| Reason {
                clause: failure.clause,
                say: failure.ground.to_string(),
                holds: false,
                by: failure.by.unwrap_or_default(),
            }));
            Outcome::None
        }
        policies::Outcome::NotInForce => panic!("nobody asks then"),
    };
    let datum = |(name, value): &(String, String)| Datum {
        fact: name.clone(),
        value: value.clone(),
        source: "公安".to_owned(),
        day: String::new(),
    };
    let data = inputs.iter().map(datum).collect();
    let document = policy.in_force(month, known).unwrap().basis().document.clone();
    Answer { outcome, reasons, data, document, beside: Vec::new() }
}

/// What is written down with a decision: the day of its knowledge, facts, and what else is given.
type Recorded = (i64, Vec<(String, String)>, Vec<Beside>);

impl Assessor for PolicyBook {
    fn terms(&self, policy: &str) -> Option<Terms> {
        let (_, policy) = self.find(policy)?;
        let (name, life) = (policy.name.zh.clone(), policy.life);
        Some(Terms { name, life, two_people: self.two_people })
    }

    fn verdict(&self, asked: &Question<'_>) -> Verdict {
        let Some((_, policy)) = self.find(asked.policy) else { return Verdict::None };
        let Some(in_force) = policy.in_force(asked.month, asked.known_on) else {
            return Verdict::None;
        };
        match in_force.verdict(&told(policy, &self.inputs(asked)).people()) {
            policies::Verdict::Full(due) => Verdict::Full(due.to_whole().unwrap()),
            policies::Verdict::Partial => Verdict::Partial,
            policies::Verdict::None => Verdict::None,
        }
    }

    fn assess(&self, asked: &Question<'_>) -> Option<Assessment> {
        let (digest, policy) = self.find(asked.policy)?;
        policy.in_force(asked.month, asked.known_on)?;
        let inputs = self.inputs(asked);
        let mut answer = answer(policy, asked.month, asked.known_on, &inputs);
        let named = asked.beside.iter().map(|other| {
            let (_, policy) = self.find(&other.policy).unwrap();
            Beside { policy: policy.name.zh.clone(), ..other.clone() }
        });
        answer.beside = named.collect();
        let recorded: Recorded = (asked.known_on.number(), inputs, answer.beside.clone());
        let inputs = serde_json::to_string(&recorded).unwrap();
        Some(Assessment { digest: digest.clone(), inputs, answer })
    }

    fn together(&self) -> Together {
        self.together.clone()
    }

    fn circumstances(&self) -> Option<&dyn Circumstances> {
        if self.has_monthly_lists { None } else { Some(self) }
    }

    fn assess_again(&self, digest: &str, month: Month, inputs: &str) -> Option<Answer> {
        let (_, policy) = self.policies.iter().find(|(known, _)| known == digest)?;
        let (known, inputs, beside): Recorded = serde_json::from_str(inputs).ok()?;
        let answer = answer(policy, month, Date::of_number(known)?, &inputs);
        Some(Answer { beside, ..answer })
    }
}

/// Everybody lives alone, and the bank pays every line at once.
impl Circumstances for PolicyBook {
    fn policy(&self, id: &str) -> Option<&Policy> {
        self.find(id).map(|(_, policy)| policy.as_ref())
    }

    fn group_of(&self, policy: &str) -> &[String] {
        self.together.group_of(policy).unwrap_or_default()
    }

    fn is_absent(&self, resident: &str, (life, month): (Life, Month)) -> bool {
        let whereabouts = self.whereabouts(resident);
        matches!(whereabouts, Whereabouts::Dead(day) if life.last_month(day.month()) < month)
    }

    fn whereabouts(&self, resident: &str) -> Whereabouts {
        self.death.filter(|_| resident == "r1").map_or(Whereabouts::Here, Whereabouts::Dead)
    }

    fn household_of(&self, _: &str, _: (Life, Month)) -> Option<&str> {
        None
    }

    fn members(&self, _: &str, _: (Life, Month)) -> Vec<&str> {
        Vec::new()
    }

    fn housemates<'a>(&'a self, resident: &'a str) -> Vec<&'a str> {
        vec![resident]
    }

    fn payments(&self, policy: &str, resident: &str) -> Vec<Payment> {
        let months = self.paid_fen.get(&[policy, resident].map(str::to_owned));
        let payment = |(&month, &paid_fen): (&Month, &i64)| Payment {
            month,
            paid_fen,
            sent_fen: 0,
            drafted_fen: 0,
            batch: month,
        };
        months.into_iter().flatten().map(payment).collect()
    }

    fn receivables(&self, _: &str, _: &str) -> Vec<Receivable> {
        Vec::new()
    }
}
