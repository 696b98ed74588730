//! What a version is compared with: rows cut into bins at their own quantiles.

use models::{Model, Package};
use scores::watched::{Bins, Reference};

/// Features of a model that are watched, the first ones.
pub(crate) const FEATURES_MAX: usize = 128;
/// Bins of a column at most: fortieths of the reference.
const PARTS: usize = 40;
/// Every fourth fortieth is a tenth.
const PARTS_PER_TENTH: usize = 4;
/// Fewer rows say nothing about a distribution.
const ROWS_MIN: usize = 200;
/// More add nothing.
const ROWS_MAX: usize = 10_000;
const BACKGROUND: &str = "background.csv";
const GOLDEN: &str = "golden.csv";

/// Cuts rows of features, and their scores.
pub fn of_rows(source: &str, names: &[String], rows: &[f32], scores: &[f64]) -> Reference {
    let width = rows.len() / scores.len().max(1);
    let column = |at: usize| -> Vec<f64> {
        rows.iter().skip(at).step_by(width.max(1)).map(|value| f64::from(*value)).collect()
    };
    let name = |at: usize| names.get(at).cloned().unwrap_or_else(|| format!("input_{at}"));
    Reference {
        source: source.to_owned(),
        rows: scores.len() as u64,
        features: (0..width.min(FEATURES_MAX)).map(|at| cut(&name(at), column(at))).collect(),
        score: cut("score", scores.to_vec()),
    }
}

/// The edges are values of the column: the least that so many fortieths of it do not pass.
fn cut(name: &str, mut values: Vec<f64>) -> Bins {
    values.retain(|value| value.is_finite());
    values.sort_by(f64::total_cmp);
    let quantile = |part: usize| {
        let at = (part * values.len()).div_ceil(PARTS).max(1) - 1;
        values.get(at).copied()
    };
    let (mut edges, mut tenth_edges): (Vec<f64>, Vec<f64>) = (Vec::new(), Vec::new());
    for part in 1..PARTS {
        let Some(edge) = quantile(part) else { break };
        if part % PARTS_PER_TENTH == 0 && tenth_edges.last() != Some(&edge) {
            tenth_edges.push(edge);
        }
        if edges.last() != Some(&edge) {
            edges.push(edge);
        }
    }
    let below = |edge: f64| tenth_edges.iter().filter(|each| **each < edge).count() as u8;
    let mut tenths: Vec<u8> = edges.iter().map(|edge| below(*edge)).collect();
    tenths.push(tenth_edges.len() as u8);
    let mut counts = vec![0; edges.len() + 1];
    for value in &values {
        counts[bin(&edges, *value)] += 1;
    }
    Bins { name: name.to_owned(), edges, tenths, counts }
}

/// The bin of a value: `edges[i - 1] < value <= edges[i]`.
pub(super) fn bin(edges: &[f64], value: f64) -> usize {
    edges.partition_point(|edge| *edge < value)
}

/// What a package brings along: rows of background.csv, else of golden.csv, where they are enough.
pub(crate) fn of_package(package: &Package, model: &dyn Model) -> Option<Reference> {
    if !model.has_score() {
        return None;
    }
    let background = package.background().ok().flatten();
    let golden = package.golden().ok().flatten();
    let tables = [
        background.as_ref().map(|table| (BACKGROUND, table.names(), table.batch())),
        golden.as_ref().map(|table| (GOLDEN, table.names(), table.batch())),
    ];
    tables.into_iter().flatten().find_map(|(file, names, rows)| {
        let rows = rows.slice(0..ROWS_MAX);
        let count = rows.count();
        if count < ROWS_MIN {
            return None;
        }
        let scores: Vec<f64> = model.score_batch(rows).ok()?.into_iter().map(f64::from).collect();
        (scores.len() == count).then(|| of_rows(file, names, rows.values(), &scores))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bins_are_fortieths_and_tenths_of_the_reference() {
        let values: Vec<f64> = (1..=1_000).map(f64::from).collect();
        let bins = cut("a", values);
        assert_eq!((bins.edges.len(), bins.counts.len()), (39, 40));
        assert!(bins.counts.iter().all(|count| *count == 25), "{:?}", bins.counts);
        assert_eq!((bins.edges[0], bins.edges[38]), (25.0, 975.0));
        for tenth in 0..10_u8 {
            let of_it: Vec<&u8> = bins.tenths.iter().filter(|each| **each == tenth).collect();
            assert_eq!(of_it.len(), 4);
        }
        assert_eq!(bin(&bins.edges, 25.0), 0);
        assert_eq!(bin(&bins.edges, 25.001), 1);
        assert_eq!(bin(&bins.edges, 1e9), 39);
    }

    #[test]
    fn few_values_have_few_bins() {
        let mut values = vec![0.0; 90];
        values.extend([1.0; 10]);
        let bins = cut("flag", values);
        assert_eq!(
            (bins.edges.as_slice(), bins.counts.as_slice()),
            (&[0.0, 1.0][..], &[90, 10, 0][..])
        );
        assert_eq!(bins.tenths, [0, 1, 1]);
        let one = cut("one", vec![5.0; 300]);
        assert_eq!((one.edges.as_slice(), one.counts.as_slice()), (&[5.0][..], &[300, 0][..]));
        assert_eq!(cut("none", Vec::new()).counts, [0]);
    }
}
