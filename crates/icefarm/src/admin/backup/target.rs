//! The location of an archive, and [`archive::Store`] on top of `object_store`.

use crate::output::Failure;
use archive::{Store, StoreError};
use bytes::Bytes;
use futures_util::future::{FutureExt, LocalBoxFuture};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt, PutMode, RetryConfig};
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// The library's default retries for three minutes, during which an operator would see nothing.
const MAX_RETRIES: usize = 3;
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);

/// Where an archive is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Directory(PathBuf),
    S3 { bucket: String, prefix: Path },
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected = || "write a directory, or s3://BUCKET/PREFIX".to_owned();
        let Some((scheme, rest)) = text.split_once("://") else {
            let is_mistyped = text.is_empty() || text.to_ascii_lowercase().starts_with("s3:");
            return if is_mistyped { Err(expected()) } else { Ok(Self::Directory(text.into())) };
        };
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_bucket =
            !bucket.is_empty() && bucket.chars().all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
        if !scheme.eq_ignore_ascii_case("s3") || !is_bucket {
            return Err(expected());
        }
        Ok(Self::S3 { bucket: bucket.to_owned(), prefix: Path::parse(prefix).map_err(|error| error.to_string())? })
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) => path.display().fmt(f),
            Self::S3 { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

impl Target {
    /// Opens the store, and creates its directory if there is none.
    pub fn create(&self) -> Result<OpenStore, Failure> {
        // A missing parent may be a disk that is not mounted.
        if let Self::Directory(path) = self
            && !path.exists()
        {
            std::fs::create_dir(path).map_err(|error| Failure::io("create", path, &error))?;
        }
        self.open()
    }

    pub fn open(&self) -> Result<OpenStore, Failure> {
        let unusable = |error: object_store::Error| Failure::usage(format!("{self}: {}", causes(&error)));
        Ok(OpenStore(match self {
            Self::Directory(path) if !path.is_dir() => {
                let what = if path.exists() { "this is not a directory" } else { "there is no such directory" };
                return Err(Failure::usage(format!("{self}: {what}")));
            }
            Self::Directory(path) => Box::new(
                LocalFileSystem::new_with_prefix(path).map_err(unusable)?.with_fsync(true).with_automatic_cleanup(true),
            ),
            Self::S3 { bucket, prefix } => {
                let s3 = self.s3_settings()?.with_bucket_name(bucket).build().map_err(unusable)?;
                Box::new(PrefixStore::new(s3, prefix.clone()))
            }
        }))
    }

    fn s3_settings(&self) -> Result<AmazonS3Builder, Failure> {
        // Another part of the program may have installed it.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let builder = AmazonS3Builder::from_env();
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
            return Err(Failure::usage(format!("{self}: there are no credentials")).hint(
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_METADATA_ENDPOINT for an instance's role",
            ));
        }
        let endpoint = [Key::S3Endpoint, Key::Endpoint].iter().find_map(|key| builder.get_config_value(key));
        // The library panics on what it cannot put into a request.
        if let Some(endpoint) = endpoint.as_ref().filter(|endpoint| !is_web_address(endpoint)) {
            return Err(Failure::usage(format!("AWS_ENDPOINT_URL is '{endpoint}'"))
                .hint("write it as https://HOST or http://HOST:PORT"));
        }
        let is_garbled = |key: &Key| {
            builder.get_config_value(key).is_some_and(|value| !value.chars().all(|sign| sign.is_ascii_graphic()))
        };
        if let Some(key) = [Key::AccessKeyId, Key::Token, Key::Region].into_iter().find(is_garbled) {
            return Err(Failure::usage(format!("{} has a blank or a special character", key.as_ref().to_uppercase())));
        }
        let is_plain = endpoint.is_some_and(|endpoint| endpoint.starts_with("http://"));
        let retry = RetryConfig { max_retries: MAX_RETRIES, retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
        Ok(builder.with_allow_http(is_plain).with_retry(retry))
    }
}

fn is_web_address(text: &str) -> bool {
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || ":/.-_[]%".contains(sign));
    is_plain && url::Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https") && text.contains("://"))
}

/// The store at a [`Target`].
pub struct OpenStore(Box<dyn ObjectStore>);

impl Store for OpenStore {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        let get = async move {
            match async { self.0.get(&path.into()).await?.bytes().await }.await {
                Err(object_store::Error::NotFound { .. }) => Ok(None),
                result => result.map(Some).map_err(failed("read", path)),
            }
        };
        get.boxed_local()
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        let create = async move {
            match self.0.put_opts(&path.into(), bytes.into(), PutMode::Create.into()).await {
                Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
                result => result.map(|_| true).map_err(failed("write", path)),
            }
        };
        create.boxed_local()
    }

    fn delete<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        let delete = async move {
            match self.0.delete(&path.into()).await {
                Err(object_store::Error::NotFound { .. }) => Ok(()),
                result => result.map_err(failed("delete", path)),
            }
        };
        delete.boxed_local()
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        let list = async move {
            let found =
                self.0.list_with_delimiter(Some(&folder.into())).await.map_err(failed("list the folder", folder))?;
            let paths = found.common_prefixes.iter().chain(found.objects.iter().map(|object| &object.location));
            Ok(paths.filter_map(Path::filename).map(str::to_owned).collect())
        };
        list.boxed_local()
    }
}

fn failed(action: &'static str, path: &str) -> impl FnOnce(object_store::Error) -> StoreError {
    move |error| StoreError { action, path: path.to_owned(), reason: causes(&error) }
}

/// The innermost cause, which names the problem. The outer ones repeat the request.
fn causes(error: &object_store::Error) -> String {
    let innermost = std::iter::successors(Some(error as &dyn std::error::Error), |error| error.source()).last();
    let text = innermost.map(ToString::to_string).unwrap_or_default();
    let tagged = |tag: &str| Some(text.split_once(&format!("<{tag}>"))?.1.split_once('<')?.0);
    match tagged("Code").zip(tagged("Message")) {
        Some((code, message)) => format!("{message} ({code})"),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_a_directory_or_a_bucket_with_a_prefix() {
        let shown = |text: &str| text.parse::<Target>().ok().map(|target| target.to_string());
        assert_eq!("my backups".parse(), Ok(Target::Directory("my backups".into())));
        assert_eq!(shown("s3://farm/a/b/").as_deref(), Some("s3://farm/a/b"));
        assert_eq!(shown("S3://farm").as_deref(), Some("s3://farm/"));
        for wrong in ["", "s3:/farm", "s3://", "s3:///a", "gs://farm/a", "s3://farm/../a", "s3://a@b/c"] {
            assert_eq!(shown(wrong), None, "{wrong}");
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
