//! Rows of cells to Arrow and back. Every field is nullable, so that schemas compare equal wherever
//! they come from.

use std::sync::Arc;

use arrow::{
    array::{
        ArrayRef, BinaryBuilder, BooleanBuilder, Date32Builder, Float64Builder, Int64Builder,
        ListBuilder, RecordBatch, RecordBatchOptions, StringArray, StringBuilder, StructBuilder,
        TimestampMicrosecondBuilder,
    },
    datatypes::{DataType, Field, Fields, Schema, SchemaRef, TimeUnit},
};
use schema::table::{Cell, ColumnType, RowError, Table, decode_row};
use schema::{CellRef, Cells, EncodedRows};

use crate::{Error, cast::read_column};

/// The Arrow type of a column.
pub fn data_type(kind: ColumnType) -> DataType {
    match kind {
        ColumnType::Bool => DataType::Boolean,
        ColumnType::Int => DataType::Int64,
        ColumnType::Real => DataType::Float64,
        ColumnType::Text => DataType::Utf8,
        ColumnType::Time => DataType::Timestamp(TimeUnit::Microsecond, None),
        ColumnType::Date => DataType::Date32,
        ColumnType::Texts => list_of(DataType::Utf8),
        ColumnType::Ints => list_of(DataType::Int64),
        ColumnType::Vector => list_of(DataType::Float32),
        ColumnType::Reasons => list_of(DataType::Struct(reason_fields())),
    }
}

pub fn list_of(item: DataType) -> DataType {
    DataType::List(Arc::new(Field::new("item", item, true)))
}

fn reason_fields() -> Fields {
    Fields::from(vec![
        Field::new("feature", DataType::Utf8, true),
        Field::new("value", DataType::Float64, true),
        Field::new("contrib", DataType::Float64, true),
    ])
}

pub fn table_fields(table: &Table) -> Fields {
    table.columns.iter().map(|each| Field::new(each.name, data_type(each.kind), true)).collect()
}

/// The Arrow schema of a table.
pub fn table_schema(table: &Table) -> SchemaRef {
    Arc::new(Schema::new(table_fields(table)))
}

/// Rows as one batch; a row that does not fit its table is refused.
pub fn rows_to_batch(table: &Table, rows: &[Vec<Cell>]) -> Result<RecordBatch, Error> {
    let mut batch = BatchBuilder::new(table, rows.len());
    rows.iter().try_for_each(|row| batch.push(row))?;
    batch.finish()
}

/// The same in batches of so many rows.
pub fn encoded_to_batches<'a>(
    table: &'a Table,
    rows: &'a EncodedRows,
    batch_rows: usize,
) -> impl Iterator<Item = Result<RecordBatch, Error>> {
    let mut all = rows.iter();
    (0..rows.len()).step_by(batch_rows).map(move |from| {
        let mut batch = BatchBuilder::new(table, batch_rows.min(rows.len() - from));
        for bytes in all.by_ref().take(batch_rows) {
            if let Err(damaged) = batch.push_cells(Cells::of(bytes)) {
                // This names the column.
                table.check(&decode_row(bytes)?)?;
                return Err(damaged);
            }
        }
        batch.finish()
    })
}

/// A batch that takes its rows one by one.
#[derive(Debug)]
pub struct BatchBuilder<'a> {
    table: &'a Table,
    columns: Vec<ColumnBuilder>,
    rows: usize,
}

impl<'a> BatchBuilder<'a> {
    pub fn new(table: &'a Table, rows: usize) -> Self {
        let columns = table.columns.iter().map(|each| ColumnBuilder::new(each.kind, rows));
        Self { table, columns: columns.collect(), rows: 0 }
    }

    fn push(&mut self, row: &[Cell]) -> Result<(), Error> {
        self.table.check(row)?;
        self.columns.iter_mut().zip(row).for_each(|(column, cell)| column.push(cell));
        self.rows += 1;
        Ok(())
    }

    /// Takes a stored row without decoding it first. After an error the batch is of no use.
    #[inline]
    pub fn push_cells(&mut self, mut cells: Cells<'_>) -> Result<(), Error> {
        for (builder, column) in self.columns.iter_mut().zip(self.table.columns) {
            builder.push_next(column.kind, &mut cells).ok_or(RowError::Damaged)?;
        }
        self.rows += 1;
        cells.next().map_or(Ok(()), |_| Err(RowError::Damaged.into()))
    }

