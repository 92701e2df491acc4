//! A bucket of an S3 server, through `object_store`.
//!
//! Each request signs the SHA-256 of its body, which every server checks. Newer checksums are cheaper, but some servers
//! reject them and others ignore them. Every request may arrive more than once.

mod answers;
mod credentials;
mod signer;
mod transport;
mod user;

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_http::{Authorities, Proxy};
use object_store::aws::{AmazonS3, AmazonS3ConfigKey};
use object_store::path::Path;
use object_store::{GetOptions, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt, PutMode, RetryConfig};

pub use self::answers::{Failure, FailureKind};
pub use self::credentials::{Credentials, Keys, Variables};
pub use self::signer::Signer;
use self::transport::Transport;
pub use self::user::User;
use self::user::Words;
use crate::limits::{BUCKET_LISTED_OBJECTS, BUCKET_SLOW_TIME};
use crate::url::{NAME_IN_ENDPOINT, parse_endpoint, parse_region_setting};

/// Where the objects are, and who asks for them.
#[derive(Clone, Debug)]
pub struct S3Settings {
    pub bucket: String,
    /// Is empty, or ends with `/`. All keys are relative to it.
    pub prefix: String,
    /// Without it, AWS's variables name the region.
    pub region: Option<String>,
    /// The URL of the server, which gets to see the credentials. Without it, AWS's variables name it, or it is AWS.
    pub endpoint: Option<String>,
    pub credentials: Credentials,
    pub user: User,
    /// For the bucket. Credentials are always fetched directly.
    pub proxy: Proxy,
    /// Without it, the bucket's default counts.
    pub encryption: Option<Encryption>,
}

/// How the server is to encrypt new objects.
#[derive(Clone, Debug)]
pub struct Encryption {
    /// The value of the header `x-amz-server-side-encryption`.
    pub algorithm: &'static str,
    pub kms_key: Option<String>,
}

/// The bucket of `s3://NAME/PREFIX`.
pub struct S3 {
    client: AmazonS3,
    /// Deletes one object with each request, for servers such as Google's that know no other way.
    single_deletes: AmazonS3,
    lacks_bulk_delete: AtomicBool,
    prefix: String,
    region: String,
    endpoint: Option<String>,
}

impl S3 {
    /// Checks the settings, and sends no request.
    pub fn open(settings: S3Settings, variable: Variables<'_>) -> Result<Self, String> {
        let S3Settings { bucket, prefix, region, endpoint, credentials, user, proxy, encryption } = settings;
        let words = user.words();
        let variable = |name: &str| variable(name).and_then(unless_blank);
        let mut region = choose_region(region, &variable, words)?;
        let endpoint = choose_endpoint(endpoint, &variable, words)?;
        if endpoint.is_none() {
            // Only servers other than AWS compare the region as text.
            region.make_ascii_lowercase();
        }

        let authorities = variable("AWS_CA_BUNDLE").map(|path| Authorities::of_file("AWS_CA_BUNDLE", path.into()));
        let mut builder = credentials::builder(credentials, &variable, words)?
            .with_bucket_name(&bucket)
            .with_region(&region)
            // The URL has the bucket's name in it already.
            .with_endpoint(url_of(&bucket, &region, endpoint.as_deref()))
            .with_virtual_hosted_style_request(true)
            // The transport tries again by itself.
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(Transport::new(region.clone(), proxy, authorities.unwrap_or_default(), words));
        if let Some(Encryption { algorithm, kms_key }) = encryption {
            // `object_store` does not export the types of these options.
            builder = builder.with_config("aws_server_side_encryption".parse().expect("it is an option"), algorithm);
            if let Some(key) = kms_key {
                builder = builder.with_config("aws_sse_kms_key_id".parse().expect("it is an option"), key);
            }
        }

        let client = builder.clone().build().map_err(|error| error.to_string())?;
        let single_deletes = builder
            .with_credentials(client.credentials().clone())
            .with_config(AmazonS3ConfigKey::DisableBulkDelete, "true")
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self { client, single_deletes, lacks_bulk_delete: AtomicBool::new(false), prefix, region, endpoint })
    }

    pub fn region(&self) -> &str {
        &self.region
    }

    /// Returns the URL of the server, unless that is AWS. It may have [`NAME_IN_ENDPOINT`] in it.
    pub fn endpoint(&self) -> Option<&str> {
        self.endpoint.as_deref()
    }

    /// Returns the keys that a request would be signed with now.
    pub async fn keys(&self) -> Result<Keys, Failure> {
        let keys = self.client.credentials().get_credential().await?;
        Ok(Keys { id: keys.key_id.clone(), secret: keys.secret_key.clone(), token: keys.token.clone() })
    }

    /// Returns fewer bytes than the range has if the object ends before it does.
    pub async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes, Failure> {
        let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        let object = self.client.get_opts(&self.path_of(key)?, options).await?;
        Ok(object.bytes().await?)
    }

    /// Returns the length of an object. The answer does not tell a missing bucket from a missing object.
    pub async fn length(&self, key: &str) -> Result<u64, Failure> {
        Ok(self.client.head(&self.path_of(key)?).await?.size)
    }

    pub async fn put(&self, key: &str, bytes: Bytes) -> Result<(), Failure> {
        self.client.put(&self.path_of(key)?, bytes.into()).await?;
        Ok(())
    }

    /// Writes an object unless it exists. After [`FailureKind::Exists`], only reading it tells who wrote it: that may
    /// have been an earlier try of this call, or a writer that has failed since.
    pub async fn create(&self, key: &str, bytes: Bytes) -> Result<(), Failure> {
        self.client.put_opts(&self.path_of(key)?, bytes.into(), PutMode::Create.into()).await?;
        Ok(())
    }

    pub async fn begin_upload(&self, key: &str) -> Result<Box<dyn MultipartUpload>, Failure> {
        Ok(self.client.put_multipart(&self.path_of(key)?).await?)
    }

    pub async fn copy(&self, from: &str, to: &str) -> Result<(), Failure> {
        Ok(self.client.copy(&self.path_of(from)?, &self.path_of(to)?).await?)
    }

    /// Returns the key and the length of each object below a folder.
    pub async fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Failure> {
        let listed = |object: ObjectMeta| self.key_of(&object.location).map(|key| (key, object.size));
        let objects = self.client.list(Some(&self.path_of(folder)?));
        all_pages(objects, listed).await
    }

    /// Returns the keys below a folder that sort after `key`.
    pub async fn list_after(&self, folder: &str, key: &str) -> Result<Vec<String>, Failure> {
        let objects = self.client.list_with_offset(Some(&self.path_of(folder)?), &self.path_of(key)?);
        all_pages(objects, |object| self.key_of(&object.location)).await
    }

    /// Returns the names of the folders directly below one.
    pub async fn list_folders(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let listing = in_time(self.client.list_with_delimiter(Some(&self.path_of(folder)?))).await?;
        Ok(listing.common_prefixes.iter().filter_map(Path::filename).map(str::to_owned).collect())
    }

    /// A missing object counts as deleted.
    pub async fn delete(&self, keys: &[String]) -> Result<(), Failure> {
        let paths = keys.iter().map(|key| self.path_of(key)).collect::<Result<Vec<_>, _>>()?;
        if !self.lacks_bulk_delete.load(Ordering::Relaxed) {
            match delete(&self.client, paths.clone()).await {
                Err(failure) if failure.is_unsupported() => {}
                deleted => return deleted,
            }
        }
        delete(&self.single_deletes, paths).await?;
        self.lacks_bulk_delete.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn path_of(&self, key: &str) -> Result<Path, Failure> {
        Path::parse(format!("{}{key}", self.prefix)).map_err(|error| Failure::unanswered(error.to_string()))
    }

    fn key_of(&self, path: &Path) -> Option<String> {
        path.as_ref().strip_prefix(&self.prefix).map(str::to_owned)
    }
}

