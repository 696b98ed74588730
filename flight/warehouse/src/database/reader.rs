//! Read-only access to the warehouse, as an analyst has it.

mod constant;

pub use constant::Constant;

use std::sync::{Arc, atomic::Ordering};

use arrow::datatypes::{DataType, SchemaRef};
use futures::TryStreamExt as _;
use schema::Class;
use schema::table::{Cell, Table};

use super::{
    Parameter, Relation,
    answer::{Answer, ask, query, scan, unanswered},
    city::{is_own, names_own_table},
    engine::{Request, Written},
    guard::Checked,
    parameter::parameter_count,
    query::{Head, Outcome, Task},
    results::{Fetched, Key},
    scan::{RegisterRows, Scan},
    scoped::{FeatureTable, Scope, Touched, moment_of},
    shown::with_log_index,
    store::Store,
    subqueries::{Lookup, Subqueries},
};
use crate::{Error, Lineage, Sight, point_in_time::Apart};

/// The columns that a statement gives and how many parameters it takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Described {
    pub schema: SchemaRef,
    pub parameters: usize,
    /// Text where a parameter's type is open, or where its value was given.
    pub parameter_types: Vec<DataType>,
}

/// Read-only access; cheap to clone. By itself it sees everything.
#[derive(Clone, Debug)]
pub struct Reader {
    store: Arc<Store>,
    /// At a city, the cluster's own warehouse, which answers about its audit log, nodes and the like.
    own: Option<Arc<Store>>,
    /// What is seen, where that is not everything.
    sight: Option<Arc<Sight>>,
    /// Set if its statements go to the engine, where the node has one.
    written: Option<Written>,
    /// Whose share of the places its queries take. The node's own take none.
    caller: Option<Arc<str>>,
}

impl Reader {
    pub(super) fn new(store: Arc<Store>) -> Self {
        Self { store, own: None, sight: None, written: None, caller: None }
    }

    /// The reader of a city's database, with the warehouse of its cluster.
    pub(super) fn beside(self, own: &Self) -> Self {
        Self { own: Some(Arc::clone(&own.store)), ..self }
    }

    /// The database that answers a statement.
    fn store_for(&self, sql: &str) -> &Arc<Store> {
        let Some(own) = &self.own else { return &self.store };
        // An answer's log index is always that of the cluster that gave it.
        self.store.recorded.fetch_max(own.recorded.load(Ordering::Acquire), Ordering::AcqRel);
        if names_own_table(sql) { own } else { &self.store }
    }

    /// Every table and view.
    pub fn relations(&self) -> Vec<Relation> {
        self.store.world().relations.clone()
    }

    /// The same warehouse as a caller sees it: whatever is asked, what is hidden changes no answer.
    #[must_use]
    pub fn seen_by(&self, sight: &Sight) -> Self {
        let sight = (!sight.is_unfiltered()).then(|| Arc::new(sight.clone()));
        Self { sight, ..self.clone() }
    }

    /// The same reader whose queries leave places for other callers.
    #[must_use]
    pub fn for_caller(self, name: &str) -> Self {
        Self { caller: Some(name.into()), ..self }
    }

    /// The same reader whose statements run on the city's engine, if this node has one.
    #[must_use]
    pub fn on_engine(self, written: Written) -> Self {
        Self { written: self.store.has_engine.load(Ordering::Acquire).then_some(written), ..self }
    }

    /// Runs one statement that reads.
    pub async fn query(&self, sql: &str, params: Vec<Cell>) -> Result<Answer, Error> {
        let params: Vec<Parameter> = params.into_iter().map(Parameter::from).collect();
        self.run(&self.check(sql).await?, vec![params]).await
    }

