//! The event kinds of a cluster: the built-in ones and those that the site has declared.

use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::entry::Refusal;
use crate::event::{EventError, UNIT_BYTES_MAX, VALUE_MAX, check_text};
use crate::kind::{Kind, Subject, UnknownKind};
use crate::measure::plain;
use crate::table::Cell;

/// The longest name of a kind, in bytes.
const NAME_BYTES_MAX: usize = 32;
/// Views and rules give these names another meaning.
const RESERVED: [&str; 2] = ["any", "presence"];

/// A well-formed name of a kind. Only [`Kinds`] knows whether such a kind exists.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display, derive_more::Debug,
)]
#[display("{}", self.as_str())]
#[debug("{}", self.as_str())]
pub struct KindName {
    bytes: [u8; NAME_BYTES_MAX],
    len: u8,
    builtin: Option<Kind>,
}

impl KindName {
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.bytes[..usize::from(self.len)]).unwrap_or_default()
    }

    /// The built-in kind of this name, if there is one.
    pub fn builtin(&self) -> Option<Kind> {
        self.builtin
    }
}

impl FromStr for KindName {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Self, UnknownKind> {
        let is_name = text.len() <= NAME_BYTES_MAX
            && text.starts_with(|first: char| first.is_ascii_lowercase())
            && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
        if !is_name {
            return Err(UnknownKind::among(text, []));
        }
        let mut bytes = [0; NAME_BYTES_MAX];
        bytes[..text.len()].copy_from_slice(text.as_bytes());
        Ok(Self { bytes, len: text.len() as u8, builtin: Kind::named(text) })
    }
}

/// A kind of event that a site has added. Its events carry one value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeclaredKind {
    pub name: String,
    pub unit: String,
    pub min: f64,
    pub max: f64,
    /// Who declared it last.
    pub actor: String,
}

impl DeclaredKind {
    /// Checks everything that does not depend on earlier declarations.
    pub fn check(&self) -> Result<(), String> {
        let Self { name, unit, min, max, .. } = self;
        let parsed: KindName = name.parse().map_err(|UnknownKind { kind, .. }| {
            format!(
                "{kind:?} cannot name a kind: begin with a-z, go on with a-z, 0-9 and _, at most {NAME_BYTES_MAX} bytes"
            )
        })?;
        if parsed.builtin.is_some() || RESERVED.contains(&name.as_str()) {
            return Err(format!("kind {name} is built in: choose another name"));
        }
        if check_text("unit", unit, UNIT_BYTES_MAX).is_err() {
            return Err(format!("give a unit of 1 to {UNIT_BYTES_MAX} bytes, or 1 for a count"));
        }
        if -VALUE_MAX <= *min && min < max && *max <= VALUE_MAX {
            return Ok(());
        }
        Err(format!("min {min} must be below max {max}, and both between -1e9 and 1e9"))
    }

    /// Checks the value and unit of an event. Units are compared without case and brackets, never converted.
    pub(crate) fn accepts(&self, value: f64, sent_unit: &str) -> Result<(), EventError> {
        let Self { name, unit, min, max, .. } = self;
        let problem = if !value.is_finite() {
            format!("{name} has no value: send a finite number")
        } else if !sent_unit.is_empty() && sent_unit != unit && plain(sent_unit) != plain(unit) {
            format!("unit {sent_unit:?} is not known for {name}: send {unit}")
        } else if value < *min || value > *max {
            format!(
                "value {value} {unit} is outside the range declared for {name} ({min} to {max})"
            )
        } else {
            return Ok(());
        };
        Err(EventError::Declared(problem))
    }

    /// Its row in the table `event_kind`.
    pub fn to_row(&self) -> Vec<Cell> {
        let Self { name, unit, min, max, actor } = self;
        vec![
            Cell::text(name),
            Cell::text(unit),
            Cell::Real(*min),
            Cell::Real(*max),
            Cell::text(actor),
        ]
    }
}

/// Resolves names of kinds. The default knows the built-in ones only. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Kinds {
    /// Never shrinks: stored series refer to a kind by its position.
    declared: Arc<[DeclaredKind]>,
    /// A bit for each declared kind that describes a body. It is stored in another section.
    #[serde(skip)]
    pub bodies: u64,
}

impl Kinds {
    /// The declared kinds, oldest first.
    pub fn declared(&self) -> &[DeclaredKind] {
        &self.declared
    }

    #[inline]
    pub fn find(&self, name: &str) -> Option<Kind> {
        Kind::named(name).or_else(|| self.position(name).map(|at| Kind::Declared(at as u8)))
    }

    /// [`Kinds::find`] without comparing text for a built-in kind.
    #[inline]
    pub fn resolve(&self, name: &KindName) -> Option<Kind> {
        name.builtin.or_else(|| self.find(name.as_str()))
    }

    /// [`Kinds::find`], with an error that suggests the nearest kind.
    #[inline]
    pub fn parse(&self, name: &str) -> Result<Kind, UnknownKind> {
        let declared = self.declared.iter().map(|kind| kind.name.as_str());
        self.find(name).ok_or_else(|| UnknownKind::among(name, declared))
    }

    #[inline]
    pub fn subject(&self, kind: Kind) -> Subject {
        match kind {
            Kind::Declared(at) if (self.bodies >> at) & 1 == 1 => Subject::Body,
            _ => kind.subject(),
        }
    }

    /// Makes a declared kind one about a body, for good.
    pub fn mark_body(&mut self, name: &str) {
        self.bodies |= self.position(name).map_or(0, |at| 1 << at);
    }

    pub fn name(&self, kind: Kind) -> &str {
        self.declaration(kind).map_or(kind.as_str(), |declared| &declared.name)
    }

    #[inline]
    pub(crate) fn declaration(&self, kind: Kind) -> Option<&DeclaredKind> {
        let Kind::Declared(at) = kind else { return None };
        self.declared.get(usize::from(at))
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.declared.iter().position(|kind| kind.name == name)
    }

    /// Adds a kind, or changes the range of a declared one.
    pub fn declare(&mut self, kind: DeclaredKind) -> Result<(), Refusal> {
        kind.check().map_err(Refusal::Invalid)?;
        let mut all = self.declared.to_vec();
        match self.position(&kind.name) {
            Some(at) if all[at].unit != kind.unit => {
                return Err(Refusal::Precondition(format!(
                    "kind {} is recorded in {}, and a unit cannot change: declare another name",
                    kind.name, all[at].unit
                )));
            }
            Some(at) => all[at] = kind,
            None if all.len() >= Kind::DECLARED_MAX => {
                let most = Kind::DECLARED_MAX;
                return Err(Refusal::Exhausted(format!("a cluster can declare {most} kinds")));
            }
            None => all.push(kind),
        }
        self.declared = all.into();
        Ok(())
    }
}
