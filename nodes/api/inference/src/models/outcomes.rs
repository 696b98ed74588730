//! How often each band of a model came true in this district.

use authorization::Api;
use handlers::paging::{self, number_at, real_at, text_at};
use proto::hearth::{BandOutcomes, GetOutcomesRequest, ModelOutcomes};
use schema::table::Cell;
use tonic::Status;

const BY_BAND: &str = "SELECT source, band, count(*), count(*) FILTER (observed), avg(score), count(*) OVER () \
    FROM v_score_outcome WHERE model = $1 AND version = $2 AND entity NOT IN (SELECT resident_key FROM restriction) \
    AND (source, id) NOT IN (SELECT (source, id) FROM v_outcome SEMI JOIN restriction USING (resident_key)) \
    GROUP BY source, band ORDER BY source, avg(score) DESC";
const Z_95: f64 = 1.959_964;

/// The Wilson score interval of a proportion.
fn wilson(observed: f64, all: f64) -> [f64; 2] {
    let square = Z_95 * Z_95;
    let spread = Z_95 * (observed * (all - observed) / all + square / 4.0).sqrt();
    [-spread, spread].map(|it| ((observed + square / 2.0 + it) / (all + square)).clamp(0.0, 1.0))
}

pub(super) async fn by_band(
    api: &Api,
    GetOutcomesRequest { name, version }: GetOutcomesRequest,
) -> Result<ModelOutcomes, Status> {
    let version = super::labels::resolve_alias(api, &name, &version);
    if api.replica.machine().read().scoring().model(&name, &version).is_none() {
        return Err(Status::not_found(format!("no model {name:.64} of version \"{version:.64}\"")));
    }
    let page = paging::query(api, BY_BAND, vec![Cell::Text(name), Cell::Text(version)], |row| {
        let (outcomes, observed) = (number_at(row, 2) as u64, number_at(row, 3) as u64);
        let [low, high] = wilson(observed as f64, outcomes as f64);
        let (source, band, score_mean) =
            (text_at(row, 0), text_at(row, 1), real_at(row, 4).unwrap_or_default());
        BandOutcomes { source, band, outcomes, observed, score_mean, low, high, hidden: Vec::new() }
    });
    Ok(ModelOutcomes { bands: page.await?.items })
}
