//! What is asked of the registers before a report runs: whether its parameters name anything, and whether its inputs
//! are there and fresh.

use crate::names::SavedNames;
use crate::rendering::{fetch, refuse, sight_of};
use authorization::Api;
use authorization::caller::current;
use handlers::query::ask_of;
use reports::query::to_cell;
use reports::{Answer, Binding, Report, Value, Warning};
use schema::Class;
use schema::table::Cell;
use std::borrow::Cow;
use tonic::Status;
use warehouse::{Sight, Subqueries, wants_rows};

/// The column of [`Warning::probe_sql`] with the keys that an input lacks.
const GAPS: usize = 3;

/// A report, with the sight and the moment that it runs with.
pub(super) struct Checks<'a> {
    pub(super) api: &'a Api,
    pub(super) report: &'a Report,
    pub(super) sight: &'a Sight,
    pub(super) known_us: Option<i64>,
}

impl Checks<'_> {
    /// Refuses a parameter that names nothing.
    pub(super) async fn parameters(&self, binding: &Binding) -> Result<(), Status> {
        for lookup in self.report.lookups(binding) {
            let unknown = self.ask(self.sight, &lookup.sql, vec![to_cell(&lookup.keys)]).await?;
            lookup.check(&unknown).map_err(|error| refuse(&error))?;
        }
        Ok(())
    }

    /// Refuses a filter's value that no row has. An aggregate-only reader must not learn that.
    pub(super) async fn filters(&self) -> Result<(), Status> {
        for sql in &self.report.filter_checks {
            let found = self.ask(self.sight, sql, Vec::new()).await?;
            if let Some(message) = found.rows.iter().flatten().find_map(Value::as_text) {
                return Err(Status::invalid_argument(message));
            }
        }
        Ok(())
    }

    /// Checks the parameters, and adds a warning for each input that is missing or stale.
    pub(super) async fn all(&self, binding: &mut Binding) -> Result<(), Status> {
        self.parameters(binding).await?;
        let inputs: Vec<&str> = self.report.inputs.keys().map(String::as_str).collect();
        if inputs.is_empty() {
            return Ok(());
        }
        let asked_us = self.known_us.unwrap_or_else(replica::clock::now_us);
        let day = self.report.input_day(binding, asked_us);
        // A hidden time would pass for a missing input. The day of a table's newest row names nobody.
        let class = if self.report.is_custom { self.sight.class } else { Class::Sensitive };
        let sight = Sight { class, ..self.sight.clone() };
        let region = binding.shown.iter().find(|it| it.0 == "region").map_or("", |it| &it.1);
        let probe = Warning::probe_sql(&inputs, day, region);
        let mut probed = self.ask(&sight, &probe, Vec::new()).await?;
        // A shipped report may read the whole district for a region's reader, but gaps name keys of single rows.
        let regions = sight_of(self.api, &current()).regions;
        if regions.is_some()
            && regions != sight.regions
            && probed.rows.iter().any(|row| row[GAPS] != Value::Null)
        {
            let own = self.ask(&Sight { regions, ..sight }, &probe, Vec::new()).await?;
            for (row, own) in probed.rows.iter_mut().zip(own.rows) {
                row[GAPS] = own[GAPS].clone();
            }
        }
        // The state of feeds has no history.
        let reader = self.api.replica.warehouse().analytics();
        let overdue = match self.known_us {
            None => ask_of(&reader, Warning::OVERDUE_SQL, Vec::new(), 0).await?.rows,
            Some(_) => Vec::new(),
        };
        let found = probed.rows.iter().filter_map(|row| Warning::from_probe(row, &overdue, day));
        binding.warnings.extend(found);
        let city = self.api.replica.warehouse().city();
        let are_whole =
            |regions: &Vec<String>| city.is_some_and(|it| it.snapshot().are_whole(regions));
        if self.sight.regions.as_ref().is_some_and(|regions| !are_whole(regions)) {
            let is_past = i64::from(day) < binding.zone.day(asked_us);
            binding.warnings.extend(Warning::of_regional_rows(&self.report.sql, is_past));
        }
        Ok(())
    }

    /// On a node with an engine, computes the checks of a generated report here and puts their values into it.
    /// `DataFusion` plans a shared subquery again for each use, which takes far longer than the checks do.
    pub(super) async fn precompute(&self) -> Result<Cow<'_, Report>, Status> {
        let has_engine = self.api.replica.warehouse().has_engine();
        if !has_engine || !wants_rows() || self.report.checks.is_empty() {
            return Ok(Cow::Borrowed(self.report));
        }
        let mut known = Vec::new();
        for check in &self.report.checks {
            let query =
                format!("SELECT it::VARCHAR, typeof(it) FROM ({}) _check(it)", check.statement);
            let answer = self.ask(self.sight, &query, Vec::new()).await?;
            let text = |at: usize| answer.rows.first()?[at].as_text();
            known.push(text(1).map(|kind| Subqueries::constant(text(0), kind)));
        }
        Ok(Cow::Owned(self.report.with_check_values(&known)))
    }

    async fn ask(&self, sight: &Sight, sql: &str, params: Vec<Cell>) -> Result<Answer, Status> {
        let sql = self.known_us.map_or_else(|| sql.to_owned(), |at_us| reports::as_of(sql, at_us));
        let sql = warehouse::write_out(&sql, &SavedNames(self.api), "").await?;
        let reader = self.api.replica.warehouse().analytics().seen_by(sight);
        Ok(fetch(self.api, &reader, &sql, params, !self.report.is_custom, None).await?.1)
    }
}