    /// The rows of a statement; it stops once there are more than `rows_max`.
    ///
    /// With `today`, the local day, the result is cached for readers with the same sight until a table that it read
    /// changes. A user's SQL may be volatile in ways that are not detected, so pass it only if they ask for that.
    pub async fn fetch(
        &self,
        sql: &str,
        params: Vec<Parameter>,
        rows_max: usize,
        today: Option<i64>,
        subqueries: Option<Subqueries<'_>>,
    ) -> Result<Fetched, Error> {
        let store = self.store_for(sql);
        let results = &store.results;
        let is_now = moment_of(sql)?.is_none();
        let key = today.filter(|_| is_now).map(|day| Key {
            day,
            params: params.clone(),
            sight: self.sight.clone(),
            sql: sql.to_owned(),
        });
        // Read first: a result that is still there has outlived everything recorded so far.
        let recorded = store.recorded.load(Ordering::Acquire);
        if let Some(found) = key.as_ref().and_then(|key| results.find(key)) {
            return Ok(Fetched { log_index: found.log_index.max(recorded), ..found });
        }
        let versions = key.as_ref().and_then(|key| results.versions(key));
        let mut fetched = None;
        if let Some((key, subqueries)) = key.as_ref().zip(subqueries) {
            let lookup = Lookup::new(results, key, &subqueries.statements);
            let sql = (subqueries.rewrite)(&lookup.values);
            fetched =
                lookup.finish(results, &self.collect(&sql, params.clone(), rows_max).await?)?;
        }
        let fetched = match fetched {
            Some(fetched) => fetched,
            None => self.collect(sql, params, rows_max).await?,
        };
        let rows: usize = fetched.batches.iter().map(arrow::array::RecordBatch::num_rows).sum();
        if let Some((key, versions)) = key.zip(versions).filter(|_| rows <= rows_max) {
            results.store(key, versions, &fetched);
        }
        Ok(fetched)
    }

    async fn collect(
        &self,
        sql: &str,
        params: Vec<Parameter>,
        rows_max: usize,
    ) -> Result<Fetched, Error> {
        let statement = self.check(sql).await?;
        let mut answer = self.run(&statement, vec![params]).await?;
        let (mut batches, mut rows) = (Vec::new(), 0);
        while rows <= rows_max
            && let Some(batch) = answer.try_next().await?
        {
            rows += batch.num_rows();
            batches.push(batch);
        }
        let (schema, log_index) = (Arc::clone(&answer.schema), answer.log_index);
        #[expect(clippy::disallowed_methods, reason = "the age of a result on this node")]
        let computed_at = std::time::SystemTime::now();
        Ok(Fetched { statement, schema, batches, log_index, computed_at })
    }

    /// Runs a statement that was checked before, once for each set of parameters. All of them see one
    /// recorded state, and their rows follow each other.
    pub async fn run(
        &self,
        statement: &Checked,
        sets: Vec<Vec<Parameter>>,
    ) -> Result<Answer, Error> {
        self.has_made(statement)?;
        let checked = statement.for_run();
        let task = match self.written {
            Some(written) => {
                let request = Request {
                    checked: checked.clone(),
                    sets: sets.clone(),
                    written,
                    wants_rows: true,
                };
                Task::OnEngine(request, Box::new(Task::Run(checked, sets)))
            }
            None => Task::Run(checked, sets),
        };
        let store = self.store_for(statement.sql());
        store.wait_filled().await?;
        query(store, self.caller.as_deref(), task).await
    }

    /// Gives rows from the node's memory as the answer to `FROM table`, within the limits of any query.
    pub async fn scan(
        &self,
        table: &'static Table,
        rows: Box<dyn RegisterRows>,
        log_index: u64,
    ) -> Result<Answer, Error> {
        let schema = self.describe(&format!("FROM {}", table.name)).await?.schema;
        let schema = with_log_index(&schema, log_index);
        scan(&self.store, self.caller.as_deref(), Scan { table, rows, schema, log_index }).await
    }

    /// Finds out whether a text is one statement that reads.
    pub async fn check(&self, sql: &str) -> Result<Checked, Error> {
        self.check_apart(sql, Vec::new()).await
    }

    /// As [`Self::check`], of a statement that reads tables of features, which are made before it runs.
    pub async fn check_apart(&self, sql: &str, apart: Vec<Apart>) -> Result<Checked, Error> {
        let checked = self.check_in_store(sql, apart).await?;
        if self.own.is_some() && names_own_table(sql) {
            let tables = self.touched(&checked).await?.tables;
            if let Some(other) = tables.iter().find(|table| !is_own(table)) {
                return Err(Error::Query(format!(
                    "{other} is of the districts, and the statement also names a table of the city's \
                     own cluster: ask for them one after the other"
                )));
            }
        }
        Ok(checked)
    }

