//! Names get their meaning and parts their types; what does not fit is refused.

use super::functions;
use super::syntax::{self, Part, Sign, Syntax};
use super::tree::{Arithmetic, Comparison, Id, Moment, Node};
use crate::exact::Exact;
use crate::facts::{Dictionary, Facts, is_forbidden};
use crate::fault::{Cause, Fault, nearest};
use crate::file::{Formula, Lines};
use crate::unit::{Kind, Span, Unit};
use std::collections::BTreeMap;
use toml::Spanned;

/// How many names may stand for each other in a row.
const CHAIN_MAX: usize = 64;
/// How deep an expression may be with all that its names stand for.
const DEPTH_MAX: usize = 512;
/// The most parts of an expression, counted with all that its names stand for.
const EXPANDED_MAX: u64 = 4_096;

/// A node and what it gives.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Typed {
    pub(crate) id: Id,
    pub(crate) kind: Kind,
    /// The fact of each member that it reads outside of sum, count, any and all.
    pub(crate) member: Option<String>,
}

/// What may be a name in expressions: a word that means nothing else there.
pub(crate) fn is_name(name: &str) -> bool {
    let begins = name.chars().next().is_some_and(|letter| !letter.is_ascii_digit());
    let is_taken = MOMENTS.iter().any(|(word, _)| *word == name) || syntax::is_sign(name);
    begins && name.chars().all(syntax::is_of_name) && !is_taken
}

/// Checks the expressions of one version.
#[derive(Debug)]
pub(crate) struct Checker<'a> {
    pub(crate) facts: &'a mut Facts,
    pub(crate) dictionary: &'a Dictionary,
    pub(crate) lets: &'a BTreeMap<String, Spanned<Formula>>,
    pub(crate) lines: &'a Lines,
    pub(crate) nodes: Vec<Node>,
    /// What each node gives.
    pub(crate) kinds: Vec<Kind>,
    /// The parts of each node, with those of all that it uses.
    sizes: Vec<u64>,
    depths: Vec<usize>,
    known: BTreeMap<String, Typed>,
    /// The names that are being looked at, each for the one before.
    open: Vec<String>,
    /// Of what is being looked at.
    pub(crate) line: usize,
}

const MOMENTS: [(&str, Moment); 6] = [
    ("月初", Moment::First),
    ("月末", Moment::Last),
    ("当日", Moment::Looked),
    ("month_start", Moment::First),
    ("month_end", Moment::Last),
    ("day", Moment::Looked),
];

impl<'a> Checker<'a> {
    pub(crate) fn new(
        facts: &'a mut Facts,
        dictionary: &'a Dictionary,
        lets: &'a BTreeMap<String, Spanned<Formula>>,
        lines: &'a Lines,
    ) -> Self {
        Self {
            facts,
            dictionary,
            lets,
            lines,
            nodes: Vec::new(),
            kinds: Vec::new(),
            sizes: Vec::new(),
            depths: Vec::new(),
            known: BTreeMap::new(),
            open: Vec::new(),
            line: 1,
        }
    }

    pub(crate) fn refuse<T>(&self, cause: Cause) -> Result<T, Fault> {
        Err(cause.at(self.line))
    }

    /// An expression of the file that stands for itself.
    pub(crate) fn whole(&mut self, text: &Spanned<String>) -> Result<Typed, Fault> {
        self.line = self.lines.of(text);
        let typed = self.text(text.get_ref())?;
        match typed.member {
            Some(fact) => self.refuse(Cause::Member(fact)),
            None => Ok(typed),
        }
    }

    pub(crate) fn truth(&mut self, text: &Spanned<String>) -> Result<Id, Fault> {
        let typed = self.whole(text)?;
        self.is(&typed, Kind::Truth, "yes or no")
    }

    pub(crate) fn text(&mut self, text: &str) -> Result<Typed, Fault> {
        let part =
            syntax::parse(text, self.facts.currency()).map_err(|cause| cause.at(self.line))?;
        self.part(&part)
    }

