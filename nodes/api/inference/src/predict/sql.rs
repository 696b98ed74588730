//! A model for `predict()` in SQL. The warehouse calls it from its own threads.

use super::{Job, Row, route};
use crate::Inference;
use crate::request::RequestContext;
use access::{Caller, Right};
use authorization::caller::{current, within};
use schema::dictionary::class;
use serving::Routed;
use std::sync::Arc;
use tokio::runtime::Handle;
use warehouse::{Error, Prediction, Predictor};

#[derive(Debug)]
struct SqlModel {
    inference: Arc<Inference>,
    /// Chosen once, so that an activation does not split a statement between versions.
    routed: Routed,
    live: Option<bool>,
    caller: Arc<Caller>,
    runtime: Handle,
}

/// `name` or `name@version`, with the rights of the present caller.
pub fn predictor(
    inference: &Arc<Inference>,
    model: &str,
    live: Option<bool>,
) -> Result<Box<dyn Predictor>, Error> {
    let caller = current();
    // Free SQL includes it: regions and class decide what each row is told, as they do for the table `score`.
    let right = if caller.free_sql && caller.may(Right::Score).is_err() {
        Right::SeeFigures
    } else {
        Right::Score
    };
    caller.may(right).map_err(|why| {
        Error::denied(schema::Text::join(["predict".into(), schema::Text::from(why)], ": "))
    })?;
    let (routed, runtime) = (route(inference, model)?, Handle::current());
    Ok(Box::new(SqlModel { inference: Arc::clone(inference), routed, live, caller, runtime }))
}

impl Predictor for SqlModel {
    fn gives_vector(&self) -> bool {
        self.routed.stable().manifest().gives_vector()
    }

    fn predict(&self, columns: &[String], rows: Vec<Row>) -> Result<Vec<Prediction>, Error> {
        let request = RequestContext::new(&self.inference, "");
        let job = Job::new(&self.inference, request, self.routed.clone(), columns, self.live)?;
        let hidden = (self.caller.class < class("score", "score")).then(|| {
            let name = &self.caller.name;
            tonic::Status::permission_denied(format!(
                "hidden: scores are sensitive, which {name} does not see"
            ))
        });
        let run = within(Arc::clone(&self.caller), job.run(rows, hidden));
        let predictions = self.runtime.block_on(run)?.into_iter().map(|it| Prediction {
            score: it.score,
            vector: it.vector,
            band: it.band,
            version: it.version,
            overridden: it.overridden,
            defaulted: it.defaulted,
            error: it.error,
            departed: it.departed,
            coverage: it.coverage,
        });
        Ok(predictions.collect())
    }
}
