//! An archive in an S3 bucket, through `object_store`.

use crate::{OpenError, RetryObserver};
use archive::{Store, StoreError};
use bytes::Bytes;
use futures_util::future::{FutureExt, LocalBoxFuture};
use futures_util::stream::{self, StreamExt};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key, Checksum};
use object_store::client::{HttpClient, HttpConnector, HttpError, HttpErrorKind, ReqwestConnector};
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{
    Certificate, ClientConfigKey, ClientOptions, Error, ObjectStore, ObjectStoreExt, PutMode, RetryConfig,
};
use outbound::{Proxies, root_cause, with_proxy};
use std::cell::Cell;
use std::io;
use std::time::{Duration, Instant};
use url::Url;

/// The library retries silently, also a mistyped address, and no 409 of a conditional write. So it only bridges short faults.
const MAX_RETRIES: usize = 3;
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two series of the library's attempts doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(15);
/// The library does not report an upload's progress, so the time-out for its answer begins when this rate would have sent it.
const SLOWEST_UPLOAD_BYTES_PER_S: u64 = 16 << 10;

pub struct Bucket {
    /// For every request but uploads.
    reading: PrefixStore<AmazonS3>,
    plain: PrefixStore<AmazonS3>,
    /// Object Lock needs a checksum header with each write, which some other stores refuse.
    checksummed: PrefixStore<AmazonS3>,
    needs_checksum: Cell<bool>,
    /// `None` if the library's own `AWS_PROXY_URL` overrides the usual variables.
    target: Option<Url>,
    /// Until the store has answered once, a failed connection is taken for a wrong address.
    has_answered: Cell<bool>,
    /// How long the store may be silent: `AWS_TIMEOUT`, or else 30 s.
    silence: Duration,
    patience: Duration,
    on_retry: RetryObserver,
}

impl Bucket {
    /// Takes its settings from the environment. A request that may still succeed is retried for `patience`.
    pub fn open(name: &str, prefix: &Path, patience: Duration, on_retry: RetryObserver) -> Result<Self, OpenError> {
        Self::with_settings(settings(AmazonS3Builder::from_env())?, name, prefix, patience, on_retry)
    }

    fn with_settings(
        builder: AmazonS3Builder,
        name: &str,
        prefix: &Path,
        patience: Duration,
        on_retry: RetryObserver,
    ) -> Result<Self, OpenError> {
        let refused = |reason| OpenError::Settings { url: format!("s3://{name}/{prefix}"), reason };
        let build = |builder: AmazonS3Builder, read_timeout| {
            let store = builder.with_http_connector(Connector { read_timeout }).build();
            store.map(|store| PrefixStore::new(store, prefix.clone())).map_err(|error| refused(explain(&error)))
        };
        let timeout = builder.get_config_value(&Key::Client(ClientConfigKey::Timeout)).unwrap_or_default();
        let silence = humantime::parse_duration(&timeout).map_err(|error| refused(format!("AWS_TIMEOUT: {error}")))?;
        let mut builder = builder.with_bucket_name(name);
        let has_own_proxy = builder.get_config_value(&Key::Client(ClientConfigKey::ProxyUrl)).is_some();
        let target = target(&builder).filter(|_| !has_own_proxy);

        // The library reads the variables itself, and takes exceptions only together with a proxy.
        let proxies = Proxies::of_environment();
        if target.as_ref().is_some_and(|target| proxies.overrules_variables(target))
            && let Some(proxy) = proxies.single_url()
        {
            builder = builder.with_proxy_url(proxy).with_proxy_excludes(proxies.exceptions());
        }

        Ok(Self {
            reading: build(builder.clone(), Some(silence))?,
            plain: build(builder.clone(), None)?,
            checksummed: build(builder.with_checksum_algorithm(Checksum::SHA256), None)?,
            needs_checksum: Cell::new(false),
            target,
            has_answered: Cell::new(false),
            silence,
            patience,
            on_retry,
        })
    }