    pub(crate) fn is(&self, typed: &Typed, kind: Kind, want: &'static str) -> Result<Id, Fault> {
        if typed.kind == kind {
            Ok(typed.id)
        } else {
            self.refuse(Cause::Kind { have: typed.kind, want })
        }
    }

    pub(crate) fn unit(&self, typed: &Typed) -> Result<Unit, Fault> {
        match typed.kind {
            Kind::Number(unit) => Ok(unit),
            have => self.refuse(Cause::Kind { have, want: "a number" }),
        }
    }

    /// Takes a node in; arithmetic on constants is done at once.
    pub(crate) fn node(&mut self, node: Node, kind: Kind) -> Result<Id, Fault> {
        let node = match node {
            Node::Arithmetic(arithmetic, a, b) => match (&self.nodes[a], &self.nodes[b]) {
                (Node::Constant(x), Node::Constant(y)) => {
                    arithmetic.of(*x, *y).map_or(Node::Arithmetic(arithmetic, a, b), Node::Constant)
                }
                _ => node,
            },
            node => node,
        };
        let uses = node.uses();
        let size = uses.iter().map(|used| self.sizes[*used]).sum::<u64>() + 1;
        let depth = uses.iter().map(|used| self.depths[*used]).max().unwrap_or(0) + 1;
        if size > EXPANDED_MAX || depth > DEPTH_MAX {
            return self.refuse(Cause::Large(EXPANDED_MAX));
        }
        self.nodes.push(node);
        self.kinds.push(kind);
        self.sizes.push(size);
        self.depths.push(depth);
        Ok(self.nodes.len() - 1)
    }

    pub(crate) fn typed(
        &mut self,
        node: Node,
        kind: Kind,
        parts: &[&Typed],
    ) -> Result<Typed, Fault> {
        let member = parts.iter().find_map(|part| part.member.clone());
        Ok(Typed { id: self.node(node, kind)?, kind, member })
    }

    pub(crate) fn part(&mut self, part: &Part) -> Result<Typed, Fault> {
        match &part.what {
            Syntax::Number(number, unit) => {
                self.typed(Node::Constant(*number), Kind::Number(*unit), &[])
            }
            Syntax::Date(date) => {
                let number = Exact::whole(date.number().into());
                self.typed(Node::Constant(number), Kind::Date, &[])
            }
            Syntax::Text(text) => self.unknown(text),
            Syntax::Name(name) => self.name(name),
            Syntax::Call(name, given) => functions::call(self, name, given),
            Syntax::Not(of) => {
                let of = self.part(of)?;
                let id = self.is(&of, Kind::Truth, "yes or no")?;
                self.typed(Node::Not(id), Kind::Truth, &[&of])
            }
            Syntax::Negative(of) => {
                let of = self.part(of)?;
                self.unit(&of)?;
                let zero = self.node(Node::Constant(Exact::ZERO), of.kind)?;
                self.typed(Node::Arithmetic(Arithmetic::Minus, zero, of.id), of.kind, &[&of])
            }
            Syntax::Pair(sign, left, right) => self.pair(*sign, left, right),
        }
    }

    fn pair(&mut self, sign: Sign, left: &Part, right: &Part) -> Result<Typed, Fault> {
        let comparison = match sign {
            Sign::Or | Sign::And => {
                let (left, right) = (self.part(left)?, self.part(right)?);
                let a = self.is(&left, Kind::Truth, "yes or no")?;
                let b = self.is(&right, Kind::Truth, "yes or no")?;
                let node = if sign == Sign::Or { Node::Or(a, b) } else { Node::And(a, b) };
                return self.typed(node, Kind::Truth, &[&left, &right]);
            }
            Sign::Plus => return self.alike(Arithmetic::Plus, left, right),
            Sign::Minus => return self.alike(Arithmetic::Minus, left, right),
            Sign::Times | Sign::Over => return self.product(sign, left, right),
            Sign::LessOrEqual => Comparison::LessOrEqual,
            Sign::GreaterOrEqual => Comparison::GreaterOrEqual,
            Sign::Equal => Comparison::Equal,
            Sign::NotEqual => Comparison::NotEqual,
            Sign::Less => Comparison::Less,
            Sign::Greater => Comparison::Greater,
        };
        let (left, right) = if self.word(left).is_some() {
            let right = self.part(right)?;
            (self.compared_with(&right, left)?, right)
        } else {
            let left = self.part(left)?;
            let right = self.compared_with(&left, right)?;
            (left, right)
        };
        let is_ordered = !matches!(comparison, Comparison::Equal | Comparison::NotEqual);
        if is_ordered && matches!(left.kind, Kind::Code(_) | Kind::Truth) {
            return self.refuse(Cause::Kind { have: left.kind, want: "a number or a date" });
        }
        self.common(&left, &right)?;
        self.typed(Node::Compare(comparison, left.id, right.id), Kind::Truth, &[&left, &right])
    }

