//! The scalar function behind `predict()`: takes a handle, the column names and a row's cells.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch, StructArray},
    datatypes::DataType,
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};

use super::callback::{Failure, register_scalar};
use super::{held::Held, host, live_lists::random_handle, wire::Encoded};
use crate::{Error, Prediction, Predictor};

pub(crate) const FUNCTION: &str = "hearth_predict";
/// Of the up to 2,048 rows that go to the node at once.
const INPUT_BYTES_MAX: usize = 64 << 20;

static PREDICTORS: Held<String, Box<dyn Predictor>> = Held::new();

/// A model that the function finds by its handle, until the last copy of this is dropped.
#[derive(Clone, Debug)]
pub struct Registered {
    handle: String,
    _predictor: Arc<Box<dyn Predictor>>,
}

impl Registered {
    pub(crate) fn new(predictor: Box<dyn Predictor>) -> Self {
        let (handle, predictor) = (random_handle(), Arc::new(predictor));
        PREDICTORS.hold(handle.clone(), &predictor);
        Self { handle, _predictor: predictor }
    }

    pub(crate) fn handle(&self) -> &str {
        &self.handle
    }
}

impl PartialEq for Registered {
    fn eq(&self, other: &Self) -> bool {
        self.handle == other.handle
    }
}

impl Eq for Registered {}

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    register_scalar::<Predict>(connection, FUNCTION, &())
}

/// Runs in the node, on the function's arguments.
pub(super) fn answer(input: &Encoded) -> Result<Encoded, Error> {
    let input = input.batch()?;
    let handle = input.column(0).as_string::<i32>().iter().next().flatten();
    let predictor = handle.and_then(|handle| PREDICTORS.find(handle));
    let predictor = predictor.ok_or_else(|| Error::Query("the statement has ended".to_owned()))?;
    let texts = |column: usize, row: usize| -> Vec<String> {
        let list = input.column(column).as_list::<i32>().value(row);
        list.as_string::<i32>().iter().map(|cell| cell.unwrap_or_default().to_owned()).collect()
    };
    let rows = (0..input.num_rows()).map(|row| texts(2, row)).collect();
    let predictions = predictor.predict(&texts(1, 0), rows)?;
    Ok(Encoded::of(&Prediction::columns(&predictions).into())?)
}

struct Predict;

impl VArrowScalar for Predict {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Result<ArrayRef, Failure> {
        if input.num_rows() == 0 {
            return Ok(Arc::new(Prediction::columns(&[])));
        }
        let input = Encoded::of(&input)?;
        if input.bytes() > INPUT_BYTES_MAX {
            let most = INPUT_BYTES_MAX >> 20;
            return Err(
                format!("predict: 2,048 rows may have {most} MiB; select fewer columns").into()
            );
        }
        let predictions = host::predict(input).map_err(|error| format!("predict: {error}"))?;
        Ok(Arc::new(StructArray::from(predictions.batch()?)))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let texts = DataType::new_list(DataType::Utf8, true);
        let gives = Prediction::columns(&[]).data_type().clone();
        vec![ArrowFunctionSignature::exact(vec![DataType::Utf8, texts.clone(), texts], gives)]
    }

    /// Otherwise DuckDB may run it while planning, or once more for a filter.
    fn volatile() -> bool {
        true
    }
}
