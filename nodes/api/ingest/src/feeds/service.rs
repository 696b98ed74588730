//! The gRPC service of feeds and dead letters.

use super::door::answer_load;
use super::table::feed_rows;
use super::{codes, devices, references, site};
use crate::IngestApi;
use authorization::reading::catch_up;
use formats::FeedReading;
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::feeds_server::Feeds;
use proto::hearth::{
    AppendRowsRequest, AppendRowsResponse, FeedStatus, FindUnknownKeysRequest,
    FindUnknownKeysResponse, ListCodesRequest, ListCodesResponse, ListDeadLettersRequest,
    ListDeadLettersResponse, ListFeedsRequest, ListFeedsResponse, PushFeedRequest,
};
use registers::feeds::{Feed, FeedSpec, READING_BYTES_MAX};
use state::Command;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Letters in one answer.
const LETTERS_MAX: usize = 4_096;
/// Keys in one look-up.
const KEYS_MAX: usize = 10_000;
/// The longest declaration.
const SPEC_BYTES_MAX: usize = 64 << 10;

#[derive(Clone, Debug)]
pub struct FeedsService(pub Arc<IngestApi>);

impl FeedsService {
    /// How other people's tables are read for a feed, as this node knows it.
    fn kept_reading(&self, feed: &str) -> Arc<str> {
        let state = self.0.replica.machine().read();
        let feed = state.registers().feeds.get(feed);
        feed.map_or_default(|feed| Arc::clone(&feed.reading))
    }

    /// Keeps it where it is another than before. A declaration without it takes it back.
    async fn keep_reading(&self, feed: &str, reading: String) -> Result<(), Status> {
        catch_up(&self.0.replica).await?;
        if *self.kept_reading(feed) == *reading {
            return Ok(());
        }
        self.0.propose(&Command::SetFeedReading { feed: feed.to_owned(), reading }).await.map(drop)
    }

    async fn listed(&self, name: &str) -> Result<Vec<FeedStatus>, Status> {
        catch_up(&self.0.replica).await?;
        let declared = |name: &str| {
            let state = self.0.replica.machine().read();
            let spec = state.registers().feeds.get(name).map(|feed| Arc::clone(&feed.spec));
            spec.and_then(|spec| toml::to_string(&*spec).ok()).unwrap_or_default()
        };
        let released = |name: &str| {
            let state = self.0.replica.machine().read();
            let columns = state.registers().feeds.get(name).map(Feed::released_columns);
            columns.unwrap_or_default().into_iter().map(str::to_owned).collect()
        };
        let site = site::current_site(&self.0);
        let rows = feed_rows(&self.0).into_iter();
        let wanted = rows.filter(|feed| name.is_empty() || feed.feed == name);
        Ok(wanted
            .map(|feed| FeedStatus {
                spec: declared(&feed.feed),
                reading: self.kept_reading(&feed.feed).to_string(),
                site_table: site
                    .table(&feed.table)
                    .map_or_default(schema::site::SiteTable::declaration),
                released: released(&feed.feed),
                feed: feed.feed,
                department: feed.department,
                table: feed.table,
                version: feed.version as u32,
                rows: feed.rows,
                applied: feed.applied,
                superseded: feed.superseded,
                duplicates: feed.duplicates,
                late: feed.late,
                rejected: feed.rejected,
                withdrawn: feed.withdrawn,
                missing: feed.missing,
                last_event_us: feed.last_event_us.unwrap_or(0),
                watermark_us: feed.watermark_us.unwrap_or(0),
                received_us: feed.received_us.unwrap_or(0),
                stale: feed.stale,
            })
            .collect())
    }
}

/// A declaration in its two parts: what the feed is, and how other people's tables are read for it.
fn part(site: &schema::site::Site, declaration: &str) -> Result<(FeedSpec, String), String> {
    let (spec, reading) = FeedReading::split(declaration)?;
    let spec: FeedSpec =
        toml::from_str(&spec).map_err(|error| error.message().replace('\n', " "))?;
    let table = formats::site::feed_table(site, &spec)?;
    spec.check_with(site)?;
    reading.check(table)?;
    let reading = if reading.is_empty() { String::new() } else { reading.to_toml() };
    if reading.len() > READING_BYTES_MAX {
        return Err(format!("headings, codes and units have at most {READING_BYTES_MAX} bytes"));
    }
    Ok((spec, reading))
}

