//! Who calls, and how fresh the answer has to be.

use std::time::Duration;

use schema::Class;
use tonic::{Status, metadata::MetadataMap};
use warehouse::{Error, MIN_LOG_INDEX_HEADER, PURPOSE_HEADER, READ_HEADER, Visitor};

use super::{Operation, analyst::Analyst};

/// How long a caller may wait for an index.
const INDEX_WAIT_MAX: Duration = Duration::from_secs(10);
/// Calls with this header see only the temporary tables that were sent with the same value.
const SCOPE_HEADER: &str = "hearth-scope";
const SCOPE_BYTES_MAX: usize = 64;
const BEARER: &str = "bearer ";
/// As much of a purpose as is written down.
const PURPOSE_CHARS_MAX: usize = 200;

/// An admitted caller.
#[derive(Clone, Debug)]
pub(super) struct Caller {
    pub(super) visitor: Visitor,
    /// What the caller's handles belong to: the token, or the name where there is none.
    pub(super) session: String,
    /// What the caller's temporary tables belong to: the session, or the part of it that a header names.
    pub(super) scope: String,
    /// What the caller says it is for.
    pub(super) purpose: String,
}

impl Analyst {
    /// Lets a caller in, once this node has recorded the index that the caller demands.
    pub(super) async fn admit(
        &self,
        metadata: &MetadataMap,
        operation: Operation,
    ) -> Result<Caller, Status> {
        let caller = self.caller(metadata, operation)?;
        self.wait_for_index(metadata).await?;
        Ok(caller)
    }

    pub(super) fn caller(
        &self,
        metadata: &MetadataMap,
        operation: Operation,
    ) -> Result<Caller, Status> {
        let token = bearer_token(metadata)?;
        let visitor = self.live.who(token)?;
        self.authorize(&visitor, operation)?;
        // No token has a control character, so none is like the name of who came without.
        let session = token.map_or_else(|| format!("\u{1}{}", visitor.name), ToOwned::to_owned);
        let purpose = metadata.get(PURPOSE_HEADER).and_then(|purpose| purpose.to_str().ok());
        let purpose = purpose.unwrap_or_default().chars().take(PURPOSE_CHARS_MAX).collect();
        let scope = match metadata.get(SCOPE_HEADER).map(|header| header.to_str()) {
            None => session.clone(),
            Some(Ok(name)) if name.len() <= SCOPE_BYTES_MAX => format!("\u{2}{name}\u{2}{session}"),
            Some(_) => {
                return Err(Status::invalid_argument(format!(
                    "header {SCOPE_HEADER} must be a text of at most {SCOPE_BYTES_MAX} bytes"
                )));
            }
        };
        Ok(Caller { visitor, session, scope, purpose })
    }

    /// The one place where rights are checked. SQL is a second way to what its caller could select anyway.
    pub(super) fn authorize(&self, who: &Visitor, operation: Operation) -> Result<(), Error> {
        let is_selectable = match operation {
            Operation::Lake => true,
            Operation::Portrait | Operation::RulesTrial => who.sight.free_sql,
            // History is never filtered.
            Operation::History => who.sight.is_all() && !who.sight.hides_restricted,
            Operation::Online => who.sight.is_all(),
            _ => false,
        };
        if is_selectable && self.live.authorize(who, Operation::Query.name()).is_ok() {
            return Ok(());
        }
        self.live.authorize(who, operation.name())?;
        if operation == Operation::Online
            && (who.sight.regions.is_some() || who.sight.class < Class::Sensitive)
        {
            return Err(Error::denied(
                "online: is for who sees the whole district and every column".to_owned(),
            ));
        }
        Ok(())
    }

    async fn wait_for_index(&self, metadata: &MetadataMap) -> Result<(), Status> {
        let text =
            |name: &str| metadata.get(name).map(|header| header.to_str().unwrap_or_default());
        if let Some(index) = warehouse::named_index(metadata) {
            self.live.check_position(index, text(warehouse::HISTORY_HEADER)).await?;
        }
        let index = match (text(READ_HEADER), text(MIN_LOG_INDEX_HEADER)) {
            // What the tables hold is what is recorded here, however little that is.
            (Some("local"), _) | (None, None) => return Ok(()),
            (Some(level), _) => self.live.read_index(level).await?,
            (None, Some(index)) => index.trim().parse().map_err(|_| {
                Status::invalid_argument(format!(
                    "header {MIN_LOG_INDEX_HEADER} must be a whole number"
                ))
            })?,
        };
        if index <= self.warehouse.recorded_index() {
            return Ok(());
        }
        let late = || {
            let recorded = self.warehouse.recorded_index();
            let seconds = INDEX_WAIT_MAX.as_secs();
            Error::Late(format!(
                "log index {index} was not recorded within {seconds} s; this node is at {recorded}"
            ))
        };
        match tokio::time::timeout(INDEX_WAIT_MAX, self.live.wait_recorded(index, INDEX_WAIT_MAX))
            .await
        {
            Ok(Ok(())) => Ok(()),
            Ok(Err(Error::Late(_))) | Err(_) => Err(late().into()),
            Ok(Err(other)) => Err(other.into()),
        }
    }
}

fn bearer_token(metadata: &MetadataMap) -> Result<Option<&str>, Status> {
    let Some(header) = metadata.get("authorization") else { return Ok(None) };
    let text = header
        .to_str()
        .map_err(|_| Status::unauthenticated("the authorization header is not text"))?;
    match text.get(..BEARER.len()) {
        Some(scheme) if scheme.eq_ignore_ascii_case(BEARER) => {
            Ok(Some(text[BEARER.len()..].trim()))
        }
        _ => Err(Status::unauthenticated(
            "sign in by handshake, then send `authorization: Bearer <token>`",
        )),
    }
}
