//! The lake's bucket: three calls of S3, each by an address that is signed with Signature Version 4.

use crate::outgoing;
use replica::lake::BucketConfig;
use rusty_s3::{Credentials, S3Action, UrlStyle};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::time::Duration;
use ureq::http::{Response, StatusCode, header};
use ureq::{Agent, Body};

/// For a call with all of its file, and for as long an address is good.
const TIMEOUT: Duration = Duration::from_mins(5);
/// For a call without a file, and for the first word of an answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
const REFUSAL_BYTES_MAX: u64 = 4_096;

pub struct S3 {
    agent: Agent,
    bucket: rusty_s3::Bucket,
    credentials: Credentials,
    prefix: String,
}

impl std::fmt::Debug for S3 {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "S3({})", self.bucket.base_url())
    }
}

impl S3 {
    /// Calls nobody yet. The error is one line for whoever configured it.
    pub fn open(config: &BucketConfig, insecure: bool) -> Result<Self, String> {
        let BucketConfig { endpoint, name, prefix, region, key_file, virtual_host, ca_file } =
            config;
        outgoing::check_address(
            "lake.bucket.endpoint",
            endpoint,
            "readings of people's homes",
            insecure,
        )?;
        let wrong =
            |error: &dyn std::fmt::Display| format!("lake.bucket.endpoint {endpoint}: {error}");
        let style = if *virtual_host { UrlStyle::VirtualHost } else { UrlStyle::Path };
        let bucket = rusty_s3::Bucket::new(
            endpoint.parse().map_err(|it| wrong(&it))?,
            style,
            name.clone(),
            region.clone(),
        );
        let said = |what: &dyn std::fmt::Display| {
            format!("lake.bucket.key_file {}: {what}", key_file.display())
        };
        let keys = std::fs::read_to_string(key_file).map_err(|error| said(&error))?;
        let [id, secret] =
            keys.trim_start_matches('\u{feff}').split_whitespace().collect::<Vec<_>>()[..]
        else {
            return Err(said(
                &"write the key's id into the first line and its secret into the second",
            ));
        };
        let prefix = prefix
            .split('/')
            .filter(|part| !part.is_empty())
            .flat_map(|part| [part, "/"])
            .collect();
        Ok(Self {
            agent: outgoing::agent(ca_file.as_deref(), TIMEOUT)
                .map_err(|why| format!("lake.bucket.ca_file {why}"))?,
            bucket: bucket.map_err(|it| wrong(&it))?,
            credentials: Credentials::new(id, secret),
            prefix,
        })
    }

    fn key(&self, path: &str) -> String {
        format!("{}{path}", self.prefix)
    }

    /// A good answer, or one line. The address stays out of it: whoever has that may call it.
    fn answer(
        &self,
        path: &str,
        answer: Result<Response<Body>, ureq::Error>,
    ) -> Result<Response<Body>, String> {
        let name = self.bucket.name();
        let mut answer =
            answer.map_err(|error| format!("the bucket {name} does not answer: {error}"))?;
        if answer.status().is_success() {
            return Ok(answer);
        }
        let body = answer
            .body_mut()
            .with_config()
            .limit(REFUSAL_BYTES_MAX)
            .read_to_string()
            .unwrap_or_default();
        let code = body
            .split_once("<Code>")
            .and_then(|(_, rest)| rest.split_once('<'))
            .map(|(code, _)| code);
        let code: String =
            code.unwrap_or_default().chars().filter(char::is_ascii_alphanumeric).take(64).collect();
        Err(format!("the bucket {name} answered {} {code} for {path}", answer.status().as_u16()))
    }
}

impl flight::Bucket for S3 {
    fn size(&self, path: &str) -> Result<Option<u64>, String> {
        let url = self.bucket.head_object(Some(&self.credentials), &self.key(path)).sign(TIMEOUT);
        let answer = self
            .agent
            .head(url.as_str())
            .config()
            .timeout_global(Some(ANSWER_WITHIN))
            .build()
            .call();
        // A key that may not list the bucket is told 403 of what is not there; the upload then says which it is.
        if answer
            .as_ref()
            .is_ok_and(|it| matches!(it.status(), StatusCode::NOT_FOUND | StatusCode::FORBIDDEN))
        {
            return Ok(None);
        }
        let answer = self.answer(path, answer)?;
        Ok(answer
            .headers()
            .get(header::CONTENT_LENGTH)
            .and_then(|length| length.to_str().ok()?.parse().ok()))
    }

    fn get(&self, path: &str, to: &Path, bytes_max: u64) -> Result<(), String> {
        let url = self.bucket.get_object(Some(&self.credentials), &self.key(path)).sign(TIMEOUT);
        let request = self.agent.get(url.as_str()).config().timeout_connect(Some(ANSWER_WITHIN));
        let answer =
            self.answer(path, request.timeout_recv_response(Some(ANSWER_WITHIN)).build().call())?;
        // One byte more shows a copy that is too long.
        let mut body = answer.into_body().into_reader().take(bytes_max + 1);
        let copied = File::create(to).and_then(|mut file| std::io::copy(&mut body, &mut file));
        copied.map(drop).map_err(|error| format!("{path} was not fetched from the bucket: {error}"))
    }

    fn put(&self, path: &str, from: &Path) -> Result<(), String> {
        let file = File::open(from).map_err(|error| format!("{}: {error}", from.display()))?;
        let url = self.bucket.put_object(Some(&self.credentials), &self.key(path)).sign(TIMEOUT);
        self.answer(path, self.agent.put(url.as_str()).send(file)).map(drop)
    }
}
