//! A bucket of an S3 server, through `object_store`.
//!
//! Each request signs the SHA-256 of its body, which every server checks. Newer checksums are cheaper, but some servers
//! reject them and others ignore them.

use std::future::ready;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_common::bucket::{NAME_IN_ENDPOINT, parse_endpoint, parse_region};
use highwater_core::config::Settings;
use highwater_node::bucket::{BucketError, BucketReply, Listed};
use object_store::aws::{AmazonS3, AmazonS3ConfigKey};
use object_store::path::Path;
use object_store::{GetOptions, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt, RetryConfig};

use super::answers::Failure;
use super::credentials::{self, Variables};
use super::store::{Parts, Result, Store};
use super::transport::Transport;
use crate::base::limits::BUCKET_SLOW_TIME;
use crate::config::PemSource;
use crate::config::bucket::asks_instance;
use crate::outgoing::Authorities;

/// The bucket of `s3://NAME/PREFIX`.
pub(super) struct S3 {
    client: AmazonS3,
    /// Deletes one object with each request, for servers such as Google's that know no other way.
    single_deletes: AmazonS3,
    lacks_bulk_delete: AtomicBool,
    prefix: String,
}

impl S3 {
    /// `own` is the node's own configuration: no client may choose where its credentials are sent.
    pub(super) fn new(
        name: &str,
        prefix: String,
        region: &str,
        own: &Settings,
        variable: Variables<'_>,
    ) -> std::result::Result<Self, String> {
        let filled = |value: &str| Some(value.trim().to_owned()).filter(|value| !value.is_empty());
        let variable = |name: &str| filled(&variable(name)?);
        let region = filled(region).or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
        let region = parse_region(region.as_deref().unwrap_or("us-east-1"))?;
        let endpoint = own.get("remote.endpoint").and_then(|url| Some(("remote.endpoint", filled(url)?)));
        let of_variable = |name| Some((name, variable(name)?));
        let endpoint =
            endpoint.or_else(|| of_variable("AWS_ENDPOINT_URL_S3")).or_else(|| of_variable("AWS_ENDPOINT_URL"));
        let endpoint = endpoint.map(|(setting, url)| parse_endpoint(setting, &url)).transpose()?;
        let region = if endpoint.is_some() { region } else { region.to_ascii_lowercase() };
        let url = url_of(name, &region, endpoint.as_deref());

        let source = variable("AWS_CA_BUNDLE").map(|path| PemSource::File(path.into(), "ca.crt"));
        let transport = Transport::new(region.clone(), Authorities { source, ..Authorities::default() });
        let asks_instance = asks_instance(own.get("remote.credentials").map_or("", String::as_str))?;
        let builder = credentials::builder(asks_instance, &variable)?
            .with_bucket_name(name)
            .with_region(region)
            // The URL has the bucket's name in it already.
            .with_endpoint(url)
            .with_virtual_hosted_style_request(true)
            // The transport tries again by itself.
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(transport);
        let client = builder.clone().build().map_err(|error| error.to_string())?;
        let single_deletes = builder
            .with_credentials(client.credentials().clone())
            .with_config(AmazonS3ConfigKey::DisableBulkDelete, "true")
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self { client, single_deletes, lacks_bulk_delete: AtomicBool::new(false), prefix })
    }

    fn path_of(&self, key: &str) -> Result<Path> {
        Path::parse(format!("{}{key}", self.prefix)).map_err(|error| BucketError::Failed(error.to_string()))
    }

    fn key_of(&self, path: &Path) -> Option<String> {
        path.as_ref().strip_prefix(&self.prefix).map(str::to_owned)
    }
}

/// Returns the URL below which the objects are.
fn url_of(name: &str, region: &str, endpoint: Option<&str>) -> String {
    let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
    match endpoint {
        Some(endpoint) if endpoint.contains(NAME_IN_ENDPOINT) => endpoint.replace(NAME_IN_ENDPOINT, name),
        Some(endpoint) => format!("{endpoint}/{name}"),
        // AWS's certificate does not cover such host names.
        None if name.contains(['.', '_']) => format!("https://s3.{region}.{domain}/{name}"),
        None => format!("https://{name}.s3.{region}.{domain}"),
    }
}

