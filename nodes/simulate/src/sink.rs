//! Where a simulated district is written to.

use std::io::{self, Write};

use schema::event::Event;
use schema::table::{Cell, Table};

use super::district::{District, Maker};
use super::feed::Feed;
use super::plan::DAY_US;
use super::truth::TRUTH;
use super::workers::in_order;

/// The most entities whose rows are handed over at once.
pub const ROWS_A_BATCH: u32 = 10_000;

/// Takes a district. Rows and events come in an order that depends on the plan alone.
pub trait Sink {
    type Error;

    /// Some rows of a register; the rows of one table come one batch after the other.
    fn table(&mut self, table: &'static Table, rows: &[Vec<Cell>]) -> Result<(), Self::Error>;

    /// Some rows of a table of truth, to be kept apart from everything that models can read.
    fn truth(&mut self, table: &'static Table, rows: &[Vec<Cell>]) -> Result<(), Self::Error>;

    /// Everything that arrives on a day, the days counted from 1.
    fn events(
        &mut self,
        day: u32,
        events: &mut dyn Iterator<Item = Event>,
    ) -> Result<(), Self::Error>;
}

/// Writes an event as one line, with the field names of the wire message.
pub fn write_event(out: &mut impl Write, event: &Event) -> io::Result<()> {
    serde_json::to_writer(&mut *out, event)?;
    out.write_all(b"\n")
}

impl District {
    /// Writes everything: the registers, the truth, then the days of events.
    pub fn write<S: Sink>(&self, sink: &mut S) -> Result<(), S::Error> {
        self.keep_lives();
        for table in Self::tables() {
            if let Some(maker) = Self::maker(table.name) {
                self.batches(maker, |rows| sink.table(table, rows))?;
            }
        }
        for table in TRUTH {
            if let Some(maker) = Self::truth_maker(table.name) {
                self.batches(maker, |rows| sink.truth(table, rows))?;
            }
        }
        let mut feed = Feed::new(self, 0..self.plan.days);
        for day in 1..=self.plan.days {
            let end_us = self.plan.start_us + i64::from(day) * DAY_US;
            let mut arrivals =
                std::iter::from_fn(|| feed.next_before(end_us)).map(|each| each.event);
            sink.events(day, &mut arrivals)?;
        }
        Ok(())
    }

    /// A table without any row is handed over too, so that its file exists.
    fn batches<E>(
        &self,
        maker: &Maker,
        mut each: impl FnMut(&[Vec<Cell>]) -> Result<(), E>,
    ) -> Result<(), E> {
        let entities = (maker.entities)(self);
        let batch = |number: u32| {
            let from = number * ROWS_A_BATCH;
            self.make(maker, from..(from + ROWS_A_BATCH).min(entities))
        };
        in_order(entities.div_ceil(ROWS_A_BATCH).max(1), batch, |rows| each(&rows))
    }
}
