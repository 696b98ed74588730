//! A validated set of definitions.

use crate::definition::Definitions;
use crate::{Aggregate, Dimension, Error, Fact, Family, Format, Kind, Measure, unknown};
use std::collections::BTreeMap;

const FILE_BYTES_MAX: usize = 256 * 1024;
const DEFINITIONS_MAX: usize = 5_000;
const NAME_BYTES_MAX: usize = 64;

/// Facts, dimensions, measures and the reports made of them.
#[derive(Clone, Debug, Default)]
pub struct Model {
    pub(crate) all: Definitions,
}

/// Which rows of a fact belong to a period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Timing {
    /// Those whose day is in it.
    Flow(String),
    /// Those that are valid on its last day.
    Stock { from: Option<String>, until: Option<String> },
    /// All, if it ends today.
    Current,
}

impl Model {
    /// This model with more files, each a name and a text. Fails with every error found.
    pub fn with(mut self, files: &[(&str, &str)]) -> Result<Self, Vec<Error>> {
        let add = |(file, text): &(&str, &str)| {
            self.add(file, text).err().map(|reason| Error::definition(file, &reason))
        };
        let mut errors: Vec<Error> = files.iter().filter_map(add).collect();
        if errors.is_empty() {
            errors = self.validate();
        }
        if errors.is_empty() { Ok(self) } else { Err(errors) }
    }

    fn add(&mut self, file: &str, text: &str) -> Result<(), String> {
        if text.len() > FILE_BYTES_MAX {
            return Err(format!("a file may have {FILE_BYTES_MAX} bytes, it has {}", text.len()));
        }
        let text = text.trim_start_matches('\u{feff}');
        let mut new: Definitions = schema::text::from_toml(text).map_err(|why| why.to_string())?;
        for (name, dimension) in &mut new.dimension {
            dimension.complete(name).map_err(|reason| format!("dimension `{name}`: {reason}"))?;
        }
        let all = &mut self.all;
        merge("fact", &mut all.fact, new.fact, file, |it| &mut it.file)?;
        merge("dimension", &mut all.dimension, new.dimension, file, |it| &mut it.file)?;
        merge("measure", &mut all.measure, new.measure, file, |it| &mut it.file)?;
        merge("family", &mut all.family, new.family, file, |it| &mut it.file)?;
        merge("form", &mut all.form, new.form, file, |it| &mut it.file)?;
        for mut target in new.target {
            file.clone_into(&mut target.file);
            target.region.truncate(schema::regions::region_prefix(&target.region).len());
            all.target.push(target);
        }
        if all.target.len() > DEFINITIONS_MAX {
            return Err(format!("there may be {DEFINITIONS_MAX} targets"));
        }
        Ok(())
    }

    pub fn facts(&self) -> &BTreeMap<String, Fact> {
        &self.all.fact
    }

    pub fn dimensions(&self) -> &BTreeMap<String, Dimension> {
        &self.all.dimension
    }

    pub fn measures(&self) -> &BTreeMap<String, Measure> {
        &self.all.measure
    }

    pub fn families(&self) -> &BTreeMap<String, Family> {
        &self.all.family
    }

    pub(crate) fn fact(&self, name: &str) -> Result<&Fact, String> {
        find("fact", self.facts(), name)
    }

    pub(crate) fn dimension(&self, name: &str) -> Result<&Dimension, String> {
        find("dimension", self.dimensions(), name)
    }

    pub(crate) fn measure(&self, name: &str) -> Result<&Measure, String> {
        find("measure", self.measures(), name)
    }

    /// These measures and all that they are computed from, each once.
    pub(crate) fn closure(&self, names: &[impl AsRef<str>]) -> Vec<(&str, &Measure)> {
        let mut found: Vec<(&str, &Measure)> = Vec::new();
        let mut open: Vec<&str> = names.iter().rev().map(AsRef::as_ref).collect();
        while let Some(name) = open.pop() {
            if let Some((name, measure)) = self.measures().get_key_value(name)
                && found.iter().all(|it| it.0 != name)
            {
                found.push((name, measure));
                open.extend(measure.of.iter().map(String::as_str));
            }
        }
        found
    }

