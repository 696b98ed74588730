//! The wrapper through which DuckDB calls all of our SQL functions.
//!
//! DuckDB casts arguments to the declared types, and the `duckdb` crate turns a panic in a callback into the
//! statement's error. Neither handles NULL, which also stands in for an unbound parameter while a statement is
//! described. Reading a NULL as text throws a C++ exception, which Rust cannot catch: the process aborts.

use std::marker::PhantomData;

use arrow::{
    array::{Array, ArrayRef, BooleanArray, RecordBatch, UInt32Array, new_null_array},
    buffer::NullBuffer,
    compute::{filter_record_batch, take},
    datatypes::{DataType, Schema},
};
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeHandle, LogicalTypeId},
    vscalar::{ArrowFunctionSignature, VArrowScalar},
    vtab::{BindInfo, InitInfo, TableFunctionInfo, VTab, Value, to_duckdb_logical_type_for_field},
};

pub(super) type Failure = Box<dyn std::error::Error>;

/// The arguments of a table function. One that is NULL, unbound or of another type reads as `None`.
pub(super) struct Arguments(Vec<Value>);

impl Arguments {
    fn get(&self, at: usize, kind: LogicalTypeId) -> Option<&Value> {
        self.0.get(at).filter(|value| !value.is_null() && value.logical_type_id() == kind)
    }

    pub(super) fn text(&self, at: usize) -> Option<String> {
        self.get(at, LogicalTypeId::Varchar).map(Value::to_string)
    }

    /// A number that must be given.
    pub(super) fn number(&self, at: usize) -> Result<u64, Failure> {
        let number = self.get(at, LogicalTypeId::Bigint).map(|it| it.to_int64().unsigned_abs());
        Ok(number.ok_or_else(|| format!("argument {} must be a whole number", at + 1))?)
    }
}

pub(super) trait TableFunction {
    type Bound: Send + Sync;
    type Scan: Send + Sync;
    const PARAMETERS: &'static [LogicalTypeId];
    /// Whether it gives only the columns that a statement reads.
    const PROJECTS: bool = true;

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<Self::Bound, Failure>;

    fn init(info: &InitInfo) -> Self::Scan;

    /// Writes the next rows; none after the last.
    fn read(
        bound: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure>;
}

pub(super) fn add_columns(bind: &BindInfo, schema: &Schema) -> Result<(), Failure> {
    for field in schema.fields() {
        bind.add_result_column(field.name(), to_duckdb_logical_type_for_field(field)?);
    }
    Ok(())
}

/// Where rows are only counted, DuckDB asks for a column that the table does not have. This fills it.
pub(super) fn placeholder(
    output: &DataChunkHandle,
    place: usize,
    rows: usize,
) -> Result<ArrayRef, Failure> {
    match output.flat_vector(place).logical_type().id() {
        LogicalTypeId::Boolean => Ok(new_null_array(&DataType::Boolean, rows)),
        LogicalTypeId::Bigint => Ok(new_null_array(&DataType::Int64, rows)),
        other => Err(format!("the table has no column of type {other:?} there").into()),
    }
}

pub(super) fn register_table<T: TableFunction>(
    connection: &Connection,
    name: &str,
) -> duckdb::Result<()> {
    connection.register_table_function::<Guarded<T>>(name)
}

/// The function never sees a row with a NULL argument: that row's result is NULL.
pub(super) fn register_scalar<S: VArrowScalar<State: Clone>>(
    connection: &Connection,
    name: &str,
    state: &S::State,
) -> duckdb::Result<()> {
    connection.register_scalar_function_with_state::<Guarded<S>>(name, state)
}

struct Guarded<F>(PhantomData<F>);

impl<T: TableFunction> VTab for Guarded<T> {
    type BindData = T::Bound;
    type InitData = T::Scan;

    fn bind(bind: &BindInfo) -> Result<T::Bound, Failure> {
        let values = (0..bind.get_parameter_count()).map(|at| bind.get_parameter(at));
        T::bind(bind, &Arguments(values.collect()))
    }

    fn init(info: &InitInfo) -> Result<T::Scan, Failure> {
        Ok(T::init(info))
    }

    fn func(info: &TableFunctionInfo<Self>, output: &mut DataChunkHandle) -> Result<(), Failure> {
        T::read(info.get_bind_data(), info.get_init_data(), output)
    }

    fn supports_pushdown() -> bool {
        T::PROJECTS
    }

    fn parameters() -> Option<Vec<LogicalTypeHandle>> {
        Some(T::PARAMETERS.iter().copied().map(LogicalTypeHandle::from).collect())
    }
}

impl<S: VArrowScalar> VArrowScalar for Guarded<S> {
    type State = S::State;

    fn invoke(state: &S::State, input: RecordBatch) -> Result<ArrayRef, Failure> {
        let given = input.columns().iter().fold(None, |given: Option<NullBuffer>, column| {
            NullBuffer::union(given.as_ref(), column.nulls())
        });
        let Some(given) = given.filter(|given| given.null_count() > 0) else {
            return S::invoke(state, input);
        };
        let rows = filter_record_batch(&input, &BooleanArray::new(given.inner().clone(), None))?;
        let results = S::invoke(state, rows)?;
        if results.is_empty() {
            return Ok(new_null_array(results.data_type(), given.len()));
        }
        let mut next = 0..u32::MAX;
        let places: UInt32Array =
            given.iter().map(|is_given| if is_given { next.next() } else { None }).collect();
        Ok(take(&results, &places, None)?)
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        S::signatures()
    }

    fn volatile() -> bool {
        S::volatile()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Panics;

    impl TableFunction for Panics {
        type Bound = ();
        type Scan = ();
        const PARAMETERS: &'static [LogicalTypeId] = &[LogicalTypeId::Bigint];

        fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<(), Failure> {
            bind.add_result_column("a", LogicalTypeId::Bigint.into());
            assert!(arguments.number(0)? > 0, "while binding");
            Ok(())
        }

        fn init(_: &InitInfo) {}

        fn read((): &(), (): &(), output: &mut DataChunkHandle) -> Result<(), Failure> {
            assert_eq!(output.num_columns(), 0, "while reading");
            Ok(())
        }
    }

    #[test]
    fn a_panic_or_a_null_ends_only_its_statement() {
        let connection = Connection::open_in_memory().unwrap();
        register_table::<Panics>(&connection, "panics").unwrap();
        for (argument, cause) in [("0", "binding"), ("1", "reading"), ("NULL", "whole number")] {
            let error = connection.execute_batch(&format!("FROM panics({argument})")).unwrap_err();
            assert!(error.to_string().contains(cause), "{error}");
        }
    }
}
