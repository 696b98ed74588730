//! New views read all rows of a row aggregate, and do not round readings for a percentile. Versions from before that
//! keep their values.
//!
//! The difference is a line in the stored text, so whoever parses that text computes the same.

use crate::Inference;
use authorization::status::from_raft;
use features::{Aggregate, FeatureDef, FeatureView, Source};
use raft::ReadLevel;
use state::Command;
use tonic::Status;

macro_rules! shipped_views {
    ($($name:ident)*) => {
        &[$(include_str!(concat!("../../../../../models/zoo/", stringify!($name), "/view.toml"))),*]
    };
}

/// These models were fitted with the limit, and their packages cannot change.
const FITTED_WITH_LIMIT: &[&str] =
    shipped_views!(activity activity_2 fall_risk fall_risk_4 satisfaction satisfaction_2);

pub(crate) async fn push_command(
    inference: &Inference,
    mut text: String,
    author: String,
) -> Result<Command, Status> {
    let replica = &inference.replica;
    let Ok(view) = FeatureView::parse(&text) else { return Ok(Command::PushView { text, author }) };
    let has_new_terms =
        |it: &FeatureDef| matches!(&it.source, Source::Expression(it) if it.has_new_terms());
    if features::has_record_terms(&text)
        || view
            .definitions()
            .iter()
            .any(|it| has_new_terms(it) || it.has_new_shape() || it.source.has_new_aggregate())
    {
        replica.until_upgraded().await.map_err(|error| from_raft(&error))?;
    }
    let keys = [
        leaves_limit_open(&view).then_some("exact_rows"),
        leaves_rounding_open(&view).then_some("exact_quantiles"),
    ];
    for key in keys.into_iter().flatten() {
        let current = replica::reading::reach_level(replica, ReadLevel::Linearizable).await;
        current.map_err(|error| from_raft(&error))?;
        let is_stored = {
            let state = replica.machine().read();
            state
                .scoring()
                .views
                .get(view.name(), view.version())
                .is_some_and(|it| it.record.text == text)
        };
        if !is_stored {
            text = format!("{key} = true\n{}", text.trim_start_matches('\u{feff}'));
        }
    }
    Ok(Command::PushView { text, author })
}

fn leaves_limit_open(view: &FeatureView) -> bool {
    let mut shipped = FITTED_WITH_LIMIT.iter().filter_map(|text| FeatureView::parse(text).ok());
    view.exact_rows().is_none()
        && view.definitions().iter().any(|it| matches!(it.source, Source::Rows { .. }))
        && shipped.all(|it| it.fingerprint() != view.fingerprint())
}

fn leaves_rounding_open(view: &FeatureView) -> bool {
    let mut sources = view.with_joined().flat_map(FeatureView::definitions).map(|it| &it.source);
    view.exact_quantiles().is_none()
        && sources
            .any(|it| matches!(it, Source::Window { aggregate: Aggregate::Percentile(_), .. }))
}