    async fn retry<T>(
        &self,
        action: &'static str,
        path: &str,
        attempt: impl AsyncFn() -> Result<T, Error>,
    ) -> Result<T, StoreError> {
        let (deadline, mut pause) = (Instant::now() + self.patience, FIRST_PAUSE);
        loop {
            let error = match attempt().await {
                Ok(value) => {
                    self.has_answered.set(true);
                    return Ok(value);
                }
                Err(error) => error,
            };

            let reason = match &self.target {
                Some(target) => with_proxy(explain(&error), target),
                None => explain(&error),
            };
            let failure = StoreError { action, path: path.to_owned(), reason };
            if !self.is_transient(&error) || Instant::now() >= deadline {
                return Err(failure);
            }
            (self.on_retry)(&failure);
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    fn is_transient(&self, error: &Error) -> bool {
        let is_network = causes(error).any(<dyn std::error::Error>::is::<HttpError>);
        matches!(status(error), Some(408 | 409 | 429 | 500 | 502..=504))
            || root_cause(error).contains("<Code>RequestTimeout<")
            || is_network && self.has_answered.get()
    }

    async fn put(&self, path: &str, bytes: &Bytes) -> Result<bool, Error> {
        // A link that fails during the upload ends it sooner: `reqwest` sets `TCP_USER_TIMEOUT` to 30 s.
        let limit = self.silence.saturating_add(Duration::from_secs(bytes.len() as u64 / SLOWEST_UPLOAD_BYTES_PER_S));
        let timed_out = |_| {
            let error = HttpError::new(HttpErrorKind::Timeout, io::Error::from(io::ErrorKind::TimedOut));
            Error::Generic { store: "S3", source: Box::new(error) }
        };
        let path = path.into();
        loop {
            let has_checksum = self.needs_checksum.get();
            let store = if has_checksum { &self.checksummed } else { &self.plain };
            let upload = store.put_opts(&path, bytes.clone().into(), PutMode::Create.into());
            match tokio::time::timeout(limit, upload).await.map_err(timed_out)? {
                // 409 means that another request for the same key was in flight, which may have failed too.
                Err(error @ Error::AlreadyExists { .. }) if status(&error) != Some(409) => return Ok(false),
                Err(error) if !has_checksum && asks_for_checksum(&error) => self.needs_checksum.set(true),
                result => return result.map(|_| true),
            }
        }
    }
}

impl Store for Bucket {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        let get = async move || match self.reading.get(&path.into()).await {
            Err(Error::NotFound { .. }) => Ok(None),
            found => found?.bytes().await.map(Some),
        };
        self.retry("read", path, get).boxed_local()
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        self.retry("write", path, async move || self.put(path, &bytes).await).boxed_local()
    }

    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        let delete = async move || {
            let keys: Vec<_> = paths.iter().map(|path| Ok(path.as_str().into())).collect();
            let mut results = self.reading.delete_stream(stream::iter(keys).boxed());
            while let Some(result) = results.next().await {
                if !matches!(result, Err(Error::NotFound { .. })) {
                    result?;
                }
            }
            Ok(())
        };
        self.retry("delete", paths.first().map_or("", String::as_str), delete).boxed_local()
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        let list = async move || {
            let found = self.reading.list_with_delimiter(Some(&folder.into())).await?;
            let paths = found.common_prefixes.iter().chain(found.objects.iter().map(|object| &object.location));
            Ok(paths.filter_map(Path::filename).map(str::to_owned).collect())
        };
        self.retry("list the folder", folder, list).boxed_local()
    }
}

fn settings(builder: AmazonS3Builder) -> Result<AmazonS3Builder, OpenError> {
    // Another part of the program may have installed it.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let has = |keys: &[Key]| keys.iter().all(|key| builder.get_config_value(key).is_some());
    let sources: [&[Key]; 5] = [
        &[Key::AccessKeyId],
        &[Key::WebIdentityTokenFile, Key::RoleArn],
        &[Key::ContainerCredentialsRelativeUri],
        &[Key::ContainerCredentialsFullUri, Key::ContainerAuthorizationTokenFile],
        &[Key::MetadataEndpoint],
    ];
    // Otherwise the library asks the machine's metadata service, which fails slowly and obscurely outside a cloud.
    if !sources.into_iter().any(has) {
        return Err(OpenError::NoCredentials);
    }
    let endpoint = endpoint(&builder);
    // The library panics on what it cannot put into a request.
    if let Some(endpoint) = endpoint.as_ref().filter(|endpoint| !is_web_address(endpoint)) {
        return Err(OpenError::Endpoint(endpoint.clone()));
    }
    let is_garbled = |key: &Key| {
        builder.get_config_value(key).is_some_and(|value| !value.chars().all(|sign| sign.is_ascii_graphic()))
    };
    if let Some(key) = [Key::AccessKeyId, Key::Token, Key::Region].into_iter().find(is_garbled) {
        return Err(OpenError::Garbled { variable: key.as_ref().to_uppercase() });
    }
    let is_plain = endpoint.is_some_and(|endpoint| endpoint.starts_with("http://"));
    let retry = RetryConfig { max_retries: MAX_RETRIES, retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
    Ok(builder.with_allow_http(is_plain).with_retry(retry))
}

fn endpoint(builder: &AmazonS3Builder) -> Option<String> {
    [Key::S3Endpoint, Key::Endpoint].iter().find_map(|key| builder.get_config_value(key))
}

/// Where the library sends its requests.
fn target(builder: &AmazonS3Builder) -> Option<Url> {
    let region = builder.get_config_value(&Key::Region).unwrap_or_else(|| "us-east-1".to_owned());
    endpoint(builder).unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com")).parse().ok()
}

fn is_web_address(text: &str) -> bool {
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || ":/.-_[]%".contains(sign));
    is_plain && Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https") && text.contains("://"))
}