#[macros::boxed]
impl Feeds for FeedsService {
    handlers::forward! {
        feeds(api, request);
        change_site => site::change(api, request).await,
        declare_columns => site::declare_columns(api, request).await,
        get_site => site::list(api).await,
        get_device after Linearizable => super::device::get(&api.replica.machine().read(), &request.device_id),
        set_device after Linearizable => super::device::set(api, request).await,
        list_devices after Local => devices::list(api, &request).await,
    }

    async fn push(
        &self,
        request: Request<PushFeedRequest>,
    ) -> Result<Response<FeedStatus>, Status> {
        let text = request.into_inner().spec;
        if text.len() > SPEC_BYTES_MAX {
            let said = format!("a declaration has at most {SPEC_BYTES_MAX} bytes");
            return Err(Status::invalid_argument(said));
        }
        let site = site::latest_site(&self.0).await?;
        let (spec, reading) = part(&site, &text).map_err(Status::invalid_argument)?;
        let name = spec.feed.clone();
        self.0.propose(&Command::DeclareFeed(Box::new(spec))).await?;
        self.keep_reading(&name, reading).await?;
        let declared = self.listed(&name).await?.pop();
        declared.map(Response::new).ok_or_else(|| Status::internal("the feed is not there"))
    }

    async fn list(
        &self,
        request: Request<ListFeedsRequest>,
    ) -> Result<Response<ListFeedsResponse>, Status> {
        let name = request.into_inner().feed;
        let feeds = self.listed(&name).await?;
        if feeds.is_empty() && !name.is_empty() {
            return Err(Status::not_found(format!("no feed {name:?}")));
        }
        Ok(Response::new(ListFeedsResponse { feeds }))
    }

    async fn append_rows(
        &self,
        request: Request<AppendRowsRequest>,
    ) -> Result<Response<AppendRowsResponse>, Status> {
        let AppendRowsRequest { feed, lines, import_id } = request.into_inner();
        let lines: Vec<&[u8]> = lines.iter().map(String::as_bytes).collect();
        let answer = answer_load(&self.0, &feed, &lines, import_id).await?;
        Ok(Response::new(AppendRowsResponse {
            log_index: answer.log_index,
            applied: answer.fed.applied,
            superseded: answer.fed.superseded,
            duplicates: answer.fed.duplicates,
            late: answer.fed.late,
            rejected: answer.rejected,
            withdrawn: answer.fed.withdrawn,
            warnings: answer.warnings,
        }))
    }

    async fn find_unknown_keys(
        &self,
        request: Request<FindUnknownKeysRequest>,
    ) -> Result<Response<FindUnknownKeysResponse>, Status> {
        let FindUnknownKeysRequest { table, keys } = request.into_inner();
        let Some(table) = references::target(&table) else {
            return Err(Status::invalid_argument("name a table that rows refer to, as dwelling"));
        };
        if keys.len() > KEYS_MAX {
            return Err(Status::invalid_argument(format!("a request may hold {KEYS_MAX} keys")));
        }
        catch_up(&self.0.replica).await?;
        let keys = references::unknown_keys(&self.0, table, keys);
        Ok(Response::new(FindUnknownKeysResponse { keys }))
    }

    async fn list_codes(
        &self,
        request: Request<ListCodesRequest>,
    ) -> Result<Response<ListCodesResponse>, Status> {
        let site = Arc::clone(self.0.replica.machine().read().rows().site());
        codes::list(&site, request.into_inner().columns).map(Response::new)
    }

    async fn dead_letters(
        &self,
        request: Request<ListDeadLettersRequest>,
    ) -> Result<Response<ListDeadLettersResponse>, Status> {
        let ListDeadLettersRequest { limit, door, behind } = request.into_inner();
        let before = paging::number_cursor::<u64>(&behind)?.unwrap_or(u64::MAX);
        catch_up(&self.0.replica).await?;
        let state = self.0.replica.machine().read();
        let letters = &state.registers().dead_letters;
        let found = letters.newest().filter(|(number, kept)| {
            *number < before && (door.is_empty() || kept.letter.door == door)
        });
        let page = Page::cut(found, paging::size(limit, LETTERS_MAX, LETTERS_MAX));
        Ok(Response::new(ListDeadLettersResponse {
            behind: page.next_cursor(|(number, _)| number.to_string()),
            left_out: page.left_out,
            discarded: letters.discarded(),
            letters: page
                .items
                .iter()
                .map(|(_, kept)| crate::dead_letters::message(kept))
                .collect(),
        }))
    }
}
