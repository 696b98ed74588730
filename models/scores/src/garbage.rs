//! What garbage does to stored scores and views: nothing, but a refusal.

use crate::old_scores::OldScores;
use crate::{ScoreRecord, Views};
use fuzz::{Said, Target, at_the_door};

fn scores(input: &[u8]) -> Said {
    let scores: OldScores = postcard::from_bytes(input).map_err(at_the_door)?;
    let bytes = postcard::to_vec(&scores).unwrap();
    let again: OldScores = postcard::from_bytes(&bytes).unwrap();
    assert!(postcard::to_vec(&again).unwrap() == bytes);
    Ok(())
}

fn views(input: &[u8]) -> Said {
    let views: Views = postcard::from_bytes(input).map_err(at_the_door)?;
    assert_eq!(
        postcard::from_bytes::<Views>(&postcard::to_vec(&views).unwrap()).as_ref(),
        Ok(&views)
    );
    Ok(())
}

#[test]
fn stored_scores_are_read_or_refused() {
    let mut scores = OldScores::default();
    for (at, resident) in ["r2", "r1", "居民", "r1"].into_iter().enumerate() {
        scores.put(&ScoreRecord {
            resident_key: resident.to_owned(),
            model: ["fall_risk", "subsidy"][at % 2].to_owned(),
            version: at.to_string(),
            model_sha256: "5".repeat(64),
            score: at as f64 / 10.0,
            band: "high".to_owned(),
            reasons: vec![("age".to_owned(), 80.0, 0.3)],
            feature_hash: format!("{at:064x}"),
            read_index: 7,
            scored_us: 7,
            alert: None,
        });
    }
    let examples = [scores, OldScores::default()];
    let examples = examples.iter().map(|scores| postcard::to_vec(scores).unwrap());
    Target::new("stored scores", self::scores).taking(examples).run();
}

#[test]
fn stored_views_are_read_or_refused() {
    Target::new("stored views", views).taking([postcard::to_vec(&Views::default()).unwrap()]).run();
}