/// Returns a value without the spaces around it, if anything is left.
fn unless_blank(value: String) -> Option<String> {
    let value = value.trim();
    if value.is_empty() { None } else { Some(value.to_owned()) }
}

/// The setting comes before AWS's variables.
fn choose_region(setting: Option<String>, variable: Variables<'_>, words: &Words) -> Result<String, String> {
    let region =
        setting.and_then(unless_blank).or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
    parse_region_setting(words.region, region.as_deref().unwrap_or("us-east-1"))
}

/// The setting comes before AWS's variables. Returns `None` if the server is AWS.
fn choose_endpoint(setting: Option<String>, variable: Variables<'_>, words: &Words) -> Result<Option<String>, String> {
    if let Some(url) = setting.and_then(unless_blank) {
        return parse_endpoint(words.endpoint, &url).map(Some);
    }
    for name in ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"] {
        if let Some(url) = variable(name) {
            return parse_endpoint(name, &url).map(Some);
        }
    }
    Ok(None)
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

/// Reads a listing. Each page has its own deadline.
async fn all_pages<T>(
    mut objects: stream::BoxStream<'_, object_store::Result<ObjectMeta>>,
    describe: impl Fn(ObjectMeta) -> Option<T>,
) -> Result<Vec<T>, Failure> {
    let mut listed = Vec::new();
    for _ in 0..=BUCKET_LISTED_OBJECTS {
        let Some(object) = in_time(objects.try_next()).await? else { return Ok(listed) };
        listed.extend(describe(object));
    }
    Err(Failure::unanswered(format!("the folder has more than {BUCKET_LISTED_OBJECTS} objects, which is the limit")))
}

async fn in_time<T>(listing: impl Future<Output = object_store::Result<T>>) -> Result<T, Failure> {
    let Ok(listed) = tokio::time::timeout(BUCKET_SLOW_TIME, listing).await else {
        return Err(Failure::unanswered(format!("the listing has not gone on for {BUCKET_SLOW_TIME:?}")));
    };
    Ok(listed?)
}

async fn delete(client: &AmazonS3, paths: Vec<Path>) -> Result<(), Failure> {
    let mut results = client.delete_stream(stream::iter(paths).map(Ok).boxed());
    while let Some(result) = results.next().await {
        let Err(failure) = result.map_err(Failure::from) else { continue };
        // For one key among many, only the text has the code: `object_store` does not export the type of that error.
        let is_missing = failure.code == "NoSuchKey" || failure.text.contains("NoSuchKey");
        if !is_missing {
            return Err(failure);
        }
    }
    Ok(())
}
