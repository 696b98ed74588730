//! The scalar function behind `portrait(key)`. Unlike a table function it takes a column, as in a lateral join.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray, RecordBatch, StructArray},
    compute::concat_batches,
    datatypes::{DataType, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};

use super::callback::{Failure, register_scalar};
use super::{host, scoped::find_portraits, wire::Encoded};
use crate::{
    Error,
    portrait::{BATCH_PORTRAITS, portraits_batch},
    portrait_schema,
};

/// It takes the number of the live tables, the handle of the caller's sight and a key. Only the macro may call it.
pub(super) const FUNCTION: &str = "hearth_live_portrait";

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    register_scalar::<Portraits>(connection, FUNCTION, &())
}

/// Runs in the node. Each key gets a row, which is all NULL if the caller sees no such resident.
pub(super) fn answer(id: u64, handle: &str, keys: &[String]) -> Result<Encoded, Error> {
    let live = host::live_of(id)?;
    let found = find_portraits(live.as_ref(), handle, keys)?;
    Ok(Encoded::of(&portraits_batch(found.iter().map(Option::as_ref), live.log_index())?)?)
}

struct Portraits;

impl VArrowScalar for Portraits {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Result<ArrayRef, Failure> {
        let ids = input.column(0).as_primitive::<Int64Type>();
        let [handles, keys] = [1, 2].map(|at| input.column(at).as_string::<i32>());
        let keys: Vec<String> = keys.iter().flatten().map(str::to_owned).collect();
        let mut batches = Vec::new();
        for keys in keys.chunks(BATCH_PORTRAITS) {
            let (id, handle) = (ids.value(0).unsigned_abs(), handles.value(0).to_owned());
            batches.push(host::portraits(id, handle, keys.to_vec())?.batch()?);
        }
        Ok(Arc::new(StructArray::from(concat_batches(&portrait_schema(), &batches)?)))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let takes = vec![DataType::Int64, DataType::Utf8, DataType::Utf8];
        let gives = DataType::Struct(portrait_schema().fields().clone());
        vec![ArrowFunctionSignature::exact(takes, gives)]
    }

    /// Otherwise DuckDB may run it while planning, or once more for a filter.
    fn volatile() -> bool {
        true
    }
}