    /// The measures that aggregate a fact on behalf of these.
    pub(crate) fn bases(&self, names: &[impl AsRef<str>]) -> Vec<Base<'_>> {
        let bases = self.closure(names).into_iter().filter_map(|(name, measure)| {
            let (fact_name, fact) = self.facts().get_key_value(measure.fact.as_ref()?)?;
            Some(Base { name, measure, fact_name, fact })
        });
        bases.collect()
    }

    /// Whether a measure, or a part of it, counts what happened over a span of days.
    pub fn has_flow(&self, measure: &str) -> bool {
        self.bases(&[measure]).iter().any(Base::is_flow)
    }

    /// The dimensions by which a measure can be grouped.
    pub fn dimensions_of(&self, measure: &str) -> Vec<&str> {
        let bases = self.bases(&[measure]);
        let reachable = self.dimensions().iter().filter(|(_, dimension)| {
            let has_it = |fact: &str| dimension.on.contains_key(fact);
            !bases.is_empty() && bases.iter().all(|it| self.route(it.fact_name, "", has_it).is_ok())
        });
        reachable.map(|(name, _)| name.as_str()).collect()
    }

    /// How a measure may be summed: a `flow` over places and time, a `stock` over places, and a
    /// `ratio`, `distinct` or `quantile` not at all.
    pub fn additivity(&self, measure: &str) -> &'static str {
        let other = self.closure(&[measure]).into_iter().find_map(|(_, it)| match it.is {
            Aggregate::Ratio | Aggregate::Mean => Some("ratio"),
            Aggregate::Distinct => Some("distinct"),
            Aggregate::Quantile | Aggregate::Min | Aggregate::Max => Some("quantile"),
            Aggregate::Count | Aggregate::Sum | Aggregate::Total => None,
        });
        other.unwrap_or(if self.has_flow(measure) { "flow" } else { "stock" })
    }

    /// A measure's declared format, or its default.
    pub fn format(&self, measure: &str) -> Format {
        let format = self.closure(&[measure]).into_iter().find_map(|(_, it)| {
            it.format.or(match it.is {
                Aggregate::Total => None,
                Aggregate::Ratio if it.times.is_none() => Some(Format::Percent),
                _ if it.is_amount() => Some(Format::Count),
                _ => Some(Format::Number),
            })
        });
        format.unwrap_or(Format::Number)
    }
}

/// A measure with the fact that it aggregates.
#[derive(Clone, Copy)]
pub(crate) struct Base<'a> {
    pub(crate) name: &'a str,
    pub(crate) measure: &'a Measure,
    pub(crate) fact_name: &'a str,
    pub(crate) fact: &'a Fact,
}

impl Base<'_> {
    pub(crate) fn timing(&self) -> Timing {
        let Self { measure, fact, .. } = self;
        let date = |sql: &String| format!("({sql})::DATE");
        match measure.date().or_else(|| fact.date()) {
            Some(day) if measure.kind != Some(Kind::Stock) => Timing::Flow(day),
            _ if fact.has_spells() && measure.date().is_none() => Timing::Stock {
                from: fact.valid_from.as_ref().map(date),
                until: fact.valid_until.as_ref().map(date),
            },
            from @ Some(_) => Timing::Stock {
                from: from.map(|day| format!("coalesce({day}, DATE 'infinity')")),
                until: None,
            },
            None => Timing::Current,
        }
    }

    pub(crate) fn has_one_row_a_person(&self) -> bool {
        !self.is_flow() && self.fact.key == self.fact.person
    }

    pub(crate) fn is_flow(&self) -> bool {
        matches!(self.timing(), Timing::Flow(_))
    }
}

fn find<'a, T>(kind: &str, all: &'a BTreeMap<String, T>, name: &str) -> Result<&'a T, String> {
    all.get(name).ok_or_else(|| unknown(kind, name, all.keys().map(String::as_str)))
}

pub(crate) fn check_name(kind: &str, name: &str) -> Result<(), String> {
    let is_name = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
    is_name.then_some(()).ok_or_else(|| {
        format!(
            "{kind} `{name}`: a name is up to {NAME_BYTES_MAX} of a-z, 0-9 and _, a letter first"
        )
    })
}

fn merge<T>(
    kind: &str,
    all: &mut BTreeMap<String, T>,
    new: BTreeMap<String, T>,
    file: &str,
    file_of: fn(&mut T) -> &mut String,
) -> Result<(), String> {
    for (name, mut definition) in new {
        check_name(kind, &name)?;
        if let Some(other) = all.get_mut(&name) {
            return Err(format!("{kind} `{name}` is already defined in {}", file_of(other)));
        }
        if all.len() == DEFINITIONS_MAX {
            return Err(format!("{kind} `{name}`: there may be {DEFINITIONS_MAX} of its kind"));
        }
        file.clone_into(file_of(&mut definition));
        all.insert(name, definition);
    }
    Ok(())
}
