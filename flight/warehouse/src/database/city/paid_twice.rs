//! The city's table `double_payment`. Districts publish it with a keyed hash for each payment, and the city compares these.
//!
//! The comparison happens below the access rules, so a reader of one district gets that district's rows of the result,
//! and no reader gets a hash.

use schema::Class;
use schema::sql::literal;

use super::{District, Snapshot};

pub const PAID_TWICE: &str = "double_payment";

/// What a district's hashes can be compared under, or the finding that says why they cannot.
fn key_of(district: &District) -> Result<&str, &'static str> {
    let manifest = district.manifest.as_deref().ok_or("not_published")?;
    if manifest.class < Class::Sensitive {
        return Err("not_published");
    }
    manifest.key_id.as_deref().ok_or("no_key")
}

impl Snapshot {
    /// The findings, from a query of the published rows. DuckDB and DataFusion both read this SQL.
    pub(in crate::database) fn paid_twice(&self, published: &str) -> String {
        let shown = self.districts.iter().filter(|it| it.manifest.is_some());
        let pairs = shown.flat_map(|own| self.districts.iter().map(move |other| (own, other)));
        let gaps = pairs.filter(|(own, other)| own.code != other.code).map(|(own, other)| {
            let finding = match (key_of(own), key_of(other)) {
                (Ok(one), Ok(another)) if one == another => "compared",
                (Ok(_), Ok(_)) => "other_key",
                (Err(finding), _) | (_, Err(finding)) => finding,
            };
            format!(", ('{finding}', {}, {})", literal(&other.code), literal(&own.code))
        });
        format!(
            "WITH paid AS ({published}) \
             SELECT a.resident_key, a.policy_id, a.period, a.amount_fen, \
             CASE WHEN bool_or(a.policy_id = b.policy_id) THEN 'same_policy' ELSE 'other_policy' END AS finding, \
             b.district AS other_district, CAST(NULL AS VARCHAR) AS person_hash, a.district \
             FROM paid a JOIN paid b ON a.person_hash = b.person_hash AND a.period = b.period \
             AND a.district <> b.district \
             GROUP BY a.resident_key, a.policy_id, a.period, a.amount_fen, b.district, a.district \
             UNION ALL SELECT resident_key, policy_id, period, amount_fen, finding, other_district, person_hash, district \
             FROM paid WHERE finding IS NOT NULL \
             UNION ALL SELECT NULL AS resident_key, NULL AS policy_id, NULL AS period, NULL AS amount_fen, \
             finding, other_district, NULL AS person_hash, district \
             FROM (VALUES ('', '', ''){}) AS gap(finding, other_district, district) WHERE finding <> ''",
            gaps.collect::<Vec<_>>().concat()
        )
    }
}