#[async_trait]
impl Store for S3 {
    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        let object = self.client.get_opts(&self.path_of(key)?, options).await.map_err(cause)?;
        object.bytes().await.map_err(cause)
    }

    async fn put(&self, key: &str, bytes: Bytes) -> Result<()> {
        self.client.put(&self.path_of(key)?, bytes.into()).await.map(drop).map_err(cause)
    }

    async fn begin_upload(&self, key: &str) -> Result<Box<dyn Parts>> {
        let path = self.path_of(key)?;
        let upload = self.client.put_multipart(&path).await.map_err(cause)?;
        Ok(Box::new(S3Parts { client: self.client.clone(), path, upload, bytes: 0 }))
    }

    async fn copy(&self, from: &str, to: &str) -> Result<()> {
        self.client.copy(&self.path_of(from)?, &self.path_of(to)?).await.map_err(cause)
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let listed = |object: ObjectMeta| self.key_of(&object.location).map(|key| Listed { key, bytes: object.size });
        let objects = self.client.list(Some(&self.path_of(folder)?));
        all_pages(objects.try_filter_map(|object| ready(Ok(listed(object)))).try_collect()).await
    }

    async fn list_folders(&self) -> Result<Vec<String>> {
        let listing = all_pages(self.client.list_with_delimiter(Some(&self.path_of("")?))).await?;
        Ok(listing.common_prefixes.iter().filter_map(|folder| self.key_of(folder)).collect())
    }

    async fn delete(&self, keys: Vec<String>) -> Result<()> {
        let paths = keys.iter().map(|key| self.path_of(key)).collect::<Result<Vec<_>>>()?;
        if !self.lacks_bulk_delete.load(Ordering::Relaxed) {
            match delete(&self.client, paths.clone()).await {
                Err(error) if Failure::of(&error).is_some_and(Failure::is_unsupported) => {}
                deleted => return deleted.map_err(cause),
            }
        }
        delete(&self.single_deletes, paths).await.map_err(cause)?;
        self.lacks_bulk_delete.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Waits for a listing, whose pages might never end.
async fn all_pages<T>(listing: impl Future<Output = object_store::Result<T>>) -> Result<T> {
    let endless = |_| BucketError::Failed(format!("the listing has not ended after {BUCKET_SLOW_TIME:?}"));
    tokio::time::timeout(BUCKET_SLOW_TIME, listing).await.map_err(endless)?.map_err(cause)
}

async fn delete(client: &AmazonS3, paths: Vec<Path>) -> object_store::Result<()> {
    let mut results = client.delete_stream(stream::iter(paths).map(Ok).boxed());
    while let Some(result) = results.next().await {
        match result {
            // Only the text has the code of one key among many.
            Err(error) if !error.to_string().contains("NoSuchKey") && !has_code(&error, "NoSuchKey") => {
                return Err(error);
            }
            _ => {}
        }
    }
    Ok(())
}

struct S3Parts {
    client: AmazonS3,
    path: Path,
    upload: Box<dyn MultipartUpload>,
    bytes: u64,
}

impl Parts for S3Parts {
    fn add(&mut self, bytes: Bytes) -> BucketReply<()> {
        self.bytes += bytes.len() as u64;
        let part = self.upload.put_part(bytes.into());
        Box::pin(async move { part.await.map_err(cause) })
    }

    fn complete(mut self: Box<Self>) -> BucketReply<()> {
        Box::pin(async move {
            let Err(error) = self.upload.complete().await else { return Ok(()) };
            // An earlier try may have succeeded, and lost its answer.
            if has_code(&error, "NoSuchUpload")
                && self.client.head(&self.path).await.is_ok_and(|object| object.size == self.bytes)
            {
                return Ok(());
            }
            // The caller cannot abort any more. If this fails too, the bucket's lifecycle rule frees the parts.
            let _ = self.upload.abort().await;
            Err(cause(error))
        })
    }

    fn abort(mut self: Box<Self>) -> BucketReply<()> {
        Box::pin(async move {
            match self.upload.abort().await {
                Err(error) if !has_code(&error, "NoSuchUpload") => Err(cause(error)),
                _ => Ok(()),
            }
        })
    }
}

fn has_code(error: &object_store::Error, code: &str) -> bool {
    Failure::of(error).is_some_and(|failure| failure.code == code)
}

fn cause(error: object_store::Error) -> BucketError {
    Failure::of(&error).map_or_else(|| BucketError::Failed(error.to_string()), |failure| failure.error.clone())
}
