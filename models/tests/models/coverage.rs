//! The band `unknown`.

use models::{Error, Grade, Manifest};

fn manifest(more: &str) -> Result<Manifest, Error> {
    Manifest::parse(&format!(
        "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'dwelling'\nview = 'v'\n\
         features = ['a', 'b', 'c', 'd']\nalert = {{ min_score = 0.8, kind = 'k', severity = 'minor' }}\n\
         bands = [{{ name = 'low', min_score = 0 }}, {{ name = 'high', min_score = 0.5 }}]\n{more}"
    ))
}

#[test]
fn too_little_is_unknown_unless_it_is_evidence() {
    for (rule, measured, score, band) in [
        ("", "", 0.1, "unknown"),
        ("", "", 0.6, "unknown"),
        ("", "a", 0.1, "low"),
        ("coverage.min = 0.5", "d", 0.1, "unknown"),
        ("coverage.min = 0.5", "ad", 0.1, "low"),
        ("coverage.all_of = ['a', 'b']", "acd", 0.1, "unknown"),
        ("coverage.all_of = ['a', 'b']", "ab", 0.1, "low"),
        ("coverage.any_of = ['a', 'b']", "cd", 0.1, "unknown"),
        ("coverage.any_of = ['a', 'b']", "b", 0.1, "low"),
        ("coverage = { min = 0.5, any_of = ['a'] }", "a", 0.1, "unknown"),
        ("coverage.min = 1", "a", 0.6, "unknown"),
        ("coverage.min = 1", "a", 0.8, "high"),
        ("coverage = { min = 1, keep_bands = ['high'] }", "a", 0.6, "high"),
    ] {
        let manifest = manifest(rule).unwrap();
        let row = "abcd".chars().map(|name| measured.contains(name));
        let coverage = Some(measured.len() as f64 / 4.0);
        assert_eq!(
            manifest.grade(score, row.clone()),
            Grade { band, coverage },
            "{rule} {measured}"
        );
        assert_eq!(manifest.grade(f64::NAN, row), Grade { band: "", coverage: None });
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest));
    }
}

#[test]
fn a_rule_that_cannot_work_is_refused() {
    for (rule, error) in [
        ("keep_bands = ['high']", "needs min, all_of or any_of"),
        ("min = 50", "a share"),
        ("min = nan", "a share"),
        ("any_of = ['e']", "`e`, which is no feature"),
        ("min = 1, keep_bands = ['hihg']", "`hihg`, which is no band"),
    ] {
        let said = manifest(&format!("coverage = {{ {rule} }}")).unwrap_err().to_string();
        assert!(said.contains(error), "{said}");
    }
}