    /// A part that may be a word of the list of what it is compared with.
    fn compared_with(&mut self, other: &Typed, part: &Part) -> Result<Typed, Fault> {
        match (other.kind, self.word(part)) {
            (Kind::Code(list), Some(word)) => {
                let id = self.word_of(list, word)?;
                Ok(Typed { id, kind: other.kind, member: None })
            }
            _ => self.part(part),
        }
    }

    /// The text of a part that is no name of a value.
    fn word<'p>(&self, part: &'p Part) -> Option<&'p str> {
        match &part.what {
            Syntax::Text(word) => Some(word),
            Syntax::Name(name) if is_forbidden(name) => None,
            Syntax::Name(name) if !self.names().any(|known| known == name) => Some(name),
            _ => None,
        }
    }

    pub(crate) fn word_of(&mut self, list: usize, word: &str) -> Result<Id, Fault> {
        let words = self.facts.words(list);
        let Some(at) = words.iter().position(|each| each == word) else {
            let nearest = nearest(word, words.iter().map(String::as_str));
            return self.refuse(Cause::Name { name: word.to_owned(), nearest });
        };
        self.node(Node::Constant(Exact::whole(at as i128)), Kind::Code(list))
    }

    /// Two parts of the same unit.
    fn alike(&mut self, sign: Arithmetic, left: &Part, right: &Part) -> Result<Typed, Fault> {
        let (left, right) = (self.part(left)?, self.part(right)?);
        self.joined(sign, &left, &right)
    }

    pub(crate) fn joined(
        &mut self,
        sign: Arithmetic,
        left: &Typed,
        right: &Typed,
    ) -> Result<Typed, Fault> {
        self.unit(left)?;
        let kind = self.common(left, right)?;
        self.typed(Node::Arithmetic(sign, left.id, right.id), kind, &[left, right])
    }

    fn product(&mut self, sign: Sign, left: &Part, right: &Part) -> Result<Typed, Fault> {
        let (left, right) = (self.part(left)?, self.part(right)?);
        let (a, b) = (self.unit(&left)?, self.unit(&right)?);
        let (unit, sign) = match sign {
            Sign::Times => (a.times(b), Arithmetic::Times),
            _ => (a.over(b), Arithmetic::Over),
        };
        let Some(unit) = unit else { return self.apart(&left, &right) };
        let node = Node::Arithmetic(sign, left.id, right.id);
        self.typed(node, Kind::Number(unit), &[&left, &right])
    }

    /// The kind of two values that are held against each other. A number without a unit may count years,
    /// days or months, never money; 0 is 0 of everything.
    pub(crate) fn common(&self, left: &Typed, right: &Typed) -> Result<Kind, Fault> {
        if left.kind == right.kind {
            return Ok(left.kind);
        }
        let fits = |bare: &Typed, other: &Typed| {
            let Node::Constant(value) = &self.nodes[bare.id] else { return false };
            bare.kind == Kind::Number(Unit::Plain)
                && match other.kind {
                    Kind::Number(Unit::Time(_)) => true,
                    Kind::Number(_) => value.is_zero(),
                    _ => false,
                }
        };
        if fits(left, right) {
            Ok(right.kind)
        } else if fits(right, left) {
            Ok(left.kind)
        } else {
            self.apart(left, right)
        }
    }

    fn apart<T>(&self, left: &Typed, right: &Typed) -> Result<T, Fault> {
        let is = |span| {
            let rate = Kind::Number(Unit::Rate(span));
            left.kind == rate || right.kind == rate
        };
        let advice = if is(Span::Month) && is(Span::Year) {
            ": put the yearly one into `per_month(…)`"
        } else {
            ""
        };
        self.refuse(Cause::Units { left: left.kind, right: right.kind, advice })
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        let facts = self.facts.own.iter().chain(&self.facts.members).map(|fact| &fact.name);
        let of_file = facts.chain(self.lets.keys());
        let shipped = self.dictionary.facts.keys().chain(self.dictionary.lets.keys());
        of_file.chain(shipped).map(String::as_str).chain(MOMENTS.map(|(name, _)| name))
    }

    fn unknown<T>(&self, name: &str) -> Result<T, Fault> {
        let nearest = nearest(name, self.names());
        self.refuse(Cause::Name { name: name.to_owned(), nearest })
    }

    pub(crate) fn name(&mut self, name: &str) -> Result<Typed, Fault> {
        if let Some(known) = self.known.get(name) {
            return Ok(known.clone());
        }
        let lets = self.lets;
        if let Some(formula) = lets.get(name) {
            return self.named(name, formula, self.lines.of(formula));
        }
        if let Some((_, moment)) = MOMENTS.iter().find(|(word, _)| *word == name) {
            return self.typed(Node::Day(*moment), Kind::Date, &[]);
        }
        if self.facts.find(name).is_none() {
            if is_forbidden(name) {
                return self.refuse(Cause::Forbidden(name.to_owned()));
            }
            let dictionary = self.dictionary;
            if let Some(formula) = dictionary.lets.get(name) {
                return self.named(name, formula, self.line);
            }
            let Some(shipped) = dictionary.facts.get(name) else { return self.unknown(name) };
            let declared = self.facts.declare(name, shipped.get_ref());
            declared.map_err(|cause| cause.at(self.line))?;
        }
        let Some((at, is_members)) = self.facts.find(name) else { return self.unknown(name) };
        let typed = if is_members {
            let kind = self.facts.members[at].kind;
            Typed { id: self.node(Node::Member(at), kind)?, kind, member: Some(name.to_owned()) }
        } else {
            let kind = self.facts.own[at].kind;
            Typed { id: self.node(Node::Own(at), kind)?, kind, member: None }
        };
        self.known.insert(name.to_owned(), typed.clone());
        Ok(typed)
    }

    /// A circle is one fault, wherever it was entered: it begins with the first of its names.
    fn circle(&self, names: &[String]) -> Fault {
        let first = names.iter().enumerate().min_by_key(|(_, name)| *name).map_or(0, |(at, _)| at);
        let path = [&names[first..], &names[..first], &names[first..=first]].concat();
        let line = self.lets.get(&names[first]).map_or(self.line, |formula| self.lines.of(formula));
        Cause::Circle(path).at(line)
    }

    /// What a name of `let` stands for; each is looked at once.
    fn named(
        &mut self,
        name: &str,
        formula: &Spanned<Formula>,
        line: usize,
    ) -> Result<Typed, Fault> {
        if let Some(from) = self.open.iter().position(|open| open == name) {
            return Err(self.circle(&self.open[from..]));
        }
        if self.open.len() >= CHAIN_MAX {
            return self.refuse(Cause::Large(EXPANDED_MAX));
        }
        let before = std::mem::replace(&mut self.line, line);
        self.open.push(name.to_owned());
        let typed = match formula.get_ref() {
            Formula::Text(text) => self.text(text),
            Formula::Table(table) => self.rows(table),
        };
        self.open.pop();
        let typed = typed?;
        self.line = before;
        self.known.insert(name.to_owned(), typed.clone());
        Ok(typed)
    }
}
