//! Sends the requests of `object_store` with our HTTP client.
//!
//! One fixed timeout would be too short for a large object or too long for a small one, so the deadline grows with the
//! size. Transient failures are retried within that deadline. A [`Dialect`] turns the error responses of each service
//! into a [`Failure`] that tells the user what to do.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use highwater_http::{Authorities, HttpClient, Proxy, RequestError, read_body};
use http_body_util::BodyExt;
use hyper::body::Body;
use hyper::header::RANGE;
use hyper::{Method, Request, Response};
use object_store::ClientOptions;
use object_store::client::{self, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService};
use tokio::time::{Instant, sleep};

use crate::failure::Failure;
use crate::limits::{
    BUCKET_ERROR_BYTES, BUCKET_OBJECT_BYTES, BUCKET_REQUEST_TIME, BUCKET_RETRY_PAUSES, BUCKET_SLOW_TIME,
    BUCKET_TIME_PER_MIB,
};

/// What differs between object storage services such as S3 and Azure.
pub(crate) trait Dialect: Send + Sync {
    /// Whether a request goes to the bucket. Any other request asks for credentials.
    fn is_for_bucket(&self, request: &Request<Bytes>) -> bool;
    fn failure_of_bucket(&self, request: &Request<Bytes>, answer: &Response<Bytes>) -> Option<Failure>;
    fn failure_of_credentials(&self, server: &str, answer: &Response<Bytes>) -> Option<Failure>;
    /// Returns the variable that names a file with further CAs.
    fn ca_variable(&self) -> &'static str;
}

/// Carries the requests for a bucket, and those for its credentials. Any answer but a success is a [`Failure`].
#[derive(Clone)]
pub(crate) struct Transport {
    proxied: Arc<HttpClient>,
    /// The client without a proxy, for the credential services of a host or a container, which answer only local
    /// requests.
    direct: Arc<HttpClient>,
    dialect: Arc<dyn Dialect>,
}

impl Transport {
    pub(crate) fn new(dialect: impl Dialect + 'static, proxy: Proxy, authorities: Authorities) -> Self {
        let proxied = Arc::new(HttpClient::through(proxy, authorities.clone()));
        Self { proxied, direct: Arc::new(HttpClient::direct(authorities)), dialect: Arc::new(dialect) }
    }

    /// Sends a request, and retries after transient failures, even if the server may have received it.
    async fn send(&self, request: &Request<Bytes>) -> Result<Response<Bytes>, Failure> {
        let deadline = Instant::now() + time_to_answer(request);
        for pause in BUCKET_RETRY_PAUSES {
            match self.send_once(request, deadline).await {
                Err(failure) if failure.may_pass() && Instant::now() + 2 * pause < deadline => sleep(pause).await,
                result => return result,
            }
        }
        self.send_once(request, deadline).await
    }

    async fn send_once(&self, request: &Request<Bytes>, deadline: Instant) -> Result<Response<Bytes>, Failure> {
        let server = request.uri().authority().map_or("", |server| server.as_str());
        let is_for_bucket = self.dialect.is_for_bucket(request);
        let purpose = if is_for_bucket { "" } else { "cannot get credentials from " };
        // Of all requests for credentials, only those of a workload identity to STS or Entra ID are a POST.
        let client = if is_for_bucket || request.method() == Method::POST { &self.proxied } else { &self.direct };
        let answer = match exchange(client, request, deadline).await {
            Ok(answer) => answer,
            Err(error) => return Err(Failure::unanswered(format!("{purpose}{server}: {}", self.explained(&error)))),
        };

        let failure = if is_for_bucket {
            self.dialect.failure_of_bucket(request, &answer)
        } else {
            self.dialect.failure_of_credentials(server, &answer)
        };
        match failure {
            Some(failure) => Err(failure),
            None => Ok(answer),
        }
    }

    fn explained(&self, error: &RequestError) -> String {
        if error.is_unknown_issuer() {
            let variable = self.dialect.ca_variable();
            return format!("its certificate is from a CA that this host does not trust: name that CA in {variable}");
        }
        error.to_string()
    }
}

async fn exchange(
    client: &HttpClient,
    request: &Request<Bytes>,
    deadline: Instant,
) -> Result<Response<Bytes>, RequestError> {
    let (head, body) = client.begin(request.clone(), deadline).await?.into_parts();
    // A server that ignores the range must not fill the memory with whole objects.
    let limit = range_bytes(request).map_or(BUCKET_OBJECT_BYTES, |bytes| bytes.max(BUCKET_ERROR_BYTES));
    let bytes = body.size_hint().lower().min(limit as u64);
    let body = read_body(body, deadline + time_for(bytes), limit).await?;
    Ok(Response::from_parts(head, body))
}

fn range_bytes(request: &Request<Bytes>) -> Option<usize> {
    let (first, last) = request.headers().get(RANGE)?.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
    Some(last.parse::<usize>().ok()? - first.parse::<usize>().ok()? + 1)
}

fn time_to_answer(request: &Request<Bytes>) -> Duration {
    let is_completion =
        request.method() == Method::POST && request.uri().query().is_some_and(|query| query.contains("uploadId"));
    // The server moves a whole object before it answers these.
    if is_completion || request.headers().contains_key("x-amz-copy-source") {
        return BUCKET_SLOW_TIME;
    }
    BUCKET_REQUEST_TIME + time_for(request.body().len() as u64)
}

fn time_for(bytes: u64) -> Duration {
    BUCKET_TIME_PER_MIB.mul_f64(bytes as f64 / f64::from(1 << 20))
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<client::HttpClient> {
        Ok(client::HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // A body is one piece, so this copies nothing.
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head, body.collect().await?.to_bytes());
        let answer = self.send(&request).await.map_err(|failure| HttpError::new(HttpErrorKind::Unknown, failure))?;
        Ok(answer.map(Into::into))
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("Transport").finish_non_exhaustive()
    }
}
