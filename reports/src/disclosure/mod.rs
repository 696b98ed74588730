//! What a report shows to those who get figures only: no cell about fewer than ten people, and none such that can be
//! worked out from the others.
//!
//! Three walls stand behind each other. `closed`: nobody chooses whom a report counts, its parameters have short
//! lists of values. `hiding`: small counts are not told, nor others that would give them away within a table.
//! `rounding`: of every other count a reader learns the ten that it is in, so that what two of them differ by stays
//! open, in whatever reports they stand.

mod closed;
mod flow;
mod generated;
mod hiding;
mod marks;
mod protected;
mod rounding;
mod sheet;
mod table;

pub(crate) use marks::Figures;
pub(crate) use protected::Protected;

use crate::{
    Answer, Binding, Error, Kind, Language, Output, Parameter, Rendered, Report, Value, catalogue,
};
use closed::{Choice, Closed};
use std::collections::BTreeMap;

/// Figures about fewer people than this are hidden from readers who may not see individuals.
pub const SMALLEST_GROUP: u32 = 10;

/// Who reads a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Audience {
    /// People who may see its rows as they are.
    #[default]
    All,
    /// People who get figures only, each about that many people or more.
    Figures(Fewest),
}

/// The fewest people that a figure may be about: ten, where nobody says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fewest(i64);

impl Fewest {
    /// From 5 to 1,000: fewer than five protect nobody.
    pub fn new(people: u32) -> Result<Self, Error> {
        if (5..=1_000).contains(&people) {
            return Ok(Self(i64::from(people)));
        }
        Err(Error::Choice {
            what: "smallest group",
            asked: people.to_string(),
            choices: "5 to 1000",
        })
    }
}

impl Default for Fewest {
    fn default() -> Self {
        Self(SMALLEST_GROUP.into())
    }
}

/// The limits of a parameter for readers of protected figures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Allowed {
    pub default: Option<String>,
    /// Empty where there is no list.
    pub values: Vec<String>,
    /// `street`, `community`, `month` or `today_or_month`; empty where no such rule applies.
    pub step: &'static str,
}

/// A report as a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub name: String,
    pub media_type: &'static str,
    pub bytes: Vec<u8>,
}

/// Writes an answer as its audience may see it. For figures it must have been asked by [`Report::sql_for`] and
/// [`Report::bind_for`]; any other is refused.
pub fn render(
    report: &Report,
    binding: &Binding,
    answer: &Answer,
    audience: Audience,
    language: Language,
    output: Output,
) -> Result<File, Error> {
    let file = |rendered: Rendered<'_>| {
        Ok(File {
            name: rendered.file_name(output),
            media_type: output.media_type(),
            bytes: rendered.write(output)?,
        })
    };
    with_rendered(report, binding, answer, audience, language, file)
}

/// Gives `file` the answer as its audience may see it.
pub(crate) fn with_rendered<T>(
    report: &Report,
    binding: &Binding,
    answer: &Answer,
    audience: Audience,
    language: Language,
    file: impl FnOnce(Rendered<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let plain = Rendered::new(report, binding, answer, language)?;
    match audience {
        Audience::All => file(plain),
        Audience::Figures(Fewest(fewest)) => {
            report.check_closed(binding, answer.asked_us)?;
            let protected = Protected::new(report, answer, fewest, language)?;
            file(Rendered { answer: &protected.answer, protected: Some(&protected), ..plain })
        }
    }
}

/// The reports of the catalogue that an audience may have.
pub fn open_to(audience: Audience) -> impl Iterator<Item = &'static Report> {
    catalogue().iter().filter(move |report| report.check_audience(audience).is_ok())
}

impl Report {
    /// Refuses a report that the audience may not have, and names those that it may.
    pub fn check_audience(&self, audience: Audience) -> Result<(), Error> {
        match audience {
            Audience::All => Ok(()),
            Audience::Figures(_) => self.marks().map(|_| ()),
        }
    }

    /// The statement for an audience. Those who get figures only need a few counts more, which they do not see.
    pub fn sql_for(&self, audience: Audience) -> &str {
        match (audience, &self.figures_sql) {
            (Audience::Figures(_), Some(sql)) => sql,
            _ => &self.sql,
        }
    }

    /// [`Report::bind`], with the values that the audience may choose from.
    pub fn bind_for(
        &self,
        audience: Audience,
        given: &BTreeMap<String, String>,
        asked_us: i64,
        zone: &schema::Zone,
    ) -> Result<Binding, Error> {
        let is_generated = self.figures.as_ref().is_some_and(|marks| marks.is_generated);
        let given = &mut given.clone();
        if is_generated {
            semantic::expand_dates(given);
        }
        let binding = match audience {
            Audience::All => self.bind(given, asked_us, zone),
            Audience::Figures(_) => self.bind_closed(&self.by_present_names(given), asked_us, zone),
        }?;
        if is_generated {
            crate::metrics::check_periods(&binding)?;
        }
        Ok(binding)
    }

