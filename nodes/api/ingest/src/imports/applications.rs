//! Holds the applications of a ledger against their policies, since few ledgers say which conditions are met.

use super::base::Base;
use super::{internal, texts};
use registers::Rows;
use registers::feeds::bit;
use resolution::Row;
use schema::Text;
use schema::table::{Cell, Table, decode_row, encode_row};
use std::collections::BTreeMap;
use tonic::Status;

/// Fills `match` and `missing` where the list has neither. A decided application keeps what it had. Returns notes
/// that name what is missing.
pub(super) fn fill(
    base: &Base,
    stored: &Rows,
    table: &Table,
    rows: &mut [Row],
) -> Result<Vec<Text>, Status> {
    let [Some(matched), Some(missing), Some(paid)] =
        ["match", "missing", "paid_ts"].map(|it| table.position(it))
    else {
        return Ok(Vec::new());
    };
    let (matcher, mut gaps) = (base.outlook.matcher(stored), BTreeMap::<String, usize>::new());
    let mut unapproved = BTreeMap::<String, usize>::new();
    for row in
        rows.iter_mut().filter(|it| !it.deleted && it.columns & (bit(matched) | bit(paid)) == 0)
    {
        let mut cells = decode_row(&row.cells).map_err(internal)?;
        cells.resize(table.columns.len(), Cell::Null);
        let text =
            |column| table.position(column).and_then(|at| cells[at].as_text()).unwrap_or_default();
        let is_settled = text("state") != "review"
            && stored.text(table.name, text("grant_id"), "match").is_some();
        if is_settled || matches!(text("state"), "paid" | "unpaid") {
            continue;
        }
        let Some((result, mut facts)) =
            matcher(text("policy_id"), text("resident_key"), text("period"))
        else {
            *unapproved.entry(text("policy_id").to_owned()).or_default() += 1;
            continue;
        };
        for fact in &facts {
            *gaps.entry(fact.split('@').next().unwrap_or_default().to_owned()).or_default() += 1;
        }
        if let Cell::Texts(papers) = &mut cells[missing] {
            facts.append(papers);
        }
        (cells[matched], cells[missing]) = (Cell::text(result), Cell::Texts(facts));
        row.cells = encode_row(table.trimmed(&cells)).map_err(internal)?;
        row.columns |= bit(matched) | bit(missing);
    }
    let note = |(what, count)| texts::applications_lack_fact(count, what);
    let without_text = unapproved
        .into_iter()
        .map(|(policy, count)| texts::applications_lack_policy(count, policy));
    Ok(without_text.chain(gaps.into_iter().map(note)).collect())
}
