//! Who saw whom, written down before the rows leave.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use arrow::array::{Array, AsArray, RecordBatch};
use futures::{Stream, TryStreamExt, stream};
use schema::personal::AUDITED_PEOPLE_MAX;
use warehouse::{Error, Live, Seen, Touched};

use super::{admit::Caller, analyst::Analyst};

/// What is written down about one answer.
pub(super) struct Sighting {
    live: Arc<dyn Live>,
    /// Without people and rows.
    entry: Seen,
    touched: Touched,
    /// Those whom an entry of this answer names already.
    known: HashSet<String>,
    has_begun: bool,
    /// Rows that showed nobody new, and are not counted in an entry yet.
    uncounted: u64,
}

/// What is written down when a portrait was asked for, also of somebody whom the caller does not see.
pub(super) fn portrait_seen(caller: &Caller, people: Vec<String>) -> Seen {
    Seen {
        // What found nobody may be a name or a number, not a key.
        object: people.first().cloned().unwrap_or_default(),
        tables: vec!["portrait".to_owned()],
        rows: people.len() as u64,
        people,
        ..entry(caller, "portrait")
    }
}

/// Writes down that somebody is about to get a whole table.
pub(super) async fn note_whole(
    analyst: &Analyst,
    caller: &Caller,
    action: &'static str,
    object: &str,
    table: &str,
) -> Result<(), Error> {
    if !analyst.live.notes_sights() {
        return Ok(());
    }
    let (object, tables) = (object.to_owned(), vec![table.to_owned()]);
    analyst.live.note_seen(Seen { object, tables, ..entry(caller, action) }).await
}

fn entry(caller: &Caller, action: &'static str) -> Seen {
    let (who, purpose) = (caller.visitor.name.clone(), caller.purpose.clone());
    Seen { who, purpose, action, ..Seen::default() }
}

/// Passes each batch on once it is written down whom it shows. An empty answer is written down, too: it says
/// that there is nobody.
pub(super) fn written_down(
    answer: impl Stream<Item = Result<RecordBatch, Error>> + Send + Unpin + 'static,
    sighting: Sighting,
) -> impl Stream<Item = Result<RecordBatch, Error>> + Send + 'static {
    stream::try_unfold((answer, sighting), |(mut answer, mut sighting)| async move {
        let Some(batch) = answer.try_next().await? else {
            sighting.finish().await?;
            return Ok(None);
        };
        sighting.note_rows(&batch).await?;
        Ok(Some((batch, (answer, sighting))))
    })
}

impl Sighting {
    pub(super) fn new(live: Arc<dyn Live>, caller: &Caller, touched: Touched) -> Self {
        let entry = Seen {
            object: caller.visitor.sight.place(),
            tables: touched.tables.clone(),
            may_show_others: !touched.is_single_table,
            ..entry(caller, "query")
        };
        Self {
            live: live.for_this_call().unwrap_or(live),
            entry,
            touched,
            known: HashSet::new(),
            has_begun: false,
            uncounted: 0,
        }
    }

    async fn note_rows(&mut self, batch: &RecordBatch) -> Result<(), Error> {
        self.uncounted += batch.num_rows() as u64;
        let mut people = self.new_people(batch).into_iter();
        loop {
            let part: Vec<String> = people.by_ref().take(AUDITED_PEOPLE_MAX).collect();
            // Rows about those who are named already, or about nobody, need not wait for an entry.
            if part.is_empty() && self.has_begun {
                return Ok(());
            }
            self.note(part).await?;
        }
    }

    /// Counts the remaining rows. The entry names somebody again, since one without people stands for a whole region.
    async fn finish(&mut self) -> Result<(), Error> {
        if self.has_begun && self.uncounted == 0 {
            return Ok(());
        }
        self.note(self.known.iter().min().cloned().into_iter().collect()).await
    }

    async fn note(&mut self, people: Vec<String>) -> Result<(), Error> {
        self.has_begun = true;
        let rows = std::mem::take(&mut self.uncounted);
        self.live.note_seen(Seen { people, rows, ..self.entry.clone() }).await
    }

    /// The residents in a batch who were in none before.
    fn new_people(&mut self, batch: &RecordBatch) -> BTreeSet<String> {
        let schema = batch.schema();
        let names: Vec<&str> = schema.fields().iter().map(|it| it.name().as_str()).collect();
        let columns = batch.columns().iter().enumerate();
        let named = columns.filter(|(at, _)| self.touched.names_people(names[*at]));
        let mut found = BTreeSet::new();
        for (at, column) in named {
            let values = column.as_list_opt::<i32>().map_or(column, |lists| lists.values());
            let Some(keys) = values.as_string_opt::<i32>() else { continue };
            // Without its kind in the answer, a key counts as a resident's.
            let mixed = self.touched.mixed_keys(&names, at);
            let kinds = mixed.and_then(|it| batch.column(it.kind_at).as_string_opt::<i32>());
            let kinds = mixed.zip(kinds.filter(|it| it.len() == keys.len()));
            for (row, key) in keys.iter().enumerate() {
                let is_other = kinds.is_some_and(|(mixed, it)| mixed.is_other(it.value(row)));
                if let Some(key) = key.filter(|key| !is_other && !self.known.contains(*key)) {
                    self.known.insert(key.to_owned());
                    found.insert(key.to_owned());
                }
            }
        }
        found
    }
}
