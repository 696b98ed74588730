//! Read-only access to the warehouse, as an analyst has it.

use std::sync::{Arc, atomic::Ordering};

use arrow::datatypes::{DataType, SchemaRef};
use futures::TryStreamExt as _;
use schema::Class;
use schema::table::{Cell, Table};

use super::{
    Parameter, Relation,
    city::{is_own, names_own_table},
    deep::spawn_deep,
    engine::{Request, Written},
    guard::{Checked, check},
    parameter::parameter_count,
    pool::Pool,
    query::{Answer, Task, describe, query},
    results::{Fetched, Key},
    scan::{RegisterRows, Scan},
    scoped::{Touched, moment_of, scope, touched, trace, tree_of},
    shown::with_log_index,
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
    pool: Arc<Pool>,
    /// At a city, the cluster's own warehouse, which answers about its audit log, nodes and the like.
    own: Option<Arc<Pool>>,
    /// What is seen, where that is not everything.
    sight: Option<Arc<Sight>>,
    /// Set if its statements go to the engine, where the node has one.
    written: Option<Written>,
    /// Whose share of the places its queries take. The node's own take none.
    caller: Option<Arc<str>>,
}

impl Reader {
    pub(super) fn new(pool: Arc<Pool>) -> Self {
        Self { pool, own: None, sight: None, written: None, caller: None }
    }

    /// The reader of a city's database, with the warehouse of its cluster.
    pub(super) fn beside(self, own: &Self) -> Self {
        Self { own: Some(Arc::clone(&own.pool)), ..self }
    }

    /// The database that answers a statement.
    fn pool_for(&self, sql: &str) -> &Arc<Pool> {
        let Some(own) = &self.own else { return &self.pool };
        // An answer's log index is always that of the cluster that gave it.
        self.pool.recorded.fetch_max(own.recorded.load(Ordering::Acquire), Ordering::AcqRel);
        if names_own_table(sql) { own } else { &self.pool }
    }

    /// Every table and view.
    pub fn relations(&self) -> Vec<Relation> {
        self.pool.world().relations.clone()
    }

    pub(super) fn pool(&self) -> &Pool {
        &self.pool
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
        Self { written: self.pool.engine.get().map(|_| written), ..self }
    }

    /// Runs one statement that reads.
    pub async fn query(&self, sql: &str, params: Vec<Cell>) -> Result<Answer, Error> {
        let params: Vec<Parameter> = params.into_iter().map(Parameter::from).collect();
        if self.sight.is_some() || moment_of(sql)?.is_some() || self.pool.world().rewrites(sql) {
            let checked = self.check(sql).await?;
            return self.run(&checked, vec![params]).await;
        }
        self.pool.wait_filled().await?;
        let task = match self.pool.verdicts.find(sql, None).filter(Checked::is_plain) {
            Some(known) => Task::Run(known, vec![params]),
            None => Task::Check(sql.to_owned(), params),
        };
        query(&self.pool, self.caller.as_deref(), task).await
    }

    /// The rows of a statement; it stops once there are more than `rows_max`.
    ///
    /// With `today`, the local day, the result is cached for readers with the same sight until a table that it read
    /// changes. Pass it only for hearth's own SQL: a user's may be volatile in ways that are not detected.
    pub async fn fetch(
        &self,
        sql: &str,
        params: Vec<Parameter>,
        rows_max: usize,
        today: Option<i64>,
        subqueries: Option<Subqueries<'_>>,
    ) -> Result<Fetched, Error> {
        let pool = self.pool_for(sql);
        let results = &pool.results;
        let is_now = moment_of(sql)?.is_none();
        let key = today.filter(|_| is_now).map(|day| Key {
            day,
            params: params.clone(),
            sight: self.sight.clone(),
            sql: sql.to_owned(),
        });
        // Read first: a result that is still there has outlived everything recorded so far.
        let recorded = pool.recorded.load(Ordering::Acquire);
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
        Ok(Fetched { statement, schema, batches, log_index })
    }

    /// Runs a statement that was checked before, once for each set of parameters. All of them see one
    /// recorded state, and their rows follow each other.
    pub async fn run(
        &self,
        statement: &Checked,
        sets: Vec<Vec<Parameter>>,
    ) -> Result<Answer, Error> {
        self.has_made(statement)?;
        let checked = statement.clone();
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
        let pool = self.pool_for(statement.sql());
        pool.wait_filled().await?;
        query(pool, self.caller.as_deref(), task).await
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
        query(
            &self.pool,
            self.caller.as_deref(),
            Task::Scan(Scan { table, rows, schema, log_index }),
        )
        .await
    }

    /// Finds out whether a text is one statement that reads.
    pub async fn check(&self, sql: &str) -> Result<Checked, Error> {
        self.check_apart(sql, Vec::new()).await
    }

