//! The facts that a policy reads: declared in its file, or taken from the bureau's dictionary.

use crate::date::Date;
use crate::exact::Exact;
use crate::fault::Cause;
use crate::file::{FactText, Formula, read};
use crate::language::check::is_name;
use crate::language::syntax::{self, Syntax};
use crate::messages;
use crate::people::{Absence, Given};
use crate::unit::{Kind, Span, Unit};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

/// One fact of a person, a household or a member of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    pub name: String,
    pub kind: Kind,
    /// Who can supply it.
    pub ask: Vec<String>,
    /// Whether it is income, of a month or a year.
    pub is_income: bool,
    /// A declared value holds for one month unless it names a period.
    pub each_month: bool,
    /// It comes from [`crate::OwnGrant`], never from a register or a declaration.
    pub of_grant: bool,
}

/// The facts that a policy reads. Their places are those of the values in [`crate::People`].
#[derive(Clone, Debug, Default)]
pub struct Facts {
    pub own: Vec<Fact>,
    pub members: Vec<Fact>,
    /// The words of the facts that are words.
    words: Vec<Vec<String>>,
    currency: String,
}

/// What all policies may use without declaring it.
#[derive(Debug, Deserialize)]
pub(crate) struct Dictionary {
    pub(crate) facts: BTreeMap<String, Spanned<FactText>>,
    #[serde(rename = "let")]
    pub(crate) lets: BTreeMap<String, Spanned<Formula>>,
}

/// What no rule about help may read: where people come from and what they believe.
const FORBIDDEN: [&str; 8] = ["民族", "种族", "国籍", "宗教", "信仰", "籍贯", "出生地", "祖籍"];
const FORBIDDEN_WORDS: [&str; 9] = [
    "ethnicity",
    "ethnic",
    "race",
    "nationality",
    "religion",
    "religious",
    "birthplace",
    "faith",
    "belief",
];

impl Dictionary {
    pub(crate) fn shipped() -> Result<Self, crate::Fault> {
        let mut dictionary: Self = read(include_str!("facts.toml"))?;
        for (name, fact) in &mut dictionary.facts {
            fact.get_mut().of_grant = crate::own_grant::NAMES.contains(&name.as_str());
        }
        Ok(dictionary)
    }
}

pub(crate) fn is_forbidden(name: &str) -> bool {
    let name = name.to_lowercase();
    FORBIDDEN.iter().any(|word| name.contains(word))
        || name.split('_').any(|part| FORBIDDEN_WORDS.contains(&part))
        || name.contains("place_of_birth")
}

impl Facts {
    pub(crate) fn new(currency: &str) -> Self {
        Self { currency: currency.to_owned(), ..Self::default() }
    }

    pub fn currency(&self) -> &str {
        &self.currency
    }

    /// Takes a fact in, if it may decide about help.
    pub(crate) fn declare(&mut self, name: &str, text: &FactText) -> Result<(), Cause> {
        if is_forbidden(name) {
            return Err(Cause::Forbidden(name.to_owned()));
        }
        if !is_name(name) {
            return Err(Cause::Reserved(name.to_owned()));
        }
        if self.find(name).is_some() {
            return Err(Cause::Twice(name.to_owned()));
        }
        let kind = match text.kind.as_str() {
            "" if text.words.is_empty() => {
                return Err(Cause::Shape("a fact has a `type`, or the `words` that it can be"));
            }
            "" => self.words_of(&text.words)?,
            _ if !text.words.is_empty() => {
                return Err(Cause::Shape("a fact with `words` has no `type`"));
            }
            "date" => Kind::Date,
            "yes_no" => Kind::Truth,
            "number" => Kind::Number(Unit::Plain),
            unit => match Unit::parse(unit, &self.currency) {
                Some((unit, scale)) if unit != Unit::Plain || scale == Exact::ONE => {
                    Kind::Number(unit)
                }
                _ => {
                    let (word, currency) = (unit.to_owned(), self.currency.clone());
                    return Err(Cause::Unit { word, currency });
                }
            },
        };
        let is_span = |span| kind == Kind::Number(Unit::Rate(span));
        if text.income && !is_span(Span::Month) && !is_span(Span::Year) {
            return Err(Cause::Shape("`income` is for money of each month or year"));
        }
        let (name, ask, is_income) = (name.to_owned(), text.ask.clone(), text.income);
        let (each_month, of_grant) = (text.each_month == Some(true), text.of_grant);
        let fact = Fact { name, kind, ask, is_income, each_month, of_grant };
        if text.each_member { &mut self.members } else { &mut self.own }.push(fact);
        Ok(())
    }

