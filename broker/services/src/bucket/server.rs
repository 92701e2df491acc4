//! A bucket of an S3 server or of Azure as a [`Store`].

use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use highwater_bucket::azure::{self, AzureSettings};
use highwater_bucket::s3::{Credentials, S3, S3Settings, User};
use highwater_bucket::{Failure, FailureKind, Objects, Variables};
use highwater_core::config::Settings;
use highwater_core::config::declared::tiering::{REMOTE_CREDENTIALS, REMOTE_ENDPOINT};
use highwater_core::config::tiering::BucketCredentials;
use highwater_http::Proxy;
use highwater_node::bucket::{BucketError, BucketReply, Listed};
use object_store::MultipartUpload;

use super::store::{Parts, Result, Store};

/// A bucket on an object storage server, as opposed to a local folder.
pub(super) struct ServerBucket(Arc<Objects>);

impl ServerBucket {
    /// Opens an S3 bucket. `own` is the node's own configuration: no client may choose where its credentials are sent.
    pub(super) fn s3(
        name: &str,
        prefix: String,
        region: &str,
        own: &Settings,
        proxy: Proxy,
        variable: Variables<'_>,
    ) -> std::result::Result<Self, String> {
        let asks_instance = REMOTE_CREDENTIALS.get(own) == BucketCredentials::Instance;
        let settings = S3Settings {
            bucket: name.to_owned(),
            prefix,
            region: Some(region.to_owned()),
            endpoint: REMOTE_ENDPOINT.get(own),
            credentials: if asks_instance { Credentials::Instance } else { Credentials::Variables },
            user: User::Node,
            proxy,
            encryption: None,
        };
        Ok(Self(Arc::new(S3::open(settings, variable)?.objects)))
    }

    /// Opens an Azure container. `own` is the node's own configuration: no client may choose where its credentials are
    /// sent.
    pub(super) fn azure(
        container: String,
        prefix: String,
        own: &Settings,
        proxy: Proxy,
        variable: Variables<'_>,
    ) -> std::result::Result<Self, String> {
        if REMOTE_CREDENTIALS.get(own) == BucketCredentials::Instance {
            return Err("remote.credentials=instance is only for S3: remove it, and use Azure's variables".to_owned());
        }
        let settings = AzureSettings { container, prefix, endpoint: REMOTE_ENDPOINT.get(own), proxy };
        Ok(Self(Arc::new(azure::open(settings, variable)?)))
    }
}

#[async_trait]
impl Store for ServerBucket {
    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        self.0.get(key, range).await.map_err(cause)
    }

    async fn put(&self, key: &str, bytes: Bytes) -> Result<()> {
        self.0.put(key, bytes).await.map_err(cause)
    }

    async fn begin_upload(&self, key: &str) -> Result<Box<dyn Parts>> {
        let upload = self.0.begin_upload(key).await.map_err(cause)?;
        Ok(Box::new(UploadedParts { bucket: Arc::clone(&self.0), key: key.to_owned(), upload, bytes: 0 }))
    }

    async fn copy(&self, from: &str, to: &str) -> Result<()> {
        self.0.copy(from, to).await.map_err(cause)
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let objects = self.0.list(folder).await.map_err(cause)?;
        Ok(objects.into_iter().map(|(key, bytes)| Listed { key, bytes }).collect())
    }

    async fn list_folders(&self, folder: &str) -> Result<Vec<String>> {
        self.0.list_folders(folder).await.map_err(cause)
    }

    async fn delete(&self, keys: Vec<String>) -> Result<()> {
        self.0.delete(&keys).await.map_err(cause)
    }
}

struct UploadedParts {
    bucket: Arc<Objects>,
    key: String,
    upload: Box<dyn MultipartUpload>,
    bytes: u64,
}

impl Parts for UploadedParts {
    fn add(&mut self, bytes: Bytes) -> BucketReply<()> {
        self.bytes += bytes.len() as u64;
        let part = self.upload.put_part(bytes.into());
        Box::pin(async move { part.await.map_err(|error| cause(error.into())) })
    }

    fn complete(mut self: Box<Self>) -> BucketReply<()> {
        Box::pin(async move {
            let Err(failure) = self.upload.complete().await.map_err(Failure::from) else { return Ok(()) };
            // An earlier try may have succeeded, and lost its answer.
            if ["NoSuchUpload", "InvalidBlockList"].contains(&failure.code.as_str())
                && self.bucket.length(&self.key).await.is_ok_and(|bytes| bytes == self.bytes)
            {
                return Ok(());
            }
            // The caller cannot abort any more. If this fails too, the bucket's lifecycle rule frees the parts.
            let _ = self.upload.abort().await;
            Err(cause(failure))
        })
    }

    fn abort(mut self: Box<Self>) -> BucketReply<()> {
        Box::pin(async move {
            match self.upload.abort().await.map_err(Failure::from) {
                Err(failure) if failure.code != "NoSuchUpload" => Err(cause(failure)),
                _ => Ok(()),
            }
        })
    }
}

fn cause(failure: Failure) -> BucketError {
    match failure.kind {
        FailureKind::NotFound => BucketError::NotFound(failure.text),
        FailureKind::Damaged => BucketError::Damaged(failure.text),
        FailureKind::Denied => BucketError::Denied(failure.text),
        FailureKind::Exists | FailureKind::Failed => BucketError::Failed(failure.text),
    }
}
