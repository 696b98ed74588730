//! Tables and scales: rows are in order, without a gap and without an overlap.

use super::check::{Checker, Typed};
use super::tree::{Node, Row};
use crate::exact::Exact;
use crate::fault::{Cause, Fault};
use crate::file::{TableText, plain};
use crate::unit::{Kind, Unit};
use toml::{Spanned, Value};

type Rows = [Spanned<Vec<Value>>];

impl Checker<'_> {
    pub(crate) fn rows(&mut self, table: &TableText) -> Result<Typed, Fault> {
        if table.rows.is_empty() {
            return self.refuse(Cause::Shape("a table has `rows`"));
        }
        match (&table.by, &table.scale) {
            (Some(by), None) => {
                let by = self.text(by.get_ref())?;
                match by.kind {
                    Kind::Code(list) => self.words_table(&by, list, &table.rows),
                    Kind::Number(unit) => self.steps_table(&by, unit, &table.rows),
                    have => self.refuse(Cause::Kind { have, want: "a number or a word of a list" }),
                }
            }
            (None, Some(of)) => {
                let of = self.text(of.get_ref())?;
                self.scale(&of, &table.rows)
            }
            _ => self.refuse(Cause::Shape("a table has either `by` or `scale`")),
        }
    }

    /// A cell of a row, which is an expression.
    fn cell(&mut self, row: usize, cells: &[Value], at: usize) -> Result<Typed, Fault> {
        if let Some(text) = cells.get(at).and_then(plain) {
            return self.text(&text);
        }
        let want = "a cell is a whole number or a text, as \"12.5%\"";
        self.refuse(Cause::Row { row: row + 1, want })
    }

    /// A cell with a value that stands in the text, in the unit of what the table is about.
    fn bound(
        &mut self,
        row: usize,
        cells: &[Value],
        at: usize,
        by: &Typed,
    ) -> Result<Exact, Fault> {
        let cell = self.cell(row, cells, at)?;
        self.common(by, &cell)?;
        match &self.nodes[cell.id] {
            Node::Constant(value) => Ok(*value),
            _ => self.refuse(Cause::Row { row: row + 1, want: "a row begins with a number" }),
        }
    }

    fn given(&mut self, rows: &[(Row, Typed)], by: &Typed) -> Result<Typed, Fault> {
        let mut kind = rows[0].1.kind;
        for (_, gives) in rows {
            self.unit(gives)?;
            let first = Typed { kind, ..rows[0].1.clone() };
            kind = self.common(&first, gives)?;
        }
        let mut parts: Vec<&Typed> = rows.iter().map(|(_, gives)| gives).collect();
        parts.push(by);
        let member = parts.iter().find_map(|part| part.member.clone());
        let rows = rows.iter().map(|(row, _)| row.clone()).collect();
        Ok(Typed { id: self.node(Node::Table(by.id, rows), kind)?, kind, member })
    }

    fn steps_table(&mut self, by: &Typed, unit: Unit, rows: &Rows) -> Result<Typed, Fault> {
        let mut read: Vec<(Row, Typed)> = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            self.line = self.lines.of(row);
            let cells = row.get_ref();
            let from = self.bound(at, cells, 0, by)?;
            let until = match cells.len() {
                2 => None,
                3 if matches!(unit, Unit::Plain | Unit::Time(_)) => {
                    Some(self.bound(at, cells, 1, by)?)
                }
                _ => {
                    let want =
                        "a row is [from, gives], or [from, last, gives] for what is counted whole";
                    return self.refuse(Cause::Row { row: at + 1, want });
                }
            };
            if until.is_some_and(|until| until < from) {
                let want = "its last value is below its first";
                return self.refuse(Cause::Row { row: at + 1, want });
            }
            if let Some((before, _)) = read.last() {
                self.follows(at, before, from, by)?;
            }
            let gives = self.cell(at, cells, cells.len() - 1)?;
            read.push((Row { from, until, gives: gives.id }, gives));
        }
        self.given(&read, by)
    }

    fn follows(&self, at: usize, before: &Row, from: Exact, by: &Typed) -> Result<(), Fault> {
        let text = |value| self.facts.text(by.kind, value);
        let row = at + 1;
        if from <= before.until.unwrap_or(before.from) {
            return self.refuse(Cause::RowOverlap { row, from: text(from) });
        }
        match before.until.and_then(|until| until.plus(Exact::ONE)) {
            Some(next) if next != from => {
                let last = from.minus(Exact::ONE).unwrap_or(from);
                self.refuse(Cause::RowGap { row, from: text(next), until: text(last) })
            }
            _ => Ok(()),
        }
    }

    fn words_table(&mut self, by: &Typed, list: usize, rows: &Rows) -> Result<Typed, Fault> {
        let line = self.line;
        let mut read: Vec<(Row, Typed)> = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            self.line = self.lines.of(row);
            let [Value::String(word), _] = row.get_ref().as_slice() else {
                return self.refuse(Cause::Row { row: at + 1, want: "a row is [word, gives]" });
            };
            let id = self.word_of(list, word)?;
            let from = match &self.nodes[id] {
                Node::Constant(place) => *place,
                _ => Exact::ZERO,
            };
            if read.iter().any(|(row, _)| row.from == from) {
                return self.refuse(Cause::RowOverlap { row: at + 1, from: word.clone() });
            }
            let gives = self.cell(at, row.get_ref(), 1)?;
            read.push((Row { from, until: Some(from), gives: gives.id }, gives));
        }
        self.line = line;
        let is_there = |at: usize| read.iter().any(|(row, _)| row.from == Exact::whole(at as i128));
        let words = self.facts.words(list);
        if let Some((_, word)) = words.iter().enumerate().find(|(at, _)| !is_there(*at)) {
            return self.refuse(Cause::RowMissing(word.clone()));
        }
        read.sort_by_key(|(row, _)| row.from);
        self.given(&read, by)
    }

    fn scale(&mut self, of: &Typed, rows: &Rows) -> Result<Typed, Fault> {
        self.unit(of)?;
        let mut read: Vec<(Exact, Exact)> = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            self.line = self.lines.of(row);
            let cells = row.get_ref();
            let from = self.bound(at, cells, 0, of)?;
            let rate = self.cell(at, cells, 1)?;
            let rate = match (&self.nodes[rate.id], rate.kind) {
                (Node::Constant(rate), Kind::Number(Unit::Plain)) if cells.len() == 2 => *rate,
                _ => {
                    let want = "a row of a scale is [from, rate], as [0, \"3%\"]";
                    return self.refuse(Cause::Row { row: at + 1, want });
                }
            };
            if read.last().is_some_and(|(before, _)| from <= *before) {
                let from = self.facts.text(of.kind, from);
                return self.refuse(Cause::RowOverlap { row: at + 1, from });
            }
            read.push((from, rate));
        }
        self.typed(Node::Scale(of.id, read), of.kind, &[of])
    }
}
