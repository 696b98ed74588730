//! Fuzz target of the parser of `predict(...)`.

use fuzz::{Said, Target, blocks, text};

use crate::{Error, Prediction, Predictor, predict::expand};

#[derive(Debug)]
struct NeverRun;

impl Predictor for NeverRun {
    fn predict(&self, _: &[String], _: Vec<Vec<String>>) -> Result<Vec<Prediction>, Error> {
        Err(Error::Cancelled)
    }
}

fn statement(input: &[u8]) -> Said {
    let sql = text(input)?;
    let model =
        |_: &str, _: Option<bool>| -> Result<Box<dyn Predictor>, Error> { Ok(Box::new(NeverRun)) };
    let (written, models) = expand(sql, &model).map_err(fuzz::at_the_door)?;
    assert_eq!(models.is_empty(), written == sql);
    for model in &models {
        assert_eq!(written.matches(model.handle()).count(), 1);
    }
    Ok(())
}

#[test]
fn a_call_of_predict_is_rewritten_or_refused() {
    Target::new("a call of predict", statement)
        .taking(blocks("docs/how-to/batch-scoring.md", "sql"))
        .taking([
            "FROM hearth.civil.predict('a@2' /* ) */, predict($$b$$, TABLE t -- ,\r))",
            "WITH predict(a) AS (SELECT 1) FROM\u{3000}predict(E'\\x61', (SELECT [1, 2], {'名': ?}))",
        ])
        .seeing(["FROM predict(?, t", "FROM predict('a', t) AS OF '2026-12-01'", "hearth_predict("])
        .run();
}
