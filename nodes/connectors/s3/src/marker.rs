//! Paging for servers that know only version 1 of ListObjects. `object_store` asks in version 2, and takes a page
//! without a continuation token for the last. Such a page gets a token here, which comes back as a marker.

use super::failure::Failure;
use http::Uri;
use url::Url;

const TOKEN_PREFIX: &str = "hearth-marker:";
const TRUNCATED: &str = "<IsTruncated>true</IsTruncated>";

/// Adds a token to a truncated page that has none. `last_key` is that of the page before.
pub(super) fn add_token(body: &mut Vec<u8>, last_key: &mut String) -> Result<(), Failure> {
    let page = String::from_utf8_lossy(body)
        .replace("<NextContinuationToken></NextContinuationToken>", "")
        .replace("<NextContinuationToken/>", "");
    if !page.contains(TRUNCATED) || page.contains("<NextContinuationToken>") {
        return Ok(());
    }
    let key = page.rsplit_once("<Key>").and_then(|(_, rest)| rest.split('<').next());
    let key = key.filter(|key| *key > last_key.as_str()).ok_or(Failure::TruncatedListing)?;
    key.clone_into(last_key);
    let token = format!("<NextContinuationToken>{TOKEN_PREFIX}{key}</NextContinuationToken>");
    *body = page.replace(TRUNCATED, &token).into_bytes();
    Ok(())
}

/// The same request in version 1, if its token is from [`add_token`].
pub(super) fn by_marker(uri: &Uri) -> Option<Uri> {
    let mut url = Url::parse(&uri.to_string()).ok()?;
    let [token, after, prefix] = ["continuation-token", "start-after", "prefix"].map(|name| {
        url.query_pairs().find(|it| it.0 == name).map_or_default(|it| it.1.into_owned())
    });
    let marker = token.strip_prefix(TOKEN_PREFIX)?.max(after.as_str());
    url.query_pairs_mut().clear().append_pair("marker", marker).append_pair("prefix", &prefix);
    url.as_str().parse().ok()
}
