//! An S3 bucket. `object_store` signs and retries the requests.

mod crypto;
mod failure;
mod lock;
mod marker;
mod raw;
mod store;
mod transport;
mod versions;

pub use lock::Lock;
pub use store::{OBJECT_BYTES_MAX, Store, StoreError};
pub use versions::Version;

use self::failure::Failure;
use self::transport::Transport;
use bytes::Bytes;
use config::BucketConfig;
use futures::TryStreamExt as _;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential};
use object_store::path::Path as Key;
use object_store::{
    BackoffConfig, ObjectStore as _, ObjectStoreExt as _, RetryConfig, StaticCredentialProvider,
};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use ureq::Agent;
use url::Url;
use warehouse::{FileError, FileFault};

/// For one attempt, including the transfer of its file.
const TIMEOUT: Duration = Duration::from_mins(5);
/// A page has at most 1,000 keys of 1,024 bytes.
const LISTING_PAGE_BYTES_MAX: u64 = 8 << 20;
/// Short, because a statement may be waiting. A failed upload is repeated a minute later anyway.
const RETRY: RetryConfig = RetryConfig {
    backoff: BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(2),
        base: 3.0,
    },
    max_retries: 6,
    retry_timeout: Duration::from_secs(25),
};

#[derive(Debug)]
pub struct S3 {
    agent: Agent,
    config: BucketConfig,
    /// What the configuration calls it, such as `lake.bucket`.
    setting: String,
    /// With a virtual host, this includes the bucket's name.
    endpoint: String,
}

impl S3 {
    /// Calls nobody yet. The error is one line for whoever configured it.
    pub fn open(setting: &str, config: &BucketConfig, insecure: bool) -> Result<Self, String> {
        let BucketConfig { endpoint, name, prefix, region, key_file, ca_file, .. } = config;
        let content = "readings of people's homes";
        outgoing::check_address(&format!("{setting}.endpoint"), endpoint, content, insecure)?;
        for (key, value) in [("name", name), ("region", region)] {
            if !value.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c)) {
                return Err(format!("{setting}.{key} {value:?}: use letters, digits and -_.:"));
            }
        }
        object_key(prefix, "").map_err(|error| format!("{setting}.prefix: {error}"))?;
        read_credential(setting, key_file)?;
        Ok(Self {
            agent: outgoing::agent(ca_file.as_deref(), TIMEOUT)
                .map_err(|why| format!("{setting}.ca_file {why}"))?,
            config: config.clone(),
            setting: setting.to_owned(),
            endpoint: endpoint_of(config)
                .map_err(|why| format!("{setting}.endpoint {endpoint}: {why}"))?,
        })
    }

    /// Runs one request with its retries on the calling thread, and reads at most `body_max` bytes of the response.
    ///
    /// The client is built anew from the key file, so that rotated credentials apply at once. Because it is always
    /// given credentials, it never looks for any at an instance metadata address.
    fn request<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        path: &str,
        body_max: u64,
        send: impl FnOnce(AmazonS3, Key) -> F,
    ) -> Result<T, Failure> {
        let config = &self.config;
        let (credential, transport) = self.transport(body_max)?;
        let builder = AmazonS3Builder::new()
            .with_endpoint(self.endpoint.as_str())
            .with_bucket_name(config.name.as_str())
            .with_region(config.region.as_str())
            .with_virtual_hosted_style_request(config.virtual_host)
            .with_credentials(Arc::new(StaticCredentialProvider::new(credential)))
            .with_crypto_provider(Arc::new(crypto::Sha256Only))
            .with_http_connector(transport.clone())
            .with_disable_bulk_delete(true)
            .with_retry(RETRY);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.map_err(|error| Failure::Transport(error.to_string()))?;
        let result = builder.build().and_then(|store| {
            let key = object_key(&config.prefix, path)?;
            runtime.block_on(send(store, key))
        });
        result.map_err(|error| {
            transport.take_failure().unwrap_or_else(|| Failure::Transport(error.to_string()))
        })
    }

    fn transport(&self, body_max: u64) -> Result<(AwsCredential, Transport), Failure> {
        let credential =
            read_credential(&self.setting, &self.config.key_file).map_err(Failure::Credential)?;
        let AwsCredential { key_id, secret_key, token } = &credential;
        let (key_id, secret_key, token) = (key_id.clone(), secret_key.clone(), token.clone());
        let signer = (AwsCredential { key_id, secret_key, token }, self.config.region.clone());
        Ok((credential, Transport::new(self.agent.clone(), signer, body_max)))
    }

    fn remove(&self, path: &str) -> Result<(), Failure> {
        match self.request(path, 0, |store, key| async move { store.delete(&key).await }) {
            Err(failure) if failure.fault() != FileFault::Absent => Err(failure),
            _ => Ok(()),
        }
    }

    fn download(&self, path: &str, bytes_max: u64) -> Result<Vec<u8>, FileError> {
        let get = |store: AmazonS3, key: Key| async move { store.get(&key).await?.bytes().await };
        let body: Result<Bytes, Failure> = self.request(path, bytes_max, get);
        body.map(Vec::from).map_err(|failure| self.error(path, &failure))
    }

    /// The names in a folder that sort behind `after`, in order. Blocks.
    pub fn list(&self, folder: &str, after: &str) -> Result<Vec<String>, FileError> {
        let list = |store: AmazonS3, key: Key| async move {
            let offset = Key::parse(format!("{key}/{after}"))?;
            store.list_with_offset(Some(&key), &offset).try_collect::<Vec<_>>().await
        };
        let objects = self.request(folder, LISTING_PAGE_BYTES_MAX, list);
        let objects = objects.map_err(|failure| self.error(folder, &failure))?;
        let names = objects.iter().filter_map(|object| object.location.filename());
        // Version 1 of the listing ignores the offset.
        let mut names: Vec<String> =
            names.filter(|name| *name > after).map(str::to_owned).collect();
        names.sort();
        Ok(names)
    }

    fn error(&self, path: &str, failure: &Failure) -> FileError {
        failure.fault().with(format!("{path}: the bucket {} {failure}", self.config.name))
    }
}

