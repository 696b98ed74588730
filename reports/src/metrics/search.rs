//! Searches the catalogue by word, domain and indicator.

use crate::{Report, Words};
use semantic::{Model, Spec};
use std::collections::BTreeSet;

/// A report as the catalogue lists it.
#[derive(Clone, Debug)]
pub struct Entry {
    pub id: String,
    pub title: Words,
    pub question: Words,
    pub domain: String,
    pub family: Option<String>,
    pub measures: Vec<String>,
    /// Official indicator codes, of every edition.
    pub codes: Vec<String>,
    /// The site's file that defines it.
    pub file: Option<String>,
    /// The titles of its columns or lines.
    pub headings: String,
    /// The tables that it needs.
    pub inputs: Vec<String>,
    pub is_minor: bool,
}

impl From<&Report> for Entry {
    fn from(report: &Report) -> Self {
        Self {
            id: report.id.clone(),
            title: report.title.clone(),
            question: report.question.clone(),
            domain: report.domain.clone(),
            family: None,
            measures: Vec::new(),
            codes: Vec::new(),
            file: None,
            inputs: report.inputs.keys().cloned().collect(),
            is_minor: false,
            headings: report
                .columns
                .iter()
                .flat_map(|it| [&it.title.zh, " ", &it.title.en, " "])
                .collect(),
        }
    }
}

impl Entry {
    pub(super) fn generated(model: &Model, spec: &Spec, is_sites: bool) -> Self {
        let measures = spec.query.measures.iter().map(|name| &model.measures()[name]);
        let codes = measures.clone().flat_map(|it| &it.codes).map(|it| &it.code);
        let codes: BTreeSet<_> =
            codes.chain(spec.lines.iter().flat_map(|it| &it.code)).chain(&spec.number).collect();
        let titles = measures.map(|it| &it.title).chain(spec.lines.iter().flat_map(|it| &it.title));
        let mut headings: String = titles.flat_map(|it| [&it.zh, " ", &it.en, " "]).collect();
        // People ask for a table by street, not by place.
        if spec.query.by_region {
            headings.push_str("街道 乡镇 社区 street community");
        }
        Self {
            id: spec.id.clone(),
            title: spec.title.clone(),
            question: spec.question.clone(),
            domain: spec.domain.clone(),
            family: Some(spec.family.clone()),
            measures: spec.query.measures.clone(),
            codes: codes.into_iter().cloned().collect(),
            file: is_sites.then(|| spec.file.clone()),
            headings,
            inputs: model.tables_of(spec),
            is_minor: model.is_minor(spec),
        }
    }
}

/// An empty field matches everything.
#[derive(Clone, Debug, Default)]
pub struct Search {
    /// Each must occur, in either language and in any case.
    pub words: String,
    pub domain: String,
    /// An official code, or the name of a measure.
    pub indicator: String,
}

impl Search {
    pub fn matches(&self, entry: &Entry) -> bool {
        let Entry { id, title, question, headings, .. } = entry;
        let indicators = || entry.measures.iter().chain(&entry.codes);
        let has = |word: &str| {
            let texts = [id, &title.zh, &title.en, &question.zh, &question.en, headings];
            texts.into_iter().chain(indicators()).any(|text| text.to_lowercase().contains(word))
        };
        (self.domain.is_empty()
            || super::domain(&self.domain).unwrap_or(&self.domain) == entry.domain)
            && (self.indicator.is_empty()
                || indicators().any(|it| it.eq_ignore_ascii_case(&self.indicator)))
            && self.words.to_lowercase().split_whitespace().all(has)
    }
}
