//! Which register rows a view reads, and the way from an entity to each of them.

use crate::views::column::{ColumnPath, Step};
use crate::views::view::{FeatureView, Source};
use schema::{civil, site};
use std::collections::BTreeSet;

/// A view reads the rows of `table` whose `column` holds the key that `path` leads to.
#[derive(Clone, Debug, PartialEq)]
pub struct Dependency {
    pub table: &'static str,
    pub column: usize,
    /// Starts at the entity's key. Empty where that key is the one.
    pub path: Vec<Step>,
    /// A time column: only entities that are later than a row read it.
    pub earlier_by: Option<usize>,
}

impl FeatureView {
    /// Each once, those that are found by the entity's own key first.
    pub fn dependencies(&self) -> Vec<Dependency> {
        let entity = self.entity();
        let by_key = |table, path: &[Step]| Dependency {
            table,
            column: 0,
            path: path.to_vec(),
            earlier_by: None,
        };
        let mut all = vec![by_key(entity.table_name(), &[])];
        if entity.includes_claims() {
            all.push(by_key("benefit_claim", &[]));
        }
        if self.site_table().is_some() || self.linked_paths().next().is_some() {
            all.push(by_key(site::ENTITY_REGISTER, &[]));
        }
        let mut add = |dependency| {
            if !all.contains(&dependency) {
                all.push(dependency);
            }
        };
        for feature in self.definitions() {
            let cases = feature.source.cases();
            let steps = match (&feature.source, &cases) {
                // The rest is in `linked_paths`.
                (Source::Column { path, .. }, _) => {
                    path.steps().get(..=path.built_in_steps().len()).unwrap_or(path.steps())
                }
                (Source::Score(score), _) => {
                    add(Dependency {
                        column: civil::SCORE_ENTITY,
                        ..by_key("score", score.via_steps())
                    });
                    score.via_steps()
                }
                (Source::Rows { of, .. }, _) | (_, Some(of)) => {
                    let Some(rows) = of.selection(entity) else { continue };
                    add(Dependency {
                        table: civil::TABLES[rows.chronicle.table].name,
                        column: rows.chronicle.owner,
                        path: of.via_steps().to_vec(),
                        earlier_by: rows.only_earlier.then_some(rows.chronicle.time),
                    });
                    of.via_steps()
                }
                _ => continue,
            };
            for (at, step) in steps.iter().enumerate() {
                add(by_key(step.table.name, &steps[..at]));
            }
        }
        all.sort_by_key(|dependency| dependency.path.len());
        all
    }

    /// The paths that lead from a column of the site's own to another of its tables.
    pub fn linked_paths(&self) -> impl Iterator<Item = &ColumnPath> {
        self.definitions().iter().filter_map(|feature| match &feature.source {
            Source::Column { path, .. } if path.site_fields().len() > 1 => Some(path),
            _ => None,
        })
    }

    /// Whether one of its paths leads to the rows of a declared table.
    pub fn links_to(&self, table: &str) -> bool {
        self.linked_paths().flat_map(|it| &it.site_fields()[1..]).any(|it| it.table() == table)
    }

    /// Whether a change to this table can change a value of the view, or add an entity to it.
    pub fn reads_table(&self, table: &str) -> bool {
        self.dependencies().iter().any(|dependency| dependency.table == table)
    }

    /// Refuses a view that reads columns of the site's own which are not declared so, or another table's events.
    pub fn check_declared(&self, site: &site::Site) -> Result<(), String> {
        self.site_table().map_or(Ok(()), |table| site.check_entities(table))?;
        self.joins().iter().try_for_each(|join| join.check_declared(site))?;
        self.definitions().iter().try_for_each(|feature| match &feature.source {
            Source::Column { path, transform } => path
                .check_declared(site, transform)
                .map_err(|why| format!("feature {}: {why}", feature.name)),
            source => {
                let owners = source.kinds().iter().filter_map(|it| site.table_of_kind(it.as_str()));
                match owners.filter_map(|it| Some((it, self.site_table()?))).find(|(owner, own)| owner.name != *own) {
                    Some((owner, own)) => Err(format!(
                        "feature {}: its events have the keys of {}, which are not those of {own}: send them for {own} too",
                        feature.name, owner.name
                    )),
                    None => Ok(()),
                }
            }
        })
    }

    /// Every table and column that a feature reads, directly or through other features.
    pub fn source_columns(&self, feature: usize) -> Vec<(&str, &str)> {
        let all = self.definitions();
        let named = |step: &Step| (step.table.name, step.column().name);
        let (mut columns, mut seen, mut open) = (BTreeSet::new(), BTreeSet::new(), vec![feature]);
        while let Some(at) = open.pop() {
            let Some(definition) = all.get(at).filter(|_| seen.insert(at)) else { continue };
            match &definition.source {
                Source::Window { .. } | Source::Sequence(_) => {
                    columns.insert(("sensor_event", "value"));
                    columns.extend(
                        definition.source.cases().map(|of| (of.table().name, of.column().name)),
                    );
                }
                Source::Column { path, .. } => {
                    columns.extend(path.built_in_steps().iter().map(named));
                    let fields = path.site_fields().iter().map(|it| it.field.as_str());
                    columns.extend(fields.map(|it| it.split_once('.').unwrap_or((it, "*"))));
                }
                Source::Rows { of, .. } => {
                    let table = of.table();
                    let filtered =
                        of.filter.conditions().iter().map(|it| &table.columns[it.column]);
                    columns.extend(filtered.chain([of.column()]).map(|it| (table.name, it.name)));
                    columns.extend(of.via_steps().iter().map(named));
                }
                Source::Score(score) => {
                    columns.extend(score.via_steps().iter().map(named).chain([("score", "score")]));
                }
                Source::Joined(_) => {
                    for join in self.joins() {
                        let Some(own) = join.positions.iter().position(|it| *it == at) else {
                            continue;
                        };
                        columns.extend(join.view.source_columns(own));
                        for path in join.key.paths() {
                            columns.extend(
                                path.site_fields().iter().filter_map(|it| it.field.split_once('.')),
                            );
                        }
                    }
                }
                Source::Expression(expression) => {
                    let inputs = expression.names().iter();
                    open.extend(
                        inputs.filter_map(|name| all.iter().position(|it| it.name == *name)),
                    );
                }
            }
        }
        columns.into_iter().collect()
    }
}