    async fn check_in_store(&self, sql: &str, apart: Vec<Apart>) -> Result<Checked, Error> {
        let store = self.store_for(sql);
        store.wait_filled().await?;
        let known = store.verdicts.find(sql, self.sight.as_ref());
        if let Some(known) = known.filter(|known| apart.is_empty() && self.is_for(known)) {
            return Ok(known);
        }
        let past = moment_of(sql)?;
        let is_rewritten = past.is_some() || store.world().rewrites(sql);
        let sight = self.sight.clone().or(is_rewritten.then(|| Arc::new(Sight::all())));
        let scope = sight.clone().map(|sight| Scope {
            at_us: past.map(|(_, at_us)| at_us),
            features: apart.iter().map(|call| FeatureTable::of(call, &sight)).collect(),
            sight,
        });
        let task = Task::Check(past.map_or(sql, |(now, _)| now).to_owned(), scope);
        let Outcome::Checked(mut checked) = ask(store, task).await? else {
            return Err(unanswered());
        };
        if let Some(sight) = &sight {
            checked.adopt(sight);
        }
        if apart.is_empty() {
            store.verdicts.keep(sql, &checked);
        }
        Ok(checked)
    }

    /// What a statement's result owes to columns above a class, without running it.
    pub async fn lineage(&self, sql: &str, class: Class) -> Result<Lineage, Error> {
        match ask(self.store_for(sql), Task::Lineage(sql.to_owned(), class)).await? {
            Outcome::Lineage(lineage) => Ok(lineage),
            _ => Err(unanswered()),
        }
    }

    /// What a statement looks at. Of one that cannot be read so, such as EXPLAIN, nothing is known.
    pub async fn touched(&self, statement: &Checked) -> Result<Touched, Error> {
        if let Some(known) = statement.touched() {
            return Ok(known.clone());
        }
        let found = ask(self.store_for(statement.sql()), Task::Touched(statement.clone())).await?;
        let Outcome::Touched(found) = found else { return Err(unanswered()) };
        statement.keep_touched(found.clone());
        Ok(found)
    }

    /// Whether a statement was checked for who sees what this reader sees, and for the tables as they are.
    pub fn is_for(&self, statement: &Checked) -> bool {
        statement.sight() == self.sight.as_ref()
            && self.store_for(statement.sql()).world().is_current(statement)
    }

    fn has_made(&self, statement: &Checked) -> Result<(), Error> {
        if statement.sight() == self.sight.as_ref() {
            return Ok(());
        }
        Err(Error::denied(
            "the statement was prepared with other rights; prepare it again".to_owned(),
        ))
    }

    /// A statement's columns and parameters, without running it.
    pub async fn describe(&self, sql: &str) -> Result<Described, Error> {
        let checked = self.check(sql).await?;
        self.describe_checked(&checked, None).await
    }

    /// As [`Self::describe`]; the parameters' values decide types that the text leaves open.
    pub async fn describe_checked(
        &self,
        statement: &Checked,
        params: Option<Vec<Parameter>>,
    ) -> Result<Described, Error> {
        self.has_made(statement)?;
        let store = self.store_for(statement.sql());
        let task = |params| Task::Describe(statement.clone(), params);
        if let Some(written @ Written::ForEngine) = self.written {
            let nulls = || vec![Cell::Null.into(); parameter_count(statement.sql())];
            let sets = vec![params.clone().unwrap_or_else(nulls)];
            let request = Request { checked: statement.clone(), sets, written, wants_rows: false };
            let is_open = params.is_none();
            let described =
                describe(store, Task::OnEngine(request, Box::new(task(params)))).await?;
            // The engine knows no parameters. Where DuckDB can bind the statement, it knows their types.
            let own = if is_open && described.parameters > 0 {
                describe(store, task(None)).await.ok()
            } else {
                None
            };
            return Ok(Described {
                schema: Arc::clone(&described.schema),
                ..own.unwrap_or(described)
            });
        }
        if params.is_some() {
            return describe(store, task(params)).await;
        }
        // A checked statement keeps its columns, and drivers prepare before each run.
        let Some(known) = statement.described().get() else {
            let described = describe(store, task(None)).await?;
            return Ok(statement.described().get_or_init(|| described).clone());
        };
        let schema = with_log_index(&known.schema, store.recorded.load(Ordering::Acquire));
        Ok(Described { schema, ..known.clone() })
    }
}

/// A statement's columns and parameters. The values decide types that the text leaves open.
async fn describe(store: &Arc<Store>, task: Task) -> Result<Described, Error> {
    let Outcome::Head(Head { schema, parameter_types, .. }) = ask(store, task).await? else {
        return Err(unanswered());
    };
    Ok(Described { schema, parameters: parameter_types.len(), parameter_types })
}