    /// As [`Self::check`], of a statement that reads tables of features, which are made before it runs.
    pub async fn check_apart(&self, sql: &str, apart: Vec<Apart>) -> Result<Checked, Error> {
        let checked = self.check_in_pool(sql, apart).await?;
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

    async fn check_in_pool(&self, sql: &str, apart: Vec<Apart>) -> Result<Checked, Error> {
        let pool = self.pool_for(sql);
        pool.wait_filled().await?;
        let known = pool.verdicts.find(sql, self.sight.as_ref());
        if let Some(known) = known.filter(|known| apart.is_empty() && self.is_for(known)) {
            return Ok(known);
        }
        let past = moment_of(sql)?.map(|(now, at_us)| (now.to_owned(), at_us));
        let is_rewritten = past.is_some() || pool.world().rewrites(sql);
        let everything = is_rewritten.then(|| Arc::new(Sight::all()));
        let (sql, sight) = (sql.to_owned(), self.sight.clone().or(everything));
        parse(pool, move |pool, connection| {
            let _named = crate::redact::in_flight(&sql);
            let Some(sight) = sight else { return pool.verdicts.check(connection, &sql) };
            let (text, at_us) =
                past.as_ref().map_or((&sql, None), |(now, at_us)| (now, Some(*at_us)));
            let checked = check(connection, text)?;
            if checked.explains() && !(sight.is_all() && at_us.is_none()) {
                return Err(Error::Denied(
                    "EXPLAIN is of now, and for who sees the whole district and every column"
                        .to_owned(),
                ));
            }
            let scoped =
                scope(connection, &pool.world(), (&sight, at_us), (checked.sql(), &apart))?;
            let checked = checked.with(scoped);
            if apart.is_empty() {
                pool.verdicts.keep(&sql, &checked);
            }
            Ok(checked)
        })
        .await
    }

    /// What a statement's result owes to columns above a class, without running it.
    pub async fn lineage(&self, sql: &str, class: Class) -> Result<Lineage, Error> {
        let (pool, sql) = (self.pool_for(sql), sql.to_owned());
        parse(pool, move |pool, connection| {
            trace(connection, &pool.world(), class, &tree_of(connection, &sql)?)
        })
        .await
    }

    /// What a statement looks at. Of one that cannot be read so, such as EXPLAIN, nothing is known.
    pub async fn touched(&self, statement: &Checked) -> Result<Touched, Error> {
        if let Some(known) = statement.touched() {
            return Ok(known.clone());
        }
        let statement = statement.clone();
        parse(self.pool_for(statement.sql()), move |pool, connection| {
            let found = touched(connection, &pool.world(), &statement).unwrap_or_default();
            statement.keep_touched(found.clone());
            Ok(found)
        })
        .await
    }

    /// Whether a statement was checked for who sees what this reader sees, and for the tables as they are.
    pub fn is_for(&self, statement: &Checked) -> bool {
        statement.sight() == self.sight.as_ref()
            && self.pool_for(statement.sql()).world().is_current(statement)
    }

    fn has_made(&self, statement: &Checked) -> Result<(), Error> {
        if statement.sight() == self.sight.as_ref() {
            return Ok(());
        }
        Err(Error::Denied(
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
        let pool = self.pool_for(statement.sql());
        let task = |params| Task::Describe(statement.clone(), params);
        if let Some(written @ Written::ForEngine) = self.written {
            let nulls = || vec![Cell::Null.into(); parameter_count(statement.sql())];
            let sets = vec![params.clone().unwrap_or_else(nulls)];
            let request = Request { checked: statement.clone(), sets, written, wants_rows: false };
            let is_open = params.is_none();
            let described = describe(pool, Task::OnEngine(request, Box::new(task(params)))).await?;
            // The engine knows no parameters. Where DuckDB can bind the statement, it knows their types.
            let own = if is_open && described.parameters > 0 {
                describe(pool, task(None)).await.ok()
            } else {
                None
            };
            return Ok(Described {
                schema: Arc::clone(&described.schema),
                ..own.unwrap_or(described)
            });
        }
        if params.is_some() {
            return describe(pool, task(params)).await;
        }
        // A checked statement keeps its columns, and drivers prepare before each run.
        let Some(known) = statement.described().get() else {
            let described = describe(pool, task(None)).await?;
            return Ok(statement.described().get_or_init(|| described).clone());
        };
        let schema = with_log_index(&known.schema, pool.recorded.load(Ordering::Acquire));
        Ok(Described { schema, ..known.clone() })
    }
}

/// Does something with a connection and a deep stack, outside of any transaction.
async fn parse<T: Send + 'static>(
    pool: &Arc<Pool>,
    work: impl FnOnce(&Pool, &duckdb::Connection) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let place = pool.place(None).await?;
    let pool = Arc::clone(pool);
    let parsing = spawn_deep(move || {
        let borrowed = pool.borrow(place)?;
        work(&pool, borrowed.connection()?)
    })?;
    parsing.await.map_err(|_| Error::Internal("the check ended early".to_owned()))?
}