    pub fn finish(self) -> Result<RecordBatch, Error> {
        let options = RecordBatchOptions::new().with_row_count(Some(self.rows));
        let columns =
            self.columns.into_iter().map(ColumnBuilder::finish).collect::<Result<_, _>>()?;
        Ok(RecordBatch::try_new_with_options(table_schema(self.table), columns, &options)?)
    }
}

#[derive(Debug)]
enum ColumnBuilder {
    Bool(BooleanBuilder),
    Int(Int64Builder),
    Real(Float64Builder),
    /// Checked for UTF-8 once, at the end.
    Text(BinaryBuilder),
    Time(TimestampMicrosecondBuilder),
    Date(Date32Builder),
    Texts(ListBuilder<StringBuilder>),
    Ints(ListBuilder<Int64Builder>),
    Reasons(ListBuilder<StructBuilder>),
}

/// The same is done with every kind of builder.
macro_rules! each_kind {
    ($column:expr, $builder:pat => $does:expr) => {
        each_kind!($column, $builder => $does; Bool Int Real Text Time Date Texts Ints Reasons)
    };
    ($column:expr, $builder:pat => $does:expr; $($kind:ident)*) => {
        match $column { $(ColumnBuilder::$kind($builder) => $does,)* }
    };
}

impl ColumnBuilder {
    fn new(kind: ColumnType, rows: usize) -> Self {
        const TEXT_BYTES: usize = 32;
        match kind {
            ColumnType::Bool => Self::Bool(BooleanBuilder::with_capacity(rows)),
            ColumnType::Int => Self::Int(Int64Builder::with_capacity(rows)),
            ColumnType::Real => Self::Real(Float64Builder::with_capacity(rows)),
            // Stored rows have a vector as text. Only SQL turns it into a list.
            ColumnType::Text | ColumnType::Vector => {
                Self::Text(BinaryBuilder::with_capacity(rows, rows * TEXT_BYTES))
            }
            ColumnType::Time => Self::Time(TimestampMicrosecondBuilder::with_capacity(rows)),
            ColumnType::Date => Self::Date(Date32Builder::with_capacity(rows)),
            ColumnType::Texts => Self::Texts(ListBuilder::new(StringBuilder::new())),
            ColumnType::Ints => Self::Ints(ListBuilder::new(Int64Builder::new())),
            ColumnType::Reasons => {
                Self::Reasons(ListBuilder::new(StructBuilder::from_fields(reason_fields(), 0)))
            }
        }
    }

    /// A cell that fits the column.
    #[inline]
    fn push(&mut self, cell: &Cell) {
        match (self, cell) {
            (Self::Bool(column), Cell::Bool(value)) => column.append_value(*value),
            (Self::Int(column), Cell::Int(value)) => column.append_value(*value),
            (Self::Real(column), Cell::Real(value)) => column.append_value(*value),
            (Self::Text(column), Cell::Text(text)) => column.append_value(text),
            (Self::Time(column), Cell::Time(at_us)) => column.append_value(*at_us),
            (Self::Date(column), Cell::Date(day)) => column.append_value(*day),
            (Self::Texts(column), Cell::Texts(all)) => column.append_value(all.iter().map(Some)),
            (Self::Ints(column), Cell::Ints(all)) => {
                column.append_value(all.iter().copied().map(Some));
            }
            (Self::Reasons(column), Cell::Reasons(all)) => push_reasons(column, all),
            (column, _) => each_kind!(column, builder => builder.append_null()),
        }
    }

    /// Takes the next cell of a stored row; `None` if it does not fit.
    #[inline]
    fn push_next(&mut self, kind: ColumnType, cells: &mut Cells<'_>) -> Option<()> {
        match self {
            Self::Text(column) => column.append_option(cells.next_text_or_null()?),
            Self::Texts(_) | Self::Ints(_) | Self::Reasons(_) => self.push(&cells.next_list(kind)?),
            _ => match (self, cells.next()?) {
                (Self::Bool(column), CellRef::Bool(value)) => column.append_value(value),
                (Self::Int(column), CellRef::Int(value)) => column.append_value(value),
                (Self::Real(column), CellRef::Real(value)) => column.append_value(value),
                (Self::Time(column), CellRef::Time(at_us)) => column.append_value(at_us),
                (Self::Date(column), CellRef::Date(day)) => column.append_value(day),
                (column, CellRef::Null) => each_kind!(column, builder => builder.append_null()),
                _ => return None,
            },
        }
        Some(())
    }

