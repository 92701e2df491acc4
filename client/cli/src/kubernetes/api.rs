//! Requests to the API of Kubernetes from inside a pod.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use highwater_http::{Authorities, HttpClient};
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Method, Request, StatusCode};
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::password;

/// Where a pod finds the token of its service account, and the CA of the API.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum size of a response from the Kubernetes API. Kubernetes stores no object that is nearly as large.
const MAX_OBJECT_BYTES: usize = 8 << 20;

pub(super) struct KubernetesApi {
    client: HttpClient,
    url: String,
    token: String,
}

impl KubernetesApi {
    pub(super) fn of_this_pod() -> Result<Self, Failure> {
        let host = variable("KUBERNETES_SERVICE_HOST")?;
        let port = variable("KUBERNETES_SERVICE_PORT")?;
        let url =
            if host.contains(':') { format!("https://[{host}]:{port}") } else { format!("https://{host}:{port}") };
        let token = password::read(&Path::new(ACCOUNT).join("token"))?;
        let client = HttpClient::direct(Authorities::of_file("the service account", ACCOUNT.into()));
        Ok(Self { client, url, token })
    }

    /// Returns an object, if it exists.
    pub(super) async fn find(&self, path: &str) -> Result<Option<Value>, Failure> {
        self.send(Method::GET, path, Bytes::new()).await
    }

    /// Returns an object that has to exist.
    pub(super) async fn get(&self, path: &str) -> Result<Value, Failure> {
        self.find(path).await?.ok_or_else(|| Failure::NotFound(format!("Kubernetes has no {path}")))
    }

    /// Deletes an object, unless it has changed since it was read. Returns whether it did.
    pub(super) async fn delete_unchanged(&self, path: &str, object: &Value) -> Result<bool, Failure> {
        let options = json!({ "preconditions": { "resourceVersion": object["metadata"]["resourceVersion"] } });
        Ok(self.send(Method::DELETE, path, options.to_string().into()).await?.is_some())
    }

    /// Sets an annotation of an object, if that exists.
    pub(super) async fn annotate(&self, path: &str, key: &str, value: &str) -> Result<(), Failure> {
        let patch = json!({ "metadata": { "annotations": { key: value } } });
        self.send(Method::PATCH, path, patch.to_string().into()).await.map(drop)
    }

    /// Sends a request to the Kubernetes API, and returns the JSON response. Returns `None` if the object does not
    /// exist or a precondition fails.
    async fn send(&self, method: Method, path: &str, body: Bytes) -> Result<Option<Value>, Failure> {
        let url = format!("{}{path}", self.url);
        let failed = |why: &dyn std::fmt::Display| Failure::error(format!("{method} {url}: {why}"));
        let content_type = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
        let request = Request::builder()
            .method(&method)
            .uri(&url)
            .header(AUTHORIZATION, format!("Bearer {}", self.token))
            .header(CONTENT_TYPE, content_type)
            .body(body)
            .map_err(|error| failed(&error))?;

        let response = self.client.send(request, REQUEST_TIMEOUT, MAX_OBJECT_BYTES).await;
        let response = response.map_err(|error| failed(&error))?;
        let body = response.body.map_err(|error| failed(&error))?;
        match response.status {
            StatusCode::NOT_FOUND | StatusCode::CONFLICT => Ok(None),
            status if status.is_success() => serde_json::from_slice(&body).map_err(|error| failed(&error)),
            status => Err(failed(&format!("{status}: {}", String::from_utf8_lossy(&body)))),
        }
    }
}

fn variable(name: &str) -> Result<String, Failure> {
    std::env::var(name).map_err(|_| Failure::Usage(format!("{name} is not set: run this command in a pod")))
}
