//! Facts that an applicant declares, as pairs of a name and a value.
//!
//! A name is `FACT[@MEMBER][:PERIOD]`, with a period such as `2027-03`, `2027-03..2027-06` or `2027-03..`. Of
//! several declarations that cover a month, the last one counts.

use crate::date::Month;
use crate::fault::{Cause, nearest};
use crate::messages;
use crate::policy::Policy;
use schema::Text;
use std::fmt;

/// Why a declaration is refused.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", self.text())]
pub enum Error {
    Fact(#[from] Cause),
    Period(String),
    Computed(String),
    NotOfMember(String),
    Member { fact: String, members: String },
    Twice(String),
}

impl Error {
    fn text(&self) -> Text {
        match self {
            Self::Fact(cause) => cause.text(),
            Self::Period(name) => messages::declared_period_invalid(name),
            Self::Computed(fact) => messages::declared_fact_computed(fact),
            Self::NotOfMember(fact) => messages::declared_fact_not_of_member(fact),
            Self::Member { fact, members } => messages::declared_member_missing(fact, members),
            Self::Twice(fact) => messages::declared_twice(fact),
        }
    }

    /// With the policy under which the facts were declared.
    pub fn under(&self, policy: &str) -> Text {
        match self {
            Self::Fact(Cause::Value { fact, text, want }) => {
                messages::declared_value_invalid(text, fact, want, policy)
            }
            other => messages::declaration_invalid(policy, other.text()),
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Name<'a> {
    fact: &'a str,
    member: Option<&'a str>,
    /// The first month and the last.
    period: Option<(Month, Option<Month>)>,
}

fn period(text: &str) -> Option<(Month, Option<Month>)> {
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    let first = Month::parse(first)?;
    if last.is_empty() {
        return Some((first, None));
    }
    Month::parse(last).filter(|last| first <= *last).map(|last| (first, Some(last)))
}

impl<'a> Name<'a> {
    fn parse(text: &'a str) -> Self {
        let dated = text.rsplit_once(':').and_then(|(rest, end)| Some((rest, Some(period(end)?))));
        let (rest, period) = dated.unwrap_or((text, None));
        let (fact, member) = rest.split_once('@').map_or((rest, None), |it| (it.0, Some(it.1)));
        Self { fact, member, period }
    }

    fn covers(&self, month: Month) -> bool {
        self.period
            .is_none_or(|(first, last)| first <= month && last.is_none_or(|last| month <= last))
    }
}

impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.fact)?;
        if let Some(member) = self.member {
            write!(f, "@{member}")?;
        }
        match self.period {
            None => Ok(()),
            Some((first, None)) => write!(f, ":{first}.."),
            Some((first, Some(last))) if first == last => write!(f, ":{first}"),
            Some((first, Some(last))) => write!(f, ":{first}..{last}"),
        }
    }
}

/// The declared value of a fact in a month.
pub fn value<'a>(
    declared: &'a [(String, String)],
    fact: &str,
    member: Option<&str>,
    month: Month,
) -> Option<&'a str> {
    let (name, _) = declared.iter().rfind(|(name, _)| {
        let name = Name::parse(name);
        name.fact == fact && name.member == member && name.covers(month)
    })?;
    // Older applications may repeat a name, and were decided by its first value.
    declared.iter().find(|each| each.0 == *name).map(|(_, value)| value.as_str())
}

/// The last months of the periods that have one.
pub fn ends(declared: &[(String, String)]) -> impl Iterator<Item = Month> {
    declared.iter().filter_map(|(name, _)| Name::parse(name).period?.1)
}

/// Checks declarations made in month `now`, and writes out the member and the period that they imply.
///
/// `decided` are the declarations that a grant rests on: a new value without a period replaces them from `now` on
/// and leaves the past alone. `members` lists the household in a month.
pub fn check(
    policy: &Policy,
    new: &[(String, String)],
    (decided, now): (&[(String, String)], Month),
    members: impl Fn(Month) -> Vec<String>,
) -> Result<Vec<(String, String)>, Error> {
    let facts = policy.facts();
    let mut checked: Vec<(String, String)> = Vec::new();
    for (text, value) in new {
        let mut name = Name::parse(text);
        let (first, last) = name.period.unwrap_or((now, None));
        let mut household = [members(first), members(last.unwrap_or(now))].concat();
        household.sort();
        household.dedup();
        let is_member = household.iter().any(|key| name.member == Some(key));
        if name.period.is_none() && text.contains(':') && !is_member {
            return Err(Error::Period(text.clone()));
        }
        let Some((at, of_member)) = facts.find(name.fact) else {
            let known = facts.own.iter().chain(&facts.members).map(|fact| fact.name.as_str());
            let nearest = nearest(name.fact, known);
            return Err(Cause::Name { name: name.fact.to_owned(), nearest }.into());
        };
        let fact = if of_member { &facts.members[at] } else { &facts.own[at] };
        if fact.of_grant {
            return Err(Error::Computed(fact.name.clone()));
        }
        facts.read(fact, value)?;
        match (of_member, name.member, household.as_slice()) {
            (false, Some(_), _) => return Err(Error::NotOfMember(fact.name.clone())),
            (true, None, [only]) => name.member = Some(only),
            (true, ..) if !is_member => {
                return Err(Error::Member {
                    fact: fact.name.clone(),
                    members: household.join(", "),
                });
            }
            _ => {}
        }
        let mut earlier = decided.iter().map(|(name, _)| Name::parse(name));
        let replaces = earlier.any(|old| (old.fact, old.member) == (name.fact, name.member));
        if name.period.is_none() && (fact.each_month || replaces) {
            name.period = Some((now, fact.each_month.then_some(now)));
        }
        let name = name.to_string();
        if checked.iter().any(|each| each.0 == name) {
            return Err(Error::Twice(name));
        }
        checked.push((name, value.clone()));
    }
    Ok(checked)
}