    fn finish(self) -> Result<ArrayRef, Error> {
        Ok(match self {
            Self::Text(mut texts) => Arc::new(StringArray::try_from_binary(texts.finish())?),
            other => each_kind!(other, mut builder => Arc::new(builder.finish())),
        })
    }
}

fn push_reasons(column: &mut ListBuilder<StructBuilder>, reasons: &[(String, f64, f64)]) {
    let values = column.values();
    for (feature, value, contrib) in reasons {
        if let Some(field) = values.field_builder::<StringBuilder>(0) {
            field.append_value(feature);
        }
        for (at, number) in [(1, value), (2, contrib)] {
            if let Some(field) = values.field_builder::<Float64Builder>(at) {
                field.append_value(*number);
            }
        }
        values.append(true);
    }
    column.append(true);
}

/// The rows of somebody's batch, by column name: a missing column is empty, an unknown one is
/// refused with the nearest known name, and other types are taken where nothing is lost.
pub fn batch_to_rows(table: &Table, batch: &RecordBatch) -> Result<Vec<Vec<Cell>>, Error> {
    Ok(rows_of(table, batch)?.collect())
}

/// The same, one at a time.
pub fn rows_of(
    table: &Table,
    batch: &RecordBatch,
) -> Result<impl Iterator<Item = Vec<Cell>>, Error> {
    let schema = batch.schema();
    let mut columns: Vec<Option<std::vec::IntoIter<Cell>>> = vec![None; table.columns.len()];
    for (field, array) in schema.fields().iter().zip(batch.columns()) {
        let at = table.position(field.name()).ok_or_else(|| unknown_column(table, field.name()))?;
        if columns[at].is_some() {
            return Err(Error::Invalid(format!("column {} appears twice", field.name())));
        }
        let column = &table.columns[at];
        let cells = read_column(column.kind, array).map_err(|reason| {
            Error::Invalid(format!("column {}.{}: {reason}", table.name, column.name))
        })?;
        columns[at] = Some(cells.into_iter());
    }
    Ok((0..batch.num_rows()).map(move |_| {
        let cells = columns.iter_mut().map(|cells| cells.as_mut().and_then(Iterator::next));
        cells.map(|cell| cell.unwrap_or(Cell::Null)).collect()
    }))
}

/// Fills the columns that a table has gained at its end since an older release wrote this batch with NULL.
pub fn with_added_columns(table: &Table, batch: RecordBatch) -> Result<RecordBatch, Error> {
    let mut fields = batch.schema().fields().to_vec();
    let is_prefix =
        fields.iter().zip(table.columns).all(|(field, column)| field.name() == column.name);
    if !is_prefix || fields.len() >= table.columns.len() {
        return Ok(batch);
    }
    let mut columns = batch.columns().to_vec();
    for field in table_fields(table).iter().skip(fields.len()) {
        columns.push(arrow::array::new_null_array(field.data_type(), batch.num_rows()));
        fields.push(Arc::clone(field));
    }
    Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?)
}

fn unknown_column(table: &Table, name: &str) -> Error {
    let hint = nearest(name, table.columns.iter().map(|each| each.name))
        .map_or_else(String::new, |near| format!("; did you mean {near}?"));
    Error::Invalid(format!("table {} has no column {name}{hint}", table.name))
}

/// The known word that is nearest to a wrong one, where one is near.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let word = word.to_lowercase();
    known
        .into_iter()
        .map(|each| (strsim::damerau_levenshtein(&word, &each.to_lowercase()), each))
        .min()
        .filter(|(distance, each)| *distance <= each.len().max(word.len()).div_ceil(2))
        .map(|(_, each)| each)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_word_is_near() {
        let known = ["dwelling", "device", "resident"];
        assert_eq!(nearest("Dweling", known), Some("dwelling"));
        assert_eq!(nearest("residents", known), Some("resident"));
        assert_eq!(nearest("quux", known), None);
    }
}
