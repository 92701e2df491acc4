//! A bucket of an S3 server, through `object_store`.
//!
//! Each request signs the SHA-256 of its body, which every server checks. Object Lock demands it as a checksum, too. Some
//! servers reject that header, so only AWS gets it from the start, and others once they have refused an upload without it.

mod answers;
mod credentials;
mod msk;
mod signer;
mod user;

use std::sync::Arc;

use highwater_http::{Authorities, Proxy};
use object_store::RetryConfig;
use object_store::aws::{AmazonS3ConfigKey, AwsCredentialProvider, Checksum};

use self::answers::S3Dialect;
pub use self::credentials::{Credentials, Keys};
pub use self::signer::Signer;
pub use self::user::User;
use self::user::Words;
use crate::failure::Failure;
use crate::objects::{Fallback, Objects};
use crate::transport::Transport;
use crate::url::{NAME_IN_ENDPOINT, parse_endpoint, parse_region_setting};
use crate::variables::{Variables, unless_blank};

/// The location of an S3 bucket, and the credentials for it.
#[derive(Clone, Debug)]
pub struct S3Settings {
    pub bucket: String,
    /// The prefix of all keys: empty, or ending with `/`.
    pub prefix: String,
    /// The bucket's region. `None` takes it from AWS's environment variables.
    pub region: Option<String>,
    /// The URL of the S3 server, to which the credentials are sent. `None` takes it from AWS's environment variables,
    /// or else uses AWS itself.
    pub endpoint: Option<String>,
    pub credentials: Credentials,
    pub user: User,
    /// The proxy for the bucket and for STS. The credentials of a host or a container are always fetched directly.
    pub proxy: Proxy,
    /// Server-side encryption of new objects. `None` uses the bucket's default.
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
    pub objects: Objects,
    credentials: AwsCredentialProvider,
    region: String,
    endpoint: Option<String>,
}

impl S3 {
    /// Checks the settings and creates a client for the bucket, without sending a request.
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
        let dialect = S3Dialect { region: region.clone(), words };
        let mut builder = credentials::builder(credentials, &variable, words)?
            .with_bucket_name(&bucket)
            .with_region(&region)
            // The URL has the bucket's name in it already.
            .with_endpoint(url_of(&bucket, &region, endpoint.as_deref()))
            .with_virtual_hosted_style_request(true)
            // The transport tries again by itself.
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(Transport::new(dialect, proxy, authorities.unwrap_or_default()));
        if let Some(Encryption { algorithm, kms_key }) = encryption {
            // `object_store` does not export the types of these options.
            builder = builder.with_config("aws_server_side_encryption".parse().expect("it is an option"), algorithm);
            if let Some(key) = kms_key {
                builder = builder.with_config("aws_sse_kms_key_id".parse().expect("it is an option"), key);
            }
        }

        if endpoint.is_none() {
            builder = builder.with_checksum_algorithm(Checksum::SHA256);
        }

        let client = builder.clone().build().map_err(|error| error.to_string())?;
        let credentials = Arc::clone(client.credentials());
        let builder = builder.with_credentials(Arc::clone(&credentials));
        let with_checksums = builder.clone().with_checksum_algorithm(Checksum::SHA256).build();
        let single_deletes = builder.with_config(AmazonS3ConfigKey::DisableBulkDelete, "true").build();
        let objects = Objects {
            client: Arc::new(client),
            with_checksums: Fallback::new(with_checksums.map_err(|error| error.to_string())?),
            single_deletes: Fallback::new(single_deletes.map_err(|error| error.to_string())?),
            prefix,
        };
        Ok(Self { objects, credentials, region, endpoint })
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
        let keys = self.credentials.get_credential().await?;
        Ok(Keys { id: keys.key_id.clone(), secret: keys.secret_key.clone(), token: keys.token.clone() })
    }
}

/// Returns the region from the setting, or else from AWS's environment variables.
fn choose_region(setting: Option<String>, variable: Variables<'_>, words: &Words) -> Result<String, String> {
    let region =
        setting.and_then(unless_blank).or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
    parse_region_setting(words.region, region.as_deref().unwrap_or("us-east-1"))
}

/// Returns the endpoint from the setting, or else from AWS's environment variables. `None` if the server is AWS.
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