impl warehouse::Bucket for S3 {
    fn size(&self, path: &str) -> Result<u64, FileError> {
        let head = self.request(path, 0, |store, key| async move { store.head(&key).await });
        head.map(|object| object.size).or_else(|failure| {
            if matches!(failure, Failure::Response { .. }) && failure.fault() != FileFault::Absent {
                // A response to HEAD has no body. One to GET has the server's reason.
                self.download(path, 0)?;
            }
            Err(self.error(path, &failure))
        })
    }

    fn get(&self, path: &str, bytes_max: u64) -> Result<Vec<u8>, FileError> {
        // Callers poll for files that may not exist yet.
        self.download(path, bytes_max).inspect_err(|error| {
            if error.fault != FileFault::Absent {
                tracing::warn!(%error, "a download failed");
            }
        })
    }

    fn put(&self, path: &str, content: Vec<u8>) -> Result<(), FileError> {
        let put = |store: AmazonS3, key: Key| async move { store.put(&key, content.into()).await };
        self.request(path, 0, put).map(drop).map_err(|failure| self.error(path, &failure))
    }

    fn delete(&self, path: &str) -> Result<(), FileError> {
        self.remove(path).map_err(|failure| self.error(path, &failure))
    }
}

fn endpoint_of(config: &BucketConfig) -> Result<String, url::ParseError> {
    let mut url = Url::parse(&config.endpoint)?;
    if config.virtual_host {
        let host = format!("{}.{}", config.name, url.host_str().unwrap_or_default());
        url.set_host(Some(&host))?;
    }
    Ok(format!("{}{}", url.origin().ascii_serialization(), url.path().trim_end_matches('/')))
}

fn object_key(prefix: &str, path: &str) -> object_store::Result<Key> {
    let parts = prefix.split('/').chain([path]).filter(|part| !part.is_empty());
    Ok(Key::parse(parts.collect::<Vec<_>>().join("/"))?)
}

fn read_credential(setting: &str, file: &Path) -> Result<AwsCredential, String> {
    let wrong = |why: &str| format!("{setting}.key_file {}: {why}", file.display());
    let text = std::fs::read_to_string(file).map_err(|error| wrong(&error.to_string()))?;
    let usage = "write the key's id into the first line and its secret into the second; \
                 a session token goes into the third";
    parse_credential(&text).ok_or_else(|| wrong(usage))
}