    fn words_of(&mut self, words: &[String]) -> Result<Kind, Cause> {
        if let Some(twice) = words.iter().enumerate().find(|(at, word)| words[..*at].contains(word))
        {
            return Err(Cause::Twice(twice.1.clone()));
        }
        let known = self.words.iter().position(|each| each == words);
        Ok(Kind::Code(known.unwrap_or_else(|| {
            self.words.push(words.to_owned());
            self.words.len() - 1
        })))
    }

    /// The place of a fact, and whether each member has it.
    pub(crate) fn find(&self, name: &str) -> Option<(usize, bool)> {
        let place = |facts: &[Fact]| facts.iter().position(|fact| fact.name == name);
        place(&self.own).map(|at| (at, false)).or_else(|| place(&self.members).map(|at| (at, true)))
    }

    /// The words of a [`Kind::Code`].
    pub fn words(&self, list: usize) -> &[String] {
        self.words.get(list).map_or(&[], Vec::as_slice)
    }

    /// A value as people read it.
    pub(crate) fn text(&self, kind: Kind, value: Exact) -> String {
        match kind {
            Kind::Number(unit) => unit.text(value, &self.currency),
            Kind::Truth => if value.is_zero() { "no" } else { "yes" }.to_owned(),
            Kind::Date => value
                .to_whole()
                .and_then(Date::of_number)
                .map_or_else(|| value.to_string(), |date| date.to_string()),
            Kind::Code(list) => {
                let at = value.to_whole().and_then(|at| usize::try_from(at).ok());
                let word = at.and_then(|at| self.words(list).get(at));
                word.cloned().unwrap_or_else(|| value.to_string())
            }
        }
    }

    /// A value as people write it, by the kind of its fact.
    pub fn read(&self, fact: &Fact, text: &str) -> Result<Given, Cause> {
        let refused = |want| Cause::Value { fact: fact.name.clone(), text: text.to_owned(), want };
        if let Some(absence) = Absence::parse(text) {
            return Ok(Given::Missing(absence));
        }
        let value = match fact.kind {
            Kind::Truth => match text {
                "true" | "yes" | "是" => Some(1),
                "false" | "no" | "否" => Some(0),
                _ => return Err(refused(messages::fact_is_yes_or_no())),
            },
            Kind::Date => Date::parse(text).map(Date::number),
            Kind::Code(list) => {
                let words = self.words(list);
                let at = words.iter().position(|word| word == text);
                let at = at.ok_or_else(|| refused(messages::fact_is_one_of(words.join("、"))))?;
                i64::try_from(at).ok()
            }
            Kind::Number(unit) => self.amount(text, unit),
        };
        value.map(Given::Value).ok_or_else(|| match fact.kind {
            Kind::Number(unit) => refused(messages::fact_is_number(unit.word(&self.currency))),
            _ => refused(messages::fact_is_day()),
        })
    }

    /// A whole number of fen, or of whatever else the unit counts in.
    pub(crate) fn amount(&self, text: &str, unit: Unit) -> Option<i64> {
        let (text, is_negative) = text.strip_prefix('-').map_or((text, false), |rest| (rest, true));
        let Syntax::Number(value, written) = syntax::parse(text, &self.currency).ok()?.what else {
            return None;
        };
        let is_money = matches!(unit, Unit::Money | Unit::Rate(_));
        // `530元` is short for `530元/月` where the fact is that; a number without a unit is no money.
        let fits = written == unit
            || is_money && written == Unit::Money
            || !is_money && written == Unit::Plain;
        let value = value.to_whole().filter(|_| fits)?;
        Some(if is_negative { -value } else { value })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_and_belief_are_not_read() {
        for name in ["民族", "成员民族", "出生地", "Religion", "mother_birthplace"] {
            assert!(is_forbidden(name), "{name}");
        }
        for name in ["出生", "grace_days", "户籍区"] {
            assert!(!is_forbidden(name), "{name}");
        }
    }

    #[test]
    fn the_dictionary_declares_what_may_be_read() {
        let dictionary = Dictionary::shipped().unwrap();
        let mut facts = Facts::new("元");
        for (name, text) in &dictionary.facts {
            facts.declare(name, text.get_ref()).unwrap();
            assert!(!text.get_ref().ask.is_empty(), "{name}: nobody can supply it");
        }
    }

    #[test]
    fn money_is_read_with_its_unit_and_to_the_fen() {
        let mut facts = Facts::new("元");
        let text = FactText { kind: "元/月".to_owned(), ..FactText::default() };
        facts.declare("收入", &text).unwrap();
        let income = &facts.own[0];
        let read = |text| facts.read(income, text);
        assert_eq!(read("721.50元"), Ok(Given::Value(72_150)));
        assert_eq!(read("-1元/月"), Ok(Given::Value(-100)));
        assert_eq!(read("stale"), Ok(Given::Missing(Absence::Stale)));
        for wrong in ["721", "721元/年", "0.001元", "many"] {
            assert!(read(wrong).unwrap_err().to_string().contains("元/月"), "{wrong}");
        }
    }
}
