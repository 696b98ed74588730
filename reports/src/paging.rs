//! Paging for reports whose SQL ends with `LIMIT $rows`.
//!
//! Such a report gets the parameter `offset`, and its statement counts the rows after the page. The count follows
//! the report's own facts in [`Answer::facts`].

use crate::answer::MARK;
use crate::{Answer, Binding, Language, Parameter, ParameterKind, Report, Words};

pub(crate) const ROWS: &str = "rows";
const OFFSET: &str = "offset";

/// The SQL without its final `LIMIT $rows`. `None` where it has none, or the report has an `offset` of its own.
pub(crate) fn without_limit<'a>(sql: &'a str, parameters: &[Parameter]) -> Option<&'a str> {
    let before = sql.trim().strip_suffix("$rows")?.trim_end();
    let (rest, keyword) = before.rsplit_once(char::is_whitespace)?;
    let is_paged = keyword.eq_ignore_ascii_case("LIMIT")
        && !before.lines().next_back()?.contains("--")
        && parameters.iter().any(|each| each.name == ROWS && each.kind == ParameterKind::Int)
        && parameters.iter().all(|each| each.name != OFFSET);
    is_paged.then_some(rest)
}

pub(crate) fn offset_parameter() -> Parameter {
    Parameter {
        name: OFFSET.to_owned(),
        kind: ParameterKind::Int,
        default: Some("0".to_owned()),
        required: false,
        choices: Vec::new(),
        names: Vec::new(),
        min: Some(0),
        max: Some(i64::from(u32::MAX)),
        help: Words { zh: "跳过前多少行".to_owned(), en: "rows to skip".to_owned() },
    }
}

/// One page of `sql`, with the count. `tables` are earlier entries of WITH, with a comma after each; `about` is the
/// entry for the facts.
pub(crate) fn statement(tables: &str, sql: &str, about: Option<&str>) -> String {
    let (facts, join) = if about.is_some() { ("about.*, ", "about CROSS JOIN ") } else { ("", "") };
    let about = about.map_or_default(|about| format!(",\n{about}"));
    format!(
        "WITH {tables}paging_all AS MATERIALIZED (SELECT row_number() OVER () AS \"{MARK}\", * FROM (\n{sql}\n)),\n\
         \"rows\" AS (SELECT * FROM paging_all WHERE \"{MARK}\" - $offset::BIGINT BETWEEN 1 AND $rows::BIGINT),\n\
         paging_rest AS (SELECT count(*) AS \"{MARK}{MARK}\" FROM paging_all \
         WHERE \"{MARK}\" - $offset::BIGINT > $rows::BIGINT){about}\n\
         SELECT {facts}paging_rest.*, \"rows\".* FROM {join}paging_rest LEFT JOIN \"rows\" ON true \
         ORDER BY \"{MARK}\""
    )
}

/// The sentence on a page that is not the last.
pub(crate) fn note(
    report: &Report,
    binding: &Binding,
    answer: &Answer,
    language: Language,
) -> Option<String> {
    let (_, offset) = binding.shown.iter().find(|(name, _)| name == OFFSET)?;
    let next = offset.parse::<usize>().ok()? + answer.rows.len();
    match (report.left_out(answer), language) {
        (0, _) => None,
        (rows, Language::Zh) => Some(format!("另有 {rows} 行未列出，下一页：offset={next}")),
        (rows, Language::En) => {
            Some(format!("{rows} more rows are left out; next page: offset={next}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_report_with_a_limit_pages() {
        for report in crate::catalogue() {
            let (is_limited, pages) = (report.parameter(ROWS), report.parameter(OFFSET));
            assert_eq!(is_limited.is_some(), pages.is_some(), "{}", report.id);
        }
    }

    #[test]
    fn only_a_final_limit_is_taken_over() {
        let rows = [Parameter { name: ROWS.to_owned(), ..offset_parameter() }];
        assert_eq!(without_limit("SELECT 1 limit  $rows\n", &rows), Some("SELECT 1"));
        for sql in ["SELECT $rows", "FROM (FROM t LIMIT $rows)", "SELECT 1 -- LIMIT $rows", "$rows"]
        {
            assert_eq!(without_limit(sql, &rows), None, "{sql}");
        }
    }
}
