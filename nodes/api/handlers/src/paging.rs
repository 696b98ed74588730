//! Cursor pagination for every list with a limit.
//!
//! A request has `limit` and `behind`, the cursor that the previous page returned. A response has the next cursor
//! and `left_out`, the number of items after this page. Filter by the caller's rights before cutting, so that the
//! count reveals nothing hidden.

use crate::query::ask;
use authorization::Api;
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse as _, Response};
use reports::Value;
use schema::table::Cell;
use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;
use tonic::Status;

/// The HTTP header with `left_out`.
pub const LEFT_OUT: &str = "hearth-left-out";
const RECORDED_WITHIN: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub struct Page<T> {
    pub items: Vec<T>,
    pub left_out: u64,
}

impl<T> Page<T> {
    /// Keeps the first `limit` items and counts the others.
    pub fn cut(items: impl IntoIterator<Item = T>, limit: usize) -> Self {
        let mut page = Self::empty();
        page.fill(items, limit);
        page
    }

    pub fn empty() -> Self {
        Self { items: Vec::new(), left_out: 0 }
    }

    /// [`Self::cut`] for a list that is read in chunks.
    pub fn fill(&mut self, items: impl IntoIterator<Item = T>, limit: usize) {
        for item in items {
            if self.items.len() < limit {
                self.items.push(item);
            } else {
                self.left_out += 1;
            }
        }
    }

    /// The cursor for the next page, made from the last item. Empty on the last page.
    pub fn next_cursor(&self, cursor: impl FnOnce(&T) -> String) -> String {
        self.items.last().filter(|_| self.left_out > 0).map_or_default(cursor)
    }
}

/// The page size for a request's `limit`, where 0 means the default.
pub fn size(limit: u32, default: usize, max: usize) -> usize {
    if limit == 0 { default } else { max.min(limit as usize) }
}

/// A page of a list in its own order, whose cursor is the key of an item.
pub fn after_key<T>(
    items: Vec<T>,
    behind: &str,
    limit: usize,
    key: impl Fn(&T) -> &str,
) -> Result<Page<T>, Status> {
    let listed = match behind {
        "" => 0,
        last => 1 + items.iter().position(|item| key(item) == last).ok_or_else(bad_cursor)?,
    };
    Ok(Page::cut(items.into_iter().skip(listed), limit))
}

/// Waits until the warehouse has caught up with this node's state.
pub async fn until_recorded(api: &Api) -> Result<(), Status> {
    let index = api.replica.machine().read().applied();
    let recorded = api.replica.recorded(index, RECORDED_WITHIN).await;
    recorded
        .ok_or_else(|| Status::unavailable("the newest entries are not recorded yet: ask again"))
}

pub(crate) fn bad_cursor() -> Status {
    Status::invalid_argument(
        "`behind` is no position in this list: pass what the previous page returned, or nothing to start again",
    )
}

/// Reads a cursor that is a sequence number. `None` for the first page.
pub fn number_cursor<N: FromStr>(behind: &str) -> Result<Option<N>, Status> {
    if behind.is_empty() {
        return Ok(None);
    }
    behind.parse().map(Some).map_err(|_| bad_cursor())
}

/// Reads a cursor of two sort keys and an id, separated by spaces. `None` for the first page.
pub fn key_cursor<A: FromStr, B: FromStr>(behind: &str) -> Result<Option<(A, B, &str)>, Status> {
    if behind.is_empty() {
        return Ok(None);
    }
    let mut parts = behind.splitn(3, ' ');
    let first = parts.next().and_then(|part| part.parse().ok()).ok_or_else(bad_cursor)?;
    let second = parts.next().and_then(|part| part.parse().ok()).ok_or_else(bad_cursor)?;
    Ok(Some((first, second, parts.next().ok_or_else(bad_cursor)?)))
}

/// A page from the warehouse, once that has caught up with this node's state. The statement has a LIMIT, and its
/// last column is `count(*) OVER ()`.
pub async fn query<T>(
    api: &Api,
    sql: &str,
    params: Vec<Cell>,
    item: impl Fn(&[Value]) -> T,
) -> Result<Page<T>, Status> {
    until_recorded(api).await?;
    let rows = ask(api, sql, params, replica::clock::now_us()).await?.rows;
    let total = rows.first().map_or(0, |row| number_at(row, row.len().saturating_sub(1)));
    let left_out = (total as u64).saturating_sub(rows.len() as u64);
    Ok(Page { items: rows.iter().map(|row| item(row.as_slice())).collect(), left_out })
}

pub fn text_at(row: &[Value], column: usize) -> String {
    match row.get(column) {
        Some(Value::Text(text)) => text.clone(),
        _ => String::new(),
    }
}

pub fn real_at(row: &[Value], column: usize) -> Option<f64> {
    row.get(column)?.as_number()
}

pub fn number_at(row: &[Value], column: usize) -> i64 {
    match row.get(column) {
        Some(Value::Int(number) | Value::Time(number)) => *number,
        _ => 0,
    }
}

/// The `limit` of an HTTP query. A larger one than `max` gives the largest page, as over gRPC.
pub fn http_size(
    query: &BTreeMap<String, String>,
    default: usize,
    max: usize,
) -> Result<usize, Status> {
    let Some(text) = query.get("limit") else { return Ok(default) };
    let number = text.parse::<usize>().ok().filter(|number| *number > 0).map(|it| it.min(max));
    number.ok_or_else(|| Status::invalid_argument(format!("limit is 1 to {max}, not {text:?}")))
}

/// A JSON response with [`LEFT_OUT`] and, unless it is the last page, a `Link` to the same query with the cursor.
pub fn http_page(
    body: serde_json::Value,
    left_out: u64,
    (path, query): (&str, &BTreeMap<String, String>),
    (parameter, cursor): (&str, &str),
) -> Response {
    let mut response = axum::Json(body).into_response();
    response.headers_mut().insert(LEFT_OUT, HeaderValue::from(left_out));
    if left_out > 0 {
        let next = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(query.iter().filter(|(name, _)| name.as_str() != parameter))
            .append_pair(parameter, cursor)
            .finish();
        if let Ok(link) = HeaderValue::from_str(&format!("<{path}?{next}>; rel=\"next\"")) {
            response.headers_mut().insert(header::LINK, link);
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_page_with_a_successor_has_a_cursor() {
        let mut page = Page::cut(1..=3_u32, 3);
        assert_eq!((page.left_out, page.next_cursor(u32::to_string).as_str()), (0, ""));
        page.fill(4..=9, 3);
        assert_eq!((page.left_out, page.next_cursor(u32::to_string).as_str()), (6, "3"));
    }

    #[test]
    fn a_damaged_cursor_is_refused() {
        assert_eq!(key_cursor::<u8, i64>("1 -2 a b").unwrap(), Some((1, -2, "a b")));
        assert_eq!(key_cursor::<u8, i64>("").unwrap(), None);
        for text in ["1 2", "x 2 a", "256 2 a", " ", "王"] {
            assert!(key_cursor::<u8, i64>(text).is_err(), "{text}");
            assert!(number_cursor::<u64>(text).is_err(), "{text}");
        }
    }
}
