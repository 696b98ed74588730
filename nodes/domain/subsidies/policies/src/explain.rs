//! An answer in plain sentences: those of the file, with clause, values and rounding.

use crate::answer::{Answer, Failure, Lack, Outcome};
use crate::date::Date;
use crate::language::evaluate::{Scope, Truth, row_of};
use crate::language::tree::{Id, Node};
use crate::people::{Given, People};
use crate::policy::Policy;
use crate::verdict::InForce;

impl Policy {
    /// An answer and its reasons, a sentence each.
    pub fn explain(&self, answer: &Answer, known: Date, people: &People<'_>) -> Vec<String> {
        let head = format!("{} {}", self.name.zh, answer.month);
        let Some(asked) = self.in_force(answer.month, known) else {
            let none = format!("{head}: no version of the policy governs this month");
            return std::iter::once(none).chain(changes(answer)).collect();
        };
        let mut said = match &answer.outcome {
            Outcome::Full(due) => vec![format!("{head}: {}", asked.money(*due))],
            Outcome::Partial(ways) => missing(&head, ways),
            Outcome::None(failures) => {
                let failures = failures.iter().map(failure);
                std::iter::once(format!("{head}: nothing is due")).chain(failures).collect()
            }
            Outcome::NotInForce => Vec::new(),
        };
        said.extend(asked.reasons(people));
        said.extend(changes(answer));
        said.push(format!("by {}", asked.basis().document));
        said
    }
}

fn changes(answer: &Answer) -> Option<String> {
    answer.next_date.map(|date| format!("time alone changes this on {date}"))
}

fn missing(head: &str, ways: &[Vec<Lack>]) -> Vec<String> {
    let Some(shortest) = ways.first().filter(|way| !way.is_empty()) else {
        return vec![format!("{head}: open, the calculation has no result")];
    };
    let mut said = vec![format!("{head}: open, facts are missing: {}", shortest.len())];
    said.extend(shortest.iter().map(|lack| {
        let of = lack.member.map_or_default(|member| format!(" of member {member}"));
        let ask = if lack.ask.is_empty() {
            String::new()
        } else {
            format!("; ask {}", lack.ask.join(" or "))
        };
        format!("missing: {}{of} ({}{ask})", lack.fact, lack.why)
    }));
    for other in &ways[1..] {
        let facts: Vec<&str> = other.iter().map(|lack| lack.fact.as_str()).collect();
        said.push(format!("or instead: {}", facts.join(", ")));
    }
    said
}

fn failure(failure: &Failure) -> String {
    let mut said = format!("fails: {}", failure.ground);
    if !failure.clause.is_empty() {
        said = format!("{said} (clause {})", failure.clause);
    }
    if let Some(by) = &failure.by {
        said = format!("{said}, by {by}");
    }
    if let Some(date) = failure.holds_from {
        said = format!("{said}; holds from {date}");
    }
    said
}

impl<'a> InForce<'a> {
    /// The needs that hold, and how the amount came about.
    fn reasons(&self, people: &People<'a>) -> Vec<String> {
        let scope = self.scope(people);
        let needs = self.version.needs.iter();
        let needs = needs.filter(|need| scope.truth(need.holds) == Truth::Yes).map(|need| {
            let values = self.values(&scope, &[need.holds]);
            format!("holds: {} (clause {}{values})", need.say, need.clause)
        });
        let mut said: Vec<String> = needs.collect();
        // Who is refused is not told what others get.
        if self.version.needs.iter().any(|need| scope.truth(need.holds) == Truth::No) {
            return said;
        }
        for amount in &self.version.amounts {
            let applies = amount.applies.is_none_or(|applies| scope.truth(applies) == Truth::Yes);
            let Some(value) = scope.number(amount.gives).filter(|_| applies) else { continue };
            let roots: Vec<Id> = amount.applies.into_iter().chain([amount.gives]).collect();
            let values = self.values(&scope, &roots);
            let say = if amount.say.is_empty() { "amount" } else { &amount.say };
            said.push(format!("{say}: {} (clause {}{values})", self.money(value), amount.clause));
            self.roundings(&scope, amount.gives, &mut said);
        }
        said
    }

    /// The facts that nodes read, with their values.
    fn values(&self, scope: &Scope<'a>, roots: &[Id]) -> String {
        let mut read = Vec::new();
        for root in roots {
            self.own_facts(*root, &mut read);
        }
        let facts = &self.policy.facts;
        let values = read.into_iter().filter_map(|at| match scope.people.own.get(at) {
            Some(Given::Value(value)) => {
                let fact = &facts.own[at];
                let value = facts.text(fact.kind, crate::Exact::whole((*value).into()));
                Some(format!("; {} {value}", fact.name))
            }
            _ => None,
        });
        values.collect()
    }

    fn own_facts(&self, id: Id, read: &mut Vec<usize>) {
        match &self.version.nodes[id] {
            Node::Own(fact) if !read.contains(fact) => read.push(*fact),
            node => node.uses().into_iter().for_each(|used| self.own_facts(used, read)),
        }
    }

    /// What was rounded on the way to a value, the first step first.
    fn roundings(&self, scope: &Scope<'a>, id: Id, said: &mut Vec<String>) {
        let node = &self.version.nodes[id];
        let used = match node {
            Node::If(condition, yes, no) => match scope.truth(*condition) {
                Truth::Yes => vec![*yes],
                _ => vec![*no],
            },
            Node::Table(by, rows) => {
                let row = scope.number(*by).and_then(|value| row_of(rows, value));
                row.map(|row| rows[row].gives).into_iter().chain([*by]).collect()
            }
            // Members are rounded one by one; their steps would hide the sum.
            Node::Sum(_) | Node::Count(_) | Node::Any(_) | Node::All(_) => Vec::new(),
            _ => node.uses(),
        };
        for used in used {
            self.roundings(scope, used, said);
        }
        if let Node::Round(_, before, _) = node
            && let (Some(exact), Some(rounded)) = (scope.number(*before), scope.number(id))
            && exact != rounded
        {
            let text = |value| self.policy.facts.text(self.version.kinds[id], value);
            let step = format!("rounded: {} to {}", text(exact), text(rounded));
            if !said.contains(&step) {
                said.push(step);
            }
        }
    }
}