fn parse_credential(text: &str) -> Option<AwsCredential> {
    let mut words = text.trim_start_matches('\u{feff}').split_whitespace().map(str::to_owned);
    let (key_id, secret_key, token) = (words.next()?, words.next()?, words.next());
    let fits_header = |word: &str| word.bytes().all(|byte| byte.is_ascii_graphic());
    let is_other_format = key_id.contains(['[', '{', '=']) || words.next().is_some();
    let is_valid =
        !is_other_format && fits_header(&key_id) && token.as_deref().is_none_or(fits_header);
    is_valid.then_some(AwsCredential { key_id, secret_key, token })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_file_has_two_or_three_lines() {
        let token = |text: &str| parse_credential(text).map(|credential| credential.token);
        assert_eq!(token("\u{feff}id\r\nsecret\r\n"), Some(None));
        assert_eq!(token("id\nsecret\ntoken==\n"), Some(Some("token==".to_owned())));
        for wrong in ["", "id", "a b c d", "[default]\nid=a\nsecret=b", "a\u{1} b", "a b 令牌"] {
            assert_eq!(token(wrong), None, "{wrong:?}");
        }
    }

    /// Five objects, two on a page. An upload needs the MD5 of `abc`, as under Object Lock.
    fn answer(head: &str, knows_markers: bool) -> String {
        if head.starts_with("PUT") {
            let status = if head.contains("kAFQmDzST7DWlj99KOF/cg==") { 200 } else { 400 };
            return format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n");
        }
        let marker = head.split_once("?marker=log%2F").filter(|_| knows_markers);
        let after: u8 = marker.map_or(0, |(_, rest)| rest[..1].parse().unwrap());
        let facts = "<LastModified>2026-01-01T00:00:00Z</LastModified><Size>1</Size>";
        let object = |at| format!("<Contents><Key>log/{at}</Key>{facts}</Contents>");
        format!(
            "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n\
             <ListBucketResult><IsTruncated>{}</IsTruncated>{}</ListBucketResult>",
            after < 3,
            (after + 1..=5).take(2).map(object).collect::<String>()
        )
    }

    fn older_bucket(folder: &Path, knows_markers: bool) -> S3 {
        use std::io::{BufRead as _, BufReader, Read as _, Write as _};
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, key) = (listener.local_addr().unwrap(), folder.join("key"));
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let (mut reader, mut head) = (BufReader::new(&stream), String::new());
                while reader.read_line(&mut head).unwrap() > 2 {}
                if head.starts_with("PUT") {
                    reader.read_exact(&mut [0; 3]).unwrap();
                }
                stream.write_all(answer(&head, knows_markers).as_bytes()).unwrap();
            }
        });
        std::fs::write(&key, "dummy\ndummy").unwrap();
        let text = format!(
            "endpoint = 'http://{address}'\nname = 'b'\nregion = 'r'\nkey_file = '{}'",
            key.display()
        );
        S3::open("bucket", &toml::from_str(&text).unwrap(), false).unwrap()
    }

    #[test]
    fn a_listing_is_whole_or_an_error_and_an_upload_has_its_checksum() {
        let folder = tempfile::tempdir().unwrap();
        let bucket = older_bucket(folder.path(), true);
        assert_eq!(bucket.list("log", "").unwrap(), ["1", "2", "3", "4", "5"]);
        assert_eq!(bucket.list("log", "3").unwrap(), ["4", "5"]);
        warehouse::Bucket::put(&bucket, "log/6", b"abc".to_vec()).unwrap();
        let error = older_bucket(folder.path(), false).list("log", "").unwrap_err();
        assert!(error.to_string().contains("truncates its listing"), "{error}");
    }

    #[test]
    fn addresses_follow_the_configuration() {
        let text = "endpoint = 'https://localhost:9000'\nname = 'b'\nregion = 'r'\nkey_file = 'k'";
        let mut config: BucketConfig = toml::from_str(text).unwrap();
        assert_eq!(endpoint_of(&config).unwrap(), "https://localhost:9000");
        config.virtual_host = true;
        assert_eq!(endpoint_of(&config).unwrap(), "https://b.localhost:9000");
        config.endpoint.push_str("/s3");
        assert_eq!(endpoint_of(&config).unwrap(), "https://b.localhost:9000/s3");
        assert_eq!(object_key("/民政//a/", "month=1/f").unwrap().to_string(), "民政/a/month=1/f");
    }
}
