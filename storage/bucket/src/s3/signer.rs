//! Signs requests to other services of AWS, with the credentials that S3 would get.

use bytes::Bytes;
use highwater_http::Proxy;
use hyper::Request;
use jiff::Timestamp;
use object_store::aws::AwsAuthorizer;

use super::{Credentials, S3, S3Settings, User, msk};
use crate::failure::Failure;
use crate::variables::Variables;

/// Signs with SigV4.
pub struct Signer {
    /// An S3 client that is used only to find and renew the credentials.
    source: S3,
    service: String,
}

impl Signer {
    /// Creates a signer. `service` is a name such as `glue`. Without a region, AWS's variables name it. `proxy` is used
    /// for requests to STS.
    pub fn new(
        service: &str,
        region: Option<String>,
        credentials: Credentials,
        user: User,
        proxy: Proxy,
        variable: Variables<'_>,
    ) -> Result<Self, String> {
        let bucket = "unused".to_owned();
        let prefix = String::new();
        let settings =
            S3Settings { bucket, prefix, region, endpoint: None, credentials, user, proxy, encryption: None };
        Ok(Self { source: S3::open(settings, variable)?, service: service.to_owned() })
    }

    /// Returns the token with which a client logs in to Amazon MSK by OAUTHBEARER.
    pub async fn msk_token(&self) -> Result<String, Failure> {
        Ok(msk::token(&self.source.keys().await?, &self.source.region, Timestamp::now()))
    }

    /// Adds the headers of the signature. The request needs an absolute URL, and must not change afterwards.
    pub async fn sign(&self, request: &mut Request<Bytes>) -> Result<(), Failure> {
        let credential = self.source.credentials.get_credential().await?;
        let mut signed = request.clone().map(Into::into);
        AwsAuthorizer::new(&credential, &self.service, &self.source.region).try_authorize(&mut signed, None)?;
        *request.headers_mut() = signed.into_parts().0.headers;
        Ok(())
    }
}