/// Adds the fallback roots, and removes the library's limit on a request's total time.
#[derive(Debug)]
struct Connector {
    /// `reqwest` restarts this timer with each part of a response, but not while it sends a request. So uploads must have none.
    read_timeout: Option<Duration>,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> Result<HttpClient, Error> {
        let mut options = options.clone().with_timeout_disabled();
        if let Some(timeout) = self.read_timeout
            && options.get_config_value(&ClientConfigKey::ReadTimeout).is_none()
        {
            options = options.with_read_timeout(timeout);
        }
        for root in outbound::fallback_roots() {
            options = options.with_root_certificate(Certificate::from_der(root)?);
        }
        ReqwestConnector::default().connect(&options)
    }
}

fn causes(error: &Error) -> impl Iterator<Item = &(dyn std::error::Error + 'static)> {
    std::iter::successors(Some(error as &dyn std::error::Error), |&error| error.source())
}

/// The HTTP status. The library does not export the type that has it.
fn status(error: &Error) -> Option<u16> {
    root_cause(error).split_once("status code: ")?.1.get(..3)?.parse().ok()
}

fn asks_for_checksum(error: &Error) -> bool {
    let text = root_cause(error).to_lowercase();
    ["content-md5", "x-amz-checksum", "object lock"].iter().any(|word| text.contains(word))
}

fn explain(error: &Error) -> String {
    let text = root_cause(error);
    let tagged = |tag: &str| Some(text.split_once(&format!("<{tag}>"))?.1.split_once('<')?.0);
    let cause =
        tagged("Code").zip(tagged("Message")).map_or(text.clone(), |(code, message)| format!("{message} ({code})"));
    if status(error) == Some(501) {
        return format!("{cause}: an archive needs a store with conditional writes (If-None-Match) and DeleteObjects");
    }
    cause
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

    /// The slow link carries one part in 100 ms, so the whole object takes longer than the time-out of 2 s.
    const PART: usize = 16 << 10;
    const PARTS: usize = 30;

    /// A bucket whose store transfers the first `parts` of one object slowly, and is then silent.
    async fn slow_bucket(parts: usize) -> Bucket {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let builder = AmazonS3Builder::new()
            .with_endpoint(format!("http://{}", listener.local_addr().unwrap()))
            .with_access_key_id("test")
            .with_secret_access_key("test")
            .with_config(Key::Client(ClientConfigKey::Timeout), "2s");

        tokio::spawn(async move {
            let (mut stream, mut request) = (BufReader::new(listener.accept().await.unwrap().0), String::new());
            while stream.read_line(&mut request).await.unwrap() > 2 {}
            let is_upload = request.starts_with("PUT");
            if !is_upload {
                let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", PART * PARTS);
                stream.write_all(head.as_bytes()).await.unwrap();
            }

            let (mut link, mut part) = (tokio::time::interval(Duration::from_millis(100)), vec![0; PART]);
            for _ in 0..parts {
                link.tick().await;
                if is_upload { stream.read_exact(&mut part).await.map(drop) } else { stream.write_all(&part).await }
                    .unwrap();
            }
            if is_upload && parts == PARTS {
                stream.write_all(b"HTTP/1.1 200 OK\r\nETag: a\r\nContent-Length: 0\r\n\r\n").await.unwrap();
            }
            std::future::pending::<()>().await;
        });
        Bucket::with_settings(settings(builder).unwrap(), "farm", &Path::default(), Duration::ZERO, |_| ()).unwrap()
    }

    #[tokio::test]
    async fn transfers_that_outlast_the_time_out_succeed_while_bytes_flow() {
        let (from, to) = (slow_bucket(PARTS).await, slow_bucket(PARTS).await);
        let object = Bytes::from(vec![0; PART * PARTS]);
        let (read, written) = tokio::join!(from.get("pack"), to.create("pack", object.clone()));
        assert!(read.unwrap() == Some(object) && written.unwrap());
    }

    #[tokio::test]
    async fn transfers_time_out_when_the_store_falls_silent() {
        let (from, to) = (slow_bucket(1).await, slow_bucket(1).await);
        let (read, written) = tokio::join!(from.get("pack"), to.create("pack", vec![0; PART].into()));
        for error in [read.unwrap_err(), written.unwrap_err()] {
            assert!(error.reason.contains("timed out"), "{error}");
        }
    }

    #[test]
    fn an_endpoint_needs_a_scheme_and_a_host() {
        assert!(
            ["http://127.0.0.1:9000", "https://s3.example.org/", "http://[::1]:9000"].into_iter().all(is_web_address)
        );
        for wrong in
            ["127.0.0.1:9000", "localhost:9000", "http:store", "http://", "http://a b", "http://a:99999", "ftp://a"]
        {
            assert!(!is_web_address(wrong), "{wrong}");
        }
    }
}
