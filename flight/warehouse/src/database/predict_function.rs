//! The scalar function behind `predict()`: takes a handle, the column names and a row's cells.

use std::{error::Error, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    datatypes::DataType,
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};

use super::{callback::register_scalar, held::Held, live_lists::random_handle};
use crate::{Prediction, Predictor};

pub(crate) const FUNCTION: &str = "hearth_predict";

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

struct Predict;

impl VArrowScalar for Predict {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Result<ArrayRef, Box<dyn Error>> {
        let Some(handle) = input.column(0).as_string::<i32>().iter().next() else {
            return Ok(Arc::new(Prediction::columns(&[])));
        };
        let predictor = handle.and_then(|handle| PREDICTORS.find(handle));
        let predictor = predictor.ok_or("predict: the statement has ended")?;
        let texts = |column: usize, row: usize| -> Vec<String> {
            let list = input.column(column).as_list::<i32>().value(row);
            list.as_string::<i32>().iter().map(|cell| cell.unwrap_or_default().to_owned()).collect()
        };
        let rows = (0..input.num_rows()).map(|row| texts(2, row)).collect();
        let predictions =
            predictor.predict(&texts(1, 0), rows).map_err(|error| format!("predict: {error}"))?;
        Ok(Arc::new(Prediction::columns(&predictions)))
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