    /// The answer as data for its audience: a hidden figure is NULL, and its status `hidden`.
    pub fn protect(
        &self,
        binding: &Binding,
        answer: &Answer,
        audience: Audience,
    ) -> Result<Answer, Error> {
        Ok(self.protect_marked(binding, answer, audience)?.0)
    }

    /// [`Self::protect`], with the row and the column of each hidden figure.
    pub fn protect_marked(
        &self,
        binding: &Binding,
        answer: &Answer,
        audience: Audience,
    ) -> Result<(Answer, Vec<(usize, usize)>), Error> {
        let mut hidden = Vec::new();
        let Audience::Figures(Fewest(fewest)) = audience else {
            return Ok((answer.clone(), hidden));
        };
        self.check_closed(binding, answer.asked_us)?;
        let marks = self.marks()?;
        let mut answer = Protected::new(self, answer, fewest, Language::En)?.answer;
        for (row, cells) in answer.rows.iter_mut().enumerate() {
            for (at, (cell, (name, kind))) in cells.iter_mut().zip(&answer.columns).enumerate() {
                match (&cell, kind) {
                    (Value::Text(_), _) if !marks.is_group(name) => {
                        *cell = Value::Null;
                        hidden.push((row, at));
                    }
                    (Value::Int(whole), Kind::Real) => *cell = Value::Real(*whole as f64),
                    (Value::Real(real), Kind::Int) => *cell = Value::Int(real.round() as i64),
                    _ => {}
                }
            }
        }
        Ok((answer, hidden))
    }

    /// What readers of protected figures may give for a parameter at a local time.
    pub fn allowed(&self, parameter: &Parameter, local_us: i64) -> Result<Allowed, Error> {
        let default = self.choose(parameter, None, local_us).ok();
        let closed = self.marks()?.allowed.get(&parameter.name);
        let (values, step) =
            closed.map_or_else(|| (Vec::from_iter(default.clone()), ""), Closed::parts);
        Ok(Allowed { default, values, step })
    }

    /// The site's definition files whose SQL this report contains.
    pub fn site_files(&self) -> &[String] {
        &self.site_files
    }

    /// Binds with the closed lists that the report has for those who get figures only.
    fn bind_closed(
        &self,
        given: &BTreeMap<String, String>,
        asked_us: i64,
        zone: &schema::Zone,
    ) -> Result<Binding, Error> {
        let local_us = zone.local_us(asked_us);
        let mut settled = given.clone();
        for parameter in &self.parameters {
            let text = given.get(&parameter.name).map(|text| text.trim());
            settled.insert(parameter.name.clone(), self.choose(parameter, text, local_us)?);
        }
        self.bind(&settled, asked_us, zone)
    }

    /// Refuses what was bound without these lists.
    fn check_closed(&self, binding: &Binding, asked_us: i64) -> Result<(), Error> {
        for (parameter, (_, text)) in self.parameters.iter().zip(&binding.shown) {
            self.choose(parameter, Some(text), binding.zone.local_us(asked_us))?;
        }
        Ok(())
    }

    /// Without a list there is nothing to choose: it is the default.
    fn choose(
        &self,
        parameter: &Parameter,
        given: Option<&str>,
        local_us: i64,
    ) -> Result<String, Error> {
        let default = Choice::Text(parameter.default.clone().unwrap_or_default());
        let only = Closed::Values(vec![default]);
        let closed = self.marks()?.allowed.get(&parameter.name).unwrap_or(&only);
        closed.settle(parameter, given, local_us).ok_or_else(|| Error::Closed {
            report: self.id.clone(),
            name: parameter.name.clone(),
            given: given.unwrap_or_default().chars().take(40).filter(|c| !c.is_control()).collect(),
            allowed: closed.allowed(),
        })
    }

    /// What the report says of its figures, where it has any for those who get nothing else.
    fn marks(&self) -> Result<&Figures, Error> {
        let why = match &self.figures {
            Some(Figures { lists: Some(what), .. }) => format!("lists {what} one by one"),
            Some(Figures { refusal: Some(why), .. }) => {
                let open = "a query that does not".to_owned();
                return Err(Error::FiguresOnly { report: self.id.clone(), why: why.clone(), open });
            }
            Some(marks) => return Ok(marks),
            None => "does not say what its figures count".to_owned(),
        };
        let is_open =
            |report: &&Report| report.figures.as_ref().is_some_and(|marks| marks.lists.is_none());
        let open: Vec<&str> =
            catalogue().iter().filter(is_open).map(|report| report.id.as_str()).collect();
        Err(Error::FiguresOnly { report: self.id.clone(), why, open: open.join(", ") })
    }
}

#[cfg(test)]
mod tests;
